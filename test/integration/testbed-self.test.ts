/** Checks the measuring tools of the bench with outages and duplicate addresses of known length. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { powerLoss, takeover } from '../../bench/cases.ts'
import { boot, type Host, powerOff, processesOf, runIn, spawnIn } from '../hosts/host.ts'
import type { MeasuredCluster } from '../hosts/measuredCluster.ts'
import { answeredByTwo, longestGap, overlapMs, steady } from '../hosts/observer.ts'
import { inNetwork } from '../hosts/place.ts'
import type { Product } from '../hosts/product.ts'
import { nowMs, patienceMs, run, signal, sleep, until } from '../hosts/shell.ts'
import { crash, cut, forget, heal, openTestbed, reboot, type Testbed } from '../hosts/testbed.ts'

const address = '10.77.0.100'
let testbed: Testbed
let alpha: Host
let beta: Host

beforeAll(async () => {
  testbed = await openTestbed({ names: ['alpha', 'beta'], observerScript: 'test/hosts/observer.pl' })
  ;[alpha, beta] = testbed.hosts as [Host, Host]
  testbed.observer.probe(5, address)
})
afterAll(() => testbed?.close())

const ip = (host: Host, words: string) => run(inNetwork(host.place, ['ip', ...words.split(' ')]))
/** `ip addr add` does not announce the address, so the ARP cache of the client must be emptied. */
const flushClientCache = () => run(inNetwork(testbed.client, ['ip', 'neigh', 'flush', 'all']))
const held = (host: Host) => testbed.observer.holders(address).includes(host.name)

/** Returns the time from which the client can reach the address. */
async function take(host: Host): Promise<number> {
  await ip(host, `addr add ${address}/32 dev eth0`)
  await flushClientCache()
  const reachableMs = nowMs()
  await until(`the address on ${host.name}`, patienceMs, () => held(host))
  return reachableMs
}

async function release(host: Host): Promise<void> {
  await ip(host, `addr del ${address}/32 dev eth0`)
  await until(`the address is gone from ${host.name}`, patienceMs, () => !held(host))
}

const untilSteady = (by: Host) =>
  until(`steady answers of ${by.name}`, patienceMs, () => steady(testbed.observer.answers, 300, by.name))

const untilAnsweredByTwo = () =>
  until('ARP requests that both hosts answer', patienceMs, () => answeredByTwo(testbed.observer.whoHas) > 5)

beforeEach(async () => {
  for (const host of [alpha, beta]) if (held(host)) await release(host)
  await take(alpha)
  await untilSteady(alpha)
  forget(testbed)
  await until('a first answer', patienceMs, () => testbed.observer.answers.length > 0)
})

describe('the observer', () => {
  test.each([300, 2500])('measures an outage of %i ms, at most 20 ms too short and 500 ms too long', async outageMs => {
    const sinceMs = nowMs()
    await release(alpha)
    await sleep(outageMs)
    const reachableMs = await take(beta)
    await untilSteady(beta)
    const [released, taken] = testbed.observer.holdings
    const realMs = (taken?.atMs ?? 0) - (released?.atMs ?? 0)
    const gap = longestGap(testbed.observer.answers, sinceMs)
    expect(gap).toMatchObject({ before: 'alpha', after: 'beta' })
    expect(gap.ms).toBeGreaterThan(realMs - 20)
    expect(gap.ms).toBeLessThan(reachableMs - released!.atMs + 500)
  })

  test('reports no outage if all probes are answered', async () => {
    const sinceMs = nowMs()
    await until(
      '100 answers',
      patienceMs,
      () => testbed.observer.answers.filter(one => one.atMs > sinceMs).length >= 100,
    )
    expect(longestGap(testbed.observer.answers, sinceMs).ms).toBe(0)
  })

  test('reports an address on two hosts, from the configured addresses and from the ARP answers', async () => {
    const fromMs = nowMs()
    await ip(beta, `addr add ${address}/32 dev eth0`)
    await untilAnsweredByTwo()
    await sleep(600)
    await release(beta)
    const [taken, released] = testbed.observer.holdings
    const realMs = (released?.atMs ?? 0) - (taken?.atMs ?? 0)
    expect(realMs).toBeGreaterThan(590)
    expect(overlapMs(['alpha'], testbed.observer.holdings, testbed.cuts, fromMs, nowMs())).toBeCloseTo(realMs, 0)
  })

  test('counts no overlap while one of the hosts is disconnected', async () => {
    const fromMs = nowMs()
    await cut(testbed, alpha)
    await take(beta)
    await untilSteady(beta)
    const overlap = () => overlapMs(['alpha'], testbed.observer.holdings, testbed.cuts, fromMs, nowMs())
    expect(overlap()).toBe(0)
    expect(answeredByTwo(testbed.observer.whoHas)).toBe(0)
    await heal(testbed, alpha)
    await sleep(600)
    expect(overlap()).toBeGreaterThan(590)
    await untilAnsweredByTwo()
  })

  test('records only heartbeats that reach the peer', async () => {
    const perl = `use IO::Socket::INET; my $s = IO::Socket::INET->new(Proto => 'udp', Broadcast => 1);
      for (@ARGV) { send $s, 'x', 0, pack_sockaddr_in($_, inet_aton('10.77.0.255')) }`
    await runIn(alpha, ['perl', '-MSocket', '-e', perl, '694', '695'])
    await until('a heartbeat', patienceMs, () => testbed.observer.beats.length > 0)
    await cut(testbed, alpha)
    await runIn(alpha, ['perl', '-MSocket', '-e', perl, '694'])
    await heal(testbed, alpha)
    await runIn(beta, ['perl', '-MSocket', '-e', perl, '694'])
    await until('the last heartbeat', patienceMs, () => testbed.observer.beats.some(({ from }) => from === 'beta'))
    expect(testbed.observer.beats.map(({ from, to }) => `${from} ${to}`)).toEqual(['alpha beta', 'beta alpha'])
  })
})

