/** `tandem migrate` with Debian's keepalived on simulated hosts, which have no systemd. test/recipes/keepalived.test.ts has systemd. */
import { join } from 'node:path'
import { describe } from 'vitest'
import { ownSystem, shell } from '../hosts/ownSystem.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { openNodes } from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import type { Site } from './migrate/keepalived.ts'
import { keepalivedScenes } from './migrate/keepalivedScenes.ts'
import { allowLogins, installTandem } from './migrate/pair.ts'

const needed = needs('root', 'keepalived', 'openssh-server', 'nftables')

describe('tandem migrate with keepalived, without systemd', { ...needed, timeout: 600_000 }, () =>
  keepalivedScenes(async () => {
    const testbed = await openNodes()
    try {
      await run(
        inNetwork(testbed.lan, [
          'sh',
          '-c',
          'ip link set br0 address 02:00:00:77:00:fe; ip addr add 10.77.0.254/24 dev br0',
        ]),
      )
      await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(testbed.dir, 'id')])
      const nodes = [testbed.node('alpha'), testbed.node('beta')] as const
      for (const node of nodes) {
        await ownSystem(testbed, node)
        // keepalived writes its dump into TMPDIR, and the hosts share /tmp.
        const own = 'mkdir /run/tmp; echo export TMPDIR=/run/tmp >>/etc/default/keepalived'
        await shell(
          node,
          `${installTandem}\n${own}; mkdir -p /etc/ha.d/resource.d; rm -f /etc/ha.d/ha.cf; update-rc.d keepalived defaults`,
        )
        await allowLogins(testbed, node)
      }
      const site: Site = {
        names: ['alpha', 'beta'],
        hasSystemd: false,
        lan: testbed.lan,
        places: [nodes[0].host.place, nodes[1].host.place],
        sh: async (side, script) => (await shell(nodes[side], script)).trim(),
      }
      return [site, () => testbed.close()]
    } catch (error) {
      await testbed.close()
      throw error
    }
  }),
)
