/** The agent for service addresses with the real kernel: two hosts, each a network namespace, joined by one cable. */
import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { AddressReport } from '../../src/agents/address/keeperState.ts'
import { parseServiceAddress } from '../../src/agents/address/serviceAddress.ts'
import type { BindContext, Bound } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { isProblem } from '../../src/agents/base/results.ts'
import { createHost } from '../../src/agents/host.ts'
import { performJob } from '../../src/agents/perform.ts'
import { resolve } from '../../src/agents/resolve.ts'
import type { GroupName, Job, NodeId } from '../../src/common/types.ts'
import { raisePriority } from '../../src/daemon/host/leaseInUse.ts'
import { timesWithLifetime } from '../agents/address/times.ts'
import { capture } from '../hosts/capture.ts'
import { patienceMs, sleep } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { endChildren, outlastKeeper, ownChild } from './ownKeeper.ts'

const here = `tagent${process.pid}`
const there = `tpeer${process.pid}`
const dir = mkdtempSync(join(tmpdir(), 'tandem-addresses-'))
let host: Host & { close(): void }
let reports: AddressReport[]

const runIn = (...args: string[]): string => execFileSync('ip', ['netns', 'exec', here, ...args], { encoding: 'utf8' })
const ip = (...args: string[]): string => runIn('ip', ...args)

/** With `isDeaf`, no event of `ip monitor` arrives, as while that program starts. */
function openHost(leaseSeconds: number, isDeaf = false): void {
  reports = []
  host?.close()
  host = createHost({
    runDir: dir,
    leaseSeconds,
    lease: { timing: timesWithLifetime(leaseSeconds), realtime: false, beatDir: dir, isUnit: false },
    report: report => void reports.push(report),
    spawnChild: (file, args, events) =>
      ownChild(
        'nsenter',
        [`--net=/run/netns/${here}`, file, ...args],
        isDeaf && args.includes('monitor') ? { ...events, line() {} } : events,
      ),
    sysctl: {
      read: path => runIn('cat', `/proc/sys/net/${path}`),
      write: (path, value) => void runIn('sh', '-c', `echo ${value} >/proc/sys/net/${path}`),
    },
  })
  void host.addresses.resume([{ family: 4, address: '10.9.0.9' }])
}

beforeAll(raisePriority) // as tandemd
beforeEach(() => {
  mkdirSync(dir, { recursive: true })
  execFileSync('ip', ['netns', 'add', here])
  execFileSync('ip', ['netns', 'add', there])
  ip('link', 'set', 'lo', 'up')
  ip('link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', there)
  ip('link', 'set', 'eth0', 'up')
  execFileSync('ip', ['-n', there, 'link', 'set', 'eth0', 'up'])
  openHost(3)
})
afterEach(async () => {
  host.close()
  await endChildren()
  execFileSync('ip', ['netns', 'del', here])
  execFileSync('ip', ['netns', 'del', there])
  rmSync(dir, { recursive: true, force: true })
})

const vip = (text: string): Bound => bind('IPaddr2', text)

function bind(agent: string, text: string, more: Partial<BindContext> = {}): Bound {
  const resource = { name: `${agent}::${text}`, agent, args: [text], address: agent === 'IPaddr2' }
  const context = {
    resource: resource.name,
    group: 'web' as GroupName,
    node: 'alpha' as NodeId,
    configDir: '/etc/ha.d',
    directives: new Map<string, string>(),
    ...more,
  }
  const bound = resolve(resource, context, host)
  if (isProblem(bound)) throw new Error(bound.problem)
  return bound
}

const inMs = (delayMs: number): number => host.clock.nowMs() + delayMs
function job(op: Job['op'], bounds: readonly Bound[], holdMs: number | undefined) {
  const holdUntilMs = holdMs === undefined ? undefined : inMs(holdMs)
  const all = { id: 1, group: 'web' as GroupName, first: 0, last: bounds.length - 1 }
  return performJob({ ...all, op, holdUntilMs }, bounds, host)
}
const addresses = (family: '-4' | '-6' = '-4'): string => ip(family, '-o', 'addr', 'show', 'dev', 'eth0')
const reported = (): string[] => reports.filter(({ type }) => type !== 'note').map(({ type }) => type)

