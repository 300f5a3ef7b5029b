/** Asks the running servers of PostgreSQL. */

import { posix } from 'node:path'
import * as v from 'valibot'
import { attempt, Failure, failIf, failure, reworded } from '../../common/failure.ts'
import { addressesIn, withAddresses } from '../../common/listening.ts'
import { shellWord } from '../../common/shellWord.ts'
import { printable } from '../../common/untrustedText.ts'
import type { Machine } from './machine.ts'
import { append, type Edit } from './serviceSettings.ts'
import { shell, withTrust } from './shell.ts'
import { patient, printedLines, type WhyNot, withArgs } from './steps.ts'
import { type Client, joinSurveys, type Listener, notRunning, pathsIn, type Survey } from './survey.ts'

interface Server {
  readonly machine: Machine
  readonly units: readonly string[]
  readonly port: number
  readonly user: string
  readonly program: string
}

type Needed = Readonly<Record<string, string>>

/** Defaults that a power loss needs. */
const durable: Needed = { fsync: 'on', synchronous_commit: 'on', full_page_writes: 'on' }

const listening = (facts: Facts): string[] =>
  addressesIn(facts.settings.find(({ name }) => name === 'listen_addresses')?.setting ?? '')

const neededFor = (addresses: readonly string[]): Needed => ({ listen_addresses: addresses.join(','), ...durable })

/** NAME=VALUE of a role or database. PostgreSQL stores the value as it was typed, and reads each unique prefix. */
const quickCommits = /^synchronous_commit=(off?|f.*|no?|0)$/i

const forCheck = {
  durable_names: Object.keys(durable).join('|'),
  quick_commits: quickCommits.source,
}

const lineOf = (needed: Needed, name: string): string => `${name} = ${name in durable ? 'on' : `'${needed[name]}'`}`

/** Any role may have chosen a name or a value. */
const Text = v.pipe(
  v.nullish(v.string(), ''),
  v.transform(text => printable(text)),
)
const rows = <Entries extends v.ObjectEntries>(entries: Entries) => v.nullish(v.array(v.object(entries)), [])
const texts = v.nullish(v.array(Text), [])

const Facts = v.object({
  settings: rows({ name: Text, setting: Text, source: Text, pending_restart: v.boolean() }),
  /** The lines of its files as they are now, in the order in which they count. */
  lines: rows({ name: Text, setting: Text, sourcefile: Text, sourceline: v.nullish(v.number()), error: Text }),
  rules: rows({ file_name: Text, line_number: v.nullish(v.number()), address: Text, error: Text }),
  databases: rows({ datname: v.string(), datcollate: Text, datctype: Text, datallowconn: v.boolean() }),
  /** NAME=VALUE of ALTER ROLE and ALTER DATABASE. */
  ofRoles: texts,
  tablespaces: texts,
  folders: texts,
  isStandby: v.boolean(),
  standbys: v.number(),
  accessFile: Text,
})
type Facts = v.InferOutput<typeof Facts>

const all = (from: string): string => `(SELECT jsonb_agg(one) FROM (SELECT * FROM ${from}) one)`
/** The first statement makes the session mark each new value that only needs a restart as pending. */
const factsQuery = `SELECT count(*) FROM pg_file_settings \\g /dev/null
SELECT jsonb_build_object(
  'settings', (SELECT jsonb_agg(one) FROM (SELECT name, reset_val AS setting, source, pending_restart FROM pg_settings) one),
  'lines', ${all('pg_file_settings ORDER BY seqno')},
  'rules', ${all('pg_hba_file_rules')},
  'databases', (SELECT jsonb_agg(one) FROM (SELECT datname, datcollate, datctype, datallowconn FROM pg_database) one),
  'ofRoles', (SELECT jsonb_agg(one) FROM pg_db_role_setting, unnest(setconfig) one),
  'tablespaces', (SELECT jsonb_agg(pg_tablespace_location(oid)) FROM pg_tablespace),
  'folders', (SELECT jsonb_agg(setting) FROM pg_config WHERE name IN ('PKGLIBDIR', 'SHAREDIR')),
  'isStandby', pg_is_in_recovery(),
  'standbys', (SELECT count(*) FROM pg_stat_replication) + (SELECT count(*) FROM pg_replication_slots),
  'accessFile', current_setting('hba_file'))`

/** The locales of the C library that columns and indexes use, the libraries of functions outside the usual folder, and an unlogged table. */
const OfDatabase = v.object({ locales: texts, libraries: texts, unlogged: texts })

