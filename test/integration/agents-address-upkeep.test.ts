/** Service addresses while other programs change the network, with the real kernel: a host and a client, joined by one cable. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { ipaddr } from '../../src/agents/address/ipaddr.ts'
import type { BindContext, Bound } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { isProblem } from '../../src/agents/base/results.ts'
import { createHost } from '../../src/agents/host.ts'
import { raisePriority } from '../../src/daemon/host/leaseInUse.ts'
import { timesWithLifetime } from '../agents/address/times.ts'
import { patienceMs, until } from '../hosts/shell.ts'
import { endChildren, isRenewer, outlastKeeper, ownChild } from './ownKeeper.ts'

const here = `tupkeep${process.pid}`
const there = `tclient${process.pid}`
const soon = { timeout: patienceMs }
let dir: string
let host: Host & { close(): void }
let renewals: NodeJS.Timeout
/** For how long the core allows the addresses at each renewal. */
let holdMs: number

const runIn = (space: string, words: string): string =>
  execFileSync('ip', ['netns', 'exec', space, 'sh', '-ec', words], { encoding: 'utf8' })
const ip = (...commands: string[]): string => runIn(here, commands.map(words => `ip ${words}`).join('\n'))
const client = (...commands: string[]): string => runIn(there, commands.map(words => `ip ${words}`).join('\n'))
const answers = (address: string): boolean =>
  spawnSync('ip', ['netns', 'exec', there, 'ping', '-c1', '-W0.3', address]).status === 0
const addresses = (): string => ip('-o addr show')
const sourceFor = (address: string): string | undefined => / src (\S+)/.exec(ip(`route get ${address}`))?.[1]

/** @param slow a shell command that runs before `ip -batch` or the announcer gets a line, which is in `$line`. */
function openHost(leaseSeconds: number, slow?: string): void {
  host?.close()
  writeFileSync(join(dir, 'slow'), `while read -r line; do ${slow}; printf '%s\\n' "$line"; done | "$@"\n`)
  host = createHost({
    runDir: dir,
    leaseSeconds,
    lease: { timing: timesWithLifetime(leaseSeconds), realtime: false, beatDir: dir, isUnit: false },
    report: () => {},
    spawnChild(file, args, events) {
      const before = slow === undefined || args.includes('monitor') || isRenewer(file) ? [] : ['sh', join(dir, 'slow')]
      return ownChild('nsenter', [`--net=/run/netns/${here}`, ...before, file, ...args], events)
    },
    sysctl: {
      read: path => runIn(here, `cat /proc/sys/net/${path}`),
      write: (path, value) => void runIn(here, `echo ${value} >/proc/sys/net/${path}`),
    },
  })
  void host.addresses.resume([{ family: 4, address: '10.9.0.9' }])
}

function connect(): void {
  ip(`link add eth0 type veth peer name eth0 netns ${there}`, 'link set eth0 up')
  client('link set eth0 up', 'addr add 10.9.0.254/24 dev eth0', 'addr add fd09::fe/64 dev eth0 nodad')
}

beforeAll(raisePriority) // as tandemd
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-upkeep-'))
  for (const space of [here, there]) execFileSync('ip', ['netns', 'add', space])
  ip('link set lo up')
  connect()
  ip('addr add 10.9.0.1/24 dev eth0')
  holdMs = 60_000
  openHost(8)
  renewals = setInterval(() => void host.addresses.renew(host.clock.nowMs() + holdMs), 1_000)
})
afterEach(async () => {
  clearInterval(renewals)
  host.close()
  await endChildren()
  for (const space of [here, there]) execFileSync('ip', ['netns', 'del', space])
  rmSync(dir, { recursive: true, force: true })
})

function bind(text: string, hasSource = false): Bound {
  const bound = ipaddr.bind([text], { resource: text, hasSource } as BindContext)
  if (isProblem(bound)) throw new Error(bound.problem)
  return bound
}

async function start(text: string, hasSource = false): Promise<Bound> {
  const bound = bind(text, hasSource)
  expect(await bound.start(host, { holdUntilMs: host.clock.nowMs() + holdMs })).toEqual({ ok: true })
  return bound
}

