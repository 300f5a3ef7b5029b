/** Reads ha.cf. Other files read some of its directives, for example `nodes.ts` and `fence.ts`. This file reads the rest. */

import { sayDuration } from '../common/duration.ts'
import { type NodeId, type SplitPolicy, splitPolicies, type Timing } from '../common/types.ts'
import { readAlerts } from './alerts.ts'
import { directives } from './directives.ts'
import { type Entry, lastOf, readEntries, readLast } from './entries.ts'
import { fencesFailedStop, readFences } from './fence.ts'
import type { HostFacts, WatchdogFacts } from './inputs.ts'
import type { Word } from './lines.ts'
import { peersOf, readLinks } from './links.ts'
import { readNodes, readSpares, refuseTooManyNodes } from './nodes.ts'
import { hasPings, readDeadping, readPings } from './pings.ts'
import { type Diagnostics, type ProblemText, rangeOf, type TextRange, wholeFile } from './problem.ts'
import type { AddressFacts } from './serviceAddress.ts'
import type { Respawn, Settings } from './settings.ts'
import { mustStopWhenIsolated, readTiming } from './timing.ts'
import { failback, oneOf, truth, word, writeDuration } from './values.ts'

/** The settings that ha.cf contains. */
export interface HaCf extends Omit<Settings, 'groups' | 'operations' | 'keys' | 'configDigest' | 'groupsDigest'> {
  /** Whether authkeys may contain `crc` and short keys. */
  readonly allowInsecureAuth: boolean
}

export function readHaCf(text: string, host: HostFacts, diagnostics: Diagnostics): HaCf {
  refuseTooManyNodes(text, diagnostics)
  const entries = readEntries(text, diagnostics)
  const { nodes, self, witness, reversed } = readNodes(entries, host.nodeName, diagnostics)
  const able = nodes.filter(node => node !== witness)
  const links = readLinks(entries, host, diagnostics)
  const factsOf = (address: string): AddressFacts => host.addressFacts?.(address, nodes) ?? {}
  const isGateway = (address: string): boolean => host.isGateway?.(address) ?? false
  const pings = readPings(entries, { nodes, peers: peersOf(links), factsOf, isGateway }, diagnostics)
  const pinged = hasPings(entries, pings, diagnostics)
  const timing = readTiming(entries, mustStopWhenIsolated(nodes, pinged), diagnostics)
  const statusGroup = readLast(entries, 'status_group', word)
  const metricsFile = readLast(entries, 'metrics', word)
  const watchdog = readWatchdog(entries, timing, host, diagnostics)
  const unfencedTakeover = readLast(entries, 'unfenced_takeover', truth)
  return {
    clusterName: readLast(entries, 'cluster', word) ?? 'linux-ha',
    self,
    nodes,
    ...(witness && { witness }),
    ...(reversed && { reversed }),
    timing,
    links,
    pings,
    deadpingMs: readDeadping(entries, timing, diagnostics),
    ipfail: readIpfail(entries, pinged, diagnostics),
    splitPolicy: readSplitPolicy(entries, nodes, pinged, diagnostics),
    ...(unfencedTakeover === undefined ? {} : { unfencedTakeover }),
    spares: readSpares(entries, able, host.nodeName, diagnostics),
    autoFailback: readFailback(entries, diagnostics),
    allowInsecureAuth: readLast(entries, 'allow_insecure_auth', truth) ?? false,
    logging: {
      logfile: readLast(entries, 'logfile', word),
      debugfile: readLast(entries, 'debugfile', word),
      facility: readFacility(entries),
    },
    respawn: readRespawns(entries, host, diagnostics),
    alerts: readAlerts(entries, host, diagnostics),
    fences: readFences(
      entries,
      able,
      self === witness ? { nodeName: self, hasScript: host.hasScript } : host,
      diagnostics,
    ),
    ...(fencesFailedStop(entries, diagnostics) && { fencesFailedStop: true }),
    realtime: readLast(entries, 'realtime', truth) ?? true,
    ...(statusGroup === undefined ? {} : { statusGroup }),
    ...(metricsFile === undefined ? {} : { metricsFile }),
    ...(watchdog === undefined ? {} : { watchdog }),
    ...(witness !== undefined && isReliable(watchdog, host) && { fencesItself: true }),
    directives: asWritten(entries),
  }
}

