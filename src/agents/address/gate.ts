/**
 * The exact lease: keeps the nftables tables of gateRules.ts up to date, so that an address answers only as long as the core allows.
 *
 * An address whose lease has ended stays closed, even if the core allows a new lease: another node may have taken it meanwhile. The
 * keeper removes such an address, and adds it again by the same rules as one that the kernel has removed.
 */
import { leaseMarginMs, leaseMs, leaseSeconds, renewEveryMs } from '../../common/lease.ts'
import type { Timing } from '../../common/types.ts'
import type { Clock } from '../../system/clock.ts'
import { type LongLived, longerAnswerMs, type NoAnswer, usualAnswerMs } from '../../system/longLived.ts'
import type { LongerHold } from '../base/addresses.ts'
import {
  buildLine,
  errorIn,
  type GateClass,
  listLine,
  readTable,
  removalLine,
  renewalLine,
  type Ticket,
  ticketLine,
} from './gateRules.ts'

export interface GateOptions {
  readonly clock: Clock
  readonly timing: Timing
  /** The child process `nft -i`, with its complaints on standard output. */
  readonly nft: LongLived
  note(text: string): void
}

/** Only `sync` and `adopt` talk to the kernel. */
export interface Gate {
  /** Extends the lease of the open addresses, or closes them if it has ended. A running lease is never cut. */
  allow(untilMs: number, longer?: LongerHold): void
  /** Whether enough of the lease is left to open an address. */
  mayOpen(): boolean
  /** Whether the lease is being renewed as usual, so that an address can do without a longer lifetime. */
  isAmple(): boolean
  open(addresses: readonly string[]): void
  /** The rules no longer apply to these addresses. With the last one, the tables are deleted. */
  forget(addresses: readonly string[]): void
  knows(address: string): boolean
  isClosed(address: string): boolean
  /** Until when the address surely answers, by the last renewal that the kernel has confirmed. */
  answersUntilMs(address: string): number
  /** Tells the kernel all changes, and renews the lease. Resolves to undefined if that has succeeded. */
  sync(): Promise<NoAnswer | undefined>
  /** Continues the leases that an earlier manager gave these addresses, but for no longer than one lease. */
  adopt(present: readonly { readonly address: string; readonly validSeconds: number }[]): Promise<NoAnswer | undefined>
  /** Why `nft` has been failing for seconds; undefined if it works. */
  whyBroken(): string | undefined
  close(): void
}

/** A renewal may reach the kernel this late. That time is taken off the lease. */
const usualDelayMs = 70
/** The rules are written again this often, because a renewal would not notice that a chain was flushed. */
const rebuildEveryMs = 10_000
/** How often one `sync` tries. The first failure is normal after a reload of the firewall. */
const attempts = 3
const brokenAfterMs = 3_000

/** `nft` prints nothing after a change. This command changes nothing and prints one line. */
const endLine = 'describe ip version\n'
const isEnd = (line: string): boolean => line.includes('payload expression')

/** A table or a ticket is not there. */
const isMissing = (why: string): boolean => why.includes('No such file')

const never = Number.NEGATIVE_INFINITY

interface Ends {
  readonly lease: number
  readonly longer: number
}

const endOf = ({ lease, longer }: Ends, its: GateClass | undefined): number =>
  its === 'leased' ? lease : its === 'maintained' ? Math.max(lease, longer) : never

