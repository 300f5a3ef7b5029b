/**
 * The exact lease as a function that maps a state and an event to the next state and effects. src/agents/address/gate.ts carries
 * them out.
 *
 * Two things go on side by side, so that neither waits for the other:
 *
 * - A *build* tells the kernel the class of each address. It is a transaction of nftables, and is needed only after a change.
 * - A *renewal* sets timers in the kernel, by frames that pass its rules. A timer counts from the arrival of its frame, which a
 *   frozen sender could delay for any time. So a renewal first takes a *ticket*, a short timer, and reads when that ends. Its other
 *   frames count only while the ticket runs, and their lengths count from its end.
 *
 * An address whose lease has ended stays closed, even if the core allows a new lease: another node may have taken it meanwhile.
 */
import { leaseMarginMs, leaseMs, leaseSeconds } from './lease.ts'
import type { Next, Timing } from './types.ts'

/** leased: answers while the lease runs. maintained: also while the longer one runs. closed: does not answer. */
export type GateClass = 'leased' | 'maintained' | 'closed'

/** The numbers of the timers; tickets have higher ones. When `guard` is over, the tables drop nothing, so they may be left behind. */
export const timers = { guard: 1, lease: 2, longer: 4 } as const
const leases = ['lease', 'longer'] as const
type Ends = Readonly<Record<(typeof leases)[number], number>>
const firstTicket = 8
const lastTicket = 0xffff

const steps = 32
/** Older kernels round a timeout down to ticks of up to 10 ms, and take 0 for ever. */
const twoTicksMs = 20

/** A rule has a fixed timeout, so a frame chooses among these, the shortest first. The last one is for the guard. */
export function lengthsMs(timing: Timing): readonly number[] {
  const [wholeMs, seconds] = [leaseMs(timing), leaseSeconds(timing)]
  const parts = Array.from({ length: steps }, (_, at) => Math.floor(((at + 1) * wholeMs) / steps))
  return [...parts.filter(ms => ms >= twoTicksMs), Math.ceil(wholeMs + 1_000 * seconds + leaseMarginMs(seconds))]
}

/** One frame: it sets a timer or a ticket to one of `lengthsMs`. */
export interface Setting {
  readonly timer: number
  readonly ms: number
}

/** What the kernel shows after the frames. */
export interface Reading {
  /** For each table, the time that each running timer has left. Undefined: a table is missing. */
  readonly tables: readonly ReadonlyMap<number, number>[] | undefined
  /** Changes with each transaction of any program. */
  readonly generation: number | undefined
}

export type GateEvent =
  /** Extends the lease of the open addresses, or closes them if it has ended. A running lease is never cut. */
  | {
      readonly type: 'allow'
      readonly untilMs: number
      readonly longer?: { readonly untilMs: number; covers(address: string): boolean } | undefined
    }
  | { readonly type: 'open' | 'forget'; readonly addresses: readonly string[] }
  /** An earlier manager has given these addresses leases that end at these times; minus infinity: they have ended. */
  | { readonly type: 'adopt'; readonly endsMs: ReadonlyMap<string, number> }
  /** Tell the kernel all changes, and renew. */
  | { readonly type: 'sync' }
  /** Like `sync`, but the tables are written even if nothing has changed. */
  | { readonly type: 'rewrite' }
  | { readonly type: 'built' }
  | { readonly type: 'read'; readonly reading: Reading }
  | { readonly type: 'failed'; readonly work: Work | 'listing'; readonly why: string }

type Work = 'build' | 'renewal'

export type GateEffect =
  /** Without classes, delete the tables. The rules obey frames for these versions only. Answer: `built` or `failed`. */
  | { readonly type: 'build'; readonly classes: ReadonlyMap<string, GateClass>; readonly versions: readonly number[] }
  /** Answer: `read` or `failed`. */
  | ({ readonly type: 'send'; readonly afterMs: number } & Frames)
  /** The timer of these open addresses has run out since then. No other node may have taken them, so they are renewed. */
  | { readonly type: 'silent'; readonly addresses: readonly string[]; readonly sinceMs: number }
  /** Nothing more is tried until the next `sync`. */
  | { readonly type: 'gave-up'; readonly why: string }
  | { readonly type: 'note'; readonly text: string }

export interface Frames {
  readonly version: number
  readonly ticket: number
  readonly settings: readonly Setting[]
}

interface Renewal extends Frames {
  readonly phase: 'ticket' | 'timers'
  readonly sentMs: number
  readonly looks: number
}

/** The failures since the last success. */
interface Failing {
  readonly why: string
  readonly count: number
  readonly sinceMs: number
  readonly lastMs: number
}