describe.each([8, 0])('a service address does not become the source address; lease %i s', leaseSeconds => {
  beforeEach(() => openHost(leaseSeconds))

  test.each([300, 3_500])('when the host gets its own address back %i ms after a flush', async pauseMs => {
    await start('10.9.0.9/24/eth0')
    ip('addr flush dev eth0')
    await sleep(pauseMs)
    ip('addr add 10.9.0.1/24 dev eth0', 'route add default via 10.9.0.254')
    expect([sourceFor('10.9.0.254'), sourceFor('192.0.2.1')]).toEqual(['10.9.0.1', '10.9.0.1'])
    await expect.poll(addresses, soon).toMatch(/10\.9\.0\.1\/24.*10\.9\.0\.9\/32/s)
    expect(answers('10.9.0.9')).toBe(true)
    expect(ip('route')).not.toContain('10.9.0.9')
  })

  test.each([false, true])('when it was started before the host had an address; with IPsrcaddr: %s', async lasts => {
    ip('addr flush dev eth0')
    await start('10.9.0.9/24/eth0', lasts)
    ip('addr add 10.9.0.1/24 dev eth0', `route add default via 10.9.0.254 ${lasts ? 'src 10.9.0.9' : ''}`)
    await expect.poll(() => sourceFor('10.9.0.254'), soon).toBe('10.9.0.1')
    expect(sourceFor('192.0.2.1')).toBe(lasts ? '10.9.0.9' : '10.9.0.1')
    expect(answers('10.9.0.9')).toBe(true)
  })

  test('when the own address of the host has the mask /32 too', async () => {
    ip('addr flush dev eth0')
    await start('192.0.2.9/32/eth0')
    ip('addr add 10.9.0.1/32 dev eth0', 'route add default via 10.9.0.254 dev eth0 onlink')
    await expect.poll(() => sourceFor('198.51.100.1'), soon).toBe('10.9.0.1')
    expect(addresses()).toContain('192.0.2.9/32')
  })
})

describe('a service address stays reachable', () => {
  test('when the route of its subnet is deleted', async () => {
    await start('10.9.0.9/24/eth0')
    ip('route del 10.9.0.0/24')
    await expect.poll(() => answers('10.9.0.9'), soon).toBe(true)
    expect(sourceFor('10.9.0.254')).toBe('10.9.0.1')
    expect(host.addresses.troubles()).toEqual([])
  })

  test('when the route of its IPv6 subnet is deleted', async () => {
    ip('addr add fd09::1/64 dev eth0 nodad')
    await start('[fd09::9]/64/eth0')
    ip('route del fd09::/64')
    await expect.poll(() => answers('fd09::9'), soon).toBe(true)
    expect(sourceFor('fd09::fe')).toBe('fd09::1')
  })

  test('when the route of a subnet that it has to itself is deleted', async () => {
    client('addr add 192.0.2.254/24 dev eth0')
    const bound = await start('192.0.2.9/24/eth0')
    ip('route del 192.0.2.0/24')
    await expect.poll(() => answers('192.0.2.9'), soon).toBe(true)
    await bound.stop(host)
    expect(ip('route')).not.toContain('192.0.2.')
  })

  test('when the host loses its own address; but another node should serve it until that is back', async () => {
    const bound = await start('10.9.0.9/24/eth0')
    ip('addr del 10.9.0.1/24 dev eth0')
    await expect.poll(() => answers('10.9.0.9'), soon).toBe(true)
    await bound.stop(host)
    expect(ip('route')).toBe('')
    expect(host.addresses.handicap('10.9.0.9')).toBe('eth0 has lost the IPv4 address of this host')
    ip('addr add 10.9.0.1/24 dev eth0')
    await expect.poll(() => host.addresses.handicap('10.9.0.9'), soon).toBeUndefined()
  })

  test('when its interface is created anew', async () => {
    await start('10.9.0.9/24/eth0')
    ip('link del eth0')
    await expect.poll(() => host.addresses.troubles().join(), soon).toContain('there is no interface eth0')
    connect()
    await expect.poll(() => answers('10.9.0.9'), soon).toBe(true)
    expect(addresses()).toContain('10.9.0.9/32')
  })

  test('when the hardware address changes', async () => {
    await start('10.9.0.9/24/eth0')
    await outlastKeeper(host, 5_500) // the announcements of the start are over
    expect(answers('10.9.0.9')).toBe(true)
    // With this entry the client asks for nothing by itself, so only an announcement changes it.
    client('neigh replace 10.9.0.9 lladdr 02:00:00:00:00:77 dev eth0 nud stale')
    ip('link set eth0 address 02:00:00:00:00:99')
    await expect.poll(() => client('neigh show 10.9.0.9'), soon).toContain('02:00:00:00:00:99')
  })

  test('a subnet that the provider routes through its gateway gets no direct route', async () => {
    ip('route add default via 10.9.0.254 dev eth0 onlink', 'route del 10.9.0.0/24')
    await start('10.9.0.9/24/eth0')
    await outlastKeeper(host, 1_000)
    expect(ip('route')).not.toContain('10.9.0.0/24')
  })
})

