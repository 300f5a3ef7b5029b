/** Some orders concern only the node on which they are typed. If another node was probably meant, the answer says what to type there. */
import { shellWord } from '../common/shellWord.ts'
import type { Claim, Group, GroupName, NodeId } from '../common/types.ts'
import { listed } from '../common/words.ts'
import type { Peer } from '../membership/membership.ts'
import { holds } from '../resources/run.ts'
import type { Order, Scope } from './events.ts'
import { isStoppedByOperator } from './operatorStops.ts'
import { leaderOf } from './sharedDevices.ts'
import { type Cluster, ownerOf } from './state.ts'

/** The other nodes that take orders, as `beta or gamma`. */
export function otherNodes({ config: { nodes, self, witness } }: Pick<Cluster, 'config'>): string {
  return nodes.filter(node => node !== self && node !== witness).join(' or ')
}

/** Whether the scope of an order that is typed on that node includes the group. */
export function inScope(c: Cluster, group: Group, scope: Scope, node: NodeId = c.config.self): boolean {
  const athome = (leaderOf(c, group) ?? group).homes[0] === node
  return scope === 'all' || (scope === 'local' ? athome : !athome)
}

/**
 * A sentence for each thing that the order would do on another node.
 * @param c the state before the order.
 * @param changed the groups that the order has changed here.
 */
export function onOtherNodes(c: Cluster, order: Order, changed: readonly GroupName[]): readonly string[] {
  const peers = [...c.members.peers.values()].filter(
    ({ node, health }) => node !== c.config.witness && (health === 'up' || health === 'late'),
  )
  if (order.verb === 'clear') return peers.flatMap(peer => uncleared(c, peer, order.group))
  if (order.verb === 'unstandby')
    return [...c.members.peers.values()]
      .filter(({ report }) => report?.standby)
      .map(peer => {
        const when = peers.includes(peer) ? '' : ' when it is back'
        return `${peer.node} is in standby; to end that, type on ${peer.node}${when}: tandem unstandby`
      })
  if (changed.length > 0 || 'accept' in order) return []
  return peers.flatMap(({ node }) => movesThere(c, order, node) ?? [])
}

function movesThere(c: Cluster, order: Order, node: NodeId): string | undefined {
  const { self } = c.config
  const namesOf = (fits: (group: Group) => boolean): string =>
    listed(c.config.groups.filter(one => fits(one) && !isStoppedByOperator(c, one.name)).map(({ name }) => name))
  if (order.verb === 'takeover') {
    const scope = order.scope === 'failback' ? 'local' : order.scope
    const names = namesOf(one => ownerOf(c, one) === self && one.homes.includes(node) && inScope(c, one, scope, node))
    return names ? `to move ${names} to ${node}, type on ${node}: tandem takeover ${order.scope}` : undefined
  }
  if (order.verb === 'give-away') {
    const names = namesOf(one => ownerOf(c, one) === node && inScope(c, one, order.scope, node))
    return names ? `to move ${names} away from ${node}, type on ${node}: tandem standby ${order.scope}` : undefined
  }
  const isHere = (one: Group): boolean => ownerOf(c, one) === self || holds(c.groups.get(one.name)!.run)
  if (order.verb !== 'standby' || c.config.groups.some(isHere)) return undefined
  const names = namesOf(one => ownerOf(c, one) === node)
  return names
    ? `${self} had no group to hand over. If you meant ${node}, which has ${names}, type here: tandem unstandby; then on ${node}: tandem standby`
    : undefined
}

/** What `tandem clear` ends on the node that reports it. */
function toClear(
  { state, failed, unableToServe, unanswered }: Claim,
  group: GroupName,
  node: NodeId,
): string | undefined {
  if (state === 'blocked') return `${group} is blocked on ${node}`
  if (failed) return `${group} has failed on ${node}`
  if (unableToServe) return `${node} could not keep an address of ${group} answering`
  return unanswered ? `${node} gets no answer from an address of ${group}` : undefined
}

const uncleared = (c: Cluster, { node, report }: Peer, only: GroupName | undefined): readonly string[] =>
  c.config.groups.flatMap(({ name }) => {
    const claim = only === undefined || only === name ? report?.claims.get(name) : undefined
    const what = claim && toClear(claim, name, node)
    return what ? `${what}; after the repair, type on ${node}: tandem clear ${shellWord(name)}` : []
  })

/** Why this node takes no order at all. */
export function whyNoOrders(c: Cluster): string | undefined {
  const there = `give the order on ${otherNodes(c) || 'another node'}`
  if (c.leaving !== undefined) return `this node is shutting down; ${there}`
  return c.config.self === c.config.witness
    ? `this node is the witness: it votes and runs no groups; ${there}`
    : undefined
}