describe('a service address in the subnet of an address of the host', () => {
  beforeEach(() => void ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0'))

  test('can be started twice, probed, and stopped twice', async () => {
    const bounds = [vip('10.9.0.9/24/eth0:0'), vip('10.9.0.10')]
    expect(await job('probe', bounds, undefined)).toEqual({ ok: true, statuses: ['stopped', 'stopped'] })
    expect(await job('start', bounds, 60_000)).toEqual({ ok: true })
    expect(addresses()).toMatch(/inet 10\.9\.0\.9\/32 brd 10\.9\.0\.255 scope global deprecated dynamic eth0:0/)
    expect(addresses()).toContain('inet 10.9.0.10/32 scope global')
    expect(ip('route', 'show', 'table', 'local', 'type', 'broadcast')).toMatch(/^broadcast 10\.9\.0\.255 dev eth0/m)
    expect(await job('start', bounds, 60_000)).toEqual({ ok: true })
    expect(await job('probe', bounds, undefined)).toEqual({ ok: true, statuses: ['running', 'running'] })
    expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
    expect(addresses()).not.toContain('10.9.0.9')
    expect(addresses()).not.toContain('10.9.0.10')
    expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
    expect(reported()).toEqual([])
  })

  test('expires when renewals stop, and the other addresses stay', async () => {
    const bounds = [vip('10.9.0.9/24/eth0')]
    expect(await job('start', bounds, 2_900)).toEqual({ ok: true })
    expect(host.addresses.remaining('10.9.0.9')).toBeLessThanOrEqual(2.9)
    await expect.poll(() => addresses(), { timeout: patienceMs }).not.toContain('10.9.0.9')
    await expect.poll(reported).toEqual(['expired'])
    await host.addresses.renew(inMs(900)) // a lease shorter than a second is not granted
    expect(addresses()).not.toContain('10.9.0.9')
    expect(addresses()).toContain('10.9.0.1/24')
    expect(ip('route')).toContain('10.9.0.0/24 dev eth0')
  })

  test('is added again by a later renewal after it has expired, and this is reported', async () => {
    expect(await job('start', [vip('10.9.0.9/24/eth0')], 2_900)).toEqual({ ok: true })
    await expect.poll(reported, { timeout: patienceMs }).toEqual(['expired'])
    await host.addresses.renew(inMs(5_000))
    expect(addresses()).toContain('10.9.0.9/32')
    expect(reported()).toEqual(['expired', 'restored'])
  })

  test('does not expire without a lease', async () => {
    openHost(0)
    await job('start', [vip('10.9.0.9/24/eth0')], undefined)
    await host.addresses.renew(inMs(2_000))
    expect(addresses()).toMatch(/10\.9\.0\.9\/32 .* deprecated eth0.*valid_lft forever/)
    expect(host.addresses.remaining('10.9.0.9')).toBeUndefined()
  })

  test.each([1, 2, 3])('is never removed while its lease of %i s is renewed', async leaseSeconds => {
    openHost(leaseSeconds)
    const bounds = [vip('10.9.0.9/24/eth0'), vip('10.9.0.10/24/eth0')]
    const monitor = spawn('ip', ['-n', here, '-o', 'monitor', 'address'])
    let deleted = 0
    monitor.stdout.on('data', text => {
      deleted += String(text).includes('Deleted') ? 1 : 0
    })
    try {
      await job('start', bounds, 60_000)
      for (const endMs = inMs(4_000); host.clock.nowMs() < endMs; await sleep((leaseSeconds * 1_000) / 3)) {
        await host.addresses.renew(inMs(60_000))
      }
    } finally {
      monitor.kill()
    }
    expect(deleted).toBe(0)
    expect(reported()).toEqual([])
    expect(addresses()).toContain('10.9.0.10/32')
  })

  test('is adopted by a restarted manager, which renews the lease before it expires', async () => {
    await job('start', [vip('10.9.0.9/24/eth0')], 60_000)
    openHost(3) // the manager was restarted
    expect(host.addresses.remaining('10.9.0.9')).toBeUndefined()
    expect(await job('probe', [vip('10.9.0.9/24/eth0')], undefined)).toEqual({ ok: true, statuses: ['running'] })
    expect(host.addresses.remaining('10.9.0.9')).toBeGreaterThan(0)
    for (let i = 0; i < 5; i += 1) {
      await sleep(900)
      await host.addresses.renew(inMs(60_000))
    }
    expect(addresses()).toContain('10.9.0.9/32')
    expect(reported()).toEqual([])
  })

  test('is added again if another program removes it', async () => {
    await job('start', [vip('10.9.0.9/24/eth0')], 60_000)
    ip('addr', 'del', '10.9.0.9/32', 'dev', 'eth0')
    await expect.poll(reported, { timeout: patienceMs }).toEqual(['taken-away', 'restored'])
    expect(addresses()).toContain('10.9.0.9/32')
  })

  test('is not added again if another program removes it when it may be held for less than a second', async () => {
    openHost(9)
    await job('start', [vip('10.9.0.9/24/eth0')], 60_000)
    await host.addresses.renew(inMs(900))
    ip('addr', 'del', '10.9.0.9/32', 'dev', 'eth0')
    await expect.poll(reported, { timeout: patienceMs }).toEqual(['taken-away'])
    await outlastKeeper(host, 500)
    expect(addresses()).not.toContain('10.9.0.9')
  })

  test('has the status unknown if its interface has no carrier or is down', async () => {
    const bounds = [vip('10.9.0.9/24/eth0')]
    await job('start', bounds, 60_000)
    execFileSync('ip', ['-n', there, 'link', 'set', 'eth0', 'down'])
    expect(await bounds[0]?.monitor(host)).toEqual({
      status: 'unknown',
      why: '10.9.0.9 is on eth0, which has no carrier; check its cable and the port of the switch',
    })
    ip('link', 'set', 'eth0', 'down')
    expect(await bounds[0]?.monitor(host)).toEqual({
      status: 'unknown',
      why: '10.9.0.9 is on eth0, which is down; type: ip link set eth0 up',
    })
  })

  // The test blocks its own keeper while `ip` runs, and a rename waits for other namespaces. So the lease is long.
  test.each([
    [0, false],
    [30, false],
    [0, true],
  ])('is found and removed if its interface was renamed; lease %i s, unnoticed: %s', async (leaseSeconds, isDeaf) => {
    openHost(leaseSeconds, isDeaf)
    const bounds = [vip('10.9.0.9/24/eth0')]
    await job('start', bounds, 60_000)
    ip('link', 'set', 'eth0', 'down')
    ip('link', 'set', 'eth0', 'name', 'lan0')
    ip('link', 'set', 'lan0', 'up')
    await expect.poll(reported, { timeout: patienceMs }).toEqual(['taken-away', 'lost'])
    const why = '10.9.0.9 is on lan0 instead of eth0; there is no interface eth0 on this node'
    expect(host.addresses.troubles()).toEqual([why])
    expect(await bounds[0]?.monitor(host)).toEqual({ status: 'unknown', why: '10.9.0.9 is on lan0 instead of eth0' })
    expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
    expect(ip('-o', 'addr')).not.toContain('10.9.0.9')
    expect(host.addresses.troubles()).toEqual([])
  })

  test('is added again when the interface gets its former name back', async () => {
    openHost(0)
    await job('start', [vip('10.9.0.9/24/eth0')], undefined)
    for (const [from, to] of [
      ['eth0', 'lan0'],
      ['lan0', 'eth0'],
    ] as const) {
      ip('link', 'set', from, 'down')
      ip('addr', 'flush', 'dev', from)
      ip('link', 'set', from, 'name', to)
      await outlastKeeper(host, 500)
    }
    ip('link', 'set', 'eth0', 'up')
    await expect.poll(() => addresses(), { timeout: patienceMs }).toContain('10.9.0.9')
    await expect.poll(() => host.addresses.troubles(), { timeout: patienceMs }).toEqual([])
  })

  test('is independent of the same address on the loopback interface', async () => {
    ip('addr', 'add', '10.9.0.9/32', 'dev', 'lo') // usual on servers behind a load balancer
    for (const bounds of [[vip('10.9.0.9/24/eth0')], [vip('10.9.0.9')]]) {
      expect(await job('probe', bounds, undefined)).toEqual({ ok: true, statuses: ['stopped'] })
      expect(await job('start', bounds, 60_000)).toEqual({ ok: true })
      expect(addresses()).toContain('10.9.0.9')
      expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
      expect(addresses()).not.toContain('10.9.0.9')
    }
    expect(ip('-o', 'addr', 'show', 'dev', 'lo')).toContain('10.9.0.9/32')
  })

  test('cannot be started on a missing interface, and the reason is reported', async () => {
    expect(await job('start', [vip('10.9.0.9/24/eth7')], 60_000)).toEqual({
      ok: false,
      why: 'IPaddr2::10.9.0.9/24/eth7: there is no interface eth7 on this node',
    })
    expect(await job('stop', [vip('10.9.0.9/24/eth7')], undefined)).toEqual({ ok: true })
  })

  test('is announced by ARP request and ARP reply, several times', async () => {
    openHost(30)
    const captured = await capture(['ip', 'netns', 'exec', there], 'eth0', 'arp')
    try {
      await job('start', [vip('10.9.0.9/24/eth0'), vip('10.9.0.10')], 60_000)
      await expect.poll(() => captured.count(/10\.9\.0\.9\b/), { timeout: patienceMs }).toBeGreaterThanOrEqual(4)
      expect(captured.count(/Request who-has 10\.9\.0\.9\b/)).toBeGreaterThanOrEqual(1)
      expect(captured.count(/Reply 10\.9\.0\.9 is-at/)).toBeGreaterThanOrEqual(1)
      expect(captured.count(/10\.9\.0\.10\b/)).toBeGreaterThanOrEqual(2)
      await outlastKeeper(host, 5_500) // the announcements of the start are over
      const before = captured.count(/10\.9\.0\.9\b/)
      await job('start', [vip('10.9.0.9/24/eth0')], 60_000) // already here, so it is not announced again
      await outlastKeeper(host, 500)
      expect(captured.count(/10\.9\.0\.9\b/)).toBe(before)
    } finally {
      captured.stop()
    }
  })
})

describe('IPsrcaddr', needs('resource-agents'), () => {
  test.each([3, 0])('can be stopped, with a lease of %i s', async leaseSeconds => {
    openHost(leaseSeconds)
    ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
    ip('route', 'add', 'default', 'via', '10.9.0.254')
    const run: Host['run'] = request =>
      host.run({ ...request, file: 'ip', args: ['netns', 'exec', here, request.file, ...request.args] })
    const source = bind('IPsrcaddr', '10.9.0.9')
    expect(await job('start', [vip('10.9.0.9')], leaseSeconds === 0 ? undefined : 60_000)).toEqual({ ok: true })
    // As the daemon does. The script may take longer than a lease.
    const renewals = leaseSeconds === 0 ? undefined : setInterval(() => host.addresses.renew(inMs(60_000)), 500)
    onTestFinished(() => clearInterval(renewals))
    expect(await source.start({ ...host, run }, { holdUntilMs: undefined })).toEqual({ ok: true })
    expect(ip('route', 'show', 'default')).toContain('src 10.9.0.9')
    expect(await source.stop({ ...host, run })).toEqual({ ok: true })
    clearInterval(renewals)
    expect(ip('route', 'show', 'default')).toContain('src 10.9.0.1 ')
  })

  test("works with a gateway that has onlink, as Debian's ifupdown writes it", async () => {
    openHost(0)
    ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
    ip('route', 'add', 'default', 'via', '10.9.0.254', 'dev', 'eth0', 'onlink')
    const run: Host['run'] = request =>
      host.run({ ...request, file: 'ip', args: ['netns', 'exec', here, request.file, ...request.args] })
    const source = bind('IPsrcaddr', '10.9.0.9')
    await job('start', [vip('10.9.0.9')], undefined)
    expect(await source.start({ ...host, run }, { holdUntilMs: undefined })).toEqual({ ok: true })
    expect(ip('route', 'show', 'default')).toMatch(/src 10.9.0.9 onlink/)
    expect(await source.stop({ ...host, run })).toEqual({ ok: true })
    expect(ip('route', 'show', 'default')).toMatch(/src 10.9.0.1 onlink/)
  })

  test('can be started and stopped after ifdown and ifup', async () => {
    openHost(0)
    const ifup = (): void => {
      ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
      ip('link', 'set', 'eth0', 'up')
      ip('route', 'add', 'default', 'via', '10.9.0.254')
    }
    const run: Host['run'] = request =>
      host.run({ ...request, file: 'ip', args: ['netns', 'exec', here, request.file, ...request.args] })
    const source = bind('IPsrcaddr', '10.9.0.9')
    ifup()
    await job('start', [bind('IPaddr2', '10.9.0.9/24/eth0', { hasSource: true })], undefined)
    ip('addr', 'flush', 'dev', 'eth0')
    ip('link', 'set', 'eth0', 'down')
    await outlastKeeper(host, 500)
    ifup()
    await expect.poll(() => addresses(), { timeout: patienceMs }).toContain('10.9.0.9/')
    expect(await source.start({ ...host, run }, { holdUntilMs: undefined })).toEqual({ ok: true })
    expect(await source.stop({ ...host, run })).toEqual({ ok: true })
    expect(ip('route', 'get', '192.0.2.1')).toContain('src 10.9.0.1 ')
  })

  test('the default route stays when the manager has died and renews nothing', async () => {
    ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
    expect(await job('start', [bind('IPaddr2', '10.9.0.9', { hasSource: true })], 1_500)).toEqual({ ok: true })
    ip('route', 'add', 'default', 'via', '10.9.0.254', 'src', '10.9.0.9') // as IPsrcaddr does
    host.close()
    await sleep(4_000) // the kernel removes an address up to 1.4 s after its lease
    expect(ip('route', 'show', 'default')).toContain('via 10.9.0.254')
  })
})

describe('the routes over an interface whose only address is a service address', () => {
  const shown = () => ip('-4', 'route', 'show', 'table', 'all', 'type', 'unicast')

  async function startWithRoutes(leaseMs: number | undefined): Promise<string> {
    ip('route', 'add', '198.51.100.0/24', 'via', '10.9.0.254', 'dev', 'eth0', 'onlink')
    ip('route', 'add', '192.0.2.0/24', 'dev', 'eth0', 'table', '7', 'metric', '5')
    const before = shown()
    expect(await job('start', [vip('10.9.0.9/24/eth0')], leaseMs)).toEqual({ ok: true })
    return before
  }

  test('outlast its stop', async () => {
    openHost(0)
    const before = await startWithRoutes(undefined)
    expect(await job('stop', [vip('10.9.0.9/24/eth0')], undefined)).toEqual({ ok: true })
    expect([addresses().includes('10.9.0.9'), shown()]).toEqual([false, before])
  })
})

describe('a route that has a service address as its source', () => {
  const routes = [
    '10.9.0.0/24 dev eth0 proto kernel scope link',
    'default via 10.9.0.254 dev eth0 onlink',
    '192.0.2.0/24 via 10.9.0.253 dev eth0 table 7 proto static metric 5 mtu 1400',
  ]
  const shown = () => ip('-4', 'route', 'show', 'table', 'all', 'type', 'unicast')

  async function startWithRoutes(leaseMs: number | undefined): Promise<string> {
    ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
    for (const route of routes.slice(1)) ip('route', 'add', ...route.split(' '))
    const before = shown()
    expect(await job('start', [vip('10.9.0.9')], leaseMs)).toEqual({ ok: true })
    for (const route of routes) ip('route', 'replace', ...route.split(' '), 'src', '10.9.0.9')
    return before
  }

  test('outlasts its stop', async () => {
    openHost(0)
    const before = await startWithRoutes(undefined)
    expect(await job('stop', [vip('10.9.0.9')], undefined)).toEqual({ ok: true })
    expect([addresses().includes('10.9.0.9'), shown()]).toEqual([false, before])
  })

  test('comes back after the end of its lease', async () => {
    const before = await startWithRoutes(3_000)
    await expect.poll(() => addresses(), { timeout: patienceMs }).not.toContain('10.9.0.9')
    await expect.poll(shown, { timeout: patienceMs }).toBe(before)
  })
})

describe('an address that was configured before the start', () => {
  test.each([
    ['with a subnet', ['10.9.0.1/24'], '10.9.0.1'],
    ['by DHCP', ['10.9.0.1/24', 'valid_lft', '600', 'preferred_lft', '600'], '10.9.0.1'],
    ['its only address, with mask /32', ['10.9.0.1/32'], '10.9.0.1'],
    ['IPv6', ['2001:db8::1/64', 'nodad'], '[2001:db8::1]'],
  ])('an address of the host itself (%s) is never changed', async (_, words, address) => {
    ip('addr', 'add', ...words, 'dev', 'eth0')
    const bounds = [vip(`${address}/${words[0]!.split('/')[1]}/eth0`), vip('10.9.0.9/24/eth0')]
    const why = expect.stringContaining('is an address of this host itself')
    expect(await job('probe', bounds, undefined)).toEqual({ ok: true, statuses: ['unknown', 'stopped'] })
    expect(await job('start', bounds, 60_000)).toEqual({ ok: false, why })
    expect(await job('start', bounds.slice(1), 60_000)).toEqual({ ok: true })
    await host.addresses.renew(inMs(60_000))
    expect(bounds[0]?.lastStop?.(host)).toMatchObject({ by: 'program', file: 'false' })
    expect(await job('stop', bounds, undefined)).toEqual({ ok: false, why })
    const shown = ip('-o', 'addr', 'show', 'dev', 'eth0')
    expect(shown).toContain(words[0])
    expect(shown).toMatch(/valid_lft (forever|5\d\dsec|600sec)/)
    expect(shown).not.toContain('10.9.0.9')
  })

  test.each([
    ['Heartbeat, with an alias', ['10.9.0.9/24', 'label', 'eth0:0']],
    ['Heartbeat, without an alias', ['10.9.0.9/24']],
    ['keepalived', ['10.9.0.9/32']],
  ])('a service address left by %s is reported as running, and stop removes it', async (_, words) => {
    ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
    ip('addr', 'add', ...words, 'dev', 'eth0')
    const bounds = [vip('10.9.0.9/24/eth0')]
    expect(await job('probe', bounds, undefined)).toEqual({ ok: true, statuses: ['running'] })
    expect(await job('start', bounds, 60_000)).toEqual({ ok: true })
    expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
    expect(addresses()).not.toContain('10.9.0.9')
  })

  test.each([0, 3])('is recognized after a restart if it is the only address; lease %i s', async leaseSeconds => {
    const bounds = [vip('10.9.0.9/24/eth0')]
    openHost(leaseSeconds)
    await job('start', bounds, 60_000)
    openHost(leaseSeconds)
    expect(await job('probe', bounds, undefined)).toEqual({ ok: true, statuses: ['running'] })
    expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
    expect(addresses()).not.toContain('10.9.0.9')
  })
})

describe('a service address that was added before the address of the host', () => {
  test("expires without removing the host's own address and routes", async () => {
    await job('start', [vip('10.9.0.9/24/eth0')], 2_500)
    expect(addresses()).toContain('10.9.0.9/24')
    expect(reports).toContainEqual({ type: 'note', text: expect.stringContaining('promote_secondaries=1') })
    ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
    ip('route', 'add', 'default', 'via', '10.9.0.254')
    await expect.poll(() => addresses(), { timeout: patienceMs }).not.toContain('10.9.0.9')
    expect(addresses()).toContain('10.9.0.1/24')
    expect(ip('route')).toContain('10.9.0.0/24 dev eth0')
    expect(ip('route')).toContain('default via 10.9.0.254')
  })

  test("is removed without removing the host's own address and routes", async () => {
    const bounds = [vip('10.9.0.9/24/eth0'), vip('10.9.0.10/24/eth0')]
    await job('start', bounds, 60_000)
    ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
    expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
    expect(addresses()).toMatch(/10\.9\.0\.1\/24/)
    expect(addresses()).not.toMatch(/10\.9\.0\.(9|10)\//)
    expect(ip('route')).toContain('10.9.0.0/24 dev eth0')
  })

  test('cannot be started without a mask', async () => {
    expect(await job('start', [vip('10.9.0.9')], 60_000)).toMatchObject({
      ok: false,
      why: expect.stringContaining('write 10.9.0.9/24/eth0'),
    })
  })
})

describe('an IPv6 service address', () => {
  test('is deprecated as source address, skips duplicate address detection, and expires', async () => {
    ip('addr', 'add', '2001:db8::1/64', 'dev', 'eth0', 'nodad')
    const bounds = [vip('[2001:DB8:0::10]/64/eth0')]
    expect(await job('start', bounds, 1_500)).toEqual({ ok: true })
    expect(addresses('-6')).toMatch(/2001:db8::10\/128 scope global nodad deprecated dynamic/)
    expect(await job('probe', bounds, undefined)).toEqual({ ok: true, statuses: ['running'] })
    await expect.poll(() => addresses('-6'), { timeout: patienceMs }).not.toContain('2001:db8::10/')
    expect(ip('-6', 'route')).toMatch(/2001:db8::\/64 dev eth0 proto kernel metric 256 pref/)
    await expect.poll(reported).toEqual(['expired'])
  })

  test('gets its interface from the subnet of an address of the host', async () => {
    ip('addr', 'add', '2001:db8::1/64', 'dev', 'eth0', 'nodad')
    const bounds = [vip('[2001:db8::10]')]
    expect(await job('start', bounds, 60_000)).toEqual({ ok: true })
    expect(addresses('-6')).toContain('2001:db8::10/128')
    expect(await job('stop', bounds, undefined)).toEqual({ ok: true })
    expect(addresses('-6')).not.toContain('2001:db8::10')
    expect(parseServiceAddress('[2001:db8::10]')).toEqual({ family: 6, address: '2001:db8::10' })
  })

  test('is announced by unsolicited neighbour advertisements', async () => {
    ip('addr', 'add', '2001:db8::1/64', 'dev', 'eth0', 'nodad')
    const captured = await capture(['ip', 'netns', 'exec', there], 'eth0', 'icmp6 and ip6[40] == 136')
    try {
      await job('start', [vip('[2001:db8::10]/64/eth0')], 60_000)
      await expect
        .poll(() => captured.count(/sum ok.*neighbor advertisement.*tgt is 2001:db8::10/), { timeout: patienceMs })
        .toBeGreaterThanOrEqual(2)
    } finally {
      captured.stop()
    }
  })
})
