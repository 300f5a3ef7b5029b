/** The highest counter wins on all nodes. A damaged or forged heartbeat must not make it so high that later orders cannot exceed it. */
import { expect, test } from 'vitest'
import { isStoppedByOperator } from '../../src/core/operatorStops.ts'
import { alpha, beta, newCore, web } from '../daemon/cores.ts'

const last = 2 ** 48 - 1
const moved = (counter: number) =>
  ({ owner: beta, epoch: { counter, minter: beta }, by: 'operator', because: 'moved' }) as const

test('a heartbeat with the last possible move counter does not move a group', () => {
  const core = newCore()
  core.obey()
  core.hear({ web: { assignment: moved(last) } })
  expect(core.cluster().groups.get(web)!.assignment.owner).toBe(alpha)
})

test('a heartbeat with the last possible number of orders does not stop a group for good', () => {
  const core = newCore()
  core.obey()
  core.hear({ web: { stopOrders: last } })
  expect(isStoppedByOperator(core.cluster(), web)).toBe(false)
})

test('a heartbeat with the last possible number of suspensions does not prevent the next one', () => {
  const core = newCore()
  core.obey()
  const suspension = { epoch: { counter: last, minter: beta }, disarmedEndMs: 60_000, maintainedEndMs: 0, groups: [] }
  core.hear({}, { suspension })
  expect(core.cluster().suspension).toBeUndefined()
})

test('high counters of a cluster that often moved its groups are accepted', () => {
  const core = newCore()
  core.obey()
  core.hear({ web: { assignment: moved(100_000), stopOrders: 3 } })
  expect(core.cluster().groups.get(web)!.assignment.owner).toBe(beta)
  expect(isStoppedByOperator(core.cluster(), web)).toBe(true)
})
