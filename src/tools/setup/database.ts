/** The steps that make a replicating pair of two MariaDB or MySQL servers. The data of this host stay where they are. */

import { credentialsOfSetup } from '../../agents/mysql/config/credentials.ts'
import { memoryFiles } from '../../agents/mysql/pair/memory.ts'
import { scriptOf } from '../../agents/mysql/reseed/backupHost.ts'
import { riskyNames } from '../../agents/mysql/sql/riskySettings.ts'
import {
  flavourOf,
  quotedName,
  type Statement,
  statementsFor,
  systemSchemas,
  unsupported,
} from '../../agents/mysql/sql/statements.ts'
import { tablesWithoutTransactions, toConvert } from '../../agents/mysql/sql/tables.ts'
import { caught, failIf, failure, orElse, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { shellWord } from '../../common/shellWord.ts'
import { printable } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { failureOf } from '../../remote/remote.ts'
import { monotonicClock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import {
  type Account,
  accountName,
  type Passwords,
  readAccounts,
  toChangeAccounts,
  usualUsers,
  wantedAccounts,
} from './databaseAccounts.ts'
import { hasOwnCertificate, hasPairCertificate, tlsLines } from './databaseTls.ts'
import type { Machine } from './machine.ts'
import {
  askServer,
  linesNotIn,
  neededLines,
  noLogin,
  query,
  type RunningServer,
  selectOn,
  variablesOf,
  whyOverridden,
  whyReplica,
} from './mariadb.ts'
import type { Pair } from './networks.ts'
import { shell, withTrust } from './shell.ts'
import {
  isTrue,
  type NewFile,
  patient,
  printedLines,
  restoreLine,
  type Step,
  script,
  undoneBy,
  writeFiles,
} from './steps.ts'
import { type Survey, timeZone } from './survey.ts'
import { checkFilesOrDump } from './wayOfCopy.ts'
import { newPassword } from './writers.ts'

const databaseAgent = 'mysqlrole'
export const databaseResource = `${databaseAgent}::main`
export const isDatabase = ({ agent }: { readonly agent: string }): boolean => agent === databaseAgent

/** The server that a host gets if it has none. */
export const usualServer = { package: 'mariadb-server', unit: 'mariadb' } as const

/** The server of this host. */
export interface Server extends RunningServer {
  readonly version: string
  readonly port: number
  readonly socket: string
  readonly serverId: number
  /** For the other machine. Two replicas with one id would throw each other off. */
  readonly otherId: number
  readonly hasBinlog: boolean
  /** A server runs only one such file, and this one is not Tandem's. */
  readonly hasInitFile?: boolean
  /** It is the primary of a pair already. */
  readonly isInPair?: boolean
  /** Where both servers will listen. */
  readonly addresses: readonly string[]
  /** Both will have the certificate of the pair. */
  readonly getsCertificate: boolean
}

/** The unit of the installed server; undefined if there is none. */
export async function serverUnit({ remote }: Machine): Promise<string | undefined> {
  const find =
    'for unit in mariadb mysql mysqld; do if systemctl cat "$unit" >/dev/null 2>&1; then echo "$unit"; exit; fi; done'
  return (await printedLines(remote, find))[0]
}

/** It prints a row only if the server cannot become a part of a new pair. */
const obstacles = `SELECT CONCAT('it has an account ', User, ' already; drop or rename that account') FROM mysql.user
  WHERE User IN ('${usualUsers.own}', '${usualUsers.replication}');`

/** Throws if the running server of a machine cannot be used. */
export async function checkServer({ remote, name }: Machine, isInPair = false): Promise<void> {
  const [version = '', obstacle] = await query(
    remote,
    `SELECT @@version;\nSHOW VARIABLES WHERE Variable_name = 'wsrep_on' AND Value = 'ON';\n${isInPair ? '' : obstacles}`,
  ).catch(noLogin(name))
  const why =
    unsupported(version) ??
    (obstacle?.startsWith('wsrep_on') ? 'it is a node of a Galera cluster' : obstacle) ??
    (isInPair ? undefined : await whyReplica(remote, version))
  if (why) throw failure`the database server of ${name} cannot be used: ${why}`
}

/** The filters among the settings that lose rows. Most of them end only with a restart. */
const filters = riskyNames.filter(name => /_(do|ignore|rewrite)_/.test(name))

/** The agent finds them too, but only when no undo is possible any more. */
async function checkFilters({ remote, name }: Machine): Promise<void> {
  const options = await printedLines(remote, shell('mariadb-options')).catch(
    reworded(why => `cannot read the option files of the database server of ${name}: ${why}`),
  )
  const filter = options.find(line => filters.includes(line.replace(/^--(loose.)?|=.*/g, '').replaceAll('-', '_')))
  if (filter !== undefined)
    throw failure`the database server of ${name} has the filter ${filter.slice(2)}, so a replica would lack rows; remove it from the option files, or make the pair by hand`
}

const debianCnf = '/etc/mysql/debian.cnf'

/** Whether the scripts of Debian log in to this server with a password, as on Ubuntu and on old installations. */
export const hasDebianPassword = ({ remote }: Machine): Promise<boolean> =>
  isTrue(remote, withTrust(`read_file ${debianCnf} | grep -q '^ *password *= *[^ ]'`))

/** Whether root logs in with a password from its own files. */
export const hasRootPassword = ({ remote }: Machine): Promise<boolean> =>
  isTrue(
    remote,
    `${shell('lib-mariadb')}\ncase $login in --no-defaults | *debian.cnf) exit 1 ;; esac; login=--no-defaults; ! sql -e 'DO 1'`,
  )

export const loginFiles = (ofDebian = false, ofRoot = false): string[] => [
  ...(ofDebian ? [debianCnf] : []),
  ...(ofRoot ? ['/root/.my.cnf', '/root/.mylogin.cnf'] : []),
]

export const loginFilesStep = ([here, there]: Pair, paths: readonly string[]): Step => ({
  node: there.name,
  says: `copy ${listed(paths)} from ${here.name}, because its accounts now count on both machines; an old file stays with the ending .old`,
  async run() {
    const send = withTrust('[ -e "$1" ] || exit 0; (reach_file "$1"); read_file "$1" | base64')
    const receive = withTrust(
      '[ ! -e "$1" ] || [ -e "$1.old" ] || read_file "$1" | put_file "$1.old" 600; base64 -d | put_file "$1" 600',
    )
    for (const path of paths) {
      const lines = await printedLines(here.remote, send, [path])
      if (lines.length > 0) await script(there.remote, receive, [path], { input: lines.join('\n') })
    }
  },
})

/** A dump has the local times of each event, and the server that loads it reads them in its own zone. */
const zoneOfEvents: Survey['alike'][number] = {
  script: timeZone.script,
  warning: (zone, other) =>
    `${other} has another time zone, so the scheduled events would run at other times there\nType there: timedatectl set-timezone ${shellWord(zone)}`,
  isObstacle: true,
}

/** @param needed the addresses of the two databases, and the service addresses. */
export async function inspectServer(
  here: Machine,
  unit: string,
  roundFloats: boolean,
  needed: readonly string[],
  { isInPair = false } = {},
): Promise<Server> {
  await checkServer(here, isInPair)
  const running = await askServer(here, unit)
  const setting = (name: string): string => running.variables.get(name) ?? ''
  const version = setting('version')
  // MEMORY too: a replica that was restarted lacks those rows, and stops at the first change of one.
  const tables = isInPair ? [] : await selectOn(here.remote, version)(tablesWithoutTransactions)
  const cures = tables.slice(0, 10).map(name => `  ${toConvert(printable(name))};`)
  if (tables.length > 0)
    throw failure`${here.name} has tables without transactions, which a crash can damage or empty on one server alone. Convert all ${tables.length} in the client of the database:\n${cures.join('\n')}`
  if (!isInPair) await checkFilters(here)
  await checkFilesOrDump(here, running.variables, roundFloats)
  const replicas = await query(here.remote, flavourOf(version) === 'MariaDB' ? 'SHOW SLAVE HOSTS' : 'SHOW REPLICAS')
  if (replicas.length > 0 && setting('gtid_mode').startsWith('OFF'))
    throw failure`the database server of ${here.name} has replicas that use no GTIDs, and those would stop; switch gtid_mode on for all of them first`
  const events = await query(here.remote, "SELECT 1 FROM information_schema.EVENTS WHERE TIME_ZONE = 'SYSTEM' LIMIT 1")
  const serverId = Math.max(1, Number(setting('server_id')))
  const persisted = running.fixed.filter(({ line }) => !line.startsWith('-')).map(({ line }) => line.split('=')[0]!)
  const warnings = [
    ...running.survey.warnings,
    ...(replicas.length === 0 || isInPair
      ? []
      : [`the database server of ${here.name} has replicas; let them use the service address, and GTIDs`]),
    ...(persisted.length === 0
      ? []
      : [
          `SET PERSIST has set ${listed(persisted)} on ${here.name} alone; type the same on the other server afterwards`,
        ]),
  ]
  const server = {
    ...running,
    survey: { ...running.survey, warnings, ...(events.length > 0 && { alike: [zoneOfEvents] }) },
    version,
    port: running.survey.ports[0]!,
    socket: setting('socket'),
    serverId,
    otherId: Math.max(serverId, ...replicas.map(row => Number.parseInt(row, 10) || 0)) + 1,
    hasBinlog: setting('log_bin') === 'ON',
    hasInitFile: !['', `${startOfReplica}.sql`].includes(setting('init_file')),
    isInPair,
    addresses: await running.listener.widened(running.listener.running, needed),
    getsCertificate: isInPair ? hasPairCertificate(running) : !(await hasOwnCertificate(running)),
  }
  // The other machine gets the same command line, and needs another server_id.
  failIf(whyOverridden(running, [...settingsLines(server, 1), ...(isInPair ? [] : settingsLines(server, 0))]))
  return server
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

/** The files of the package by which MariaDB refuses the writes of privileged accounts from its start on. */
const startOfReplica = '/usr/lib/tandem/mariadb-start'

type Settled = Pick<
  Server,
  'version' | 'serverId' | 'otherId' | 'hasBinlog' | 'hasInitFile' | 'lastFile' | 'addresses' | 'getsCertificate'
>

/** @param at 0 for this host, 1 for the other machine. */
const settingsLines = (
  { version, serverId, otherId, hasBinlog, addresses, getsCertificate }: Settled,
  at: number,
): string[] => [
  `server_id = ${at === 0 ? serverId : otherId}`,
  ...(hasBinlog && at === 0 ? [] : newBinlog),
  // Otherwise the new binary log would forbid an application to create its triggers and functions.
  ...(hasBinlog ? [] : ['log_bin_trust_function_creators = ON']),
  ...settingsOfFlavour[flavourOf(version)],
  'sync_relay_log = 1',
  ...neededLines(addresses),
  ...(getsCertificate ? tlsLines('_') : []),
]

export function settingsFile(server: Settled, at: number): NewFile {
  const header = [
    '# Written by tandem setup. The server starts read-only; Tandem makes one of the two writable.',
    '[mysqld]',
  ]
  const closes = flavourOf(server.version) === 'MariaDB' && !server.hasInitFile
  const lines = [...header, ...settingsLines(server, at), ...(closes ? [`!include ${startOfReplica}.cnf`] : [])]
  return { path: server.lastFile, text: `${lines.join('\n')}\n`, mode: '644' }
}

export const newPasswords = (): Passwords => ({ own: newPassword(), replication: newPassword() })

export function credentialsFile({ own, replication }: Passwords, { getsCertificate }: Settled): NewFile {
  const lines = [
    ...['[client]', `user = ${usualUsers.own}`, `password = "${own}"`, ...(getsCertificate ? tlsLines('-') : [])],
    ...['', '[tandem]', `replication_user = ${usualUsers.replication}`, `replication_password = "${replication}"`],
  ]
  return { path: credentialsOfSetup, mode: '600', text: `${lines.join('\n')}\n` }
}

/** The section of agents.ini. `places` has NODE=ADDRESS of each node. */
export function databaseSection({ port, socket }: Server, places: readonly string[], semiSyncMs: number): string {
  return `[${databaseResource}]
databases = ${places.map(place => `${place}:${port}`).join(', ')}
socket = ${socket}
credentials = ${credentialsOfSetup}
# A primary that is cut off must confirm no commit before the other node can take over.
${semiSyncLine(semiSyncMs)}
`
}

/** @param servesMs how long a primary that is cut off may go on serving. */
export const semiSyncLine = (servesMs: number): string => `semi_sync_timeout = ${Math.floor(servesMs / 1_000) + 1}s`

/** Outside the binary log, so that the two servers do not diverge. */
export function accountsStep(machine: Machine, server: Server, passwords: Passwords, hosts: readonly string[]): Step {
  const { remote, name } = machine
  const { unit, isInPair, getsCertificate } = server
  const { users = usualUsers } = passwords
  // In a pair that exists, the copy soon brings the accounts of the other server.
  const wanted = wantedAccounts(passwords, hosts, getsCertificate ? 'X509' : isInPair ? 'NONE' : 'SSL')
  // The settings of a pair close MySQL to root too. MariaDB skips a comment with that version.
  const unlogged = `SET NAMES utf8mb4, SESSION sql_log_bin = 0;${isInPair ? ' /*!80000 SET GLOBAL super_read_only = OFF */;' : ''}`
  const dropping = (some: readonly Account[]): string =>
    `${unlogged}${some.map(one => `DROP USER IF EXISTS ${accountName(one)};`).join('')}`
  const drop = `systemctl start "$1"\necho "$2" | (${shell('mariadb-sql')})`
  return {
    node: name,
    says: `create the database accounts ${users.own} and ${users.replication}, only for ${listed(hosts)}, with ${isInPair ? 'the passwords of the pair' : 'new random passwords'}`,
    async run() {
      const create = await toChangeAccounts({ machine, variables: await variablesOf(machine) }, passwords, [], wanted)
      await query(remote, `${dropping(await readAccounts(remote, passwords))}\n${create}`)
    },
    ...undoneBy(remote, drop, [unit, dropping([...wanted, ...wanted.map(one => ({ ...one, user: 'tandem_draft' }))])]),
  }
}

const restart = `systemctl -q enable "$1"; systemctl restart "$1" || { journalctl -q -o cat -n 5 -u "$1" >&2; exit 1; }`

/**
 * What the file of the settings has before `restartStep`. A server cannot start while it is told to include a file that is missing. And that
 * of the other machine must start with the settings of this host, which may name an address of this host.
 */
function firstSettings({ include, addresses }: Server, at: number): string | undefined {
  if (at === 1) return `${['[mysqld]', ...neededLines(addresses)].join('\n')}\n`
  return include.length > 0 ? '' : undefined
}

export function firstSettingsSteps({ remote, name }: Machine, server: Server, at: number): Step[] {
  const [path, text] = [server.lastFile, firstSettings(server, at)]
  if (text === undefined) return []
  const run = (): Promise<void> => writeFiles(remote, [{ path, text, mode: '644' }])
  return [{ node: name, says: `make ${path}`, run, ...undoneBy(remote, withTrust(restoreLine(path, undefined))) }]
}

export function restartStep(machine: Machine, server: Server, at: number): Step {
  const { remote, name } = machine
  const file = settingsFile(server, at)
  const restore = restoreLine(file.path, firstSettings(server, at))
  return {
    node: name,
    says: `write ${file.path}, and restart ${server.unit} read-only`,
    async run() {
      await writeFiles(remote, [file])
      await script(remote, restart, [server.unit], patient)
      const variables = await variablesOf(machine)
      const wanted = [...settingsLines(server, at), `port = ${server.port}`, `socket = ${server.socket}`]
      // The older name of this setting may be in use.
      const wrong = linesNotIn(variables, wanted).filter(line => !line.startsWith('binlog_expire'))
      if (wrong.length > 0)
        throw failure`the server runs without ${listed(wrong)}; another option file overrides ${file.path}, or the server does not read it`
    },
    ...undoneBy(remote, withTrust(`${restore}; systemctl restart "$1"`), [server.unit]),
  }
}

/**
 * Before the settings are copied, so that the server can say how its own files are laid out. The undo comes after theirs. The server of
 * a clone may not start yet, because it names an address of this host.
 */
export const startServerStep = ({ remote, name }: Machine, { unit }: Server, wasRunning: boolean): Step => ({
  node: name,
  says: `start ${unit}`,
  run: () => script(remote, 'systemctl start "$1" || systemctl reset-failed "$1"', [unit], patient),
  ...undoneBy(
    remote,
    `systemctl ${wasRunning ? 'restart' : 'stop'} "$1" || { journalctl -q -o cat -n 12 -u "$1" >&2; exit 1; }`,
    [unit],
  ),
})

/** A server cannot start on files that were made with other values of these. */
const layout = [
  ...['datadir', 'innodb_page_size', 'lower_case_table_names', 'innodb_data_home_dir', 'innodb_data_file_path'],
  ...['innodb_log_group_home_dir', 'innodb_undo_directory', 'aria_log_dir_path', 'aria_block_size'],
]

const startUnit = `systemctl reset-failed "$1" || :; systemctl start "$1" || { journalctl -q -o cat -n 5 -u "$1" >&2; exit 1; }`

/** The system tables that a server reads before it has judged its options. */
const readAtStart = `SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql'
  AND (TABLE_NAME LIKE 'time_zone%' OR TABLE_NAME IN ('plugin', 'component', 'func', 'servers'))`

/** An option may name a time zone, or belong to a plugin. The server then starts only with those rows, which the copy brings too late. */
async function addFirstRows({ remote }: Machine, { machine, version, unit, user, program, variables }: Server) {
  const tables = await selectOn(machine.remote, version)(readAtStart)
  const rows = await machine.remote.run(['sh', '-ec', shell('mariadb-system-rows'), 'sh', ...tables], patient)
  if (rows.code !== 0) throw failure`the system tables of ${machine.name} cannot be read: ${failureOf(rows)}`
  const options = [...layout.slice(1), 'innodb_undo_tablespaces', 'innodb_doublewrite_dir', 'basedir'].flatMap(name =>
    variables.get(name) ? `--loose-${name}=${variables.get(name)}` : [],
  )
  await script(remote, 'systemctl stop "$1"', [unit], patient)
  const argv = scriptOf(user, shell('mariadb-first-rows'), variables.get('datadir')!, program, ...options)
  const emptied = tables.map(name => `DELETE FROM ${quotedName(name)};\n`).join('')
  await script(remote, '"$@"; sync', argv, { ...patient, input: `${emptied}${rows.stdout}` })
}

/**
 * The server of the other machine still runs with its former settings.
 * @param folders the real paths of the data on this host, the datadir first.
 */
export function ownFilesStep(there: Machine, server: Server, folders: readonly string[], ending: string): Step {
  const { remote, name } = there
  const { unit, user, variables } = server
  return {
    node: name,
    says: `restart ${unit} with those settings; if they do not fit its files, give it empty folders, and keep the old ones with the ending ${ending}`,
    async run() {
      const theirs = await variablesOf(there).catch(orElse(undefined)) // the server of a clone may not run
      const differs = theirs && layout.some(key => theirs.get(key) !== variables.get(key))
      // The datadir may have become a link to a folder that this machine lacks.
      const hasFiles = await isTrue(remote, '[ -d "$1/mysql" ]', folders.slice(0, 1))
      const uuid = variables.get('server_uuid') ?? ''
      const keeps = hasFiles && !differs
      if (keeps) await script(remote, shell('mariadb-keep-folders'), [unit, uuid, user, ...folders], patient)
      else await script(remote, shell('mariadb-new-folders'), [unit, ending, user, ...folders], patient)
      const start = () => script(remote, startUnit, [unit], patient)
      // A unit may count the server as started before that has judged its options.
      if (!keeps || (await caught(start().then(() => variablesOf(there))))) {
        await addFirstRows(there, server)
        await start()
      }
      await checkServer(there, server.isInPair)
    },
    ...undoneBy(remote, shell('mariadb-old-folders'), [unit, ending, ...folders]),
  }
}

/** The copy logs in like this, but only when no undo is possible any more. */
export const reachStep = ([here, there]: Pair, { port, getsCertificate }: Server, address: string): Step => ({
  node: there.name,
  says: `see that it can log in to the database of ${here.name}`,
  run: () =>
    script(
      there.remote,
      withTrust(`client=$(roots_program mariadb mysql)
"$client" --defaults-file=${credentialsOfSetup} --local-infile=0 --loose-ssl --loose-${getsCertificate ? '' : 'skip-'}ssl-verify-server-cert --loose-get-server-public-key --connect-timeout=20 --host="$1" --port="$2" -e 'DO 1'`),
      [address, `${port}`],
    ),
})

const recordsDir = `${usualFolders.stateDir}/agents`

/** The files in which the agent remembers that the copy of its database is not finished. */
async function unfinishedCopyFiles(resource: string): Promise<NewFile[]> {
  const texts = new Map<string, string>()
  const files: TextFiles = {
    path: name => `${recordsDir}/${name}`,
    read: name => texts.get(name),
    remove: name => void texts.delete(name),
    write: async (name, text) => void texts.set(name, text),
  }
  const sinceBoot = { ...files, read: () => undefined, remove: () => undefined }
  await memoryFiles({ lasting: files, sinceBoot, clock: monotonicClock }, resource).beginCopy()
  return [...texts].map(([name, text]) => ({ path: files.path(name), text, mode: '600' }))
}

const ownDatabases = `SELECT CONCAT('\`', REPLACE(SCHEMA_NAME, '\`', '\`\`'), '\`') AS name FROM information_schema.SCHEMATA
  WHERE SCHEMA_NAME NOT IN (${systemSchemas.map(name => `'${name}'`).join()}) AND SCHEMA_NAME NOT LIKE '#mysql50#%'`

/**
 * Empties the server of the other machine, because the agent promotes no database that lacks data of the other one. The record of
 * the agent keeps the empty server from becoming the primary if the first start fails on this host.
 */
export function awaitCopyStep(
  { remote, name }: Machine,
  { version }: Server,
  mayErase: boolean,
  resource = 'main',
): Step {
  const { resetAll, readOnly } = statementsFor(version)
  const texts = (statements: readonly Statement[]): string[] => statements.map(([text]) => text)
  return {
    node: name,
    says: `${mayErase ? 'ERASE all its databases for good; ' : ''}delete the binary log, and keep this database from becoming the primary before it has its copy`,
    erases: mayErase,
    async run() {
      const names = await selectOn(remote, version)(ownDatabases)
      if (names.length > 0 && !mayErase)
        throw failure`${name} has databases of its own now: ${printable(listed(names))}`
      const drops = [
        'SET NAMES utf8mb4, SESSION sql_log_bin = 0, foreign_key_checks = 0',
        ...names.map(one => `DROP DATABASE ${one}`),
      ]
      // An event may write until its database is gone.
      await query(remote, [...texts(resetAll), ...drops, ...texts(resetAll), ...texts(readOnly(true))].join(';\n'))
      await script(remote, 'mkdir -p "$1"; chmod 700 "$1"', [recordsDir])
      await writeFiles(remote, await unfinishedCopyFiles(resource))
    },
    ...undoneBy(remote, 'rm -f "$1/mysqlrole-$2".*', [recordsDir, resource]),
  }
}
