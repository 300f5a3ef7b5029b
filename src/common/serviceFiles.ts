/** What is known of services and hosts without asking them. It adds to the survey of `tools/setup/application.ts`. */
import { type Installer, packageOfService } from './packages.ts'

interface Usual {
  readonly units: RegExp
  /** Besides /etc/UNIT, /etc/default/UNIT and the like. */
  readonly settings?: readonly string[]
  /** Patterns of packages that the nodes need, with the same first `series` numbers in their versions. */
  readonly packages?: readonly string[]
  readonly series?: number
}

export const unitsOf = {
  postgresql: /^postgresql(@.*|-\d+)?$/,
  mariadb: /^(mariadb|mysqld?)$/,
  nagios: /^nagios4?$/,
  nfs: /^nfs-server$/,
  apache: /^(apache2|httpd)$/,
  web: /^(apache2|httpd|nginx|haproxy)$/,
  /** They write nothing to the folders that they serve. */
  reading: /^(nginx|haproxy)$/,
  mail: /^(postfix(@.*)?|dovecot|exim4?)$/,
  samba: /^smbd?$/,
} as const

/** The units that an agent may drive, although its arguments name none. */
export const unitsOfAgent: ReadonlyMap<string, readonly string[]> = new Map([
  ['mysqlrole', ['mariadb', 'mysql', 'mysqld']],
])

const usual: readonly Usual[] = [
  {
    units: unitsOf.postgresql,
    settings: ['/etc/postgresql', '/etc/systemd/system/postgresql@.service.d'],
    packages: ['postgresql-[0-9]*', 'postgresql-pl*-[0-9]*', 'postgresql-server', 'postgresql-contrib'],
  },
  {
    units: unitsOf.mariadb,
    settings: ['/etc/mysql', '/etc/my.cnf', '/etc/my.cnf.d'],
    packages: ['mariadb-server', 'mariadb-plugin-*', 'mysql-server', 'mysql-server-[0-9]*', 'mysql-community-server'],
    series: 2,
  },
  {
    units: unitsOf.nagios,
    packages: [
      ...['nagios4', 'nagios4-core', 'nagios4-cgi', 'nagios'],
      ...['monitoring-plugins*', 'nagios-plugins*', 'nagios-nrpe-plugin'],
    ],
  },
  { units: unitsOf.nfs, settings: ['/etc/exports', '/etc/exports.d', '/etc/nfs.conf', '/etc/nfs.conf.d'] },
  { units: unitsOf.apache, packages: ['libapache2-mod-*'], series: 0 },
]

const usualOf = (units: readonly string[]): Usual[] => usual.filter(one => units.some(unit => one.units.test(unit)))

/** @param units without `.service`. */
export const settingsOf = (units: readonly string[]): string[] => [
  ...new Set([
    ...units.flatMap(unit => [
      ...['', 'default/', 'sysconfig/'].map(folder => `/etc/${folder}${unit}`),
      ...['', '.d'].map(end => `/etc/systemd/system/${unit}.service${end}`),
    ]),
    ...usualOf(units).flatMap(({ settings = [] }) => settings),
  ]),
]

/** The patterns of the packages, each with the count of numbers that their versions must share. */
export const packagesOf = (units: readonly string[], installer: Installer): (readonly [string, number])[] => [
  ...usualOf(units).flatMap(({ packages = [], series = 1 }) => packages.map(name => [name, series] as const)),
  ...units.flatMap(unit => packageOfService(installer, unit) ?? []).map(name => [name, 0] as const),
]

/** Their packages, with the count of numbers that name a major version. */
export const databaseServers = [
  { names: /^(mariadb|mysql(-community)?|percona-server)-server(-core)?$/i, series: 2 },
  { names: /^postgresql(-server)?$/, series: 1 },
] as const

export const isServerOfOneVersion = (name: string): boolean => /^(postgresql|(mariadb|mysql)-server)-[\d.]+$/.test(name)

/** The program that lists the packages which match the patterns after its words, for `versionsIn`. It fails if one has no match. */
export const packageListing: Readonly<Record<Installer, readonly string[]>> = {
  apt: ['dpkg-query', '-W', '-f', `\${db:Status-Status} \${Package} \${Version}\\n`],
  dnf: ['rpm', '-qa', '--qf', 'installed %{NAME} %{VERSION}-%{RELEASE}\\n'],
}

export const versionsIn = (listing: string): Map<string, string> =>
  new Map([...listing.matchAll(/^installed (\S+) (\S+)$/gm)].map(([, name = '', version = '']) => [name, version]))

/** The order of dpkg: an epoch counts most, numbers count as numbers, and `~` comes before the end. */
export function isOlder(version: string, other: string): boolean {
  const sortable = (text: string): string =>
    `${/^\d+:/.test(text) ? '' : '0:'}${text}\x02`
      .replace(/-(?=[^-]*$)/, '\x03')
      .replaceAll('~', '\x01')
      .replace(/[+.-]/g, '{$&')
      .replace(/\d+/g, digits => `\x04${digits.padStart(20, '0')}`)
  return sortable(version) < sortable(other)
}

