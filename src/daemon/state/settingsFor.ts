/** The parts of the settings that the core, the heartbeat process and `cl_status hbparameter` need. */

import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import type { BeatSettings } from '../../beat/lines.ts'
import { coverSettings, withoutLengths } from '../../config/coveredLines.ts'
import type { Keys, Settings } from '../../config/settings.ts'
import type { ClusterConfig } from '../../core/events.ts'
import { version } from '../host/options.ts'

export const coreConfig = (settings: Settings, oldFiles = false): ClusterConfig => ({
  self: settings.self,
  nodes: settings.nodes,
  witness: settings.witness,
  witnessDigest: settings.witnessDigest,
  timing: settings.timing,
  groups: settings.groups,
  autoFailback: settings.autoFailback,
  ...(settings.failbackDelayMs !== undefined && { failbackDelayMs: settings.failbackDelayMs }),
  ...(settings.loneStart && { loneStart: true }),
  fencing: settings.fences.size > 0,
  ...(settings.fenceTurnMs !== undefined && { fenceTurnMs: settings.fenceTurnMs }),
  ...(settings.reversed && { reversed: true }),
  splitPolicy: settings.splitPolicy,
  ...(settings.unfencedTakeover !== undefined && { unfencedTakeover: settings.unfencedTakeover }),
  pings: settings.pings.map(({ name }) => name),
  deadpingMs: settings.deadpingMs,
  ipfail: settings.ipfail,
  configDigest: settings.configDigest,
  groupsDigest: settings.groupsDigest,
  oldFiles,
})

/** What tandemd sends to the heartbeat process, which does not read the configuration files itself. */
export function heartbeatSettings(settings: Settings, gen: number, genGuessed: boolean): BeatSettings {
  const { clusterName, self, nodes, witness, timing, links, keys, groups } = settings
  return {
    clusterName,
    self,
    nodes,
    witness,
    timing,
    links,
    gen,
    genGuessed,
    keys: heartbeatKeys(keys),
    groups: groups.map(group => group.name),
    avoid: groups.flatMap(serviceAddresses).map(({ address }) => address),
  }
}

/** The keys in hexadecimal, for the heartbeat process. Undefined if there are none: that process then keeps its current keys. */
export function heartbeatKeys({ send, secrets }: Keys): BeatSettings['keys'] {
  const written = [...secrets].map(([id, secret]) => [id, Buffer.from(secret).toString('hex')] as const)
  return written.length === 0 ? undefined : { send, secrets: Object.fromEntries(written) }
}

/** The value in ha.cf, or the default, in the format of `cl_status hbparameter`. */
export function parameterOf(settings: Settings, name: string): string | undefined {
  const { keepaliveMs, warntimeMs, deadtimeMs, initdeadMs } = settings.timing
  const defaults: Readonly<Record<string, string>> = {
    keepalive: `${keepaliveMs}ms`,
    warntime: `${warntimeMs}ms`,
    deadtime: `${deadtimeMs}ms`,
    initdead: `${initdeadMs}ms`,
    auto_failback: settings.autoFailback ? 'on' : 'off',
    hbversion: version,
  }
  const written = settings.directives.get(name)
  if (written === undefined) return defaults[name]
  return withoutLengths(coverSettings(`${name} ${written}`)).slice(name.length + 1)
}
