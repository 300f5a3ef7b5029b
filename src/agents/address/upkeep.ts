/**
 * Keeps the service addresses reachable and harmless while other programs change the network of the host. Repairs what it can, and
 * reports what it cannot, so that the group moves to a node that can serve it.
 */

import { fullPrefix, subnetOf } from '../../common/hostNetwork.ts'
import { displaced, footingOf, handicapOf, missingRoute, newPlaceOf, type Surroundings } from './footing.ts'
import { changeAndShow, deleteLine, freeRouteLine, replaceLine, routeLine, showWithRoutes } from './ipBatch.ts'
import { type Held, isHere, type KeeperState, keepSecondaries, reasonOf, whereItIs, write } from './keeperState.ts'
import { find } from './serviceAddress.ts'
import { noteRoutes } from './sourcedRoutes.ts'

/** Looks at the network and repairs it. Resolves to false if `ip` did not answer. */
export async function upkeepNow(state: KeeperState): Promise<boolean> {
  const first = await lookAround(state)
  if (first === undefined) return false
  await noteRoutes(state)
  await removeCopies(state, first)
  const moved = (await followHost(state, first)) || (await stepBehindHost(state, first))
  const around = moved ? await lookAround(state) : first
  if (around === undefined) return false
  const failures = await addRoutes(state, around)
  if (failures === undefined) return false
  for (const one of watched(state)) {
    const why = failures.get(one.placed.key)
    const handicap =
      handicapOf(one.placed, one.footing, around(one)) ?? (why === undefined ? undefined : { why, isUnreachable: true })
    const hasLeft = !state.held.has(one.placed.key) && newPlaceOf(one, around(one)) !== undefined
    state.setHandicap(one, hasLeft ? undefined : handicap)
  }
  return true
}

/** A handicap is watched after the stop too. Otherwise the group would come back to a node that still cannot serve it. */
function watched({ held, handicaps }: KeeperState): readonly Held[] {
  const stopped = [...handicaps].flatMap(([address, { of }]) => (held.has(address) ? [] : of))
  return [...held.values(), ...stopped]
}

type Around = (one: Held) => Surroundings

async function lookAround(state: KeeperState): Promise<Around | undefined> {
  const placed = watched(state).map(one => one.placed)
  const shown = await showWithRoutes(state.ip, placed)
  if ('noAnswer' in shown) return undefined
  const interfaces = state.remember(shown.interfaces)
  // `ip monitor` may have missed that an interface was renamed or deleted.
  const names = new Set(interfaces.map(({ device }) => device))
  for (const device of state.interfaces.keys()) if (!names.has(device)) state.interfaces.delete(device)
  const isService = state.isService(interfaces)
  return one => ({ interfaces, routes: shown.routesTo.get(one.placed.address) ?? [], isService })
}

const repairable = (state: KeeperState): readonly Held[] =>
  [...state.held.values()].filter(one => isHere(one) && state.mayRestore(one.placed.key))

/** The kernel keeps an address with another mask beside the one of Tandem. Such a copy would outlast the lease. */
async function removeCopies(state: KeeperState, around: Around): Promise<void> {
  const copies = repairable(state).flatMap(one => {
    const all = find(one.placed, around(one).interfaces)
    const others = all.filter(({ prefix }) => prefix !== one.placed.prefix)
    return others.length < all.length
      ? others.filter(({ own }) => !own).map(copy => ({ ...copy, key: one.placed.key }))
      : []
  })
  if (copies.length === 0) return
  for (const one of copies) {
    keepSecondaries(state, one)
    const text = `another program has added ${one.address}/${one.prefix} to ${one.device}; Tandem removes this copy`
    state.report({ type: 'note', text, repair: { address: one.key, does: `adds ${one.address}/${one.prefix}` } })
  }
  await changeAndShow(state.ip, copies.map(deleteLine).join(''))
}

