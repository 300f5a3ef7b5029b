/** Installs Tandem in the guests with the systemd units of the package, and with one of two ways to protect the data. */

import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { keyOfWitness } from '../files/witnessKey.ts'
import { type Need, ofHost, program } from '../needs.ts'
import { authkeys, group, mountPoint, secondGroup } from './files.ts'
import { type GuestName, guests, hasNine, type Lab } from './lab.ts'
import { haCfFile, haCfOfWitness, resourceFile } from './settings.ts'

/** `board`: management boards and Debian's `fence_redfish`. `watchdog`: `softdog` in each guest, and a witness on this machine. */
export type Protection = 'board' | 'watchdog'

/** Where the package has its programs. */
export const installed = '/usr/lib/tandem'

/** The options of `fence_redfish`, without the password. */
export const boardOf = (guest: GuestName) => ({
  ip: `10.77.0.${201 + guests.indexOf(guest)}`,
  systems_uri: `/redfish/v1/Systems/${guest}`,
  username: 'ha',
  ssl_insecure: 1,
})

export const fenceDevice = (guest: GuestName): string =>
  [
    'fence_redfish',
    ...Object.entries(boardOf(guest)).map(option => option.join('=')),
    'password=@/etc/ha.d/fence.key',
  ].join(' ')

const guards = {
  board: { judge: 'ping', fences: guests.map(fenceDevice) },
  watchdog: { judge: 'witness', watchdog: '/dev/watchdog' },
} as const

const haCfWith = (protection: Protection): string =>
  haCfFile({ pace: 'usual', networks: 2, ...guards[protection] }, { initdead: 30 })

const haResources = `n1 ${group} drbddisk::r0 Filesystem::/dev/drbd0::${mountPoint}::ext4 opsview-web
n1 ${secondGroup}
`

/** Each round has a boot, and these units would take half of its time. */
const unneeded =
  `modprobe@.service kmod-static-nodes.service dbus.service dbus.socket getty.target timers.target dev-mqueue.mount
sys-fs-fuse-connections.mount sys-kernel-config.mount proc-sys-fs-binfmt_misc.automount systemd-binfmt.service
systemd-logind.service systemd-sysusers.service systemd-random-seed.service systemd-tmpfiles-setup-dev.service
systemd-update-utmp.service systemd-update-utmp-runlevel.service systemd-user-sessions.service systemd-remount-fs.service`.split(
    /\s/,
  )

/** A script that makes the boots of a guest shorter. */
export const maskUnneeded = `systemctl stop systemd-logind dbus.socket dbus || :
systemctl mask -q --no-reload ${unneeded.join(' ')}
systemctl daemon-reload`

/** A script that installs the programs and the systemd units of the package. @param checkout its folder on this machine */
export const installPackage = (checkout: string): string => `set -e
cd /lab/host${checkout}
mkdir -p ${installed}/dist
cp -r bin ${installed}
cp dist/*.cjs ${installed}/dist
cp debian/tandem.slice /etc/systemd/system
for unit in debian/tandem.*.service; do cp $unit /etc/systemd/system/\${unit#debian/tandem.}; done
${maskUnneeded}`

const installScript = (checkout: string): string => `${installPackage(checkout)}
rm -rf /etc/ha.d/agents.ini /var/lib/tandem
echo options softdog nowayout=0 >/etc/modprobe.d/softdog.conf
echo blacklist softdog >>/etc/modprobe.d/softdog.conf # as on Ubuntu: after a reboot, Tandem must load it
echo softdog >/etc/modules-load.d/softdog.conf
modprobe softdog
ln -sf ${installed}/bin/tandem-drbd-fence /usr/bin
drbdadm adjust r0
sync`

/**
 * Writes all files while Tandem is stopped, and starts the management boards or the witness. Passes on each line of their logs.
 *
 * @param checkout the folder of the checkout on this machine
 * @returns what this machine lacks for the scenarios; undefined: nothing
 */
