/** The grace: how long the heartbeats of a node count while its manager is away. Its addresses answer meanwhile (renewal.ts). */
import { hasShortTimes, leaseKind } from '../common/lease.ts'
import type { Report, Timing } from '../common/types.ts'

type Said = Pick<Report, 'longGrace'> | undefined

export const longGraceMs = 14_000

/** Release 0.2.0 waits only for the short time. So the long one needs the last report of every node, this one included. */
export const agreedGraceMs = (reports: readonly Said[]): number =>
  reports.every(report => report?.longGrace) ? longGraceMs : 5_000 // rule: long-grace-needs-all-nodes

/** A long deadtime prolongs the grace. */
export const graceMs = ({ deadtimeMs }: Timing, reports: readonly Said[]): number =>
  Math.max(agreedGraceMs(reports), Math.min(deadtimeMs, 60_000))

/** The grace of this node. It has no end if its addresses have no lease: after a take-over, two nodes would have them. */
export const ownGraceMs = (timing: Timing, reports: readonly Said[]): number =>
  leaseKind(timing) === 'none' ? Number.POSITIVE_INFINITY : graceMs(timing, reports)

/** The grace of a peer. With short times only the peer knows whether it has a lease, so it ends its heartbeats itself. */
export const managerGraceMs = (timing: Timing, report: Said): number =>
  hasShortTimes(timing) ? Number.POSITIVE_INFINITY : graceMs(timing, [report]) // rule: peer-gets-its-grace
