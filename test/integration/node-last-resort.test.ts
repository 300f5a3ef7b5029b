/** If the daemon cannot be started again, bin/last-resort stops all resources, and the other node takes over at once. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { peek, signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { lastResort } from './lastResort.ts'
import {
  calls,
  clean,
  ended,
  hasAddress,
  ip,
  killAll,
  leased,
  log,
  misbehave,
  patienceMs,
  peer,
  pidOf,
  runIn,
  runs,
  startDaemon,
  startNodes,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes()

test('the peer takes over although the host is alive, and the daemon can be started again later', async () => {
  const haCf = `${leased}ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nbcast eth1\nauto_failback off\nnode alpha beta\nping ${await testbed.gateway()}\n`
  await startNodes(testbed, [alpha, beta], { haCf, haresources: 'alpha 10.77.0.100/24/eth0 svc::web\n' })
  await until('the file with the groups that alpha holds', patienceMs, async () =>
    (await runIn(alpha.host, ['cat', join(alpha.runDir, 'held')])).includes('group '),
  )
  signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
  await ended(alpha.daemon!)
  expect(await lastResort(testbed, alpha)).toContain(
    'all resources are stopped\nthe other nodes are told to take over\n',
  )
  expect(calls(alpha)).toEqual(['start web', 'stop web'])
  const seen = await untilStatus(beta, 'the group on beta', runs('10.77.0.100/24/eth0', 'beta'))
  expect(peer(seen, 'alpha')).toMatchObject({ state: 'dead', death: 'left' })
  expect(log(beta)).toMatch(/Received shutdown notice from 'alpha'/)
  expect(log(beta)).not.toMatch(/alpha: is dead|may be alive/) // so beta has not waited for a deadtime

  startDaemon(testbed, alpha)
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
  expect([calls(alpha), calls(beta)]).toEqual([['start web', 'stop web'], ['start web']])
})

const routes = async (): Promise<string> => (await ip(alpha, '-4 route show dev eth0')).replace(/ +$/gm, '')

/** Starts a pair in which alpha has a default route, and runs these resources. Returns the routes of alpha before the start. */
async function startWith(resources: string): Promise<string> {
  await clean(testbed)
  await ip(alpha, 'route replace default via 10.77.0.254')
  const before = await routes()
  const haCf = `${leased}bcast eth1\nauto_failback off\nnode alpha beta\nsplit_policy wait\n`
  const haresources = `alpha name=web 10.77.0.100/24/eth0 ${resources}\n`
  await startNodes(testbed, [alpha, beta], { haCf, haresources }, () => true)
  await untilStatus(alpha, 'the group', runs('web', 'alpha'), 30_000)
  await until('the file held', patienceMs, () => peek(join(alpha.runDir, 'held'))?.includes('group ') === true)
  return before
}

test(
  'the host keeps its routes if the address must go before the stop of IPsrcaddr',
  needs('resource-agents'),
  async () => {
    const before = await startWith('ocf::heartbeat:IPsrcaddr::ipaddress=10.77.0.100::cidr_netmask=24 svc::web')
    expect(await routes()).toContain('default via 10.77.0.254 src 10.77.0.100')
    misbehave(alpha, 'web.stop-slow')
    await killAll(alpha)
    const said = await lastResort(testbed, alpha)
    expect(await routes()).toBe(before)
    expect(said).toMatch(/the service addresses are removed.*all resources are stopped/s)
    expect(await hasAddress(alpha, '10.77.0.100')).toBe(false)
  },
)

test('the host gets back the routes that the kernel has deleted at the end of a lease', async () => {
  const before = await startWith('svc::web')
  await ip(alpha, 'route replace default via 10.77.0.254 src 10.77.0.100') // as a script of the group might
  const asked = join(alpha.host.dir, 'asked')
  const slowly = `: >${asked}; while ip route | grep -q 'src 10.77.0.100'; do sleep 0.1; done; echo failed`
  const said = lastResort(testbed, alpha, slowly)
  await until('the first question to systemd', patienceMs, () => existsSync(asked))
  await killAll(alpha)
  expect(await said).toContain('route repaired: default via 10.77.0.254')
  expect(await routes()).toBe(before)
})
