/** When the heartbeat process may batch its lines to the manager: waking up costs more than all that an idle manager does. */
import { leaseSeconds, renewEveryMs } from '../common/lease.ts'
import type { Timing } from '../common/types.ts'
import { laggingAfterMs } from '../membership/membership.ts'
import { holdsAddress, renewingReadMarkFromMs } from './heldAddresses.ts'
import type { Cluster } from './state.ts'
import { byQuorum } from './votes.ts'

/** Addresses with a lifetime are renewed up to a keepalive later with batching, so their leases must last this many. */
const shortestLease = 5

/**
 * True if nothing is going on in the cluster, so that the heartbeat process may collect unchanged heartbeats and pass them on with
 * its next read mark. An exact lease loses nothing by that, because it is renewed at a read mark.
 */
export function mayBatch(c: Cluster): boolean {
  const { timing } = c.config
  const leaseMs = leaseSeconds(timing) * 1_000
  const isLeaseShort = timing.exactLease
    ? c.isLeaseShort && holdsAddress(c)
    : leaseMs > 0 && leaseMs < shortestLease * timing.keepaliveMs
  if (isLeaseShort || !(byQuorum(c) || timing.exactLease)) return false
  if (c.leaving !== undefined || c.lagging || c.awaitsHeartbeat || c.standing.isolated) return false
  if (c.connectivity.differences.size > 0) return false
  for (const { health, isReportOld, unresponsive, hearsUs } of c.members.peers.values())
    if (health !== 'up' || isReportOld || unresponsive || !hearsUs) return false
  for (const { run } of c.groups.values()) if (!run.known || run.job !== undefined) return false
  return true
}

/** The longest time between two read marks that a manager gets. Neither it nor its peer may take that for a delay. */
const longestSkipMs = (timing: Timing): number =>
  Math.min(0.6 * timing.warntimeMs, laggingAfterMs(timing) - 50, renewEveryMs(timing) + 25)

/**
 * With batching, a pair with an exact lease needs no read mark before this time, as long as the peer is heard: none of them could renew
 * the lease or find a ping node silent.
 */
export function skipUntilMs(c: Cluster): number {
  const { timing, pings, deadpingMs } = c.config
  if (byQuorum(c) || !timing.exactLease) return 0
  let untilMs = Math.min(
    c.members.readMarkAtMs + longestSkipMs(timing) - 0.75 * timing.keepaliveMs,
    renewingReadMarkFromMs(c),
  )
  const silentMs = Math.min(timing.warntimeMs, deadpingMs)
  for (const name of pings) untilMs = Math.min(untilMs, (c.outside.pings.get(name) ?? -silentMs) + silentMs)
  return untilMs
}
