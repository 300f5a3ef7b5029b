/** The database servers that the tests can run with, and how to get them. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { type Flavour, statementsFor } from '../../src/agents/mysql/sql/statements.ts'

export interface Product {
  readonly name: string
  readonly flavour: Flavour
  /** The folder that holds `bin`; undefined for the MariaDB that is installed on this machine. */
  readonly home: string | undefined
  readonly daemon: string
}

/** `mariadb` is the one that is installed on this machine: 10.11 on Debian 12. */
export const productNames = ['mariadb', 'mariadb-11.8', 'mysql-8.0', 'mysql-8.4', 'mysql-9']

const cache = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'tandem-databases')

/** Finds a server, and installs it into the cache if necessary. Returns a text that says why not, if it cannot. */
export function getProduct(name: string): Product | string {
  if (name === 'mariadb') {
    const daemon = ['/usr/sbin/mariadbd', '/usr/libexec/mariadbd'].find(existsSync)
    if (daemon === undefined) return 'mariadbd is not installed (apt-get install mariadb-server)'
    return { name, flavour: 'MariaDB', home: undefined, daemon }
  }
  const home = join(cache, name)
  const isMysql = name.startsWith('mysql-')
  const complete = join(home, 'complete')
  if (!existsSync(complete)) {
    rmSync(home, { recursive: true, force: true })
    mkdirSync(cache, { recursive: true })
    const failure = isMysql ? fromCondaForge(home, name.slice('mysql-'.length)) : fromDebian13(home)
    if (failure !== undefined) return failure
    writeFileSync(complete, '')
  }
  return {
    name,
    flavour: isMysql ? 'MySQL' : 'MariaDB',
    home,
    daemon: join(home, 'bin', isMysql ? 'mysqld' : 'mariadbd'),
  }
}

function install(file: string, ...args: readonly string[]): string | undefined {
  const { status, error, stderr } = spawnSync(file, args, { encoding: 'utf8', timeout: 600_000 })
  if (status === 0) return undefined
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') return `install ${file}`
  return `${file} failed: ${error?.message ?? stderr.trim().slice(-400)}`
}

const fromCondaForge = (home: string, version: string): string | undefined =>
  install(
    'micromamba',
    ...['create', '-q', '-y', '-p', home, '--override-channels', '-c', 'conda-forge'],
    `mysql-server=${version}`,
    `mysql-client=${version}`,
  )

/** Unpacks the packages with all their libraries. Scripts in `bin` start each program with those libraries. */
function fromDebian13(home: string): string | undefined {
  const tree = join(home, 'tree')
  mkdirSync(join(home, 'bin'), { recursive: true })
  const failure = install(
    'mmdebstrap',
    '--variant=extract',
    '--include=mariadb-server,mariadb-client,mariadb-backup',
    'trixie',
    tree,
  )
  if (failure !== undefined) return failure
  const libraries = join(tree, 'usr/lib', readdirSync(join(tree, 'usr/lib')).find(name => name.endsWith('-linux-gnu'))!)
  const loader = join(libraries, readdirSync(libraries).find(name => name.startsWith('ld-linux'))!)
  for (const path of [
    'sbin/mariadbd',
    'bin/mariadb',
    'bin/mariadb-dump',
    'bin/mariadb-binlog',
    'bin/mariadb-backup',
    'bin/mbstream',
    'bin/my_print_defaults',
  ]) {
    const script = `#!/bin/sh\nexec '${loader}' --library-path '${libraries}' '${join(tree, 'usr', path)}' "$@"\n`
    writeFileSync(join(home, 'bin', path.split('/')[1]!), script, { mode: 0o755 })
  }
  symlinkSync(join(tree, 'usr/bin/mariadb-install-db'), join(home, 'bin/mariadb-install-db'))
  symlinkSync(join(tree, 'usr/share'), join(home, 'share'))
  symlinkSync('bin', join(home, 'sbin'))
  return undefined
}

let current: Product | undefined

/** The product of the tests that run now. */
export const product = (): Product => current!

export const isMysql = (): boolean => product().flavour === 'MySQL'

/** Chooses the product of the next tests. The agent in this process then calls the client programs of that product. */
export function useProduct(next: Product): void {
  current = next
  const { programs } = statementsFor(next.flavour === 'MySQL' ? '8.4' : 'MariaDB')
  for (const [key, [path = '']] of Object.entries(programs))
    Object.assign(programs, { [key]: [programOf(next, path.slice(path.lastIndexOf('/') + 1))] })
}

export function withProduct<T>(other: Product, work: () => T): T {
  const usual = current
  current = other
  try {
    return work()
  } finally {
    current = usual
  }
}

export const programOf = ({ home }: Product, name: string): string =>
  home === undefined ? name : join(home, 'bin', name)

/** The words of MySQL for those of MariaDB, as far as the tests use them. */
const mysqlWords: readonly (readonly [RegExp, string])[] = [
  [/\b(START|STOP|SHOW|RESET) SLAVE\b/g, '$1 REPLICA'],
  [/CHANGE MASTER/g, 'CHANGE REPLICATION SOURCE'],
  [/MASTER_/g, 'SOURCE_'],
  [/@@gtid_(binlog_pos|slave_pos|binlog_state)/g, '@@GLOBAL.gtid_executed'],
  [/rpl_semi_sync_master/g, 'rpl_semi_sync_source'],
  [/rpl_semi_sync_slave/g, 'rpl_semi_sync_replica'],
]

/** Translates a statement for MariaDB into the dialect of the present product. */
export const inDialect = (statement: string): string =>
  isMysql() ? mysqlWords.reduce((text, [old, now]) => text.replace(old, now), statement) : statement
