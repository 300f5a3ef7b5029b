/** An address never answers from two hosts, whatever happens to the daemons of a host that lives on. */
import { describe, expect, test } from 'vitest'
import {
  answersOf,
  holdersIn,
  type Round,
  service,
  silences,
  unanswered,
  ways,
  withTwoHolders,
} from '../hosts/holders.ts'
import { nowMs, signal } from '../hosts/shell.ts'
import { cell, spread } from '../hosts/stats.ts'
import { needs } from '../needs.ts'
import { isLong, rounds } from '../size.ts'
import {
  ended,
  freeze,
  freezeManager,
  graceMs,
  hasAddress,
  ip,
  killAll,
  outlast,
  patienceMs,
  pidOf,
  renewerOf,
  restartBeat,
  runIn,
  shutDown,
  sleep,
  startDaemon,
  type TestNode,
  until,
} from './nodeTestbed.ts'
import {
  bothAddresses,
  expectAllAnswers,
  haCfAt,
  holders,
  nft,
  otherThan,
  report,
  separate,
  startPair,
  untilSettled,
  useWatchedNodes,
} from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

const files = { haCf: haCfAt(1), haresources: `alpha name=lb ${bothAddresses}\n` }
const firewall = `table inet filter {
  set guests { type ipv4_addr; elements = { 192.0.2.1 }; }
  chain input { type filter hook input priority filter; ip saddr @guests drop; ct state established accept; }
}`

const daemonsOf = (node: TestNode): number[] => [pidOf(node, 'tandemd')!, pidOf(node, 'beat')!]

function freezeRenewer(node: TestNode): () => void {
  expect(renewerOf(node), `tandem-lease on ${node.name}`).not.toEqual([])
  return freeze(renewerOf(node))
}

/** Each fault returns its repair. */
const faults: Record<string, (node: TestNode) => Promise<() => unknown>> = {
  async 'both daemons are killed'(node) {
    await killAll(node)
    return () => startDaemon(testbed, node)
  },
  async 'tandem-lease and both daemons are killed'(node) {
    await killAll(node, { withRenewer: true })
    return () => startDaemon(testbed, node)
  },
  'both daemons are frozen': async node => freeze(daemonsOf(node)),
  // tandem-lease stops first and goes on first, so that it finds renewals in its sockets that are out of date.
  async 'tandem-lease and both daemons are frozen'(node) {
    const thawRenewer = freezeRenewer(node)
    await sleep(250)
    const thawDaemons = freeze(daemonsOf(node))
    return async () => {
      thawRenewer()
      await sleep(300)
      thawDaemons()
    }
  },
}

async function untilRemoved(node: TestNode): Promise<void> {
  for (const address of Object.values(service))
    await until(`the end of ${address}`, patienceMs, async () => !(await hasAddress(node, address)))
}

const lastAnswerMs = (seen: readonly Round[], { name }: TestNode, otherwiseMs: number): number =>
  seen.findLast(round => holdersIn(round).includes(name))?.atMs ?? otherwiseMs

/** The rules of the node, without what changes by itself. */
const tablesOf = (node: TestNode): Promise<string> =>
  nft(node, 'list', 'tables').then(text => text.split('\n').sort().join())

