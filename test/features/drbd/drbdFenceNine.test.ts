import { expect, test } from 'vitest'
import { reportOf } from '../../../src/agents/drbd/report.ts'
import { fenceAnswer } from '../../../src/features/drbd/fenceAnswer.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { away, none, stateOf } from '../../agents/drbd/nine.ts'
import { stateIn } from '../../agents/drbd/recordings.ts'

test('if DRBD does not answer, what tandemd has seen of the peer counts', () => {
  const state = stateOf({ peers: { beta: { disks: ['Diskless'] }, gamma: { ...none, ...away } } })
  const status = { nodes: [], problems: [], drbd: [reportOf('r0', state, undefined)] } as unknown as Status
  expect(fenceAnswer(status, 'gamma', 'r0', 0)).toMatchObject({ code: 4 })
  expect(fenceAnswer(status, 'gamma', 'r0', 0, true)).toMatchObject({ code: 1 })
  expect(fenceAnswer(status, 'gamma', 'r1', 0)).toMatchObject({ code: 1 })
  expect(fenceAnswer(status, 'beta', 'r0', 0)).toMatchObject({ code: 1 })
})

test.each([
  ['three-no-quorum-and-fencing', 'believed', { later: 1, untilOff: true }],
  ['three-no-quorum-and-fencing', 'left', { later: 1 }],
  ['three-no-quorum-and-fencing', 'barred', { later: 1 }],
  ['three-no-quorum-and-fencing', 'fenced', { code: 7 }],
  ['three-booted-without-other-disk', 'believed', { code: 1 }],
  ['three-successor-of-frozen-primary', 'believed', { code: 5 }],
])('only a peer that is off gives the quorum back: %s, %s', (name, death, answer) => {
  const nodes = [{ name: 'alpha', state: 'dead', death }]
  const status = { nodes, problems: [], drbd: [reportOf('r0', stateIn(name), undefined)] } as unknown as Status
  expect(fenceAnswer(status, 'alpha', 'r0', 0)).toMatchObject(answer)
})
