/** The exact lease with the real kernel, nft and bin/lease: what the tables silence, and what a manager makes of them. */
import { connect } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { exactLeaseTrial, whyNoExactLease } from '../../src/agents/address/gateTrial.ts'
import { lateEndMs, leaseMarginMs } from '../../src/common/lease.ts'
import { nowMs } from '../../src/system/clock.ts'
import { timesWithLifetime } from '../agents/address/times.ts'
import { inNetwork, newPlace } from '../hosts/place.ts'
import { patienceMs, run, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  answers,
  changes,
  crash,
  hookedRenewer,
  isThere,
  keepRenewing,
  leaseKey,
  lookAtRenewer,
  newManager,
  onClient,
  onServer,
  other,
  past,
  pings,
  removed,
  renewerPid,
  shown,
  standInForBeat,
  startBriefly,
  testbed,
  timing,
  useLeaseTestbed,
  v4,
  v6,
  whole,
} from './leaseTestbed.ts'
import { outlastKeeper } from './ownKeeper.ts'

// The trial runs its programs on the server.
vi.mock(import('../../src/system/program.ts'), async original => {
  const real = await original()
  const resultNow: typeof real.resultNow = (file, args, options) =>
    real.resultNow('nsenter', [`--net=${testbed.server.netns}`, file, ...args], options)
  return { ...real, resultNow }
})

const withNft = needs('nftables')
useLeaseTestbed()

/** Whether the server tells the client the hardware address: by ARP, or by neighbour discovery. */
async function resolves(address: string): Promise<boolean> {
  await onClient(`ip neigh flush to ${address}`)
  await pings(address)
  return (await onClient(`ip neigh show to ${address}`)).includes('lladdr')
}

test('silences IPv4, IPv6, ARP and neighbour discovery at its end, and leaves the host alone', withNft, async () => {
  const untilMs = await startBriefly(v4, v6)
  const both = (ask: typeof pings) => Promise.all([ask(v4.address), ask(v6.address)])
  expect(await both(resolves)).toEqual([true, true])
  expect(await both(pings)).toEqual([true, true])
  await crash()
  await past(untilMs)
  expect(await both(pings)).toEqual([false, false])
  expect(await both(resolves)).toEqual([false, false])
  expect([await isThere(v4.address), await isThere(v6.address)]).toEqual([true, true])
  expect([await pings('10.9.0.1'), await pings('fd09::1')]).toEqual([true, true])
})

test('silences traffic that the firewall forwards to another host', withNft, async () => {
  const behind = await newPlace()
  onTestFinished(behind.close)
  await onServer(`ip link add eth1 type veth peer name eth0 netns ${behind.pid}; ip addr add 10.8.0.1/24 dev eth1; ip link set eth1 up
    echo 1 >/proc/sys/net/ipv4/ip_forward
    nft 'add table ip nat; add chain ip nat in { type nat hook prerouting priority -100; }; add rule ip nat in ip daddr ${v4.address} dnat to 10.8.0.2'`)
  await run(
    inNetwork(behind, [
      'sh',
      '-ec',
      'ip addr add 10.8.0.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.8.0.1',
    ]),
  )
  await onServer('echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all') // so an answer comes from the other host
  const untilMs = await startBriefly(v4)
  await answers(v4.address)
  await crash()
  await past(untilMs)
  expect(await pings(v4.address)).toBe(false)
  expect(await isThere(v4.address)).toBe(true)
})

test('a renewal that reaches the kernel late revives nothing', withNft, async () => {
  const beforeFrame = await hookedRenewer()
  const beat = await standInForBeat()
  const untilMs = await startBriefly(v4)
  testbed.host.close()
  // The guard comes after the lease. There the renewer stops, so that it removes nothing.
  beforeFrame(`wait_ms(3_500) if $timer == 2 && !$was_late++; kill 'STOP', $$ if $timer == 1 && $was_late`)
  beat.tell(`until ${Math.floor(untilMs + 100)}`)
  await expect.poll(() => onServer(`cat /proc/${renewerPid()}/status`)).toContain('(stopped)')
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
})