describe('the exact lease', { ...needs('nftables'), timeout: isLong ? 3_600_000 : 180_000 }, () => {
  useWatchedNodes()

  test('the address never answers from two hosts when the daemons are killed or frozen, and a foreign table is untouched', async () => {
    const foreign = (): Promise<string[]> =>
      Promise.all([alpha, beta].map(node => nft(node, '--handle', 'list table inet filter')))
    for (const node of [alpha, beta]) await nft(node, firewall)
    const before = await foreign()
    const beganMs = nowMs()
    startPair(files)
    const figures = new Map(
      Object.keys(faults).map(name => [name, { movedMs: [] as number[], silentMs: [] as number[] }]),
    )
    for (let round = 0; round < rounds({ short: 1, long: 50 }); round++)
      for (const [at, [name, fault]] of Object.entries(faults).entries()) {
        const from = await untilSettled()
        await holders.untilOnly(from.name)
        await sleep((round * 37) % 200) // another moment between two heartbeats and renewals
        const faultMs = nowMs()
        const repair = await fault(from)
        await separate((round + at) % 2 === 0)
        await holders.untilOnly(otherThan(from).name)
        const seen = await holders.since(faultMs)
        const movedAtMs = seen.find(one => holdersIn(one).includes(otherThan(from).name))!.atMs
        figures.get(name)!.movedMs.push(Math.round(movedAtMs - faultMs))
        figures.get(name)!.silentMs.push(Math.round(movedAtMs - lastAnswerMs(seen, from, faultMs)))
        await separate(false)
        await repair()
        await holders.untilOnly((await untilSettled()).name)
        expect(withTwoHolders(await holders.since(faultMs)), `${name}, round ${round + 1}, at ${faultMs}`).toEqual([])
      }
    const all = await holders.since(beganMs)
    expect(withTwoHolders(all)).toEqual([])
    expect(await foreign()).toEqual(before)
    for (const [name, { movedMs, silentMs }] of figures)
      report(
        `${name}, ${movedMs.length} times: moved after ${cell(spread(movedMs))} ms; no host answered for ${cell(spread(silentMs))} ms`,
      )
    report(`two holders in 0 of ${all.length} rounds of questions`)
  })

  test('nor when they are killed during a reload or a planned restart', async () => {
    startPair(files)
    for (let round = 0; round < rounds({ short: 3, long: 30 }); round++) {
      const from = await untilSettled()
      const beganMs = await holders.untilOnly(from.name)
      if (round % 3 === 0) signal(pidOf(from, 'tandemd')!, 'SIGHUP')
      else if (round % 3 === 2) await restartBeat(from)
      else {
        signal(pidOf(from, 'tandemd')!, 'SIGUSR2')
        await ended(from.daemon!)
        startDaemon(testbed, from)
        await until('the next manager', patienceMs, () => pidOf(from, 'tandemd') !== undefined)
      }
      await sleep((round * 370) % 2_500)
      await killAll(from, { withRenewer: round % 2 === 0 })
      await separate(true)
      await holders.untilOnly(otherThan(from).name, ways, 2 * patienceMs) // a restart announces 15 s
      expect(withTwoHolders(await holders.since(beganMs)), `round ${round + 1}`).toEqual([])
      await separate(false)
      startDaemon(testbed, from)
    }
  })

  test('nor when tandem-beat has prolonged the lease for its restart, and no other one follows', async () => {
    startPair(files)
    const from = await untilSettled()
    const beganMs = await holders.untilOnly(from.name)
    const beat = pidOf(from, 'beat')!
    freezeManager(from)
    signal(beat, 'SIGTERM')
    await until('the end of tandem-beat', patienceMs, () => pidOf(from, 'beat') === undefined)
    await killAll(from, { withRenewer: true })
    await separate(true)
    await sleep(2_000)
    await expectAllAnswers(from, beganMs)
    await holders.untilOnly(otherThan(from).name, ways, 2 * patienceMs)
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })

  test('the lease is back after a reload of the firewall', async () => {
    startPair(files)
    const from = await untilSettled()
    const tables = await tablesOf(from)
    await nft(from, 'flush ruleset')
    await until('the tables of Tandem', patienceMs, async () => (await tablesOf(from)) === tables)
    await holders.untilOnly(from.name)
    const faultMs = nowMs()
    await killAll(from, { withRenewer: true })
    await separate(true)
    await holders.untilOnly(otherThan(from).name)
    expect(withTwoHolders(await holders.since(faultMs))).toEqual([])
  })

  describe.each([1, 4] as const)('at deadtime %i', deadtime => {
    const start = async (haCf = haCfAt(deadtime)): Promise<number> => {
      startPair({ ...files, haCf })
      expect(await untilSettled()).toBe(alpha)
      return holders.untilOnly('alpha')
    }

    test('a manager that stays frozen keeps the address for 10 s, then loses it to the peer, never with two holders', async () => {
      const beganMs = await start()
      const thaw = freezeManager(alpha)
      const frozenMs = nowMs()
      await holders.untilOnly('beta', ways, graceMs + patienceMs)
      const early = (await holders.since(beganMs)).filter(({ atMs }) => atMs < frozenMs + 10_000)
      expect(unanswered(early, 'alpha'), silences(early, 'alpha').join(', ')).toBe(0)
      await untilRemoved(alpha)
      thaw()
      expect(await untilSettled()).toBe(beta)
      expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
    })

    test('a cut while the manager is away never gives two holders, also after a flush of the firewall', async () => {
      const beganMs = await start()
      for (const isFlushed of [false, true]) {
        const from = await untilSettled()
        const onlyMs = await holders.untilOnly(from.name)
        const thaw = freezeManager(from)
        if (isFlushed) await nft(from, 'flush ruleset')
        await sleep(1_500)
        await expectAllAnswers(from, onlyMs)
        await separate(true)
        await holders.untilOnly(otherThan(from).name)
        await separate(false)
        thaw()
        expect(await untilSettled()).toBe(otherThan(from))
        expect(withTwoHolders(await holders.since(beganMs)), `flushed: ${isFlushed}`).toEqual([])
      }
    })

    test('a flush of the firewall after the gate has closed brings no address back', async () => {
      const beganMs = await start()
      await killAll(alpha)
      await separate(true)
      await holders.untilOnly('beta')
      await nft(alpha, 'flush ruleset')
      await outlast(beta, 1_000)
      expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
    })

    test('if tandem-lease hangs after the manager and the rules are flushed, the peer waits for the end of the lifetime', async () => {
      const beganMs = await start(
        haCfAt(deadtime)
          .replace(/^split_policy .*/m, '')
          .concat('\nsplit_policy take\n'),
      )
      freezeManager(alpha)
      await sleep(10_000)
      freezeRenewer(alpha)
      await nft(alpha, 'flush ruleset')
      await holders.untilOnly('beta', ways, graceMs + patienceMs)
      expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
    })

    test('without peer and manager, the address answers while the ping node does, and less than a deadtime longer', async () => {
      const beganMs = await start(haCfAt(deadtime).replace(/^ping .*/m, `ping ${await testbed.gateway()}`))
      await shutDown(beta, alpha)
      freezeManager(alpha)
      await sleep(1_000 * deadtime + 500)
      await expectAllAnswers(alpha, beganMs)
      await testbed.cut('alpha', 'eth1')
      const cutMs = nowMs()
      await untilRemoved(alpha)
      expect(lastAnswerMs(await holders.since(cutMs), alpha, cutMs) - cutMs).toBeLessThan(1_000 * deadtime)
    })
  })

  test('with the rules flushed and both daemons dead, tandem-lease removes the address before the peer takes it', async () => {
    startPair(files)
    const from = await untilSettled()
    const beganMs = await holders.untilOnly(from.name)
    freeze(daemonsOf(from))
    await nft(from, 'flush ruleset')
    await killAll(from)
    await separate(true)
    await holders.untilOnly(otherThan(from).name)
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })

  test('with the rules flushed and all processes dead, the lifetime in the kernel ends the address within 15 s', async () => {
    startPair(files)
    const [goneMs, twiceMs]: [number[], number[]] = [[], []]
    for (let round = 0; round < rounds({ short: 1, long: 20 }); round++) {
      const from = await untilSettled()
      await holders.untilOnly(from.name)
      await sleep((round * 137) % 1_000)
      freeze(daemonsOf(from))
      freezeRenewer(from)
      const faultMs = nowMs()
      await nft(from, 'flush ruleset')
      const addresses: { local: string; valid_life_time: number }[] = JSON.parse(await ip(from, '-j addr show eth0'))[0]
        .addr_info
      const lifetimes = addresses.flatMap(one =>
        Object.values(service).includes(one.local) ? one.valid_life_time : [],
      )
      expect(Math.max(...lifetimes)).toBeLessThanOrEqual(12)
      await killAll(from, { withRenewer: true })
      await separate(true)
      await untilRemoved(from)
      await holders.untilOnly(otherThan(from).name)
      const seen = await holders.since(faultMs)
      const twice = withTwoHolders(seen)
      goneMs.push(Math.round(lastAnswerMs(seen, from, faultMs) - faultMs))
      twiceMs.push(Math.round((twice.at(-1)?.atMs ?? 0) - (twice[0]?.atMs ?? 0)))
      await separate(false)
      startDaemon(testbed, from)
    }
    expect(Math.max(...goneMs)).toBeLessThan(15_000)
    report(
      `rules flushed, ${goneMs.length} times: gone after ${cell(spread(goneMs))} ms; two holders for ${cell(spread(twiceMs))} ms`,
    )
  })

  test('without nftables there is no lease at these times, and the observer sees two holders in each of its ways', async () => {
    for (const { host } of [alpha, beta]) await runIn(host, ['mount', '--bind', '/bin/false', '/usr/sbin/nft'])
    startPair(files)
    const from = await untilSettled()
    await holders.untilOnly(from.name)
    const faultMs = nowMs()
    await killAll(from)
    await separate(true)
    await until('two holders', patienceMs, async () => {
      const twice = withTwoHolders(await holders.since(faultMs))
      return [alpha, beta].every(({ name }) => ways.every(way => answersOf(twice, name, way) > 0))
    })
  })
})
