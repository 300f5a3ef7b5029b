/** Finds the readers of a primary's binary log that can confirm a commit, and are not in the key `databases`. */
import type { HostPort } from '../config/settings.ts'
import type { DatabaseState } from '../server/databaseState.ts'

/**
 * Returns the hosts among which such readers are, or undefined. The server tells only how many readers use semi-sync, not which.
 * Counting the known replicas is not enough: one that is cut off believes for a while that it is still connected.
 */
export function unknownReplicasOf(
  primary: DatabaseState,
  states: ReadonlyMap<string, DatabaseState>,
  addresses: ReadonlyMap<string, HostPort>,
): { readonly hosts: readonly string[]; readonly text: string } | undefined {
  const { readers, semiSync, values } = primary
  if (readers === undefined || semiSync === undefined) return undefined
  const { hosts, clients, registered } = readers
  const known = [...states.values()].filter(state => state !== primary)
  const connected = known.filter(({ server }) => registered?.some(one => one.server === server) !== false)
  // A node that does not answer may be one of the readers. Nothing is promised while it is silent.
  const silent = addresses.size - states.size
  const confirming = connected.filter(one => one.replica?.receiver !== 'running' || one.semiSync?.replicaOn === true)
  const count = Math.min(clients - confirming.length, hosts.length - connected.length) - silent
  const awaited =
    values.get('rpl_semi_sync_source_wait_for_replica_count') ?? values.get('rpl_semi_sync_master_wait_for_slave_count')
  if (count < Number(awaited ?? 1)) return undefined
  const isOfNode = (host: string): boolean =>
    [...addresses].some(([node, address]) => host === address.host || host.split('.')[0]?.toLowerCase() === node)
  const foreign = [...new Set(hosts.every(isOfNode) ? hosts : hosts.filter(host => !isOfNode(host)))].sort()
  const ids = (registered ?? []).filter(one => !known.some(({ server }) => server === one.server)).map(({ id }) => id)
  return {
    hosts: foreign,
    text: `at ${foreign.join(' or ')}${ids.length === 0 ? '' : `, with server_id ${ids.sort().join(' or ')}`}`,
  }
}
