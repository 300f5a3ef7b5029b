/**
 * MariaDB does not log a transaction that it filters. If that was the last one before a promotion, the binary log of the new primary
 * ends before its position. A copy of it would start there, and give the same numbers to other transactions.
 */
import { execute, type Pair, withOwn } from '../pair/pair.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { hasReached } from '../sql/gtids.ts'
import { DatabaseError } from '../sql/session.ts'

/** Logs a statement without effect under each such GTID. A failure is only noted, because clients can write without this. */
export async function logFilteredTail(
  pair: Pair,
  { flavour, position, applied, values }: DatabaseState,
): Promise<void> {
  if (values.get('log_slave_updates') !== 'ON' || hasReached(flavour, position, applied)) return
  try {
    await withOwn(pair, async session => {
      for (const gtid of applied.split(',').filter(one => !hasReached('MariaDB', position, one))) {
        const [domain, server, number] = gtid.split('-').map(Number)
        await execute(
          session,
          ['SET SESSION gtid_domain_id=?, server_id=?, gtid_seq_no=?', domain!, server!, number!],
          ['DROP TABLE IF EXISTS mysql.tandem_no_such_table'],
        )
      }
    })
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    pair.host.note(`${pair.resource}: the binary log lacks the GTID of a filtered transaction: ${error.message}`)
  }
}
