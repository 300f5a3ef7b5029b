/** Does an action to the world of a forecast. An action that makes no sense at its time, such as a second power loss, does nothing. */
import type { GroupName, NodeId } from '../common/types.ts'
import type { Order } from '../core/events.ts'
import { bootMs } from './assumptions.ts'
import type { SimHost } from './hosts/types.ts'
import { partId } from './parts.ts'
import type { Action } from './types.ts'
import type { ForecastWorld } from './world.ts'

const maintenanceMs = 3_600_000

/** Types an order on each of these hosts. */
export function order(hosts: readonly SimHost[], order: Order): void {
  for (const host of hosts) host.feed({ type: 'order', id: 1, order })
}

export function perform(world: ForecastWorld, action: Action): void {
  const { wiring } = world
  if ('resource' in action && 'node' in action) world.services.setCheck(action)
  else if ('resource' in action) world.services.perform(action)
  else if ('group' in action) performOnGroup(world, action)
  else if ('network' in action) wiring.setBroken(partId.network(action.network, action.node), action.verb === 'cut')
  else if ('ping' in action) wiring.setBroken(partId.ping(action.ping), action.verb === 'ping-off')
  else if ('node' in action) performOnNode(world, action.verb, action.node as NodeId)
  else wiring.setBroken(partId.heartbeats, action.verb === 'cut-heartbeats')
  world.watcher.changed()
}

function performOnGroup(world: ForecastWorld, action: Extract<Action, { group: string }>): void {
  const group = action.group as GroupName
  const hosts = world.working.filter(({ node }) => node !== world.model.witness)
  const first = hosts.slice(0, 1)
  if (action.verb === 'move') {
    const there = hosts.filter(({ node }) => node === action.node)
    order(there.length > 0 ? there : first, { verb: 'move', group, to: action.node as NodeId })
  } else if (action.verb === 'clear') order(hosts, { verb: 'clear', group })
  else if (action.verb === 'maintenance-on') order(first, { verb: 'maintenance-on', group, forMs: maintenanceMs })
  else order(first, { verb: 'maintenance-off', group })
}

function performOnNode(world: ForecastWorld, verb: Action['verb'], node: NodeId): void {
  const { booting, wiring, working } = world
  const host = world.host(node)
  switch (verb) {
    case 'off':
      booting.delete(node)
      return host.powerOff()
    case 'on':
      return boot(world, node)
    case 'freeze':
    case 'thaw':
      if (!host.powered) return
      wiring.setFrozen(node, verb === 'freeze')
      for (const process of ['beat', 'manager'] as const) host[verb === 'freeze' ? 'pause' : 'resume'](process)
      return
    case 'kill-daemon':
      return working.includes(host) ? host.killManager() : undefined
    case 'shutdown':
      return host.feed({ type: 'leave' })
    case 'isolate':
    case 'reconnect':
      for (const cable of wiring.cablesOf(node)) wiring.setBroken(cable, verb === 'isolate')
      return
    case 'standby':
    case 'unstandby':
      return order(working.includes(host) ? [host] : [], { verb })
    case 'fence-confirm': {
      const others = working.filter(other => other !== host && other.node !== world.model.witness)
      return order(others, { verb, node, reason: 'checked by hand' })
    }
    default:
      return wiring.setBroken(partId.fence(node), verb === 'break-fence')
  }
}

function boot(world: ForecastWorld, node: NodeId): void {
  const { booting } = world
  if (world.host(node).powered || booting.has(node)) return
  const upAtMs = world.nowMs + bootMs
  booting.set(node, upAtMs)
  world.at(upAtMs, () => {
    if (booting.get(node) !== upAtMs) return
    booting.delete(node)
    world.host(node).powerOn()
    world.watcher.changed()
  })
}