describe('another node should serve an address', () => {
  test.each([
    [
      'outside the subnets whose route is gone',
      '192.0.2.9/32',
      'route del default',
      'route add default via 10.9.0.254',
    ],
    ['whose replies are discarded', '10.9.0.9/24', 'route add blackhole 10.9.0.0/25', 'route del 10.9.0.0/25'],
  ])('%s', async (_, text, harm, cure) => {
    const address = text.split('/')[0]!
    ip('route add default via 10.9.0.254')
    await start(text)
    ip(harm)
    await expect.poll(() => host.addresses.troubles().join(), soon).toContain(`clients cannot reach ${address}`)
    expect(host.addresses.handicap(address)).toBeDefined()
    ip(cure)
    await expect.poll(() => host.addresses.handicap(address), soon).toBeUndefined()
    expect(host.addresses.troubles()).toEqual([])
  })

  async function startOnSecondCard(): Promise<void> {
    ip('addr flush dev eth0', `link add first type veth peer name first netns ${there}`, 'link set first up')
    client('link set first up')
    ip('addr add 10.9.0.2/24 dev first', 'addr add 10.9.0.1/24 dev eth0')
    await start('10.9.0.9/24/eth0')
  }

  test('whose replies leave by another card without carrier', async () => {
    await startOnSecondCard()
    client('link set first down')
    await expect.poll(() => host.addresses.troubles().join(), soon).toContain('leave by first, which has no carrier')
    expect(answers('10.9.0.9')).toBe(false)
    client('link set first up')
    await expect.poll(() => host.addresses.handicap('10.9.0.9'), soon).toBeUndefined()
  })

  test.each([
    ['the kernel skips its routes', 'echo 1 >/proc/sys/net/ipv4/conf/all/ignore_routes_with_linkdown'],
    ['a rule avoids it', 'ip route add 10.9.0.0/24 dev eth0 table 9; ip rule add from 10.9.0.9 table 9'],
  ])('not because another card has no carrier, if %s', async (_, setting) => {
    await startOnSecondCard()
    runIn(here, setting)
    client('link set first down')
    await expect.poll(() => ip('route'), soon).toContain('linkdown')
    await outlastKeeper(host, 1_000)
    expect([host.addresses.handicap('10.9.0.9'), answers('10.9.0.9')]).toEqual([undefined, true])
  })

  test('not because the default route is gone, if it has a subnet', async () => {
    ip('route add default via 10.9.0.254')
    await start('10.9.0.9/24/eth0')
    ip('route del default')
    await outlastKeeper(host, 1_000)
    expect(host.addresses.handicap('10.9.0.9')).toBeUndefined()
  })
})

test('a service address is not added again while its interface has no carrier', async () => {
  await start('10.9.0.9/24/eth0')
  client('link set eth0 down')
  await expect.poll(() => ip('link show eth0'), soon).toContain('NO-CARRIER')
  await outlastKeeper(host, 300)
  ip('addr flush dev eth0')
  await outlastKeeper(host, 3_500)
  expect(addresses()).not.toContain('10.9.0.9')
  client('link set eth0 up')
  ip('addr add 10.9.0.1/24 dev eth0')
  await expect.poll(() => answers('10.9.0.9'), soon).toBe(true)
})

test.each(['enp0s3', 'enp0s3:web', 'the-cable-to-the-clients'])('an interface may be written as %s', async name => {
  ip('link property add dev eth0 altname enp0s3 altname the-cable-to-the-clients')
  expect(await bind(`10.9.0.9/24/${name}`).ready?.(host)).toEqual([])
  const bound = await start(`10.9.0.9/24/${name}`)
  expect(addresses()).toMatch(name.includes(':') ? /10\.9\.0\.9\/32 .* eth0:web/ : /10\.9\.0\.9\/32/)
  expect(await bound.monitor(host)).toEqual({ status: 'running' })
  expect(await bound.stop(host)).toEqual({ ok: true })
  expect(addresses()).not.toContain('10.9.0.9')
})

test('the readiness check agrees with the start about an address that lo has too', async () => {
  ip('addr add 10.9.0.9/32 dev lo')
  expect(await bind('10.9.0.9').ready?.(host)).toMatchObject([{ level: 'warning', startsAnyway: true }])
})

test('an address that is not started follows the changes of the network', async () => {
  let changes = 0
  bind('192.0.2.9/32').follow?.(host, () => void changes++)
  await until(
    'a change that ip monitor reports',
    patienceMs,
    () => {
      ip('link add br4 type bridge', 'link del br4')
      return changes > 0
    },
    500,
  )
  for (const command of [
    'link add br5 type bridge',
    'addr add 10.5.0.1/24 dev br5',
    'route add default via 10.9.0.254',
  ]) {
    await outlastKeeper(host, 500) // the reports of the change before are over
    changes = 0
    ip(command)
    await expect.poll(() => changes, soon).toBeGreaterThan(0)
  }
})

