/** Two guests that are set up by the README of the recipe `nagios-drbd`, and the fail-over between them. */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { authkeys } from '../../lab/files.ts'
import { type GuestName, guests, type Lab, other } from '../../lab/lab.ts'
import { statusOf, until } from '../../lab/pair.ts'
import { installed, installPackage } from '../../lab/protection.ts'
import { forMachines } from '../../machines/forMachines.ts'
import { relayAddress } from './relay.ts'

const checkout = resolve(import.meta.dirname, '../../..')
const recipe = join(checkout, 'etc-examples/nagios-drbd')

export const forPair = [...forMachines, 'nagios4-core', 'apache2', 'bsd-mailx']

/** The changes that the README asks for: names, addresses, disk and relays. These guests have no management boards. */
const adapted = (text: string): string =>
  text
    .replace(/\bnag([12])\b/g, 'n$1')
    .replaceAll('10.0.0.', '10.77.0.')
    .replaceAll('10.1.0.', '10.77.1.')
    .replace('YOUR SECRET', 'ed3a90c1')
    .replace('/dev/vg0/shared', '/dev/ubdb')
    .replace(/^\S+ smtp\b.*$/gm, `${relayAddress} smtp`)
    .replace(/^(fence| +fencing) .*\n/gm, '')
    .replace('#unfenced_takeover', 'unfenced_takeover')

/** The numbered steps of the README that have a block of commands. */
function commandSteps(): readonly { readonly on: readonly GuestName[]; readonly commands: readonly string[] }[] {
  const steps = readFileSync(join(recipe, 'README.md'), 'utf8').split(/^\d+\. /m)
  return steps.flatMap(text => {
    const commands = [...text.matchAll(/^ {8}(.+)$/gm)].map(([, command]) => command!)
    return commands.length === 0 ? [] : [{ on: text.startsWith('On both') ? guests : (['n1'] as const), commands }]
  })
}

/** The guests have the programs of this machine, and no access to a package server. nullmailer replaces the mail server only there. */
const installNullmailer = `export DEBIAN_FRONTEND=noninteractive
servers=$(dpkg-query -W -f '\${Package} \${Provides}\\n' | awk '/ .*mail-transport-agent|^exim4-config / { print $1 }')
[ -z "$servers" ] || dpkg --no-triggers --force-depends --remove $servers
dpkg --no-triggers --install /lab/share/nullmailer_*.deb`

/** The lab removes the links that start services at boot. Without them, `systemctl disable` of the README fails. */
const restoreBootLinks = 'for name in nagios4 apache2; do ln -sf ../init.d/$name /etc/rc2.d/S01$name; done'

const onBoth = (lab: Lab, script: string): Promise<unknown> =>
  Promise.all(guests.map(guest => lab.sh(guest, `set -e\n${script}`, 300_000)))

/** Follows the README, and starts Tandem. @param objects what Nagios checks, in place of Debian's example host */
export async function installRecipe(lab: Lab, objects: string): Promise<void> {
  execFileSync('apt-get', ['-q', 'download', 'nullmailer'], { cwd: join(lab.dir, 'share'), stdio: 'pipe' })
  for (const guest of guests) {
    for (const file of readdirSync(recipe))
      await lab.write(guest, `/root/${file}`, adapted(readFileSync(join(recipe, file), 'utf8')))
    await lab.write(guest, '/etc/nagios4/objects/localhost.cfg', objects)
    await lab.write(guest, '/var/www/html/nagios4/index.html', 'This page takes the place of the pages of Nagios.\n')
    await lab.write(guest, '/etc/drbd.d/global_common.conf', 'global { usage-count no; }\n')
    await lab.write(guest, '/etc/ha.d/authkeys', authkeys, '600')
  }
  await onBoth(lab, `${installPackage(checkout)}\ncp bin/told ${installed}\n${installNullmailer}\n${restoreBootLinks}`)
  await onBoth(lab, 'cp ha.cf haresources agents.ini /etc/ha.d/')
  for (const { on, commands } of commandSteps()) {
    const script = ['set -e', ...commands.filter(command => !command.startsWith('apt-get '))].join('\n')
    await Promise.all(on.map(guest => lab.sh(guest, script)))
  }
  await onBoth(lab, 'systemctl enable --now tandemd && sync')
}

const ask = (lab: Lab, guest: GuestName) => statusOf({ lab, root: installed }, guest)

/** Waits until the group runs, both nodes report no problem, and both disks are up to date. Returns the active node. */
export async function untilHealthy(lab: Lab): Promise<GuestName> {
  let seen: unknown
  const activeIfHealthy = async () => {
    let active: string | undefined
    for (const guest of guests) {
      const status = await ask(lab, guest)
      const [group, disk] = [status?.groups[0], status?.drbd?.[0]]
      seen = { guest, headline: status?.headline, problems: status?.problems, group, disk }
      const isCopied = disk?.disk === 'UpToDate' && disk.peers[0]?.disk === 'UpToDate'
      if (status?.state !== 'ok' || group?.state !== 'running' || !isCopied) return undefined
      active = group.on[0]
    }
    return guests.find(guest => guest === active)
  }
  return until('a healthy pair', 400_000, activeIfHealthy, 1_000).catch(error => {
    throw new Error(`${error.message}; last status: ${JSON.stringify(seen)}`)
  })
}

/**
 * Cuts the power of the active node, waits until the whole group runs on the other one, and switches the first one on again.
 *
 * @param whileOff runs directly after the power loss
 */
export async function failOver(lab: Lab, active: GuestName, whileOff?: () => Promise<void>): Promise<void> {
  await lab.control('crash', active)
  await whileOff?.()
  const survivor = other(active)
  // The address is the last resource of the group.
  const hasAddress = async () => (await lab.sh(survivor, 'ip -4 -o addr show')).includes(' 10.77.0.100/')
  await until(`the group on ${survivor}`, 240_000, hasAddress, 1_000).catch(async error => {
    throw new Error(`${error.message}\n${await lab.sh(survivor, 'journalctl -n 60 --no-pager')}`)
  })
  await lab.control('start', active)
}

/** The names of the files in the mail queue. */
export const queued = async (lab: Lab, active: GuestName): Promise<readonly string[]> =>
  (await lab.sh(active, 'ls /var/spool/nullmailer/queue')).split('\n').filter(name => name !== '')
