/**
 * The messages between the manager and the heartbeat process over RUN_DIR/beat.sock, one JSON value for each line. The heartbeat
 * process listens and serves one manager at a time: a new connection replaces the old one. Without a manager it still sends
 * heartbeats. Some fields have another name in the lines; see `wireNames.ts`.
 */
import { sharedPart } from '../common/suspension.ts'
import type { Claim, GroupName, LinkName, NodeId, Report, Timing } from '../common/types.ts'
import type { Link } from '../config/settings.ts'
import type { BeatCounts, BeatLine, LeaseTerms, PureTrouble } from '../membership/beatState.ts'
import type { Hearing, PeerStats } from '../membership/beatStats.ts'
import type { Heard } from '../membership/membership.ts'
import { sameReport } from '../membership/report.ts'

export type ToBeat =
  /** The manager sends this after each connect, and whenever the settings change. */
  | { readonly type: 'settings'; readonly settings: BeatSettings }
  /** What the next heartbeats say about this node and its groups. `activeAtMs`: when the manager wrote this report. */
  | { readonly type: 'report'; readonly report: WireReport; readonly activeAtMs: number }
  /**
   * Shows that the manager is alive at `activeAtMs`. The manager answers read marks with it, and `mayBatch` and `skipUntilMs` say which
   * lines it can do without for now; see `LineQueue`.
   */
  | ({
      readonly type: 'alive'
      readonly activeAtMs: number
      readonly mayBatch?: boolean
      /** Until then, read marks may be skipped. */
      readonly skipUntilMs?: number | undefined
    } & HoldLimit)
  | { readonly type: 'stats?' }
  /** Sent by `bin/last-resort` after the manager has died: all groups are stopped here, and this node has left the cluster. */
  | { readonly type: 'left' }
  /** Tells the heartbeat process to send a few final heartbeats, and then to exit with code 0. */
  | { readonly type: 'end' }
  | { readonly type: 'terms'; readonly terms?: LeaseTerms | undefined }

export interface BeatSettings {
  readonly clusterName: string
  readonly self: NodeId
  readonly nodes: readonly NodeId[]
  readonly witness?: NodeId | undefined
  readonly timing: Timing
  /** See `BeatConfig`. */
  readonly leaseLeftMs?: number | undefined
  readonly links: readonly Link[]
  /** Counts the starts of the heartbeat process. Saved to disk before it is sent. A running process ignores later values. */
  readonly gen: number
  /** The state folder was lost or cannot be written, so `gen` might be too low. It is raised once if a peer refuses it. */
  readonly genGuessed: boolean
  /** Key numbers 0 to 255, secrets in hexadecimal. Left out: the heartbeat process continues with the keys it has. */
  readonly keys?: { readonly send: number; readonly secrets: Readonly<Record<string, string>> } | undefined
  readonly groups: readonly GroupName[]
  /** Service addresses, which no heartbeat socket may use. */
  readonly avoid?: readonly string[]
}

export type FromBeat =
  /** The first line of each connection. `gen` and `boot` are missing until there are settings. */
  | {
      readonly type: 'hello'
      readonly pid: number
      readonly hasSettings: boolean
      readonly gen?: number
      readonly boot?: string
      /**
       * The keys in use. The manager remembers them, so that it can give them to a new heartbeat process if authkeys has errors.
       */
      readonly keys?: BeatSettings['keys']
      readonly realtime: boolean
      /** The watchdog device of this host is open. */
      readonly watchdog?: boolean
    }
  | { readonly type: 'heard'; readonly heard: WireHeard }
  | Exclude<BeatLine, { type: 'heard' | 'trouble' }>
  /** A heartbeat of `peer` is correctly signed, but this version cannot read it. It may be a recording. */
  | { readonly type: 'unreadable'; readonly peer: NodeId; readonly gen: number; readonly atMs: number }
  | {
      readonly type: 'trouble'
      readonly code: Trouble
      /** One line for operators. */
      readonly text: string
      readonly peer?: NodeId
      readonly link?: LinkName
      /** The source address of the refused heartbeat. */
      readonly source?: string
    }
  /** Sent every 5 seconds, and on request. Only the answer to a request has `hearing`, which shows which node hears which. */
  | { readonly type: 'stats'; readonly stats: BeatStats; readonly hearing?: Hearing }

export type Trouble =
  PureTrouble | 'wrong-key' | 'wrong-cluster' | 'unknown-node' | 'version' | 'send-error' | 'link-lost' | 'link-back'

/** A report in JSON, where maps are lists of pairs and sets are lists. It has either `claims` or `changed`. */
export interface WireReport extends Omit<Report, 'claims' | 'dead' | 'idle'> {
  readonly dead: readonly NodeId[]
  readonly idle: readonly NodeId[]
  /** What the node reports about each of its groups. */
  readonly claims?: WireClaims
  /** Like `claims`, but only the entries that have changed since the previous report of the same node on this connection. */
  readonly changed?: WireClaims
}
export type WireClaims = readonly (readonly [GroupName, Claim])[]

