/**
 * Service addresses that do not answer although their group runs.
 *
 * The waiting node asks them as a client does, and reports a silence. That alone moves nothing, because the fault may be its own.
 * The owner then looks at its side. If it finds the fault there, it is *unable to serve* the group, and gives the group to a node
 * that can do better. So it does if its lease keeps lapsing. A *ban* outlasts the move, so that the group does not simply come back.
 * The claim flag `unableToServe` stands for both.
 */

import { never } from '../common/duration.ts'
import { hasShortLease } from '../common/lease.ts'
import type { AddressFlag, Group, GroupName, Next, NodeId } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { sameEpoch } from '../resources/epoch.ts'
import { holds } from '../resources/run.ts'
import { claimOf } from './claims.ts'
import { pingsReachedBy } from './connectivity.ts'
import type { Ban, Effect, Event, Saved } from './events.ts'
import { isHeardThere } from './hosting.ts'
import { silence } from './silence.ts'
import { type Cluster, groupOf, groupState, groupsWith, type Inability, isUnmoved, note, withGroup } from './state.ts'

/** So many lapses within this time show that the lease cannot be kept. */
export const mostLapses = 3
export const lapsesWithinMs = 60_000
/** How long the ban outlasts the move. That doubles each time, up to a day, until two days have passed without a move. */
const firstBanMs = 600_000
const dayMs = 86_400_000

const noInability: Inability = { cause: undefined, untilMs: never, moves: 0, lapsesMs: [] }

export const inabilityOf = (c: Cluster, name: GroupName): Inability => groupState(c, name).inability ?? noInability

const withInability = (c: Cluster, name: GroupName, change: Partial<Inability>): Cluster =>
  withGroup(c, name, { inability: { ...inabilityOf(c, name), ...change } })

export const isUnableToServe = (c: Cluster, group: Group, node: NodeId): boolean =>
  claimOf(c, group, node)?.unableToServe === true

export const isUp = (c: Cluster, node: NodeId): boolean =>
  node === c.config.self || c.members.peers.get(node)?.health === 'up'

/** The nodes that get no answer from an address of the group, although its owner says that it runs. */
export function unansweredOn(c: Cluster, group: Group): readonly NodeId[] {
  const { owner, epoch } = c.groups.get(group.name)!.assignment
  const asking = group.homes.filter(node => {
    const claim = node !== owner && isUp(c, node) ? claimOf(c, group, node) : undefined
    return claim?.unanswered && sameEpoch(claim.assignment.epoch, epoch)
  })
  return asking.length > 0 && isUp(c, owner) && claimOf(c, group, owner)?.state === 'running' ? asking : []
}

/** What this node has found as a client of the group. */
export function learnAnswers(c: Cluster, { group, answered, silentIn }: Extract<Event, { type: 'answers' }>): Cluster {
  return c.groups.has(group) ? withGroup(c, group, { answers: { answered, silentIn } }) : c
}

export function learnFound(c: Cluster, { group, flag, is }: Extract<Event, { type: 'found' }>): Cluster {
  const was = c.groups.get(group)?.found
  return was === undefined || was[flag] === is ? c : withGroup(c, group, { found: { ...was, [flag]: is } })
}

/** The nodes that are heard, and report this of the group. */
export const nodesThatFound = (c: Cluster, group: Group, flag: AddressFlag): readonly NodeId[] =>
  group.homes.filter(node =>
    node === c.config.self
      ? groupState(c, group.name).found[flag]
      : c.members.peers.get(node)?.health === 'up' && claimOf(c, group, node)?.[flag],
  )

/** The nodes that have never got an answer from an address of the group, unless an operator has said that this is meant so. */
export function neverAnsweredOn(c: Cluster, group: Group): readonly NodeId[] {
  const { owner } = c.groups.get(group.name)!.assignment
  const asking = nodesThatFound(c, group, 'neverAnswered').filter(node => node !== owner)
  const isNews = asking.length > 0 && nodesThatFound(c, group, 'acknowledged').length === 0
  return isNews && claimOf(c, group, owner)?.state === 'running' ? asking : []
}

function foundUnable(c: Cluster, group: GroupName, cause: NonNullable<Inability['cause']>): Next<Cluster, Effect> {
  const was = inabilityOf(c, group)
  if (was.cause !== undefined && was.untilMs === undefined) return [c, []]
  return [withInability(c, group, { cause, untilMs: undefined }), [note({ code: 'mute', group, cause })]]
}

/** The owner has looked whether the requests of the asking node arrive, and whether this host answers them. */
export function learnLook(
  c: Cluster,
  { group: name, found }: Extract<Event, { type: 'looked' }>,
): Next<Cluster, Effect> {
  const group = c.config.groups.find(one => one.name === name)
  const asking = group && c.groups.get(name)!.assignment.owner === c.config.self ? unansweredOn(c, group) : []
  if (asking.length === 0) return [c, []]
  if (c.standing.maintained.has(name)) return [c, []] // rule: silence-in-maintenance-is-no-fault
  if (found === 'ignored') return foundUnable(c, name, 'ignores') // rule: owner-needs-own-evidence
  const isWorse = asking.some(node => pingsReachedBy(c, node) > c.connectivity.pings) // rule: lost-requests-need-second-sign
  return found === 'unasked' && isWorse ? foundUnable(c, name, 'unasked') : [c, []]
}

