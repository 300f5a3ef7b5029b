/**
 * The rules while the configuration files of the nodes differ.
 *
 * Times: after a change of ha.cf, the other nodes still expect this node to follow its old times. Until they know the new ones or
 * are dead, this node uses the safer time for each purpose. If it is cut off, it releases its groups after the shorter time. It
 * calls a silent node dead after the longer one. If the new files have no ping nodes any more, it behaves as if no ping node
 * answered. What the other nodes know is saved on disk, because files may change while the daemon is not running.
 *
 * Groups: two nodes may list different resources under the same group name. While their haresources differ, each node
 * reports a hash of the resources with its claims. If both nodes have the same hash for a group, it starts as usual. The groups
 * with different hashes may share resources, so only one node at a time may run any of them.
 */

import { contentsOf } from '../config/digest.ts'
import type { ClusterConfig, Known, Saved } from '../events.ts'
import type { Peer } from '../membership/membership.ts'
import type { Claim, Group, GroupName, NodeId, Timing } from '../types.ts'
import type { Cluster } from './state.ts'

/** Whether a node with these settings can ever promise to start no groups (`startsNothing`). */
export const mayPromise = ({ splitPolicy, pings, nodes, unfencedTakeover }: ClusterConfig): boolean =>
  splitPolicy !== 'take' || pings.length > 0 || nodes.length > 2 || unfencedTakeover === false

const knownFrom = (config: ClusterConfig): Known => ({
  warntimeMs: config.timing.warntimeMs,
  deadtimeMs: config.timing.deadtimeMs,
  pings: config.pings.length > 0,
  promises: mayPromise(config),
  splitPolicy: config.splitPolicy,
  partner: config.nodes.length === 2 ? config.nodes[config.nodes[0] === config.self ? 1 : 0] : undefined,
})

export const sameKnown = (a: Known, b: Known | undefined): boolean =>
  a.warntimeMs === b?.warntimeMs &&
  a.deadtimeMs === b.deadtimeMs &&
  a.pings === b.pings &&
  a.promises === b.promises &&
  a.splitPolicy === b.splitPolicy &&
  a.partner === b.partner

export function knownAtStart(config: ClusterConfig, { known }: Saved): Known {
  const now = knownFrom(config)
  return known === undefined || sameKnown(now, known) ? now : known
}

/** The times for declaring peers dead. While the old and the new ha.cf differ, the longer deadtime applies. */
export const takingTimes = (timing: Timing, known: Known): Timing => ({
  ...timing,
  deadtimeMs: Math.max(timing.deadtimeMs, known.deadtimeMs),
})

/** The times for stopping groups when this node is cut off. While the old and the new ha.cf differ, the shorter ones apply. */
export function holdingTimes({ config: { timing }, known }: Pick<Cluster, 'config' | 'known'>): Timing {
  if (known.warntimeMs >= timing.warntimeMs && known.deadtimeMs >= timing.deadtimeMs) return timing
  return {
    ...timing,
    warntimeMs: Math.min(timing.warntimeMs, known.warntimeMs),
    deadtimeMs: Math.min(timing.deadtimeMs, known.deadtimeMs),
  }
}

/** Do the others expect that this node releases its groups when no ping node answers? */
export const obeysPings = ({ config, known }: Cluster): boolean => config.pings.length > 0 || known.pings

/** The manager sends the new settings to the heartbeat process within this time after its start. */
const settingsMs = 1_000

/** Use the new times of ha.cf as soon as every living node knows them. */
export function adoptNewTimes(c: Cluster): Cluster {
  const { config, known, members } = c
  const now = knownFrom(config)
  if (sameKnown(now, known)) return c
  const peers = [...members.peers.values()]
  const knowsUs = ({ node }: Peer): boolean => members.traces.get(node)!.countedAtMs >= members.bornAtMs + settingsMs
  if (!peers.every(peer => peer.health === 'dead' || knowsUs(peer))) return c
  // A node that is not heard may still be alive and follow the former split_policy.
  const splitPolicy = peers.every(peer => peer.left || knowsUs(peer)) ? now.splitPolicy : known.splitPolicy // rule: former-policy-towards-unheard-node
  const isInPair = ({ node, report }: Peer): boolean => node === known.partner && (report?.nodes.length ?? 2) === 2
  const next = { ...now, splitPolicy, partner: peers.some(isInPair) ? known.partner : now.partner }
  return sameKnown(next, known) ? c : { ...c, known: next, members: { ...members, timing: config.timing } }
}

/** Does a living peer list other groups or resources? Then this node must report a hash of the resources of each group. */
export const mustDescribeGroups = ({ members, config }: Cluster): boolean =>
  [...members.peers.values()].some(
    ({ health, report }) => health !== 'dead' && report !== undefined && report.groupsDigest !== config.groupsDigest,
  )

