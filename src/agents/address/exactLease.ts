/** What the keeper does with the addresses on its interfaces when they have an exact lease: see gate.ts. */
import type { Interface } from '../../common/hostNetwork.ts'
import { leaseMarginMs } from '../../common/lease.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import type { Gate } from './gate.ts'
import { changeAndShow, deleteLine, replaceLine } from './ipBatch.ts'
import { type Held, isHere, type KeeperState, keepSecondaries, unguard, whereItIs } from './keeperState.ts'
import { findAnywhere } from './serviceAddress.ts'

const leasedHere = ({ held }: KeeperState): readonly Held[] =>
  [...held.values()].filter(one => isHere(one) && !one.placed.lasts)

/**
 * Gives the exact lease to addresses that have a longer one or none, and removes those whose lease has ended. Resolves to true if
 * there were such.
 */
export async function removeEnded(state: KeeperState, gate: Gate): Promise<boolean> {
  const here = leasedHere(state)
  const isNew = ({ placed: { address }, validUntilMs }: Held): boolean =>
    !gate.knows(address) && (validUntilMs === undefined || state.longLeased.has(address))
  const fresh = here.filter(isNew).map(({ placed }) => placed.address)
  if (fresh.length > 0 && gate.isAmple()) {
    gate.open(fresh)
    for (const address of fresh) state.longLeased.delete(address)
    await gate.sync()
  }
  const ended = here.filter(one => gate.isClosed(one.placed.address) || !(gate.knows(one.placed.address) || isNew(one)))
  if (ended.length === 0) return false
  for (const one of ended) {
    keepSecondaries(state, one.placed)
    state.held.set(one.placed.address, {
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
  [...held.values()].every(one => isHere(one) && gate.answersUntilMs(one.placed.address) > clock.nowMs())

/** The addresses on these interfaces that have a lifetime, and that the gate does not know yet. */
const unguarded = (gate: Gate, wanted: readonly ServiceAddress[], interfaces: readonly Interface[]) =>
  wanted
    .filter(({ address, lasts }) => !lasts && !gate.knows(address))
    .flatMap(one => findAnywhere(one, interfaces))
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
  const ended = wanted.filter(({ address }) => gate.isClosed(address) && !state.held.has(address))
  if (ended.length === 0) return failure ?? {}
  const shown = ended.flatMap(one => findAnywhere(one, before.interfaces)).filter(({ marked }) => marked)
  for (const one of shown) keepSecondaries(state, one)
  const after = await changeAndShow(state.ip, shown.map(deleteLine).join(''))
  if ('noAnswer' in after) return after
  state.remember(after.interfaces)
  unguard(
    state,
    ended.filter(one => findAnywhere(one, after.interfaces).length === 0).map(({ address }) => address),
  )
  return failure ?? {}
}

/** Whether an address still has a longer lifetime in place of the exact lease. A renewal changes that as soon as it can. */
export const hasLongerLease = (state: KeeperState, gate: Gate, wanted: readonly ServiceAddress[]): boolean =>
  unguarded(gate, wanted, [...state.interfaces.values()]).length > 0

/** Replaces the exact lease by a lifetime that is over at `goneByMs`, however late the kernel is. Nothing is renewed until `shorten`. */
export async function bridgeNow(state: KeeperState, gate: Gate, goneByMs: number): Promise<void> {
  const nowMs = state.clock.nowMs()
  const seconds = Math.floor((goneByMs - nowMs - leaseMarginMs(0)) / 1_125)
  const open = leasedHere(state).filter(({ placed }) => gate.answersUntilMs(placed.address) > nowMs)
  if (seconds < 1 || open.length === 0) return
  const after = await changeAndShow(state.ip, open.map(({ placed }) => replaceLine(placed, seconds)).join(''))
  if ('noAnswer' in after) return
  state.isBridged = true
  state.remember(after.interfaces)
  for (const one of open) {
    state.longLeased.add(one.placed.address)
    const shown = whereItIs(one, after.interfaces)
    if (shown) state.hold(one.wanted, one.placed, shown, one.footing)
  }
  gate.forget(open.map(({ placed }) => placed.address))
  await gate.sync()
}
