/** The files of docs/tasks/rented-machines.md with real daemons. Each host has /32 addresses, and reaches the others through a router. */
import { once } from 'node:events'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { address, blocks, ids, install, providers, standIn, token } from '../etc-examples/cloudStandIns.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  configure,
  group,
  hasAddress,
  log,
  port,
  powerLoss,
  runIn,
  runs,
  startDaemon,
  type TestNode,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

const limitMs = 90_000
const atRouter = (command: string): Promise<string> => run(inNetwork(testbed.lan, ['sh', '-ec', command]))

async function routeNetworks(): Promise<void> {
  await atRouter(`ip addr add 10.77.0.254/24 dev br0; ip addr add 10.0.0.1/24 dev br1; cd /proc/sys/net/ipv4
    echo 1 >ip_forward; for one in all br0 br1; do echo 0 >conf/$one/send_redirects; done`)
  for (const [at, { name, host }] of [alpha, beta, gamma].entries()) {
    for (const device of ['eth0', 'eth1'])
      await atRouter(`ip link set ${port(name, device)} type bridge_slave isolated on`)
    const network = `ip addr flush dev eth0; ip addr add ${host.address}/32 dev eth0
      ip addr flush dev eth1; ip addr add 10.0.0.${at + 2}/32 dev eth1
      ip route add default via 10.77.0.254 dev eth0 onlink; ip route add 10.0.0.0/16 via 10.0.0.1 dev eth1 onlink`
    await runIn(host, ['sh', '-ec', network])
  }
}

describe.each(providers)('%s', { timeout: 6 * limitMs }, provider => {
  useNodes({ names: ['alpha', 'beta', 'gamma'] })

  test('the address follows two moves and a power loss', async ({ onTestFinished }) => {
    const { cloud, server } = standIn(provider)
    // The hosts have no network to this process.
    const socket = join(testbed.dir, 'api')
    await once(server.listen(socket), 'listening')
    onTestFinished(() => void server.close())
    await routeNetworks()

    async function expectServedBy(node: TestNode): Promise<void> {
      await untilStatus(node, `web on ${node.name}`, runs('web', node.name), limitMs)
      expect(cloud.holder).toBe(node === alpha ? ids.alpha : ids.beta)
      expect(await hasAddress(node, address)).toBe(provider === 'hetzner-cloud')
      if (provider === 'hetzner-cloud')
        await atRouter(`ip route replace ${address} via ${node.host.address}; ping -c 1 -w 15 ${address}`)
    }

    const haCf = blocks('node alpha')[0]!
    const haresources = blocks('alpha name=')[providers.indexOf(provider)]!.replace('nginx', 'svc::web')
    for (const node of [alpha, beta]) {
      configure(node, { haCf, haresources, agentsIni: blocks('[routed-address]')[0]! })
      install(node.configDir, provider, 1, `curl() { command curl "$@" --unix-socket ${socket}; }`)
    }
    configure(gamma, { haCf })
    for (const node of [alpha, beta, gamma]) startDaemon(testbed, node)
    await expectServedBy(alpha)
    for (const line of blocks('tandem move')[0]!.trim().split('\n')) {
      await untilStatus(alpha, 'all well', well, limitMs)
      const words = line.split(' ').slice(1)
      await type(alpha, ...words)
      await expectServedBy(testbed.node(words.at(-1)!))
    }
    await untilStatus(beta, 'the promise', status => group(status, 'web').takeover?.promised === true, limitMs)
    await powerLoss(testbed, alpha)
    await expectServedBy(beta)
    expect(log(alpha) + log(beta)).not.toContain(token)
  })
})
