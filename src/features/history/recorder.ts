/** Writes the history: makes records from the decisions and the state changes that the core reports. */
import type { AddressReport } from '../../agents/address/keeperState.ts'
import { becauseOf, ruleOf } from '../../common/reasons.ts'
import type { Group, GroupName, Job, NodeId, Report } from '../../common/types.ts'
import { claimOf, holders, holdersChanged } from '../../core/claims.ts'
import { eventId, type Move, type Note } from '../../core/note.ts'
import { goes, textOf } from '../../core/noteText.ts'
import { obstacles, obstacleText } from '../../core/starting.ts'
import { type Cluster, groupOf } from '../../core/state.ts'
import type { HistoryRecord, MoveRecord, RecordDraft } from '../../protocol/record.ts'
import { inDrill } from '../../views/drillTexts.ts'
import { groupStatus } from '../../views/groupStatus.ts'
import { newRecordLimit } from './repeatedRecords.ts'

export type StampRecord = (draft: RecordDraft, atMs: number) => HistoryRecord

export const newStamp =
  (node: string, boot: string, now: () => Date): StampRecord =>
  ({ code, level, text, ...details }, atMs) => ({
    v: 1,
    time: now().toISOString(),
    atMs: Math.round(atMs * 1000) / 1000,
    boot,
    node,
    code,
    level,
    text,
    ...details,
  })

export interface Recorder {
  /** Adds a note (a report of the core that something has happened) to the history. `c`: the state of the core afterwards. */
  noted(note: Note, c: Cluster, nowMs: number, isOfDrill?: boolean): void
  /** Called each time the core has processed all waiting events. Records changes for which the core reports no note. */
  look(c: Cluster, nowMs: number): void
  /** A service address of this group was lost, or is back. */
  address(group: GroupName, change: Pick<AddressReport, 'type' | 'text'>, nowMs: number): void
}

export function newRecorder(stamp: StampRecord, add: (record: HistoryRecord) => void): Recorder {
  const limit = newRecordLimit()
  const stateRecords = newStateRecords()
  /**
   * For each running job (such as a start or a stop), by its ID: when it began, and the move of its group at that time (`event`).
   * The history lists the job under that move, even if the group has moved again when the job ends.
   */
  const begun = new Map<number, { readonly event: string; readonly atMs: number }>()
  const lastEvent = new Map<GroupName, string>()

  function put(draft: RecordDraft, atMs: number): void {
    const unkept = limit(draft, atMs)
    if (unkept === undefined) return
    add(stamp(unkept === 0 ? draft : { ...draft, unkept }, atMs))
  }

  return {
    noted(note, c, nowMs, isOfDrill) {
      const worded = (draft: RecordDraft): RecordDraft => (isOfDrill ? asDrilled(draft) : draft)
      switch (note.code) {
        case 'link-up':
        case 'link-dead':
          return // changes of links are not recorded: `tandem status --json` shows statistics for each link
        case 'job-started':
          begun.set(note.job.id, { event: eventNow(c, note.job.group), atMs: nowMs })
          return
        case 'job-done':
        case 'job-failed': {
          const start = begun.get(note.job.id)
          begun.delete(note.job.id)
          if (start === undefined || note.job.op === 'probe') return
          lastEvent.set(note.job.group, start.event)
          return put({ ...jobDraft(note, note.job, groupOf(c, note.job.group), start.atMs), event: start.event }, nowMs)
        }
        case 'assigned':
          return put(worded(moveDraft(note, note.mintedHere, isEarlier(c, note, nowMs))), nowMs)
        case 'ordered':
          put({ code: note.code, ...textOf(note), groups: note.groups, words: note.words, ...userOf(note) }, nowMs)
          for (const move of note.moves) put(moveDraft(move, true, false), nowMs)
          return
        default:
          return put(worded(draftOf(note, c, group => lastEvent.get(group) ?? eventNow(c, group))), nowMs)
      }
    },
    look(c, nowMs) {
      for (const draft of stateRecords(c, nowMs)) put(draft, nowMs)
    },
    address(group, { type, text }, nowMs) {
      const isBack = type === 'restored'
      put({ code: isBack ? 'address-back' : 'address-lost', level: isBack ? 'info' : 'WARN', text, group }, nowMs)
    },
  }
}

const asDrilled = ({ move, ...draft }: RecordDraft): RecordDraft => ({
  ...inDrill(draft),
  ...(move && { move: { ...move, because: `${move.because} in a drill` } }),
})

