/** Applies the relay log of MariaDB from its files, because a start of its stopped replication would delete them. */
import { explain } from '../../../system/ran.ts'
import { execute, type Pair } from '../pair/pair.ts'
import { hasAppliedAll } from '../pair/promotionRule.ts'
import { loadOptions, passwordEnvironment } from '../server/clientPrograms.ts'
import { type DatabaseState, readState } from '../server/databaseState.ts'
import { asServer, findRelayLog } from '../server/logFiles.ts'
import { hasReached } from '../sql/gtids.ts'
import type { Session } from '../sql/session.ts'
import { statementsFor } from '../sql/statements.ts'

/**
 * mariadb-binlog ends with an error if a GTID domain has no transaction in the log, but its output is whole. At a damaged event it
 * stops, and the transactions before that one are applied.
 */
const script = `
set -e
base=$1 from=$2 sql=$3 binlog=$4 client=$5
shift 5
found=$(as_server sh -c '! ls -- "\${0%/*}/" 2>&1 >/dev/null | grep "Permission denied" >&2 || exit
for file in "$0".[0-9]*; do [ ! -f "$file" ] || echo yes; done' "$base")
if [ -z "$found" ]; then echo "no relay log"; exit 0; fi
umask 077
mkdir -p "$(dirname "$sql")"
trap 'rm -f "$sql"' EXIT
errors=$(as_server sh -c 'exec "$@" -- "$0".[0-9]*' "$base" "$binlog" --no-defaults \${from:+--start-position="$from"} 2>&1 >"$sql") && errors= ||
  errors=$(echo "\${errors:-$binlog has failed}" | grep -v "never reached expected GTID" || :)
case $errors in '' | *'Could not read entry'*) "$client" "$@" <"$sql" ;; esac
[ -z "$errors" ] || { echo "$errors" >&2; exit 1; }
`

/** Returns why that has failed, or undefined. It may be repeated. */
export async function applyFiles(pair: Pair, session: Session, state: DatabaseState): Promise<string | undefined> {
  const { host, resource, settings } = pair
  await countAsApplied(session)
  const [row] = await session.query('SELECT @@gtid_current_pos AS pos')
  const base = await findRelayLog(session, state.replica!)
  const sql = host.lasting.path(`mysqlrole-${settings.name}-relay.sql`)
  const { programs } = statementsFor(state.version)
  const account = loadOptions(settings, state)
  const args = [base, String(row?.['pos'] ?? ''), sql, programs.binlog[0]!, programs.client[0]!, ...account]
  const ran = await host.run({
    resource,
    action: 'start',
    file: 'sh',
    args: ['-c', asServer(pair) + script, 'sh', ...args],
    env: passwordEnvironment(settings),
    timeoutMs: settings.drainTimeoutMs,
  })
  await countAsApplied(session)
  if (!ran.ok)
    return `the relay log of the replica (${base}.*) could not be applied to its end: ${explain({ ...ran, command: `${programs.binlog[0]} | ${programs.client[0]}` })}`
  if (/^no relay log$/m.test(ran.output))
    return hasAppliedAll(state, state.replica!)
      ? undefined
      : `the replica has not applied all received transactions, and its relay log files (${base}) are missing`
  host.note(`${resource}: applied the relay log from its files`)
  return undefined
}

/** What the client program applies moves only the binary log. A second attempt, or the replication, would apply it again. */
async function countAsApplied(session: Session): Promise<void> {
  const { position, applied, server } = await readState(session)
  const [domainOf, serverOf] = [(gtid: string) => gtid.split('-')[0], (gtid: string) => gtid.split('-')[1]]
  const further = position.split(',').filter(one => serverOf(one) !== server && !hasReached('MariaDB', applied, one))
  const others = applied.split(',').filter(one => one !== '' && !further.map(domainOf).includes(domainOf(one)))
  if (further.length > 0) await execute(session, ['SET GLOBAL gtid_slave_pos=?', [...others, ...further].join(',')])
}
