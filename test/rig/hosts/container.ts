/** Hosts as containers with systemd, apt and ssh, and a stand-in for DRBD. */
import { inNetwork } from '../../hosts/place.ts'
import type { Host as Guest } from '../../recipes/containers.ts'
import { debianWith } from '../../recipes/debian.ts'
import { products } from '../../recipes/lived/products.ts'
import { openSite, standIn } from '../../recipes/lived/site.ts'
import { addWitness, boot, reinstall } from '../../recipes/secondYear/hosts.ts'
import type { Host, Hosts } from '../host.ts'

const guests = { alpha: 'n1', beta: 'n2', gamma: 'n3' } as const

/** @param cached the hosts cannot reach the archive, so their apt finds only these packages, and what they need. */
export async function openContainerHosts(deb: string, cached: readonly string[]): Promise<Hosts> {
  const tree = debianWith(['drbd-utils', 'rsync', 'cron', 'openssl', 'acl', 'curl'], [...new Set(cached)].sort())
  const site = await openSite(products.postgresql, deb, true, { tree, hasThird: true })
  const containers = site.containers!
  const guestOf = (name: string): Guest => guests[name as keyof typeof guests]

  function host(name: string): Host {
    const guest = guestOf(name) as 'n1'
    return {
      name,
      run: script => site.sh(guest, `set -e; export DEBIAN_FRONTEND=noninteractive HOME=/root; cd /\n${script}`),
      async type(line) {
        let output = ''
        const code = await site.type(guest, line, text => {
          output += text
        })
        return { code, output }
      },
      crash: () => site.cutPower(guest),
      boot: () => boot(site, guest),
      async reinstall() {
        await reinstall(site, guest, tree)
        await site.sh(guest, standIn)
      },
    }
  }

  await addWitness(site).catch(async error => {
    await site.close()
    throw error
  })
  return {
    ...{ alpha: host('alpha'), beta: host('beta'), gamma: host('gamma') },
    ...{ disk: site.disk, deb: site.deb, share: containers.share, common: '/stand-in', close: site.close },
    inNetworkOf: ({ name }, words) => inNetwork(containers.places[guestOf(name)], [...words]),
  }
}