const failbackChoices =
  'write "auto_failback off" to keep a group where it is after a fail-over, or "auto_failback on" to move it back'

function readFailback(entries: readonly Entry[], diagnostics: Diagnostics): boolean {
  const old = lastOf(entries, 'nice_failback')
  if (old) {
    const why = 'its meaning depends on the version of Heartbeat'
    const fix = failbackChoices
    diagnostics.warning('HA152', old, {
      text: 'nice_failback has no effect',
      why,
      fix,
    })
  }
  const written = readLast(entries, 'auto_failback', failback)
  const at = lastOf(entries, 'auto_failback')
  if (at && written === 'legacy') {
    diagnostics.warning('HA151', at, {
      text: 'auto_failback legacy means on',
      why: 'Tandem has no legacy mode',
      fix: 'write auto_failback on',
    })
  }
  if (!old && !entries.some(entry => entry.directive === 'auto_failback')) {
    const why = 'Heartbeat would move a group back to its home node'
    const fix = failbackChoices
    diagnostics.warning('HA150', wholeFile, { text: 'auto_failback is missing, so it is off', why, fix })
  }
  return written === true || written === 'legacy'
}

function readFacility(entries: readonly Entry[]): string | undefined {
  const facility = readLast(entries, 'logfacility', word)?.toLowerCase()
  return facility === 'none' ? undefined : facility
}

/**
 * Maps each directive to its last value; for a directive such as `ucast`, to all words of its last line. Fence lines are left out,
 * because resource scripts and users of `cl_status` get this map and must not see the passwords.
 */
function asWritten(entries: readonly Entry[]): Map<string, string> {
  const written = entries
    .filter(({ directive, values }) => directive !== 'fence' && values.length > 0)
    .map(({ directive, values }): [string, string] => {
      const words = values.map(value => value.text)
      return [directive, directives[directive].takes === 'line' ? words.join(' ') : words.at(-1)!]
    })
  return new Map(written)
}

/** What one of two nodes does when it no longer hears the other one. Default: `ask` with ping nodes, otherwise `take`. */
function readSplitPolicy(
  entries: readonly Entry[],
  nodes: readonly NodeId[],
  pinged: boolean,
  diagnostics: Diagnostics,
): SplitPolicy {
  const at = lastOf(entries, 'split_policy')
  const written = readLast(entries, 'split_policy', oneOf(splitPolicies))
  if (nodes.length > 2 && at) reportNoEffect(at, nodes.length, diagnostics)
  if (nodes.length <= 2 && at && written === 'ask' && !pinged) {
    const fix = 'write "ping ADDRESS" with the address of a router, or write "split_policy wait" or "split_policy take"'
    diagnostics.error('HA161', at, { text: 'split_policy ask without ping', why: 'there is no ping node to ask', fix })
  }
  const isChosen = entries.some(({ directive, values }) => directive === 'split_policy' && values.length > 0)
  const isFenced = entries.some(({ directive }) => directive === 'fence')
  if (nodes.length === 2 && !isChosen && !pinged && !isFenced) reportTakeoverRisk(entries, diagnostics)
  return written ?? (pinged ? 'ask' : 'take')
}

function reportNoEffect(at: TextRange, count: number, diagnostics: Diagnostics): void {
  const why = `the majority of the ${count} nodes decides`
  diagnostics.warning('HA162', at, {
    text: 'split_policy has no effect with three or more nodes',
    why,
    fix: 'remove the line',
  })
}

function reportTakeoverRisk(entries: readonly Entry[], diagnostics: Diagnostics): void {
  const last = entries.filter(entry => entry.directive === 'node').at(-1)
  diagnostics.warning('HA160', last?.word ?? wholeFile, {
    text: 'a network failure between the nodes starts the groups on both of them',
    why: 'neither node can check whether the other one is dead',
    fix: 'write "ping ADDRESS" with the address of a router, so that only the node that reaches it continues; or use two independent links, and write "split_policy take" to accept the risk',
  })
}