export async function protect(
  lab: Lab,
  checkout: string,
  protection: Protection,
  onLine: (line: string) => void,
): Promise<Need> {
  if (protection === 'watchdog') startWitness(lab, checkout, haCfOfWitness(haCfWith(protection)), onLine)
  else if ((await lab.exec('n1', ['test', '-x', '/usr/sbin/fence_redfish'])).code !== 0)
    return program(false, 'fence-agents')
  else if (!(await lab.startBoards(onLine))) return ofHost(false, 'management boards')
  await Promise.all(
    guests.map(async guest => {
      await lab.write(guest, '/etc/ha.d/ha.cf', haCfWith(protection))
      await lab.write(guest, '/etc/ha.d/haresources', haResources)
      await lab.write(guest, '/etc/ha.d/fence.key', 'secret\n', '600')
      const resource = resourceFile({ isNine: await hasNine(lab), hasHandler: true, network: 1 })
      await lab.write(guest, '/etc/drbd.d/r0.res', resource)
      await lab.sh(guest, installScript(checkout))
    }),
  )
  return undefined
}

/** The witness runs on this machine, which costs much less than a third guest. Returns a function that ends it. */
export function startWitness(
  lab: Lab,
  checkout: string,
  ownHaCf: string,
  onLine: (line: string) => void,
): ReturnType<typeof bootWitness> {
  const folder = join(lab.dir, 'witness')
  rmSync(folder, { recursive: true, force: true })
  for (const name of ['config', 'state']) mkdirSync(join(folder, name), { recursive: true })
  writeFileSync(join(folder, 'config/ha.cf'), ownHaCf)
  writeFileSync(join(folder, 'config/authkeys'), keyOfWitness(authkeys, /^witness (\S+)/m.exec(ownHaCf)![1]!), {
    mode: 0o600,
  })
  return bootWitness(lab, checkout, onLine)
}

/** Starts the witness as after a boot of its host: with the files and the state that it had, and a new boot id. */
export function bootWitness(
  lab: Lab,
  checkout: string,
  onLine: (line: string) => void,
): ReturnType<Lab['runOnNetwork']> {
  const folder = join(lab.dir, 'witness')
  rmSync(join(folder, 'run'), { recursive: true, force: true })
  mkdirSync(join(folder, 'run'))
  const bootId = join(folder, 'run/boot_id')
  writeFileSync(bootId, `${randomUUID()}\n`)
  const options = ['config', 'state', 'run'].flatMap(name => [`--${name}-dir`, join(folder, name)])
  // In a process namespace of its own, its heartbeat process ends with it.
  const script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && "$@" 2>&1'
  const contained = ['unshare', '--pid', '--kill-child', '--mount-proc', 'sh', '-c', script, bootId]
  return lab.runOnNetwork([...contained, join(checkout, 'bin/tandemd'), '--node', 'w', ...options], onLine)
}

/** Changes ha.cf of the witness and of both nodes with a script for sed, and reloads it. */
export async function editHaCf(lab: Lab, checkout: string, script: string): Promise<void> {
  const folder = join(lab.dir, 'witness')
  const run = promisify(execFile)
  await run('sed', ['-i', script, join(folder, 'config/ha.cf')])
  await run(join(checkout, 'bin/tandem'), ['reload', '--run-dir', join(folder, 'run')])
  for (const guest of guests)
    await lab.sh(guest, `sed -i '${script}' /etc/ha.d/ha.cf && ${installed}/bin/tandem reload`)
}

/** After the return of a node, the witness keeps its pledge not to call the other one dead for some seconds (`pledges.ts`). */
export function witnessHasPledged({ dir }: Lab): boolean {
  const folder = join(dir, 'witness/state')
  const files = readdirSync(folder).filter(name => name.endsWith('.json'))
  return files.some(name => /"exempt":\s*\[\s*"/.test(readFileSync(join(folder, name), 'utf8')))
}
