/** The waiting node is a client: an address that falls silent shows on both nodes, and moves only on the evidence of its owner. */
import { describe, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { service, withTwoHolders } from '../hosts/holders.ts'
import { inNetwork } from '../hosts/place.ts'
import { nowMs, run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  freeze,
  group,
  log,
  outlast,
  patienceMs,
  pidOf,
  port,
  renewerOf,
  restartManager,
  runs,
  sleep,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { bothAddresses, holders, nft, recipeFile, startPair, untilSettled, useWatchedNodes } from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

/** What the manual states at these times: 3 deadtime + 5 s. */
const detectionMs = 8_000

const dropping = (family: string, hook: string, rule: string): string =>
  `table ${family} wall { chain one { type filter hook ${hook} priority 0; ${rule} drop; }; }`
const noArp = dropping('arp', 'input', `arp daddr ip ${service.ipv4}`)

const problem = (status: Status, code: string) => status.problems.find(one => one.code === code)
const isSilent = (status: Status): boolean => problem(status, 'UNANSWERED') !== undefined && status.state !== 'ok'
const both = (): TestNode[] => [alpha, beta]

async function start(edit = (haCf: string): string => haCf): Promise<void> {
  startPair({ haCf: edit(recipeFile('ha.cf')), haresources: `alpha name=lb ${bothAddresses}\n` })
  expect(await untilSettled()).toBe(alpha)
}

const untilAsked = () =>
  Promise.all(both().map(node => untilStatus(node, 'an answer', now => group(now, 'lb').answers === true)))

const staysWell = (): Promise<void> =>
  outlast(both(), detectionMs, now => expect([now.problems, group(now, 'lb').on]).toEqual([[], ['alpha']]))

const withSecondLink = (haCf: string): string => `${haCf}bcast eth1\n`

const isolate = (state: 'on' | 'off'): Promise<string> =>
  run(
    inNetwork(testbed.lan, ['ip', '-batch', '-']),
    both()
      .map(({ name }) => `link set ${port(name, 'eth0')} type bridge_slave isolated ${state}\n`)
      .join(''),
  )

/** Holds up tandem-lease until the lease has ended, and waits until tandemd has noticed. A running tandemd would replace it in time. */
async function lapse(node: TestNode): Promise<void> {
  const lapses = (): number => log(node).split('has stopped answering').length
  const before = lapses()
  const thaw = freeze([pidOf(node, 'tandemd')!, ...renewerOf(node)])
  await sleep(1_000) // longer than the lease
  thaw()
  await until('the lapse', patienceMs, () => lapses() > before)
}

describe('a silent service address', needs('nftables'), () => {
  useWatchedNodes()

  const faults: Record<string, (node: TestNode) => Promise<unknown>> = {
    'drops its ARP': node => nft(node, noArp),
    'drops its IPv4 packets': node => nft(node, dropping('inet', 'input', `ip daddr ${service.ipv4}`)),
    'drops its IPv6 answers': node => nft(node, dropping('inet', 'output', `ip6 saddr ${service.ipv6}`)),
  }

  test.for(Object.keys(faults))('the group leaves a node that %s, and does not return by itself', async name => {
    await start(haCf => haCf.replace('auto_failback off', 'auto_failback on'))
    await untilAsked()
    const faultMs = nowMs()
    await faults[name]!(alpha)
    await Promise.all(both().map(node => untilStatus(node, 'the alarm', isSilent)))
    await holders.untilOnly('beta')
    const there = await untilStatus(beta, 'the move', now => runs('lb', 'beta')(now) && !!problem(now, 'GAVE-WAY'))
    expect(group(there, 'lb').because).toBe('alpha could not keep its address answering')
    const here = await untilStatus(alpha, 'the cause', now => !!problem(now, 'GAVE-WAY'))
    expect(problem(here, 'GAVE-WAY')!.text).toContain('requests for its address arrive, but this host sends no answer')
    await outlast(both(), 3_000, now => expect(group(now, 'lb').on).toEqual(['beta']))
    await nft(alpha, 'delete table', name.includes('ARP') ? 'arp' : 'inet', 'wall')
    expect((await type(alpha, 'clear', 'lb')).code).toBe(0)
    await holders.untilOnly('alpha')
    expect(withTwoHolders(await holders.since(faultMs))).toEqual([])
  })

  test('it is noticed on a node that never answered, because the other way round it did', async () => {
    await nft(beta, noArp)
    await start()
    await untilAsked()
    await type(beta, 'takeover')
    await untilStatus(alpha, 'the alarm', isSilent)
    await holders.untilOnly('alpha')
  })

  test('the group leaves a node whose switch port passes nothing', async () => {
    await start(withSecondLink)
    await untilAsked()
    await testbed.cut('alpha', 'eth0')
    await holders.untilOnly('beta')
  })

  test('without another node that can serve, both nodes keep saying so, also after a restart, until the repair', async () => {
    await start()
    await untilAsked()
    await type(beta, 'standby')
    await nft(alpha, noArp)
    await untilStatus(alpha, 'the cause', now => /sends no answer/.test(problem(now, 'UNANSWERED')?.text ?? ''))
    await restartManager(testbed, beta)
    const told = await untilStatus(beta, 'the alarm', now => group(now, 'lb').answers === false)
    expect(problem(told, 'UNANSWERED')!.text).toContain(`lb runs on alpha, but ${service.ipv4} does not answer beta`)
    await nft(alpha, 'delete table arp wall')
    for (const node of both()) await untilStatus(node, 'the end', now => now.problems.length === 0)
    await type(beta, 'unstandby')
    expect(await untilSettled()).toBe(alpha)
  })

  test('a fault between the nodes moves nothing, and an operator can call it a filter', async () => {
    await start(withSecondLink)
    await untilAsked()
    await isolate('on')
    for (const node of both()) await untilStatus(node, 'the alarm', isSilent)
    await outlast(both(), detectionMs, now => expect(group(now, 'lb').on).toEqual(['alpha']))
    await type(beta, 'clear', 'lb')
    for (const node of both()) await untilStatus(node, 'the end', now => !problem(now, 'UNANSWERED'))
    await outlast(both(), detectionMs, now => expect(problem(now, 'UNANSWERED')).toBeUndefined())
  })

  test('an address that could never be asked raises no alarm', async () => {
    const filter = `arp daddr ip ${service.ipv4} ether saddr ${beta.host.mac}`
    await run(inNetwork(testbed.lan, ['nft', dropping('bridge', 'forward', filter)]))
    await start()
    await staysWell()
  })

  test('nor does a firewall that begins to drop pings and unknown ports', async () => {
    await start()
    await untilAsked()
    const rules =
      'udp dport 694 accept; ct state established accept; icmpv6 type != echo-request accept; iif lo accept;'
    await nft(alpha, `table inet wall { chain one { type filter hook input priority 0; policy drop; ${rules} }; }`)
    await staysWell()
  })

  test.for([
    ['on that network', (haCf: string) => haCf],
    ['only on another network', (haCf: string) => `${haCf}ucast eth1 10.78.0.1\nucast eth1 10.78.0.2\n`],
  ] as const)('a new hardware address is no other host, if the owner is known %s', async ([, edit]) => {
    await start(edit)
    await untilAsked()
    await outlast(beta, 3_000)
    await run(inNetwork(alpha.host.place, ['ip', 'link', 'set', 'eth0', 'address', '02:00:00:77:00:99']))
    await staysWell()
    expect(log(beta)).not.toContain('is also used by a host')
  })

  test('another host that answers for the address is named, and does not stand in for the owner', async () => {
    await start()
    await untilAsked()
    // The bridge itself is the router, whose answers are ignored.
    const stranger = `link add stranger link br0 type macvlan\nlink set stranger up\naddr add ${service.ipv4}/32 dev stranger\n`
    await run(inNetwork(testbed.lan, ['ip', '-batch', '-']), stranger)
    await untilStatus(beta, 'the stranger', now =>
      now.problems.some(({ text }) => text.includes('is also used by a host')),
    )
    await nft(alpha, noArp)
    await untilStatus(beta, 'the alarm', isSilent)
  })

  test('a node whose lease keeps lapsing gives way', async () => {
    await start()
    const faultMs = nowMs()
    for (let round = 0; round < 3; round++) {
      await holders.untilOnly('alpha')
      await lapse(alpha)
    }
    await holders.untilOnly('beta')
    const now = await untilStatus(alpha, 'the cause', one => !!problem(one, 'GAVE-WAY'))
    expect(problem(now, 'GAVE-WAY')!.text).toContain('the lease of its address keeps ending')
    expect(now.lease.kind).toBe('exact')
    expect(withTwoHolders(await holders.since(faultMs))).toEqual([])
  })

  test('if no other node can take the group, it serves without a lease, and warns', async () => {
    await start()
    await type(beta, 'standby')
    for (let round = 0; round < 3; round++) {
      await holders.untilOnly('alpha')
      await lapse(alpha)
    }
    const now = await untilStatus(alpha, 'the warning', one => one.lease.kind === 'none' && runs('lb', 'alpha')(one))
    expect(problem(now, 'LEASE')!.text).toContain('no other node can take lb')
    await holders.untilOnly('alpha')
    await type(beta, 'unstandby')
    await type(alpha, 'reload')
    await untilStatus(alpha, 'the lease', one => well(one) && one.lease.kind === 'exact')
  })
})
