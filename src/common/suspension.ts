/** Reads and converts a suspension: the orders `tandem disarm` and `tandem maintenance` with their end times. */
import type { GroupName, SuspendingOrder, Suspension } from './types.ts'

export const isDisarm = ({ groups }: SuspendingOrder): boolean => groups.length === 0

/** The orders, also those that are over. Without details, the epoch of the whole has to stand for each. */
export function ordersOf(suspension: Suspension): readonly SuspendingOrder[] {
  const { epoch, disarmedEndMs, maintainedEndMs, groups, details, disarmedWhy, maintainedWhy } = suspension
  return (
    details?.orders ?? [
      ...(disarmedEndMs === 0 ? [] : [{ epoch, endMs: disarmedEndMs, groups: [], why: disarmedWhy }]),
      ...(groups.length === 0 ? [] : [{ epoch, endMs: maintainedEndMs, groups, why: maintainedWhy }]),
    ]
  )
}

export const maintenancesOf = (suspension: Suspension | undefined, nowMs: number): readonly SuspendingOrder[] =>
  suspension === undefined ? [] : ordersOf(suspension).filter(order => !isDisarm(order) && order.endMs > nowMs)

export const maintainedAt = (suspension: Suspension | undefined, nowMs: number): readonly GroupName[] =>
  maintenancesOf(suspension, nowMs).flatMap(({ groups }) => groups)

export const maintenanceOf = (suspension: Suspension, group: GroupName): SuspendingOrder | undefined =>
  ordersOf(suspension).find(({ groups }) => groups.includes(group))

export const disarmOf = (suspension: Suspension): SuspendingOrder | undefined => ordersOf(suspension).find(isDisarm)

/** The maintenance that ends last. */
export const lastOf = (orders: readonly SuspendingOrder[]): SuspendingOrder | undefined =>
  orders.filter(order => !isDisarm(order)).toSorted((a, b) => b.endMs - a.endMs)[0]

/** These orders with one end for all groups: the latest. */
export function summaryOf(orders: readonly SuspendingOrder[]): Omit<Suspension, 'epoch'> {
  const [disarm, last] = [orders.find(isDisarm), lastOf(orders)]
  return {
    disarmedEndMs: disarm?.endMs ?? 0,
    maintainedEndMs: last?.endMs ?? 0,
    groups: orders.flatMap(({ groups }) => groups),
    ...(disarm?.why !== undefined && { disarmedWhy: disarm.why }),
    ...(last?.why !== undefined && { maintainedWhy: last.why }),
  }
}

/** Converts each end time, for example to another clock. 0 stays 0. */
export function withEnds<Some extends Suspension>(suspension: Some, convert: (endMs: number) => number): Some {
  const end = (endMs: number): number => (endMs === 0 ? 0 : convert(endMs))
  const { disarmedEndMs, maintainedEndMs, details } = suspension
  const orders = details?.orders.map(order => ({ ...order, endMs: end(order.endMs) }))
  return {
    ...suspension,
    disarmedEndMs: end(disarmedEndMs),
    maintainedEndMs: end(maintainedEndMs),
    ...(details && { details: { ...details, orders } }),
  }
}

/** The part that is sent to the other nodes. */
export function sharedPart(suspension: Suspension): Suspension {
  const { epoch, disarmedEndMs, maintainedEndMs, groups, details, isGuess } = suspension
  const summary = { epoch, disarmedEndMs, maintainedEndMs, groups }
  if (details === undefined) return summary
  const orders = details.orders.map(({ why: _, ...order }) => order)
  return { ...summary, details: { orders, seen: details.seen }, ...(isGuess && { isGuess }) }
}
