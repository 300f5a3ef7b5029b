/** Adds and removes service addresses. A change counts as done only when the output of `ip addr show` confirms it. */

import { interfaceNamed, portText, scoped } from '../../common/hostNetwork.ts'
import type { Outcome } from '../../common/types.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import { done, failed, isProblem, type ResourceProblem } from '../base/results.ts'
import { type Footing, footingOf, hostAddresses, newPlaceOf, type Surroundings } from './footing.ts'
import { changeAndShow, deleteLine, freeRouteLine, showWithRoutes } from './ipBatch.ts'
import { type KeeperState, keepSecondaries, reasonOf, unguard, write } from './keeperState.ts'
import type { Queued } from './patientIp.ts'
import { deafenLine } from './resetClients.ts'
import { find, findAnywhere, ownAddressText, type PlacedAddress, place } from './serviceAddress.ts'
import { restoreRoutes, routeLines, showSourced } from './sourcedRoutes.ts'

/** Adding this many addresses takes noticeable time. So each is announced to the network at once, not after the last one. */
const many = 50

export const noTimeLeft = failed(
  'the address was not added, because another node might soon take over its group; check the heartbeat links with tandem status',
)

/**
 * Adds the addresses with one batch of `ip` commands, and announces the new ones to the network. Records them in `state.held`.
 */
export async function addNow(
  state: KeeperState,
  wanted: readonly ServiceAddress[],
  leased: boolean,
): Promise<Outcome | NoAnswer> {
  const before = await showWithRoutes(state.ip, wanted)
  if ('noAnswer' in before) return before
  const { interfaces, routesTo } = before
  const isService = state.isService(state.remember(interfaces), new Set(wanted.map(({ address }) => address)))
  const plans: Plan[] = []
  for (const one of wanted) {
    const plan = planFor(state, one, { interfaces, routes: routesTo.get(one.address) ?? [], isService })
    if (isProblem(plan)) return failed(plan.problem)
    plans.push(plan)
  }
  const placed = plans.map(plan => plan.placed)
  // Refuse the host's own address. Tandem would later remove it (at a stop, or when its lease ends), and the host would be
  // unreachable.
  const own = wanted.flatMap(one => find(one, before.interfaces)).find(one => one.own)
  if (own) return failed(ownAddressText(own))
  for (const one of placed) keepSecondaries(state, one)
  // An attempt that got no answer may have added an address, but has not announced it. Nor has a program that added a copy.
  const isNew = (one: ServiceAddress): boolean =>
    !find(one, interfaces).some(({ tagged }) => tagged) || state.unannounced.has(scoped(one))
  const newOnes = placed.filter((_, i) => isNew(wanted[i]!))
  if (newOnes.length >= many) for (const one of newOnes) state.beingAdded.set(one.key, one)
  const after = await write(state, placed, leased)
  state.beingAdded.clear()
  if ('noAnswer' in after) {
    for (const { key } of newOnes) state.unannounced.add(key)
    return after
  }
  if ('tooLate' in after) {
    const missing = wanted.filter(one => findAnywhere(one, interfaces).length === 0)
    unguard(state, missing.map(scoped))
    return noTimeLeft
  }
  state.remember(after.interfaces)
  const added = wanted.filter((one, i) => {
    const shown = find(placed[i]!, after.interfaces)[0]
    if (shown) state.hold(one, placed[i]!, shown, plans[i]!.footing)
    return shown !== undefined
  })
  state.announcer.announce(added.filter(isNew).map(scoped))
  for (const one of added) state.unannounced.delete(scoped(one))
  state.announcer.repeat(added.map(scoped))
  if (added.length === wanted.length) return done
  const left = wanted.filter(one => !added.includes(one))
  unguard(state, left.filter(one => findAnywhere(one, after.interfaces).length === 0).map(scoped))
  return failed(`${left.map(scoped).join(', ')} could not be added: ${await reasonOf(state, after.complaints)}`)
}

interface Plan {
  readonly placed: PlacedAddress
  readonly footing: Footing
}

export function planFor(state: KeeperState, wanted: ServiceAddress, around: Surroundings): Plan | ResourceProblem {
  const held = state.held.get(scoped(wanted))
  const isHere = find(wanted, around.interfaces).length > 0
  // An address that has disappeared returns to its interface, with its mask. Do not choose by the routing table: while that
  // interface is being reconfigured, the route might lead through a different one, and the host's own address might be missing.
  const returns = held !== undefined && !isHere && interfaceNamed(held.placed.device, around.interfaces) !== undefined
  const moved = returns ? newPlaceOf(held, around) : undefined
  const placed = returns ? (moved ?? held.placed) : place(wanted, around)
  if (isProblem(placed)) return placed
  const link = interfaceNamed(placed.device, around.interfaces)!
  if (link.portOf !== undefined && !isHere) return { problem: portText(link) }
  const isCleared = !link.carrier && hostAddresses(link, wanted.family, around.isService).length === 0
  if (isCleared && !isHere && state.isManaged(link))
    return {
      problem: `${link.device} has no carrier, and NetworkManager would give it up if ${wanted.address} were added now; check its cable and the port of the switch`,
    }
  return { placed, footing: (moved ? undefined : held?.footing) ?? footingOf(placed, around) }
}

interface Request {
  readonly wanted: readonly ServiceAddress[]
  /** The last argument of `Change`. */
  readonly flag: boolean
  readonly resolve: (outcome: Outcome | NoAnswer) => void
  readonly reject: (error: unknown) => void
}

type Change = (wanted: readonly ServiceAddress[], flag: boolean) => Promise<Outcome | NoAnswer>

