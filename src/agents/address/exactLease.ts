/** What the keeper does with the addresses on its interfaces when they have an exact lease: see gate.ts. */
import type { Interface } from '../../common/hostNetwork.ts'
import { leaseMarginMs } from '../../common/lease.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import type { Gate } from './gate.ts'
import { changeAndShow, deleteLine, replaceLine } from './ipBatch.ts'
import { type Held, isHere, type KeeperState, keepSecondaries, unguard } from './keeperState.ts'
import { findAnywhere } from './serviceAddress.ts'

const leasedHere = ({ held }: KeeperState): readonly Held[] =>
  [...held.values()].filter(one => isHere(one) && !one.placed.lasts)

/** Gives the lease to addresses that have none yet, and removes those whose lease has ended. Resolves to true if there were such. */
export async function removeEnded(state: KeeperState, gate: Gate): Promise<boolean> {
  const here = leasedHere(state)
  const isNew = ({ placed, validUntilMs }: Held): boolean => validUntilMs === undefined && !gate.knows(placed.address)
  const fresh = here.filter(isNew).map(({ placed }) => placed.address)
  if (fresh.length > 0 && gate.mayOpen()) {
    gate.open(fresh)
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

/** Continues the leases of an earlier manager. Removes the addresses whose lease has ended, so that they count as stopped. */
export async function adoptLeases(
  state: KeeperState,
  gate: Gate,
  wanted: readonly ServiceAddress[],
  interfaces: readonly Interface[],
): Promise<{ readonly interfaces: readonly Interface[] } | NoAnswer> {
  const present = wanted
    .filter(({ lasts }) => !lasts)
    .flatMap(one => findAnywhere(one, interfaces))
    .flatMap(one => (one.marked && one.validSeconds !== undefined ? { ...one, validSeconds: one.validSeconds } : []))
  const failure = await gate.adopt(present)
  if (failure !== undefined) return failure
  const ended = present.filter(({ address }) => gate.isClosed(address))
  if (ended.length === 0) return { interfaces }
  for (const one of ended) keepSecondaries(state, one)
  const after = await changeAndShow(state.ip, ended.map(deleteLine).join(''))
  if ('noAnswer' in after) return after
  unguard(
    state,
    ended
      .filter(({ address }) => findAnywhere({ address }, after.interfaces).length === 0)
      .map(({ address }) => address),
  )
  return after
}

/** Replaces the exact lease by a lifetime that is over at `goneByMs`, however late the kernel is. Nothing is renewed afterwards. */
export async function bridgeNow(state: KeeperState, gate: Gate, goneByMs: number): Promise<void> {
  const nowMs = state.clock.nowMs()
  const seconds = Math.floor((goneByMs - nowMs - leaseMarginMs(0)) / 1_125)
  const open = leasedHere(state).filter(({ placed }) => gate.answersUntilMs(placed.address) > nowMs)
  if (seconds < 1 || open.length === 0) return
  const after = await changeAndShow(state.ip, open.map(({ placed }) => replaceLine(placed, seconds)).join(''))
  if ('noAnswer' in after) return
  state.isBridged = true
  gate.forget(open.map(({ placed }) => placed.address))
  await gate.sync()
}
