/** A router has `fe80::1` on each of its networks. Those are different addresses. */
import { expect, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { ip, killAll, patienceMs, runs, startNodes, type, until, untilStatus, well } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

/** The hardware address that answers for fe80::1 on this bridge of the switch. */
async function answerer(bridge: string): Promise<string | undefined> {
  const ask = `ip neigh flush dev ${bridge}; ping -c 1 -W 0.3 fe80::1%${bridge} >/dev/null && ip neigh show fe80::1 dev ${bridge}; true`
  return /lladdr (\S+)/.exec(await run(inNetwork(testbed.lan, ['sh', '-c', ask])))?.[1]
}

async function untilServedBy(onEth0: typeof alpha, onEth1: typeof alpha): Promise<void> {
  for (const [at, node] of [onEth0, onEth1].entries()) {
    const mac = /ether (\S+)/.exec(await ip(node, `link show eth${at}`))![1]
    await until(`fe80::1 on eth${at} of ${node.name}`, patienceMs, async () => (await answerer(`br${at}`)) === mac)
  }
}

test.for([
  ['the exact lease', 'keepalive 100ms\ndeadtime 2800ms\n'],
  ['a lifetime', 'keepalive 200ms\ndeadtime 4\nexact_lease off\n'],
] as const)(
  'with %s, fe80::1 on two interfaces moves, fails over and is repaired on each',
  needs('nftables'),
  async ([, times]) => {
    await testbed.gateway()
    const files = {
      haCf: `${times}initdead 30\nbcast eth0\nping 10.78.0.254\nauto_failback off\nnode alpha beta\n`,
      haresources: 'alpha name=inside [fe80::1]/64/eth0\nalpha name=outside [fe80::1]/64/eth1\n',
    }
    await startNodes(testbed, [alpha, beta], files, status => well(status) && runs('outside', 'alpha')(status))
    await untilServedBy(alpha, alpha)
    await ip(alpha, 'addr flush dev eth1 to fe80::1/128')
    await untilServedBy(alpha, alpha)
    expect((await type(alpha, 'move', 'outside', '--to', 'beta')).code).toBe(0)
    await untilServedBy(alpha, beta)
    for (const node of [alpha, beta]) expect((await type(node, 'reload')).code).toBe(0)
    await untilStatus(beta, 'all is well', status => well(status) && runs('inside', 'alpha')(status))
    await untilServedBy(alpha, beta)
    await killAll(alpha)
    await untilServedBy(beta, beta)
  },
)