test('a renewal that is late, but within its ticket, does not prolong the lease', withNft, async () => {
  const beforeFrame = await hookedRenewer()
  const untilMs = nowMs() + 8_000
  await testbed.host.addresses.add([v4], untilMs)
  testbed.host.close()
  beforeFrame('wait_ms(120) if $timer == 2')
  const endsMs: number[] = []
  for (let askedMs = nowMs(); askedMs < untilMs - 1_000; askedMs = nowMs()) {
    const set = await onServer('nft list set arp tandem leases; sleep 0.2')
    const [, seconds = 0, ms = 0] =
      new RegExp(`${leaseKey} timeout \\w+ expires (?:(\\d+)s)?(?:(\\d+)ms)?`).exec(set) ?? []
    endsMs.push(askedMs + 1_000 * Number(seconds) + Number(ms))
  }
  expect(Math.max(...endsMs)).toBeGreaterThan(untilMs - 1_000)
  expect(Math.max(...endsMs)).toBeLessThanOrEqual(untilMs)
})

test('the last address is free of the tables before nft has deleted them', withNft, async () => {
  const untilMs = whole()
  await testbed.host.addresses.add([v4], untilMs)
  testbed.nftDelayMs = 60_000
  expect(await newManager([v4], timesWithLifetime(0))).toEqual(['running'])
  await past(untilMs)
  expect([await pings(v4.address), await onServer('nft list tables')]).toEqual([
    true,
    expect.stringContaining('tandem'),
  ])
})

test('a slow host gets longer tickets; renewals that are always too late are reported', withNft, async () => {
  const beforeFrame = await hookedRenewer()
  const beat = await standInForBeat()
  await startBriefly(v4)
  testbed.host.close()
  beforeFrame('wait_ms(30) if $timer == 2')
  const untilMs = Math.floor(nowMs() + 11_000)
  beat.tell(`until ${untilMs}`)
  await expect.poll(async () => (await lookAtRenewer()).leasedMs).toBeGreaterThan(untilMs - 4_000)
  beforeFrame('wait_ms(250) if $timer == 2')
  await expect.poll(async () => (await lookAtRenewer()).gateTrouble).toBe('its renewals reach the kernel too late')
})

test(
  'an address whose lease has ended comes back only if the core allows that, whatever the lease of others',
  withNft,
  async () => {
    await past(await startBriefly(v4))
    expect(await testbed.host.addresses.add([other], whole())).toEqual({ ok: true })
    await answers(other.address)
    expect(await pings(v4.address)).toBe(false)
    await testbed.host.addresses.renew(whole(), () => false)
    await expect.poll(changes).toEqual(['expired'])
    expect(await isThere(v4.address)).toBe(false)
    keepRenewing()
    await answers(v4.address)
    expect(changes()).toEqual(['expired', 'restored'])
  },
)

/** Starts two addresses with a lease of 3 s, and gives `other` a longer one. Returns when the short one ends. */
async function startInMaintenance(): Promise<number> {
  const untilMs = await startBriefly(v4, other)
  const longer = { untilMs: nowMs() + 11_000, covers: (address: string) => address === other.address }
  await testbed.host.addresses.renew(untilMs, () => false, longer)
  return untilMs
}

test('in maintenance an address has the longer lease, and the others do not', withNft, async () => {
  const untilMs = await startInMaintenance()
  await crash()
  await past(untilMs)
  expect(await Promise.all([pings(v4.address), pings(other.address)])).toEqual([false, true])
})

test('the last moments of a lease are no lapse, for this address or one with the longer lease', withNft, async () => {
  const untilMs = await startInMaintenance()
  // The timer ends a little before the lease, and a renewal in between cannot set it again.
  const manager = connect(join(testbed.dir, 'lease.sock'))
  const renewals = setInterval(() => manager.write('again\n'), 3)
  await past(untilMs)
  clearInterval(renewals)
  manager.destroy()
  await testbed.host.addresses.refresh()
  await expect.poll(changes).toContain('expired')
  expect(changes()).toEqual(['expired'])
})

test('a lapse of the shorter lease is not reported for an address with the longer one', withNft, async () => {
  await testbed.host.addresses.add([v4, other], whole())
  const longer = { untilMs: nowMs() + 11_000, covers: (address: string) => address === other.address }
  await testbed.host.addresses.renew(whole(), () => false, longer)
  await onServer(`nft delete element inet tandem leases '{ ${leaseKey} }'`)
  await expect
    .poll(() => testbed.host.addresses.renew(whole(), () => false, longer).then(changes))
    .toContain('restored')
  expect(testbed.reports.filter(({ type }) => type !== 'note')).toMatchObject([
    { type: 'expired', address: v4.address },
    { type: 'restored', address: v4.address },
  ])
})

