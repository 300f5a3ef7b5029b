import { expect, test } from 'vitest'
import { plot } from '../../bench/plot.ts'

const small = { xLabel: 'nodes', width: 9, height: 5 }

test('curves begin at zero and keep their proportions', () => {
  const curves = [
    { mark: 'a', label: 'one', points: [[2, 1] as const, [4, 2] as const] },
    { mark: 'b', label: 'ten', points: [[4, 4] as const] },
  ]
  expect(plot(curves, small)).toEqual([
    '4 |        b',
    '  |',
    '  |        a',
    '  |    a',
    '0 |',
    '  +---------',
    '       2   4  nodes',
    '   a  one',
    '   b  ten',
  ])
})
