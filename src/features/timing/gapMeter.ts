/** Measures the gaps between heartbeats and the delays of this node, and keeps them in STATE_DIR/gaps.json. No decision uses them. */

import { join } from 'node:path'
import * as v from 'valibot'
import type { NodeId, Timing } from '../../common/types.ts'
import type { Event } from '../../core/events.ts'
import type { Heard } from '../../membership/membership.ts'
import type { GapCurves } from '../../protocol/overview.ts'
import type { LinkStatus } from '../../protocol/status.ts'
import { keptDays } from '../../protocol/timing.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { readStoredNow } from '../../system/storedFile.ts'
import { type Delays, newDelays } from './delays.ts'
import { newGapSamples } from './gapCurves.ts'
import { type Day, DaySchema, dayAt, dayMs, lastDays, type PeerGaps, rounded } from './gaps.ts'

export interface GapMeter {
  /** Takes each event from the heartbeat process. `linksOf` returns its latest figures about the links to a peer. */
  see(event: Event, timing: Timing, linksOf: (peer: NodeId) => readonly LinkStatus[]): void
  /** The measurements of the last days that were made with this keepalive. */
  days(count: number, keepaliveMs: number): readonly Day[]
  curves(): GapCurves
  readonly delays: Delays['status']
  /** Never rejects: `tandem status` reports a state folder that cannot be written. */
  save(): Promise<void>
}

/** A crash loses the measurements of at most this time. */
const saveEveryMs = 600_000
/** The heartbeat process sends new figures about the links at this interval. */
const linksEveryMs = 5_000

export function openGapMeter(
  stateDir: string,
  nowMs: () => number,
  wallMs: () => number,
  say: (text: string) => void = () => undefined,
): GapMeter {
  const path = join(stateDir, 'gaps.json')
  const beganMs = nowMs()
  const last = new Map<NodeId, Pick<Heard, 'boot' | 'atMs'>>()
  const samples = newGapSamples(linksEveryMs / 1000)
  const delays = newDelays(nowMs, wallMs, say)
  let all: Day[] = readStoredNow(path, v.array(DaySchema), 'the measurements of "tandem timing" begin anew', say) ?? []
  let [savedMs, linksMs] = [beganMs, beganMs]
  let saving: Promise<void> | undefined

  function today(keepaliveMs: number): Day {
    const newest = all.at(-1)
    const ageMs = wallMs() - Date.parse(newest?.day ?? '')
    if (newest?.keepaliveMs === keepaliveMs && ageMs >= 0 && ageMs < dayMs) return newest
    const next = { day: dayAt(wallMs()), keepaliveMs, peers: {}, beatDelayMs: 0, managerDelayMs: 0 }
    all = [...lastDays(all, keptDays, wallMs()), next]
    return next
  }

  function gapsOf({ peers }: Day, node: NodeId): PeerGaps {
    if (!Object.hasOwn(peers, node))
      peers[node] = { measuredMs: 0, counts: {}, outages: 0, longestOutageMs: 0, links: {} }
    return peers[node]!
  }

  function heard({ from, boot }: Heard, atMs: number, { keepaliveMs, deadtimeMs }: Timing): void {
    // A new tandemd is first told the last heartbeat of each peer, although it has missed others. A restart is no gap either.
    if (atMs < beganMs) return
    const before = last.get(from)
    last.set(from, { boot, atMs })
    if (before?.boot !== boot || atMs <= before.atMs) return
    const gaps = gapsOf(today(keepaliveMs), from)
    const gapMs = atMs - before.atMs
    if (gapMs >= deadtimeMs) {
      gaps.outages += 1
      gaps.longestOutageMs = Math.max(gaps.longestOutageMs, Math.round(gapMs))
      return
    }
    gaps.measuredMs += gapMs
    gaps.counts[rounded(gapMs)] = (gaps.counts[rounded(gapMs)] ?? 0) + 1
  }

  function save(): Promise<void> {
    savedMs = nowMs()
    saving ??= writeDurably(path, `${JSON.stringify(all)}\n`)
      .catch(() => undefined)
      .finally(() => {
        saving = undefined
      })
    return saving
  }

  return {
    see(event, timing, linksOf) {
      if (event.type === 'heard') {
        for (const atMs of event.heard.earlierAtMs ?? []) heard(event.heard, atMs, timing)
        heard(event.heard, event.heard.atMs, timing)
      }
      if (event.type !== 'readMark') return
      const [day, atMs] = [today(timing.keepaliveMs), nowMs()]
      day.beatDelayMs = Math.max(day.beatDelayMs, Math.round(event.lateMs))
      const waitedMs = atMs - event.atMs
      day.managerDelayMs = Math.max(day.managerDelayMs, Math.round(waitedMs))
      delays.note(waitedMs, timing)
      if (atMs - savedMs >= saveEveryMs) void save()
      if (atMs - linksMs < linksEveryMs) return
      // Keep the average interval, although read marks come at other times.
      linksMs = Math.max(linksMs + linksEveryMs, atMs - linksEveryMs)
      samples.add([...last.keys()].map(node => [node, linksOf(node)]))
      for (const node of last.keys())
        for (const { name, longestGapS } of linksOf(node)) {
          const [{ links }, gapMs] = [gapsOf(day, node), Math.round(longestGapS * 1000)]
          if (gapMs > 0 && gapMs < timing.deadtimeMs) links[name] = Math.max(links[name] ?? 0, gapMs)
        }
    },
    days: (count, keepaliveMs) => lastDays(all, count, wallMs()).filter(day => day.keepaliveMs === keepaliveMs),
    curves: samples.curves,
    delays: delays.status,
    save,
  }
}
