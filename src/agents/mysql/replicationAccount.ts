/** How a replica logs in to its source, and whether that can work. */
import type { DatabaseState } from './databaseState.ts'
import type { Pair } from './pair.ts'
import { DatabaseError, databaseClient } from './session.ts'
import type { MysqlSettings } from './settings.ts'
import { isAtLeast, type SourceAddress, statementsFor } from './statements.ts'

/** Error numbers of the server for a refused login. 1698: the account does not use a password. */
export const accessDenied = [1045, 1698]

/** Address, account and TLS for the replica `own`. It uses TLS if the source offers it. */
export function sourceAddress(
  { addresses, replicationUser: user, replicationPassword: password, tls }: MysqlSettings,
  own: DatabaseState,
  [node, source]: readonly [string, DatabaseState],
): SourceAddress {
  const byPassword = source.tls === 'generated' && password !== '' && isAtLeast(own.version, [11, 4])
  return { ...addresses.get(node)!, user, password, tls: source.tls === 'none' ? undefined : { ...tls, byPassword } }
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

/** Logs in to the primary with the replication account, as the replica will do. Returns why that fails, or undefined. */
export async function tryReplicationLogin(
  { host, settings, node }: Pair,
  primary: string,
): Promise<string | undefined> {
  const { replicationUser: user, replicationPassword: password, tls, addresses, answerWithinMs } = settings
  try {
    const session = await host.use(databaseClient)({ user, password, tls, ...addresses.get(primary)! }, answerWithinMs)
    session.close()
    return undefined
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    const fix = accessDenied.includes(error.errno) ? `: correct replication_password in ${settings.place}` : ''
    return `${node} cannot replicate from ${primary} as ${user}: ${error.message}${fix}`
  }
}
