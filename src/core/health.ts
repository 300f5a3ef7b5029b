/** What the `healthy::` checks of a group say about each node. A node where one of them fails is "sick" for users. */
import {
  type Claim,
  type Group,
  type GroupName,
  isHealthCheck,
  mostNamedChecks,
  type Next,
  type NodeId,
} from '../common/types.ts'
import { listed } from '../common/words.ts'
import { describesOtherwise } from './changedFiles.ts'
import { claimOf } from './claims.ts'
import type { Effect, Event } from './events.ts'
import { type Cluster, groupOf, groupState, isLongSilent, note, type Verdict, withGroup } from './state.ts'

/** Stores the verdict of the checks on this node. Only a change between passing and failing is told. */
export function learnVerdict(
  c: Cluster,
  { group, why, undecided = false, rising = false, failing }: Extract<Event, { type: 'health' }>,
  nowMs: number,
): Next<Cluster, Effect> {
  if (!c.groups.has(group)) return [c, []]
  const before = groupState(c, group).verdict
  const now: Verdict = {
    why,
    undecided,
    rising,
    failing: bitsOf(groupOf(c, group), failing?.names),
    everyMs: failing?.everyMs ?? 0,
    failsSinceMs: why !== undefined || undecided ? (before?.failsSinceMs ?? nowMs) : undefined,
  }
  if (Object.entries(now).every(([key, value]) => before?.[key as keyof Verdict] === value)) return [c, []]
  const next = withGroup(c, group, { verdict: now })
  if ((before?.why === undefined) === (why === undefined)) return [next, []]
  if (why !== undefined) return [next, [note({ code: 'unhealthy', group, why })]]
  return [afterSickness(next, group, before!.failsSinceMs!), [note({ code: 'healthy', group })]]
}

/** A failure of the group during the sickness probably had the same cause. So it must not keep the group from this node now. */
function afterSickness(c: Cluster, name: GroupName, sinceMs: number): Cluster {
  const state = c.groups.get(name)!
  const { retry } = state.run
  if (retry.failedAtMs === undefined) return c // rule: recovery-repairs-failure
  if (retry.failedAtMs < sinceMs) return c // rule: recovery-repairs-no-older-failure
  return withGroup(c, name, { run: { ...state.run, retry: { ...retry, repaired: true } } })
}

export const checksOf = ({ resources }: Group): readonly string[] =>
  resources.filter(isHealthCheck).map(({ name }) => name)

/** These checks as `Claim.failing`. */
function bitsOf(group: Group, names: readonly string[] = []): number | undefined {
  const checks = checksOf(group)
  if (checks.length < 2 || checks.length > mostNamedChecks) return undefined
  return checks.reduce((bits, name, at) => bits + (names.includes(name) ? 2 ** at : 0), 0) || undefined
}

/** The checks that fail on that node; undefined: that is not known. A node with another line numbers other checks. */
export function failingOn(c: Cluster, group: Group, node: NodeId): readonly string[] | undefined {
  const { healthy, sick, failing } = claimOf(c, group, node) ?? {}
  if (!sick) return healthy ? [] : undefined
  const peer = c.members.peers.get(node)
  if (peer !== undefined && describesOtherwise(c, group, peer)) return undefined
  const checks = checksOf(group)
  if (failing === undefined) return checks.length === 1 ? checks : undefined
  return checks.filter((_, at) => failing & (2 ** at))
}

/** Is it known that each check that fails on `node` fails on `other` too? */
export function isNoSicker(c: Cluster, group: Group, node: NodeId, other: NodeId): boolean {
  if (isKnownWell(c, group, node)) return true
  const [there, here] = [failingOn(c, group, node), failingOn(c, group, other)]
  return there !== undefined && here !== undefined && there.every(name => here.includes(name)) // rule: successor-has-no-other-sickness
}

/** Is `other` sick, and `node` healthy, or sick with only a part of the checks that fail on `other`? */
export const isLessSick = (c: Cluster, group: Group, node: NodeId, other: NodeId): boolean =>
  isSick(c, group, other) && isNoSicker(c, group, node, other) && !isNoSicker(c, group, other, node) // rule: successor-is-less-sick

/** Two nodes see the repair of what both need at most this far apart, besides the interval of the check. */
const momentMs = 1_000

/** Notes that a check has begun to pass on a peer while it fails here. It may test something that both nodes need. */
export function learnRecovery(
  c: Cluster,
  name: GroupName,
  node: NodeId,
  was: Claim | undefined,
  now: Claim,
  nowMs: number,
): Cluster {
  const { verdict: here, recoveries } = groupState(c, name)
  if (!was?.sick || here?.why === undefined || !(now.healthy || now.sick)) return c
  const all = -1
  if (((was.failing ?? all) & ~(now.healthy ? 0 : (now.failing ?? all)) & (here.failing ?? all)) === 0) return c
  return withGroup(c, name, { recoveries: new Map(recoveries).set(node, nowMs + here.everyMs + momentMs) })
}

export const hasJustRecovered = (c: Cluster, { name }: Group, node: NodeId): boolean =>
  (groupState(c, name).recoveries?.get(node) ?? Number.NEGATIVE_INFINITY) > c.decidedAtMs

/** The last report of a dead node, or of a tandemd that hangs, says nothing about its checks now. */
export function isCurrent(c: Cluster, node: NodeId): boolean {
  const { config, members } = c
  const peer = members.peers.get(node)
  return (
    node === config.self ||
    (peer !== undefined && peer.health !== 'dead' && !peer.unresponsive && !peer.left && !isLongSilent(c, node))
  )
}

export const hasChecks = ({ resources }: Group): boolean => resources.some(isHealthCheck)

export const isHealthy = (c: Cluster, group: Group, node: NodeId): boolean => claimOf(c, group, node)?.healthy === true

export const isSick = (c: Cluster, group: Group, node: NodeId): boolean => claimOf(c, group, node)?.sick === true

/** True if the group has checks, and that node reports no verdict: it has just started, or is of a release without checks. */
export const lacksVerdict = (c: Cluster, group: Group, node: NodeId): boolean =>
  hasChecks(group) && !isHealthy(c, group, node) && !isSick(c, group, node)

/** Would a move to that node keep the group on a node with passing checks? Always true for a group without checks. */
export const isKnownWell = (c: Cluster, group: Group, node: NodeId): boolean =>
  !hasChecks(group) || isHealthy(c, group, node)

/** Which checks fail on a sick node. Only that node knows what they have found. */
export function failingText(c: Cluster, group: Group, node: NodeId): string {
  const failing = failingOn(c, group, node)
  const found = node === c.config.self ? groupState(c, group.name).verdict?.why : undefined
  const fail = (names: readonly string[]): string => `${listed(names)} ${names.length > 1 ? 'fail' : 'fails'}`
  // What was found is of the first check that fails.
  if (found !== undefined) return failing && failing.length > 1 ? `${found}; ${fail(failing.slice(1))} too` : found
  if (failing?.length) return `${fail(failing)} there`
  const checks = checksOf(group)
  return `${checks.length > 1 ? `at least one of ${listed(checks)}` : (checks[0] ?? `a check of ${group.name}`)} fails there`
}
