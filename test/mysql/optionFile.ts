/** The my.cnf of a test server: the file that users get, and the list of all settings in which a test departs from it. */
import { readFileSync } from 'node:fs'
import { settingsFile } from '../../src/tools/setup/database.ts'
import type { Product } from './products.ts'

/** Who has written the option file. */
export type Origin = 'setup' | 'recipe'

/** Each reason, with its settings. */
type Reasons = Readonly<Record<string, string>>

export const ofEachServer: Reasons = {
  'several servers share one machine, so each has its own folder, address and account':
    'basedir bind_address datadir log_error mysqlx pid_file port socket tmpdir user',
  'small servers that do not spin start faster, and leave the processors to the others': `innodb_log_file_size
    innodb_log_spin_cpu_pct_hwm innodb_log_writer_threads innodb_redo_log_capacity innodb_spin_wait_delay`,
}

/** The part `settings` is left out: it tries each setting of replication, and has its own lists in plays.ts and inventory.ts. */
export const ofSomeTests: Reasons = {
  'the logs are on a small disk that a test can fill': 'log_bin relay_log',
  'TLS is offered, required or off': 'require_secure_transport skip_ssl ssl_ca ssl_cert ssl_key tls_version',
  'a replica that drops its relay log at a restart must be refused': 'relay_log_recovery skip_slave_start',
  'the workers of MySQL make it harder to stop replication': 'replica_parallel_workers',
  'the holder of a lock is known only with these': 'performance_schema performance_schema_instrument',
  'a server starts writable, for all accounts or for privileged ones': 'read_only super_read_only',
  'the package is not installed, so the option file does not find its script': 'init_file',
  'the option file of 0.5.0 lacks it, so Tandem must set it': 'sync_relay_log',
  'status must advise what a bare server lacks': `binlog_format enforce_gtid_consistency gtid_mode gtid_strict_mode
    log_replica_updates log_slave_updates skip_log_bin`,
  'a replica of MySQL could not run the events of its primary': 'event_scheduler',
  'a server has the older plugins of semi-sync, or is a read replica as the recipe describes it':
    'plugin_load_add rpl_semi_sync_replica_enabled rpl_semi_sync_slave_enabled skip_replica_start',
}

export const namesIn = (reasons: Reasons): string[] => Object.values(reasons).flatMap(names => names.split(/\s+/))

/** The indented block of the recipe that begins with `first`. */
export function recipeBlock(first: string, recipe = 'mysql-pair'): string[] {
  const blocks = readFileSync(`etc-examples/${recipe}/README.md`, 'utf8').split('\n\n')
  const block = blocks.find(text => text.startsWith(`        ${first}`))
  if (block === undefined) throw new Error(`the recipe has no block that begins with ${first}`)
  return block.split('\n').map(line => line.trim())
}

/** @param id the server_id; 1 is the server that had the data. */
export function linesOfUsers(origin: Origin, { flavour }: Pick<Product, 'flavour'>, id: number): string[] {
  const isMysql = flavour === 'MySQL'
  if (origin === 'recipe')
    return recipeBlock(isMysql ? '[mysqld]' : '[mariadbd]').map(line => line.replace(/(?<=^server_id = ).*/, `${id}`))
  // As installed, MySQL has a binary log, and MariaDB has none.
  const server = { version: flavour, serverId: 1, otherId: id, hasBinlog: isMysql, lastFile: '', addresses: ['::1'] }
  return settingsFile(server, id === 1 ? 0 : 1)
    .text.trim()
    .split('\n')
}

type Program = Pick<Product, 'flavour' | 'home'>

/** Also for the program that makes the data folder. @param user undefined unless the tests run as root. */
export const linesOfProgram = ({ flavour, home }: Program, user: string | undefined): string[] => [
  ...(user === undefined ? [] : [`user=${user}`]),
  ...(home === undefined ? [] : [`basedir=${home}`]),
  'innodb_spin_wait_delay=0',
  ...(flavour === 'MySQL'
    ? [
        'innodb_redo_log_capacity=64M',
        'innodb_log_writer_threads=OFF',
        'innodb_log_spin_cpu_pct_hwm=0',
        'loose-mysqlx=OFF',
      ]
    : ['innodb_log_file_size=32M']),
]

export const linesOfPlace = (dir: string, host: string, port: number): string[] => [
  `datadir=${dir}/data`,
  `socket=${dir}/s.sock`,
  `pid-file=${dir}/mysqld.pid`,
  `port=${port}`,
  `bind-address=${host}`,
  `tmpdir=${dir}/tmp`,
  `log_error=${dir}/err.log`,
]

/** The settings that these lines or options add to those of users, change, or leave out. */
export function departures(ofUsers: readonly string[], lines: readonly string[]): string[] {
  const onlyIn = (some: readonly string[], others: readonly string[]) => some.filter(line => !others.includes(line))
  const nameOf = (line: string): string => line.replace(/^(--)?(loose.)?|\s*=.*/g, '').replaceAll('-', '_')
  return [...new Set([...onlyIn(lines, ofUsers), ...onlyIn(ofUsers, lines)].filter(Boolean).map(nameOf))].sort()
}

/** Throws if a server is about to start with a setting that has no reason in the lists. */
export function ensureListed(ofUsers: readonly string[], lines: readonly string[]): void {
  const listed = [...namesIn(ofEachServer), ...namesIn(ofSomeTests)]
  const unlisted = departures(ofUsers, lines).filter(name => !listed.includes(name))
  if (unlisted.length > 0)
    throw new Error(`users have other values of ${unlisted.join(', ')}: give the reason in test/mysql/optionFile.ts`)
}
