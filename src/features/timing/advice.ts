/** Computes from the measurements of this node which deadtime is safe: the answer of `tandem timing`. Pure. */

import { exactSpan } from '../../common/duration.ts'
import { endsWithLease, hasShortLease, hasShortTimes, shortestDeadtimeMs } from '../../common/lease.ts'
import { suitsPingGap, warntimeForPingGap } from '../../common/pingRule.ts'
import type { Group, Timing } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { deadtimeForData } from '../../config/shortTimes.ts'
import {
  deadtimeForDelay,
  deadtimeForLease,
  deadtimeForStop,
  deletionMs,
  mustStopWhenIsolated,
  racesTakeover,
} from '../../config/timing.ts'
import { usualGraceMs } from '../../membership/grace.ts'
import type { Need, PeerTiming, TimingReport } from '../../protocol/timing.ts'
import { bearsShortTimes } from '../../resources/safetyClass.ts'
import type { Day } from './gaps.ts'

/** Advice needs measurements of at least this time. */
export const enoughS = 3_600
/** The next gap may be longer than all before it. The FAQ of Heartbeat advises a deadtime of 1.5 to 2 times the longest gap. */
const reserve = { warntime: 1.5, deadtime: 2 } as const

const s = (ms: number): number => Math.round(ms) / 1000
const roundUp = (ms: number, stepMs: number): number => Math.ceil(Math.round(ms) / stepMs) * stepMs
const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0)

/** What follows from a delay of tandemd. @param graceS undefined: it has no end. */
export const graceText = (graceS: number | undefined): string =>
  graceS === undefined
    ? 'this node reacts to no failure meanwhile'
    : `this node gives up its groups if it is away for more than ${exactSpan(graceS * 1000)}`

type Lease = 'lifetime' | 'exact'

/** The shortest deadtime with which addresses have that lease. */
const leaseNeeds: Readonly<Record<Lease, (keepaliveMs: number) => number>> = {
  lifetime: keepaliveMs => Math.max(5 * keepaliveMs, deadtimeForLease(keepaliveMs)),
  exact: keepaliveMs => shortestDeadtimeMs('exact', keepaliveMs),
}

/** The grace must last for twice a delay of tandemd. If the usual one does not, a long deadtime prolongs it. */
function deadtimeForGrace(delayMs: number, graceS = Number.POSITIVE_INFINITY): number {
  const neededMs = reserve.deadtime * delayMs
  return neededMs > Math.min(1000 * graceS, usualGraceMs) ? neededMs : 0
}

/** The shortest deadtime with which that lease suits these gaps of the ping node. */
function deadtimeForPingGap({ keepaliveMs, initdeadMs }: Timing, gapMs: number, lease: Lease): number {
  const warntimeMs = warntimeForPingGap(gapMs)
  const times = { keepaliveMs, warntimeMs, initdeadMs, ...(lease === 'exact' && { exactLease: true as const }) }
  let deadtimeMs = roundUp(Math.max(warntimeMs + 1, shortestDeadtimeMs(lease, keepaliveMs)), 100)
  while (!suitsPingGap({ ...times, deadtimeMs }, gapMs)) deadtimeMs += 100
  return deadtimeMs
}

