/** Finds the service addresses that are missing or have no lease, and repairs that if this node may have them. */

import { fineSpan, seconds } from '../../common/duration.ts'
import { type Interface, interfaceNamed } from '../../common/hostNetwork.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import { addNow } from './addRemove.ts'
import { hostAddresses, newPlaceOf } from './footing.ts'
import { changeAndShow, deleteLine } from './ipBatch.ts'
import {
  type Held,
  hasLeaseLifetime,
  isHere,
  type KeeperState,
  keepSecondaries,
  unguard,
  whereItIs,
  write,
} from './keeperState.ts'
import { findAnywhere, otherInterfaceText, type PlacedAddress } from './serviceAddress.ts'
import { restoreRoutes } from './sourcedRoutes.ts'

/** Whether the address was found here without a lease, or with one that the renewer does not know. */
const lacksLease = ({ lease, leaseSeconds }: KeeperState, { placed: { key, lasts }, hasLifetime }: Held): boolean =>
  lease !== undefined && leaseSeconds > 0 && !lasts && !(hasLifetime && lease.knows(key))

export const needsRepair = (state: KeeperState): boolean =>
  [...state.held.values()].some(
    one =>
      state.unconfirmed || !isHere(one) || lacksLease(state, one) || !state.interfaces.get(one.placed.device)?.carrier,
  )

export async function repairNow(state: KeeperState): Promise<void> {
  await checkNow(state, state.held.keys())
  if (state.ip.hasMissed()) return
  const bare = [...state.held.values()].filter(
    one => isHere(one) && lacksLease(state, one) && !state.lease?.hasEnded(one.placed.key),
  )
  if (bare.length === 0) return
  const after = await write(
    state,
    bare.map(({ placed }) => placed),
    true,
  )
  if ('noAnswer' in after) state.unconfirmed = true
  if (!('interfaces' in after)) return
  for (const one of bare) {
    const shown = whereItIs(one, after.interfaces)
    if (shown) state.hold(one.wanted, one.placed, shown, one.footing)
  }
}

/** Checks that these service addresses are still on their interfaces, and adds missing ones again if this node may have them. */
export async function checkNow(state: KeeperState, addresses: Iterable<string>): Promise<void> {
  const suspected = [...addresses].flatMap(address => state.held.get(address) ?? [])
  if (suspected.length === 0) return
  // The renewer removes these too, but a late `ip` may have added one again.
  const ended = suspected.filter(({ placed }) => state.lease?.hasEnded(placed.key))
  const looked = await changeAndShow(state.ip, ended.map(({ placed }) => deleteLine(placed)).join(''))
  if ('noAnswer' in looked) {
    state.unconfirmed = true
    return state.note(`cannot check whether the service addresses are still on this node: ${looked.noAnswer}`)
  }
  if (suspected.length === state.held.size) state.unconfirmed = false
  state.remember(looked.interfaces)
  // Only the renewer knows whether the lease was the cause.
  if (suspected.some(one => isHere(one) && !whereItIs(one, looked.interfaces))) await state.lease?.look()
  const gone = suspected.filter(one => {
    const shown = whereItIs(one, looked.interfaces)
    if (shown) state.hold(one.wanted, one.placed, shown, one.footing)
    else reportGone(state, one, looked.interfaces)
    return !shown
  })
  const nowhere = gone.filter(({ placed }) => findAnywhere(placed, looked.interfaces).length === 0)
  unguard(
    state,
    nowhere.map(({ placed }) => placed.key),
  )
  // When an interface is configured anew, its routes are not ours to bring back.
  await restoreRoutes(state, source =>
    nowhere.some(({ placed }) => placed.address === source && state.held.get(placed.key)?.hasExpired),
  )
  const mayRestore = ({ placed: { key } }: Held): boolean => state.mayRestore(key, state.held.get(key)?.hasExpired)
  const ready = gone.filter(one => mayRestore(one) && !waits(state, one, looked.interfaces))
  for (const leased of [true, false])
    await restore(
      state,
      ready.filter(one => state.isLeased(one) === leased),
      leased,
    )
}

/** How long a missing service address lets the host's own address come back first, as it does after `ifdown` and `ifup`. */
const hostFirstMs = 2_000