test('the longer lease outlasts a new renewer, and a new manager', withNft, async () => {
  await past(await startInMaintenance())
  await expect.poll(changes).toEqual(['expired'])
  const first = renewerPid()
  process.kill(first, 'SIGKILL')
  await expect.poll(async () => renewerPid() !== first && (await lookAtRenewer()).hasOrder).toBe(true)
  expect([await pings(other.address), await isThere(v4.address)]).toEqual([true, false])
  expect(await newManager([v4, other])).toEqual(['stopped', 'running'])
  await outlastKeeper(testbed.host, 500)
  expect(await pings(other.address)).toBe(true)
})

test('a new manager continues a running lease, and removes an address whose lease has ended', withNft, async () => {
  const untilMs = nowMs() + 4_000
  expect(await testbed.host.addresses.add([v4, v6], untilMs)).toEqual({ ok: true })
  expect(await newManager([v4, v6])).toEqual(['running', 'running'])
  await crash()
  expect(await newManager([v4, v6])).toEqual(['running', 'running'])
  await crash()
  await past(untilMs)
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
  expect(await newManager([v4, v6])).toEqual(['stopped', 'stopped'])
  await expect.poll(() => onServer('nft list ruleset')).toBe('')
})

test.for([12, 4])('an address that was left with %i s and no tables gets the exact lease', withNft, async left => {
  await crash()
  await onServer(`ip addr add ${v4.address}/32 dev eth0 valid_lft ${left} preferred_lft 0`)
  // The peers wait that much longer than any lifetime, because the kernel ends it late.
  const endMs = nowMs() + 1_000 * left + leaseMarginMs(0) - lateEndMs(timing)
  expect(await newManager([v4])).toEqual(['running'])
  expect((await lookAtRenewer()).untilMs).toBeLessThanOrEqual(endMs)
  keepRenewing()
  await expect.poll(() => onServer('nft list ruleset')).toContain(`${v4.address} : goto leased`)
  await outlastKeeper(testbed.host, 4_500)
  expect([await pings(v4.address), changes()]).toEqual([true, []])
})

test('tables that take no frames of this release are replaced, and their lease goes on', withNft, async () => {
  await testbed.host.addresses.add([v4], whole())
  await crash()
  await onServer('for family in inet arp; do nft insert rule $family tandem renewal drop; done')
  expect(await newManager([v4])).toEqual(['running'])
  const untilMs = whole()
  keepRenewing()
  await past(untilMs)
  expect([await pings(v4.address), changes()]).toEqual([true, []])
})

test('the timers of a saved ruleset that is loaded at boot are no lease', withNft, async () => {
  await startBriefly(v4)
  const saved = await onServer('nft --stateless list ruleset')
  await crash()
  await run(inNetwork(testbed.server, ['nft', '-f', '-']), `flush ruleset\n${saved}`)
  await onServer(`ip addr del ${v4.address}/32 dev eth0`)
  await newManager([v4])
  const untilMs = await startBriefly(v4)
  expect((await lookAtRenewer()).untilMs).toBeLessThanOrEqual(untilMs)
})

test('a reload changes between the exact lease, a lifetime and no lease, and the address stays', withNft, async () => {
  const [lifetime, none] = [timesWithLifetime(5), timesWithLifetime(0)]
  const looks = {
    exact: /valid_lft ([6-9]|1\d)sec.*goto leased/s,
    lifetime: /valid_lft [1-5]sec.*\n$/,
    none: /forever.*\n$/,
  }
  await testbed.host.addresses.add([v4], whole())
  keepRenewing()
  for (const kind of ['lifetime', 'none', 'exact', 'none', 'lifetime', 'exact'] as const) {
    expect(await newManager([v4], { exact: timing, lifetime, none }[kind])).toEqual(['running'])
    await expect.poll(() => onServer(`ip -o addr show to ${v4.address}; nft list ruleset`)).toMatch(looks[kind])
    expect([kind, await pings(v4.address), changes()]).toEqual([kind, true, []])
  }
})

