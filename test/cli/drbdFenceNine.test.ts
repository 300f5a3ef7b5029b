import { expect, test } from 'vitest'
import { reportOf } from '../../src/agents/drbd/report.ts'
import { fenceAnswer } from '../../src/features/drbd/fencePeer.ts'
import type { Status } from '../../src/protocol/status.ts'
import { away, none, stateOf } from '../agents/drbd/nine.ts'

test('if DRBD does not answer, what tandemd has seen of the peer counts', () => {
  const state = stateOf({ peers: { beta: { disks: ['Diskless'] }, gamma: { ...none, ...away } } })
  const status = { nodes: [], problems: [], drbd: [reportOf('r0', state, undefined)] } as unknown as Status
  expect(fenceAnswer(status, 'gamma', 'r0', 0)).toMatchObject({ code: 4 })
  expect(fenceAnswer(status, 'gamma', 'r0', 0, true)).toMatchObject({ code: 1 })
  expect(fenceAnswer(status, 'gamma', 'r1', 0)).toMatchObject({ code: 1 })
  expect(fenceAnswer(status, 'beta', 'r0', 0)).toMatchObject({ code: 1 })
})
