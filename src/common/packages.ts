/** The packages that have programs, services and OCF agents, in Debian and in the RHEL family. Messages and `tandem setup` use them. */
import { entryOf } from './collections.ts'

/** `apt` stands for Debian and Ubuntu, `dnf` for the RHEL family. */
export type Installer = 'apt' | 'dnf'

/** A package by its name in Debian, or by its name for each installer. */
export type Package = string | Readonly<Record<Installer, string>>

type Table<T> = Readonly<Record<string, T>>

export const installerOf = (exists: (path: string) => boolean): Installer =>
  exists('/usr/bin/dnf') && !exists('/usr/bin/apt-get') ? 'dnf' : 'apt'

/** The Debian packages that have another name in the RHEL family. */
const inRhel: Table<string> = {
  'glusterfs-client': 'glusterfs-fuse',
  iproute2: 'iproute',
  'iputils-ping': 'iputils',
  mount: 'util-linux',
  'nfs-common': 'nfs-utils',
  'openssh-client': 'openssh-clients',
  'pacemaker-resource-agents': 'pacemaker',
}

const command = (installer: Installer, name: string): string =>
  `${installer === 'dnf' ? 'dnf' : 'apt-get'} install ${name}`

/** What the installer calls a package. */
export const packageName = (installer: Installer, name: Package): string =>
  typeof name === 'string' ? (installer === 'dnf' && entryOf(inRhel, name)) || name : name[installer]

/** The command that installs a package. */
export const installCommand = (installer: Installer, name: Package): string =>
  command(installer, packageName(installer, name))

/** The package of each systemd unit or resource script; true: the package has the same name as the service. */
const inBoth: Table<string | true> = {
  drbdupper: 'drbd-utils',
  haproxy: true,
  icinga2: true,
  mariadb: 'mariadb-server',
  memcached: true,
  nginx: true,
  postfix: true,
  squid: true,
}
const services: Readonly<Record<Installer, Table<string | true>>> = {
  apt: {
    ...inBoth,
    apache2: true,
    ldirectord: true,
    mon: true,
    mysql: 'default-mysql-server',
    mysqld: 'default-mysql-server',
    nagios4: true,
    named: 'bind9',
    'nfs-kernel-server': true,
    'nfs-server': 'nfs-kernel-server',
    nfsdcld: 'nfs-kernel-server',
    nmbd: 'samba',
    postgresql: true,
    'redis-server': true,
    smbd: 'samba',
    snmpd: true,
    tgt: true,
  },
  dnf: {
    ...inBoth,
    httpd: true,
    mysqld: 'mysql-server',
    nagios: true,
    named: 'bind',
    'nfs-server': 'nfs-utils',
    nfsdcld: 'nfs-utils',
    nmb: 'samba',
    postgresql: 'postgresql-server',
    redis: true,
    smb: 'samba',
    snmpd: 'net-snmp',
    valkey: true,
  },
}

/** Names of services in other distributions, each with the name of the same service in this one. */
const elsewhere: Readonly<Record<Installer, Table<string>>> = {
  apt: { bind9: 'named', httpd: 'apache2', nfs: 'nfs-kernel-server', redis: 'redis-server', smb: 'smbd', tgtd: 'tgt' },
  dnf: {
    apache2: 'httpd',
    bind9: 'named',
    mysql: 'mysqld',
    nagios4: 'nagios',
    nfs: 'nfs-server',
    'nfs-kernel-server': 'nfs-server',
    nmbd: 'nmb',
    'redis-server': 'redis',
    smbd: 'smb',
  },
}

/** The name of a service in this distribution, if `name` is from another one. */
export const ownNameOf = (installer: Installer, name: string): string | undefined =>
  entryOf(elsewhere[installer === 'dnf' ? 'dnf' : 'apt'], name)

/** The package of a service, by the name of its unit in this distribution; undefined if it is not known. */
export function packageOfService(installer: Installer, name: string): string | undefined {
  const found = entryOf(services[installer === 'dnf' ? 'dnf' : 'apt'], name)
  return found === true ? name : found
}

/** Tells the operator how to install a service; undefined if its package is not known. */
export function serviceAdvice(installer: Installer, name: string): string | undefined {
  const ours = ownNameOf(installer, name)
  const found = packageOfService(installer, ours ?? name)
  if (found === undefined) return undefined
  const rename = `, and write ${ours} in haresources: ${installer === 'dnf' ? 'RHEL' : 'Debian'} calls this service ${ours}`
  return `${command(installer, found)}${ours === undefined ? '' : rename}`
}

/** Whether a package has put this file into /etc/ha.d. */
export const isPackagedScript = (name: string): boolean => /^resource\.d\/drbd(disk|upper)$/.test(name)
