/** Adds and removes service addresses. A change counts as done only when the output of `ip addr show` confirms it. */
import type { Outcome } from '../../types.ts'
import type { NoAnswer } from '../longLived.ts'
import { done, failed, isProblem } from '../results.ts'
import { changeAndShow, deleteLine, replaceLine, type ShownInterfaces, showWithRoutes } from './ipBatch.ts'
import { askTwice, type KeeperState, keepSecondaries, reasonOf } from './keeperState.ts'
import { find, findAnywhere, ownAddressText, type PlacedAddress, place, type ServiceAddress } from './serviceAddress.ts'

/** Adding this many addresses takes noticeable time. So each is announced to the network at once, not after the last one. */
const many = 50

/**
 * Adds the addresses with one batch of `ip` commands, and announces the new ones to the network. Records them in `state.held`, so
 * that their leases (lifetimes in the kernel) are renewed from now on.
 */
export async function addNow(state: KeeperState, wanted: readonly ServiceAddress[], leased: boolean): Promise<Outcome> {
  const before = await askTwice(state, () => showWithRoutes(state.ip, wanted))
  if ('noAnswer' in before) return failed(before.noAnswer)
  state.remember(before.interfaces)
  const placed = placeAll(state, wanted, before)
  if (isProblem(placed)) return failed(placed.problem)
  // Refuse the host's own address. Tandem would later remove it (at a stop, or when its lease ends), and the host would be
  // unreachable.
  const own = wanted.flatMap(one => find(one, before.interfaces)).find(one => one.own)
  if (own) return failed(ownAddressText(own))
  for (const one of placed) keepSecondaries(state, one)
  const isNew = (one: ServiceAddress): boolean => find(one, before.interfaces).length === 0
  const newOnes = placed.filter((_, i) => isNew(wanted[i]!))
  if (newOnes.length >= many) for (const one of newOnes) state.beingAdded.set(one.address, one)
  const after = await askTwice(state, () => write(state, placed, leased))
  state.beingAdded.clear()
  if ('noAnswer' in after) return failed(after.noAnswer)
  if ('tooLate' in after)
    return failed(
      'the address was not added, because another node might soon take over its group; check the heartbeat links with tandem status',
    )
  state.remember(after.interfaces)
  const added = wanted.filter((one, i) => {
    const shown = find(placed[i]!, after.interfaces)[0]
    if (shown) state.hold(one, placed[i]!, shown)
    return shown !== undefined
  })
  state.announcer.announce(added.filter(isNew).map(({ address }) => address))
  state.announcer.repeat(added.map(({ address }) => address))
  if (added.length === wanted.length) return done
  const names = wanted.filter(one => !added.includes(one)).map(({ address }) => address)
  return failed(`${names.join(', ')} could not be added: ${await reasonOf(state, after.complaints)}`)
}

function placeAll(
  { held }: KeeperState,
  wanted: readonly ServiceAddress[],
  { interfaces, routesTo }: Exclude<Awaited<ReturnType<typeof showWithRoutes>>, NoAnswer>,
): readonly PlacedAddress[] | { readonly problem: string } {
  const names = new Set(wanted.map(({ address }) => address))
  const isService = (address: string): boolean => names.has(address) || held.has(address)
  const placed: PlacedAddress[] = []
  for (const one of wanted) {
    // If an address has disappeared, add it again to the interface that had it. Do not choose by the routing table: while that
    // interface is being reconfigured, the route might lead through a different one.
    const device = held.get(one.address)?.placed.device
    const returns = find(one, interfaces).length === 0 && interfaces.some(shown => shown.device === device)
    const routes = routesTo.get(one.address) ?? []
    const found = place(returns && device ? { device, ...one } : one, { interfaces, routes, isService })
    if (isProblem(found)) return found
    placed.push(found)
  }
  return placed
}

/**
 * Adds the addresses, or extends their lifetime if they exist. The lifetime must end at a fixed deadline, so a retry of this
 * function computes a shorter one. Returns `tooLate` if less than a second is left.
 */