const eventNow = (c: Cluster, group: GroupName): string => eventId(group, c.groups.get(group)!.assignment.epoch)

/**
 * Whether a move that the peer `toldBy` reports might be old. That is so if the peer has only just come up: its first report
 * contains the last move of every group, however long ago that was. And this node was not there when it was taken for dead.
 */
function isEarlier(c: Cluster, { was, decision: { toldBy, rule } }: Move, nowMs: number): boolean {
  const peer = toldBy === undefined ? undefined : c.members.peers.get(toldBy)
  const wasAway = was.owner === c.config.self && rule === 'owner-dead'
  return peer !== undefined && (wasAway || nowMs - peer.upSinceMs < c.config.timing.keepaliveMs / 2)
}

function moveDraft({ group, was, now, decision }: Move, decidedHere: boolean, earlier: boolean): RecordDraft {
  const { event, rule, toldBy, settings, inputs, rejected } = decision
  const because = becauseOf(now.because, now.owner, was.owner)
  const isAdoption = now.because === 'adopted' // the group did not move: a restarted tandemd found it running
  const move: MoveRecord = {
    from: was.owner,
    to: now.owner,
    epoch: now.epoch,
    by: now.by,
    rule,
    ruleText: ruleOf(rule),
    because,
    decidedHere,
    ...(toldBy === undefined ? {} : { toldBy }),
    ...(earlier && { earlier }),
    settings,
    inputs,
    rejected,
  }
  const text = earlier
    ? `${group} was already moved to ${now.owner} before this node learnt of it (decided by ${now.epoch.minter}): ${because}`
    : `${group} ${goes(was, now)} ${now.owner}: ${because}`
  return { code: isAdoption ? 'adopted' : 'assigned', level: 'info', text, event, group, move }
}

function jobDraft(
  note: Note & { code: 'job-done' | 'job-failed' },
  job: Job,
  group: Group,
  beganAtMs: number,
): RecordDraft {
  const { first, last, op } = job
  const addresses = group.resources.slice(first, last + 1).some(({ address }) => address)
  return {
    code: note.code,
    ...textOf(note),
    group: job.group,
    job: {
      op: op as 'start' | 'stop',
      resources: op === 'stop' ? note.resources.toReversed() : note.resources,
      beganAtMs: Math.round(beganAtMs * 1000) / 1000,
      ok: note.code === 'job-done',
      ...(note.code === 'job-failed' ? { why: note.why } : {}),
      ...(note.code === 'job-done' && note.drainMs ? { drainMs: note.drainMs } : {}),
      ...(addresses ? { addresses: true as const } : {}),
    },
  }
}

/** Makes the record for a note that needs no special handling. Copies the common fields that the note has, such as its group. */
function draftOf(note: Note, c: Cluster, eventOf: (group: GroupName) => string): RecordDraft {
  return {
    code: note.code,
    ...textOf(note),
    ...('node' in note ? { peer: note.node } : {}),
    ...('gen' in note ? { generation: note.gen } : {}),
    ...('group' in note ? { group: note.group, event: eventOf(note.group) } : {}),
    ...('groups' in note ? { groups: note.groups } : {}),
    ...('why' in note ? { why: note.why } : {}),
    ...('words' in note ? { words: note.words, ...userOf(note) } : {}),
    ...(note.code === 'node-dead' ? deathOf(note, c) : {}),
  }
}

const userOf = (note: Note): Pick<HistoryRecord, 'user'> => ('user' in note && note.user ? { user: note.user } : {})

function deathOf(note: Note & { code: 'node-dead' }, c: Cluster): Pick<HistoryRecord, 'lastHeardAtMs' | 'limitMs'> {
  const { deadtimeMs, initdeadMs } = c.config.timing
  return {
    lastHeardAtMs: Math.round(c.members.traces.get(note.node)!.heardAtMs * 1000) / 1000,
    limitMs: note.neverSeen ? Math.min(initdeadMs, note.silentMs) : deadtimeMs,
  }
}

interface Wait {
  readonly sinceMs: number
  /** Why the group waits, as last written to the history; undefined: this wait has no record yet. */
  readonly told: string | undefined
}

/** The history gets a record when a peer reports that a group has changed to one of these states. */
const recordedStates: Readonly<Record<string, string>> = {
  running: 'is running',
  stopped: 'is stopped',
  blocked: 'is blocked',
}

