/**
 * The exact lease: carries out the rules of src/common/exactLease.ts, so that an address answers only as long as the core allows.
 * The keeper removes an address that is closed, and adds it again by the same rules as one that the kernel has removed.
 */
import {
  answersUntilMs,
  type GateEffect,
  type GateEvent,
  gateStep,
  isAmple,
  mayOpen,
  newGateState,
  whyBroken,
} from '../../common/exactLease.ts'
import { unscoped } from '../../common/hostNetwork.ts'
import type { Timing } from '../../common/types.ts'
import { type Clock, pause } from '../../system/clock.ts'
import { type LongLived, longerAnswerMs, type NoAnswer, usualAnswerMs } from '../../system/longLived.ts'
import type { LongerHold } from '../base/addresses.ts'
import { readRenewal, renewalLine } from './gateFrames.ts'
import { buildLine, errorIn, listLine, readTable, removalLine } from './gateRules.ts'

export interface GateOptions {
  readonly clock: Clock
  readonly timing: Timing
  /** The child process `nft -i`, with its complaints on standard output. */
  readonly nft: LongLived
  /** The child process of gateFrames.ts. */
  readonly renewer: LongLived
  note(text: string): void
}

interface GateKeeper {
  /** Called when a renewal finds that it has come too late for these open addresses. */
  silent(addresses: readonly string[], sinceMs: number): void
  /** The address with the real name of its interface, if it has a scope: rules know no alternative names. */
  inKernel(address: string): string
}

/** Only `sync`, `renew` and `adopt` talk to the kernel. See src/common/exactLease.ts for the functions without a comment. */
export interface Gate {
  allow(untilMs: number, longer?: LongerHold): void
  mayOpen(): boolean
  isAmple(): boolean
  /**
   * Writes the tables that `open` will need for these addresses, so that clients do not wait for that transaction. They change
   * nothing for an address that is not on this host, and are taken back if no `open` follows soon.
   */
  prepare(addresses: readonly string[]): Promise<unknown>
  open(addresses: readonly string[]): void
  /** The rules no longer apply to these addresses. With the last one, the tables are deleted. */
  forget(addresses: readonly string[]): void
  knows(address: string): boolean
  isClosed(address: string): boolean
  answersUntilMs(address: string): number
  /** Tells the kernel all changes, and renews the lease. Resolves to undefined if that has succeeded. */
  sync(): Promise<NoAnswer | undefined>
  /** Like `sync`, but does not wait for `nft`. */
  renew(): Promise<unknown>
  /** Continues the leases that an earlier manager gave these addresses, but for no longer than one lease. */
  adopt(present: readonly { readonly address: string; readonly validSeconds: number }[]): Promise<NoAnswer | undefined>
  serve(keeper: GateKeeper): void
  whyBroken(): string | undefined
  close(): void
}

/** `nft` prints nothing after a change. This command changes nothing and prints one line. */
const endLine = 'describe ip version\n'
const longestAnswerMs = 3_000
/** A planned move first stops the services of the group on the other node. */
const preparedForMs = 30_000

type BuildEffect = Extract<GateEffect, { type: 'build' }>

/** Asks a child with a time limit that grows while the child misses it. */
function patiently(child: LongLived, clock: Clock, isLast: (line: string) => boolean) {
  let withinMs = usualAnswerMs
  return async (text: string) => {
    const sentMs = clock.nowMs()
    const answer = await child.ask(text, isLast, { withinMs })
    if (!('noAnswer' in answer)) withinMs = clock.nowMs() - sentMs < usualAnswerMs / 4 ? usualAnswerMs : withinMs
    else if (answer.ended !== undefined) withinMs = Math.min(longerAnswerMs(withinMs), longestAnswerMs)
    return answer
  }
}

