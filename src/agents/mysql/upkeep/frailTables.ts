/** Finds tables that a crash or a restart harms. An application can make one at any time. */
import { advise } from '../../../common/advice.ts'
import { printable } from '../../../common/untrustedText.ts'
import type { DataProblem } from '../../base/agent.ts'
import { type Pair, withOwn } from '../pair/pair.ts'
import type { Watch } from '../server/holdUps.ts'
import { ifDatabaseFails, type Row } from '../sql/session.ts'
import { tablesWithoutTransactions, toConvert } from '../sql/tables.ts'

const harms: Readonly<Record<string, string>> = {
  MyISAM: 'a crash can damage such a table, and lose its last rows',
  MEMORY: 'a restart empties such a table on that server alone, and then the replication can break',
}

/** The last result. A server with many tables answers slowly, so the search has a session of its own, and long pauses after it. */
export function frailTables(pair: Pair, watch: Watch): readonly DataProblem[] {
  const { clock } = pair.host
  const beganMs = clock.nowMs()
  if (beganMs >= (watch.tablesFromMs ?? 0)) {
    watch.tablesFromMs = Number.POSITIVE_INFINITY
    const query = `${tablesWithoutTransactions} AND ENGINE IN ('MyISAM', 'MEMORY') ORDER BY name`
    void withOwn(pair, session => session.query(query, [], 60_000))
      .catch(ifDatabaseFails(watch.tables ?? []))
      .then(rows => {
        watch.tables = rows
        watch.tablesFromMs = clock.nowMs() + Math.max(30_000, 100 * (clock.nowMs() - beganMs))
      })
  }
  return [...Map.groupBy(watch.tables ?? [], row => String(row['engine']))].map(problemOf)
}

function problemOf([engine, rows]: readonly [string, readonly Row[]]): DataProblem {
  const name = printable(String(rows[0]!['name']))
  const more = rows.length > 1 ? `and ${rows.length - 1} more have` : 'has'
  return {
    level: 'warning',
    code: 'TABLES',
    subject: engine,
    text: `the table ${name} ${more} the engine ${engine}, so ${harms[engine]}`,
    ...advise(`convert such tables on the primary, with: ${toConvert(name)}`),
  }
}
