/** What this node has measured for `tandem timing`: the gaps between heartbeats, and its own delays. One entry for each day. */
import * as v from 'valibot'

const PeerGaps = v.object({
  /** The sum of all counted gaps. */
  measuredMs: v.number(),
  /** How many gaps had which length. The key is the length in milliseconds, rounded up by `rounded`. */
  counts: v.record(v.string(), v.number()),
  /** Silences of at least deadtime. They are not counted as gaps, because the node or the network may really have failed. */
  outages: v.number(),
  longestOutageMs: v.number(),
  /** The longest gap below deadtime on each link, by its name. */
  links: v.record(v.string(), v.number()),
})

export const DaySchema = v.object({
  /** Such as `2026-11-21`, in UTC. */
  day: v.string(),
  /** Gaps that were measured with another keepalive say nothing about this one. */
  keepaliveMs: v.number(),
  /** By the name of the peer. A gap ends with a heartbeat over any link. */
  peers: v.record(v.string(), PeerGaps),
  /** The longest delay of a timer in tandem-beat, and the longest time that tandemd took to read a message of tandem-beat. */
  beatDelayMs: v.number(),
  managerDelayMs: v.number(),
})
export type Day = v.InferOutput<typeof DaySchema>
export type PeerGaps = v.InferOutput<typeof PeerGaps>

export const dayMs = 86_400_000

/** Rounds a gap up: to 10 ms below 2 s, and to 100 ms above. That keeps the number of different lengths small. */
export const rounded = (ms: number): number => (ms < 2_000 ? Math.ceil(ms / 10) * 10 : Math.ceil(ms / 100) * 100)

export const dayAt = (wallMs: number): string => new Date(wallMs).toISOString().slice(0, 10)

/** The entries of the last `count` days. */
export const lastDays = (days: readonly Day[], count: number, wallMs: number): Day[] =>
  days.filter(({ day }) => day > dayAt(wallMs - count * dayMs))