export function openGate({ clock, timing, nft, renewer, note }: GateOptions): Gate {
  const askNft = patiently(nft, clock, line => line.includes('payload expression'))
  const askRenewer = patiently(renewer, clock, line => line === '.')
  const waiters = new Set<{ isDone(): boolean; resolve(failure: NoAnswer | undefined): void }>()
  let state = newGateState(timing, Math.floor(Math.random() * 2 ** 30))
  let hasFormerTimers = false
  let keeper: GateKeeper = { silent: () => {}, inKernel: address => address }
  let isClosed = false
  /** The last transaction, if `prepare` has made it. */
  let prepared: { readonly line: string; readonly result: Promise<GateEvent>; cancel(): void } | undefined

  function feed(event: GateEvent): void {
    const [next, effects] = gateStep(state, event, clock.nowMs())
    state = next
    let failure: NoAnswer | undefined
    for (const effect of effects) {
      if (effect.type === 'build') void build(effect).then(feed)
      else if (effect.type === 'send') void send(effect).then(feed)
      else if (effect.type === 'gave-up') failure = { noAnswer: effect.why }
      else if (effect.type === 'silent') keeper.silent(effect.addresses, effect.sinceMs)
      else if (!isClosed) note(effect.text)
    }
    for (const waiter of waiters) {
      if (failure === undefined && !waiter.isDone()) continue
      waiters.delete(waiter)
      waiter.resolve(failure)
    }
  }

  function lineFor({ classes: wanted, versions }: BuildEffect): string {
    const classes = new Map([...wanted].map(([address, its]) => [keeper.inKernel(address), its]))
    hasFormerTimers &&= classes.size > 0
    const { lengthsMs } = state
    return classes.size > 0 ? buildLine({ classes, versions, lengthsMs, hasFormerTimers }) : removalLine
  }

  /** The renewal after each build shows whether the tables are still there, so an early one is as good as a new one. */
  function build(effect: BuildEffect): Promise<GateEvent> {
    const [line, early] = [lineFor(effect), prepared]
    prepared = undefined
    early?.cancel()
    return early?.line === line ? early.result : transact(line)
  }

  async function prepare(addresses: readonly string[]): Promise<unknown> {
    // A closed address must not answer early.
    if (addresses.length === 0 || addresses.some(address => state.classes.has(address))) return
    const [opened] = gateStep(state, { type: 'open', addresses }, clock.nowMs())
    const [, effects] = gateStep(opened, { type: 'sync' }, clock.nowMs())
    const effect = effects.find(one => one.type === 'build')
    if (effect === undefined || isClosed) return
    const result = build(effect)
    prepared = { line: lineFor(effect), result, cancel: clock.after(preparedForMs, () => feed({ type: 'rewrite' })) }
    return result
  }

  async function transact(line: string): Promise<GateEvent> {
    const asked = askNft(line + endLine)
    // A node that waits needs no renewer. It starts while `nft` works.
    if (line !== removalLine) clock.after(0, renewer.wake)
    const answer = await asked
    if ('noAnswer' in answer) return { type: 'failed', work: 'build', why: answer.noAnswer }
    const error = errorIn(answer.lines.join('\n'))
    return error === undefined ? { type: 'built' } : { type: 'failed', work: 'build', why: `nft: ${error}` }
  }

  async function send(frames: Extract<GateEffect, { type: 'send' }>): Promise<GateEvent> {
    if (frames.afterMs > 0) await pause(clock, frames.afterMs)
    const answer = await askRenewer(renewalLine(frames))
    const reading = 'noAnswer' in answer ? { why: answer.noAnswer } : readRenewal(answer.lines)
    return 'why' in reading ? { type: 'failed', work: 'renewal', why: reading.why } : { type: 'read', reading }
  }

  async function syncUntil(isDone: () => boolean): Promise<NoAnswer | undefined> {
    await Promise.resolve() // the changes of one round share a build
    return new Promise(resolve => {
      waiters.add({ isDone, resolve })
      feed({ type: 'sync' })
    })
  }

  const sync = (): Promise<NoAnswer | undefined> =>
    syncUntil(() => state.built?.version === state.version && state.renewal === undefined)

  return {
    allow: (untilMs, longer) => feed({ type: 'allow', untilMs, longer }),
    mayOpen: () => mayOpen(state, clock.nowMs()),
    isAmple: () => isAmple(state, clock.nowMs()),
    prepare,
    open: addresses => feed({ type: 'open', addresses }),
    forget: addresses => feed({ type: 'forget', addresses }),
    knows: address => state.classes.has(address),
    isClosed: address => state.classes.get(address) === 'closed',
    answersUntilMs: address => answersUntilMs(state, address),
    sync,
    renew: () => syncUntil(() => state.renewal === undefined),
    async adopt(present) {
      const sentMs = clock.nowMs()
      const answer = await askNft(listLine + endLine)
      if ('noAnswer' in answer) {
        feed({ type: 'failed', work: 'listing', why: answer.noAnswer })
        return { noAnswer: answer.noAnswer }
      }
      const table = readTable(answer.lines.join('\n'))
      hasFormerTimers ||= table.hasFormerTimers
      const classIn = (address: string) => table.classes.get(address) ?? table.classes.get(unscoped(address))
      const endOf = ({ address, validSeconds }: (typeof present)[number]): number => {
        const its = table.leftMs('guard') > 0 ? classIn(keeper.inKernel(address)) : undefined
        const leftMs = its === undefined ? 1_000 * validSeconds : its === 'closed' ? 0 : table.leftMs('lease')
        return leftMs > 0 ? sentMs + leftMs : Number.NEGATIVE_INFINITY
      }
      feed({ type: 'adopt', endsMs: new Map(present.map(one => [one.address, endOf(one)])) })
      return sync()
    },
    serve(its) {
      keeper = its
    },
    whyBroken: () => whyBroken(state),
    close() {
      isClosed = true
      prepared?.cancel()
      nft.close()
      renewer.close()
    },
  }
}
