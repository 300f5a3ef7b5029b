/** alpha and beta as virtual machines with real DRBD. They have the files of the containers, and both have the service installed. */
import { mkdtempSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { diskFolder } from '../../../scripts/debSystem.mjs'
import { guests, type Lab, openLab } from '../../lab/lab.ts'
import { labFolder } from '../../machines/folder.mjs'
import { hostnames } from '../servers.ts'
import { patienceMs } from '../site.ts'
import type { Product } from './products.ts'
import { layerOf, network, type Site, treeOf } from './site.ts'

/** @param tree other files for the machines, with the product installed. */
export async function openMachines(product: Product, deb: string, _isBare?: boolean, tree?: string): Promise<Site> {
  const files = tree
    ? ['--bind', tree]
    : ['-t', 'overlay', 'overlay', '-o', `lowerdir=${await layerOf(product)}:${treeOf(product)}`]
  // A guest does not see /dev/shm of this machine when it boots.
  const root = mkdtempSync(join('/var/tmp', 'tandem-lived-root-'))
  await execa('mount', [...files, root])
  let opened: Lab | undefined
  async function close() {
    opened?.close()
    await execa('umount', ['--lazy', root])
    rmdirSync(root)
  }
  try {
    const lab = await openLab(labFolder, { root, disk: '400M', memoryMb: 1_024, diskFolder: diskFolder() })
    opened = lab
    const sh: Site['sh'] = (host, command) => lab.sh(host, command, patienceMs)
    await Promise.all(guests.map(host => sh(host, `set -e; hostname ${hostnames[host]}; ${network}`)))
    const pid = await new Promise<string>(tell => lab.runOnNetwork(['sh', '-c', 'echo $$; exec sleep 1d'], tell))
    return {
      disk: '/dev/ubdb',
      deb: `/lab/host${deb}`,
      isSlow: true,
      sh,
      async type(host, line, onOutput) {
        const onStdout = (data: Buffer) => onOutput(String(data))
        return (await lab.exec(host, ['sh', '-c', `exec 2>&1; ${line}`], { timeout: 5 * patienceMs, onStdout })).code
      },
      outside: words => ['nsenter', '-n', '-t', pid, ...words],
      clone: () => Promise.reject(new Error('a virtual machine cannot be cloned')),
      cutPower: host => lab.switchOff(host),
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}