const ofHost = new RegExp(
  `^/(boot(/|$)|etc/(${[
    // names and network
    'host(name|s.*|\\.conf)|machine-(id|info)|resolv.*|nsswitch\\.conf|network.*|netplan|NetworkManager|dhcp/dhclient.*|dhcpcd\\.conf|sysconfig/network.*',
    // firewall
    'nftables.*|iptables|ufw|firewalld|default/ufw',
    // disks and boot
    'fstab|mtab|crypttab|lvm|mdadm.*|multipath.*|iscsi|drbd.*|grub.*|default/grub.*|initramfs-tools|dracut.*|kernel|modprobe\\.d|modules.*|udev|adjtime|localtime|timezone',
    // logins and accounts
    'ssh|pam\\..*|security|sudo.*|(passwd|group|g?shadow|sub[ug]id)-?|\\.pwd\\.lock|\\.updated|login\\.defs|shells',
    // identities of agents
    'cloud|salt|puppet.*|zabbix/zabbix_agent.*|check_mk|tailscale|krb5\\.keytab|sssd|corosync|ha\\.d',
    // what the system makes by itself
    'apt|dpkg|dnf|yum.*|alternatives|ld\\.so.*|rc.\\.d|init\\.d|selinux|systemd(?!/system/)(/.*)?|ca-certificates\\.conf|ssl/certs/ca-certificates\\.crt|pki/ca-trust',
  ].join('|')})(/|$))`,
)

/** Each host has its own, so it is never copied. */
export const isOfHost = (path: string): boolean => ofHost.test(path)

/** What editors, packages, interpreters and `tandem setup` leave beside a file. */
export const isLeftOver = (path: string): boolean =>
  /(~|\.(old|bak|orig|swp|rpm(new|save)|(dpkg|ucf)-\w+))$|(\.before-tandem-[\w.~]+|\/__pycache__|\/\.[^/]+\.keep)(\/|$)/.test(
    path,
  )

/** In the state folder. It is written when this node is found to be like the others. */
export const alikeName = 'alike'

/** Setup writes it for each server of a replicating pair. */
export const ofEachServer = /\/(zz-)?tandem\.cnf$/

/** The words of the key `compare`: paths, packages, and for `leftOut` accounts too. */
export interface Compared {
  readonly added: readonly string[]
  readonly leftOut: readonly string[]
}

export const comparedIn = (words: readonly string[]): Compared => ({
  added: words.filter(word => !/^[!?]|^off$/.test(word)),
  leftOut: words.flatMap(word => (word.startsWith('!') ? word.slice(1) : [])),
})

/** Debian's unit `postgresql` starts each cluster that has `auto` in this file. */
export const isStartConf = (path: string): boolean => path.endsWith('/start.conf')

/** What a file of settings says about the data that its database serves; undefined: nothing. */
export function choiceIn(path: string, text: string): string | undefined {
  if (isStartConf(path))
    return /^[ \t]*auto\b/m.test(text) ? 'auto' : /^[ \t]*(manual|disabled)\b/m.test(text) ? 'manual' : undefined
  const [, key, folder] = [...text.matchAll(/^[ \t]*(data_directory|datadir)[ \t=]+['"]?([^'"#\n]*)/gm)].at(-1) ?? []
  return key && `${key} = ${folder!.replace(/(?<![\s/])[\s/]+$/, '')}`
}

/** Debian keeps a password of each database server in this file. */
export const fileOfEachHost = 'debian.cnf'

/** The keys for ssh, if the folder is a home. Each host has its own logins. */
export const keysIn = (folder: string): string[] => (/^\/home\/[^/]+$/.test(folder) ? [`${folder}/.ssh`] : [])

/** A service that is known to keep data, by each name of its units, scripts and agents. */
export interface DataService {
  /** For bin/setup/look-at-local-data.sh. Missing: only `tandem setup` knows the service. */
  readonly kind?: string
  /** A node without the data must not serve. A monitor without its acknowledgements is still better than none. */
  readonly isEssential?: true
  /** `keep` would copy its files while they are written, and tear them. */
  readonly isDatabase?: true
  /** `tandem setup --database` gives it a replica. */
  readonly getsReplica?: true
  /** Without `.service`, and without the instance behind an `@`. */
  readonly names: RegExp
  /** For a unit with another name. */
  readonly programs?: RegExp
}

const dataServices: readonly DataService[] = [
  {
    kind: 'mariadb',
    isEssential: true,
    isDatabase: true,
    getsReplica: true,
    names: /^(mariadbd?|mysqld?)$/,
    programs: /^(mariadbd|mysqld)([-_]safe)?$/,
  },
  {
    kind: 'postgresql',
    isEssential: true,
    isDatabase: true,
    names: /^(postgresql(-[\d.]+)?|pgsql)$/,
    programs: /^(postgres|postmaster|pg_ctl(cluster)?)$/,
  },
  { kind: 'nfs', isEssential: true, names: /^nfs(-?server|-kernel-server)?$/, programs: /^rpc\.nfsd$/ },
  { kind: 'nagios', names: /^(nagios\d?|naemon|icinga)$/, programs: /^(nagios\d?|naemon)$/ },
  { names: /^(nullmailer|(redis|valkey)(-server)?|mongodb?|smbd?|tgtd?)$/ },
]

/** @param name of a unit, a script or an agent. */
export const dataServiceNamed = (name: string): DataService | undefined =>
  dataServices.find(({ names }) => names.test(name.replace(/\.(service|socket)$/, '').replace(/@.*/, '')))

export const dataServiceRunning = (program: string): DataService | undefined =>
  dataServices.find(({ programs }) => programs?.test(program))
