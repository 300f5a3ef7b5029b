/**
 * The standing order of the manager to the renewer (`bin/lease`): which addresses it keeps, and on which terms. With the exact lease
 * this file also keeps the tables of nftables in step with that order. The renewer needs neither this process nor `nft` to go on.
 */
import { unscoped } from '../../common/hostNetwork.ts'
import {
  bridgeMs,
  holdWhileAwake,
  lateEndMs,
  leaseKind,
  leaseMarginMs,
  lifetimeSeconds,
  lifetimeSpareMs,
} from '../../common/lease.ts'
import type { Timing } from '../../common/types.ts'
import { pause } from '../../system/clock.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import type { LockedMemory, LongerHold } from '../base/addresses.ts'
import type { Gate, GateOptions } from './gate.ts'
import type { GateClass } from './gateRules.ts'
import type { Renewer, RenewerState } from './renewer.ts'

/** A service address on one interface. */
export interface Leased {
  /** As in `PlacedAddress`. */
  readonly key: string
  readonly index: number
}

export interface LeaseListener {
  /** The lease of some addresses has ended: see `hasEnded`. */
  ended(): void
  /** The gate has dropped the packets of these addresses for that time, although their lease had not ended. They answer again. */
  silent(keys: readonly string[], sinceMs: number, untilMs: number): void
  /** The address with the real name of its interface, if it has a scope: rules know no alternative names. */
  inKernel(key: string): string
}

export interface Lease {
  readonly isExact: boolean
  serve(listener: LeaseListener): void
  /** Must come first. Goes on with these addresses of an earlier manager, and removes those whose lease has ended. */
  resume(present: readonly (Leased & { readonly validSeconds: number })[]): Promise<NoAnswer | undefined>
  /** What the manager allows. The heartbeat process may allow more, and a running lease is never cut. */
  allow(untilMs: number, longer?: LongerHold): void
  /** The addresses of the ping nodes, which the renewer asks while a peer is away. */
  usePingNodes(addresses: readonly string[]): void
  /** Tells the renewer what is allowed, and repairs what it complains of. */
  renew(): Promise<unknown>
  /** Asks the renewer for news. */
  look(): Promise<unknown>
  /** Like `look`, but only if the lease of one of these addresses may have ended since the latest news; otherwise undefined. */
  lookIfOverdue(keys: readonly string[]): Promise<unknown> | undefined
  /** Writes the tables that `keep` will need, so that clients do not wait for that. */
  prepare(keys: readonly string[]): Promise<unknown>
  /** Resolves to undefined when these addresses may be added: their lease runs, and will end in time. */
  keep(addresses: readonly Leased[]): Promise<NoAnswer | undefined>
  /** Resolves to undefined when the renewer no longer touches their lifetime. Their lease still ends in time. */
  release(keys: readonly string[]): Promise<NoAnswer | undefined>
  /** For addresses that are on no interface, or need no lease. */
  forget(keys: readonly string[]): void
  knows(key: string): boolean
  /** Such an address gets no new lease before it has left its interface: another node may have taken it. */
  hasEnded(key: string): boolean
  /** Since when the lease of a missing address has been over; undefined: it is missing for another reason. */
  overSinceMs(key: string): number | undefined
  /** Until when the address surely answers, by the latest word of the renewer. */
  answersUntilMs(key: string): number
  /** Why the exact lease has been failing for seconds. A pause of this process causes only one failure. */
  whyBroken(): string | undefined
  memory(): LockedMemory | undefined
  close(): void
}

export interface LeaseOptions extends Omit<GateOptions, 'nft'> {
  readonly realtime: boolean
  readonly gate: Gate
  openRenewer(onLost: (why: string) => void): Renewer
}

interface Kept extends Leased {
  readonly class: GateClass | 'stopping'
}

/** The failures since the last success. */
interface Failing {
  readonly why: string
  readonly count: number
  readonly sinceMs: number
  readonly lastMs: number
}

const attempts = 3
const brokenAfterMs = 3_000
/** How long the renewer may wait for a lock of the kernel before the caller hears of it. */
const settleLimitMs = 3_000
/** A node without addresses has no renewals that would show a renewer that hangs. */
const lookEveryMs = 5_000
/** After a question without an answer: the first pauses, and the later ones. A renewer that is dying may still accept a connection. */
const askAgainMs = { first: 20, later: 1_000 }
/** The kernel removes an address within this time after its lifetime. */
const expiryMs = 3_000

