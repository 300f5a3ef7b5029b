/** Gets the programs that `.ci/run` and the run of all suites need, on Debian as root. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { apt, forDaemons, install } from './programs.mjs'

/**
 * @typedef {object} Unpacked a program that would add services, or take over the network of this machine, if it were installed
 * @property {string} variable tells the tests where it is
 * @property {string} [path] of the program, inside its package
 * @property {() => string[]} names the packages to unpack
 */

const words = text => text.trim().split(/\s+/)

/** @type {{ installed: string[], unpacked: Unpacked[] }} */
export const forChange = {
  installed: [
    ...forDaemons,
    ...words(`nftables haproxy nginx resource-agents fence-agents mariadb-server mariadb-backup mariadb-plugin-provider-lz4 sqlite3 shellcheck libcrypt-rijndael-perl curl openssl jq rpm
      user-mode-linux drbd-utils kmod e2fsprogs systemd systemd-sysv dbus xfsprogs btrfs-progs nagios4-core rsync openssh-server sudo
      mmdebstrap lintian dpkg-dev debhelper chromium fonts-inter fonts-dejavu-core spin gcc libc6-dev`),
  ],
  unpacked: [
    { variable: 'TANDEM_HEARTBEAT_WRAPPERS', path: 'etc/ha.d/resource.d', names: () => ['heartbeat'] },
    { variable: 'TANDEM_PROMTOOL', path: 'usr/bin/promtool', names: () => ['prometheus'] },
  ],
}

const forPcs = words('dacite dateutil lxml openssl pkg-resources pycurl pyparsing tornado').map(one => `python3-${one}`)

/** @type {typeof forChange} */
export const forAll = {
  installed: [
    ...forChange.installed,
    ...words(`rpmlint apt-utils gpg gpg-agent gearman-job-server gearman-tools mon
      dbus-daemon dnsmasq-base postgresql ansible-core systemd-container apache2 bsd-mailx iptables binutils
      keepalived corosync pacemaker pacemaker-cli-utils nfs-kernel-server nfs-common qemu-system-arm cpio`),
  ],
  unpacked: [
    ...forChange.unpacked,
    {
      variable: 'TANDEM_PACEMAKER',
      names: () => ['pcs', 'pacemaker', ...addedBy('pacemaker-cli-utils', 'pacemaker-resource-agents', ...forPcs)],
    },
    {
      variable: 'TANDEM_NETWORK_MANAGER',
      names: () => ['network-manager', ...addedBy('network-manager').filter(name => name.startsWith('lib'))],
    },
  ],
}

const output = (file, ...args) => spawnSync(file, args, { encoding: 'utf8' }).stdout ?? ''

/** The packages that an installation of these would add. */
const addedBy = (...names) =>
  [...output('apt-get', '-s', 'install', '--no-install-recommends', ...names).matchAll(/^Inst (\S+)/gm)].map(
    ([, name]) => name,
  )

function lacking(names) {
  const lines = output('dpkg-query', '-W', '-f', `$\{Package} $\{db:Status-Status}\n`).split('\n')
  return names.filter(name => !lines.includes(`${name} installed`))
}

const cache = '/var/cache/tandem-tests'

/** Returns the folder with the files of these packages. Later runs find it again. */
function unpack(names) {
  const folder = join(cache, `${names[0]}-${createHash('sha256').update(names.join()).digest('hex').slice(0, 8)}`)
  if (existsSync(folder)) return folder
  mkdirSync(cache, { recursive: true })
  const draft = mkdtempSync(`${folder}.`)
  const script =
    'chmod 755 . && apt-get -qq -o Acquire::Retries=3 download "$@" && for deb in *.deb; do dpkg-deb -x "$deb" . && rm "$deb" || exit; done'
  const download = () => spawnSync('sh', ['-c', script, 'sh', ...names], { cwd: draft, stdio: ['ignore', 2, 2] })
  // The lists of apt may be missing, or name versions that the archive no longer has.
  if (download().status === 0 || (apt('update') && download().status === 0)) renameSync(draft, folder)
  rmSync(draft, { recursive: true, force: true })
  return existsSync(folder) ? folder : undefined
}

/**
 * Installs and unpacks what is missing, and sets the variables for the tests. Returns the packages that could not be had.
 * @param {typeof forChange} programs
 * @returns {string[]}
 */
export function getPrograms({ installed, unpacked }) {
  if (lacking(installed).length > 0) install(lacking(installed))
  const missing = lacking(installed)
  for (const { variable, path = '', names } of unpacked) {
    if (process.env[variable] !== undefined) continue
    const all = names()
    const folder = unpack(all)
    if (folder === undefined) missing.push(all[0])
    else process.env[variable] = join(folder, path)
  }
  return missing
}
