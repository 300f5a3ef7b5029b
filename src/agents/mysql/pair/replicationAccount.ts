/** How a replica logs in to its source, and whether that can work. */
import type { MysqlSettings } from '../config/settings.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import type { Watch } from '../server/holdUps.ts'
import { unlessRefused } from '../server/processList.ts'
import { DatabaseError, databaseClient, isPinned } from '../sql/session.ts'
import { isAtLeast, type SourceAddress, statementsFor } from '../sql/statements.ts'
import type { Pair } from './pair.ts'

/** Error numbers of the server for a refused login. 1698: the account does not use a password. */
export const accessDenied = [1045, 1698]

/** Address, account and TLS for the replica `own`. It uses TLS if the source offers it. */
export function sourceAddress(
  { addresses, replicationUser: user, replicationPassword: password, tls }: MysqlSettings,
  own: DatabaseState,
  [node, source]: readonly [string, DatabaseState],
): SourceAddress {
  const byPassword = source.tls === 'generated' && password !== '' && isAtLeast(own.version, [11, 4])
  const place = addresses.get(node)!
  const checksServer = byPassword || isPinned(tls, place.host)
  return { ...place, user, password, tls: source.tls === 'none' ? undefined : { ...tls, checksServer } }
}

/** A server accepts a long password for a login, but not as a setting of replication. */
export function whyPasswordIsTooLong(
  { replicationPassword, replicationUser, place }: MysqlSettings,
  { version, flavour }: DatabaseState,
): string | undefined {
  const [bytes, most] = [Buffer.byteLength(replicationPassword), statementsFor(version).mostPasswordBytes]
  if (bytes <= most) return undefined
  return `replication_password has ${bytes} bytes, and ${flavour} replicates with at most ${most}: give the account ${replicationUser} a shorter password, and write it in ${place}`
}

const mayReplicate = /^GRANT (.*, )?(REPLICATION (SLAVE|REPLICA)|ALL PRIVILEGES)(, .*)? ON \*\.\* /

export const toGrant = 'grant it the privilege REPLICATION SLAVE on that server, with sql_log_bin = 0'

const tryAgainMs = { passed: 30_000, failed: 5_000 }

/**
 * Why the primary on this node could not replicate from each of these nodes after a move. Its first commit there would then wait
 * for semi_sync_timeout. Accounts are made on each server, and may be bound to a host, so only this node can try that.
 */
export async function whyNoReturn(pair: Pair, nodes: readonly string[], { trials }: Watch): Promise<string[]> {
  const nowMs = pair.host.clock.nowMs()
  for (const node of nodes) {
    const last = trials.get(node)
    if (last === undefined || nowMs - last.atMs >= tryAgainMs[last.why === undefined ? 'passed' : 'failed'])
      trials.set(node, { atMs: nowMs, why: await tryReplicationLogin(pair, node, 'error') })
  }
  return nodes.flatMap(node => trials.get(node)!.why ?? [])
}

/**
 * Logs in to the primary with the replication account, as the replica will do. Returns why that fails, or undefined.
 * @param only other kinds of failure are ignored.
 */
export async function tryReplicationLogin(
  { host, settings, node }: Pair,
  primary: string,
  only?: DatabaseError['kind'],
): Promise<string | undefined> {
  const { replicationUser: user, replicationPassword: password, tls, addresses, answerWithinMs } = settings
  try {
    const session = await host.use(databaseClient)({ user, password, tls, ...addresses.get(primary)! }, answerWithinMs)
    const grants = await unlessRefused(session.query('SHOW GRANTS'), []).finally(() => session.close())
    if (grants.length === 0 || grants.some(row => mayReplicate.test(String(Object.values(row)[0])))) return undefined
    return `${node} cannot replicate from ${primary} as ${user}: there the account lacks the privilege REPLICATION SLAVE; ${toGrant}`
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    if (only !== undefined && error.kind !== only) return undefined
    const fix = accessDenied.includes(error.errno) ? `: correct replication_password in ${settings.place}` : ''
    return `${node} cannot replicate from ${primary} as ${user}: ${error.message}${fix}`
  }
}