test(
  'touches no other table, survives a flush and a saved ruleset, and leaves nothing after a stop',
  withNft,
  async () => {
    const foreign = 'table inet filter {\n\tchain input {\n\t\ttcp dport 23 drop\n\t}\n}\n'
    await run(inNetwork(testbed.server, ['nft', '-f', '-']), foreign)
    const { args, input } = exactLeaseTrial()
    await run(inNetwork(testbed.server, ['nft', ...args]), input)
    expect(await onServer('nft list ruleset')).toBe(foreign)
    expect(await testbed.host.addresses.add([v4, v6], whole())).toEqual({ ok: true })
    const saved = [await onServer('nft list ruleset'), await onServer('nft --stateless list ruleset')]
    expect(await testbed.host.addresses.add([other], whole())).toEqual({ ok: true })
    const count = async (text: string) => (await onServer('nft list ruleset')).split(text).length - 1
    keepRenewing()
    for (const ruleset of [foreign, ...saved]) {
      await run(inNetwork(testbed.server, ['nft', '-f', '-']), `flush ruleset\n${ruleset}`)
      await expect.poll(() => count(' : goto leased')).toBe(5)
      await expect.poll(() => count(`${leaseKey} timeout`)).toBe(2)
    }
    expect(await testbed.host.addresses.remove([v4, v6, other])).toEqual({ ok: true })
    await expect.poll(() => onServer('nft list ruleset')).toBe(foreign)
    expect(changes()).toEqual([])
  },
)

test('a ruleset can be loaded again that was saved after the lease had grown', withNft, async () => {
  await startBriefly(v4)
  await testbed.host.addresses.renew(whole())
  await onServer('rules=$(nft list ruleset); echo "flush ruleset; $rules" | nft -f -')
})

test('is renewed beside a firewall that drops all on lo', withNft, async () => {
  const hooks = ['prerouting', 'input', 'output', 'postrouting']
  const drop = (hook: string) => `chain ${hook} { type filter hook ${hook} priority -300; ip daddr 127.0.0.0/8 drop; }`
  await onServer(`nft 'table inet filter { ${hooks.map(drop).join('; ')}; }'`)
  const untilMs = await startBriefly(v4)
  keepRenewing()
  await past(untilMs)
  expect([await resolves(v4.address), await pings(v4.address), changes()]).toEqual([true, true, []])
})

test.for([
  ['', false],
  [', although nft has been late since', true],
] as const)('says why it fails if lo is down%s', withNft, async ([, isLate]) => {
  await startBriefly(v4)
  await onServer('ip link set lo down')
  await testbed.host.addresses.renew(whole())
  if (isLate) testbed.nftDelayMs = 60_000
  keepRenewing()
  await until('the reason', patienceMs, () => testbed.host.addresses.whyLeaseFails() !== undefined)
  expect(testbed.host.addresses.whyLeaseFails()).toBe('cannot send on lo: Network is down')
})

test.for([
  ['bridge', 'ip link add top type bridge; ip link set eth0 master top'],
  ['macvlan', 'ip link add top link eth0 type macvlan'],
] as const)('covers a %s that is made again, and the ARP that the host sends', withNft, async ([, make]) => {
  const onTop = { ...v4, device: 'top' }
  const build = () => onServer(`ip addr flush eth0; ${make}; ip addr add 10.9.0.1/24 dev top; ip link set top up`)
  await build()
  await answers('10.9.0.1')
  await startBriefly(onTop, { ...other, device: 'lo', prefix: 32 })
  await onServer('ip link del top')
  await build()
  await onClient('ip neigh flush all')
  const untilMs = await startBriefly(onTop)
  await answers(v4.address)
  await crash()
  await past(untilMs)
  expect([await resolves(v4.address), await isThere(v4.address)]).toEqual([false, true])
  await onServer(`ip neigh flush all; ping -c 1 -W 0.2 -I ${v4.address} 10.9.0.2 || true`)
  expect(await onClient(`ip neigh show to ${v4.address}`)).not.toContain('lladdr')
})

test('a lease that has ended only in the kernel counts as a lapse, and the address stays', withNft, async () => {
  await testbed.host.addresses.add([v4], whole())
  await onServer(`nft delete element inet tandem leases '{ ${leaseKey} }'`)
  keepRenewing()
  await expect.poll(changes).toEqual(['expired', 'restored'])
  expect(await pings(v4.address)).toBe(true)
})

test('an address stays while nft needs longer than a lease for another one', withNft, async () => {
  const short = { ...timing, keepaliveMs: 100, deadtimeMs: 2_000 }
  await newManager([], short)
  await startBriefly(v4)
  keepRenewing()
  testbed.nftDelayMs = 2_500
  expect(await testbed.host.addresses.add([other], whole())).toEqual({ ok: true })
  expect(changes()).toEqual([])
})