export function openGate({ clock, timing, nft, note }: GateOptions): Gate {
  const seconds = leaseSeconds(timing)
  /** How long an address can stay on its interface after the end of its lease. */
  const lingersMs = 1_000 * seconds + leaseMarginMs(seconds)
  const classes = new Map<string, GateClass>()
  let allowed: Ends = { lease: never, longer: never }
  let confirmed = allowed
  /** When the kernel got the present `classes`. */
  let builtAtMs = never
  let isRenewalDue = false
  /** The kernel has added the ticket at some time between the command and its answer, so it expires within this span. */
  let ticket: { readonly id: number; readonly fromMs: number; readonly byMs: number } | undefined
  let lastId = Math.floor(Math.random() * 2 ** 30)
  /** How long the last two commands with a ticket took. One slow command says little about the next. */
  let tookMs = [0, 0]
  let withinMs = usualAnswerMs
  /** The failures since the last success. */
  let failing: { readonly sinceMs: number; readonly lastMs: number; readonly why: string } | undefined
  let isFailureTold = false
  let running: Promise<NoAnswer | undefined> | undefined

  function classify(address: string, its: GateClass | undefined): void {
    if (classes.get(address) === its) return
    if (its === undefined) classes.delete(address)
    else classes.set(address, its)
    builtAtMs = never
  }

  async function ask(line: string): Promise<{ readonly text: string } | NoAnswer> {
    const sentMs = clock.nowMs()
    const answer = await nft.ask(line + endLine, isEnd, { withinMs })
    if ('noAnswer' in answer) {
      if (answer.ended !== undefined) withinMs = Math.min(longerAnswerMs(withinMs), brokenAfterMs)
      return { noAnswer: answer.noAnswer }
    }
    if (clock.nowMs() - sentMs < usualAnswerMs / 4) withinMs = usualAnswerMs
    return { text: answer.lines.join('\n') }
  }

  /** Resolves to the reason of a failure. */
  async function change(line: string): Promise<string | undefined> {
    const answer = await ask(line)
    if ('noAnswer' in answer) return answer.noAnswer
    const error = errorIn(answer.text)
    return error === undefined ? undefined : `nft: ${error}`
  }

  async function changeWithTicket(lastsMs: number, line: (next: Ticket) => string): Promise<string | undefined> {
    const id = ++lastId
    const sentMs = clock.nowMs()
    const why = await change(line({ id, lastsMs }))
    tookMs = [tookMs[1]!, clock.nowMs() - sentMs]
    ticket = why === undefined ? { id, fromMs: sentMs + lastsMs, byMs: clock.nowMs() + lastsMs } : undefined
    return why
  }

  /** Each renewal leaves a ticket that expires soon after the next renewal is due. Only a renewal at another time needs a new one. */
  async function renew(): Promise<string | undefined> {
    const tripMs = Math.min(...tookMs)
    const delayMs = Math.min(usualDelayMs + 2 * tripMs, leaseMs(timing) / 2)
    const fits = ticket && ticket.fromMs - clock.nowMs() > 2 * tripMs && ticket.byMs - clock.nowMs() < 1.5 * delayMs
    const failure = fits ? undefined : await changeWithTicket(delayMs, ticketLine)
    if (failure !== undefined || builtAtMs === never) return failure
    isRenewalDue = false
    const { id, fromMs, byMs } = ticket!
    const sentMs = clock.nowMs()
    const left = { lease: allowed.lease - byMs, longer: allowed.longer - byMs }
    const guard = Math.max(allowed.lease, allowed.longer, sentMs) - sentMs + lingersMs
    const lastsMs = renewEveryMs(timing) + usualDelayMs
    const why = await changeWithTicket(lastsMs, next => renewalLine({ ...left, guard }, id, next))
    if (why === undefined) confirmed = { lease: sentMs + left.lease, longer: sentMs + left.longer }
    else if (isMissing(why) && clock.nowMs() < fromMs)
      note('another program has removed the nftables tables of the exact lease; Tandem makes them again')
    return why
  }

  function build(): Promise<string | undefined> {
    builtAtMs = clock.nowMs()
    if (classes.size > 0) return change(buildLine(classes))
    ticket = undefined
    confirmed = { lease: never, longer: never }
    return change(removalLine)
  }

  async function work(): Promise<NoAnswer | undefined> {
    for (let failures = 0; ; ) {
      const isBuildDue = classes.size > 0 ? clock.nowMs() - builtAtMs >= rebuildEveryMs : builtAtMs === never
      const mayRenew = isRenewalDue && [...classes.values()].some(its => endOf(allowed, its) > clock.nowMs())
      if (!isBuildDue && !mayRenew) return succeeded()
      const why = await (isBuildDue ? build() : renew())
      if (why === undefined) continue
      // A renewal that misses its ticket shows a slow host, and that is no reason to give up the lease.
      if (isBuildDue || !isMissing(why)) countFailure(why)
      else failing = undefined
      failures += 1
      builtAtMs = never
      isRenewalDue = true
      if (failures < attempts) continue
      running = undefined
      return failed(why)
    }
  }

  function succeeded(): undefined {
    running = undefined
    failing = undefined
    isFailureTold = false
  }

  function countFailure(why: string): void {
    failing = { sinceMs: clock.nowMs(), why, ...failing, lastMs: clock.nowMs() }
  }

  function failed(why: string): NoAnswer {
    if (!isFailureTold) note(`the exact lease was not renewed (${why}); trying again`)
    isFailureTold = true
    return { noAnswer: why }
  }

  function sync(): Promise<NoAnswer | undefined> {
    isRenewalDue = true
    running ??= Promise.resolve().then(work)
    return running
  }

  return {
    allow(untilMs, longer) {
      const nowMs = clock.nowMs()
      for (const [address, its] of classes) {
        const hasEnded = endOf(allowed, its) <= nowMs
        classify(address, hasEnded ? 'closed' : longer?.covers(address) ? 'maintained' : 'leased')
      }
      const capped = (ms: number): number => Math.min(ms, nowMs + leaseMs(timing))
      allowed = { lease: Math.max(allowed.lease, capped(untilMs)), longer: capped(longer?.untilMs ?? never) }
    },
    mayOpen: () => allowed.lease - clock.nowMs() > 2 * usualDelayMs,
    isAmple: () => allowed.lease - clock.nowMs() > 0.6 * leaseMs(timing),
    open(addresses) {
      for (const address of addresses) if (classes.get(address) !== 'maintained') classify(address, 'leased')
    },
    forget(addresses) {
      for (const address of addresses) classify(address, undefined)
    },
    knows: address => classes.has(address),
    isClosed: address => classes.get(address) === 'closed',
    answersUntilMs: address => endOf(confirmed, classes.get(address)),
    sync,
    async adopt(present) {
      const sentMs = clock.nowMs()
      const answer = await ask(listLine)
      if ('noAnswer' in answer) {
        countFailure(answer.noAnswer)
        return failed(answer.noAnswer)
      }
      const table = readTable(answer.text)
      const leftOf = ({ address, validSeconds }: (typeof present)[number]): number => {
        const its = table.leftMs('guard') > 0 ? table.classes.get(address) : undefined
        return its === undefined ? 1_000 * validSeconds : its === 'closed' ? 0 : table.leftMs('lease')
      }
      const left = present.map(leftOf)
      for (const [at, { address }] of present.entries()) classify(address, left[at]! > 0 ? 'leased' : 'closed')
      const lease = sentMs + Math.min(leaseMs(timing), ...left.filter(ms => ms > 0))
      if (left.some(ms => ms > 0)) allowed = { ...allowed, lease: Math.max(allowed.lease, lease) }
      return sync()
    },
    whyBroken: () => (failing && failing.lastMs - failing.sinceMs >= brokenAfterMs ? failing.why : undefined),
    close: nft.close,
  }
}