/** @param stopMs how long the group took to stop on this node; undefined: it was never stopped here. */
export function timingReport(
  {
    self,
    nodes,
    witness,
    watchdog,
    pings,
    fences,
    timing,
    groups,
  }: Pick<Settings, 'self' | 'nodes' | 'witness' | 'watchdog' | 'pings' | 'fences' | 'timing' | 'groups'>,
  days: readonly Day[],
  stopMs: (group: Group) => number | undefined,
  ping: { readonly gapMs: number; readonly isTooPoor: boolean } = { gapMs: 0, isTooPoor: false },
  graceS?: number,
): TimingReport {
  const { keepaliveMs } = timing
  const peers = nodes.filter(node => node !== self).map(node => peerTiming(node, days))
  const measuredS = peers.length === 0 ? 0 : Math.min(...peers.map(peer => peer.measuredS))
  const gapMs = 1000 * Math.max(0, ...peers.map(({ longest }) => longest?.gapS ?? 0))
  const beatMs = Math.max(0, ...days.map(day => day.beatDelayMs))
  const managerMs = Math.max(0, ...days.map(day => day.managerDelayMs))
  const worstDay = days.findLast(day => managerMs > 0 && day.managerDelayMs === managerMs)

  const cluster = { witness, watchdog, fences, timing }
  const stopsAlone = mustStopWhenIsolated(nodes, pings.length > 0) && self !== witness
  const stops = (racesTakeover({ nodes, pings, fences }) ? groups : [])
    .filter(group => group.homes.includes(self) && !endsWithLease(group, timing) && !bearsShortTimes(group, cluster))
    .map(group => ({ group: group.name, ms: stopMs(group) }))
  const [slowest] = stops.toSorted((a, b) => (b.ms ?? 0) - (a.ms ?? 0))
  const unmeasuredGroups = stops.flatMap(({ group, ms }) => (ms === undefined ? group : []))

  // With more nodes, a quorum takes the place of the ping node.
  const pingGapMs = nodes.length === 2 ? ping.gapMs : 0
  const isPingTooPoor = pingGapMs > 0 && ping.isTooPoor

  const needsWith = (warntimeMs: number, lease: Lease): readonly Need[] => {
    const need = (code: Need['code'], ms: number, neededMs: number) => ({
      code,
      measuredS: s(ms),
      deadtimeS: s(neededMs),
    })
    const stop = (ms = 0) =>
      need('stop', ms, deadtimeForStop({ keepaliveMs, warntimeMs }, Math.max(ms, deletionMs + 1)))
    return [
      need('gap', gapMs, reserve.deadtime * gapMs),
      need('beat-delay', beatMs, deadtimeForDelay(keepaliveMs, beatMs)),
      {
        ...need('lease', managerMs, Math.max(leaseNeeds[lease](keepaliveMs), deadtimeForGrace(managerMs, graceS))),
        ...(lease === 'exact' && { isExact: true }),
      },
      ...(pingGapMs > 0 ? [need('ping', pingGapMs, deadtimeForPingGap(timing, pingGapMs, lease))] : []),
      ...(slowest === undefined ? [] : [{ ...stop(slowest.ms), group: slowest.group }]),
    ]
  }
  const mostMs = (needs: readonly Need[]): number => 1000 * Math.max(...needs.map(({ deadtimeS }) => deadtimeS))
  const present = { keepaliveS: s(keepaliveMs), warntimeS: s(timing.warntimeMs), deadtimeS: s(timing.deadtimeMs) }
  const presentNeeds = needsWith(timing.warntimeMs, timing.exactLease ? 'exact' : 'lifetime')
  // A node that hears no other one may stop its groups after warntime. Then no gap may reach warntime either.
  const isGapTooLong = (stopsAlone && gapMs >= timing.warntimeMs) || isPingTooPoor
  // `tandem status` judges the ping node, without the reserve that new times get.
  const isShort =
    Math.round(mostMs(presentNeeds.filter(({ code }) => code !== 'ping'))) > timing.deadtimeMs || isGapTooLong
  const isEnough = measuredS >= enoughS && unmeasuredGroups.length === 0
  const verdict = isShort ? 'too-short' : isEnough ? 'safe' : 'unknown'

  const shortestWith = (lease: Lease) => {
    const stepMs = lease === 'exact' ? 100 : 1000
    // Few measurements can show that a time is too short, but never that a shorter one is safe.
    const least = isEnough ? { warntimeMs: 0, deadtimeMs: 0 } : timing
    // With three keepalives, one lost heartbeat causes no warning.
    const neededMs = Math.max(reserve.warntime * gapMs, 3 * keepaliveMs, warntimeForPingGap(pingGapMs))
    const warntimeMs = Math.max(roundUp(neededMs, stepMs), least.warntimeMs)
    const needs = needsWith(warntimeMs, lease)
    const forCheck = [
      stopsAlone ? deadtimeForStop({ keepaliveMs, warntimeMs }, deletionMs + 1) : 0,
      Math.min(deadtimeForData(groups, cluster), timing.deadtimeMs),
    ]
    const deadtimeMs = roundUp(Math.max(mostMs(needs), warntimeMs + stepMs, least.deadtimeMs, ...forCheck), stepMs)
    return { needs, warntimeMs, deadtimeMs }
  }
  // Times that need the exact lease are advised only where such times are in use, or harm no data: another node may lack nftables.
  const isHarmless = timing.exactLease && groups.length > 0 && groups.every(group => bearsShortTimes(group, cluster))
  const exact = (hasShortLease(timing) || isHarmless) && shortestWith('exact')
  const best = exact && hasShortTimes({ keepaliveMs, ...exact }) ? exact : shortestWith('lifetime')
  const needs = verdict === 'unknown' ? presentNeeds : best.needs
  const advice =
    verdict === 'unknown' ? {} : { advice: { warntimeS: s(best.warntimeMs), deadtimeS: s(best.deadtimeMs) } }
  return {
    schema: 'tandem/timing/v1',
    node: self,
    measuredS,
    present,
    peers,
    needs,
    manager: {
      ...(graceS !== undefined && { graceS }),
      ...(worstDay && { longestDelay: { seconds: s(managerMs), day: worstDay.day } }),
    },
    unmeasuredGroups,
    verdict,
    ...advice,
  }
}

function peerTiming(node: string, days: readonly Day[]): PeerTiming {
  const all = days.flatMap(({ day, peers }) => (Object.hasOwn(peers, node) ? { day, ...peers[node]! } : []))
  const longestFirst = all
    .flatMap(({ day, counts }) => Object.entries(counts).map(([ms, count]) => ({ day, gapS: s(Number(ms)), count })))
    .sort((a, b) => b.gapS - a.gapS)
  const heartbeats = sum(longestFirst.map(({ count }) => count))
  let longer = 0
  const p9999 = longestFirst.find(({ count }) => {
    longer += count
    return longer > heartbeats / 10_000
  })
  const [longest] = longestFirst
  const links = [...new Set(all.flatMap(one => Object.keys(one.links)))].map(name => {
    const gapMs = Math.max(...all.map(one => one.links[name] ?? 0))
    return { name, longestGapS: s(gapMs), deadtimeS: s(reserve.deadtime * gapMs) }
  })
  return {
    node,
    measuredS: s(sum(all.map(({ measuredMs }) => measuredMs))),
    heartbeats,
    ...(longest && { longest: { gapS: longest.gapS, day: longest.day } }),
    ...(p9999 && heartbeats >= 10_000 && { p9999S: p9999.gapS }),
    outages: sum(all.map(({ outages }) => outages)),
    longestOutageS: s(Math.max(0, ...all.map(({ longestOutageMs }) => longestOutageMs))),
    links,
  }
}