/**
 * Heartbeat's program ipfail moved groups to the node that reaches more ping nodes. This function is built into Tandem, and a
 * respawn line with ipfail switches it on.
 */
function readIpfail(entries: readonly Entry[], pinged: boolean, diagnostics: Diagnostics): boolean {
  const lines = entries.filter(entry => entry.directive === 'respawn' && entry.isValid && isIpfail(entry.values[1]))
  for (const { values } of lines) {
    const program = values[1]!
    if (pinged) continue
    const message = {
      text: 'ipfail has no effect without ping',
      why: 'it compares how many ping nodes each node reaches',
    }
    const fix = 'write "ping ADDRESS" with the address of a router, or remove the line'
    diagnostics.warning('HA171', program, { ...message, fix })
  }
  return lines.length > 0
}

const nameOf = (program: Word): string => program.text.slice(program.text.lastIndexOf('/') + 1)
const isIpfail = (program: Word | undefined): boolean => program !== undefined && nameOf(program) === 'ipfail'

function readRespawns(entries: readonly Entry[], host: HostFacts, diagnostics: Diagnostics): Respawn[] {
  return entries
    .filter(entry => entry.directive === 'respawn' && entry.isValid)
    .flatMap(entry => readRespawn(entry, host, diagnostics))
}

function readRespawn({ word, values }: Entry, host: HostFacts, diagnostics: Diagnostics): Respawn[] {
  const [user, program, ...args] = values
  if (!user) return []
  if (!program) {
    const fix = `write respawn ${user.text} /path/to/program`
    diagnostics.error('HA109', rangeOf(word, user), {
      text: 'respawn without a program',
      why: 'the program is missing',
      fix,
    })
    return []
  }
  if (isIpfail(program)) return []
  const name = nameOf(program)
  if (name === 'dopd') {
    const why = 'tandemd itself marks the DRBD data of a disconnected peer as outdated'
    const fix =
      'remove this line. In the configuration of DRBD, replace the fence-peer line, which calls drbd-peer-outdater, by: fence-peer "/usr/bin/tandem-drbd-fence";'
    diagnostics.warning('HA170', program, { text: 'dopd is not started', why, fix })
    return []
  }
  if (/\/(lib|lib64|libexec)\/heartbeat\//.test(program.text)) {
    const why = 'it works only with Heartbeat'
    diagnostics.warning('HA170', program, { text: `${name} is not started`, why, fix: 'remove the line' })
    return []
  }
  const isPath = program.text.startsWith('/')
  const fault = isPath ? host.programFault?.(program.text) : undefined
  if (fault) diagnostics.warning('HA170', program, { ...fault, why: 'the program may be unable to run' })
  if (!isPath || host.isExecutable?.(program.text) === false) {
    if (fault) return []
    const why = isPath ? 'there is no such program on this host' : 'it is not a full path'
    const fix = isPath ? 'install it, and type "tandem reload"; or remove the line' : 'write the full path'
    diagnostics.warning('HA170', program, { text: `${program.text} is not started`, why, fix })
    return []
  }
  return [{ user: user.text, program: program.text, args: args.map(arg => arg.text) }]
}

/**
 * The watchdog timeout: the device resets the host if it gets no sign of life for this long. It is half of deadtime, because some
 * devices wait twice the timeout, and the reset must come before other nodes take over. The devices accept only whole seconds.
 */
export const watchdogSeconds = ({ deadtimeMs }: Pick<Timing, 'deadtimeMs'>): number => Math.floor(deadtimeMs / 2_000)

/** The shortest watchdog timeout. With a shorter one, a busy but healthy host could be reset. */
const leastSeconds = ({ keepaliveMs }: Timing): number => Math.ceil((2 * keepaliveMs) / 1_000) + 1

/** Returns the path of the watchdog device, or undefined if ha.cf has no valid `watchdog` line. */
function readWatchdog(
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
    const text = `deadtime ${sayDuration(timing.deadtimeMs)} is too short for a watchdog`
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
function isReliable(device: string | undefined, host: HostFacts): boolean {
  const facts = device === undefined ? undefined : host.watchdog?.(device)
  return facts?.isHardware === true && !facts.isVirtual && !facts.isForSystemd && !facts.cannotStop
}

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
