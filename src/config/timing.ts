/** Reads keepalive, warntime, deadtime and initdead, with the defaults of Heartbeat, and checks that they fit together. */
import { exactSpan as say } from '../common/duration.ts'
import { hasShortTimes, type LeaseKind, leaseFor, shortestDeadtimeMs } from '../common/lease.ts'
import type { NodeId, Timing } from '../common/types.ts'
import { type Entry, lastOf, readLast } from './entries.ts'
import type { Word } from './lines.ts'
import { type Diagnostics, wholeFile } from './problem.ts'
import { time, writeDuration as write } from './values.ts'

const names = ['keepalive', 'warntime', 'deadtime', 'initdead'] as const
type Name = (typeof names)[number]
const isTime = (directive: string): boolean => (names as readonly string[]).includes(directive)

interface Written {
  readonly ms: number
  readonly at: Word | undefined
}

/** How long a node needs to remove all its service addresses, including the start of the program that removes them. */
export const deletionMs = 200
/** A shorter keepalive is probably a typing error, such as `2ms` for two seconds. */
const leastKeepaliveMs = 10
/** A shorter deadtime is refused: a healthy host can pause for this long, and would then count as dead. */
const leastDeadtimeMs = 100

/**
 * Reads the four times. Heartbeat accepted times that contradict each other. For such times Tandem prints a warning, keeps the
 * deadtime, and derives the other times from it.
 *
 * @param stopsAlone whether a node that hears no other node must stop its groups: see `mustStopWhenIsolated`.
 * @param whyNoExactLease tries the exact lease on this host. It is called only if the times allow that lease.
 */
export function readTiming(
  entries: readonly Entry[],
  stopsAlone: boolean,
  diagnostics: Diagnostics,
  whyNoExactLease?: () => string | undefined,
): Timing {
  const read = (name: Name, otherwiseMs: number): Written => {
    const at = lastOf(entries, name)
    const parsed = at && time(at.text)
    return parsed && 'value' in parsed ? { ms: parsed.value, at } : { ms: otherwiseMs, at: undefined }
  }
  const deadtime = read('deadtime', 30_000)
  const written = {
    keepalive: read('keepalive', 1_000),
    warntime: read('warntime', Math.ceil(deadtime.ms / 2)),
    deadtime,
    initdead: read('initdead', defaultInitdeadMs(deadtime.ms)),
  }
  // If one of the times has an error, do not compare them: the messages would be about its default, which the operator did not
  // write.
  const isComplete = !entries.some(entry => !entry.isValid && isTime(entry.directive))
  const keepaliveMs = isComplete ? usableKeepalive(written, diagnostics) : undefined
  const times = { keepaliveMs: keepaliveMs ?? written.keepalive.ms, deadtimeMs: deadtime.ms }
  const lease = leaseHere(times, readLast(entries, 'exact_lease') === false, whyNoExactLease)
  const leaseLine = lastOf(entries, 'exact_lease')
  if (leaseLine && isComplete && leaseFor(times, true) !== 'exact')
    diagnostics.note('HA112', leaseLine, `exact_lease: no exact lease is used with a deadtime of ${say(deadtime.ms)}`)
  const warntimeMs = keepaliveMs && usableWarntime(written, keepaliveMs, stopsAlone, lease, diagnostics)
  return {
    keepaliveMs: keepaliveMs ?? written.keepalive.ms,
    warntimeMs: warntimeMs ?? written.warntime.ms,
    deadtimeMs: deadtime.ms,
    initdeadMs: isComplete ? usableInitdead(written, diagnostics) : written.initdead.ms,
    ...(lease.kind === 'exact' && { exactLease: true }),
  }
}

interface Lease {
  readonly kind: LeaseKind
  /** Why these times have no exact lease, although they would allow one, and how to get it. */
  readonly notExact?: { readonly why: string; readonly fix: string }
}

function leaseHere(
  times: Pick<Timing, 'keepaliveMs' | 'deadtimeMs'>,
  isOff: boolean,
  tryExact?: () => string | undefined,
): Lease {
  const kind = leaseFor(times, tryExact !== undefined)
  if (kind !== 'exact') return { kind }
  const why = isOff ? 'ha.cf turns it off' : tryExact!()
  if (why === undefined) return { kind }
  if (!hasShortTimes(times)) return { kind: 'lifetime' }
  return { kind: 'none', notExact: { why, fix: isOff ? 'remove "exact_lease off"' : 'make nftables work' } }
}

/** The default of initdead, as in Heartbeat. */
export function defaultInitdeadMs(deadtimeMs: number): number {
  if (deadtimeMs > 10_000) return deadtimeMs
  return deadtimeMs >= 6_000 ? 2 * deadtimeMs : 12_000
}

