/** An order for a restored copy while the group runs on the other node. The agent of that copy has reason to object. */
import { expect, test } from 'vitest'
import type { GroupName, NodeId } from '../../../src/common/types.ts'
import type { Order } from '../../../src/core/events.ts'
import { step } from '../../../src/core/step.ts'
import { planOf, whyNoData } from '../../../src/daemon/control/submitOrder.ts'
import { act } from '../../simulator/faults.ts'
import { readSetting } from '../../simulator/story.ts'
import { SimulatedWorld } from '../../simulator/world.ts'

function afterRestoreOfBeta() {
  const world = new SimulatedWorld(
    readSetting('world nodes=3 witness=gamma writes=on groups=web:drbddisk::r0,10.0.0.9'),
  )
  for (const line of ['start all', 'backup all', 'restore beta', 'start beta']) {
    act(world, line)
    world.run(world.nowMs + 20_000)
  }
  const [alpha, beta] = world.hosts.map(({ manager }) => manager!.cluster)
  return { alpha: alpha!, beta: beta!, nowMs: beta!.members.readMarkAtMs }
}

const [group, to] = ['web' as GroupName, 'beta' as NodeId]
const accepted = { accept: 'stale-disk', reason: 'back to last night' } as const
const move: Order = { verb: 'move', group, to, ...accepted }
const orders: Order[] = [{ verb: 'takeover', scope: 'all', ...accepted }, move]

test.each(orders)('$verb goes through although the disk is outdated', order => {
  const { beta, nowMs } = afterRestoreOfBeta()
  expect(whyNoData(beta, order, () => 'r0 is Outdated', nowMs)).toBeUndefined()
  expect(planOf(beta, order, nowMs).text).toContain('web moves from alpha to beta')
})

test.each(orders)('$verb does not stop the group for a copy that was half made at the backup', order => {
  const { beta, nowMs } = afterRestoreOfBeta()
  const [partial] = step(beta, { type: 'copy', resource: 'drbddisk::r0', is: 'partial' }, nowMs)
  expect(whyNoData(partial, order, () => 'r0 is Inconsistent', nowMs)).toContain('r0 is Inconsistent')
  expect(planOf(partial, order, nowMs).code).toBe(4)
})

test('on the node with the valid copy, the order is refused, because only the restored node can choose its copy', () => {
  const { alpha } = afterRestoreOfBeta()
  expect(planOf(alpha, move, alpha.members.readMarkAtMs)).toMatchObject({ code: 4 })
})