/** Takes addresses to the interface that has taken the place of theirs. Resolves to true if there were any. */
async function followHost(state: KeeperState, around: Around): Promise<boolean> {
  const moves = repairable(state).flatMap(one => {
    const placed = newPlaceOf(one, around(one))
    return placed === undefined ? [] : { one, placed }
  })
  if (moves.length === 0) return false
  for (const { one } of moves) keepSecondaries(state, one.placed)
  const after = await write(
    state,
    moves.map(({ placed }) => placed),
    state.isLeased(moves[0]!.one),
    seconds => moves.map(({ one, placed }) => replaceLine(placed, seconds) + deleteLine(one.placed)).join(''),
  )
  if (!('interfaces' in after)) return false
  for (const { one, placed } of moves) {
    const shown = whereItIs({ placed }, state.remember(after.interfaces))
    if (shown === undefined) continue
    state.hold(one.wanted, placed, shown, footingOf(placed, around(one)))
    state.note(`${placed.address} has followed the address of this host from ${one.placed.device} to ${placed.device}`)
  }
  state.announcer.announce(moves.map(({ placed }) => placed.key))
  return true
}

/** Adds those addresses anew that stand in the place of the host's own, which came later. Resolves to true if there were any. */
async function stepBehindHost(state: KeeperState, around: Around): Promise<boolean> {
  const moves = repairable(state).flatMap(one => {
    const own = displaced(one.placed, around(one))
    // The kernel's order can have causes that this does not change, so it is tried once for each address of the host.
    if (own === undefined || state.steppedBehind.get(one.placed.key) === own.address) {
      if (own === undefined) state.steppedBehind.delete(one.placed.key)
      return []
    }
    const isBeside = subnetOf(one.placed, around(one), around(one).isService) !== undefined
    return { one, own, placed: isBeside ? { ...one.placed, prefix: fullPrefix(own.address) } : one.placed }
  })
  if (moves.length === 0) return false
  for (const { one } of moves) keepSecondaries(state, one.placed)
  const leased = state.isLeased(moves[0]!.one)
  const after = await write(
    state,
    moves.map(({ placed }) => placed),
    leased,
    seconds =>
      moves
        .map(({ one, placed }) => {
          const lines = [
            freeRouteLine(one.placed, around(one).interfaces) + deleteLine(one.placed),
            replaceLine(placed, seconds),
          ]
          // The kernel deletes the routes that have an address as their source as soon as the host lacks that address.
          return (placed.lasts ? lines.reverse() : lines).join('')
        })
        .join(''),
  )
  if (!('interfaces' in after)) return false
  for (const { one, own, placed } of moves) {
    const shown = whereItIs({ placed }, after.interfaces)
    if (shown === undefined) continue
    state.hold(one.wanted, { ...placed, prefix: shown.prefix }, shown, one.footing)
    state.steppedBehind.set(placed.key, own.address)
    const aim =
      placed.family === 4
        ? `${own.address} is the source address again`
        : `the route of ${own.address} does not end with its lease`
    state.note(`${placed.address} was added to ${placed.device} anew, so that ${aim}`)
  }
  return true
}

/** Adds the missing routes. Resolves to the reason for each address whose route was refused; undefined if `ip` did not answer. */
async function addRoutes(state: KeeperState, around: Around): Promise<ReadonlyMap<string, string> | undefined> {
  const missing = repairable(state).flatMap(one => {
    const route = missingRoute(one.placed, one.footing, around(one))
    return route === undefined ? [] : { one, route }
  })
  if (missing.length === 0) return new Map()
  const routes = new Map(missing.map(({ route }) => [`${route.network} on ${route.device}`, route]))
  const answer = await changeAndShow(state.ip, [...routes.values()].map(routeLine).join(''))
  const now = await lookAround(state)
  if ('noAnswer' in answer || now === undefined) return undefined
  const left = missing.filter(({ one }) => missingRoute(one.placed, one.footing, now(one)) !== undefined)
  const reason = left.length === 0 ? '' : await reasonOf(state, answer.complaints)
  for (const [name, { network }] of routes) {
    if (left.some(({ route }) => route.network === network)) continue
    const text = `the route to ${name} was missing; Tandem has added one, so that clients reach the service addresses`
    const address = missing.find(({ route }) => route.network === network)!.one.placed.key
    state.report({ type: 'note', text, repair: { address, does: `removes the route to ${name}` } })
  }
  return new Map(
    left.map(({ one, route }) => [
      one.placed.key,
      `the route to ${route.network} on ${route.device} is gone, and could not be added: ${reason}`,
    ]),
  )
}