export interface WireHeard extends Omit<Heard, 'report' | 'echoedSentAtMs'> {
  readonly report?: WireReport | undefined
  /** Sent in place of `report` if the report equals the previous one of the same node over this connection. */
  readonly sameReport?: true | undefined
  readonly echoedSentAtMs?: number | undefined
}

export interface BeatStats {
  readonly pid: number
  readonly gen: number
  readonly boot: string
  readonly sent: number
  readonly longestLateMs: number
  readonly pauses: number
  /** Number of refused datagrams by reason. Reasons that did not occur are missing. */
  readonly refused: Readonly<Record<string, number>>
  readonly peers: readonly PeerStats[]
  readonly links: readonly LinkStats[]
  /** The watchdog device of this host is open. */
  readonly watchdog?: boolean
  /** The witness signs with a key of the nodes. */
  readonly isKeyShared?: boolean
}

export interface LinkStats {
  readonly link: LinkName
  readonly open: boolean
  /** A `ucast` line with an address of this node, which is normal if all nodes have the same ha.cf. It is not opened. */
  readonly own: boolean
  /** The addresses in use, or why there are none; text for operators. */
  readonly where: string
  readonly sent: number
  readonly sendErrors: number
  /** The last error. */
  readonly error?: string
}

/**
 * Converts a report to its JSON form. `previous` is the previous report of the same node on this connection. If it has the same
 * groups, the result contains only the groups whose entry has changed.
 */
export function toWire({ claims, suspension, dead, idle, ...rest }: Report, previous?: Report): WireReport {
  const fields = {
    ...rest,
    ...(suspension && { suspension: sharedPart(suspension) }),
    dead: [...dead],
    idle: [...idle],
  }
  return previous && sameGroups(claims, previous.claims)
    ? { ...fields, changed: changedClaims(previous.claims, claims) }
    : { ...fields, claims: [...claims] }
}

function sameGroups(a: Report['claims'], b: Report['claims']): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const group of a.keys()) if (!b.has(group)) return false
  return true
}

/** Compares claims by identity, which is enough: unchanged claims keep their object, see `fromWire`. */
function changedClaims(was: Report['claims'], now: Report['claims']): WireClaims {
  const changed: (readonly [GroupName, Claim])[] = []
  if (was === now) return changed
  for (const group of now.keys()) if (was.get(group) !== now.get(group)) changed.push([group, now.get(group)!])
  return changed
}

/**
 * Converts a report from its JSON form. `known` is the previous report of the same node on this connection; its objects are reused
 * for groups that have not changed.
 * @returns undefined if the report contains only changes and there is no previous one
 */
export function fromWire(report: WireReport, known?: Report): Report | undefined {
  const { claims: all, changed, ...rest } = report
  const claims = all === undefined ? known && merged(known.claims, changed) : new Map(all)
  return claims && { ...rest, dead: new Set(report.dead), idle: new Set(report.idle), claims }
}

function merged(claims: Report['claims'], changed: WireClaims = []): Report['claims'] {
  if (changed.length === 0) return claims
  const all = new Map(claims)
  for (const [group, claim] of changed) all.set(group, claim)
  return all
}

/** Merges the counts of refused datagrams from `beatStep` and `refusals.ts`, and omits reasons with a count of 0. */
export function refusedOf(counts: BeatCounts, unread: Readonly<Record<string, number>>): Record<string, number> {
  const { pauses: _, longestLateMs: __, longestLateAtMs: ___, ...refused } = counts
  return Object.fromEntries(Object.entries({ ...refused, ...unread }).filter(([, times]) => times > 0))
}

/** The deadline for `bin/watchdog`: the time from which another node may start the groups of this node. Empty: no deadline. */
export interface HoldLimit {
  /** The deadline, in milliseconds of the monotonic clock. */
  readonly takenAtMs?: number | undefined
  /**
   * Only with a witness or at least three nodes. When a quorum has acknowledged a heartbeat of this node, the deadline moves to
   * the send time of that heartbeat plus `supportMs`. The heartbeat process computes that itself, so that the deadline still moves
   * while the manager hangs or is restarted.
   */
  readonly supportMs?: number | undefined
}

/** Names each field: a spread that adds or drops one makes V8 build a new class for each heartbeat, which slows all its readers. */
const withReport = <R>(heard: Omit<WireHeard, 'report'>, report: R) =>
  ({
    from: heard.from,
    gen: heard.gen,
    boot: heard.boot,
    seq: heard.seq,
    atMs: heard.atMs,
    saidAtMs: heard.saidAtMs,
    link: heard.link,
    echoedSentAtMs: heard.echoedSentAtMs,
    managerAgeMs: heard.managerAgeMs,
    realtime: heard.realtime,
    deadtimeMs: heard.deadtimeMs,
    keepaliveMs: heard.keepaliveMs,
    earlierAtMs: heard.earlierAtMs,
    readMarkAtMs: heard.readMarkAtMs,
    report,
    sameReport: report === undefined || undefined,
  }) satisfies Record<keyof WireHeard, unknown>

