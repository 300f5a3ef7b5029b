/**
 * The exact lease with the real kernel and the real nft: a server and a client, each a network namespace. The lease is long here, so
 * that a busy machine does not lose it. An address that is silent while it is still on its interface was silenced by nftables.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { keyOf, renewer } from '../../src/agents/address/gateFrames.ts'
import { exactLeaseTrial } from '../../src/agents/address/gateRules.ts'
import { createHost } from '../../src/agents/host.ts'
import { lateEndMs, leaseMs, leaseSeconds } from '../../src/common/lease.ts'
import type { Timing } from '../../src/common/types.ts'
import { raisePriority } from '../../src/daemon/host/leaseInUse.ts'
import { nowMs } from '../../src/system/clock.ts'
import { realChild } from '../../src/system/longLived.ts'
import { inNetwork, newPlace } from '../hosts/place.ts'
import { patienceMs, run, sleep, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'

const withNft = needs('nftables')
const timing = {
  keepaliveMs: 1_000,
  warntimeMs: 3_000,
  deadtimeMs: 6_000,
  initdeadMs: 20_000,
  exactLease: true,
} as const
const v4 = { family: 4, address: '10.9.0.9', prefix: 24, device: 'eth0' } as const
const v6 = { family: 6, address: 'fd09::9', prefix: 64, device: 'eth0' } as const
const other = { ...v4, address: '10.9.0.10' }

let server: Awaited<ReturnType<typeof newPlace>>
let client: typeof server
let dir: string
let host: ReturnType<typeof createHost>
let reports: { type: string; text: string }[]
/** While this is set, the frames that set the timers are kept here in place of being sent. A ticket has only two frames. */
let heldBack: string[] | undefined
/** While this is set, nft gets its commands this late. */
let nftDelayMs: number | undefined
let transactions: number

const onServer = (script: string) => run(inNetwork(server, ['sh', '-ec', script]))
const onClient = (script: string) => run(inNetwork(client, ['sh', '-ec', script]))
const now = (script: string) =>
  execFileSync('nsenter', [`--net=${server.netns}`, 'sh', '-c', script], { encoding: 'utf8' })

function newManager(times: Timing = timing): void {
  host?.close()
  host = createHost({
    runDir: dir,
    leaseSeconds: leaseSeconds(times),
    exactLease: times,
    report: report => void reports.push(report),
    spawnChild(file, args, events) {
      const child = realChild('nsenter', [`--net=${server.netns}`, file, ...args], events)
      return {
        ...child,
        write(text) {
          if (text.startsWith('add table')) transactions++
          if (heldBack && (text.match(/\bf0/g) ?? []).length > 2) heldBack.push(text)
          else if (nftDelayMs && text.startsWith('add table')) setTimeout(() => child.write(text), nftDelayMs)
          else child.write(text)
        },
      }
    },
    sysctl: {
      read: path => now(`cat /proc/sys/net/${path}`),
      write: (path, value) => void now(`echo ${value} >/proc/sys/net/${path}`),
    },
  })
}

beforeAll(raisePriority) // as tandemd
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-exact-'))
  reports = []
  heldBack = undefined
  nftDelayMs = undefined
  transactions = 0
  server = await newPlace()
  client = await newPlace()
  const up = (n: number) =>
    `ip addr add 10.9.0.${n}/24 dev eth0; ip addr add fd09::${n}/64 dev eth0 nodad; ip link set eth0 up`
  await onServer(`ip link add eth0 type veth peer name eth0 netns ${client.pid}; ${up(1)}`)
  await onClient(up(2))
  await expect.poll(() => pings('fd09::1')).toBe(true)
  newManager()
})
afterEach(async () => {
  host.close()
  await Promise.all([server.close(), client.close()])
  rmSync(dir, { recursive: true, force: true })
})

const succeeds = (script: string) =>
  onClient(script).then(
    () => true,
    () => false,
  )
const pings = (address: string) => succeeds(`ping -c 1 -W 0.5 ${address}`)
const answers = (address: string) => until(`an answer of ${address}`, patienceMs, () => pings(address))
const isThere = async (address: string) => (await onServer('ip -o addr')).includes(` ${address}/`)
const whole = () => nowMs() + leaseMs(timing)
const past = (untilMs: number) => sleep(untilMs + lateEndMs(timing) - nowMs())
const changes = () => reports.flatMap(({ type }) => (type === 'note' ? [] : type))

/** Starts the addresses with a lease of 2 s, much less than their lifetime. Returns when it ends. */
async function startBriefly(...addresses: Parameters<typeof host.addresses.add>[0]): Promise<number> {
  const untilMs = nowMs() + 2_000
  expect(await host.addresses.add(addresses, untilMs)).toEqual({ ok: true })
  return untilMs
}

function keepRenewing(): void {
  const timer = setInterval(() => void host.addresses.renew(whole()), 300)
  onTestFinished(() => clearInterval(timer))
}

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
  host.close()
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
  await past(untilMs)
  expect(await pings(v4.address)).toBe(false)
  expect(await isThere(v4.address)).toBe(true)
})

