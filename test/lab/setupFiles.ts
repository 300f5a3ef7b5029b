/** The files that `tandem setup --disk` writes, for the two guests and a witness on this machine. */
import { textsFor } from '../../src/tools/setup/texts.ts'
import type { Pace } from '../../src/tools/setup/times.ts'
import { authkeys, group, mountPoint } from './files.ts'
import { guests, type Lab } from './lab.ts'
import { fenceDevice, installed, installPackage } from './protection.ts'
import { haCfFile, resourceFile } from './settings.ts'

export interface Guards {
  readonly hasWitness: boolean
  readonly hasBoards: boolean
}

export const haCfOfSetup = (pace: Pace, { hasWitness, hasBoards }: Guards): string =>
  haCfFile(
    { pace, judge: hasWitness ? 'witness' : 'ping', fences: hasBoards ? guests.map(fenceDevice) : [] },
    pace === 'witnessed' ? { keepalive: '100ms' } : {},
  )

export const drbdOfSetup = (isNine: boolean): string => resourceFile({ isNine, hasHandler: true })

/** Installs and enables Tandem of a built tree, with one group: the disk, the service, and last the address. */
export async function installTandem(lab: Lab, tree: string, haCf: string, service: string): Promise<void> {
  const resources = ['drbddisk::r0', `Filesystem::/dev/drbd0::${mountPoint}::ext4`, service, group]
  const { haResources } = textsFor({ nodes: guests, links: [], group: 'web', resources, pace: 'usual' })
  const script = `${installPackage(tree)}
ln -sf ${installed}/bin/tandem /usr/sbin
ln -sf ${installed}/bin/tandem-drbd-fence /usr/bin
systemctl enable -q --no-reload tandemd
sync`
  await Promise.all(
    guests.map(async guest => {
      await lab.write(guest, '/etc/ha.d/ha.cf', haCf)
      await lab.write(guest, '/etc/ha.d/haresources', haResources)
      await lab.write(guest, '/etc/ha.d/authkeys', authkeys, '600')
      if (/^fence /m.test(haCf)) await lab.write(guest, '/etc/ha.d/fence.key', 'secret\n', '600')
      await lab.sh(guest, script)
    }),
  )
}