/**
 * Returns a function that prepares lines for one connection to the manager. It leaves out reports that it has already sent, because
 * a report (the whole state of a node) rarely changes, and has 15 kB with 16 nodes and 100 groups. Each connection needs its own
 * function, because a new manager has none of the earlier reports.
 */
export function newLines(): (line: BeatLine) => FromBeat {
  const sent = new Map<NodeId, Report>()
  return line => {
    if (line.type !== 'heard') return line
    const { from, report } = line.heard
    const before = sent.get(from)
    sent.set(from, report)
    const isSame = before !== undefined && sameReport(before, report)
    return { type: 'heard', heard: withReport(line.heard, isSame ? undefined : toWire(report, before)) }
  }
}

/**
 * Returns a function with which the manager restores a heartbeat that `newLines` has shortened. An unchanged report stays the same
 * object. The function returns undefined if the line refers to an earlier report that it has not seen.
 */
export function newHeard(): (line: WireHeard) => Heard | undefined {
  const known = new Map<NodeId, Report>()
  return heard => {
    const before = known.get(heard.from)
    const current = heard.sameReport ? before : heard.report && fromWire(heard.report, before)
    if (current === undefined) return undefined
    known.set(heard.from, current)
    return withReport(heard, current)
  }
}

/**
 * Holds back lines about heartbeats that changed nothing. They are sent with the next important line, at the latest after one
 * keepalive. The manager of a large cluster then wakes up once for each keepalive, not once for each peer: waking up costs more
 * than reading the lines.
 *
 * The manager of a pair may also *skip* read marks: it then gets no punctual one at which its peer was heard, and only the last
 * heartbeat. Any news ends the skipping, and so does a missing heartbeat.
 */
export interface LineQueue {
  /** Returns the lines to send now, in their order: none, or all that have waited and this one. */
  add(line: FromBeat): readonly FromBeat[]
  /**
   * Sets which lines may wait from now on, and returns the lines to send now.
   * @param withinMs a heartbeat of a peer may wait only if the manager of that peer was active within this time. Undefined: no
   * heartbeat may wait.
   */
  allowWaiting(withinMs: number | undefined, skip?: SkipOrder): readonly FromBeat[]
}

export interface SkipOrder {
  readonly untilMs: number
  readonly keepaliveMs: number
}

const none: readonly FromBeat[] = []
const mostAbsorbed = 16

export function newLineQueue(): LineQueue {
  const boots = new Map<NodeId, string>()
  let activeWithinMs: number | undefined
  let waiting: FromBeat[] = []
  let skip: SkipOrder | undefined

  /** Notes the line in the waiting heartbeat, if that can stand for it. */
  function absorb(line: FromBeat, { untilMs, keepaliveMs }: SkipOrder): boolean {
    const last = waiting[0]
    if (last?.type !== 'heard' || waiting.length > 1) return false
    const { from, atMs, readMarkAtMs, earlierAtMs = [] } = last.heard
    if (line.type === 'readMark') {
      if (line.atMs >= untilMs || line.lateMs > keepaliveMs / 4 || line.atMs - atMs > 1.25 * keepaliveMs) return false
      waiting[0] = { type: 'heard', heard: { ...last.heard, readMarkAtMs: line.atMs } }
      return true
    }
    if (line.type !== 'heard' || line.heard.from !== from || earlierAtMs.length >= mostAbsorbed) return false
    waiting[0] = { type: 'heard', heard: { ...line.heard, earlierAtMs: [...earlierAtMs, atMs], readMarkAtMs } }
    return true
  }

  function mayWait(line: FromBeat): boolean {
    if (line.type !== 'heard') return false
    const { from, boot, sameReport: isSame, managerAgeMs } = line.heard
    const restarted = boots.get(from) !== boot
    if (restarted) boots.set(from, boot)
    return !restarted && isSame === true && activeWithinMs !== undefined && managerAgeMs < activeWithinMs
  }

  function takeAll(): readonly FromBeat[] {
    const lines = waiting
    waiting = []
    return lines
  }

  return {
    add(line) {
      const waits = mayWait(line)
      if (skip && (waits || line.type === 'readMark') && absorb(line, skip)) return none
      waiting.push(line)
      if (waits) return none
      if (line.type !== 'stats') skip = undefined
      return takeAll()
    },
    allowWaiting(withinMs, order) {
      activeWithinMs = withinMs
      skip = withinMs === undefined ? undefined : order
      return withinMs === undefined ? takeAll() : []
    },
  }
}
