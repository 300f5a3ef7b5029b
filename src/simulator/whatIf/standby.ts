/** Which node would take over a group if its node lost power now. This uses the true state of the world, not only what nodes know. */
import { successors } from '../../cluster/hosting.ts'
import { isPair, majorityOf } from '../../cluster/votes.ts'
import type { ModelGroup } from '../../model.ts'
import type { GroupName } from '../../types.ts'
import type { ForecastWorld } from './world.ts'

/** `why` is missing if `tandem status` on the active node gives the reason. */
type Standby = { readonly node: string } | { readonly why?: string }

export function standbyOf(world: ForecastWorld, group: ModelGroup, active: string): Standby {
  const name = group.name as GroupName
  const c = world.host(active).manager?.cluster
  if (c === undefined || c.standing.disarmed || c.standing.maintained.has(name)) return {}
  const able = successors(c, world.groupOf(name)).filter(node => {
    const claim = c.members.peers.get(node)?.report?.claims.get(name)
    return world.working.includes(world.host(node)) && !claim?.unready && !claim?.outdated
  })
  const reasons = able.map(node => whyNot(world, group, active, node))
  const node = able[reasons.indexOf(undefined)]
  return node !== undefined ? { node } : reasons[0] === undefined ? {} : { why: reasons[0] }
}

function whyNot(world: ForecastWorld, group: ModelGroup, active: string, node: string): string | undefined {
  const { model, wiring } = world
  const { config, connectivity } = world.host(node).manager!.cluster
  if (!wiring.reachesClients(node, group)) return `clients cannot reach ${node}`
  if (config.fencing && !wiring.reachesFence(node, active)) return `${node} could not switch ${active} off`
  if (config.nodes.length === 2)
    return model.pings.length > 0 && connectivity.pings === 0
      ? `${node} reaches no ping node, so it would not take over`
      : undefined
  const voters = world.working.filter(one => one.node !== active && wiring.connects(node, one.node))
  if (voters.length >= majorityOf(model.nodes.length)) return undefined
  return isPair(config)
    ? `${node} needs the vote of the witness to take over`
    : 'after one more loss, too few nodes would be left for a majority'
}
