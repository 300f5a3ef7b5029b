/**
 * One record of the history: the schema of `records.jsonl` and `tandem history --format json`. Later releases may add fields to
 * version 1, but remove none.
 */
import * as v from 'valibot'
import type { Reason } from '../common/reasons.ts'
import type { Epoch, Job } from '../common/types.ts'
import type { Decision } from '../core/note.ts'
import type { Level, Line } from '../core/noteText.ts'
import { parseJson } from '../system/storedFile.ts'
import type { TypeOf } from './fields.ts'

/** A group moves: from now on, another node should run it. */
export interface MoveRecord extends Pick<Decision, 'settings' | 'inputs' | 'rejected'> {
  readonly from: string
  readonly to: string
  readonly epoch: Epoch
  readonly by: 'policy' | 'operator'
  /** The code of the rule that caused the move. `ruleText` is that rule in words. */
  readonly rule: Reason
  readonly ruleText: string
  /** For example "alpha is dead". */
  readonly because: string
  /**
   * True: this node has decided the move. Otherwise the node `toldBy` has reported it, and `inputs` is what this node knew, not
   * what the deciding node knew.
   */
  readonly decidedHere: boolean
  readonly toldBy?: string
  /** True: the move is older than this record. The time of the record is when this node learnt of the move. */
  readonly earlier?: boolean
}

/** A start or stop of resources. The `atMs` of the history record that contains it is the time at which it ended. */
export interface JobRecord {
  readonly op: Exclude<Job['op'], 'probe'>
  /** In the order of haresources: the first is started first and stopped last. */
  readonly resources: readonly string[]
  readonly beganAtMs: number
  readonly ok: boolean
  readonly why?: string
  /** The part of a stop that a node leaves out when it is cut off: see `Outcome`. */
  readonly drainMs?: number
  /** Set if `resources` contains service addresses. The duration of a start then includes announcing them on the network. */
  readonly addresses?: true
}

export interface HistoryRecord {
  readonly v: 1
  /** Wall clock, ISO 8601. Durations are never computed from it. */
  readonly time: string
  /** Monotonic clock of this host. Two values of the same `boot` give a duration. */
  readonly atMs: number
  /** Identifies the boot of the host: monotonic times of different boots cannot be compared. */
  readonly boot: string
  /** The node that wrote the record. */
  readonly node: string
  /** What happened, as a word that does not change in later versions, for example `node-dead`. */
  readonly code: string
  readonly level: Level
  /** The line in the log. */
  readonly text: string
  /** The move that the record belongs to, for example `web/12.beta`. It is the same on all nodes. */
  readonly event?: string
  readonly group?: string
  readonly groups?: readonly string[]
  /** The other node that the record is about. */
  readonly peer?: string
  readonly move?: MoveRecord
  readonly job?: JobRecord
  /** In a record that a peer is up: how often the heartbeat process of that peer has been started. */
  readonly generation?: number
  /** In a record that a peer is dead: the time of its last heartbeat, and (`limitMs`) how long it was allowed to be silent. */
  readonly lastHeardAtMs?: number
  readonly limitMs?: number
  /** The state of the group as the peer reports it. */
  readonly claim?: string
  readonly why?: string
  /** The order as the operator typed it. */
  readonly words?: string
  /** Who has typed the order; behind `sudo` or `su`, the user who has logged in. */
  readonly user?: string
  /** How many similar records were dropped before this one, because there were too many within a minute. */
  readonly unkept?: number
}

/** A record without its time and node. */
export type RecordDraft = Line & Omit<HistoryRecord, 'v' | 'time' | 'atMs' | 'boot' | 'node' | 'level' | 'text'>

/** The fields that every history record must have. Other fields are accepted without a check. */
const Kept = v.looseObject({
  v: v.literal(1),
  time: v.pipe(v.string(), v.isoTimestamp()),
  atMs: v.number(),
  boot: v.string(),
  node: v.string(),
  code: v.string(),
  level: v.picklist(['debug', 'info', 'WARN', 'ERROR', 'CRIT']),
  text: v.string(),
})

/** Parses a line of the history; undefined if it is not a valid record of this version. */
export const parseRecord = (line: string): HistoryRecord | undefined =>
  parseJson(Kept, line) as HistoryRecord | undefined

/** The highest `limit` of a query. It is more records than the two history files can contain. */
export const recordsMax = 100_000

/** Selects records. All given conditions must hold. */
export const RecordQuerySchema = v.object({
  /** Selects the records about this group, and also those that concern no particular group, such as the death of a node. */
  group: v.exactOptional(v.string()),
  codes: v.exactOptional(v.array(v.string())),
  /** Selects the records from this time on. */
  since: v.exactOptional(v.pipe(v.string(), v.isoTimestamp())),
  /** Includes records of level debug. */
  debug: v.exactOptional(v.boolean()),
  /** Only the newest records are returned, at most this many. */
  limit: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(recordsMax)),
})
export type RecordQuery = TypeOf<typeof RecordQuerySchema>

export function matches(record: HistoryRecord, { group, codes, since, debug }: RecordQuery): boolean {
  if (group !== undefined && record.group !== undefined && record.group !== group) return false
  if (group !== undefined && record.groups?.includes(group) === false && record.groups.length > 0) return false
  if (codes !== undefined && !codes.includes(record.code)) return false
  if (since !== undefined && Date.parse(record.time) < Date.parse(since)) return false
  return debug === true || record.level !== 'debug'
}
