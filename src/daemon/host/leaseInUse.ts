/** What the manager does and says about the lease of its addresses at a start, at a reload, and when nftables fails. */
import { getPriority, setPriority } from 'node:os'
import { sayDuration } from '../../common/duration.ts'
import { leaseFor, leaseMs } from '../../common/lease.ts'
import type { ConfigProblem } from '../../config/problem.ts'
import type { Settings } from '../../config/settings.ts'
import type { Level } from '../../core/noteText.ts'
import { problemLine } from '../../files/configuration.ts'
import type { StatusProblem } from '../../protocol/status.ts'

/** The line for the log if the times need an exact lease: that it is in use, or why not. */
export function leaseLine(
  { timing, groups }: Settings,
  problems: readonly ConfigProblem[],
): [Level, string] | undefined {
  const hasAddress = groups.some(({ resources }) => resources.some(({ address }) => address))
  if (!hasAddress || leaseFor(timing, true) !== 'exact') return undefined
  if (timing.exactLease)
    return ['info', `service addresses have an exact lease of ${sayDuration(leaseMs(timing))} (nftables)`]
  const warning = problems.find(({ code }) => code === 'HA125')
  return warning && ['WARN', problemLine(warning)]
}

export const lostLeaseProblem = (why: string): StatusProblem => ({
  level: 'warning',
  code: 'LEASE',
  text: `the exact lease has stopped working (${why}), so service addresses have no lease: if tandemd is killed, two nodes might have the same address`,
  fix: 'make nftables work, and type: tandem reload',
})

/** As in tandemd.service. */
const niceness = -10

/** A renewal that waits behind busy processes would silence a healthy node. `nft` and `ip` inherit the priority; resources do not. */
export function raisePriority(): void {
  try {
    if (getPriority() > niceness) setPriority(niceness)
  } catch {
    // A container may lack the right.
  }
}