type AllTimes = Readonly<Record<Name, Written>>

/** Returns the keepalive to use, shortened if necessary so that five heartbeats fit into the deadtime. Undefined after an error. */
function usableKeepalive({ keepalive, deadtime }: AllTimes, diagnostics: Diagnostics): number | undefined {
  const [k, d] = [keepalive.ms, deadtime.ms]
  if (d <= 2 * k || d < leastDeadtimeMs) {
    const [text, why] =
      d <= 2 * k
        ? [`is not longer than two keepalives of ${say(k)}`, 'after one lost heartbeat a node would count as dead']
        : ['is too short', 'a healthy host can pause for longer, and would then count as dead']
    const fix = `write deadtime ${write(longEnough(k))} or more`
    diagnostics.error('HA120', deadtime.at ?? keepalive.at ?? wholeFile, {
      text: `deadtime ${say(d)} ${text}`,
      why,
      fix,
    })
    return undefined
  }
  const usual = Math.min(1_000, Math.floor(d / 10))
  if (k >= leastKeepaliveMs || usual <= k) return Math.min(k, Math.floor(d / 5))
  diagnostics.warning('HA128', keepalive.at!, {
    text: `keepalive ${say(k)} is too short, so ${say(usual)} is used`,
    why: 'more heartbeats put load on the hosts, and bring no benefit',
    fix: `write keepalive ${k} if you mean ${k} s, or remove the line`,
  })
  return usual
}

/** The shortest deadtime with which service addresses have a lease on every host. */
export const deadtimeForLease = (keepaliveMs: number): number => shortestDeadtimeMs('lifetime', keepaliveMs)

/** The shortest deadtime that is safe if the heartbeat process of a node was delayed by `delayMs`. */
export const deadtimeForDelay = (keepaliveMs: number, delayMs: number): number => 5 * delayMs + keepaliveMs

/** The shortest deadtime within which a node that is cut off notices that, and stops resources that need `stopMs`. */
export const deadtimeForStop = (timing: Pick<Timing, 'keepaliveMs' | 'warntimeMs'>, stopMs: number): number =>
  timing.warntimeMs + 2 * timing.keepaliveMs + stopMs

/** The shortest deadtime in whole seconds that causes no warning. */
const longEnough = (keepaliveMs: number, otherMs = 0): number =>
  Math.ceil(Math.max(5 * keepaliveMs, deadtimeForLease(keepaliveMs), otherMs) / 1_000) * 1_000

/**
 * Returns the warntime to use. A node that has heard no other node for warntime logs a warning and, if `stopsAlone`, removes its
 * service addresses. It must finish before the other nodes add these addresses, at deadtime. It can lose two keepalives: its last
 * contact can be one keepalive later than theirs, and it notices the silence up to one keepalive late. The removal takes 200 ms. So
 * warntime + 2 keepalives + 200 ms must be less than deadtime. `lateStop` makes the same check for other resources.
 */
function usableWarntime(
  { keepalive, warntime, deadtime }: AllTimes,
  keepaliveMs: number,
  stopsAlone: boolean,
  lease: Lease,
  diagnostics: Diagnostics,
): number | undefined {
  const [w, d] = [warntime.ms, deadtime.ms]
  const at = deadtime.at ?? keepalive.at ?? wholeFile
  const limit = stopsAlone ? d - 2 * keepaliveMs - deletionMs : d
  const isUsable = (ms: number | undefined): ms is number => ms !== undefined && ms > keepaliveMs && ms < limit
  const used = [w, Math.ceil(d / 2), roundDown(limit - 1, keepaliveMs)].find(isUsable)
  const isLate = w >= limit && w < d
  const enough = `write deadtime ${write(longEnough(keepalive.ms, isLate ? w + 2 * keepalive.ms + deletionMs + 1 : 0))} or more`
  if (used === undefined) {
    const text = `deadtime ${say(d)} is too short for an isolated node to remove its addresses`
    diagnostics.error('HA127', at, { text, why: 'the other nodes add these addresses after deadtime', fix: enough })
    return undefined
  }
  const isChanged = used !== w && warntime.at !== undefined
  const risks = risksOf(d, lease, stopsAlone)
  if (keepaliveMs < keepalive.ms)
    risks.push(
      `heartbeats are sent every ${say(keepaliveMs)}, more often than keepalive says, because some may be lost`,
    )
  // Do not warn about warntime if there is already a warning about deadtime: following its advice corrects both.
  const isExplained = risks.length > 0 && isLate
  if (isExplained && isChanged) risks.push(`warntime ${say(used)} is used`)
  const fix = lease.notExact === undefined ? enough : `${enough}; or ${lease.notExact.fix}, and type: tandem reload`
  if (risks.length > 0)
    diagnostics.warning('HA125', at, { text: `deadtime ${say(d)} is short`, why: risks.join('; '), fix })
  if (isChanged && !isExplained) reportWarntime(warntime, used, deadtime, isLate, diagnostics)
  return used
}

