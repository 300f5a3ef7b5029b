import { spanText } from '../../common/duration.ts'
import { type Interface, interfaceNamed } from '../../common/hostNetwork.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import { addNow } from './addRemove.ts'
import { removeEnded } from './exactLease.ts'
import { hostAddresses } from './footing.ts'
import { changeAndShow, changeAndShowOnly, deleteLine, replaceLine } from './ipBatch.ts'
import { type Held, isHere, type KeeperState, keepSecondaries, order, unguard, whereItIs } from './keeperState.ts'
import { findAnywhere, otherInterfaceText, type PlacedAddress } from './serviceAddress.ts'

/** The longest time limit for `ip` in a renewal, and in the checks that delay one. It leaves time for another attempt within a lease. */
export const renewalLimitMs = ({ leaseSeconds }: KeeperState): number =>
  leaseSeconds === 0 ? Number.POSITIVE_INFINITY : leaseSeconds * 500

/** Extends the lifetime of this node's service addresses in the kernel, but not beyond the deadline set with `allowUntil`. */
export async function renewNow(state: KeeperState): Promise<void> {
  const { clock, held, interfaces, leaseSeconds } = state
  if (held.size === 0 || leaseSeconds === 0 || state.isBridged) return
  if (state.gate && (await removeEnded(state, state.gate))) state.unconfirmed = true
  const nowMs = clock.nowMs()
  const perhapsGone = [...held.values()].some(
    one => !isHere(one) || (one.validUntilMs ?? nowMs) < nowMs || !interfaces.get(one.placed.device)?.carrier,
  )
  // Look for missing addresses first. The renewal command would silently add them again, even where that is not allowed.
  if (state.unconfirmed || perhapsGone) await checkNow(state, held.keys())
  if (state.ip.hasMissed()) return
  const here = [...held.values()].filter(one => isHere(one) && mayRenew(state, one))
  if (here.length === 0) return
  const placed = here.map(one => one.placed)
  const answer = await order(state, placed, true, (ip, lateMs) => {
    const lines = placed.map(one => replaceLine(one, Math.max(1, state.leaseSecondsNow(one.key, lateMs) ?? 0)))
    return changeAndShowOnly(
      ip,
      lines.join(''),
      placed.map(({ device }) => device),
      state.readRenewed,
    )
  })
  if ('noAnswer' in answer) {
    state.unconfirmed = true
    return state.note(
      `the leases of the service addresses were not renewed (${answer.noAnswer}); if this continues, the kernel removes the addresses`,
    )
  }
  state.remember(answer.interfaces)
  if (here.length === held.size) state.renewedAtMs = nowMs
  const missing = here.filter(one => {
    const shown = whereItIs(one, answer.interfaces)
    if (shown) state.hold(one.wanted, one.placed, shown, one.footing)
    return !shown
  })
  await checkNow(
    state,
    missing.map(({ placed }) => placed.key),
  )
}

/** An address that is still waiting for its exact lease keeps the lifetime that it has. */
const mayRenew = ({ gate, leaseSecondsNow }: KeeperState, { placed: { key, lasts } }: Held): boolean =>
  (leaseSecondsNow(key) ?? 0) >= 1 && (gate === undefined || lasts === true || gate.knows(key))

/** Checks that these service addresses are still on their interfaces, and adds missing ones again if this node may have them. */
export async function checkNow(state: KeeperState, addresses: Iterable<string>): Promise<void> {
  const suspected = [...addresses].flatMap(address => state.held.get(address) ?? [])
  if (suspected.length === 0) return
  const looked = await changeAndShow(state.ip, '')
  if ('noAnswer' in looked) {
    state.unconfirmed = true
    return state.note(`cannot check whether the service addresses are still on this node: ${looked.noAnswer}`)
  }
  if (suspected.length === state.held.size) state.unconfirmed = false
  state.remember(looked.interfaces)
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
  const ready = gone.filter(one => state.mayRestore(one.placed.key) && !waits(state, one, looked.interfaces))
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
function waits(state: KeeperState, { placed, footing }: Held, interfaces: readonly Interface[]): boolean {
  const { key, address, family, device } = placed
  const link = interfaceNamed(device, interfaces)
  if (link === undefined) return false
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
 * Called when a killed `ip` process has ended. It may have added its addresses late, with a lifetime that is too long by now. Those
 * that can be renewed get a correct one; the others are removed.
 */
export async function correctLateOrder(
  state: KeeperState,
  placed: readonly PlacedAddress[],
): Promise<object | NoAnswer> {
  const looked = await changeAndShow(state.ip, '')
  if ('noAnswer' in looked) return looked
  const overdue = placed
    .flatMap(one => findAnywhere(one, looked.interfaces).map(shown => ({ ...shown, key: one.key })))
    .filter(({ marked, validSeconds, key }) => {
      // `ip` rounds the lifetime up to whole seconds.
      return marked && validSeconds !== undefined && validSeconds - 1 > (state.leaseSecondsNow(key) ?? 0)
    })
  const lost = overdue.filter(({ key }) => !state.held.has(key) || (state.leaseSecondsNow(key) ?? 0) < 1)
  for (const one of lost) keepSecondaries(state, one)
  if (lost.length > 0) await changeAndShow(state.ip, lost.map(deleteLine).join(''))
  if (overdue.length > lost.length) await renewNow(state)
  return state.ip.hasMissed() ? { noAnswer: 'ip did not answer' } : {}
}

/** The kernel's timers are coarse, so it can remove an address a little before `validUntilMs`. */
const earlyMs = 250

function reportGone({ held, clock, gate, report }: KeeperState, one: Held, interfaces: readonly Interface[]): void {
  const { key, address, device } = one.placed
  const expired = one.validUntilMs !== undefined && clock.nowMs() >= one.validUntilMs - earlyMs
  const elsewhere = findAnywhere(one.placed, interfaces)[0]
  const what = gate ? `${address} has stopped answering on ${device}` : `the kernel removed ${address} from ${device}`
  const text = elsewhere
    ? otherInterfaceText(address, elsewhere.device, device)
    : expired
      ? `${what}, because Tandem did not renew its lease in time`
      : `${address} was removed from ${device} by another program`
  const nowMs = clock.nowMs()
  // An expired address has been missing since it expired. That can be long before now if the manager was hanging.
  const goneSinceMs = one.goneSinceMs ?? (expired ? Math.min(one.validUntilMs, nowMs) : nowMs)
  held.set(key, { ...one, gone: text, goneSinceMs })
  if (!isHere(one)) return
  const ago = nowMs - goneSinceMs < 1_000 ? '' : ` (${spanText(nowMs - goneSinceMs)} ago)`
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
