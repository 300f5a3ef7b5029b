import { describe, expect, test } from 'vitest'
import type { Assignment, NodeId, ProbeStatus } from '../../src/common/types.ts'
import { alpha, beta, db, newCore } from '../daemon/cores.ts'

/** beta, the home of db, is dead. The manager of alpha starts with this move on disk, and finds db in this state. */
function assignmentAfterRestart(move: Assignment, status: ProbeStatus): Assignment {
  const core = newCore([], {}, new Map([[db, move]]))
  core.finish(db, { ok: true, statuses: [status] })
  core.silence(21_000)
  return core.cluster().groups.get(db)!.assignment
}

describe('after a restart beside a dead node, the last move', () => {
  const move: Assignment = { owner: alpha, epoch: { counter: 3, minter: beta }, by: 'operator', because: 'moved' }

  test('counts if the group still runs here', () => {
    expect(assignmentAfterRestart(move, 'running')).toEqual(move)
  })

  test('does not count if the group does not run here', () => {
    expect(assignmentAfterRestart(move, 'stopped')).toMatchObject({ by: 'policy', because: 'owner-dead' })
  })

  test('does not count if the node that decided it is no longer in ha.cf: other nodes would ignore it', () => {
    const byRemoved = { ...move, epoch: { counter: 3, minter: 'gamma' as NodeId } }
    expect(assignmentAfterRestart(byRemoved, 'running')).toMatchObject({ owner: alpha, because: 'adopted' })
  })
})
