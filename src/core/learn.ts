/** First phase of a step: the event changes what this node knows. Only operators' orders are decided here. */

import type { Claim, Group, GroupFlag, GroupName, Job, Next, NodeId, Outcome, Report } from '../common/types.ts'
import { hasWaited, readMark } from '../membership/judgement.ts'
import { type Change, type Heard, hear, hearUnproven, hearUnreadable, type Peer } from '../membership/membership.ts'
import { sameReport } from '../membership/report.ts'
import { isPlausible, newer } from '../resources/epoch.ts'
import {
  afterFailure,
  afterTrial,
  begin,
  claimState,
  failureLimitsOf,
  finish,
  holds,
  isTried,
} from '../resources/run.ts'
import { learnCopy } from './copyKeeping.ts'
import { decisionOf } from './decision.ts'
import type { Effect, Event } from './events.ts'
import { successorAfterFailures } from './failures.ts'
import { confirmedOff, foundOff } from './fencing.ts'
import { learnRecovery, learnVerdict } from './health.ts'
import { learnDuplicate, updateRunningTwice } from './heldAddresses.ts'
import { unseenLimitMs } from './loneStart.ts'
import { isStoppedByOperator, newerStop } from './operatorStops.ts'
import { obey } from './orders.ts'
import { learnSyncReport } from './recordKeeping.ts'
import { afterGoodCheck, withReturn, withStopsDue } from './retries.ts'
import { admitted, isOtherList } from './silence.ts'
import { learnAnswers, learnFound, learnLapse, learnLook } from './silentAddresses.ts'
import { endAcceptance } from './starting.ts'
import { type Cluster, groupOf, neverAsked, note, type Outside, withFact, withGroup } from './state.ts'
import { heardSuspension, isInMaintenance } from './suspension.ts'
import { learnSuspension } from './suspensionMerge.ts'
import { isSuspensionOrder, obeySuspension } from './suspensionOrders.ts'
import { pingedAtMs } from './votes.ts'

const notes = (changes: readonly Change[]): readonly Effect[] => changes.map(note)

export function learn(c: Cluster, event: Event, nowMs: number): Next<Cluster, Effect> {
  switch (event.type) {
    case 'tick':
      return [c, []]
    case 'readMark': {
      const [members, changes] = readMark(
        c.members,
        event.atMs,
        event.lateMs,
        nowMs,
        c.config.timing,
        unseenLimitMs(c, event.atMs),
      )
      return [
        members === c.members ? c : { ...c, members, readMarkWasLate: hasWaited(members, event.atMs, nowMs) },
        notes(changes),
      ]
    }
    case 'heard': {
      const heard = withReport(event.heard, admitted(c, event.heard))
      const before = c.members.peers.get(heard.from)
      const report = keptReport(before?.report, reportHeard(before, heard))
      const [members, changes] = hear(c.members, withReport(heard, report))
      if (members === c.members) return [c, []]
      const after = members.peers.get(heard.from)
      if (after === before) return [learnSuspension({ ...c, members }, heard), notes(changes)]
      const [merged, more] =
        report === before?.report ? [c, []] : merge({ ...c, members }, heard.from, before, report, nowMs)
      const differs = configNotes(c, heard.from, before?.report, report, before?.gen === 0)
      const next = endAcceptance({ ...merged, members }, after!) // rule: acceptance-ends-when-peer-is-heard
      return [learnSuspension(next, heard), [...notes(changes), ...differs, ...more]]
    }
    case 'unproven':
      return [{ ...c, members: hearUnproven(c.members, event.peer, event.atMs, event.nodes) }, []]
    case 'unreadable':
      return [{ ...c, members: hearUnreadable(c.members, event.peer, event.atMs) }, []]
    case 'twin':
      return [{ ...c, members: { ...c.members, twinAtMs: event.atMs } }, []]
    case 'wrong-key':
      return [{ ...c, outside: { ...c.outside, wrongKey: event.is } }, []]
    case 'link':
      return [c, [note({ code: event.up ? 'link-up' : 'link-dead', node: event.peer, link: event.link })]]
    case 'done':
      return finished(c, event.job, event.outcome)
    case 'saved': {
      const asked = c.disk.asked === event.saved ? undefined : c.disk.asked // a later save may have joined a routine one
      const disk = { ...c.disk, saved: event.saved, asked, writable: true }
      const wallZeroMs = event.wallMs === undefined ? undefined : event.wallMs - nowMs
      return [{ ...c, disk, wallZeroMs }, c.disk.writable ? [] : [note({ code: 'saved-again' })]]
    }
    case 'not-saved': {
      const failsSinceMs = c.disk.writable ? nowMs : c.disk.failsSinceMs
      return [
        { ...c, disk: { ...c.disk, asked: undefined, writable: false, failsSinceMs } },
        c.disk.writable ? [note({ code: 'not-saved', why: event.why })] : [],
      ]
    }
    case 'fenced':
      return confirmedOff(c, event.node, nowMs)
    case 'off':
      return foundOff(c, event, nowMs)
    case 'ping':
      return [{ ...c, outside: pinged(c, event.name, event.atMs) }, []]
    case 'carrier':
      return [{ ...c, outside: seenCarrier(c.outside, event) }, []]
    case 'asked':
      return [{ ...c, outside: asked(c.outside, event, nowMs) }, []]
    case 'resource-failed':
      return resourceFailed(c, event, nowMs)
    case 'stray-copy':
      return [withStrayCopy(c, event.group), []]
    case 'unready': {
      if (!c.groups.has(event.group)) return [c, []]
      const next = withFlag(event.is ? c : afterGoodCheck(c, groupOf(c, event.group)), event)
      return [withFact(next, event.group, 'lacksReadinessCheck', false), []]
    }
    case 'lapsed': {
      const next = withFlag(c, event)
      return next !== c && event.is && event.isExpired ? learnLapse(next, event.group, nowMs) : [next, []]
    }
    case 'sync-report':
      return [learnSyncReport(c, event), []]
    case 'copy': {
      const effects: Effect[] = []
      return [learnCopy(c, event, effects), effects]
    }
    case 'no-sync-report':
      return [c.groups.has(event.group) ? withGroup(c, event.group, { syncReport: undefined }) : c, []]
    case 'found':
      return [learnFound(c, event), []]
    case 'answers':
      return [learnAnswers(c, event), []]
    case 'looked':
      return learnLook(c, event)
    case 'health':
      return learnVerdict(c, event, nowMs)
    case 'flags':
      return [{ ...c, flags: new Set(event.flags) }, []]
    case 'duplicate-address':
      return learnDuplicate(c, event)
    case 'order':
      return isSuspensionOrder(event.order)
        ? obeySuspension(c, event.id, event.order, nowMs)
        : obey(c, event.id, event.order)
    case 'removing':
      return [withoutJobs(c, event.group), []]
    case 'trial-over': {
      const state = c.groups.get(event.group)!
      const run = { ...afterTrial(state.run, groupOf(c, event.group)), ...(event.staysHere && { staysHere: true }) }
      return [withGroup(c, event.group, { run }), []]
    }
    case 'leave': {
      if (c.leaving !== undefined) return [c, []]
      const leaving = { sinceMs: nowMs, leftAtMs: undefined, giveUpAtMs: nowMs }
      return [{ ...withStopsDue(c, nowMs), leaving }, [note({ code: 'leaving' })]]
    }
    default:
      return [withFlag(c, event), []]
  }
}