async function write(
  state: KeeperState,
  placed: readonly PlacedAddress[],
  leased: boolean,
): Promise<ShownInterfaces | NoAnswer | { readonly tooLate: true }> {
  const seconds = leased ? (state.leaseSecondsNow() ?? 0) : undefined
  if (seconds !== undefined && seconds < 1) return { tooLate: true }
  return changeAndShow(state.ip, placed.map(one => replaceLine(one, seconds)).join(''))
}

interface Request {
  readonly wanted: readonly ServiceAddress[]
  readonly holdUntilMs: number | undefined
  readonly resolve: (outcome: Outcome) => void
  readonly reject: (error: unknown) => void
}

/**
 * Returns a function that adds addresses, and combines all calls that are waiting into one batch. A take-over of a hundred groups
 * makes a hundred calls. One batch per call would be slow, because each batch needs two round trips to the `ip` process.
 */
export function addTogether(
  state: KeeperState,
  inTurn: (work: () => Promise<void>) => Promise<void>,
): (wanted: readonly ServiceAddress[], holdUntilMs: number | undefined) => Promise<Outcome> {
  let waiting: Request[] = []
  const work = async (): Promise<void> => {
    const requests = waiting
    waiting = []
    try {
      await addAll(state, requests)
    } catch (error) {
      for (const { reject } of requests) reject(error)
    }
  }
  return (wanted, holdUntilMs) =>
    new Promise((resolve, reject) => {
      waiting.push({ wanted, holdUntilMs, resolve, reject })
      if (waiting.length === 1) void inTurn(work)
    })
}

async function addAll(state: KeeperState, requests: readonly Request[]): Promise<void> {
  const known = state.mayRestore
  const addresses = new Set(requests.flatMap(({ wanted }) => wanted.map(({ address }) => address)))
  state.mayRestore = address => addresses.has(address) || known(address)
  for (const { holdUntilMs } of requests) if (holdUntilMs !== undefined) state.allowUntil(holdUntilMs)
  const isLeased = ({ holdUntilMs }: Request): boolean => state.leaseSeconds > 0 && holdUntilMs !== undefined
  for (const leased of [true, false]) {
    const same = requests.filter(one => isLeased(one) === leased)
    const all = same.flatMap(({ wanted }) => wanted)
    const together = same.length > 1 && (await addNow(state, all, leased)).ok
    // If the batch failed, try each request alone: one bad address must not fail the others.
    for (const { wanted, resolve } of same) resolve(together ? done : await addNow(state, wanted, leased))
  }
}

/** If `ip monitor` reports a removed address within this time after Tandem removed it, the report is about Tandem's own action. */
const ownEventMs = 2_000

/**
 * Removes the addresses, and from now on neither renews nor restores them. Succeeds when `ip` shows them on no interface. Checks
 * all interfaces, because the one that haresources names may have been renamed.
 */
export async function removeNow(state: KeeperState, wanted: readonly ServiceAddress[]): Promise<Outcome> {
  for (const { address } of wanted) state.held.delete(address)
  state.announcer.forget(wanted.map(({ address }) => address))
  const before = await askTwice(state, () => changeAndShow(state.ip, ''))
  if ('noAnswer' in before) return failed(before.noAnswer)
  const present = wanted.flatMap(one => findAnywhere(one, state.remember(before.interfaces)))
  if (present.length === 0) return done
  // Removing an address of the host itself would cut the host off.
  const foreign = present.filter(({ own }) => !own)
  for (const one of foreign) {
    keepSecondaries(state, one)
    state.ownRemovals.set(one.address, state.clock.nowMs() + ownEventMs)
  }
  const after = await askTwice(state, () => changeAndShow(state.ip, foreign.map(deleteLine).join('')))
  if ('noAnswer' in after) return failed(after.noAnswer)
  const left = wanted.flatMap(one => findAnywhere(one, state.remember(after.interfaces)))
  if (left.length === 0) return done
  const own = left.find(one => one.own)
  if (own) return failed(ownAddressText(own))
  const names = left.map(({ address }) => address).join(', ')
  return failed(`${names} could not be removed: ${await reasonOf(state, after.complaints)}`)
}
