/** What the manager does and says about the lease of its addresses at a start, at a reload, and when nftables fails. */

import { readFileSync, writeFileSync } from 'node:fs'
import { getPriority, setPriority } from 'node:os'
import { type Advised, advise } from '../../common/advice.ts'
import { sayDuration } from '../../common/duration.ts'
import { leaseFor, leaseMs } from '../../common/lease.ts'
import { muteCauses } from '../../common/reasons.ts'
import type { ConfigProblem } from '../../config/problem.ts'
import type { Settings } from '../../config/settings.ts'
import type { Level } from '../../core/noteText.ts'
import { groupWithoutUseOfLease, lapsesWithinMs, mostLapses } from '../../core/silentAddresses.ts'
import type { Cluster } from '../../core/state.ts'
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

export interface LostLease {
  readonly problem: StatusProblem
  /** When to try the lease again; missing: at the next reload. */
  readonly againAfterMs?: number
}

/** Why the addresses of this node are better served without the exact lease; undefined: they are not. */
export function whyNoExactLease(node: {
  whyLeaseFails(): string | undefined
  state(): Cluster
}): LostLease | undefined {
  const why = node.whyLeaseFails()
  if (why !== undefined)
    return {
      problem: lostLeaseProblem(why, advise({ text: 'make nftables work, and type', command: 'tandem reload' })),
    }
  const group = groupWithoutUseOfLease(node.state())
  if (group === undefined) return undefined
  const advice = advise(...muteCauses.lapses.commands, 'Tandem tries the lease again after 10 minutes, and at a reload')
  const lapses = `it ended ${mostLapses} times within ${sayDuration(lapsesWithinMs)}, and no other node can take ${group}`
  return { problem: lostLeaseProblem(lapses, advice), againAfterMs: 600_000 }
}

const lostLeaseProblem = (why: string, advice: Advised): StatusProblem => ({
  level: 'warning',
  code: 'LEASE',
  text: `the exact lease has stopped working (${why}), so service addresses have no lease: if tandemd is killed, two nodes might have the same address`,
  ...advice,
})

/** As in tandemd.service. */
const niceness = -10

/** A renewal that waits behind busy processes would silence a healthy node. `nft` and `ip` inherit the priority; resources do not. */
export function raisePriority(): void {
  try {
    if (getPriority() > niceness) setPriority(niceness)
    // Outside a cgroup with the CPU controller, Linux shares the processors among sessions first. A shell's session is left alone.
    const session = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ')[3]
    if (Number(session) === process.pid) writeFileSync('/proc/self/autogroup', `${niceness}`)
  } catch {
    // A container may lack the right, and a kernel the file.
  }
}