/** The lease of an address of the group has ended while the group was to run. */
export function learnLapse(c: Cluster, name: GroupName, nowMs: number): Next<Cluster, Effect> {
  // A host that catches up after one stall may report several lapses.
  if (nowMs - (inabilityOf(c, name).lapsesMs.at(-1) ?? never) < c.config.timing.deadtimeMs) return [c, []] // rule: one-stall-is-one-lapse
  const recent = inabilityOf(c, name).lapsesMs.filter(atMs => nowMs - atMs < lapsesWithinMs) // rule: old-lapses-are-forgotten
  const next = withInability(c, name, { lapsesMs: [...recent, nowMs].slice(-mostLapses) })
  return recent.length + 1 >= mostLapses ? foundUnable(next, name, 'lapses') : [next, []] // rule: lapses-are-evidence
}

/** Forgets the causes that are gone, starts the ban for each group that has left, and ends the bans that are over. */
export function updateInabilities(c: Cluster, nowMs: number): Cluster {
  let next = c
  for (const name of groupsWith(c, 'inability')) {
    const change = changeOf(c, groupOf(c, name), nowMs)
    if (change !== undefined) next = withInability(next, name, change)
  }
  return next
}

function changeOf(c: Cluster, group: Group, nowMs: number): Partial<Inability> | undefined {
  const { cause, untilMs, moves, lapsesMs, leftAtMs = never } = inabilityOf(c, group.name)
  if (cause === undefined) return undefined
  const { assignment, run } = c.groups.get(group.name)!
  const isOwner = assignment.owner === c.config.self
  // A new manager on the banned home counts as the owner until it hears a peer. That is no return of the group, and must not end the
  // ban (test/stories/silent-address-ban-and-reload.txt).
  const isBack = isOwner && (!isUnmoved(c, group) || run.up > 0) // rule: ban-outlasts-first-assignment
  if (untilMs !== undefined) return isBack || nowMs >= untilMs ? { cause: undefined } : undefined // rule: ban-ends
  if (!isOwner) {
    const before = nowMs - leftAtMs < 2 * dayMs ? moves : 0
    const banMs = Math.min(firstBanMs * 2 ** before, dayMs)
    return { untilMs: nowMs + banMs, moves: before + 1, leftAtMs: nowMs, lapsesMs: [] }
  }
  const lasts = cause === 'lapses' ? nowMs - lapsesMs.at(-1)! < lapsesWithinMs : unansweredOn(c, group).length > 0
  return lasts && holds(run) ? undefined : { cause: undefined, untilMs: never } // rule: evidence-ends
}

/** The bans, and how often each group has left; the saved object if that is unchanged. */
export function bansToSave(c: Cluster): Saved['bans'] {
  const saved = c.disk.saved.bans
  const bans = groupsWith(c, 'inability').flatMap((group): Ban[] => {
    const { cause, untilMs = never, moves, leftAtMs } = inabilityOf(c, group)
    return leftAtMs === undefined
      ? []
      : [{ group, moves, leftAtMs, ...(cause && untilMs !== never && { cause, untilMs }) }]
  })
  if (bans.length === 0) return undefined
  return JSON.stringify(bans) === JSON.stringify(saved) ? saved : bans
}

export const banAtStart = (name: GroupName, { bans = [] }: Saved): Inability | undefined =>
  bans.flatMap(({ group, ...ban }) => (group === name ? { ...noInability, ...ban } : []))[0]

export function nextBanEndMs(c: Cluster): number {
  let atMs = Number.POSITIVE_INFINITY
  for (const name of groupsWith(c, 'inability')) {
    const { cause, untilMs = never } = inabilityOf(c, name)
    if (cause !== undefined && untilMs > c.decidedAtMs) atMs = Math.min(atMs, untilMs)
  }
  return atMs
}

/** `tandem clear` ends the ban, and takes a silence for a filter. Returns `c` itself if there is neither. */
export function withoutSilence(c: Cluster, name: GroupName): Cluster {
  const cleared = inabilityOf(c, name).cause === undefined ? c : withInability(c, name, noInability)
  if (groupState(c, name).answers?.silentIn === undefined) return cleared
  return learnAnswers(cleared, { type: 'answers', group: name, answered: false })
}

/**
 * A group whose exact lease keeps lapsing, and that no other node has taken. It is better served without a lease. Beside a silent
 * node that may be alive, the lease is what keeps the address off two nodes, so it stays.
 */
export function groupWithoutUseOfLease(c: Cluster): GroupName | undefined {
  if (groupsWith(c, 'inability').length === 0 || !hasShortLease(c.config.timing) || c.lagging || c.standing.isolated)
    return undefined
  // Just after a stall, the peer may not have heard this node again. That only puts the move off.
  const isInTouch = ({ node, health, isReportOld, hearsUs, report }: Peer): boolean =>
    health === 'up' && !isReportOld && hearsUs && isHeardThere(c, node) && !report?.startsNothing
  const isClear = [...c.members.peers.values()].every(peer =>
    peer.health === 'dead' ? silence(c, peer) === 'free' : isInTouch(peer),
  )
  const stays = ({ name }: Group): boolean =>
    inabilityOf(c, name).cause === 'lapses' && inabilityOf(c, name).untilMs === undefined
  return isClear ? c.config.groups.find(stays)?.name : undefined
}
