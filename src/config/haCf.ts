/** Turns ha.cf into settings. A directive with rules of its own, such as `node` or `fence`, has a file beside this one. */
import { readAlerts } from './alerts.ts'
import { directives } from './directives.ts'
import { type Entry, readEntries, readLast } from './entries.ts'
import { readFailback } from './failback.ts'
import { fencesFailedStop, readFences } from './fence.ts'
import { readFenceTurn } from './fenceTurn.ts'
import type { HostFacts } from './inputs.ts'
import { peersOf, readLinks } from './links.ts'
import { readNodes, readSpares, refuseTooManyNodes } from './nodes.ts'
import { hasPings, readDeadping, readPings } from './pings.ts'
import type { Diagnostics } from './problem.ts'
import { readIpfail, readRespawns } from './respawn.ts'
import type { AddressFacts } from './serviceAddress.ts'
import type { Settings } from './settings.ts'
import { readSplitPolicy } from './splitPolicy.ts'
import { mustStopWhenIsolated, readTiming } from './timing.ts'
import { isReliable, readWatchdog } from './watchdog.ts'

/** The settings that ha.cf contains. */
export interface HaCf
  extends Omit<Settings, 'groups' | 'operations' | 'keys' | 'configDigest' | 'groupsDigest' | 'witnessDigest'> {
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
  const tryLease = host.whyNoExactLease && self === witness ? () => undefined : host.whyNoExactLease // a witness has no addresses
  const timing = readTiming(entries, mustStopWhenIsolated(nodes, pinged), diagnostics, tryLease)
  const statusGroup = readLast(entries, 'status_group')
  const metricsFile = readLast(entries, 'metrics')
  const watchdog = readWatchdog(entries, timing, host, diagnostics)
  const unfencedTakeover = readLast(entries, 'unfenced_takeover')
  const haCf: HaCf = {
    clusterName: readLast(entries, 'cluster') ?? 'linux-ha',
    self,
    nodes,
    ...(witness && { witness }),
    ...(reversed && { reversed }),
    timing,
    exactLease: readLast(entries, 'exact_lease') ?? true,
    links,
    pings,
    deadpingMs: readDeadping(entries, timing, diagnostics),
    ipfail: readIpfail(entries, pinged, diagnostics),
    splitPolicy: readSplitPolicy(entries, nodes, pinged, diagnostics),
    ...(unfencedTakeover === undefined ? {} : { unfencedTakeover }),
    ...(readLast(entries, 'lone_start') && { loneStart: true }),
    spares: readSpares(entries, able, host.nodeName, diagnostics),
    ...readFailback(entries, timing, diagnostics),
    allowInsecureAuth: readLast(entries, 'allow_insecure_auth') ?? false,
    logging: {
      logfile: readLast(entries, 'logfile'),
      debugfile: readLast(entries, 'debugfile'),
      facility: readFacility(entries),
    },
    respawn: readRespawns(entries, host, diagnostics),
    alerts: readAlerts(entries, host, diagnostics),
    fences: readFences(
      entries,
      able,
      self === witness ? { nodeName: self, hasScript: host.hasScript, factsOf: host.factsOf } : host,
      diagnostics,
    ),
    ...(fencesFailedStop(entries, diagnostics) && { fencesFailedStop: true }),
    realtime: readLast(entries, 'realtime') ?? true,
    ...(statusGroup === undefined ? {} : { statusGroup }),
    ...(metricsFile === undefined ? {} : { metricsFile }),
    ...(watchdog === undefined ? {} : { watchdog }),
    ...(witness !== undefined && isReliable(watchdog, host) && { fencesItself: true }),
    directives: asWritten(entries),
  }
  const fenceTurnMs = readFenceTurn(entries, haCf, diagnostics)
  return fenceTurnMs === undefined ? haCf : { ...haCf, fenceTurnMs }
}

function readFacility(entries: readonly Entry[]): string | undefined {
  const facility = readLast(entries, 'logfacility')?.toLowerCase()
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