/**
 * With a different haresources, the peer may have a resource of this group in another group. True if that one may run there soon.
 */
export function hasOtherFiles(c: Cluster, group: Group, peer: Peer): boolean {
  const { report } = peer
  if (report === undefined || report.groupsDigest === c.config.groupsDigest) return false
  if (isAlike(c, group.name, report.claims.get(group.name))) return false
  const isOther = ([name, claim]: readonly [GroupName, Claim]): boolean =>
    name !== group.name &&
    !isAlike(c, name, claim) &&
    (claim.state !== 'stopped' || mayStartThere(c, group.name, claim, peer))
  return [...report.claims].some(isOther)
}

/** Does that peer list other resources under the name of this group? */
export function describesOtherwise(c: Cluster, { name }: Group, { report }: Peer): boolean {
  if (report === undefined || report.groupsDigest === c.config.groupsDigest) return false
  return !isAlike(c, name, report.claims.get(name))
}

/** The groups of this node that the peer does not have, or has with other resources. */
export const otherLines = (c: Cluster, peer: Peer): readonly GroupName[] =>
  c.config.groups.filter(group => describesOtherwise(c, group, peer)).map(({ name }) => name)

/**
 * True if the group runs here but is assigned to a node whose haresources defines it differently. That node could not start the
 * resources that run here.
 */
export function isOnlyHere(c: Cluster, group: Group): boolean {
  const { run, assignment } = c.groups.get(group.name)!
  const owner = c.members.peers.get(assignment.owner)
  if (run.live === 0 || owner === undefined || owner.health === 'dead') return false
  // A group is usually named after its first resource, so both nodes list that resource. If it runs here, and the owner has not
  // stopped the group, it may run on both nodes.
  const runsOnBoth = run.up > 0 && owner.report?.claims.get(group.name)?.state !== 'stopped' // rule: owner-that-runs-it-keeps-it
  return !runsOnBoth && describesOtherwise(c, group, owner)
}

/** The message for a group that cannot start or move because haresources differs on that node. */
export const otherFilesText = (node: NodeId): string =>
  `haresources on ${node} differs from haresources on this node, and ${node} may run a resource of this group: make the files equal, then type on both: tandem reload`

function isAlike(c: Cluster, name: GroupName, claim: Claim | undefined): boolean {
  const ours = c.config.groups.find(group => group.name === name)
  return ours !== undefined && claim?.contents === contentsOf(ours)
}

/**
 * While haresources differs, a group of the peer and our group `ours` may share a resource, so only one of them may start. True if
 * the peer goes first: it has the newest data or, if that does not decide, its name sorts first. Also true if it has not received
 * our state since our restart.
 */
function mayStartThere(c: Cluster, ours: GroupName, { assignment, newest }: Claim, { node, report }: Peer): boolean {
  const { config, members } = c
  if (assignment.owner !== node || report?.standby || report?.leaving) return false
  const knowsOurs = members.traces.get(node)!.saidAtMs >= members.bornAtMs
  const isFirst = newest === c.newest.has(ours) ? node < config.self : newest // rule: newest-data-first-with-other-files
  return isFirst || !knowsOurs
}

/**
 * True if that peer reports an owner for the group that is missing in our ha.cf. Exception: the peer is dead, and the owner was
 * removed from our ha.cf after its last report, which is therefore outdated.
 */
export function isOnUnlistedNode({ config }: Cluster, { name }: Group, { health, report }: Peer): boolean {
  const owner = report?.claims.get(name)?.assignment.owner
  if (owner === undefined || config.nodes.includes(owner)) return false
  const wasUnlisted = owner.startsWith('#') // see `nodes` in `Report`
  return health !== 'dead' || wasUnlisted // rule: removed-node-blocks-nothing
}

/**
 * A peer ignores nodes that are missing in its ha.cf, so it cannot see when they have stopped a group. This node checks that for
 * it. True if there are such nodes, and they run no group that is assigned to another node.
 */
export function areUnlistedSettled({ members, groups }: Cluster): boolean {
  const peers = [...members.peers.values()]
  const unlisted = peers.filter(({ node }) => peers.some(({ report }) => report?.nodes.includes(node) === false))
  const isSettled = ({ node, health, report }: Peer): boolean =>
    health === 'dead' ||
    [...groups].every(([name, { assignment }]) => {
      const { state = 'stopped' } = report?.claims.get(name) ?? {}
      return state === 'stopped' || assignment.owner === node
    })
  return unlisted.length > 0 && unlisted.every(isSettled)
}

/** Does that peer hear a node that ha.cf of this node does not list, and may that node still be stopping a group? */
export const mayUnlistedStop = ({ config }: Cluster, { report }: Peer): boolean =>
  report?.unlistedSettled === false && report.nodes.some(node => !config.nodes.includes(node) && !report.dead.has(node))