test('a renewal that reaches the kernel late revives nothing', withNft, async () => {
  const untilMs = await startBriefly(v4)
  const late: string[] = []
  heldBack = late
  void host.addresses.renew(whole())
  await until('a renewal', patienceMs, () => late.length > 0)
  host.close()
  await past(untilMs)
  await run(inNetwork(server, ['perl', '-e', renewer]), late[0])
  expect(await pings(v4.address)).toBe(false)
  expect(await isThere(v4.address)).toBe(true)
})

test(
  'an address whose lease has ended comes back only if the core allows that, whatever the lease of others',
  withNft,
  async () => {
    await past(await startBriefly(v4))
    expect(await host.addresses.add([other], whole())).toEqual({ ok: true })
    await answers(other.address)
    expect(await pings(v4.address)).toBe(false)
    await host.addresses.renew(whole(), () => false)
    await expect.poll(changes).toEqual(['expired'])
    expect(await isThere(v4.address)).toBe(false)
    keepRenewing()
    await answers(v4.address)
    expect(changes()).toEqual(['expired', 'restored'])
  },
)

test('in maintenance an address has the longer lease, and the others do not', withNft, async () => {
  const untilMs = await startBriefly(v4, other)
  await host.addresses.renew(untilMs, () => false, { untilMs: whole(), covers: address => address === other.address })
  await past(untilMs)
  expect(await Promise.all([pings(v4.address), pings(other.address)])).toEqual([false, true])
})

test('a new manager continues a running lease, and removes an address whose lease has ended', withNft, async () => {
  const untilMs = await startBriefly(v4, v6)
  const takeOn = async () => {
    newManager()
    await host.addresses.shorten([v4, v6], leaseSeconds(timing), patienceMs)
    return (await host.addresses.adopt([v4, v6])).map(({ status }) => status)
  }
  expect(await takeOn()).toEqual(['running', 'running'])
  await past(untilMs)
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
  expect(await takeOn()).toEqual(['stopped', 'stopped'])
  await expect.poll(() => onServer('nft list ruleset')).toBe('')
})

test(
  'a bridge replaces the tables by a lifetime, and the next manager goes back to the exact lease when it can renew that',
  withNft,
  async () => {
    await startBriefly(v4)
    await host.addresses.bridge(nowMs() + 30_000)
    await host.addresses.renew(whole())
    expect(await onServer('nft list ruleset')).toBe('')
    expect(await onServer(`ip -o addr show to ${v4.address}`)).toMatch(/valid_lft 2\dsec/)
    newManager()
    const fits = host.addresses.shorten([v4], leaseSeconds(timing), patienceMs)
    await host.addresses.adopt([v4])
    await host.addresses.renew(nowMs() + 1_000) // too little
    expect(await onServer('nft list ruleset')).toBe('')
    expect(await onServer(`ip -o addr show to ${v4.address}`)).toMatch(/valid_lft \d\dsec/)
    keepRenewing()
    await fits
    expect(await onServer(`ip -o addr show to ${v4.address}`)).toMatch(/valid_lft [1-5]sec/)
    expect(await onServer('nft list ruleset')).toContain(`${v4.address} : goto leased`)
    await answers(v4.address)
  },
)

test('a bridged address gets its exact lease back even in the last seconds of its lifetime', withNft, async () => {
  await startBriefly(v4)
  await host.addresses.bridge(nowMs() + 9_500)
  const fits = host.addresses.shorten([v4], leaseSeconds(timing), patienceMs)
  await expect.poll(() => onServer(`ip -o addr show to ${v4.address}`)).toMatch(/valid_lft [1-4]sec/)
  keepRenewing()
  await fits
  await answers(v4.address)
  expect(changes()).toEqual([])
})

test(
  'touches no other table, survives a flush and a saved ruleset, and leaves nothing after a stop',
  withNft,
  async () => {
    const foreign = 'table inet filter {\n\tchain input {\n\t\ttcp dport 23 drop\n\t}\n}\n'
    await run(inNetwork(server, ['nft', '-f', '-']), foreign)
    const { args, input } = exactLeaseTrial()
    await run(inNetwork(server, ['nft', ...args]), input)
    expect(await onServer('nft list ruleset')).toBe(foreign)
    expect(await host.addresses.add([v4, v6], whole())).toEqual({ ok: true })
    const saved = [await onServer('nft list ruleset'), await onServer('nft --stateless list ruleset')]
    expect(await host.addresses.add([other], whole())).toEqual({ ok: true })
    const count = async (text: string) => (await onServer('nft list ruleset')).split(text).length - 1
    for (const ruleset of [foreign, ...saved]) {
      await run(inNetwork(server, ['nft', '-f', '-']), `flush ruleset\n${ruleset}`)
      await host.addresses.renew(whole())
      await expect.poll(() => count(' : goto leased')).toBe(5)
      await expect.poll(() => count(`${keyOf(2).toString(16)} timeout`)).toBe(2)
    }
    expect(await host.addresses.remove([v4, v6, other])).toEqual({ ok: true })
    await expect.poll(() => onServer('nft list ruleset')).toBe(foreign)
    expect(changes()).toEqual([])
  },
)