test('a program that Node.js is just starting does not count as a second Node.js', async () => {
  const found = () => processesOf(beta).filter(({ command }) => command.startsWith(`${process.execPath} -e`))
  spawnIn(beta, [process.execPath, '-e', "for (;;) require('node:child_process').spawnSync('true')"], 'node.log')
  await until('Node.js', patienceMs, () => found().length > 0)
  const looks = Array.from({ length: 300 }, found)
  for (const { pid } of found()) signal(pid, 'SIGKILL')
  expect(new Set(looks.map(one => one.length))).toEqual(new Set([1]))
})

test('a host has its own name and files; a power loss ends its processes and leaves its address configured', async () => {
  expect((await runIn(alpha, ['uname', '-n'])).trim()).toBe('alpha')
  await runIn(alpha, ['touch', '/run/mark'])
  expect(await runIn(beta, ['ls', '/run'])).not.toContain('mark')
  spawnIn(alpha, ['sleep', '1000'], 'sleep.log')
  await until('the process sleep', patienceMs, () => processesOf(alpha).some(one => one.command === 'sleep 1000'))
  const pid = processesOf(alpha).find(one => one.command === 'sleep 1000')?.pid ?? 0
  await crash(testbed, alpha)
  expect(() => process.kill(pid, 0)).toThrow('ESRCH')
  expect(await ip(alpha, 'addr show dev eth0')).toContain(address)
  await reboot(testbed, alpha)
  expect(await ip(alpha, 'addr show dev eth0')).not.toContain(address)
  expect(await runIn(alpha, ['ls', '/run'])).not.toContain('mark')
  expect(testbed.cuts.every(one => one.toMs < nowMs())).toBe(true)
  powerOff(beta)
  await boot(beta)
})

/** Imitates a cluster: beta takes the address over a fixed time after the cable of alpha was cut. It notes how long each outage could last. */
function fakeCluster(deadtimeMs: number): { product: Product; outagesMs: number[]; stop(): void } {
  const outagesMs: number[] = []
  const timer = setInterval(async () => {
    const dead = testbed.cuts.find(one => one.toMs > nowMs() && nowMs() - one.fromMs > deadtimeMs)
    if (dead?.host !== 'alpha') return
    clearInterval(timer)
    outagesMs.push((await take(beta)) - dead.fromMs)
  }, 10)
  const status = async () => ({
    headline: 'all well',
    beat: { lateMaxMs: 0 },
    nodes: testbed.hosts.map(host => ({ name: host.name, state: host.power ? 'up' : 'dead' })),
    groups: [{ name: 'ip', owner: testbed.observer.holders(address)[0] ?? '', state: 'running', on: [] }],
  })
  const takeover = async (host: Host) => {
    const fromMs = nowMs()
    for (const other of testbed.hosts) if (other !== host && held(other)) await release(other)
    await sleep(200)
    outagesMs.push((await take(host)) - fromMs)
    return 'moved'
  }
  const product: Product = {
    start: () => {},
    release: () => {},
    manager: () => undefined,
    beat: () => undefined,
    status,
    takeover,
  }
  return { product, outagesMs, stop: () => clearInterval(timer) }
}

test('the bench cases for power loss and takeover measure the known outages of a simulated cluster', async () => {
  const { product, outagesMs, stop } = fakeCluster(700)
  const timing = { keepaliveMs: 100, warntimeMs: 250, deadtimeMs: 700 }
  const cluster: MeasuredCluster = { testbed, product, timing, address, say: () => {}, live: false }
  try {
    const lost = await powerLoss(cluster)
    expect(lost).toMatchObject({ deadtime_ms: 700, overlap_ms: 0, heartbeat_captured: false })
    expect(lost['outage_ms']).toBeGreaterThan(690)
    expect(lost['overhead_ms']).toBeGreaterThan(0)
    expect(lost['overhead_ms']).toBeLessThan(outagesMs[0]! - 700 + 500)
    const moved = await takeover(cluster)
    expect(moved['outage_ms']).toBeGreaterThan(190)
    expect(moved['outage_ms']).toBeLessThan(outagesMs[1]! + 500)
    expect(moved['overlap_ms']).toBe(0)
    expect(held(alpha)).toBe(true)
  } finally {
    stop()
  }
})