/**
 * Forgets that the group is stopped here. A status check follows, and then the stop of what it finds. That is done only while
 * another node runs the group: the only copy may be the work of an operator, and harms nothing.
 */
function withStrayCopy(c: Cluster, name: GroupName): Cluster {
  const state = c.groups.get(name)
  if (state === undefined || holds(state.run) || state.run.job !== undefined) return c
  return runsElsewhere(c, name) ? withGroup(c, name, { run: { ...state.run, known: false } }) : c
}

const runsElsewhere = (c: Cluster, name: GroupName): boolean =>
  [...c.members.peers.values()].some(
    ({ health, report }: Peer) =>
      health !== 'dead' && ['starting', 'running', 'stuck'].includes(report?.claims.get(name)?.state ?? 'stopped'),
  )

const withReport = (heard: Heard, report: Report): Heard => (report === heard.report ? heard : { ...heard, report })

/** The report of a peer, with the end times of its suspension converted to the clock of this node. */
function reportHeard(before: Peer | undefined, heard: Heard): Report {
  const { report } = heard
  return report.suspension === undefined ? report : { ...report, suspension: heardSuspension(before, heard) }
}

function pinged(c: Cluster, name: string, atMs: number): Outside {
  const { outside, config } = c
  const pings = new Map(outside.pings).set(name, Math.max(atMs, outside.pings.get(name) ?? Number.NEGATIVE_INFINITY))
  const isAfterGap = config.loneStart && atMs - pingedAtMs(c) >= config.timing.warntimeMs // rule: ping-gap-begins-lone-wait-anew
  return { ...outside, pings, ...(isAfterGap && { pingedSinceMs: atMs }) }
}

function seenCarrier(outside: Outside, { device, up, groups }: Extract<Event, { type: 'carrier' }>): Outside {
  const noCarrier = new Map(outside.noCarrier)
  if (up) noCarrier.delete(device)
  else noCarrier.set(device, groups)
  return { ...outside, noCarrier }
}

