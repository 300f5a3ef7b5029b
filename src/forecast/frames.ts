/** Reads the state of everything from the world of a forecast. */
import type { ModelGroup } from '../common/model.ts'
import type { GroupName } from '../common/types.ts'
import { claimHere } from '../core/claims.ts'
import { compareEpochs } from '../resources/epoch.ts'
import { failingCheck } from './hosts/checks.ts'
import type { SimHost } from './hosts/types.ts'
import { partId } from './parts.ts'
import { standbyOf } from './standby.ts'
import type { Frame, GroupFrame, GroupOnNode, NodeFrame } from './types.ts'
import type { ForecastWorld } from './world.ts'

/** @param timeOf converts a time of the world to a time of the forecast. */
export function frameOf(world: ForecastWorld, timeOf: (ms: number) => number): Omit<Frame, 'atMs'> {
  return {
    nodes: world.hosts.map(host => nodeFrame(world, host, timeOf)),
    groups: world.model.groups.map(group => groupFrame(world, group)),
    broken: [...world.wiring.broken, ...world.services.broken.map(partId.resource)],
    fencing: world.powerSwitches.frames.map(one => (one.untilMs ? { ...one, untilMs: timeOf(one.untilMs) } : one)),
  }
}

/** True if every resource of the group works on that node. Clients might still be unable to reach the node. */
const runsWhole = ({ resources }: GroupOnNode): boolean => resources.every(state => state === 'running')

function nodeFrame({ booting, wiring }: ForecastWorld, host: SimHost, timeOf: (ms: number) => number): NodeFrame {
  const { node: name, powered, manager, disk } = host
  const c = manager?.cluster
  const upAtMs = booting.get(name)
  const running = wiring.isFrozen(name) ? 'frozen' : c === undefined ? 'no-daemon' : 'up'
  return {
    name,
    state: powered ? running : upAtMs === undefined ? 'off' : 'booting',
    ...(upAtMs !== undefined && { upAtMs: timeOf(upAtMs) }),
    standby: (c ?? disk.saved)?.standby === true,
    isolated: Boolean(c?.standing.isolated),
    sees: Object.fromEntries([...(c?.members.peers.values() ?? [])].map(({ node, health }) => [node, health])),
  }
}

function groupFrame(world: ForecastWorld, group: ModelGroup): GroupFrame {
  const name = group.name as GroupName
  const on = group.homes.map((node): GroupOnNode => {
    const host = world.host(node)
    const claim = host.manager && claimHere(host.manager.cluster, world.groupOf(name))
    const state = claim?.state ?? (host.powered ? 'unknown' : 'stopped')
    const isSick = host.powered && failingCheck(host, world.groupOf(name)) !== undefined
    return {
      node,
      state,
      failed: claim?.failed === true,
      ...(isSick && { sick: true }),
      resources: world.services.statesOn(host, name),
    }
  })
  const servedBy = on.filter(one => runsWhole(one) && world.wiring.reachesClients(one.node, group)).map(one => one.node)
  const clusters = world.working.map(({ manager }) => manager!.cluster)
  const [newest] = clusters
    .flatMap(({ groups }) => groups.get(name)?.assignment ?? [])
    .sort((a, b) => compareEpochs(b.epoch, a.epoch))
  const standby = servedBy.length === 1 ? standbyOf(world, group, servedBy[0]!) : {}
  return {
    name,
    servedBy,
    owner: newest?.owner ?? group.homes[0]!,
    ...('node' in standby && { standby: standby.node }),
    maintenance: clusters.some(({ standing }) => standing.maintained.has(name)),
    on,
  }
}