function risksOf(deadtimeMs: number, { kind, notExact }: Lease, stopsAlone: boolean): string[] {
  const crash = stopsAlone ? 'if tandemd is killed, or hangs on an isolated node' : 'if tandemd is killed'
  return [
    ...(kind === 'none' ? [`${crash}, two nodes might have the same address`] : []),
    ...(notExact === undefined ? [] : [`the exact lease would prevent that, but ${notExact.why}`]),
    ...(deadtimeMs < 1_000 ? ['a busy host can pause for longer, and would then count as dead'] : []),
  ]
}

function reportWarntime(
  { ms, at }: Written,
  usedMs: number,
  deadtime: Written,
  isLate: boolean,
  diagnostics: Diagnostics,
): void {
  const fix = `write warntime ${write(usedMs)}, or remove the line`
  if (isLate) {
    const text = `warntime ${say(ms)} is too long, so ${say(usedMs)} is used`
    const why = `an isolated node would remove its addresses too late: the other nodes add them after ${say(deadtime.ms)}`
    diagnostics.warning('HA127', at!, { text, why, fix })
    return
  }
  const text = `warntime ${say(ms)} is not between keepalive and deadtime, so ${say(usedMs)} is used`
  const why =
    ms < deadtime.ms ? 'each heartbeat would cause a warning' : 'the warning would come after the node is dead'
  diagnostics.warning('HA121', at!, { text, why, fix })
}

function usableInitdead({ initdead, deadtime }: AllTimes, diagnostics: Diagnostics): number {
  const { ms, at } = initdead
  if (!at) return ms
  if (ms < deadtime.ms) {
    const used = defaultInitdeadMs(deadtime.ms)
    diagnostics.warning('HA122', at, {
      text: `initdead ${say(ms)} is shorter than deadtime ${say(deadtime.ms)}, so ${say(used)} is used`,
      why: 'a peer that boots at the same time would count as dead before its first heartbeat',
      fix: `write initdead ${write(Math.max(60_000, 2 * deadtime.ms))}, or remove the line`,
    })
    return used
  }
  if (ms < 10_000) {
    const why = 'after a boot, interfaces and network switches might need longer to pass heartbeats'
    diagnostics.warning('HA126', at, { text: `initdead ${say(ms)} is short`, why, fix: 'write initdead 60' })
  }
  return ms
}

/** Whether a node that hears no other must stop its groups: with three or more nodes, or with two nodes and ping nodes. */
export function mustStopWhenIsolated(nodes: readonly NodeId[], pinged: boolean): boolean {
  return nodes.length > 2 || (nodes.length === 2 && pinged)
}

/** Whether that stop must end before `deadtime`. With power switches, no node takes over before the other one is off. */
export const racesTakeover = (settings: {
  readonly nodes: readonly NodeId[]
  readonly pings: readonly unknown[]
  readonly fences: ReadonlyMap<NodeId, unknown>
}): boolean => settings.fences.size === 0 && mustStopWhenIsolated(settings.nodes, settings.pings.length > 0)

/**
 * Checks whether a node that is cut off from the others stops its resources, which takes `stopMs`, before the others take over. If
 * so, returns undefined. Otherwise returns by how much the node is late, and what to write in ha.cf.
 */
export function lateStop(
  { keepaliveMs: k, warntimeMs: w, deadtimeMs: d }: Timing,
  stopMs: number,
): { readonly byMs: number; readonly fix: string } | undefined {
  const sum = deadtimeForStop({ keepaliveMs: k, warntimeMs: w }, stopMs)
  if (sum <= d) return undefined
  const latest = roundDown(d - 2 * k - stopMs, k)
  // The advice sets warntime too. Its default is half of deadtime, so raising only deadtime would make the node begin to stop
  // later.
  const longer = `write deadtime ${write(roundUp(sum))} and warntime ${write(w)} in ha.cf on all nodes`
  return { byMs: sum - d, fix: latest === undefined ? longer : `${longer}, or warntime ${write(latest)}` }
}

/** Rounds `ms` down to whole seconds, or to 100, 10 or 1 ms if that is necessary to keep the result longer than a keepalive. */
function roundDown(ms: number, keepaliveMs: number): number | undefined {
  return [1_000, 100, 10, 1].map(step => Math.floor(ms / step) * step).find(time => time > keepaliveMs)
}

function roundUp(ms: number): number {
  const step = ms > 3_000 ? 1_000 : 100
  return Math.ceil(ms / step) * step
}
