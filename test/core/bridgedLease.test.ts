import { expect, test } from 'vitest'
import { bridgingTimes } from '../../src/common/lease.ts'
import { bridgedUntilMs } from '../../src/core/heldAddresses.ts'
import { act } from '../simulator/faults.ts'
import { readSetting } from '../simulator/story.ts'
import { SimulatedWorld } from '../simulator/world.ts'

/** Alpha announces a longer deadtime after the fault. Returns for how long it may then keep its address, after `waitMs`. */
function bridgeAfter(nodes: number, fault: string | undefined, waitMs: number): number | undefined {
  const times = 'keepalive=0.1 warntime=0.5 deadtime=1 lease=exact'
  const world = new SimulatedWorld(readSetting(`world nodes=${nodes} ${times} groups=web:10.0.0.9`))
  const alpha = world.hosts[0]!
  act(world, 'start all')
  world.run(3_000)
  if (fault !== undefined) act(world, fault)
  const toldAtMs = alpha.localMs
  world.run(world.nowMs + waitMs)
  const untilMs = bridgedUntilMs(alpha.manager!.cluster, bridgingTimes(world.files.timing), toldAtMs, alpha.localMs)
  return untilMs && untilMs - alpha.localMs
}

test.each([2, 3])('with %i nodes, a longer deadtime counts when the peers have acknowledged it', nodes => {
  expect(bridgeAfter(nodes, undefined, 0)).toBeUndefined()
  expect(bridgeAfter(nodes, 'cut alpha > beta', 300)).toBeUndefined()
  expect(bridgeAfter(nodes, undefined, 300)).toBeGreaterThan(15_000)
  expect(bridgeAfter(nodes, undefined, 300)).toBeLessThan(15_400)
})

test('a dead peer need not acknowledge it, but a node without a majority gets no longer lease', () => {
  expect(bridgeAfter(2, 'crash beta', 2_000)).toBeGreaterThan(15_000)
  expect(bridgeAfter(3, 'unplug alpha', 2_000)).toBeUndefined()
})