const databaseQuery = `SELECT jsonb_build_object(
  'locales', (SELECT jsonb_agg(DISTINCT one) FROM pg_collation, unnest(ARRAY[collcollate::text, collctype::text]) one
    WHERE collprovider = 'c' AND oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass AND deptype <> 'p')),
  'libraries', (SELECT jsonb_agg(DISTINCT probin) FROM pg_proc WHERE probin LIKE '/%'),
  'unlogged', (SELECT jsonb_build_array(relname) FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' LIMIT 1))`

const sqlScript = ({ port, units }: Server, database = ''): string =>
  withArgs(shell('postgresql-sql'), [database, `${port}`, ...units])

const query = (server: Server, input: string, database?: string): Promise<string[]> =>
  printedLines(server.machine.remote, sqlScript(server, database), [], { ...patient, input })

function readAnswer<Schema extends v.GenericSchema>(schema: Schema, lines: readonly string[]): v.InferOutput<Schema> {
  const read = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), lines.join('\n'))
  if (read.success) return read.output
  throw failure`PostgreSQL has given an answer that cannot be read: ${printable(read.issues[0].message)}`
}

async function factsOf(server: Server): Promise<Facts> {
  const lines = await attempt(query(server, factsQuery))
  if (lines instanceof Failure)
    throw failure`${server.user} cannot log in to PostgreSQL on port ${server.port} of ${server.machine.name}: ${lines.message}\nWrite "local all ${server.user} peer" at the top of its pg_hba.conf and reload it, or write the password into ~${server.user}/.pgpass.`
  return readAnswer(Facts, lines)
}

/** The settings on which the plan depends. */
const decisive = /^(port|data_directory|\w+_file|unix_socket_directories|shared_preload_libraries|logging_collector)$/

function obstacleIn({ settings, lines, rules, ofRoles, isStandby, accessFile }: Facts, needed: Needed): WhyNot {
  const current = (name: string): string => settings.find(one => one.name === name)?.setting ?? ''
  if (isStandby) return 'is the standby of another server; make the pair of that server'
  if (current('synchronous_standby_names') !== '')
    return 'waits for the standbys of synchronous_standby_names, which would not follow a move; let them connect to the service address later, and empty that setting until then'
  if (ofRoles.some(one => quickCommits.test(one)))
    return 'has a role or database with synchronous_commit = off, so a crash would lose confirmed writes\nFind it with \\drds in psql, and type there: ALTER ROLE NAME RESET synchronous_commit, or the same with ALTER DATABASE.'
  if (!/^[\w.:*%, -]*$/.test(current('listen_addresses')))
    return 'has other words in listen_addresses than names and addresses; correct that, and restart it'
  const fixed = settings.find(
    ({ name, setting, source }) => source === 'command line' && name in needed && !isAsNeeded(needed, name, setting),
  )
  if (fixed)
    return `is started with ${fixed.name}=${fixed.setting}, which no file can change; remove that from its command line, and restart it`
  const isChanged = (name: string): boolean => lines.some(one => one.name === name && one.error !== '')
  const pending = settings.find(
    ({ name, pending_restart }) => decisive.test(name) && (pending_restart || isChanged(name)),
  )
  if (pending) return `would start with another ${pending.name} than it has now; restart it first`
  // A new value of a setting that needs a restart has the same error as a wrong one.
  const isPending = (name: string): boolean =>
    settings.some(one => one.pending_restart && one.name.toLowerCase() === name.toLowerCase())
  const line = lines.find(({ name, error }) => !/^$|without restarting/.test(error) && !isPending(name))
  if (line)
    return `would not start again, because of line ${line.sourceline} of ${line.sourcefile}: ${line.error}; correct that line`
  const rule = rules.find(({ error }) => error !== '')
  return (
    rule &&
    `would not start again, because of line ${rule.line_number} of ${rule.file_name || accessFile}: ${rule.error}; correct that line`
  )
}

const isOn = (text: string): boolean => /^(on|true|yes|1)$/i.test(text)

const isAsNeeded = (needed: Needed, name: string, text: string): boolean =>
  name in durable ? isOn(text) : addressesIn(text).join(',') === needed[name]

/** The server reads its files again for this. */
async function checkNextStart(server: Server, needed: Needed): Promise<void> {
  const facts = await factsOf(server)
  for (const name of Object.keys(needed)) {
    const last = facts.lines.findLast(line => line.name.toLowerCase() === name)
    if (last === undefined || !isAsNeeded(needed, name, last.setting))
      throw failure`PostgreSQL would not start with "${lineOf(needed, name)}"${last ? `, because of line ${last.sourceline} of ${last.sourcefile}` : ''}`
  }
  failIf(obstacleIn(facts, needed))
}

