/** What is special about a service whose data move to a replicated disk. A service without a recipe needs only `--mount`. */
import { type Installer, packageOfService } from '../../common/packages.ts'
import type { NewFile } from './steps.ts'

/** A change of settings that exist. */
export interface Edit {
  /** Patterns of the shell, for Debian and for the RHEL family. Only files that exist are edited. */
  readonly files: string
  readonly says: string
  /** A program for sed(1). */
  readonly sed: string
}

/** Shell scripts for a client that writes during a drill. `write` gets a number, which `read` must print afterwards. */
export interface Client {
  /** Where it writes, as in `to PostgreSQL`. */
  readonly where: string
  readonly prepare: string
  readonly write: string
  readonly read: string
  readonly remove: string
}

export interface Recipe {
  readonly units: RegExp
  /** The default of `--mount`. */
  readonly mount?: Readonly<Record<Installer, string>>
  /** Those of these folders that exist move to the disk, also if they are not below the mount point. */
  readonly folders?: readonly string[]
  /** A script that prints the folders in which the service keeps data, by its settings. Each must end up on the disk. */
  readonly where?: string
  /** A script that prints something if a user has stored data in this installation. */
  readonly ownData?: string
  /** Settings to compare, besides /etc/UNIT, /etc/default/UNIT and the like. */
  readonly settings?: readonly string[]
  /** Patterns of the packages that both machines need, with the same first `series` numbers in their versions. */
  readonly packages?: readonly string[]
  readonly series?: number
  readonly edits?: readonly Edit[]
  readonly files?: (mount: string, group: string) => readonly NewFile[]
  /** A script that runs after the last copy, with the folder of the new file system as $1. */
  readonly afterCopy?: string
  readonly client?: Client
  /** What the administrator must still do. */
  readonly note?: string
}

const append = (files: string, lines: readonly string[]): Edit => ({
  files,
  says: `add ${lines.map(line => `"${line}"`).join(', ')} to`,
  sed: `$a\\\n${['# Added by tandem setup.', ...lines].join('\\\n')}`,
})

const psql = (statement: string): string => `cd /; runuser -u postgres -- psql -XqAt -v ON_ERROR_STOP=1 ${statement}`

const postgresql: Recipe = {
  units: /^postgresql(@.*)?$/,
  mount: { apt: '/var/lib/postgresql', dnf: '/var/lib/pgsql' },
  folders: ['/var/lib/postgresql', '/var/lib/pgsql'],
  where: `clusters=$(pg_lsclusters -h 2>/dev/null | awk '{ print $6 }')
    for data in \${clusters:-/var/lib/pgsql/data}; do realpath -qe "$data" "$data/pg_wal" "$data"/pg_tblspc/* || :; done`,
  // PostgreSQL numbers what users create from 16384.
  ownData: `find /var/lib/postgresql /var/lib/pgsql -path '*/base/*' -printf '%f\\n' 2>/dev/null |
    awk '$1 + 0 >= 16384 { print "tables or databases of PostgreSQL"; exit }'`,
  settings: ['/etc/postgresql'],
  packages: ['postgresql-[0-9]*', 'postgresql-server', 'postgresql-contrib'],
  edits: [
    // The service address comes after the start, so it cannot be named. The others are defaults that a power loss needs.
    append('/etc/postgresql/*/*/postgresql.conf /var/lib/pgsql/data/postgresql.conf', [
      "listen_addresses = '*'",
      'fsync = on',
      'synchronous_commit = on',
      'full_page_writes = on',
    ]),
  ],
  client: {
    where: 'to PostgreSQL',
    prepare: psql(`-c 'CREATE DATABASE tandem_drill' -c '\\c tandem_drill' -c 'CREATE TABLE writes (id bigint)'`),
    write: psql('-c "INSERT INTO writes VALUES ($1)" tandem_drill'),
    read: psql(`-c 'SELECT id FROM writes' tandem_drill`),
    remove: psql(`-c 'DROP DATABASE tandem_drill'`),
  },
  note: 'pg_hba.conf decides which clients PostgreSQL lets in. Make each later change of its settings on both nodes.',
}

/** Also used for `--database`, where the data stay on the disk of each node. */
export const mariadb: Recipe = {
  units: /^(mariadb|mysqld?)$/,
  mount: { apt: '/var/lib/mysql', dnf: '/var/lib/mysql' },
  folders: ['/var/lib/mysql'],
  where: `my_print_defaults mysqld mariadbd server | sed -n 's/^--\\(datadir\\|innodb.*[-_]home[-_]dir\\)=\\//\\//p'`,
  ownData: `data=$(my_print_defaults mysqld mariadbd server 2>/dev/null | sed -n 's/^--datadir=//p' | tail -n 1)
    find "\${data:-/var/lib/mysql}/" -mindepth 1 -maxdepth 1 -xtype d -printf '%f\\n' 2>/dev/null |
      grep -vxE 'mysql|sys|performance_schema|lost\\+found|[#.].*' || :`,
  settings: ['/etc/mysql', '/etc/my.cnf', '/etc/my.cnf.d'],
  packages: ['mariadb-server', 'mariadb-plugin-*', 'mysql-server', 'mysql-server-[0-9]*', 'mysql-community-server'],
  series: 2,
}