/** Whether it is too early to add a missing address again. See networkManager.ts for the harm that it could do. */
function waits(state: KeeperState, one: Held, interfaces: readonly Interface[]): boolean {
  const { placed, footing } = one
  const { key, address, family, device } = placed
  const link = interfaceNamed(device, interfaces)
  if (link === undefined || link.portOf !== undefined) return false
  if (newPlaceOf(one, { interfaces, routes: [], isService: state.isService(interfaces) })) return false
  if (!link.carrier) {
    state.waitingSinceMs.delete(key)
    reportLost(state, placed, `${address} is added again when ${device} has carrier`)
    return true
  }
  if (!footing.isHosted || hostAddresses(link, family, state.isService(interfaces)).length > 0) return false
  const sinceMs = state.waitingSinceMs.get(key) ?? state.clock.nowMs()
  state.waitingSinceMs.set(key, sinceMs)
  if (state.clock.nowMs() - sinceMs < hostFirstMs) return true
  if (!state.isManaged(link)) return false
  reportLost(
    state,
    placed,
    `${address} is added again when NetworkManager has given ${device} its address; to see why it has not, type: nmcli device`,
  )
  return true
}

/**
 * Called when a killed `ip` process has ended. It may have added its addresses late, with a lifetime that is too long by now. The
 * renewer ends those that this node has in time; the others are removed.
 */
export async function correctLateOrder(
  state: KeeperState,
  placed: readonly PlacedAddress[],
): Promise<object | NoAnswer> {
  const looked = await changeAndShow(state.ip, '')
  if ('noAnswer' in looked) return looked
  const overdue = placed
    .flatMap(one => findAnywhere(one, looked.interfaces).map(shown => ({ ...shown, key: one.key })))
    .filter(hasLeaseLifetime)
    // `ip` rounds the lifetime up to whole seconds.
    .filter(({ validSeconds, key }) => validSeconds - 1 > (state.leaseSecondsNow(key) ?? 0))
  const lost = overdue.filter(({ key }) => !isHere(state.held.get(key)) || !state.lease?.knows(key))
  for (const one of lost) keepSecondaries(state, one)
  if (lost.length > 0) await changeAndShow(state.ip, lost.map(deleteLine).join(''))
  return state.ip.hasMissed() ? { noAnswer: 'ip did not answer' } : {}
}

function reportGone({ held, clock, lease, report }: KeeperState, one: Held, interfaces: readonly Interface[]): void {
  const { key, address, device } = one.placed
  const overSinceMs = lease?.overSinceMs(key)
  const expired = overSinceMs !== undefined
  const elsewhere = findAnywhere(one.placed, interfaces)[0]
  const what = lease?.isExact
    ? `${address} has stopped answering on ${device}`
    : `the kernel removed ${address} from ${device}`
  const text = elsewhere
    ? otherInterfaceText(address, elsewhere.device, device)
    : expired
      ? `${what}, because Tandem did not renew its lease in time`
      : `${address} was removed from ${device} by another program`
  const nowMs = clock.nowMs()
  // An expired address has been missing since it expired. That can be long before now if the manager was hanging.
  const goneSinceMs = one.goneSinceMs ?? (expired ? Math.min(overSinceMs, nowMs) : nowMs)
  const hasExpired = !elsewhere && (isHere(one) ? expired : one.hasExpired)
  held.set(key, { ...one, gone: text, goneSinceMs, hasExpired })
  if (!isHere(one)) return
  const ago = nowMs - goneSinceMs < 1_000 ? '' : ` (${seconds(nowMs - goneSinceMs)} ago)`
  report({ type: expired && !elsewhere ? 'expired' : 'taken-away', address: key, device, text: `${text}${ago}` })
}

async function restore(state: KeeperState, gone: readonly Held[], leased: boolean): Promise<void> {
  if (gone.length === 0 || (leased && (state.leaseSecondsNow() ?? 0) < 1)) return
  const outcome = await addNow(
    state,
    gone.map(({ wanted }) => wanted),
    leased,
  )
  if ('noAnswer' in outcome) state.unconfirmed = true
  else if (!outcome.ok) for (const { placed } of gone) reportLost(state, placed, outcome.why)
}

function reportLost(state: KeeperState, { key, device }: PlacedAddress, why: string): void {
  const now = state.held.get(key)
  if (now === undefined || isHere(now) || why === now.lost) return
  state.held.set(key, { ...now, lost: why })
  state.report({ type: 'lost', address: key, device, text: why })
  state.onHandicap(key)
}

/** A renewal was too late for the kernel, but not for the lease. The addresses answer again by themselves, but the lapse counts. */
export function reportSilent(state: KeeperState, addresses: readonly string[], sinceMs: number, untilMs: number): void {
  const { held, report } = state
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
    const text = `${address} is back on ${device}, after ${fineSpan(untilMs - sinceMs)}`
    report({ type: 'restored', address: key, device, text })
  }
}
