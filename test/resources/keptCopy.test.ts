import { fc, test } from '@fast-check/vitest'
import { describe, expect } from 'vitest'
import type { NodeId } from '../../src/common/types.ts'
import { hasDiverged, isNewer, judgeCopy, type Stamp, stampAbove, stampAtStart } from '../../src/resources/keptCopy.ts'

const [alpha, beta] = ['alpha', 'beta'] as [NodeId, NodeId]
const stamp = (counter: number, number: number, writer = alpha, base?: Stamp): Stamp => ({
  epoch: { counter, minter: writer },
  number,
  writer,
  base,
  madeAtMs: 0,
})
const idle = (own?: Stamp) => ({ stamp: own, isRunning: false, isForeign: false })

describe('judgeCopy', () => {
  test.each([
    ['the first copy', idle(), stamp(0, 1), 'accept'],
    ['a higher number', idle(stamp(3, 7)), stamp(3, 8), 'accept'],
    ['a higher epoch with a lower number', idle(stamp(3, 700)), stamp(4, 1, beta), 'accept'],
    ['the same copy', idle(stamp(3, 7)), stamp(3, 7), 'same'],
    ['a delayed copy', idle(stamp(3, 7)), stamp(3, 6), 'older'],
    ['a returning node with a later clock', idle(stamp(4, 1, beta)), { ...stamp(3, 700), madeAtMs: 9e12 }, 'older'],
    ['equal counters of two nodes', idle(stamp(4, 1, beta)), stamp(4, 9), 'older'],
    ['a node that runs the group', { ...idle(stamp(3, 7)), isRunning: true }, stamp(9, 9), 'running'],
    ['a folder that keep did not create', { ...idle(), isForeign: true }, stamp(9, 9), 'foreign'],
  ] as const)('%s', (_, own, offered, verdict) => expect(judgeCopy(own, offered)).toBe(verdict))
})

describe('the stamp at a start', () => {
  const anyNode = fc.constantFrom(alpha, beta)
  const anyStamp = fc.tuple(fc.nat(5), fc.nat(5), anyNode).map(parts => stamp(...parts))

  test('has the epoch of the group', () => {
    const epoch = { counter: 40, minter: alpha }
    expect(stampAtStart(stamp(3, 7), epoch, beta, 5)).toMatchObject({ epoch, number: 1, writer: beta, madeAtMs: 5 })
  })

  test.prop([anyStamp, anyStamp, anyNode])(
    'beats all that another writer may still send',
    (base, { epoch }, writer) => {
      const rival = base.writer === writer ? base : { ...base, number: 1e9 }
      expect(isNewer(stampAtStart(base, epoch, writer, 0), rival)).toBe(true)
    },
  )

  test('stays in its epoch if the same node starts again, so that it does not overtake the epoch of the group', () => {
    expect(stampAtStart(stamp(3, 7), stamp(3, 0).epoch, alpha, 0)).toEqual(stamp(3, 8))
  })
})

test('a copy has diverged if the next writer began without its last changes', () => {
  const offered = stamp(4, 20, beta, stamp(3, 7))
  expect([6, 7, 8].map(number => hasDiverged(stamp(3, number), offered, alpha))).toEqual([false, false, true])
  expect(hasDiverged(stamp(4, 19, beta), offered, alpha)).toBe(false)
  expect(hasDiverged(stamp(3, 1), stampAbove(stamp(3, 1), beta, 0), beta)).toBe(true)
  expect([alpha, beta].map(self => hasDiverged(stamp(2, 1), offered, self))).toEqual([true, false])
})
