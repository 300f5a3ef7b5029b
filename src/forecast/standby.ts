/** Which node would take over a group if its node lost power now. This uses the true state of the world, not only what nodes know. */
import type { ModelGroup } from '../common/model.ts'
import type { NodeId } from '../common/types.ts'
import { unfit } from '../core/fitness.ts'
import { reasonsAgainst, successors, whyUnable } from '../core/hosting.ts'
import { outlookOf } from '../core/takeover.ts'
import { byQuorum, isPair, quorumOf } from '../core/votes.ts'
import { failingCheck } from './hosts/checks.ts'
import type { ForecastWorld } from './world.ts'

/** `why` is missing if tandemd does not run on the active node, or an operator has suspended fail-over. */
type Standby = { readonly node: string } | { readonly why?: string }

/** The world knows the checks and the cables better than the last report of a node does. */
const judgedByWorld = [unfit.sick, unfit.noVerdict, unfit.oldVerdict, unfit.noCarrier]

export function standbyOf(world: ForecastWorld, group: ModelGroup, active: string): Standby {
  const line = world.groupOf(group.name)
  const c = world.host(active).manager?.cluster
  if (c === undefined || c.standing.disarmed || c.standing.maintained.has(line.name)) return {}
  const able = successors(c, line)
  const reasons: string[] = []
  for (const node of new Set([...able, ...line.homes.filter(one => one !== active)])) {
    const reason = reasonsAgainst(c, line, node, 'promise').find(one => !judgedByWorld.includes(one))
    const isUp = world.working.includes(world.host(node))
    const isUnheard = isUp && c.members.peers.get(node)?.health !== 'up'
    let why: string | undefined
    if (isUnheard) why = `${active} does not hear ${node}`
    else if (!isUp || !able.includes(node)) why = `${node} ${whyUnable(c, line, node, false) ?? 'does not answer'}`
    else if (failingCheck(world.host(node), line)) why = `${node} is sick`
    else if (reason !== undefined) why = `${node} ${reason.says}`
    else why = whyNot(world, group, active as NodeId, node)
    if (why === undefined) return { node }
    reasons.push(why)
  }
  return { why: [...new Set(reasons)].join('; ') }
}

/** Why a node that seems able would still not serve the group after the loss of `active`. */
function whyNot(world: ForecastWorld, group: ModelGroup, active: NodeId, node: NodeId): string | undefined {
  const { model, wiring } = world
  const c = world.host(node).manager!.cluster
  if (!wiring.reachesClients(node, group)) return `clients cannot reach ${node}`
  if (c.config.fencing && !wiring.reachesFence(node, active)) return `${node} could not switch ${active} off`
  const voters = world.working.filter(one => one.node !== active && wiring.connects(node, one.node))
  if (byQuorum(c) && voters.length < quorumOf(model.nodes.length))
    return isPair(c.config)
      ? `${node} needs the vote of the witness to take over`
      : 'after one more loss, too few nodes would be left for a quorum'
  const rehearsed = (['noTakeover', 'takesOnlyAddresses'] as const).filter(flag =>
    model.present?.rehearsed?.[flag].includes(node),
  )
  const fences = { works: () => true, tookMs: () => undefined }
  return outlookOf(
    { ...c, flags: new Set([...c.flags, ...rehearsed]) },
    world.groupOf(group.name),
    active,
    node,
    fences,
  ).why
}
