/** Asks the running server of MariaDB or MySQL, and gives it settings that count last. */

import { posix } from 'node:path'
import type { Select } from '../../agents/mysql/reseed/dumpLimits.ts'
import { flavourOf, statementsFor } from '../../agents/mysql/sql/statements.ts'
import { tablesWithoutTransactions } from '../../agents/mysql/sql/tables.ts'
import { attempt, caught, Failure, failure, reworded } from '../../common/failure.ts'
import { isMine } from '../../common/hostNetwork.ts'
import { boundAddresses, isHostName, isWildcard, withAddresses } from '../../common/listening.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Remote } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import { append, type Edit } from './serviceSettings.ts'
import { shell, withTrust } from './shell.ts'
import { patient, printedLines, valuesOf, type WhyNot } from './steps.ts'
import { type Client, joinSurveys, type Listener, notRunning, pathsIn, type Survey, timeZone } from './survey.ts'

/** Runs statements as the administrator of the local server. Returns the rows, with tabs between their fields. */
export const query = (remote: Remote, statements: string): Promise<string[]> =>
  printedLines(remote, shell('mariadb-sql'), [], { ...patient, input: statements })

/** For names and other texts of users: the client would print them with escapes, and in the character set of its option files. */
export const selectOn =
  (remote: Remote, version: string): Select =>
  async text => {
    const exact = `SELECT CONCAT('x', COALESCE(HEX(CONVERT(name USING utf8mb4)), '')) FROM (${text}) AS answer`
    const rows = await query(remote, `SET NAMES utf8mb4; ${statementsFor(version).noTimeLimit};\n${exact}`)
    return rows.map(row => Buffer.from(row.slice(1), 'hex').toString())
  }

export const noLogin = (name: string) =>
  reworded(
    why =>
      `root cannot log in to the database server of ${name}: ${why}\nStart the server. If it needs a password, write that into the section [client] of /root/.my.cnf there.`,
  )

export type Variables = ReadonlyMap<string, string>

export async function variablesOf({ remote, name }: Machine): Promise<Variables> {
  const rows = await query(remote, 'SHOW GLOBAL VARIABLES').catch(noLogin(name))
  return new Map(rows.map(row => row.split('\t') as [string, string]))
}

export interface RunningServer {
  readonly machine: Machine
  readonly unit: string
  readonly variables: Variables
  readonly user: string
  readonly program: string
  /** NAME=VALUE of the settings that no option file can change. */
  readonly fixed: readonly { readonly line: string; readonly cure: string }[]
  /** Where a file counts after all others, and the edit that makes the server read it, if it would not. */
  readonly lastFile: string
  readonly include: readonly Edit[]
  readonly listener: Listener
  /** The folders with its data, and what it needs besides. */
  readonly survey: Survey
}

const dataFolders = [
  ...[
    'datadir',
    'innodb_data_home_dir',
    'innodb_log_group_home_dir',
    'innodb_undo_directory',
    'innodb_doublewrite_dir',
  ],
  ...['aria_log_dir_path', 'rocksdb_datadir', 'rocksdb_wal_dir'],
]
/** After a crash the server does not start without its binary log. */
const dataFiles = ['log_bin_basename', 'log_bin_index', 'keyring_file_data']
/** It writes these itself, so only their folders are needed. */
const isOutput = (name: string): boolean =>
  /log|pid_file|socket|audit_file|tmpdir|secure_file_priv|_dir$|^basedir$/.test(name)

/** The files of tables that were made with DATA DIRECTORY. */
const placedTables = {
  MariaDB: "SELECT FILENAME FROM information_schema.INNODB_SYS_TABLESPACES WHERE FILENAME LIKE '/%'",
  MySQL: "SELECT PATH FROM information_schema.INNODB_DATAFILES WHERE PATH LIKE '/%'",
}

/** Old versions, and MySQL without its performance schema, lack some of the tables and columns. */
const noSuchTable = /^ERROR (1049|1054|1109|1146|1286) /m

