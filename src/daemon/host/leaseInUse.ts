/** What the manager does and says about the lease of its addresses at a start, at a reload, and when nftables fails. */

import { readFileSync, writeFileSync } from 'node:fs'
import { getPriority, setPriority } from 'node:os'
import type { LockedMemory } from '../../agents/base/addresses.ts'
import { type Advised, advise } from '../../common/advice.ts'
import { exactSpan } from '../../common/duration.ts'
import { hasAddresses, hasShortTimes, leaseFor, leaseMs } from '../../common/lease.ts'
import { inabilityCauses } from '../../common/reasons.ts'
import type { ConfigProblem } from '../../config/problem.ts'
import type { Settings } from '../../config/settings.ts'
import type { Level } from '../../core/noteText.ts'
import { groupWithoutUseOfLease, lapsesWithinMs, mostLapses } from '../../core/silentAddresses.ts'
import type { Cluster } from '../../core/state.ts'
import { problemLine } from '../../files/configuration.ts'
import type { Finding } from '../../protocol/status.ts'
import { readIfThere } from '../../system/optionalFiles.ts'

/** The line for the log about the lease in use, or why there is none. */
export function leaseLine(settings: Settings, problems: readonly ConfigProblem[]): [Level, string] | undefined {
  const { timing } = settings
  if (!hasAddresses(settings) || leaseFor(timing, true) === 'none') return undefined
  const length = exactSpan(leaseMs(timing))
  if (timing.exactLease) return ['info', `service addresses have an exact lease of ${length} (nftables)`]
  if (!hasShortTimes(timing)) return ['info', `service addresses have a lease of ${length} (their lifetime)`]
  const warning = problems.find(({ code }) => code === 'HA125')
  return warning && ['WARN', problemLine(warning)]
}

/** In a user namespace, as in an unprivileged container, the kernel ignores the capability: only the limit counts. */
const lockAdvice = (uidMap = '0 0 4294967295'): string =>
  /^\s*0\s+0\s+4294967295\s*$/.test(uidMap)
    ? 'give tandem-lease the capability CAP_IPC_LOCK'
    : 'this is an unprivileged container, so raise its limit of locked memory on the host, and restart it; for LXC and Proxmox, write "lxc.prlimit.memlock = unlimited" in its configuration'

/** Returns a function that logs once how much memory is locked, and once if that fails. */
export function memoryTeller(
  say: (level: Level, text: string) => void,
  uidMap = () => readIfThere('/proc/self/uid_map'),
): (memory: LockedMemory | undefined) => void {
  const told = { locked: false, unlocked: false }
  return memory => {
    if (memory?.whyUnlocked !== undefined && !told.unlocked) {
      told.unlocked = true
      say(
        'WARN',
        `the heartbeats and the lease cannot be locked in memory (${memory.whyUnlocked}), so a busy disk can delay them; ${lockAdvice(uidMap())}`,
      )
    } else if (memory?.lockedKiB && !told.locked) {
      told.locked = true
      say('info', `${Math.ceil(memory.lockedKiB / 1024)} MiB are locked in memory for the heartbeats and the lease`)
    }
  }
}

export interface LostLease {
  readonly problem: Finding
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
      problem: lostLeaseProblem(
        node.state(),
        why,
        advise({ text: 'make nftables work, and type', command: 'tandem reload' }),
      ),
    }
  const group = groupWithoutUseOfLease(node.state())
  if (group === undefined) return undefined
  const advice = advise(
    ...inabilityCauses.lapses.commands,
    'Tandem tries the lease again after 10 minutes, and at a reload',
  )
  const lapses = `it ended ${mostLapses} times within ${exactSpan(lapsesWithinMs)}, and no other node can take ${group}`
  return { problem: lostLeaseProblem(node.state(), lapses, advice), againAfterMs: 600_000 }
}

const lostLeaseProblem = ({ config }: Cluster, why: string, advice: Advised): Finding => ({
  level: 'warning',
  code: 'LEASE',
  text: `the exact lease has stopped working (${why}), so service addresses have ${hasShortTimes(config.timing) ? 'no lease: if tandemd is killed, two nodes might have the same address' : 'only their lifetime as a lease, which a pause of this host ends sooner'}`,
  ...advice,
})

/** As in tandemd.service. */
const niceness = -10

/** Busy processes must not delay a take-over. `nft` and `ip` inherit the priority; resources do not. */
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
