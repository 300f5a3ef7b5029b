/** What to install on this host for a missing program, service or OCF agent. */
import { existsSync } from 'node:fs'
import { entryOf } from '../common/collections.ts'
import { type Installer, installCommand, installerOf, type Package, serviceAdvice } from '../common/packages.ts'

export const ownInstaller = (): Installer => installerOf(existsSync)

/** The command that installs a package on this host. */
export const toInstall = (name: Package): string => installCommand(ownInstaller(), name)

/** The packages of common programs, by their names without the folder. An agent names the packages of its own programs. */
const programs: Readonly<Record<string, string>> = {
  'fsck.ext2': 'e2fsprogs',
  'fsck.ext3': 'e2fsprogs',
  'fsck.ext4': 'e2fsprogs',
  ip: 'iproute2',
  modprobe: 'kmod',
  mount: 'mount',
  'mount.ceph': 'ceph-common',
  'mount.cifs': 'cifs-utils',
  'mount.glusterfs': 'glusterfs-client',
  'mount.nfs': 'nfs-common',
  perl: 'perl',
  rsync: 'rsync',
  ss: 'iproute2',
  ssh: 'openssh-client',
  'ssh-keygen': 'openssh-client',
  systemctl: 'systemd',
  umount: 'mount',
}

/** The Debian package that contains the OCF agents of each provider. */
const ocfAgents: Readonly<Record<string, string>> = {
  heartbeat: 'resource-agents',
  linbit: 'drbd-utils',
  pacemaker: 'pacemaker-resource-agents',
}

/**
 * Returns, for example, `perl is not installed; apt-get install perl`.
 * @param program its name or path.
 * @param given its package, if it is not a common program.
 */
export function notInstalled(program: string, given?: Package): string {
  const from = given ?? entryOf(programs, program.slice(program.lastIndexOf('/') + 1))
  return `${program} is not installed${from === undefined ? '' : `; ${toInstall(from)}`}`
}

/** Tells the operator how to install a missing service. The name of the unit may end in `.service`. */
export const installService = (unit: string): string =>
  serviceAdvice(ownInstaller(), unit.replace(/\.service$/, '')) ?? 'install the package that provides it'

export const knowsService = (name: string): boolean => serviceAdvice(ownInstaller(), name) !== undefined

/** Tells the operator how to install the OCF agents of a provider. */
export function installOcf(provider: string): string {
  const found = entryOf(ocfAgents, provider)
  return found === undefined ? 'install the package that provides it' : toInstall(found)
}
