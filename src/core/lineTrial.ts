/**
 * The trial of changed lines of haresources, as a state machine. A line has passed when what the change has started in it has kept
 * running for a while, here or on another node. If one of those resources fails here before that, the change is taken back.
 *
 *     trying  <------>  waiting           no open line is being started or watched here
 *       |  \              |
 *       |   '-------------+-->  done      all lines have passed
 *       v                 v      |  ^
 *      going-back  <-------------'  |     also because the change has failed on another node
 *       '---------------------------'
 */
import { exactSpan } from '../common/duration.ts'
import type { Group, GroupName, Next } from '../common/types.ts'
import { type Complaint, holds, type Run } from '../resources/run.ts'
import { describesOtherwise } from './changedFiles.ts'
import { obstacles } from './starting.ts'
import { type Cluster, groupOf } from './state.ts'
import { isInMaintenance } from './suspension.ts'

/** How long the resources must keep running. A unit with a mistake in its settings often ends a moment after its start. */
export const keepRunningMs = 5_000
/** A script may end before its service is up. */
const comesUpMs = 10_000
/** A peer that has run the line for this long has finished its own trial. */
const elsewhereMs = comesUpMs + 2 * keepRunningMs

export interface NewLine {
  readonly group: GroupName
  /** The resources that the change adds, alters or restarts. Only their failure takes it back. */
  readonly starts: readonly string[]
  /** The group ran on this node at the reload. Otherwise the line is tried only if the group comes here. */
  readonly isOwn: boolean
}

interface OpenLine extends NewLine {
  /** Set while the whole group is started here. */
  readonly watch?: Watch | undefined
  /** Set while a peer runs the line. */
  readonly elsewhereAtMs?: number | undefined
}

interface Watch {
  readonly upAtMs: number
  readonly lookAtMs: number
  /** The next look begins here. While a service comes up, those before it need no second look. */
  readonly from: number
  /** When all had been seen running. */
  readonly wellAtMs?: number | undefined
  readonly hasPassed?: boolean
}

/** For each group, how many resources of its new line have run on some node. */
export type Reached = ReadonlyMap<GroupName, number>

export type LineTrial = { readonly reached: Reached } & (
  | { readonly phase: 'trying' | 'waiting'; readonly open: readonly OpenLine[]; readonly sinceMs: number }
  | { readonly phase: 'going-back'; readonly cause: string }
  | { readonly phase: 'done' }
)

export type TrialEffect =
  /** Check these resources in order, and pass the first complaint to `learnLook`. */
  | { readonly type: 'look'; readonly group: Group; readonly positions: readonly number[] }
  /** From now on, a failure of the group has its usual effects. */
  | { readonly type: 'release'; readonly group: GroupName }

export const beginTrial = (open: readonly NewLine[], nowMs: number): LineTrial => ({
  phase: 'trying',
  open,
  sinceMs: nowMs,
  reached: new Map(),
})

const runOf = (c: Cluster, { group }: NewLine): Run => c.groups.get(group)!.run

const isUp = ({ resources }: Group, { job, up }: Run): boolean => job === undefined && up === resources.length

function isHere(c: Cluster, line: NewLine): boolean {
  const { run, assignment } = c.groups.get(line.group)!
  if (run.failed !== undefined || run.blocked !== undefined) return false
  return run.trial !== undefined || (run.known && holds(run) && assignment.owner === c.config.self)
}

const goingBack = ({ reached }: LineTrial, { group }: NewLine, why: string): LineTrial => ({
  phase: 'going-back',
  cause: `${group} does not run with its new line: ${why}`,
  reached,
})

/** What the core has seen of a failure that is the fault of the change. */
function whyFailed(c: Cluster, line: OpenLine): string | undefined {
  const [{ resources }, { trial, failed, givenUp, retry, failures }] = [groupOf(c, line.group), runOf(c, line)]
  if (trial?.failed !== undefined) return trial.failed.why
  const isTried = (at: number | undefined): boolean => at !== undefined && line.starts.includes(resources[at]!.name)
  if (failed !== undefined && (isTried(givenUp) || line.starts.includes(retry.startOf ?? ''))) return failed
  const wellAtMs = line.watch?.wellAtMs ?? Number.POSITIVE_INFINITY
  const all = [
    ...failures.map(one => ({ ...one, why: 'its check has failed' })),
    ...(trial?.relapse ? [trial.relapse] : []),
  ]
  const relapse = all.find(({ at, atMs }) => isTried(at) && atMs >= wellAtMs)
  return relapse && hasEnded(resources[relapse.at]!.name, relapse.why)
}

const hasEnded = (resource: string, why: string): string =>
  `${resource} has started, but did not keep running for ${exactSpan(keepRunningMs)}: ${why}`

/** The peers with the same line for the group, and what they say about it. */
const statesElsewhere = (c: Cluster, group: Group): readonly string[] =>
  [...c.members.peers.values()].flatMap(peer =>
    describesOtherwise(c, group, peer) ? [] : (peer.report?.claims.get(group.name)?.state ?? []),
  )

/** @param isWary a peer that may have started a part of a line counts as if it had started all. */
export function reachedNow(c: Cluster, before: Reached, isWary = false): Reached {
  const hasRun = (state: string): boolean => (isWary ? state !== 'stopped' : state === 'running' || state === 'stuck')
  const countOf = (group: Group): number =>
    statesElsewhere(c, group).some(hasRun) ? group.resources.length : c.groups.get(group.name)!.run.up
  return new Map(c.config.groups.map(group => [group.name, Math.max(before.get(group.name) ?? 0, countOf(group))]))
}

const watchedIn = ({ resources }: Group, { starts }: NewLine): readonly number[] =>
  resources.flatMap(({ name, address }, at) => (!address && starts.includes(name) ? at : []))

