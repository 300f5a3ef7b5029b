/** The files that `tandem setup --disk` writes, for the two guests and a witness on this machine. */
import { resourceText } from '../../src/tools/setup/drbdResource.ts'
import { haCfFor } from '../../src/tools/setup/texts.ts'
import type { Pace } from '../../src/tools/setup/times.ts'
import { authkeys, group, mountPoint } from './files.ts'
import { type GuestName, guests, type Laboratory } from './laboratory.ts'
import { fenceDevice, installed, installPackage } from './protection.ts'

export type HostName = GuestName | 'w'

export const addressOf = (host: HostName): string => `10.77.0.${{ n1: 1, n2: 2, w: 254 }[host]}`

export interface Guards {
  readonly hasWitness: boolean
  readonly hasBoards: boolean
}

export const haCfOfSetup = (pace: Pace, { hasWitness, hasBoards }: Guards): string =>
  haCfFor({
    nodes: guests,
    links: [guests.map(guest => ({ device: 'eth0', address: addressOf(guest) }))],
    ...(hasWitness
      ? { protection: { witness: { name: 'w', device: 'eth0', address: addressOf('w') } } }
      : { ping: addressOf('w') }),
    fences: hasBoards ? guests.map(fenceDevice) : [],
    pace,
    // The guests have no exact lease, and a lease by lifetime fits into deadtime 3 only with more heartbeats.
  }).replace('keepalive 250ms', 'keepalive 100ms')

export const haCfOfWitness = (haCf: string): string => haCf.replaceAll(' eth0 ', ' br0 ')

export function drbdOfSetup(isNine: boolean): string {
  const ends = guests.map(host => ({ host, disk: '/dev/ubdb', address: addressOf(host) }))
  return resourceText({ name: 'r0', minor: 0, port: 7788, isNine, ends }, true)
}

/** Installs and enables Tandem of a built tree, with one group: the disk, the service, and last the address. */
export async function installTandem(lab: Laboratory, tree: string, haCf: string, service: string): Promise<void> {
  const haResources = `n1 name=web drbddisk::r0 Filesystem::/dev/drbd0::${mountPoint}::ext4 ${service} ${group}\n`
  const script = `${installPackage(tree)}
ln -sf ${installed}/bin/tandem /usr/sbin
ln -sf ${installed}/bin/tandem-drbd-fence /usr/bin
systemctl enable -q --no-reload tandemd
sync`
  await Promise.all(
    guests.map(async guest => {
      await lab.write(guest, '/etc/ha.d/ha.cf', `${haCf}logfile /var/log/ha-log\n`)
      await lab.write(guest, '/etc/ha.d/haresources', haResources)
      await lab.write(guest, '/etc/ha.d/authkeys', authkeys, '600')
      if (/^fence /m.test(haCf)) await lab.write(guest, '/etc/ha.d/fence.key', 'secret\n', '600')
      await lab.sh(guest, script)
    }),
  )
}