test('a ruleset can be loaded again that was saved after the lease had grown', withNft, async () => {
  await startBriefly(v4)
  await host.addresses.renew(whole())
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

test('says why it fails if lo is down', withNft, async () => {
  await startBriefly(v4)
  await onServer('ip link set lo down')
  keepRenewing()
  await until('the reason', patienceMs, () => host.addresses.whyLeaseFails() !== undefined)
  expect(host.addresses.whyLeaseFails()).toBe('cannot send on lo: Network is down')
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
  host.close()
  await past(untilMs)
  expect([await resolves(v4.address), await isThere(v4.address)]).toEqual([false, true])
  await onServer(`ip neigh flush all; ping -c 1 -W 0.2 -I ${v4.address} 10.9.0.2 || true`)
  expect(await onClient(`ip neigh show to ${v4.address}`)).not.toContain('lladdr')
})

test('a lease that has ended only in the kernel counts as a lapse, and the address stays', withNft, async () => {
  await startBriefly(v4)
  await host.addresses.renew(whole())
  await onServer(`nft delete element inet tandem leases '{ ${keyOf(2)} }'`)
  expect(await pings(v4.address)).toBe(false)
  await host.addresses.renew(whole())
  expect([changes(), await pings(v4.address)]).toEqual([['expired', 'restored'], true])
})

test('an address stays while nft needs longer than a lifetime for another one', withNft, async () => {
  const short = { ...timing, keepaliveMs: 100, deadtimeMs: 2_000 }
  newManager(short)
  await startBriefly(v4)
  keepRenewing()
  nftDelayMs = 2_500
  expect(await host.addresses.add([other], whole())).toEqual({ ok: true })
  expect(changes()).toEqual([])
})

test(
  'giving it up keeps an address that still has it for ever, and removes one that has lost it',
  withNft,
  async () => {
    await past(await startBriefly(other))
    await startBriefly(v4)
    await host.addresses.giveUpExactLease()
    expect(await onServer(`ip -o addr show to ${v4.address}`)).toContain('valid_lft forever')
    expect([await pings(v4.address), await isThere(other.address)]).toEqual([true, false])
  },
)

test('silences a link-local address only on its interface, also under an alternative name', withNft, async () => {
  const local = { family: 6, address: 'fe80::1', prefix: 64, device: 'inside' } as const
  await onServer(`ip link property add dev eth0 altname inside; ip link add eth1 type veth peer name eth1 netns ${client.pid}
    ip link set eth1 up; ip addr add fe80::1/64 dev eth1 nodad`)
  await onClient('ip link set eth1 up')
  await answers('fe80::1%eth1')
  const untilMs = await startBriefly(local)
  expect(await pings('fe80::1%eth0')).toBe(true)
  await past(untilMs)
  expect([await pings('fe80::1%eth0'), await pings('fe80::1%eth1')]).toEqual([false, true])
  await onServer('rules=$(nft list ruleset); echo "flush ruleset; $rules" | nft -f -')
  newManager()
  await host.addresses.shorten([local], leaseSeconds(timing), patienceMs)
  expect((await onServer('ip -o addr show to fe80::1')).match(/eth\d/g)).toEqual(['eth1'])
})

test('tables that are left behind do not silence an address that is added by hand', withNft, async () => {
  await startBriefly(v4)
  host.close()
  await until('the end of the lifetime', patienceMs, async () => !(await isThere(v4.address)))
  await onServer(`ip addr add ${v4.address}/24 dev eth0`)
  await answers(v4.address)
  expect(await onServer('nft list tables')).toContain('tandem')
})

test('300 addresses have one lease', withNft, async () => {
  const many = Array.from({ length: 300 }, (_, at) => ({ ...v4, prefix: 32, address: `10.7.${at >> 8}.${at % 256}` }))
  await onClient('ip route add 10.7.0.0/16 dev eth0')
  const untilMs = nowMs() + 3_000
  expect(await host.addresses.add(many, untilMs)).toEqual({ ok: true })
  const ends = () => Promise.all([pings('10.7.0.1'), pings('10.7.1.43')])
  expect(await ends()).toEqual([true, true])
  await past(untilMs)
  expect(await ends()).toEqual([false, false])
})

test('an expected address starts without a transaction, and its lease ends in time', withNft, async () => {
  await onClient(`ip addr add ${v4.address}/24 dev eth0`)
  await host.addresses.expect([v4])
  await onServer(`ping -c 1 -W 5 ${v4.address}`) // where it still is
  await onClient(`ip addr del ${v4.address}/24 dev eth0`)
  expect(transactions).toBe(1)
  const untilMs = await startBriefly(v4)
  expect(transactions).toBe(1)
  await answers(v4.address)
  await past(untilMs)
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
})

test('an expected address gets its lease although the tables were removed meanwhile', withNft, async () => {
  await host.addresses.expect([v4])
  await onServer('nft flush ruleset')
  await past(await startBriefly(v4))
  expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
})
