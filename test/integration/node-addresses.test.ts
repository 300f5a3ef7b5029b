/** Real daemons whose service address loses its network, or outlives a pause of the manager. */
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { capture } from '../hosts/capture.ts'
import { networkManager, startNetworkManager } from '../hosts/networkManagers.ts'
import { shell } from '../hosts/ownSystem.ts'
import { inNetwork } from '../hosts/place.ts'
import { run, signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  configure,
  freeze,
  hasAddress,
  ip,
  outlast,
  pidOf,
  port,
  renewerOf,
  runs,
  sleep,
  startDaemon,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const service = '10.78.0.100'
const soon = { timeout: 30_000, interval: 250 }

useNodes({ eachTest: 'new hosts' })
beforeEach(() => testbed.gateway())

function write(deadtimeS: number, resource = `${service}/24/eth1`, settings = 'auto_failback on'): void {
  const haCf = `keepalive 500ms\nwarntime 3\ndeadtime ${deadtimeS}\ninitdead 60\nbcast eth0\n${settings}\nnode alpha beta\n`
  for (const node of [alpha, beta]) configure(node, { haCf, haresources: `alpha name=web ${resource}\n` })
}

async function start(deadtimeS: number, resource?: string, settings?: string): Promise<void> {
  write(deadtimeS, resource, settings)
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  for (const node of [alpha, beta]) await untilStatus(node, 'the start', runs('web', 'alpha'), soon.timeout)
}

const atSwitch = (words: string): Promise<string> => run(inNetwork(testbed.lan, words.split(' ')))
const answers = (address: string): Promise<boolean> =>
  atSwitch(`ping -c1 -W0.5 ${address}`).then(
    () => true,
    () => false,
  )

test('a group leaves a node that has lost the route for its address, and returns only after the repair', async () => {
  for (const node of [alpha, beta]) await ip(node, 'route add default via 10.78.0.254')
  await atSwitch('ip route add 192.0.2.10 dev br1')
  await start(6, '192.0.2.10/32/eth1')
  await ip(alpha, 'route del default')
  await untilStatus(beta, 'the move', runs('web', 'beta'), soon.timeout)
  await expect.poll(() => answers('192.0.2.10'), soon).toBe(true)
  await outlast([alpha, beta], 8_000) // a failback would come after deadtime
  expect(await hasAddress(beta, '192.0.2.10')).toBe(true)
  await ip(alpha, 'route add default via 10.78.0.254')
  await untilStatus(alpha, 'the failback', runs('web', 'alpha'), soon.timeout)
})

test('an alternative name of an interface causes no warning', async () => {
  for (const node of [alpha, beta]) await ip(node, 'link property add dev eth1 altname the-cable-to-the-clients')
  await start(6, `${service}/24/the-cable-to-the-clients`)
  const { problems } = await untilStatus(alpha, 'all well', well, soon.timeout)
  expect(problems.filter(({ text }) => text.includes('the-cable'))).toEqual([])
  expect(await answers(service)).toBe(true)
})

test('with a long deadtime the address outlives a pause of the manager, but not a shorter deadtime', async () => {
  await start(40)
  const manager = pidOf(alpha, 'tandemd')!
  signal(manager, 'SIGSTOP')
  await sleep(12_000)
  expect(await hasAddress(alpha, service)).toBe(true)
  signal(manager, 'SIGCONT')
  await untilStatus(alpha, 'all well', well, soon.timeout)
  write(6)
  for (const node of [beta, alpha]) expect(await type(node, 'reload')).toMatchObject({ code: 0 })
  await untilStatus(beta, 'equal files', well, soon.timeout)
  signal(manager, 'SIGSTOP')
  await untilStatus(beta, 'the take-over', runs('web', 'beta'), soon.timeout)
  expect(await hasAddress(alpha, service)).toBe(false)
})

const sleepers = {
  tandemd: () => [pidOf(alpha, 'tandemd')!],
  'all daemons': () => [pidOf(alpha, 'tandemd')!, pidOf(alpha, 'beat')!, ...renewerOf(alpha)],
}

test.for([
  ['tandemd', 'exact_lease on'],
  ['tandemd', 'exact_lease off'],
  ['all daemons', 'exact_lease on'],
  ['all daemons', 'exact_lease off'],
] as const)(
  'after a pause of %s, the node does not announce an address that another one has taken over (%s)',
  async ([who, setting]) => {
    const sent = await capture(inNetwork(testbed.lan, []), port('alpha', 'eth1'), '-Q', 'in', 'arp')
    onTestFinished(sent.stop)
    const announcements = (): number => sent.count(/Reply 10\.78\.0\.100 is-at/)
    await start(6, undefined, `auto_failback off\n${setting}`)
    await expect.poll(announcements, soon).toBeGreaterThan(0)
    const wake = freeze(sleepers[who]()) // before the repeated announcements of the start are over
    await untilStatus(beta, 'the take-over', runs('web', 'beta'), soon.timeout)
    const before = announcements()
    wake()
    await untilStatus(alpha, 'the news of the take-over', runs('web', 'beta'), soon.timeout)
    expect(announcements()).toBe(before)
  },
)

describe('with NetworkManager', needs(networkManager, 'dbus-daemon'), () => {
  const carrier = (state: string): Promise<unknown> =>
    Promise.all(['alpha', 'beta'].map(name => atSwitch(`ip link set ${port(name, 'eth1')} ${state}`)))
  const defaultRoute = (): Promise<string> => ip(alpha, 'route show default')

  beforeEach(async () => {
    await startNetworkManager(testbed, alpha, 'method=manual\naddress1=10.78.0.1/24,10.78.0.254')
    await expect.poll(defaultRoute, soon).toContain('10.78.0.254')
  })

  async function expectRecovery(): Promise<void> {
    await carrier('up')
    await expect.poll(defaultRoute, soon).toContain('10.78.0.254')
    expect(await hasAddress(alpha, '10.78.0.1')).toBe(true)
    await expect.poll(() => answers(service), soon).toBe(true)
  }

  test('the host gets its own address back after a reboot of the switch', async () => {
    await start(6)
    await carrier('down')
    await expect.poll(() => hasAddress(alpha, '10.78.0.1'), soon).toBe(false)
    await sleep(3_000)
    await expectRecovery()
  })

  test('also if the group is started while the switch is off', async () => {
    await carrier('down')
    await expect.poll(() => hasAddress(alpha, '10.78.0.1'), soon).toBe(false)
    write(6)
    for (const node of [alpha, beta]) startDaemon(testbed, node)
    await untilStatus(alpha, 'a start', ({ groups }) => groups[0]!.on.length > 0, soon.timeout)
    await sleep(2_000)
    await expectRecovery()
  })

  test('`tandem check --live` recommends ignore-carrier, with a command that works', async () => {
    write(6)
    const check = (): Promise<string> => shell(alpha, 'tandem check --live --no-ssh 2>&1 || true')
    const said = await check()
    expect(said).toContain('ignore-carrier')
    await shell(alpha, /NetworkManager removes .*; type: (.*)/.exec(said)![1]!)
    expect(await check()).not.toContain('NetworkManager')
    await carrier('down')
    await sleep(8_000)
    expect(await hasAddress(alpha, '10.78.0.1')).toBe(true)
  })
})
