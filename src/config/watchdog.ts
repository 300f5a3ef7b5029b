/** Reads the `watchdog` line of ha.cf, and warns of devices that would not protect the node. */
import { exactSpan } from '../common/duration.ts'
import type { Timing } from '../common/types.ts'
import { type Entry, lastOf } from './entries.ts'
import type { HostFacts, WatchdogFacts } from './inputs.ts'
import type { Diagnostics, ProblemText } from './problem.ts'
import { writeDuration } from './values.ts'

/**
 * The watchdog timeout: the device resets the host if it gets no sign of life for this long. It is half of deadtime, because some
 * devices wait twice the timeout, and the reset must come before other nodes take over. The devices accept only whole seconds.
 */
export const watchdogSeconds = ({ deadtimeMs }: Pick<Timing, 'deadtimeMs'>): number => Math.floor(deadtimeMs / 2_000)

/** The shortest watchdog timeout. With a shorter one, a busy but healthy host could be reset. */
const leastSeconds = ({ keepaliveMs }: Timing): number => Math.ceil((2 * keepaliveMs) / 1_000) + 1

/** Returns the path of the watchdog device, or undefined if ha.cf has no valid `watchdog` line. */
export function readWatchdog(
  entries: readonly Entry[],
  timing: Timing,
  host: HostFacts,
  diagnostics: Diagnostics,
): string | undefined {
  const at = lastOf(entries, 'watchdog')
  if (at === undefined) return undefined
  const device = at.text
  const least = leastSeconds(timing)
  if (watchdogSeconds(timing) < least) {
    const text = `deadtime ${exactSpan(timing.deadtimeMs)} is too short for a watchdog`
    const why = 'the watchdog could reset a healthy node that is busy'
    const fix = `write deadtime ${writeDuration(2_000 * least)} or more, or remove the line`
    diagnostics.error('HA193', at, { text, why, fix })
  }
  if (host.watchdog === undefined) return device
  const facts = host.watchdog(device)
  if (facts === undefined) diagnostics.warning('HA194', at, missing(device))
  else for (const problem of limitsOf(device, facts, entries)) diagnostics.warning('HA195', at, problem)
  return device
}

/**
 * Whether the watchdog resets this host even if its kernel hangs. With such a watchdog and a witness, no fence lines are needed.
 */
export function isReliable(device: string | undefined, host: Pick<HostFacts, 'watchdog'>): boolean {
  const facts = device === undefined ? undefined : host.watchdog?.(device)
  return facts?.isHardware === true && !facts.isVirtual && !facts.isForSystemd && !facts.cannotStop
}

/** For files that are meant for other machines, whose devices are not known. */
export const assumeWatchdog = (): WatchdogFacts => ({
  isHardware: true,
  isVirtual: false,
  isForSystemd: false,
  cannotStop: false,
})

const missing = (device: string): ProblemText => ({
  text: `there is no ${device}, so a node that hangs is not reset`,
  why: 'no driver of a watchdog is loaded',
  fix: 'load the driver of the hardware, such as iTCO_wdt or ipmi_watchdog, and write its name into /etc/modules-load.d/watchdog.conf. If there is none, type: modprobe softdog && echo softdog >/etc/modules-load.d/softdog.conf. softdog is weaker: it does not help if the kernel itself hangs',
})

function limitsOf(device: string, facts: WatchdogFacts, entries: readonly Entry[]): ProblemText[] {
  const problems: ProblemText[] = []
  if (facts.isForSystemd)
    problems.push({
      text: `systemd uses ${device} too`,
      why: 'only one program can open it',
      fix: 'remove RuntimeWatchdogSec from /etc/systemd/system.conf, type "systemctl daemon-reexec", then "systemctl restart tandem-watchdog"',
    })
  if (facts.cannotStop)
    problems.push({
      text: `${device} cannot be switched off`,
      why: 'its driver has the option nowayout, so tandem-watchdog does not use it: it would reset a healthy host',
      fix: 'load the driver with nowayout=0: write "options DRIVER nowayout=0" in /etc/modprobe.d/watchdog.conf, and reboot',
    })
  if (facts.isVirtual && !entries.some(({ directive }) => directive === 'fence'))
    problems.push({
      text: 'this host is a virtual machine, and a watchdog does not help if the machine is paused',
      why: 'after a pause or a migration it would continue to run its groups, although another node has taken them over',
      fix: 'write fence lines with the program of the hypervisor, or never pause this machine while tandemd runs',
    })
  return problems
}