/** Sets or removes a flag of a group. `unready` is ignored if the group runs by now, and `lapsed` if it is stopped. */
function withFlag(c: Cluster, { type, group, is }: Extract<Event, { type: GroupFlag }>): Cluster {
  const state = c.groups.get(group)
  if (state === undefined || (is && type === (state.run.live > 0 ? 'unready' : 'lapsed'))) return c
  return withFact(c, group, type, is)
}

function asked(
  outside: Outside,
  { node, atMs, endedAtMs, outcome, by }: Extract<Event, { type: 'asked' }>,
  nowMs: number,
): Outside {
  const before = outside.inquiries.get(node) ?? neverAsked
  const answeredAtMs = outcome === 'answered' ? nowMs : before.answeredAtMs
  const aliveAtMs = outcome === 'alive' ? nowMs : before.aliveAtMs
  const told = outcome === 'silent' ? before.by : by
  const inquiry = {
    ...before,
    sentAtMs: atMs,
    tookMs: nowMs - atMs,
    endedAtMs,
    outcome,
    answeredAtMs,
    aliveAtMs,
    by: told,
  }
  return { ...outside, inquiries: new Map(outside.inquiries).set(node, inquiry) }
}

/** Learn from the report of a peer which node should run each group. On all nodes the newest decision counts. */
function merge(
  c: Cluster,
  from: NodeId,
  before: Peer | undefined,
  report: Report,
  nowMs: number,
): Next<Cluster, Effect> {
  // Skip groups for which the peer reports the same as last time. If the peer was dead in between, skip none.
  const merged = before?.health === 'dead' ? undefined : before?.report?.claims
  const effects: Effect[] = []
  let next = c
  if (merged === report.claims) return [c, effects]
  for (const name of report.claims.keys()) {
    const claim = report.claims.get(name)!
    const state = merged?.get(name) === claim ? undefined : next.groups.get(name)
    if (state === undefined) continue
    const isValid = isListed(c, claim) && isPlausible(state.assignment.epoch.counter, claim.assignment.epoch.counter)
    const assignment = isValid ? newer(state.assignment, claim.assignment) : state.assignment
    if (assignment !== state.assignment) {
      const decision = decisionOf(next, groupOf(c, name), assignment, from)
      effects.push(
        note({ code: 'assigned', group: name, was: state.assignment, now: assignment, mintedHere: false, decision }),
      )
      next = withGroup(next, name, { assignment })
    }
    next = learnRecovery(next, name, from, merged?.get(name), claim, nowMs)
    next = learnStop(next, name, from, claim, effects)
    next = updateRunningTwice(next, name, from, before?.report, report, effects)
  }
  return [next, effects]
}

/** False if our ha.cf lacks the new owner of a group or the node that decided the move. This node ignores such a move. */
const isListed = ({ config: { nodes } }: Cluster, { assignment: { owner, epoch } }: Claim): boolean =>
  nodes.includes(owner) && nodes.includes(epoch.minter)

/** Adopts a `tandem stop` or `tandem start` order for the group from the report of a peer, if the order is new to this node. */
function learnStop(c: Cluster, group: GroupName, node: NodeId, claim: Claim, effects: Effect[]): Cluster {
  const state = c.groups.get(group)!
  const operatorStop = newerStop(state.operatorStop, claim)
  if (operatorStop === state.operatorStop) return c
  const next = withGroup(c, group, { operatorStop })
  const is = isStoppedByOperator(next, group)
  if (is !== isStoppedByOperator(c, group)) effects.push(note({ code: is ? 'halted' : 'halt-over', group, node }))
  return next
}