/** The line as it is now; undefined: it has passed. */
function advanceLine(c: Cluster, line: OpenLine, nowMs: number, effects: TrialEffect[]): OpenLine | undefined {
  const [group, run] = [groupOf(c, line.group), runOf(c, line)]
  const release = (): undefined => void (run.trial && effects.push({ type: 'release', group: line.group }))
  if (!isHere(c, line)) {
    release()
    const owner = c.members.peers.get(c.groups.get(line.group)!.assignment.owner)
    const runs = owner?.health === 'up' && statesElsewhere(c, group).includes('running')
    const elsewhereAtMs = runs ? (line.elsewhereAtMs ?? nowMs) : undefined
    const hasPassed = line.starts.length === 0 || nowMs - (elsewhereAtMs ?? nowMs) >= elsewhereMs
    return hasPassed ? undefined : { ...line, watch: undefined, elsewhereAtMs }
  }
  if (!isUp(group, run)) return { ...line, watch: undefined, elsewhereAtMs: undefined }
  const positions = watchedIn(group, line)
  const watch = line.watch ?? { upAtMs: nowMs, lookAtMs: nowMs, from: 0 }
  if (positions.length === 0 || watch.hasPassed) return release()
  if (nowMs >= watch.lookAtMs)
    effects.push({
      type: 'look',
      group,
      positions: positions.filter(at => at >= watch.from),
    })
  return { ...line, watch }
}

export function advanceTrial(trial: LineTrial, c: Cluster, nowMs: number): Next<LineTrial, TrialEffect> {
  if (!('open' in trial)) return [trial, []]
  const reached = reachedNow(c, trial.reached)
  for (const line of trial.open) {
    const why = whyFailed(c, line)
    if (why !== undefined) return [goingBack({ ...trial, reached }, line, why), []]
  }
  const effects: TrialEffect[] = []
  const open = trial.open.flatMap(line => advanceLine(c, line, nowMs, effects) ?? [])
  if (open.length === 0) return [{ phase: 'done', reached }, effects]
  const isBusy = (line: OpenLine): boolean => isHere(c, line) && (runOf(c, line).job ?? line.watch) !== undefined
  const phase = open.some(isBusy) ? 'trying' : 'waiting'
  return [{ phase, open, reached, sinceMs: phase === trial.phase ? trial.sinceMs : nowMs }, effects]
}

/** @param beganMs when the look began. */
export function learnLook(
  trial: LineTrial,
  { name, resources }: Group,
  complaint: Complaint | undefined,
  beganMs: number,
  nowMs: number,
): LineTrial {
  const line = 'open' in trial ? trial.open.find(({ group }) => group === name) : undefined
  if (!('open' in trial) || line?.watch === undefined) return trial
  const { upAtMs, wellAtMs } = line.watch
  const next = (changes: Partial<Watch>): LineTrial => ({
    ...trial,
    open: trial.open.map(one => (one === line ? { ...line, watch: { ...line.watch!, ...changes } } : one)),
  })
  if (complaint === undefined) {
    const endMs = (wellAtMs ?? nowMs) + keepRunningMs
    return next({
      from: 0,
      wellAtMs: wellAtMs ?? nowMs,
      lookAtMs: Math.min(nowMs + 1_000, endMs),
      hasPassed: beganMs >= endMs,
    })
  }
  const resource = resources[complaint.at]!.name
  if (wellAtMs !== undefined) return goingBack(trial, line, hasEnded(resource, complaint.why))
  if (nowMs >= upAtMs + comesUpMs) return goingBack(trial, line, `${resource} has started, but ${complaint.why}`)
  return next({ from: complaint.at, lookAtMs: nowMs + 200 })
}

const ownLines = (trial: LineTrial): readonly OpenLine[] => ('open' in trial ? trial.open.filter(one => one.isOwn) : [])

/** A group that ran here has not passed yet. Its line is nothing to return to. */
export const isUndecided = (trial: LineTrial): boolean => ownLines(trial).length > 0

/** All that is open here runs, and is only being watched. */
export const isWatching = (trial: LineTrial): boolean =>
  trial.phase === 'trying' && trial.open.some(({ watch }) => watch?.wellAtMs !== undefined)

/**
 * A sentence if a group that ran here has been waiting for more than a moment, and no other one is busy.
 *
 * @param askedAtMs since when a command has waited for the result.
 * @param awaitsPeers false: the other nodes reload only after this one has answered.
 */
export function whyWaiting(
  trial: LineTrial,
  c: Cluster,
  { askedAtMs, awaitsPeers }: { readonly askedAtMs: number; readonly awaitsPeers: boolean },
  nowMs: number,
): string | undefined {
  const [line] = ownLines(trial)
  if (trial.phase !== 'waiting' || line === undefined) return undefined
  const group = groupOf(c, line.group)
  if (!isHere(c, line))
    return `${group.name} has stopped running here before its new line had passed: ${runOf(c, line).failed ?? 'it has moved, or was stopped'}`
  const [first] = obstacles(c, group)
  const isMaintained = isInMaintenance(c, group.name)
  const isHopeless = isMaintained || (first?.code === 'other-files' && !awaitsPeers)
  const { keepaliveMs } = c.config.timing
  const waitedMs = nowMs - Math.max(trial.sinceMs, askedAtMs)
  if (waitedMs <= (isHopeless ? 2 * keepaliveMs : 3_000 + 5 * keepaliveMs)) return undefined
  const cause = isMaintained ? 'it is in maintenance' : first?.says(c, first.node, group)
  return `${group.name} does not run with its new line yet${cause ? `: ${cause}` : ''}`
}
