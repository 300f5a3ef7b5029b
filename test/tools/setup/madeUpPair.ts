/** Hosts that answer the commands of `tandem setup` as healthy ones would, and run nothing. */

import { readdirSync } from 'node:fs'
import type { Remote, Result } from '../../../src/remote/remote.ts'
import { streamProgram } from '../../../src/system/streaming.ts'
import { shell } from '../../../src/tools/setup/shell.ts'

const scripts = new Map(
  readdirSync('bin/setup')
    .map(file => file.replace(/\.sh$/, ''))
    .map(name => [shell(name), name]),
)

export interface Call {
  readonly host: string
  /** The name of a script of bin/setup, with its input. Otherwise the end of the command. */
  readonly what: string
  readonly argv: readonly string[]
}

const numbers: Record<string, number> = { alpha: 1, beta: 2, gamma: 3 }

/** In the order of the questions of `inspect`. */
function facts(host: string, isPair: boolean): string {
  const addr_info = [{ family: 'inet', local: `10.0.0.${numbers[host]}`, prefixlen: 24, scope: 'global' }]
  const interfaces = JSON.stringify([{ ifname: 'eth0', flags: ['UP', 'LOWER_UP'], addr_info }])
  const system = [host, 'ID=debian\nVERSION_ID=13', 'yes', 'apt-get', '', 'amd64', '', '', '1.0']
  const cluster = isPair ? ['tandemd', 'node alpha beta\n', 'alpha 10.0.0.100\n'] : ['', '', '']
  return [...system, ...cluster, '', interfaces, '', 'kvm', ''].join('\0')
}

const ofMariadb = 'version\t11.8.1-MariaDB\ndatadir\t/var/lib/mysql\nport\t3306\nsocket\t/run/mysqld/mysqld.sock'

const ofPostgresql = {
  settings: Object.entries({
    data_directory: '/var/lib/postgresql/main',
    config_file: '/etc/postgresql/postgresql.conf',
    listen_addresses: '*',
    fsync: 'on',
    synchronous_commit: 'on',
    full_page_writes: 'on',
  }).map(([name, setting]) => ({ name, setting, source: 'default', pending_restart: false })),
  databases: [{ datname: 'shop', datcollate: 'de_DE.UTF-8', datctype: 'C', datallowconn: true }],
  isStandby: false,
  standbys: 0,
  accessFile: '/etc/postgresql/pg_hba.conf',
}

const status = {
  state: 'ok',
  problems: [],
  groups: [{ name: 'main', state: 'running', on: ['alpha'], failedOn: [] }],
  drbd: [{ resource: 'r0', disk: 'UpToDate', peers: [{ disk: 'UpToDate' }] }],
}

const paths = [
  'folder\t/var/lib/mysql\t755\tmysql\tmysql\text4',
  'folder\t/run/shop\t755\troot\troot\ttmpfs',
  'file\t/opt/large.so\t99000000',
  'root\t/run/shop',
  'root\t/opt/large.so',
]

/** The first pattern that fits gives the output. Other commands print nothing. */
function printedBy({ host, what, argv }: Call, isPair: boolean): string {
  const args = argv.slice(4)
  const isFirst = host === 'alpha'
  const answers: [RegExp, string][] = [
    [/chassis_asset_tag/, facts(host, isPair)],
    [/list-unit-files/, 'mariadb.service enabled\npostgresql.service enabled'],
    [/systemctl cat/, 'mariadb'],
    [/^ask-mariadb/, 'user mysql\nprogram /usr/sbin/mariadbd\ntop-file /etc/my.cnf'],
    [/SELECT @@version/, '11.8.1-MariaDB'],
    [/SHOW GLOBAL VARIABLES/, `${ofMariadb}\nserver_id\t${numbers[host]}`],
    [/^ask-postgresql/, '5432 postgres /usr/bin/postgres'],
    [/pg_file_settings/, JSON.stringify({ ...ofPostgresql, lines: ofPostgresql.settings })],
    [/pg_collation/, '{}'],
    [/^look-at-paths/, paths.join('\n')],
    [/^look-at-disk/, 'bytes 1000000000\nsector 512'],
    [/^links-that-leave/, '/srv/other'],
    [/^measure-folders/, '1000 10 0 0\nu110'],
    [/^getent.* passwd/, isFirst ? 'shop:x:110:110::/:/bin/false' : ''],
    [/^list-settings/, `sum-of-${host}  ${args[1]}`],
    [/modinfo/, `${host}\nversion 9.3.3`],
    [/^locale -a/, 'de_DE.utf8'],
    [/etc\/localtime/, 'UTC'],
    [/^realpath|^for file; do \[ ! -f|do realpath/, args.join('\n')],
    [/\[ -L "\$path" \] \|\| printf/, args.filter(path => path === '/run/shop').join('\n')],
    [/id -Gn/, 'mysql'],
    [/route get/, '10.0.0.1 dev eth0 src 10.0.0.3'],
    [/^date/, '1700000000'],
    [/^tandem check/, '{"problems":[]}'],
    [/^tandem status/, JSON.stringify(status)],
  ]
  return answers.find(([pattern]) => pattern.test(what))?.[1] ?? ''
}

/** @param instead gives the result of a call that does not end as usual. */
export const madeUpHost = (host: string, instead: (call: Call) => Result | undefined, isPair = false): Remote => ({
  name: host,
  close() {},
  stream: () => streamProgram(['true']),
  async run(argv, { input = '' } = {}) {
    const name = scripts.get(argv[2]?.replace(/^set -- .*\n/, '') ?? '')
    const command = (argv[0] === 'sh' ? argv.slice(2) : argv).join(' ')
    const call = { host, argv, what: name === undefined ? command.slice(-600) : `${name} ${input}`.trim() }
    return instead(call) ?? { code: 0, stdout: printedBy(call, isPair), stderr: '' }
  },
})
