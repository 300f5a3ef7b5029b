/** Ping nodes, the check of a silent peer, and the carrier watch, with real probes in network namespaces. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { nowMs } from '../../src/system/clock.ts'
import { patienceMs, signal, sleep, until } from '../hosts/shell.ts'
import {
  type ArbitrationTestbed,
  type Driver,
  type DriverEvent,
  openArbitrationTestbed,
  untilEnded,
} from './arbitrationTestbed.ts'

let testbed: ArbitrationTestbed
let driver: Driver

beforeAll(async () => {
  testbed = await openArbitrationTestbed()
})
afterAll(() => testbed?.close())
beforeEach(async () => {
  driver = await testbed.start()
})
afterEach(async () => {
  await testbed.stopDrivers()
  await testbed.inside(
    'there',
    'ip addr flush dev eth0; ip addr add 10.79.0.2/24 dev eth0; ip addr add fd79::2/64 dev eth0 nodad',
  )
  await testbed.inside(
    'there',
    'echo 0 >/proc/sys/net/ipv4/icmp_echo_ignore_all; echo 0 >/proc/sys/net/ipv6/icmp/echo_ignore_all',
  )
  await testbed.inside(
    'gateway',
    'echo 0 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip link set eth0 up; ip addr replace fd79::3/64 dev eth0 nodad',
  )
  await testbed.inside('here', 'ip neigh flush dev eth0')
  for (const host of ['here', 'there', 'gateway'] as const) {
    await testbed.port(host, 'up')
    await testbed.heal(host)
  }
})

const eventsOf = (type: string): DriverEvent[] => driver.events.filter(one => one.type === type)
const pingsOf = (name: string): DriverEvent[] => eventsOf('ping').filter(one => one.name === name)
const untilEvents = (type: string, count: number): Promise<void> =>
  until(`${count} events "${type}"`, patienceMs, () => eventsOf(type).length >= count)
const gateway = { name: 'gw', addresses: ['10.79.0.3'] }
const openPings = (...pings: { name: string; addresses: string[] }[]): void =>
  driver.order({ do: 'open-pings', pings, keepaliveMs: 200 })
const untilMore = (name: string, count: number): Promise<void> => {
  const before = pingsOf(name).length
  return until(`${count} more answers of ${name}`, patienceMs, () => pingsOf(name).length >= before + count)
}

describe('ping nodes', () => {
  test('answer repeatedly over IPv4 and IPv6; each answer is reported within a second of its probe', async () => {
    openPings(
      gateway,
      { name: 'six', addresses: ['fd79::3'] },
      { name: 'group', addresses: ['10.79.0.99', '10.79.0.2'] },
    )
    for (const name of ['gw', 'six', 'group']) {
      await untilMore(name, 5)
      const sent = pingsOf(name).map(({ atMs }) => atMs!)
      expect(sent).toEqual([...sent].sort((a, b) => a - b))
      for (const { atMs, nowMs: postedMs } of pingsOf(name)) {
        expect(atMs!).toBeLessThanOrEqual(postedMs)
        expect(postedMs - atMs!).toBeLessThan(1_000)
      }
    }
    expect(eventsOf('trouble')).toEqual([])
  })

  test('do not answer while their interface is down, and answer again afterwards', async () => {
    openPings(gateway, { name: 'there', addresses: ['10.79.0.2'] })
    await untilMore('gw', 2)
    await testbed.inside('gateway', 'ip link set eth0 down')
    const downAtMs = nowMs()
    await untilMore('there', 8)
    for (const { atMs } of pingsOf('gw')) expect(atMs!).toBeLessThanOrEqual(downAtMs)
    await testbed.inside('gateway', 'ip link set eth0 up')
    await untilMore('gw', 2)
  })

  test('an answer that a stopped program reads late keeps the time of its probe', async () => {
    const mac = (await testbed.inside('gateway', 'ip -o link show eth0')).split('link/ether ')[1]!.slice(0, 17)
    await testbed.inside('gateway', 'echo 8 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip neigh flush dev eth0')
    await testbed.inside('here', 'ip neigh flush dev eth0')
    const beforeMs = nowMs()
    driver.order({ do: 'open-pings', pings: [gateway], keepaliveMs: 20_000 })
    const ping = (): number | undefined => driver.children().find(({ command }) => command.endsWith('probe ask'))?.pid
    await until('a probe that waits for ARP', patienceMs, async () =>
      (await testbed.inside('here', 'ip neigh show 10.79.0.3 dev eth0')).includes('INCOMPLETE'),
    )
    signal(ping()!, 'SIGSTOP')
    const stoppedMs = nowMs()
    await testbed.inside('here', `ip neigh replace 10.79.0.3 lladdr ${mac} dev eth0`)
    await sleep(2_500)
    expect(eventsOf('ping')).toEqual([])
    signal(ping()!, 'SIGCONT')
    await until('the late answer', patienceMs, () => eventsOf('ping').length > 0)
    const { atMs, nowMs: postedMs } = eventsOf('ping')[0]!
    expect(atMs!).toBeLessThan(stoppedMs)
    expect(atMs!).toBeGreaterThan(beforeMs - 500)
    expect(postedMs - atMs!).toBeGreaterThan(2_000)
  })

  test('answers that the manager reads late keep the time at which they arrived', async () => {
    openPings(gateway)
    await untilMore('gw', 2)
    const count = eventsOf('ping').length
    signal(driver.process.pid!, 'SIGSTOP')
    await sleep(2_500)
    await testbed.cut('gateway') // so no answer can arrive after `stoppedMs`
    const stoppedMs = nowMs()
    signal(driver.process.pid!, 'SIGCONT')
    await until(
      'the answers that were printed while the driver was stopped',
      patienceMs,
      () => eventsOf('ping').length > count + 5,
    )
    const [late] = eventsOf('ping').slice(count)
    expect(late!.nowMs - late!.atMs!).toBeGreaterThan(1_800)
    for (const { atMs } of eventsOf('ping')) expect(atMs!).toBeLessThan(stoppedMs)
  })

  test('a host name that cannot be resolved is reported, with a fix', async () => {
    openPings({ name: 'gw', addresses: ['no.such.host.invalid'] })
    await until('the reported problem', patienceMs, () => eventsOf('trouble').length > 0)
    expect(eventsOf('trouble')[0]!.text).toMatch(
      /^ping node gw: no\.such\.host\.invalid: .*; in ha.cf, write the address of this ping node instead of its name$/,
    )
  })

  test('an address of this host is refused as ping node', async () => {
    openPings({ name: 'gw', addresses: ['10.79.0.1'] })
    await until('the reported problem', patienceMs, () => eventsOf('trouble').length > 0)
    expect(eventsOf('trouble')[0]!.text).toBe(
      'ping node gw: 10.79.0.1 is an address of this host; use the address of a router instead',
    )
    expect(eventsOf('ping')).toEqual([])
  })

  test('no ping process remains after close, or after SIGKILL of the manager', async () => {
    const silent = { name: 'silent', addresses: ['10.79.0.99'] }
    openPings(gateway, silent)
    await untilMore('gw', 1)
    const first = driver.children().map(({ pid }) => pid)
    expect(first).toHaveLength(1)
    driver.order({ do: 'close-pings' })
    await untilEnded(first)
    openPings(gateway, silent)
    await untilMore('gw', 1)
    const second = driver.children().map(({ pid }) => pid)
    expect(second).toHaveLength(1)
    signal(driver.process.pid!, 'SIGKILL')
    await untilEnded(second)
  })
})

describe('the check of a silent node', () => {
  const service = '10.79.0.100/24/eth0'
  interface Options {
    readonly keepaliveMs?: number
    readonly node?: string
    readonly addresses?: readonly string[]
    readonly missing?: readonly string[]
    readonly connects?: boolean
  }

  /** Prepares the check, waits until the name of the node is resolved, and then checks whether the node is alive. */
  async function ask({
    keepaliveMs = 1_000,
    node = '10.79.0.2',
    addresses = [service],
    ...options
  }: Options = {}): Promise<DriverEvent> {
    driver.order({ do: 'open-peer-check', keepaliveMs, node, addresses, ...options })
    await untilEvents('opened', 1)
    driver.order({ do: 'check-peer', node, addresses })
    await until('the result of the check', patienceMs, () => eventsOf('asked').length > 0)
    return eventsOf('asked')[0]!
  }
  const ignorePings = (): Promise<string> =>
    testbed.inside(
      'there',
      'echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all; echo 1 >/proc/sys/net/ipv6/icmp/echo_ignore_all',
    )

  test('ARP shows that the host still holds a service address, even if it ignores pings, within a second', async () => {
    await ignorePings()
    await testbed.inside('there', 'ip addr add 10.79.0.100/32 dev eth0')
    const asked = await ask({ connects: false })
    expect(asked).toMatchObject({
      outcome: 'answered',
      by: expect.stringMatching(/^10\.79\.0\.100 answered ARP on eth0 \(/),
    })
    expect(asked.nowMs - asked.atMs!).toBeLessThan(1_000)
  })

  test('ARP or ping shows that the host is alive if it holds no service address', async () => {
    const by = expect.stringMatching(/^10\.79\.0\.2 answered (ping|ARP on eth0 \(.*\))$/)
    expect(await ask({ connects: false })).toMatchObject({ outcome: 'alive', by })
    await ignorePings()
    driver.order({ do: 'check-peer', node: '10.79.0.2', addresses: [service] })
    await until('the result of the check', patienceMs, () => eventsOf('asked').length === 2)
    expect(eventsOf('asked')[1]).toMatchObject({
      outcome: 'alive',
      by: expect.stringContaining('10.79.0.2 answered ARP'),
    })
  })

  test('a refused TCP connection shows that the host is alive if no other probe can be sent', async () => {
    await ignorePings()
    const asked = await ask({ missing: ['perl'] })
    expect(asked).toMatchObject({ outcome: 'answered', by: '10.79.0.2 refused a connection to port 22' })
  })

  test('works with IPv6 addresses', async () => {
    await testbed.inside('there', 'ip addr add fd79::100/128 dev eth0 nodad')
    const asked = await ask({ node: 'unknown.invalid', addresses: ['[fd79::100]/64/eth0'], connects: false })
    expect(asked).toMatchObject({ outcome: 'answered', by: 'fd79::100 answered ping' })
  })

  test.each([200, 1_000])(
    'a host that is cut off is silent; the check takes a keepalive of %i ms but at least 500 ms, and its result is at most 500 ms late',
    async keepaliveMs => {
      await testbed.inside('there', 'ip addr add 10.79.0.100/32 dev eth0')
      await testbed.cut('there')
      let asked = await ask({ keepaliveMs })
      for (let i = 2; i < 10 && asked.outcome === 'unable'; i += 1) {
        // On a busy machine, the probes may not be sent within a short keepalive. Then check again.
        driver.order({ do: 'check-peer', node: '10.79.0.2', addresses: [service] })
        await until('the result of the check', patienceMs, () => eventsOf('asked').length === i)
        asked = eventsOf('asked').at(-1)!
      }
      expect(asked).toMatchObject({
        outcome: 'silent',
        by: 'nothing answered: ARP for 10.79.0.100 on eth0, ARP for 10.79.0.2 on eth0, ping 10.79.0.2',
      })
      expect(asked.nowMs - asked.atMs!).toBeLessThan(Math.max(keepaliveMs, 500) + 500)
    },
  )

  test('gives no result without perl', async () => {
    await testbed.cut('there')
    expect(await ask({ missing: ['perl'] })).toMatchObject({
      outcome: 'unable',
      by: 'ARP for 10.79.0.100 on eth0: perl is not installed; apt-get install perl',
    })
  })

  test('gives no result without perl if the node has only an IPv6 address', async () => {
    await testbed.cut('there')
    expect(await ask({ node: 'fd79::2', addresses: [], missing: ['perl'] })).toMatchObject({
      outcome: 'unable',
      by: 'ping fd79::2: perl is not installed; apt-get install perl',
    })
  })

  test('gives no result if the interface has no carrier', async () => {
    await testbed.port('here', 'down')
    await until(
      'the report of the kernel',
      patienceMs,
      async () => !(await testbed.inside('here', 'ip link show eth0')).includes('state UP'),
    )
    expect(await ask()).toMatchObject({ outcome: 'unable', by: '10.79.0.100: eth0 is down or has no carrier' })
  })

  test('gives no result if the carrier is lost during the check', async () => {
    driver.order({ do: 'open-peer-check', keepaliveMs: 1_000, node: '10.79.0.2', addresses: [service] })
    await untilEvents('opened', 1)
    await testbed.cut('there')
    driver.order({ do: 'check-peer', node: '10.79.0.2', addresses: [service] })
    await until('a probe', patienceMs, () => driver.children().some(({ command }) => /probe ask$/.test(command)), 5)
    await testbed.port('here', 'down')
    await until('the result of the check', patienceMs, () => eventsOf('asked').length > 0)
    expect(eventsOf('asked')[0]).toMatchObject({
      outcome: 'unable',
      by: 'eth0 might have lost its carrier during the check',
    })
  })

  test('works through an interface without an own address', async () => {
    await testbed.inside('there', 'ip addr add 10.79.0.100/32 dev eth0')
    await testbed.inside('here', 'ip addr flush dev eth0')
    try {
      expect(await ask({ connects: false })).toMatchObject({ outcome: 'answered', by: expect.stringContaining('ARP') })
    } finally {
      await testbed.inside('here', 'ip addr add 10.79.0.1/24 dev eth0; ip addr add fd79::1/64 dev eth0 nodad')
    }
  })
})

test('a change of carrier on a service interface is reported once', async () => {
  driver.order({ do: 'watch-carrier', runDir: testbed.dir, addresses: ['10.79.0.100'] })
  await until('the probe', patienceMs, () => eventsOf('probed').length > 0)
  await untilEvents('listed', 2) // the second list is made when ip monitor runs
  expect(eventsOf('carrier')).toEqual([])
  const changes = (): string[] => eventsOf('carrier').map(({ device, up }) => `${device} ${up ? 'up' : 'down'}`)
  await testbed.port('here', 'down')
  await until('no carrier', patienceMs, () => changes().length === 1)
  await testbed.port('here', 'up')
  await until('carrier again', patienceMs, () => changes().length === 2)
  expect(changes()).toEqual(['eth0 down', 'eth0 up'])
})