export interface GateState {
  readonly timing: Timing
  readonly lengthsMs: readonly number[]
  readonly classes: ReadonlyMap<string, GateClass>
  /** Grows whenever the tables must be written. So tables that come back from a saved ruleset obey no frame, and are noticed. */
  readonly version: number
  /** The version that the kernel has. Undefined: that is not known. */
  readonly built: { readonly version: number; readonly isEmpty: boolean; readonly atMs: number } | undefined
  readonly building: { readonly version: number; readonly isEmpty: boolean } | undefined
  /** Older versions let this timer open an address that it must not open any more. */
  readonly safeFrom: Ends
  /** That of the first reading after the build. */
  readonly generation: number | undefined
  readonly allowed: Ends
  readonly confirmed: Ends
  readonly renewal: Renewal | undefined
  readonly isRenewalDue: boolean
  readonly ticket: number
  readonly ticketMs: number
  readonly attemptsLeft: Readonly<Record<Work, number>>
  readonly failing: Readonly<Partial<Record<Work, Failing | undefined>>>
}

const never = Number.NEGATIVE_INFINITY
const noEnds: Ends = { lease: never, longer: never }
/** A renewal may reach the kernel this late. That time is taken off the lease. */
const usualTicketMs = 50
/** A busy kernel handles a frame after the call that has sent it. So a missing timer is read again after these pauses. */
const lookAgainMs: readonly number[] = [2, 10]
/** After a transaction of another program, the rules are written again: it may have flushed a chain that no frame passes. */
const repairEveryMs = 10_000
const attempts = 3
const brokenAfterMs = 3_000

/** @param version a random number, so that the frames of an earlier manager count no more. */
export const newGateState = (timing: Timing, version: number): GateState => ({
  timing,
  lengthsMs: lengthsMs(timing),
  classes: new Map(),
  version,
  built: undefined,
  building: undefined,
  safeFrom: noEnds,
  generation: undefined,
  allowed: noEnds,
  confirmed: noEnds,
  renewal: undefined,
  isRenewalDue: false,
  ticket: firstTicket + (version % (lastTicket - firstTicket)),
  ticketMs: usualTicketMs,
  attemptsLeft: { build: 0, renewal: 0 },
  failing: {},
})

const endOf = ({ lease, longer }: Ends, its: GateClass | undefined): number =>
  its === 'leased' ? lease : its === 'maintained' ? Math.max(lease, longer) : never

/** Until when the address surely answers, by the timers that the kernel has shown. */
export const answersUntilMs = ({ confirmed, classes }: GateState, address: string): number =>
  endOf(confirmed, classes.get(address))

/** Whether enough of the lease is left to open an address. */
export const mayOpen = ({ allowed }: GateState, nowMs: number): boolean => allowed.lease - nowMs > 140

/** Whether the lease is being renewed as usual, so that an address can do without a longer lifetime. */
export const isAmple = ({ allowed, timing }: GateState, nowMs: number): boolean =>
  allowed.lease - nowMs > 0.6 * leaseMs(timing)

/** Why builds or renewals have been failing for seconds. A pause of this process causes only one failure. */
export const whyBroken = ({ failing }: GateState): string | undefined =>
  [failing.build, failing.renewal].find(
    one => one && one.count >= attempts && one.lastMs - one.sinceMs >= brokenAfterMs,
  )?.why

interface Step {
  state: GateState
  readonly effects: GateEffect[]
  readonly nowMs: number
}

function set(step: Step, changes: Partial<GateState>): void {
  step.state = { ...step.state, ...changes }
}

export function gateStep(before: GateState, event: GateEvent, nowMs: number): Next<GateState, GateEffect> {
  const step: Step = { state: before, effects: [], nowMs }
  if (event.type === 'allow') allow(step, event)
  else if (event.type === 'adopt') adopt(step, event.endsMs)
  else if ('addresses' in event) {
    const opened = (address: string): GateClass =>
      before.classes.get(address) === 'maintained' ? 'maintained' : 'leased'
    classify(step, event.addresses, event.type === 'open' ? opened : () => undefined)
  } else {
    if (event.type === 'rewrite') set(step, { version: before.version + 1 })
    if (event.type === 'sync' || event.type === 'rewrite')
      set(step, { isRenewalDue: true, attemptsLeft: { build: attempts, renewal: attempts } })
    else if (event.type === 'built') built(step)
    else if (event.type === 'read') read(step, event.reading)
    else fail(step, event.work, event.why)
    beginRenewal(step)
    beginBuild(step)
  }
  return [step.state, step.effects]
}