test(
  'giving it up keeps an address that still has it for ever, and removes one that has lost it',
  withNft,
  async () => {
    await testbed.host.addresses.add([v4], whole())
    expect(await newManager([v4], timesWithLifetime(0))).toEqual(['running'])
    expect(await shown(v4.address)).toContain('valid_lft forever')
    await newManager()
    const untilMs = await startBriefly(other)
    await crash()
    await past(untilMs)
    expect(await newManager([v4, other], timesWithLifetime(0))).toEqual(['running', 'stopped'])
    expect([await pings(v4.address), await isThere(other.address)]).toEqual([true, false])
  },
)

test('silences a link-local address only on its interface, also under an alternative name', withNft, async () => {
  const local = { family: 6, address: 'fe80::1', prefix: 64, device: 'inside' } as const
  await onServer(`ip link property add dev eth0 altname inside; ip link add eth1 type veth peer name eth1 netns ${testbed.client.pid}
    ip link set eth1 up; ip addr add fe80::1/64 dev eth1 nodad`)
  await onClient('ip link set eth1 up')
  await answers('fe80::1%eth1')
  const untilMs = await startBriefly(local)
  expect(await pings('fe80::1%eth0')).toBe(true)
  await crash()
  await past(untilMs)
  expect([await pings('fe80::1%eth0'), await pings('fe80::1%eth1')]).toEqual([false, true])
  await onServer('rules=$(nft list ruleset); echo "flush ruleset; $rules" | nft -f -')
  await newManager([local])
  expect((await onServer('ip -o addr show to fe80::1')).match(/eth\d/g)).toEqual(['eth1'])
})

test('tables that are left behind do not silence an address that is added by hand', withNft, async () => {
  await startBriefly(v4)
  await crash()
  await until('the end of the lifetime', patienceMs, async () => !(await isThere(v4.address)))
  await onServer(`ip addr add ${v4.address}/24 dev eth0`)
  await answers(v4.address)
  expect(await onServer('nft list tables')).toContain('tandem')
})

test('1000 addresses have one lease, and are removed after it', withNft, async () => {
  const many = Array.from({ length: 1_000 }, (_, at) => ({ ...v4, prefix: 32, address: `10.7.${at >> 8}.${at % 256}` }))
  await onClient('ip route add 10.7.0.0/16 dev eth0')
  const stop = keepRenewing()
  expect(await testbed.host.addresses.add(many, whole())).toEqual({ ok: true })
  const first = renewerPid()
  await outlastKeeper(testbed.host, 4_000) // a renewal of the lifetimes is due
  const ends = () => Promise.all([pings('10.7.0.1'), pings('10.7.3.231')])
  expect([await ends(), changes(), renewerPid()]).toEqual([[true, true], [], first])
  stop()
  const untilMs = whole()
  testbed.host.close()
  await past(untilMs)
  expect(await ends()).toEqual([false, false])
  await removed('10.7.0.0/16')
})

test('an expected address starts without a transaction, and its lease ends in time', withNft, async () => {
  await onClient(`ip addr add ${v4.address}/24 dev eth0`)
  await testbed.host.addresses.expect([v4])
  await onServer(`ping -c 1 -W 5 ${v4.address}`) // where it still is
  await onClient(`ip addr del ${v4.address}/24 dev eth0`)
  expect([testbed.transactions, await onServer('nft list tables')]).toEqual([1, expect.stringContaining('arp tandem')])
  const untilMs = await startBriefly(v4)
  expect(testbed.transactions, JSON.stringify(testbed.reports)).toBe(1)
  await answers(v4.address)
  await crash()
  await past(untilMs)
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
})

test('an expected address gets its lease although the tables were removed meanwhile', withNft, async () => {
  await testbed.host.addresses.expect([v4])
  await onServer('nft flush ruleset')
  const untilMs = await startBriefly(v4)
  await crash()
  await past(untilMs)
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
})

test.for([
  ['works', 'true', undefined],
  ['notices NOARP on lo', 'ip link set lo arp off', expect.stringContaining('must not have the flag NOARP')],
  ['notices that lo is down', 'ip link set lo down', expect.stringContaining('cannot send on lo: Network is down')],
] as const)('the trial %s, and leaves no table', withNft, async ([, change, why]) => {
  await onServer(change)
  expect(whyNoExactLease()).toEqual(why)
  expect(await onServer('nft list ruleset')).toBe('')
})

test('the trial works beside a running lease, and does not prolong it', withNft, async () => {
  const untilMs = await startBriefly(v4)
  await crash()
  expect(whyNoExactLease()).toBeUndefined()
  await past(untilMs)
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
})