/**
 * Combines all calls that are waiting into one batch. A move of a hundred groups makes a hundred calls. One batch per call would be
 * slow, because each batch needs two round trips to the `ip` process.
 */
function together(queued: Queued, change: Change, before: (all: readonly ServiceAddress[]) => void = () => {}): Change {
  let waiting: Request[] = []
  const work = async (): Promise<void> => {
    const requests = waiting
    waiting = []
    try {
      before(requests.flatMap(({ wanted }) => wanted))
      await changeAll(change, requests)
    } catch (error) {
      for (const { reject } of requests) reject(error)
    }
  }
  return (wanted, flag) =>
    new Promise((resolve, reject) => {
      waiting.push({ wanted, flag, resolve, reject })
      if (waiting.length === 1) void queued(work)
    })
}

async function changeAll(change: Change, requests: readonly Request[]): Promise<void> {
  for (const flag of [true, false]) {
    const same = requests.filter(one => one.flag === flag)
    const all = same.flatMap(({ wanted }) => wanted)
    const joint = same.length > 1 ? await change(all, flag) : undefined
    // If the batch failed, try each request alone: one bad address must not fail the others.
    const isForAll = joint !== undefined && ('noAnswer' in joint || joint.ok)
    for (const { wanted, resolve } of same) resolve(isForAll ? joint : await change(wanted, flag))
  }
}

/** `addNow` for all calls that are waiting. */
export function addTogether(state: KeeperState, queued: Queued): Change {
  function allow(all: readonly ServiceAddress[]): void {
    const [known, addresses] = [state.mayRestore, new Set(all.map(scoped))]
    state.mayRestore = (address, hasExpired) => addresses.has(address) || known(address, hasExpired)
  }
  return together(queued, (wanted, leased) => addNow(state, wanted, leased), allow)
}

/** `removeNow` for all calls that are waiting. */
export const removeTogether = (state: KeeperState, queued: Queued): Change =>
  together(queued, (wanted, isLeaving) => removeNow(state, wanted, isLeaving))

/** If `ip monitor` reports a removed address within this time after Tandem removed it, the report is about Tandem's own action. */
const ownEventMs = 2_000

/**
 * Removes the addresses, and from now on neither renews nor restores them. Succeeds when `ip` shows them on no interface. Checks
 * all interfaces, because the one that haresources names may have been renamed.
 */
async function removeNow(
  state: KeeperState,
  wanted: readonly ServiceAddress[],
  isLeaving: boolean,
): Promise<Outcome | NoAnswer> {
  const names = new Set(wanted.map(scoped))
  for (const address of names) {
    state.held.delete(address)
    state.unannounced.delete(address)
    state.waitingSinceMs.delete(address)
    state.steppedBehind.delete(address)
  }
  state.announcer.forget([...names])
  const renewing = await state.lease?.release([...names])
  if (renewing !== undefined) return renewing
  const mayReturn = [...state.lateOrders].some(late => late.some(({ key }) => names.has(key)))
  const outcome = await deleteNow(state, wanted, isLeaving)
  if (!('noAnswer' in outcome) && outcome.ok) unguard(state, [...names])
  if (!mayReturn || 'noAnswer' in outcome) return outcome
  return { noAnswer: 'an ip process that was told to add the address has been killed, but has not ended' }
}

async function deleteNow(
  state: KeeperState,
  wanted: readonly ServiceAddress[],
  isLeaving: boolean,
): Promise<Outcome | NoAnswer> {
  const before = await showSourced(
    state.ip,
    wanted.map(({ address }) => address),
  )
  if ('noAnswer' in before) return before
  state.remember(before.interfaces)
  const present = wanted.flatMap(one => findAnywhere(one, before.interfaces))
  const isGone = (source: string): boolean =>
    wanted.some(({ address }) => address === source) && !present.some(({ address }) => address === source)
  await restoreRoutes(state, isGone)
  state.sourced = state.sourced.filter(({ source }) => !wanted.some(({ address }) => address === source))
  if (present.length === 0) return done
  // Removing an address of the host itself would cut the host off.
  const foreign = present.filter(({ own }) => !own)
  if (isLeaving && foreign.length === present.length) {
    const resets = state.resetClients(foreign)
    const deaf = await changeAndShow(state.ip, foreign.map(deafenLine).join(''))
    if ('noAnswer' in deaf) {
      resets.cancel()
      return deaf
    }
    await resets.send()
  }
  for (const one of foreign) {
    keepSecondaries(state, one)
    state.ownRemovals.set(scoped(one), state.clock.nowMs() + ownEventMs)
  }
  const doomed = before.sourced.filter(({ source }) => foreign.some(({ address }) => address === source))
  const sourced = doomed.filter(({ isOfInterface }) => !isOfInterface)
  state.sourced = [...state.sourced, ...doomed.filter(({ isOfInterface }) => isOfInterface)]
  for (const { source, words } of sourced) state.note(`a route has ${source} as its source, and becomes: ${words}`)
  const after = await changeAndShow(
    state.ip,
    routeLines('replace', sourced) +
      foreign.map(one => freeRouteLine(one, before.interfaces) + deleteLine(one)).join(''),
  )
  if ('noAnswer' in after) return after
  state.remember(after.interfaces)
  const left = wanted.flatMap(one => findAnywhere(one, after.interfaces))
  await restoreRoutes(
    state,
    source => doomed.some(one => one.source === source) && !left.some(({ address }) => address === source),
  )
  if (left.length === 0) return done
  const own = left.find(one => one.own)
  if (own) return failed(ownAddressText(own))
  const names = left.map(scoped).join(', ')
  return failed(`${names} could not be removed: ${await reasonOf(state, after.complaints)}`)
}