function finished(c: Cluster, id: number, outcome: Outcome): Next<Cluster, Effect> {
  const group = c.config.groups.find(({ name }) => c.groups.get(name)!.run.job?.id === id)
  if (group === undefined) return [c, []] // a job of the previous manager, or none at all
  const { name } = group
  const state = c.groups.get(name)!
  const job = state.run.job!
  // An agent that fails at every call only makes this node unready, if it was never started here and another node has the group.
  const isIdle =
    job.op === 'stop' && !outcome.ok && outcome.isUnstarted && state.run.had === 0 && runsElsewhere(c, name)
  const after = finish(state.run, group, isIdle ? { ok: true } : outcome)
  const run =
    job.op === 'start' && !outcome.ok && !outcome.isWithdrawn ? withReturn(c, group, after, outcome.lastOn) : after
  const resources = namesOf(job, group)
  const told: Effect[] = [
    note(
      outcome.ok
        ? { code: 'job-done', job, resources, ...(outcome.drainMs ? { drainMs: outcome.drainMs } : {}) }
        : { code: 'job-failed', job, resources, why: outcome.why },
    ),
  ]
  if (run.failed !== undefined && state.run.failed === undefined)
    told.push(note({ code: 'group-failed', group: name, why: run.failed }))
  if (run.blocked !== undefined && !state.run.stopsAgain)
    told.push(note({ code: 'group-blocked', group: name, why: run.blocked }))
  if (run.blocked === undefined && state.run.blocked !== undefined)
    told.push(note({ code: 'group-unblocked', group: name }))
  if (job.op === 'start' && run.up === group.resources.length) told.push(note({ code: 'group-running', group: name }))
  let next = withGroup(c, name, { run })
  if (
    job.op === 'stop' &&
    claimState(run, group.resources.length) === 'stuck' &&
    successorAfterFailures(next, group) === undefined
  )
    told.push(note({ code: 'group-stuck', group: name, resource: group.resources[run.givenUp!]!.name }))
  if (job.op === 'start' && run.up === group.resources.length) next = withFact(next, name, 'unready', false)
  if (run.up === group.resources.length) next = withFact(next, name, 'lacksReadinessCheck', false)
  if (!holds(run)) next = withFact(next, name, 'lapsed', false)
  if (job.op === 'stop' && !holds(run)) told.push(note({ code: 'group-stopped', group: name }))
  for (const { node, report } of c.members.peers.values())
    if (report !== undefined && c.runningTwice.has(`${name}/${node}`))
      next = updateRunningTwice(next, name, node, report, report, told)
  return [next, told]
}

/**
 * Prevents all starts and stops of a group while a reload removes some of its resources. A group has only one job at a time, so
 * this enters a status check as a placeholder job. The daemon reports that job as done when the resources are removed.
 */
function withoutJobs(c: Cluster, name: GroupName): Cluster {
  const state = c.groups.get(name)!
  const last = groupOf(c, name).resources.length - 1
  const job: Job = { id: c.nextJob, group: name, op: 'probe', first: 0, last, holdUntilMs: undefined }
  return withGroup({ ...c, nextJob: c.nextJob + 1 }, name, { run: begin(state.run, job) })
}

/** Handles a resource that a status check found broken. Ignores it in maintenance, during a job, or if it is not meant to run. */
function resourceFailed(
  c: Cluster,
  { group: name, at, why, isFinal }: Extract<Event, { type: 'resource-failed' }>,
  nowMs: number,
): Next<Cluster, Effect> {
  const state = c.groups.get(name)
  if (state === undefined || isInMaintenance(c, name)) return [c, []] // rule: no-fail-count-in-maintenance
  const { run } = state
  if (run.job !== undefined || at >= run.up || run.toRestart !== undefined || run.failed !== undefined) return [c, []]
  const group = groupOf(c, name)
  const resource = group.resources[at]!
  // A resource of a changed line fails during the trial. The core must not restart or move the group, because the trial is about to
  // bring the former line back.
  if (isTried(run, resource) && run.up === group.resources.length) {
    const trial = { ...run.trial!, relapse: { at, why, atMs: nowMs } }
    return [withGroup(c, name, { run: { ...run, trial } }), []]
  }
  const after = afterFailure(run, group, at, why, nowMs, isFinal)
  const again = after.failures.filter(failure => failure.at === at).length
  const told: Effect[] = [
    note({
      code: 'resource-failed',
      group: name,
      resource: resource.name,
      why,
      again,
      of: isFinal ? 0 : failureLimitsOf(resource).retries,
    }),
  ]
  if (after.failed !== undefined) told.push(note({ code: 'group-failed', group: name, why: after.failed }))
  return [withGroup(c, name, { run: after }), told]
}

export const namesOf = (job: Pick<Job, 'first' | 'last'>, { resources }: Group): readonly string[] =>
  resources.slice(job.first, job.last + 1).map(({ name }) => name)

function configNotes(
  c: Cluster,
  node: NodeId,
  was: Report | undefined,
  now: Report | undefined,
  first: boolean,
): readonly Effect[] {
  const before = first ? undefined : differing(c, was)
  const after = differing(c, now)
  if (before === after) return []
  if (after !== undefined) return [note({ code: 'config-differs', node, what: after })]
  return first ? [] : [note({ code: 'config-agrees', node })]
}

/** What differs between the files of a peer and those of this node; undefined: everything that must be equal is equal. */
export function differing(
  c: Cluster,
  report: Report | undefined,
): 'settings' | 'groups' | 'files' | 'nodes' | undefined {
  if (report === undefined) return undefined
  if (isOtherList(c, report.nodes)) return 'nodes'
  if (report.groupsDigest !== c.config.groupsDigest) return c.config.witness ? 'files' : 'groups'
  return report.configDigest !== c.config.configDigest ? 'settings' : undefined
}

/** Returns the old report object if the new report has the same contents, so that callers can detect a change with `===`. */
export const keptReport = (was: Report | undefined, now: Report): Report =>
  was !== undefined && sameReport(was, now) ? was : now