/** As `innodb_flush_log_at_trx_commit` for `--loose-innodb-flush-log-at-trx-commit=2`. */
const nameIn = (line: string): string => line.replace(/^(--)?(loose.)?|\s*=.*/g, '').replaceAll('-', '_')
const valueIn = (line: string): string => /=\s*(.*)/.exec(line)?.[1] ?? 'ON'

const plain = (value: string): string =>
  value
    .toUpperCase()
    .replace(/^(TRUE|1|YES)$/, 'ON')
    .replace(/^(FALSE|0|NO)$/, 'OFF')

function placeOfSettings(lines: readonly string[]): Pick<RunningServer, 'lastFile' | 'include'> {
  const top = valuesOf(lines, 'top-file').at(-1) ?? '/etc/my.cnf'
  const folder = /^\s*!includedir\s+(\S+?)\/?\s*$/.exec(valuesOf(lines, 'last-line').at(-1) ?? '')?.[1]
  const usual = `${folder}/zz-tandem.cnf`
  const isLater = (file: string): boolean => posix.dirname(file) === folder && file > usual
  if (folder !== undefined && !valuesOf(lines, 'option-file').some(isLater)) return { lastFile: usual, include: [] }
  const lastFile = posix.join(posix.dirname(top), posix.dirname(top) === '/etc' ? 'my.tandem.cnf' : 'tandem.cnf')
  return { lastFile, include: [append([top], [`!include ${lastFile}`])] }
}

