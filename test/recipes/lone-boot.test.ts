/** After a power cut, one node of a pair boots alone: first under keepalived, and then under Tandem after `tandem migrate`. It prints both times. */
import { expect, onTestFinished, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { run, until } from '../hosts/shell.ts'
import { guests } from '../lab/lab.ts'
import { needs } from '../needs.ts'
import { forRecipes } from './debian.ts'
import { openServers } from './servers.ts'
import { patienceMs, report, seconds } from './site.ts'

const conf = (priority: number) => `vrrp_instance lb {
  interface eth0
  virtual_router_id 51
  priority ${priority}
  virtual_ipaddress {
    10.77.0.100/24
  }
}`

test('a node that boots alone serves without waiting for initdead', {
  ...needs(...forRecipes, 'systemd-container'),
  timeout: 3 * patienceMs,
}, async () => {
  const containers = await openServers(['keepalived', 'curl'])
  onTestFinished(() => containers.close())
  // The router forgets the address, or it would wait for its own next ARP request.
  const ask = inNetwork(containers.lan, ['sh', '-c', 'ip neigh flush to 10.77.0.100; ping -c 1 -W 0.1 10.77.0.100'])
  const untilServed = () => until('the address', patienceMs, () => run(ask).then(Boolean, () => false), 20)

  async function bootEachAlone(manager: string): Promise<void> {
    for (const guest of guests) {
      await Promise.all(guests.map(containers.crash))
      const beganMs = performance.now()
      const [tookMs] = await Promise.all([
        untilServed().then(() => performance.now() - beganMs),
        containers.boot(guest),
      ])
      report(`${manager}: ${guest} alone serves ${seconds(tookMs)} after its boot began`)
      if (manager === 'Tandem')
        expect(await containers.sh(guest, 'tandem history')).not.toMatch(/silent for (\d\d\d|[6-9]\d) s/)
    }
  }

  for (const [guest, priority] of [
    ['n1', 150],
    ['n2', 100],
  ] as const)
    await containers.sh(
      guest,
      `echo '${conf(priority)}' >/etc/keepalived/keepalived.conf; systemctl enable --now keepalived`,
    )
  await bootEachAlone('keepalived')
  await containers.boot('n1')
  for (const guest of guests) await containers.sh(guest, 'ip route add default via 10.77.0.254')
  await containers.sh(
    'n1',
    'dpkg --install /share/tandem_*.deb; until ip -br address | grep -q 10.77.0.100; do sleep 1; done',
  )
  await containers.sh('n1', 'tandem migrate --peer beta --yes')
  await bootEachAlone('Tandem')
})