function newStateRecords(): (c: Cluster, nowMs: number) => readonly RecordDraft[] {
  const reports = new Map<NodeId, Report>()
  const waits = new Map<GroupName, Wait>()
  let peers: Cluster['members']['peers'] | undefined
  let lookAgainMs = Number.NEGATIVE_INFINITY
  let looked: Cluster | undefined
  return (c, nowMs) => {
    const drafts: RecordDraft[] = []
    if (c.members.peers !== peers) {
      peers = c.members.peers
      for (const { node, health, report } of peers.values()) {
        const before = reports.get(node)
        if (report === undefined || report === before || health === 'dead') continue
        reports.set(node, report)
        if (before !== undefined) drafts.push(...claimDrafts(c, node, before, report))
      }
    }
    // Look for groups that wait for their start at most twice per keepalive. A fail-over of a hundred groups has hundreds of
    // events, and looking after each one would slow it down.
    if (nowMs < lookAgainMs) return drafts
    lookAgainMs = nowMs + c.config.timing.keepaliveMs / 2
    if (waits.size === 0 && looked !== undefined && holdersChanged(looked, c) === undefined) return drafts
    looked = c
    for (const group of c.config.groups) drafts.push(...waitDraft(c, group, waits, nowMs))
    return drafts
  }
}

function claimDrafts(c: Cluster, node: NodeId, was: Report, now: Report): readonly RecordDraft[] {
  if (was.claims === now.claims) return []
  const changed = [...now.claims.keys()].filter(name => was.claims.get(name) !== now.claims.get(name))
  return changed.flatMap(name => {
    const { state } = now.claims.get(name)!
    const before = was.claims.get(name)?.state
    const words = recordedStates[state]
    if (before === state || before === undefined || before === 'unknown' || words === undefined) return []
    const { assignment } = c.groups.get(name) ?? {}
    if (assignment === undefined) return []
    const text = `${name} ${words} on ${node}`
    const event = eventId(name, assignment.epoch)
    return [{ code: 'claim', level: 'info', text, group: name, peer: node, event, claim: state }]
  })
}

/** Records why a group is not started, if that lasts for two keepalives or longer. Also records the end of the wait. */
function waitDraft(c: Cluster, group: Group, waits: Map<GroupName, Wait>, nowMs: number): readonly RecordDraft[] {
  const { name } = group
  const wait = waits.get(name)
  const sinceMs = wait?.sinceMs ?? nowMs
  const isLong = nowMs - sinceMs >= 2 * c.config.timing.keepaliveMs
  const why = whyWaiting(c, group, nowMs, isLong)
  if (why === undefined && wait === undefined) return []
  const event = eventId(name, c.groups.get(name)!.assignment.epoch)
  const draft = (text: string, level: RecordDraft['level']): RecordDraft => ({
    code: 'waits',
    level,
    text,
    group: name,
    event,
  })
  if (why === undefined) {
    waits.delete(name)
    if (wait?.told === undefined) return []
    const seconds = ((nowMs - wait.sinceMs) / 1000).toFixed(1)
    return [{ ...draft(`the wait for the start of ${name} ended after ${seconds} s`, 'info'), code: 'waits-no-longer' }]
  }
  waits.set(name, { sinceMs, told: isLong ? why : wait?.told })
  return isLong && why !== wait?.told ? [{ ...draft(`${name} is not started: ${why}`, 'WARN'), why }] : []
}

/** Why the group is not started; undefined: it runs, is being started, or has failed. Failures have records of their own. */
function whyWaiting(c: Cluster, group: Group, nowMs: number, needsText: boolean): string | undefined {
  const { run, assignment } = c.groups.get(group.name)!
  if (c.leaving !== undefined || !run.known || run.job !== undefined || run.live > 0) return undefined
  if (run.failed !== undefined || run.blocked !== undefined) return undefined
  if (holders(c, group).length === 0) {
    // Each fail-over has a short wait, and must not be delayed by a text that is never recorded.
    if (!needsText && !group.homes.some(node => claimOf(c, group, node)?.failed)) return ''
    return groupStatus(c, group, { nowMs, leaseS: nothing, sinceMs: nothing, formerOwner: nothing }).why
  }
  if (assignment.owner !== c.config.self || c.standby) return undefined
  const [first] = obstacles(c, group)
  return first && obstacleText(c, group, first)
}

const nothing = (): undefined => undefined