/** These values go into option files, agents.ini and commands. */
function whyNotPlain(variables: Variables, port: number): WhyNot {
  if (!Number.isInteger(port) || port < 1 || port > 65_535) return 'a port that is not a number from 1 to 65535'
  const forms = {
    datadir: /^\/[^\\]*$/,
    server_id: /^\d+$/,
    bind_address: /^[\w.:*%, -]*$/,
    socket: /^[\w./+@~-]*$/,
    log_bin_basename: /^[^\\#'"]*$/,
    log_bin_index: /^[^\\#'"]*$/,
  }
  const [name] = Object.entries(forms).find(([key, form]) => !form.test(variables.get(key) ?? '')) ?? []
  return name && `${name} = ${shellWord(variables.get(name) ?? '')}, which cannot be written into a file of settings`
}

export async function askServer(machine: Machine, unit: string): Promise<RunningServer> {
  const { remote } = machine
  const lines = await printedLines(remote, shell('ask-mariadb'), [], patient)
  const [[user], [program = '']] = [valuesOf(lines, 'user'), valuesOf(lines, 'program')]
  if (user === undefined) throw notRunning(unit, machine)
  const variables = await variablesOf(machine)
  const setting = (name: string): string => variables.get(name) ?? ''
  const datadir = setting('datadir')
  const port = Number(setting('port')) || Number(valuesOf(lines, 'port').at(-1) ?? 3306)
  const odd = whyNotPlain(variables, port)
  if (odd !== undefined)
    throw failure`the database server of ${machine.name} reports ${odd}; correct that, and restart ${unit}`
  const inData = (path: string): string => posix.resolve(datadir, path)
  const flavour = flavourOf(setting('version'))
  const rowsOf = async (text: string): Promise<string[]> => {
    const rows = await attempt(query(remote, text))
    if (!(rows instanceof Failure)) return rows
    if (noSuchTable.test(rows.message)) return []
    throw rows
  }
  const persisted = "SELECT CONCAT(VARIABLE_NAME, '=', VARIABLE_VALUE) FROM performance_schema.persisted_variables"
  const linked = await printedLines(remote, 'find "$1" -mindepth 1 -maxdepth 1 -type l -xtype d', [datadir])
  const paths = [...variables].flatMap(([name, value]) =>
    pathsIn(name.endsWith('tmpdir') ? value.replaceAll(':', ' ') : value.replace(/^FILE:/, '')).map(path => ({
      name,
      path,
    })),
  )
  const survey = joinSurveys([
    {
      data: [
        ...dataFolders.map(setting).filter(Boolean).map(inData),
        ...dataFiles
          .map(setting)
          .filter(Boolean)
          .map(file => posix.dirname(inData(file))),
        ...pathsIn(setting('innodb_data_file_path')).map(posix.dirname),
        ...(await rowsOf(placedTables[flavour])).map(posix.dirname),
        ...linked,
      ],
      named: [
        ...[program, ...valuesOf(lines, 'option-file'), ...valuesOf(lines, 'option-folder')],
        ...paths.flatMap(({ name, path }) => (isOutput(name) ? [] : path)),
      ],
      ofRoot: valuesOf(lines, 'of-root'),
      folders: paths.flatMap(({ name, path }) => (isOutput(name) ? path : [])),
      trees: [setting('plugin_dir')],
      warnings: /^(OFF|fast|DETECT_ONLY)$/.test(setting('innodb_doublewrite'))
        ? [
            `with innodb_doublewrite = ${setting('innodb_doublewrite')}, a power loss can damage the tables, so a pair has ON`,
          ]
        : [],
      users: [user],
      clientNames: (await rowsOf('SELECT DISTINCT Host FROM mysql.user')).map(host => host.replaceAll('%', '*')),
      alike: ['', 'SYSTEM'].includes(setting('time_zone')) ? [timeZone] : [],
      ports: [port],
      logs: ['', 'stderr'].includes(setting('log_error')) ? [] : [inData(setting('log_error'))],
      clients: [address => clientOf(address, port, user)],
    },
  ])
  const fixed = [
    ...valuesOf(lines, 'argument').map(line => ({
      line,
      cure: `remove it from the command line of ${unit}, and restart that`,
    })),
    ...(flavour === 'MySQL' ? await rowsOf(persisted) : []).map(line => ({
      line,
      cure: `type in its client: RESET PERSIST ${nameIn(line)}`,
    })),
  ]
  const place = placeOfSettings(lines)
  const listener = listenerOf(machine, variables, place.lastFile, survey)
  const server = { machine, unit, variables, user, program, fixed, listener, ...place }
  const kept = ['datadir', 'socket', ...(setting('port') === '0' ? [] : ['port'])].map(
    name => `${name} = ${setting(name)}`,
  )
  const changed = await caught(checkNextStart(machine, kept))
  const unsynced = Object.entries({ innodb_flush_method: /^(nosync|littlesync)$/i, debug_no_sync: /^ON$/ })
  const obstacles = [
    ...unsynced.flatMap(([name, form]) =>
      form.test(setting(name))
        ? `the database server of ${machine.name} runs with ${name} = ${setting(name)}, so a crash would lose confirmed writes\nRemove that setting, and restart ${unit}.`
        : [],
    ),
    ...valuesOf(lines, 'stray').map(
      word =>
        `the database server of ${machine.name} runs with ${word}, which its unit does not have, so root does not use that file\nWrite it into ExecStart of ${unit}, and restart that.`,
    ),
    ...(changed === undefined
      ? []
      : [`${changed.message}\nIts option files have changed since it started. Correct them, and restart ${unit}.`]),
  ]
  return { ...server, survey: { ...survey, obstacles, listeners: [listener] } }
}

export const bindLine = (addresses: readonly string[]): string => `bind_address = ${addresses.join(',')}`

function listenerOf(machine: Machine, variables: Variables, lastFile: string, survey: Survey): Listener {
  const isMysql = flavourOf(variables.get('version') ?? '') === 'MySQL'
  const isOff = plain(variables.get('skip_networking') ?? '') === 'ON'
  return {
    title: 'the database server',
    port: survey.ports[0]!,
    running: isOff ? [] : boundAddresses(variables.get('bind_address') ?? '', isMysql),
    bindsFreely: !isMysql,
    clientNames: survey.clientNames,
    async chosen() {
      const [value = ''] = await printedLines(machine.remote, shell('mariadb-addresses'))
      return value === 'none' ? [] : boundAddresses(value, isMysql)
    },
    // The server does not start if a name and an address of its list mean the same.
    async widened(former, needed) {
      const resolve = 'for name; do getent ahosts "$name" | cut -d " " -f 1; done'
      const named = await printedLines(machine.remote, resolve, former.filter(isHostName))
      const own = named.filter(one => one.startsWith('127.') || isMine(one, machine.interfaces))
      const list = withAddresses(
        former.filter(word => !isHostName(word)),
        [...own, ...needed],
      )
      if (list.length === 1 || !list.some(isWildcard)) return list
      throw failure`the database server of ${machine.name} listens on ${list[0]}, and cannot listen on ${list.at(-1)} besides\nWrite its addresses one by one into bind_address, or *, and restart it.`
    },
    edit: list => ({
      files: [lastFile],
      says: `write "${bindLine(list)}" into`,
      sed: `s/^bind_address *=.*/${bindLine(list)}/`,
    }),
  }
}

/** Why these lines of an option file would have no effect. */
export function whyOverridden({ machine, fixed }: RunningServer, lines: readonly string[]): WhyNot {
  const opposite = (line: string): string =>
    line
      .replace(/^--skip.networking$/, '--skip-networking=ON')
      .replace(/^--(skip|disable).(log.bin|innodb.doublewrite)$/, '--$2=OFF')
  const found = fixed.find(one =>
    lines.some(
      line =>
        nameIn(line) === nameIn(opposite(one.line)) && plain(valueIn(line)) !== plain(valueIn(opposite(one.line))),
    ),
  )
  return (
    found && `the database server of ${machine.name} has ${found.line}, which no option file can change; ${found.cure}`
  )
}

/** The lines that these variables do not follow. A variable that the server does not have counts for nothing. */
export const linesNotIn = (variables: Variables, lines: readonly string[]): string[] =>
  lines.filter(line => {
    const [name, wanted] = [nameIn(line), valueIn(line)]
    const found = variables.get(name)?.replace(/(.)\/$/, '$1')
    if (found === undefined) return false
    if (name === 'bind_address')
      return boundAddresses(found, false).join(',') !== wanted && !(found === '::' && wanted === '*')
    return name === 'log_bin' ? plain(found) === 'OFF' : plain(found) !== plain(wanted.replace(/(.)\/$/, '$1'))
  })

/** The program of the server reads its files for this, as it would at a start. */
async function checkNextStart(machine: Machine, lines: readonly string[]): Promise<void> {
  const title = `the database server of ${machine.name}`
  const help = await printedLines(machine.remote, shell('mariadb-next-start'), [], patient).catch(
    reworded(why => `${title} would not start again: ${why}`),
  )
  const table = help.slice(help.findIndex(line => /^-{20,} -{20,}/.test(line)) + 1)
  const next = new Map(
    table.map(line => [nameIn(line.split(' ')[0]!), line.replace(/^\S+ */, '').replace('(No default value)', '')]),
  )
  const [wrong] = linesNotIn(next, lines)
  if (wrong)
    throw failure`${title} would start with ${nameIn(wrong)} = ${next.get(nameIn(wrong))}, and not with ${wrong}`
}

/** It uses an ordinary account, because a privileged one could write to a read-only server. */
function clientOf(address: string, port: number, user: string): Client {
  const sql = (statements: string): string => `(${shell('mariadb-sql')}) <<END\n${statements}\nEND`
  const dropUsers = `SELECT CONCAT('DROP USER tandem_drill@', QUOTE(Host), ';') FROM mysql.user WHERE User = 'tandem_drill'`
  const drop = `drops=$( ${sql(dropUsers)}\n)\n${sql('$drops DROP DATABASE IF EXISTS tandem_drill;')}`
  // Each of the two clients ignores the options of the other.
  const anyServer = '--loose-ssl --loose-skip-ssl-verify-server-cert --loose-get-server-public-key'
  return {
    where: 'to the database',
    isRemote: true,
    prepare: `${drop}
accounts=$(for host in $hosts; do
  echo "CREATE USER tandem_drill@'$host' IDENTIFIED BY '$password'; GRANT INSERT ON tandem_drill.writes TO tandem_drill@'$host';"
done)
${sql('CREATE DATABASE tandem_drill; CREATE TABLE tandem_drill.writes (id BIGINT PRIMARY KEY) ENGINE = InnoDB; $accounts')}`,
    write: withTrust(`export MYSQL_PWD="$password"
as_account ${shellWord(user)} "$(command -v mariadb || command -v mysql)" --no-defaults ${anyServer} --protocol=tcp --host=${address} --port=${port} --connect-timeout=3 --user=tandem_drill -e "INSERT INTO tandem_drill.writes VALUES ($1); COMMIT"`),
    read: sql('SELECT id FROM tandem_drill.writes'),
    remove: drop,
  }
}

/** A commit is on the disk before it is confirmed, and a half-written page can be mended. */
export const neededLines = (addresses: readonly string[]): string[] => [
  'sync_binlog = 1',
  'innodb_flush_log_at_trx_commit = 1',
  'innodb_doublewrite = ON',
  'skip_networking = OFF',
  bindLine(addresses),
]

export async function whyReplica(remote: Remote, version: string): Promise<WhyNot> {
  const statement =
    flavourOf(version) === 'MariaDB' ? 'SHOW ALL SLAVES STATUS' : statementsFor(version).replicaStatus[0]
  const sources = await attempt(query(remote, statement))
  if (sources instanceof Failure) return `it cannot be asked whether it is a replica: ${sources.message}`
  return sources.length > 0
    ? 'it is set up as a replica of another server; end that replication, or make the pair by hand'
    : undefined
}

/** By default the binary log may be named after the host. The other node would not find it, and could not recover after a crash. */
function binlogLines(variables: Variables): string[] {
  const [path = '', index = '', host = ''] = ['log_bin_basename', 'log_bin_index', 'hostname'].map(name =>
    variables.get(name),
  )
  const isOfHost = path !== '' && posix.basename(path).startsWith(host.split('.')[0]!)
  return isOfHost ? [`log_bin = ${path}`, `log_bin_index = ${index}`] : []
}

/** For a server whose data move to the replicated disk. */
export async function surveyMariadb(
  machine: Machine,
  [unit = '']: readonly string[],
  _group: string,
  addresses: readonly string[],
): Promise<Survey> {
  const server = await askServer(machine, unit)
  const { variables, lastFile } = server
  const binlog = binlogLines(variables)
  const needed = neededLines(await server.listener.widened(server.listener.running, addresses))
  const replica = await whyReplica(machine.remote, variables.get('version') ?? '')
  const isGalera = plain(variables.get('wsrep_on') ?? '') === 'ON'
  const obstacle = isGalera
    ? `the database server of ${machine.name} is a node of a Galera cluster`
    : replica
      ? `the database server of ${machine.name} cannot be used: ${replica}`
      : whyOverridden(server, [...needed, ...binlog])
  const tables = await query(machine.remote, `${tablesWithoutTransactions} AND ENGINE <> 'MEMORY'`)
  // Otherwise MariaDB takes each folder beside its databases for one more, and a dump fails on it. fsck may make lost+found again.
  const ignoring = (names: readonly string[]): string[] =>
    variables.has('ignore_db_dirs') ? ['lost+found', ...names].map(name => `ignore_db_dirs = ${name}`) : []
  const header = [
    '# Written by tandem setup. A replicated disk keeps only what the server has written to it.',
    '[mysqld]',
  ]
  const [first] = tables.map(row => row.split('\t')[0])
  return joinSurveys([
    server.survey,
    {
      obstacles: obstacle === undefined ? [] : [obstacle],
      warnings: first
        ? [
            `${first} has no transactions, so a crash can damage it, and lose its last rows; convert such tables to InnoDB`,
          ]
        : [],
      edits: server.include,
      files: [
        (_, onDisk) => ({
          path: lastFile,
          mode: '644',
          text: `${[...header, ...needed, ...binlog, ...ignoring(onDisk)].join('\n')}\n`,
        }),
      ],
      readBack: [() => checkNextStart(machine, needed)],
      lacks: linesNotIn(variables, needed).map(line => `the database server of ${machine.name} runs without ${line}`),
      checks: [
        {
          unit,
          script: 'check-mariadb',
          args: [],
          variables: { data_folders: dataFolders.join('|'), data_files: dataFiles.join('|') },
        },
      ],
    },
  ])
}