function classify(step: Step, addresses: readonly string[], to: (address: string) => GateClass | undefined): void {
  const changed = addresses.filter(address => step.state.classes.get(address) !== to(address))
  if (changed.length === 0) return
  const classes = new Map(step.state.classes)
  const version = step.state.version + 1
  const safeFrom = { ...step.state.safeFrom }
  for (const address of changed) {
    const its = to(address)
    if (its === 'closed') safeFrom.lease = version
    if (its !== undefined && classes.get(address) === 'maintained') safeFrom.longer = version
    if (its === undefined) classes.delete(address)
    else classes.set(address, its)
  }
  set(step, { classes, version, safeFrom })
}

function allow(step: Step, { untilMs, longer }: Extract<GateEvent, { type: 'allow' }>): void {
  const { classes, allowed, timing } = step.state
  classify(step, [...classes.keys()], address => {
    if (endOf(allowed, classes.get(address)) <= step.nowMs) return 'closed'
    return longer?.covers(address) ? 'maintained' : 'leased'
  })
  const capped = (ms: number): number => Math.min(ms, step.nowMs + leaseMs(timing))
  set(step, { allowed: { lease: Math.max(allowed.lease, capped(untilMs)), longer: capped(longer?.untilMs ?? never) } })
}

function adopt(step: Step, endsMs: ReadonlyMap<string, number>): void {
  const { allowed, timing } = step.state
  classify(step, [...endsMs.keys()], address => (endsMs.get(address)! > never ? 'leased' : 'closed'))
  const running = [...endsMs.values()].filter(ms => ms > never)
  if (running.length === 0) return
  const lease = Math.max(allowed.lease, Math.min(step.nowMs + leaseMs(timing), ...running))
  set(step, { allowed: { ...allowed, lease } })
}

function beginBuild(step: Step): void {
  const { classes, version, built, building, renewal, attemptsLeft } = step.state
  const isEmpty = classes.size === 0
  if (building || built?.version === version || attemptsLeft.build === 0 || (isEmpty && renewal)) return
  set(step, { building: { version, isEmpty } })
  // Renewals for the former version go on meanwhile.
  step.effects.push({ type: 'build', classes, versions: built ? [version, built.version] : [version] })
}

function built(step: Step): void {
  const { building, failing, confirmed } = step.state
  set(step, {
    built: { ...building!, atMs: step.nowMs },
    building: undefined,
    generation: undefined,
    isRenewalDue: true,
    confirmed: building!.isEmpty ? noEnds : confirmed,
    failing: { ...failing, build: undefined },
  })
}

function send(step: Step, frames: Frames, phase: Renewal['phase']): void {
  set(step, { renewal: { ...frames, phase, sentMs: step.nowMs, looks: 0 } })
  step.effects.push({ type: 'send', ...frames, afterMs: 0 })
}

function beginRenewal(step: Step): void {
  const { built, building, renewal, isRenewalDue, attemptsLeft, lengthsMs, ticketMs } = step.state
  if (renewal || !isRenewalDue || attemptsLeft.renewal === 0 || !built || built.isEmpty || building?.isEmpty) return
  const ticket = step.state.ticket === lastTicket ? firstTicket : step.state.ticket + 1
  set(step, { ticket, isRenewalDue: false })
  const settings = [{ timer: ticket, ms: lengthsMs.find(ms => ms >= ticketMs)! }]
  send(step, { version: built.version, ticket, settings }, 'ticket')
}

const leftMs = ({ tables = [] }: Reading, timer: number): readonly number[] => tables.map(one => one.get(timer) ?? 0)
const leastMs = (reading: Reading, timer: number): number => Math.min(...leftMs(reading, timer))

function read(step: Step, reading: Reading): void {
  const { state, nowMs } = step
  const renewal = state.renewal!
  if (reading.tables === undefined) return missing(step)
  const isSet = ({ timer, ms }: Setting): boolean =>
    leastMs(reading, timer) > Math.max(0, renewal.sentMs + ms - twoTicksMs - nowMs)
  if (!renewal.settings.every(isSet) && state.classes.size > 0) return missed(step, renewal, reading)
  if (renewal.phase === 'ticket') return ticketTaken(step, renewal, reading)
  const end = (name: keyof Ends): number => {
    const ms = leastMs(reading, timers[name])
    return ms > 0 ? Math.min(renewal.sentMs + ms, state.allowed[name]) : never
  }
  set(step, {
    renewal: undefined,
    confirmed: { lease: end('lease'), longer: end('longer') },
    ticketMs: Math.max(usualTicketMs, 0.75 * state.ticketMs),
    failing: { ...state.failing, renewal: undefined },
  })
}