describe('a long lease', () => {
  test("does not make an address look like the host's own", async () => {
    openHost(50)
    const bound = await start('10.9.0.9/24/eth0')
    openHost(50)
    expect(await bound.monitor(host)).toEqual({ status: 'running' })
    expect(await bound.stop(host)).toEqual({ ok: true })
  })

  test('is cut by the next manager', async () => {
    clearInterval(renewals)
    openHost(50)
    await start('10.9.0.9/24/eth0:web')
    openHost(2)
    await expect.poll(addresses, soon).toMatch(/10\.9\.0\.9\/32 .* eth0:web.*valid_lft [12]sec/)
    await expect.poll(addresses, soon).not.toContain('10.9.0.9')
  })
})

describe('helper programs that answer late', () => {
  test.each([
    ['every batch', '"addr show"|"addr show dev lo"'],
    ['only changes', '"addr replace"*|"addr del"*'],
  ])('`ip` needs a second for %s: the address is started, kept and stopped', async (_, lines) => {
    openHost(8, `case $line in ${lines}) sleep 1;; esac`)
    const bound = await start('10.9.0.9/24/eth0')
    for (let second = 0; second < 11; second++) {
      expect(addresses()).toContain('10.9.0.9/32')
      await sleep(1_000) // `ip` stays slow for longer than a lease
    }
    expect(await bound.stop(host)).toEqual({ ok: true })
    await outlastKeeper(host, 1_500)
    expect(addresses()).not.toContain('10.9.0.9')
  })

  test('an order that was given up is not carried out later', async () => {
    openHost(8, 'case $line in "addr replace"*) sleep 2;; esac')
    clearInterval(renewals)
    const outcome = await bind('10.9.0.9/24/eth0').start(host, { holdUntilMs: host.clock.nowMs() + 1_900 })
    expect(outcome.ok).toBe(false)
    await outlastKeeper(host, 3_000, () => expect(addresses()).not.toContain('10.9.0.9'))
  })

  test('the announcer needs a second: the address is announced', async () => {
    openHost(8, 'case $line in [0-9]*) sleep 1; kill -0 $$ || exit;; esac')
    client('neigh add 10.9.0.9 lladdr 02:00:00:00:00:77 dev eth0 nud stale')
    await start('10.9.0.9/24/eth0')
    await expect.poll(() => client('neigh show 10.9.0.9'), soon).not.toContain('02:00:00:00:00:77')
  })
})

describe('the route of an IPv6 subnet does not end with the lease of a service address', () => {
  const subnetRoute = (): string => ip('-6 route show fd09::/64')
  const own = 'addr add fd09::1/64 dev eth0 nodad'
  async function adopted(): Promise<Bound> {
    ip(own, 'addr add fd09::9/64 dev eth0 nodad preferred_lft 0')
    const bound = bind('[fd09::9]/64/eth0')
    expect(await host.addresses.adopt([bound.address!])).toEqual([{ status: 'running' }])
    await host.addresses.renew(host.clock.nowMs() + holdMs)
    return bound
  }

  test('that another program has added with the mask of the subnet', async () => {
    await adopted()
    await expect.poll(addresses, soon).toContain('fd09::9/128')
    expect([subnetRoute(), answers('fd09::9')]).toEqual([expect.not.stringContaining('expires'), true])
  })

  test('that is stopped right after that', async () => {
    expect(await (await adopted()).stop(host)).toEqual({ ok: true })
    expect([subnetRoute(), answers('fd09::1')]).toEqual([expect.not.stringContaining('expires'), true])
  })

  test('that was started before the host had an address', async () => {
    await start('[fd09::9]/64/eth0')
    ip(own)
    await host.addresses.renew(host.clock.nowMs() + holdMs)
    await expect.poll(addresses, soon).toContain('fd09::9/128')
    expect([subnetRoute(), answers('fd09::9')]).toEqual([expect.not.stringContaining('expires'), true])
  })

  test('and one that has expired counts as missing', async () => {
    ip(own, 'addr add fd09::8/64 dev eth0 nodad', 'addr change fd09::8/64 dev eth0 valid_lft 1 preferred_lft 0')
    await until('the end of the route', patienceMs, () => /expires -[1-9]|^\s*$/.test(subnetRoute()))
    await start('[fd09::9]/64/eth0')
    await expect.poll(subnetRoute, { timeout: 5_000 }).toContain('metric 32000') // the kernel drops it after 30 s
    expect(answers('fd09::9')).toBe(true)
  })
})