/** On Debian. Root may own the files there. */
const usualSettings = '/etc/postgresql'

function clientOf(server: Server, accessFile: string, address: string): Client {
  const sql = (statements: string, database?: string): string =>
    `(${sqlScript(server, database)}\n) <<END\n${statements}\nEND`
  const drop = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'tandem_drill';
DROP DATABASE IF EXISTS tandem_drill; DROP ROLE IF EXISTS tandem_drill;`
  const access = (verb: string): string =>
    withArgs(shell('postgresql-access'), [verb, server.user, accessFile, usualSettings, ...server.units])
  const psql = shellWord(posix.join(posix.dirname(server.program), 'psql'))
  return {
    where: `to PostgreSQL${server.port === 5432 ? '' : ` on port ${server.port}`}`,
    isRemote: true,
    prepare: sql(`${drop}
CREATE ROLE tandem_drill LOGIN PASSWORD '$password'; CREATE DATABASE tandem_drill TEMPLATE template0;
\\connect tandem_drill
CREATE TABLE public.writes (id bigint); GRANT INSERT ON public.writes TO tandem_drill;`),
    access: { add: access('add'), remove: access('remove') },
    write: withTrust(`export PGPASSWORD="$password" PGCONNECT_TIMEOUT=3 PGOPTIONS='-c search_path=pg_catalog,pg_temp'
as_account ${shellWord(server.user)} ${psql} -Xqw -h ${address} -p ${server.port} -U tandem_drill -c "INSERT INTO public.writes VALUES ($1)" tandem_drill`),
    read: sql('SELECT id FROM public.writes', 'tandem_drill'),
    remove: sql(drop),
  }
}

async function surveyServer(server: Server, addresses: readonly string[]): Promise<Partial<Survey>> {
  const facts = await factsOf(server)
  const title = `PostgreSQL on port ${server.port} of ${server.machine.name}`
  const needed = neededFor(withAddresses(listening(facts), addresses))
  const obstacle = obstacleIn(facts, needed)
  const ofDatabases: v.InferOutput<typeof OfDatabase>[] = []
  for (const { datname } of facts.databases.filter(one => one.datallowconn)) {
    const answer = await query(server, databaseQuery, datname)
      .then(lines => readAnswer(OfDatabase, lines))
      .catch(reworded(why => `${title} cannot be asked about its database ${printable(datname)}: ${why}`))
    ofDatabases.push(answer)
  }
  const values = new Map(facts.settings.map(({ name, setting }) => [name, setting]))
  const current = (name: string): string => values.get(name) ?? ''
  const data = current('data_directory')
  const inData = (path: string): string => posix.resolve(data, path)
  const ofRoles = facts.ofRoles.map(one => one.split(/=(.*)/s) as [string, string])
  // The settings of a role or database choose no path. Those of this session are among `settings`.
  const ofServer = [...facts.settings.filter(({ source }) => !/^(database|user|global)/.test(source)), ...facts.lines]
  const all = ofServer.map(({ name, setting }) => [name, setting] as const)
  const isOutput = (name: string): boolean => /^(external_pid_file|log_directory|stats_temp_directory)$/.test(name)
  // The server reads these only with ssl = on.
  const isUsed = (name: string): boolean => !isOutput(name) && (!name.startsWith('ssl_') || isOn(current('ssl')))
  const accessFiles = [
    ...new Set([facts.accessFile, current('ident_file'), ...facts.rules.map(one => one.file_name)]),
  ].filter(Boolean)
  const ofFiles = await printedLines(server.machine.remote, shell('postgresql-includes'), [
    server.user,
    current('config_file'),
    ...accessFiles,
  ])
  const logs = isOn(current('logging_collector')) ? [inData(current('log_directory'))] : []
  const automatic = `${data}/postgresql.auto.conf`
  const overridden = Object.keys(needed).filter(name =>
    facts.lines.some(
      one => one.sourcefile === automatic && one.name.toLowerCase() === name && !isAsNeeded(needed, name, one.setting),
    ),
  )
  const archives = current('archive_mode') !== 'off'
  // A program without a path, such as pgbackrest, and the settings that it usually has.
  const archivers = archives
    ? [...current('archive_command').matchAll(/(?:^|[;&|])\s*([a-z][\w-]*)/g)].map(([, name = '']) => name)
    : []
  const ofArchivers = await printedLines(server.machine.remote, 'for name; do command -v "$name" || :; done', archivers)
  const told = (key: keyof (typeof ofDatabases)[number]): string[] => ofDatabases.flatMap(one => one[key])
  const reported = { user: server.user, usual: usualSettings }
  const edit = (file: string, names: readonly string[], values = needed): Edit => ({
    ...append(
      [file],
      names.map(name => lineOf(values, name)),
    ),
    reported,
  })
  const clientNames = facts.rules.map(({ address }) => address.replace(/^\./, '*.'))
  const listener: Listener = {
    title: `PostgreSQL on port ${server.port}`,
    port: server.port,
    running: listening(facts),
    bindsFreely: false,
    clientNames,
    chosen: async () =>
      addressesIn(
        (
          await printedLines(server.machine.remote, shell('postgresql-addresses'), [`${server.port}`, ...server.units])
        ).join(),
      ),
    widened: async (former, more) => withAddresses(former, more),
    edit(list) {
      const last = facts.lines.findLast(({ name }) => name.toLowerCase() === 'listen_addresses')
      const added = edit(last?.sourcefile ?? current('config_file'), ['listen_addresses'], neededFor(list))
      // The line that an earlier call has added goes.
      return { ...added, sed: `/^# Added by tandem setup\\.$/ { N; s/\\nlisten_addresses = .*// }\n${added.sed}` }
    },
  }
  return {
    data: [data, `${data}/pg_wal`, ...facts.tablespaces.filter(Boolean).map(inData)],
    named: [
      ...[
        server.program,
        ...accessFiles,
        ...ofFiles,
        ...ofArchivers,
        ...facts.lines.map(one => one.sourcefile).filter(Boolean),
      ],
      ...all.flatMap(([name, value]) => (isUsed(name) ? pathsIn(value) : [])),
      ...told('libraries').flatMap(path => [path, `${path}.so`]),
      ...['environment', 'pg_ctl.conf', 'start.conf'].map(file =>
        posix.join(posix.dirname(current('config_file')), file),
      ),
    ],
    folders: [...logs, ...['external_pid_file', 'stats_temp_directory'].flatMap(name => pathsIn(current(name)))],
    trees: [...facts.folders, ...archivers.flatMap(name => [`/etc/${name}`, `/etc/${name}.conf`])],
    locales: [
      ...facts.databases.flatMap(one => [one.datcollate, one.datctype]),
      ...[...all, ...ofRoles].flatMap(([name, value = '']) => (name.startsWith('lc_') ? value : [])),
      ...told('locales'),
    ],
    users: [server.user],
    clientNames,
    listeners: [listener],
    ports: [server.port],
    logs: [...logs, '/var/log/postgresql'],
    obstacles: obstacle === undefined ? [] : [`${title} ${obstacle}`],
    warnings: [
      ...(archives
        ? [
            `${title} archives its log. The archive must take it from the other node too; a local folder would get only a part`,
          ]
        : []),
      ...told('unlogged')
        .slice(0, 1)
        .map(table => `${title} has the unlogged table ${table}; a take-over after a crash empties such tables`),
      ...(facts.standbys > 0
        ? [`${title} has standbys or replication slots; their clients must connect to the service address from now on`]
        : []),
    ],
    // What ALTER SYSTEM has written counts last.
    edits: [
      edit(current('config_file'), Object.keys(needed)),
      ...(overridden.length > 0 ? [edit(automatic, overridden)] : []),
    ],
    readBack: [() => checkNextStart(server, needed)],
    lacks: Object.keys(needed)
      .filter(name => !isAsNeeded(needed, name, current(name)))
      .map(name => `${title} runs with ${name} = ${current(name)}, and needs ${lineOf(needed, name)}`),
    clients: [address => clientOf(server, facts.accessFile, address)],
  }
}

export async function surveyPostgresql(
  machine: Machine,
  units: readonly string[],
  _group: string,
  addresses: readonly string[],
): Promise<Survey> {
  const lines = await printedLines(machine.remote, shell('ask-postgresql'), units, patient)
  if (lines.length === 0) throw notRunning(units[0]!, machine)
  const parts: Partial<Survey>[] = [
    { checks: units.map(unit => ({ unit, script: 'check-postgresql', args: [unit], variables: forCheck })) },
  ]
  for (const line of lines) {
    const [port = '', user = '', ...program] = line.split(' ')
    parts.push(await surveyServer({ machine, units, port: Number(port), user, program: program.join(' ') }, addresses))
  }
  return joinSurveys(parts)
}