function ticketTaken(step: Step, { version, ticket }: Renewal, reading: Reading): void {
  const { classes, allowed, safeFrom, lengthsMs } = step.state
  // Without addresses the guard is ended, so that an address that has got another lease does not wait for `nft`.
  if (classes.size === 0)
    return send(step, { version, ticket, settings: [{ timer: timers.guard, ms: lengthsMs[0]! }] }, 'timers')
  tellSilent(step, reading)
  repairAfterOthers(step, version, reading)
  const byMs = step.nowMs + Math.max(...leftMs(reading, ticket))
  const settings = leases.flatMap(name => {
    const ms = version >= safeFrom[name] ? lengthsMs.findLast(one => byMs + one <= allowed[name]) : undefined
    return ms !== undefined && ms > leastMs(reading, timers[name]) ? { timer: timers[name], ms } : []
  })
  // The guard comes last: in new tables it would drop the packets until the lease is set.
  send(step, { version, ticket, settings: [...settings, { timer: timers.guard, ms: lengthsMs.at(-1)! }] }, 'timers')
}

function tellSilent(step: Step, { tables = [] }: Reading): void {
  const { classes, confirmed } = step.state
  const unleased = tables.filter(one => one.has(timers.guard) && !one.has(timers.lease))
  if (unleased.length === 0) return
  const isLongerOver = unleased.some(one => !one.has(timers.longer))
  const silent = [...classes].filter(([, its]) => endOf(confirmed, its) > never && (its === 'leased' || isLongerOver))
  if (silent.length === 0) return
  const sinceMs = Math.min(step.nowMs, endOf(confirmed, silent[0]![1]))
  step.effects.push({ type: 'silent', addresses: silent.map(([address]) => address), sinceMs })
  set(step, { confirmed: { lease: never, longer: isLongerOver ? never : confirmed.longer } })
}

function repairAfterOthers(step: Step, renewed: number, { generation }: Reading): void {
  const { built, version } = step.state
  if (built?.version !== version || renewed !== version) return
  if (step.state.generation === undefined) set(step, { generation })
  else if (generation !== step.state.generation && step.nowMs - built.atMs >= repairEveryMs)
    set(step, { version: version + 1 })
}

function missing(step: Step): void {
  const { classes, version, renewal, built } = step.state
  if (classes.size === 0) return set(step, { renewal: undefined })
  const text = 'another program has removed the nftables tables of the exact lease; Tandem makes them again'
  if (renewal!.version === built?.version) step.effects.push({ type: 'note', text })
  set(step, { built: undefined, version: version + 1 })
  fail(step, 'renewal', 'another program keeps removing its tables')
}

/** The frames have not set their timers: they were too late, or the rules are not those of the last build. */
function missed(step: Step, renewal: Renewal, { generation }: Reading): void {
  const { version, built, timing, ticketMs } = step.state
  const afterMs = lookAgainMs[renewal.looks]
  if (afterMs !== undefined) {
    set(step, { renewal: { ...renewal, looks: renewal.looks + 1 } })
    step.effects.push({ type: 'send', ...renewal, settings: [], afterMs })
    return
  }
  const mayBeChanged = generation === undefined || generation !== step.state.generation
  if (mayBeChanged && built?.version === version) set(step, { version: version + 1 })
  const isLate = renewal.phase === 'timers' || step.nowMs - renewal.sentMs > ticketMs
  if (isLate) set(step, { ticketMs: Math.min(2 * ticketMs, leaseMs(timing) / 2) })
  fail(step, 'renewal', isLate ? 'its renewals reach the kernel too late' : 'its frames on lo do not reach its rules')
}

function fail(step: Step, what: Work | 'listing', why: string): void {
  const { state, nowMs } = step
  const work = what === 'listing' ? 'build' : what // both show whether nft works
  if (work === 'renewal' && state.classes.size === 0) return set(step, { renewal: undefined })
  const last = state.failing[work]
  const before = last && nowMs - last.lastMs < 2 * brokenAfterMs ? last : { why, count: 0, sinceMs: nowMs }
  const left = Math.max(0, state.attemptsLeft[work] - 1)
  set(step, {
    ...(what === 'build' && { building: undefined }),
    ...(what === 'renewal' && { renewal: undefined, isRenewalDue: true }),
    attemptsLeft: { ...state.attemptsLeft, [work]: left },
    failing: { ...state.failing, [work]: { ...before, count: before.count + 1, lastMs: nowMs } },
  })
  if (before.count + 1 === attempts)
    step.effects.push({ type: 'note', text: `the exact lease was not renewed (${why}); trying again` })
  if (left === 0) step.effects.push({ type: 'gave-up', why })
}
