/** The grace: how long the heartbeats of a node count while its manager is away. Its addresses answer meanwhile (renewal.ts). */
import { hasShortTimes, leaseKind } from '../common/lease.ts'
import type { Timing } from '../common/types.ts'

export const usualGraceMs = 14_000

/** A long deadtime prolongs the grace. */
export const graceMs = ({ deadtimeMs }: Timing): number => Math.max(usualGraceMs, Math.min(deadtimeMs, 60_000))

/** The grace of this node. It has no end if its addresses have no lease: after a take-over, two nodes would have them. */
export const ownGraceMs = (timing: Timing): number =>
  leaseKind(timing) === 'none' ? Number.POSITIVE_INFINITY : graceMs(timing)

/** The grace of a peer. With short times only the peer knows whether it has a lease, so it ends its heartbeats itself. */
export const managerGraceMs = (timing: Timing): number =>
  hasShortTimes(timing) ? Number.POSITIVE_INFINITY : graceMs(timing) // rule: peer-gets-its-grace