const nagios: Recipe = {
  units: /^nagios4?$/,
  mount: { apt: '/srv/nagios', dnf: '/srv/nagios' },
  folders: ['/etc/nagios4', '/var/lib/nagios4', '/etc/nagios', '/var/log/nagios', '/var/spool/nagios'],
  where: `cat /etc/nagios4/nagios.cfg /etc/nagios/nagios.cfg 2>/dev/null |
    sed -n 's/^state_retention_file=\\(.*\\)\\/.*/\\1/p' | tail -n 1`,
  packages: [
    'nagios4',
    'nagios4-core',
    'nagios4-cgi',
    'nagios',
    'monitoring-plugins*',
    'nagios-plugins*',
    'nagios-nrpe-plugin',
  ],
  edits: [
    append('/etc/nagios4/nagios.cfg /etc/nagios/nagios.cfg', ['retention_update_interval=1']),
    {
      files: '/etc/nagios4/objects/commands.cfg /etc/nagios/objects/commands.cfg',
      says: 'add "&& /usr/lib/tandem/told", which saves the state after each notification, to the mail commands in',
      sed: '/command_line.*CONTACTEMAIL\\$$/s,$, \\&\\& /usr/lib/tandem/told,',
    },
  ],
}

const nullmailer: Recipe = {
  units: /^nullmailer$/,
  folders: ['/var/spool/nullmailer'],
  // Otherwise a power loss would bring back the mails of the last seconds.
  afterCopy: `find "$1" -maxdepth 2 -type d -path '*nullmailer/queue' -exec chattr +D {} +`,
}

const nfs: Recipe = {
  units: /^nfs-server$/,
  where: `cat /etc/exports /etc/exports.d/*.exports 2>/dev/null | sed -n 's/^[ \\t]*"\\?\\(\\/[^ \\t"]*\\).*/\\1/p'`,
  settings: ['/etc/exports', '/etc/exports.d', '/etc/nfs.conf', '/etc/nfs.conf.d'],
  files: (mount, group) => [
    {
      path: '/etc/nfs.conf.d/tandem.conf',
      mode: '644',
      text: `[nfsd]
# The locks of NFSv3 are kept by other programs, and would not move with the disk.
vers3 = n
[nfsdcld]
# After a take-over, only the clients in this list get their open files and locks back.
storagedir = ${mount}/.nfs-clients
`,
    },
    {
      path: '/etc/systemd/system/nfs-server.service.d/one-name.conf',
      mode: '644',
      text: `# A client that hears another host name after a take-over gives up its locks.
[Service]
ExecStart=
ExecStart=/usr/bin/unshare --uts /bin/sh -c 'hostname ${group} && exec /usr/sbin/rpc.nfsd'
`,
    },
  ],
  afterCopy: 'install -d -m 700 "$1/.nfs-clients"',
  note: 'Clients must mount the service address, with NFSv4 and the options hard,timeo=100.',
}

const apache: Recipe = { units: /^(apache2|httpd)$/, packages: ['libapache2-mod-*'], series: 0 }

const recipes: readonly Recipe[] = [postgresql, mariadb, nagios, nullmailer, nfs, apache]

export const recipesOf = (units: readonly string[]): Recipe[] =>
  recipes.filter(recipe => units.some(unit => recipe.units.test(unit)))

/** What each unit has by custom, and what its recipe adds. */
export const settingsOf = (units: readonly string[]): string[] => [
  ...new Set([
    ...units.flatMap(unit => [
      ...['', 'default/', 'sysconfig/'].map(folder => `/etc/${folder}${unit}`),
      ...['', '.d'].map(end => `/etc/systemd/system/${unit}.service${end}`),
    ]),
    ...recipesOf(units).flatMap(({ settings = [] }) => settings),
  ]),
]

/** The patterns of the packages to compare, each with the count of numbers that their versions must share. */
export const packagesOf = (units: readonly string[], installer: Installer): (readonly [string, number])[] => [
  ...recipesOf(units).flatMap(({ packages = [], series = 1 }) => packages.map(name => [name, series] as const)),
  ...units.flatMap(unit => packageOfService(installer, unit) ?? []).map(name => [name, 0] as const),
]

/** Adds what belongs to a service on a disk: the list of NFS clients, and the web page of Nagios. */
export function wordsOnDisk(text: string, installer: Installer): string {
  const words = text.split(/[\s,]+/)
  const [server, page] = installer === 'dnf' ? ['httpd', 'nagios'] : ['apache2', 'nagios4']
  const needsPage = words.some(word => /^nagios4?$/.test(word)) && !words.some(word => /^(webui::|nginx$)/.test(word))
  const replaced = words.flatMap(word => {
    if (/^nfs-(kernel-)?server$/.test(word)) return ['nfsdcld', 'nfs-server']
    if (needsPage && word === server) return []
    return word === 'nagios4' ? 'nagios' : word
  })
  return [...new Set(replaced), ...(needsPage ? [`webui::${server}::http://127.0.0.1/${page}/`] : [])].join(' ')
}
