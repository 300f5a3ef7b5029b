/**
 * The messages between the manager and the heartbeat process over RUN_DIR/beat.sock, one JSON value for each line. The heartbeat
 * process listens and serves one manager at a time: a new connection replaces the old one. Without a manager it still sends
 * heartbeats.
 */
import type { Link } from '../config/settings.ts'
import type { BeatCounts, BeatLine, PureTrouble } from '../membership/beat-state.ts'
import type { Hearing, PeerStats } from '../membership/beatStats.ts'
import type { Heard } from '../membership/membership.ts'
import type { Claim, GroupName, LinkName, NodeId, Report, Suspension, Timing } from '../types.ts'

export type ToBeat =
  /** Sent first to a heartbeat process without settings, and again after a reload or by a new manager. */
  | { readonly type: 'settings'; readonly settings: BeatSettings }
  /** The content of the next heartbeats; a change is sent at once. `turnMs`: when the manager decided it. */
  | { readonly type: 'report'; readonly report: WireReport; readonly turnMs: number }
  /**
   * The manager is alive: sent after each `turn` line, at least once a keepalive. `calm`: until the next
   * report, lines without news may wait, see `LineQueue`.
   */
  | ({ readonly type: 'alive'; readonly turnMs: number; readonly calm?: boolean } & HoldLimit)
  | { readonly type: 'stats?' }
  /** From `bin/last-resort` instead of a manager: all groups are stopped here, and this node has left the cluster. */
  | { readonly type: 'left' }
  /** Send the last report a few times, then exit with code 0. */
  | { readonly type: 'end' }

export interface BeatSettings {
  readonly clusterName: string
  readonly self: NodeId
  readonly nodes: readonly NodeId[]
  readonly timing: Timing
  readonly links: readonly Link[]
  /** Counts the starts of the heartbeat process. Saved to disk before it is sent. A running process keeps its first number. */
  readonly gen: number
  /** The state folder was lost or cannot be written: a peer may correct `gen` once to a higher value. */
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
      /** The keys in use. If authkeys has errors, the manager passes them on to the next heartbeat process. */
      readonly keys?: BeatSettings['keys']
      readonly realtime: boolean
      /** See `BeatStats`. */
      readonly watchdog?: boolean
    }
  | { readonly type: 'heard'; readonly heard: WireHeard }
  | Exclude<BeatLine, { type: 'heard' | 'trouble' }>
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
  | PureTrouble
  | 'wrong-key'
  | 'wrong-cluster'
  | 'unknown-node'
  | 'version'
  | 'send-error'
  | 'link-lost'
  | 'link-back'

/** A report in JSON, where maps are lists of pairs and sets are lists. It has either `claims` or `changed`. */
export interface WireReport extends Omit<Report, 'claims' | 'dead' | 'idle'> {
  readonly dead: readonly NodeId[]
  readonly idle: readonly NodeId[]
  /** All claims. */
  readonly claims?: WireClaims
  /** Only the claims that differ from the previous report of the same node over this connection. */
  readonly changed?: WireClaims
}
export type WireClaims = readonly (readonly [GroupName, Claim])[]

export interface WireHeard extends Omit<Heard, 'report' | 'echoedSentAtMs'> {
  readonly report?: WireReport
  /** Sent in place of `report` if the report equals the previous one of the same node over this connection. */
  readonly sameReport?: true
  readonly echoedSentAtMs?: number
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
 * @param previous the previous report of the same node over this connection. If it has the same groups, only the claims that have
 * changed since are written.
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
  if (was !== now) for (const [group, claim] of now) if (was.get(group) !== claim) changed.push([group, claim])
  return changed
}

/** The suspension without the fields that only this node needs. */
const sharedPart = ({ epoch, disarmedEndMs, maintainedEndMs, groups }: Suspension): Suspension => {
  return { epoch, disarmedEndMs, maintainedEndMs, groups }
}

/**
 * @param known the previous report of the same node over this connection. Unchanged claims stay the same objects.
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

/** Combines the refusals that `beatStep` and `refusals.ts` have counted, without the reasons that did not occur. */
export function refusedOf(counts: BeatCounts, unread: Readonly<Record<string, number>>): Record<string, number> {
  const { pauses: _, longestLateMs: __, longestLateAtMs: ___, ...refused } = counts
  return Object.fromEntries(Object.entries({ ...refused, ...unread }).filter(([, times]) => times > 0))
}

/** What the manager knows of the time at which another node may start the groups of this node. Empty: contact does not limit it. */
export interface HoldLimit {
  /** By the monotonic clock. */
  readonly takenAtMs?: number | undefined
  /**
   * With a witness, or three and more nodes: each heartbeat that enough peers have counted extends the limit to this long after it
   * was sent. tandem-beat computes that itself, so that the limit stays right while the manager hangs or is restarted.
   */
  readonly supportMs?: number | undefined
}