const nameOf = ({ key, index }: Leased): string => `${unscoped(key)}@${index}`
const whole = (ms: number | undefined): number => Math.max(0, Math.floor(ms ?? 0))

/** bin/modules/Lease/Renewer.pm explains the terms. */
export function termsLine(timing: Timing, realtime: boolean): string {
  const terms = {
    gate: timing.exactLease ? 1 : 0,
    lifetime: lifetimeSeconds(timing),
    spare: Math.floor(lifetimeSpareMs(timing)),
    late: leaseKind(timing) === 'lifetime' ? whole(lateEndMs(timing) - 100) : 0,
    most: whole(Math.max(bridgeMs, holdWhileAwake(timing, 0))),
    realtime: realtime ? 1 : 0,
  }
  return `terms ${Object.entries(terms).flat().join(' ')}\n`
}

export function openLease({ clock, timing, realtime, gate, openRenewer, note }: LeaseOptions): Lease {
  const isExact = timing.exactLease === true
  const kept = new Map<string, Kept>()
  const endedAtMs = new Map<string, number>()
  const failing: { gate?: Failing | undefined; renewer?: Failing | undefined } = {}
  let listener: LeaseListener = { ended: () => {}, silent: () => {}, inKernel: key => key }
  /** Undefined until the core has spoken: until then, the order of the previous manager stands. */
  let allowed: { untilMs: number; longer?: LongerHold | undefined } | undefined
  let pingNodes = ''
  let last: RenewerState | undefined
  let expired: { readonly sinceMs: number; readonly toldAtMs: number } | undefined
  /** Lines that the renewer has not had yet. */
  let unsent = ''
  /** A question with such lines got no answer. A renewer that has taken over from another then has an order, but not those. */
  let mayLackLines = false
  let isOrderChanged = false
  let isResumed = false
  let isClosed = false
  let asking: Promise<unknown> = Promise.resolve()
  let waitingRenewal: Promise<unknown> | undefined
  let askedAtMs = clock.nowMs()
  let cancelLook = clock.after(lookEveryMs, lookNowAndThen)
  let cancelAgain = (): void => {}
  const renewer = openRenewer(why => {
    if (last !== undefined && failing.renewer === undefined) note(`tandem-lease ${why}; Tandem starts it again`)
    if (failing.renewer === undefined) void renew()
  })

  function lookNowAndThen(): void {
    if (clock.nowMs() - askedAtMs >= lookEveryMs / 2) void renew()
    cancelLook = clock.after(lookEveryMs, lookNowAndThen)
  }

  /** The next renewal of the core may come only after the timers of the kernel have run out. */
  function askAgainSoon(): void {
    cancelAgain()
    if (kept.size === 0 || isClosed) return
    const isEarly = (failing.renewer?.count ?? 0) < attempts
    cancelAgain = clock.after(isEarly ? askAgainMs.first : askAgainMs.later, () => failing.renewer && void renew())
  }

  function count(what: keyof typeof failing, failure: NoAnswer | undefined): NoAnswer | undefined {
    const [before, nowMs] = [failing[what], clock.nowMs()]
    failing[what] = undefined
    if (failure === undefined) return undefined
    const first = { why: failure.noAnswer, count: 0, sinceMs: nowMs }
    const since = before && nowMs - before.lastMs < 2 * brokenAfterMs ? before : first
    // On a busy host a program is late now and then. That must not hide the cause that lasts.
    const why = failure.ended === undefined ? failure.noAnswer : since.why
    failing[what] = { ...since, why, count: since.count + 1, lastMs: nowMs }
    if (since.count + 1 === attempts && !isClosed) note(`the lease was not renewed (${why}); trying again`)
    return { noAnswer: failure.noAnswer }
  }

  function learn(state: RenewerState): void {
    last = state
    if (state.silentAtMs > 0 && !isExact) expired = { sinceMs: state.silentAtMs, toldAtMs: clock.nowMs() }
    const names = new Set(state.ended)
    const ended = names.size === 0 ? [] : [...kept.values()].filter(one => names.has(nameOf(one)))
    for (const { key } of ended) {
      kept.delete(key)
      endedAtMs.set(key, state.endedAtMs || clock.nowMs())
    }
    if (ended.length > 0) listener.ended()
    if (state.silentAtMs === 0 || !isExact) return
    const silent = [...kept.values()].flatMap(one => (state.silentClasses.includes(one.class) ? one.key : []))
    listener.silent(silent, state.silentAtMs, state.reopenedAtMs)
  }

  /** A renewer that does not know these addresses goes on with the lease that the kernel shows, or else with `otherwiseMs`. */
  function handOver(state: RenewerState, unknown: readonly Kept[], otherwiseMs: number): void {
    const over = unknown.filter(
      one => (one.class === 'maintained' ? state.maintainedMs : state.untilMs) <= clock.nowMs(),
    )
    unsent = `${termsLine(timing, realtime)}pings ${pingNodes}\n`
    if (over.length > 0)
      unsent += state.isGuarded ? `end ${over.map(nameOf).join(' ')}\n` : `renew ${whole(otherwiseMs)} 0\n`
    isOrderChanged = true
  }

  function nextLines(): string {
    const order = isOrderChanged ? [...kept.values()].map(one => ` ${nameOf(one)} ${one.class}`) : undefined
    const lines = unsent + (allowed ? `renew ${whole(allowed.untilMs)} ${whole(allowed.longer?.untilMs)}\n` : '')
    unsent = ''
    isOrderChanged = false
    return `${lines}${order === undefined ? '' : `keep${order.join('')}\n`}look\n`
  }

  /** A new renewer obeys nothing before its terms, so that `handOver` can judge what it has found. */
  async function askNow(): Promise<RenewerState | NoAnswer> {
    askedAtMs = clock.nowMs()
    const hasLines = unsent !== ''
    const state = await renewer.ask(nextLines())
    count('renewer', 'noAnswer' in state ? state : undefined)
    if ('noAnswer' in state) {
      mayLackLines ||= hasLines
      isOrderChanged = true
      askAgainSoon()
      return state
    }
    if (!state.hasOrder || mayLackLines) {
      if (state.hasOrder) learn(state)
      mayLackLines = false
      handOver(state, [...kept.values()], last?.untilMs ?? 0)
      return askNow()
    }
    learn(state)
    return state
  }

  function ask(): Promise<RenewerState | NoAnswer> {
    const answer = asking.then(askNow)
    asking = answer
    return answer
  }

  /** Asks until the renewer has no more work of that kind. */
  async function askUntil(isDone: (state: RenewerState) => boolean): Promise<RenewerState | NoAnswer> {
    const limitMs = clock.nowMs() + settleLimitMs
    for (let waitMs = 1; ; waitMs = Math.min(2 * waitMs, 50)) {
      const state = await ask()
      if ('noAnswer' in state || isDone(state)) return state
      if (clock.nowMs() >= limitMs) return { noAnswer: 'tandem-lease waits for the kernel to change an address' }
      await pause(clock, waitMs)
    }
  }

  function answersUntilMs(key: string): number {
    const its = kept.get(key)?.class
    return (its && last?.[its === 'maintained' ? 'maintainedMs' : 'leasedMs']) ?? 0
  }

  function classes(coming: readonly string[] = []): ReadonlyMap<string, GateClass> {
    const all = new Map<string, GateClass>()
    if (!isExact) return all
    for (const { key, class: its } of kept.values())
      all.set(listener.inKernel(key), its === 'stopping' ? 'leased' : its)
    // An address whose lease has ended may still be on its interface.
    for (const key of [...endedAtMs.keys(), ...coming]) all.set(listener.inKernel(key), 'leased')
    return all
  }

  /** Writes the tables if they are not as the order needs them. Resolves to undefined if the renewer can then set their timers. */
  async function tendGate(first: RenewerState, isChanged: boolean): Promise<NoAnswer | undefined> {
    let state = first
    for (let left = attempts; ; left--) {
      const isWanted = isExact && kept.size > 0
      if (isWanted) gate.suspect(state)
      if (isChanged || gate.isSuspect() || failing.gate !== undefined) {
        const written = await gate.write(classes(), state.gateTrouble !== 'missing')
        if (typeof written === 'object') return count('gate', written)
        if (isWanted && (written || state.gateTrouble !== '')) {
          unsent += 'again\n'
          const next = await ask()
          if ('noAnswer' in next) return next
          state = next
          gate.suspect(state) // a later renewal would take the transaction of another program for this one
        }
      }
      if (!isWanted || state.gateTrouble === '') return count('gate', undefined)
      const why = state.gateTrouble === 'missing' ? 'another program keeps removing its tables' : state.gateTrouble
      if (left === 1 || isClosed) return count('gate', { noAnswer: why })
    }
  }

  async function sync(isChanged: boolean): Promise<NoAnswer | undefined> {
    if (!isResumed || isClosed) return { noAnswer: 'the lease of the addresses has not been taken up yet' }
    isOrderChanged ||= isChanged
    const state = await (isChanged ? askUntil(({ isRemoving }) => !isRemoving) : ask())
    return 'noAnswer' in state ? state : tendGate(state, isChanged)
  }

  function classOf(key: string): GateClass {
    return allowed?.longer?.covers(key) ? 'maintained' : 'leased'
  }

  function renew(): Promise<unknown> {
    waitingRenewal ??= asking.then(() => {
      waitingRenewal = undefined
      const changed = [...kept.values()].filter(
        one => allowed && one.class !== 'stopping' && one.class !== classOf(one.key),
      )
      for (const one of changed) kept.set(one.key, { ...one, class: classOf(one.key) })
      return sync(changed.length > 0)
    })
    return waitingRenewal
  }

  return {
    isExact,
    serve(its) {
      listener = its
    },
    async resume(present) {
      // `ip` rounds a lifetime up, and the renewer may take a while to start.
      const leftMs = 1_000 * (Math.min(...present.map(one => one.validSeconds)) - 1)
      // The peers allow for the kernel to end a lifetime late. The gate is punctual, so it can use that time.
      const marginMs = isExact && leftMs >= 0 ? leaseMarginMs(0) - lateEndMs(timing) : 0
      const lifetimeEndMs = clock.nowMs() + leftMs + marginMs
      const found = await renewer.ask('hello\n')
      if ('noAnswer' in found) return count('renewer', found)
      const [known, maintained, wanted] = [new Set(found.kept), new Set(found.maintained), new Set(present.map(nameOf))]
      kept.clear()
      for (const { key, index } of present)
        kept.set(key, { key, index, class: maintained.has(nameOf({ key, index })) ? 'maintained' : 'leased' })
      const unknown = [...kept.values()].filter(one => !known.has(nameOf(one)))
      handOver(found, unknown, lifetimeEndMs)
      unsent += `end ${found.kept.filter(name => !wanted.has(name)).join(' ')}\n`
      const state = await askUntil(({ isRemoving }) => !isRemoving)
      if ('noAnswer' in state) return state
      endedAtMs.clear() // such an address counts as stopped
      isResumed = true
      void tendGate(state, true)
      return undefined
    },
    allow(untilMs, longer) {
      allowed = { untilMs, longer }
    },
    usePingNodes(addresses) {
      if (addresses.join(' ') === pingNodes) return
      pingNodes = addresses.join(' ')
      unsent += `pings ${pingNodes}\n`
    },
    renew,
    look: async () => isResumed && ask(),
    lookIfOverdue: keys =>
      keys.some(key => kept.has(key) && answersUntilMs(key) <= clock.nowMs()) ? ask() : undefined,
    async prepare(keys) {
      if (isExact && isResumed && !keys.some(key => kept.has(key) || endedAtMs.has(key)))
        await gate.prepare(classes(keys), () => void sync(true))
    },
    async keep(addresses) {
      for (const { key, index } of addresses) {
        endedAtMs.delete(key)
        kept.set(key, { key, index, class: classOf(key) })
      }
      const failure = await sync(true)
      return failure ?? (addresses.every(({ key }) => kept.has(key)) ? undefined : { noAnswer: 'the lease has ended' })
    },
    async release(keys) {
      const leaving = keys.flatMap(key => kept.get(key) ?? [])
      if (leaving.length === 0) return undefined
      for (const one of leaving) kept.set(one.key, { ...one, class: 'stopping' })
      isOrderChanged = true
      const state = await askUntil(({ isRenewing }) => !isRenewing)
      // A renewer that does not run renews nothing, and the next one gets the present order.
      return 'noAnswer' in state && failing.renewer === undefined ? state : undefined
    },
    forget(keys) {
      const known = keys.filter(key => kept.delete(key) || endedAtMs.delete(key))
      if (known.length > 0) void sync(true)
    },
    knows: key => kept.has(key),
    hasEnded: key => endedAtMs.has(key),
    overSinceMs: key =>
      endedAtMs.get(key) ?? (expired && clock.nowMs() - expired.toldAtMs < expiryMs ? expired.sinceMs : undefined),
    answersUntilMs,
    whyBroken: () =>
      [failing.gate, failing.renewer].find(
        one => isExact && one && one.count >= attempts && one.lastMs - one.sinceMs >= brokenAfterMs,
      )?.why,
    memory: () => last && { lockedKiB: last.lockedKiB, whyUnlocked: last.whyUnlocked || undefined },
    close() {
      isClosed = true
      cancelLook()
      cancelAgain()
      gate.close()
      renewer.close()
    },
  }
}
