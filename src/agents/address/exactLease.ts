/** What the keeper does with the addresses on its interfaces when they have an exact lease: see gate.ts. */
import { spanText } from '../../common/duration.ts'
import { type Interface, scoped } from '../../common/hostNetwork.ts'
import { leaseMarginMs } from '../../common/lease.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import type { Gate } from './gate.ts'
import { changeAndShow, deleteLine, replaceLine } from './ipBatch.ts'
import { type Held, isHere, type KeeperState, keepSecondaries, syncQueued, unguard, whereItIs } from './keeperState.ts'
import { findAnywhere } from './serviceAddress.ts'

const leasedHere = ({ held }: KeeperState): readonly Held[] =>
  [...held.values()].filter(one => isHere(one) && !one.placed.lasts)

/**
 * Gives the exact lease to addresses that have a longer one or none, and removes those whose lease has ended. Resolves to true if
 * there were such.
 */
export async function removeEnded(state: KeeperState, gate: Gate): Promise<boolean> {
  const here = leasedHere(state)
  const isNew = ({ placed: { key }, validUntilMs }: Held): boolean =>
    !gate.knows(key) && (validUntilMs === undefined || state.longLeased.has(key))
  const fresh = here.filter(isNew).map(({ placed }) => placed.key)
  if (fresh.length > 0 && gate.isAmple()) {
    gate.open(fresh)
    for (const address of fresh) state.longLeased.delete(address)
    await syncQueued(state, gate)
  }
  const ended = here.filter(one => gate.isClosed(one.placed.key) || !(gate.knows(one.placed.key) || isNew(one)))
  if (ended.length === 0) return false
  for (const one of ended) {
    keepSecondaries(state, one.placed)
    state.held.set(one.placed.key, {
      ...one,
      validUntilMs: Math.min(one.validUntilMs ?? Number.POSITIVE_INFINITY, state.clock.nowMs()),
    })
  }
  await changeAndShow(state.ip, ended.map(({ placed }) => deleteLine(placed)).join(''))
  return true
}

/** The lifetime is longer than the exact lease. While all is well, every second renewal is enough for it, which saves processor time. */
export const isLifetimeFresh = (
  { held, clock, renewedAtMs, leaseSeconds, unconfirmed }: KeeperState,
  gate: Gate,
): boolean =>
  !unconfirmed &&
  clock.nowMs() - renewedAtMs < (1_000 * leaseSeconds) / 3 &&
  [...held.values()].every(one => isHere(one) && gate.answersUntilMs(one.placed.key) > clock.nowMs())

/** The addresses on these interfaces that have a lifetime, and that the gate does not know yet. */
const unguarded = (gate: Gate, wanted: readonly ServiceAddress[], interfaces: readonly Interface[]) =>
  wanted
    .filter(one => !one.lasts && !gate.knows(scoped(one)))
    .flatMap(one => findAnywhere(one, interfaces).map(shown => ({ ...shown, address: scoped(one) })))
    .flatMap(one => (one.marked && one.validSeconds !== undefined ? { ...one, validSeconds: one.validSeconds } : []))

/**
 * Continues the leases of an earlier manager. Removes the addresses whose lease has ended, so that they count as stopped.
 *
 * @param mostSeconds addresses with a longer lifetime are left as they are.
 */
export async function adoptLeases(
  state: KeeperState,
  gate: Gate,
  wanted: readonly ServiceAddress[],
  mostSeconds = Number.POSITIVE_INFINITY,
): Promise<object | NoAnswer> {
  const before = await changeAndShow(state.ip, '')
  if ('noAnswer' in before) return before
  const present = unguarded(gate, wanted, state.remember(before.interfaces))
  for (const { address, validSeconds } of present) if (validSeconds > mostSeconds) state.longLeased.add(address)
  const failure = await gate.adopt(present.filter(({ validSeconds }) => validSeconds <= mostSeconds))
  const ended = wanted.filter(one => gate.isClosed(scoped(one)) && !state.held.has(scoped(one)))
  if (ended.length === 0) return failure ?? {}
  const shown = ended.flatMap(one => findAnywhere(one, before.interfaces)).filter(({ marked }) => marked)
  for (const one of shown) keepSecondaries(state, one)
  const after = await changeAndShow(state.ip, shown.map(deleteLine).join(''))
  if ('noAnswer' in after) return after
  state.remember(after.interfaces)
  unguard(state, ended.filter(one => findAnywhere(one, after.interfaces).length === 0).map(scoped))
  return failure ?? {}
}

/** Whether an address still has a longer lifetime in place of the exact lease. A renewal changes that as soon as it can. */
export const hasLongerLease = (state: KeeperState, gate: Gate, wanted: readonly ServiceAddress[]): boolean =>
  unguarded(gate, wanted, [...state.interfaces.values()]).length > 0

/** Replaces the exact lease by a lifetime that is over at `goneByMs`, however late the kernel is. Nothing is renewed until `shorten`. */
export async function bridgeNow(state: KeeperState, gate: Gate, goneByMs: number): Promise<void> {
  const nowMs = state.clock.nowMs()
  const seconds = Math.floor((goneByMs - nowMs - leaseMarginMs(0)) / 1_125)
  const open = leasedHere(state).filter(({ placed }) => gate.answersUntilMs(placed.key) > nowMs)
  if (seconds >= 1 && open.length > 0) await release(state, gate, open, seconds)
}

/** Takes all leases away from the addresses that this node may still have, and removes the others. */
export async function keepWithoutLease(state: KeeperState, gate: Gate): Promise<void> {
  gate.allow(Number.NEGATIVE_INFINITY) // closes those whose lease has ended
  await removeEnded(state, gate)
  await release(
    state,
    gate,
    leasedHere(state).filter(one => (one.validUntilMs ?? Number.POSITIVE_INFINITY) > state.clock.nowMs()),
    undefined,
  )
}

/** Gives the addresses this lifetime, and only then takes them out of the tables. */
async function release(state: KeeperState, gate: Gate, open: readonly Held[], seconds: number | undefined) {
  const after = await changeAndShow(state.ip, open.map(({ placed }) => replaceLine(placed, seconds)).join(''))
  if ('noAnswer' in after) return
  state.isBridged = true
  state.remember(after.interfaces)
  for (const one of open) {
    state.longLeased.add(one.placed.key)
    const shown = whereItIs(one, after.interfaces)
    if (shown) state.hold(one.wanted, one.placed, shown, one.footing)
  }
  gate.forget(open.map(({ placed }) => placed.key))
  await gate.sync()
}

/** A renewal was too late for the kernel, but not for the core. The addresses answer again by themselves, but the lapse counts. */
export function reportSilent(state: KeeperState, addresses: readonly string[], sinceMs: number): void {
  const { held, clock, report } = state
  const silent = addresses.flatMap(address => held.get(address) ?? []).filter(isHere)
  for (const one of silent) {
    const { key, address, device } = one.placed
    const text = `${address} has stopped answering on ${device}, because Tandem did not renew its lease in time`
    held.set(key, { ...one, gone: text })
    report({ type: 'expired', address: key, device, text })
  }
  for (const one of silent) {
    const { key, address, device } = one.placed
    held.set(key, one)
    const text = `${address} is back on ${device}, after ${spanText(clock.nowMs() - sinceMs)}`
    report({ type: 'restored', address: key, device, text })
  }
}
