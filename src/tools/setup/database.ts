/** The steps that make a replicating pair of two MariaDB or MySQL servers. The data of this host stay where they are. */
import { randomBytes } from 'node:crypto'
import { memoryFiles } from '../../agents/mysql/pair/memory.ts'
import {
  tablesWithoutTransactions,
  toConvert,
  whyFloatsAreRounded,
  whyHistoryIsLost,
} from '../../agents/mysql/reseed/dumpLimits.ts'
import { riskyNames } from '../../agents/mysql/sql/riskySettings.ts'
import {
  dumpAll,
  flavourOf,
  type Statement,
  statementsFor,
  systemSchemas,
  unsupported,
} from '../../agents/mysql/sql/statements.ts'
import { usualFolders } from '../../common/folders.ts'
import { listed } from '../../common/words.ts'
import type { Remote } from '../../remote/remote.ts'
import { monotonicClock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import type { Client } from './recipes.ts'
import {
  type NewFile,
  type Problem,
  patient,
  printedLines,
  readTexts,
  type Step,
  script,
  undoneBy,
  writeFiles,
} from './steps.ts'

export const databaseResource = 'mysqlrole::main'

const accounts = { own: 'tandem', replication: 'tandem_repl' } as const

const credentialsPath = '/etc/ha.d/database.cnf'

/** The server of this host. */
export interface Server {
  readonly unit: string
  readonly version: string
  readonly port: number
  readonly socket: string
  readonly serverId: number
  readonly hasBinlog: boolean
  /** The folder from which the server reads its last option files. */
  readonly folder: string
}

/** Defines the shell function `sql`, which runs its input as the administrator of the local server. */
const asAdministrator = `client=$(command -v mariadb || command -v mysql)
login=; "$client" --protocol=socket --host=localhost -e 'DO 1' </dev/null 2>/dev/null || [ ! -e /etc/mysql/debian.cnf ] || login=--defaults-file=/etc/mysql/debian.cnf
sql() { "$client" $login --protocol=socket --host=localhost --batch --skip-column-names; }`

const query = (remote: Remote, statements: string): Promise<string[] | string> =>
  printedLines(remote, `${asAdministrator}\nsql`, [], { ...patient, input: statements })

const execute = async (remote: Remote, statements: string): Promise<Problem> => {
  const rows = await query(remote, statements)
  return typeof rows === 'string' ? rows : undefined
}

/** The unit of the installed server; undefined if there is none. */
export async function serverUnit({ remote }: Machine): Promise<string | undefined> {
  const find =
    'for unit in mariadb mysql mysqld; do if systemctl cat "$unit" >/dev/null 2>&1; then echo "$unit"; exit; fi; done'
  const units = await printedLines(remote, find)
  return typeof units === 'string' ? undefined : units[0]
}

/** Each query prints a row only if the server cannot become a part of a new pair. */
const obstacles = `SELECT CONCAT('it has an account ', User, ' already; drop or rename that account') FROM mysql.user
  WHERE User IN ('${accounts.own}', '${accounts.replication}');
SELECT CONCAT('its account without a name hides the account of Tandem; type in its client: DROP USER ''''@''', Host, '''')
  FROM mysql.user WHERE User = '' AND Host = 'localhost';`

/** Why the running server of a machine cannot be used. */
export async function whyServerIsUnfit({ remote, name }: Machine): Promise<Problem> {
  const rows = await query(
    remote,
    `SELECT @@version;\nSHOW VARIABLES WHERE Variable_name = 'wsrep_on' AND Value = 'ON';\n${obstacles}`,
  )
  if (typeof rows === 'string')
    return `root cannot log in to the database server of ${name}: ${rows}\nStart the server. If it needs a password, write that into the section [client] of /root/.my.cnf there.`
  const [version = '', obstacle] = rows
  const sources = await query(
    remote,
    flavourOf(version) === 'MariaDB' ? 'SHOW ALL SLAVES STATUS' : statementsFor(version).replicaStatus[0],
  )
  const why =
    unsupported(version) ??
    (obstacle?.startsWith('wsrep_on') ? 'it is a node of a Galera cluster' : obstacle) ??
    (sources.length > 0
      ? 'it is set up as a replica of another server; end that replication, or make the pair by hand'
      : undefined)
  return why && `the database server of ${name} cannot be used: ${why}`
}

/** The filters among the settings that lose rows. Most of them end only with a restart. */
const filters = riskyNames.filter(name => /_(do|ignore|rewrite)_/.test(name))

/** The agent finds these obstacles too, but only when no undo is possible any more. */
async function whyNoCopy({ remote, name }: Machine): Promise<Problem> {
  const print = 'command -v my_print_defaults >/dev/null || exit 0; my_print_defaults mysqld mariadbd mariadb server'
  const options = await printedLines(remote, print)
  if (typeof options === 'string') return `cannot read the option files of the database server of ${name}: ${options}`
  const filter = options.find(line => filters.includes(line.replace(/^--(loose.)?|=.*/g, '').replaceAll('-', '_')))
  if (filter !== undefined)
    return `the database server of ${name} has the filter ${filter.slice(2)}, so a replica would lack rows; remove it from the option files, or make the pair by hand`
  const dump = `"$(command -v mariadb-dump || command -v mysqldump)" $login --protocol=socket --host=localhost "$@" >/dev/null`
  const failure = await script(remote, `${asAdministrator}\n${dump}`, [...dumpAll, '--where=0'], patient)
  return failure && `a dump of ${name} fails, so no copy is possible: ${failure}`
}

const debianCnf = '/etc/mysql/debian.cnf'

/** Whether the scripts of Debian log in to this server with a password, as on Ubuntu and on old installations. */
export const hasDebianPassword = async ({ remote }: Machine): Promise<boolean> =>
  (await script(remote, `grep -qs '^ *password *= *[^ ]' ${debianCnf}`)) === undefined

export const debianLoginStep = ([here, there]: Pair): Step => ({
  node: there.name,
  says: `copy ${debianCnf} from ${here.name}, because its accounts now count on both machines; the old file stays as ${debianCnf}.old`,
  async run() {
    const texts = await readTexts(here.remote, [debianCnf])
    if (typeof texts === 'string') return texts
    return (
      (await script(there.remote, '[ ! -e "$1" ] || [ -e "$1.old" ] || cp -p "$1" "$1.old"', [debianCnf])) ??
      writeFiles(there.remote, [{ path: debianCnf, text: texts[0] ?? '', mode: '600' }])
    )
  },
})

/** Returns the server, or the problem. */
export async function lookAtServer(here: Machine, unit: string, roundFloats: boolean): Promise<Server | string> {
  const unfit = await whyServerIsUnfit(here)
  if (unfit !== undefined) return unfit
  // The rows of MEMORY are meant to be lost, and the copy checks them itself.
  const tables = await query(here.remote, `${tablesWithoutTransactions} AND ENGINE <> 'MEMORY'`)
  if (typeof tables === 'string') return tables
  if (tables.length > 0)
    return [
      `${here.name} has tables without transactions, which neither a copy nor a crash leaves whole. Convert all ${tables.length} in the client of the database:`,
      ...tables.slice(0, 10).map(row => `  ${toConvert(row.split('\t')[0]!)};`),
    ].join('\n')
  const rows = await query(
    here.remote,
    `SELECT @@version, IF(@@port = 0, 3306, @@port), @@socket, @@server_id, @@log_bin`,
  )
  if (typeof rows === 'string') return rows
  const [version = '', port, socket = '', serverId, logBin] = rows[0]!.split('\t')
  const select = (text: string) => query(here.remote, `${statementsFor(version).noTimeLimit};\n${text}`)
  const noCopy =
    (await whyNoCopy(here)) ??
    (await whyHistoryIsLost(here.name, select)) ??
    (roundFloats ? undefined : await whyFloatsAreRounded(here.name, select))
  if (noCopy !== undefined) return noCopy
  const ofDebian = flavourOf(version) === 'MariaDB' ? '/etc/mysql/mariadb.conf.d' : '/etc/mysql/mysql.conf.d'
  return {
    unit,
    version,
    port: Number(port),
    socket,
    serverId: Math.max(1, Number(serverId)),
    hasBinlog: logBin === '1',
    folder: here.installer === 'dnf' ? '/etc/my.cnf.d' : ofDebian,
  }
}

const settingsOfFlavour = {
  MariaDB: [
    'log_slave_updates = ON',
    'gtid_strict_mode = ON',
    'binlog_format = ROW',
    'read_only = ON',
    'skip_slave_start = ON',
    'rpl_semi_sync_slave_enabled = ON',
  ],
  MySQL: [
    'gtid_mode = ON',
    'enforce_gtid_consistency = ON',
    'super_read_only = ON',
    'skip_replica_start = ON',
    'plugin_load_add = semisync_source.so',
    'plugin_load_add = semisync_replica.so',
    'loose_rpl_semi_sync_replica_enabled = ON',
    'replica_parallel_workers = 0',
  ],
}

/** Without an end, the new binary log would fill the disk. MySQL keeps it for 30 days by itself. */
const newBinlog = ['log_bin = mysql-bin', 'binlog_expire_logs_seconds = 864000']

/** @param at 0 for this host, 1 for the other machine. */
export function settingsFile({ version, serverId, hasBinlog, folder }: Server, at: number): NewFile {
  const lines = [
    '# Written by tandem setup. The server starts read-only; Tandem makes one of the two writable.',
    '[mysqld]',
    `server_id = ${serverId + at}`,
    ...(hasBinlog && at === 0 ? [] : newBinlog),
    // Otherwise the new binary log would forbid an application to create its triggers and functions.
    ...(hasBinlog ? [] : ['log_bin_trust_function_creators = ON']),
    'sync_binlog = 1',
    'innodb_flush_log_at_trx_commit = 1',
    ...settingsOfFlavour[flavourOf(version)],
    'skip_networking = OFF',
    'bind_address = *',
  ]
  return { path: `${folder}/zz-tandem.cnf`, text: `${lines.join('\n')}\n`, mode: '644' }
}

export type Passwords = Readonly<Record<keyof typeof accounts, string>>

/** MySQL takes at most 32 bytes for replication. The ending satisfies the usual rules for passwords. */
const newPassword = (): string => `${randomBytes(18).toString('base64url')}-Aa1`

export const newPasswords = (): Passwords => ({ own: newPassword(), replication: newPassword() })

export const credentialsFile = ({ own, replication }: Passwords): NewFile => ({
  path: credentialsPath,
  mode: '600',
  text: `[client]\nuser = ${accounts.own}\npassword = "${own}"\n\n[tandem]\nreplication_user = ${accounts.replication}\nreplication_password = "${replication}"\n`,
})

/** The section of agents.ini. `places` has NODE=ADDRESS of each node. */
export function databaseSection({ port, socket }: Server, places: readonly string[], semiSyncMs: number): string {
  return `[${databaseResource}]
databases = ${places.map(place => `${place}:${port}`).join(', ')}
socket = ${socket}
credentials = ${credentialsPath}
# A primary that is cut off must confirm no commit before the other node can take over.
${semiSyncLine(semiSyncMs)}
`
}

/** @param servesMs how long a primary that is cut off may go on serving. */
export const semiSyncLine = (servesMs: number): string => `semi_sync_timeout = ${Math.floor(servesMs / 1_000) + 1}s`

/** Outside the binary log, so that the two servers do not diverge. */
export function accountsStep(machine: Machine, { unit }: Server, passwords: Passwords): Step {
  const { remote, name } = machine
  const [own, replication] = [accounts.own, accounts.replication].map(user => `${user}@'%'`)
  const create = `SET SESSION sql_log_bin = 0;
CREATE USER ${own} IDENTIFIED BY '${passwords.own}'; GRANT ALL PRIVILEGES ON *.* TO ${own} WITH GRANT OPTION;
CREATE USER ${replication} IDENTIFIED BY '${passwords.replication}'; GRANT REPLICATION SLAVE ON *.* TO ${replication};`
  const drop = `systemctl start "$1"\n${asAdministrator}\necho "$2" | sql`
  return {
    node: name,
    says: `create the database accounts ${accounts.own} and ${accounts.replication}, with new random passwords`,
    run: () => execute(remote, create),
    ...undoneBy(remote, drop, [unit, `SET SESSION sql_log_bin = 0; DROP USER IF EXISTS ${own}, ${replication}`]),
  }
}

export function restartStep({ remote, name }: Machine, server: Server, at: number): Step {
  const file = settingsFile(server, at)
  const restart = `systemctl -q enable "$1"; systemctl restart "$1" || { journalctl -q -o cat -n 5 -u "$1" >&2; exit 1; }`
  return {
    node: name,
    says: `write ${file.path}, and restart ${server.unit} read-only`,
    async run() {
      const problem = (await writeFiles(remote, [file])) ?? (await script(remote, restart, [server.unit], patient))
      const rows = problem ?? (await query(remote, 'SELECT @@server_id, @@log_bin, @@read_only + 0, @@port, @@socket'))
      if (typeof rows === 'string') return rows
      const wanted = [server.serverId + at, 1, 1, server.port, server.socket].join('\t')
      if (rows[0] === wanted) return undefined
      return `server_id, log_bin, read_only, port and socket are ${rows[0]?.replaceAll('\t', ', ')}, and should be ${wanted.replaceAll('\t', ', ')}; another option file overrides ${file.path}, or the server does not read it`
    },
    ...undoneBy(remote, 'rm -f "$2"; systemctl restart "$1"', [server.unit, file.path]),
  }
}

const recordsDir = `${usualFolders.stateDir}/agents`

/** The files in which the agent remembers that the copy of its database is not finished. */
async function unfinishedCopyFiles(): Promise<NewFile[]> {
  const texts = new Map<string, string>()
  const files: TextFiles = {
    path: name => `${recordsDir}/${name}`,
    read: name => texts.get(name),
    remove: name => void texts.delete(name),
    write: async (name, text) => void texts.set(name, text),
  }
  const sinceBoot = { ...files, read: () => undefined, remove: () => undefined }
  await memoryFiles({ lasting: files, sinceBoot, clock: monotonicClock }, 'main').begin('rebuilding')
  return [...texts].map(([name, text]) => ({ path: files.path(name), text, mode: '600' }))
}

/** A shell condition: the database of this node still waits for its first copy. */
export const lacksCopy = `grep -qs '"rebuilding"' ${recordsDir}/mysqlrole-main.json`

const ownDatabases = `SELECT CONCAT('\`', REPLACE(SCHEMA_NAME, '\`', '\`\`'), '\`') FROM information_schema.SCHEMATA
  WHERE SCHEMA_NAME NOT IN (${systemSchemas.map(name => `'${name}'`).join()}) AND SCHEMA_NAME NOT LIKE '#mysql50#%'`

/**
 * Empties the server of the other machine, because the agent promotes no database that lacks data of the other one. The record of
 * the agent keeps the empty server from becoming the primary if the first start fails on this host.
 */
export function awaitCopyStep({ remote, name }: Machine, { version }: Server, mayErase: boolean): Step {
  const { resetAll, readOnly } = statementsFor(version)
  const texts = (statements: readonly Statement[]): string[] => statements.map(([text]) => text)
  return {
    node: name,
    says: `${mayErase ? 'ERASE all its databases for good; ' : ''}delete the binary log, and keep this database from becoming the primary before it has its copy`,
    erases: mayErase,
    async run() {
      const names = await query(remote, ownDatabases)
      if (typeof names === 'string') return names
      if (names.length > 0 && !mayErase) return `${name} has databases of its own now: ${listed(names)}`
      const drops = ['SET SESSION sql_log_bin = 0, foreign_key_checks = 0', ...names.map(one => `DROP DATABASE ${one}`)]
      return (
        (await execute(remote, [...texts(resetAll), ...drops, ...texts(readOnly(true))].join(';\n'))) ??
        (await script(remote, 'mkdir -p "$1"; chmod 700 "$1"', [recordsDir])) ??
        writeFiles(remote, await unfinishedCopyFiles())
      )
    },
    ...undoneBy(remote, 'rm -f "$1"/mysqlrole-main.*', [recordsDir]),
  }
}

/** It uses the service address and an ordinary account, because a privileged one could write to a read-only server. */
export function databaseClient(address: string, port: number): Client {
  const client = 'client=$(command -v mariadb || command -v mysql)'
  const asTandem = (statements: string): string =>
    `${client}; "$client" --defaults-file=${credentialsPath} --host=${address} --port=${port} --batch --skip-column-names <<END\n${statements}\nEND`
  // No user of the host can read the password of the drill on a command line, because it is made from a file of root.
  const password = `$(sha256sum <${credentialsPath} | cut -c1-24)-Aa1`
  return {
    where: 'to the database',
    prepare:
      asTandem(`CREATE DATABASE tandem_drill; CREATE TABLE tandem_drill.writes (id BIGINT PRIMARY KEY) ENGINE = InnoDB;
CREATE USER tandem_drill@'%' IDENTIFIED BY '${password}'; GRANT INSERT ON tandem_drill.writes TO tandem_drill@'%';`),
    write: `${client}; MYSQL_PWD=${password} "$client" --no-defaults --host=${address} --port=${port} --connect-timeout=2 --user=tandem_drill -e "INSERT INTO tandem_drill.writes VALUES ($1)"`,
    read: asTandem('SELECT id FROM tandem_drill.writes'),
    remove: asTandem(`DROP USER tandem_drill@'%'; DROP DATABASE tandem_drill`),
  }
}
