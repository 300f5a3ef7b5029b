/** At `deadtime 1` an address never answers from two hosts, whatever happens to the daemons of a host that lives on. */
import { describe, expect, test } from 'vitest'
import { answersOf, holdersIn, type Round, service, ways, withTwoHolders } from '../hosts/holders.ts'
import { processesOf } from '../hosts/host.ts'
import { inNetwork } from '../hosts/place.ts'
import { nowMs, run, signal, wake } from '../hosts/shell.ts'
import { cell, spread } from '../hosts/stats.ts'
import { needs } from '../needs.ts'
import { isLong, rounds } from '../size.ts'
import {
  ended,
  hasAddress,
  ip,
  killAll,
  patienceMs,
  pidOf,
  port,
  runIn,
  sleep,
  startDaemon,
  type TestNode,
  until,
} from './nodeLab.ts'
import {
  bothAddresses,
  holders,
  nft,
  otherThan,
  recipeFile,
  report,
  startPair,
  untilSettled,
  useWatchedNodes,
} from './shortTimes.ts'
import { alpha, beta, lab } from './useNodes.ts'

const files = { haCf: recipeFile('ha.cf'), haresources: `alpha name=lb ${bothAddresses}\n` }
const firewall = `table inet filter {
  set guests { type ipv4_addr; elements = { 192.0.2.1 }; }
  chain input { type filter hook input priority filter; ip saddr @guests drop; ct state established accept; }
}`

const daemonsOf = (node: TestNode): number[] => [pidOf(node, 'tandemd')!, pidOf(node, 'beat')!]

function renewerOf(node: TestNode): number[] {
  const pids = processesOf(node.host).flatMap(({ pid, command }) => (command === 'tandem-lease' ? pid : []))
  expect(pids, `tandem-lease on ${node.name}`).not.toEqual([])
  return pids
}

function freeze(pids: readonly number[]): () => void {
  for (const pid of pids) signal(pid, 'SIGSTOP')
  return () => pids.forEach(wake)
}

/** Each fault returns its repair. */
const faults: Record<string, (node: TestNode) => Promise<() => unknown>> = {
  async 'both daemons are killed'(node) {
    await killAll(node)
    return () => startDaemon(lab, node)
  },
  'both daemons are frozen': async node => freeze(daemonsOf(node)),
  // tandem-lease stops first and goes on first, so that it finds renewals in its pipe that are out of date.
  async 'tandem-lease and both daemons are frozen'(node) {
    const thawRenewer = freeze(renewerOf(node))
    await sleep(250)
    const thawDaemons = freeze(daemonsOf(node))
    return async () => {
      thawRenewer()
      await sleep(300)
      thawDaemons()
    }
  },
}

/**
 * Drops everything between the nodes, or ends that; both still reach the switch. A node takes no address for which it gets an answer
 * to ARP, so only then is the lease all that protects.
 */
async function separate(is: boolean): Promise<void> {
  const lines = [alpha, beta].map(
    ({ name }) => `link set ${port(name, 'eth0')} type bridge_slave isolated ${is ? 'on' : 'off'}\n`,
  )
  await run(inNetwork(lab.lan, ['ip', '-batch', '-']), lines.join(''))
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

  // Only in the long form: each round waits for the longer deadtime that a node announces for such a change.
  test('nor when they are killed during a reload or a planned restart', needs('long form'), async () => {
    startPair(files)
    for (let round = 0; round < rounds({ short: 1, long: 20 }); round++) {
      const from = await untilSettled()
      const beganMs = await holders.untilOnly(from.name)
      if (round % 2 === 0) signal(pidOf(from, 'tandemd')!, 'SIGHUP')
      else {
        signal(pidOf(from, 'tandemd')!, 'SIGUSR2')
        await ended(from.daemon!)
        startDaemon(lab, from)
        await until('the next manager', patienceMs, () => pidOf(from, 'tandemd') !== undefined)
      }
      await sleep((round * 370) % 2_500)
      await killAll(from)
      await separate(true)
      await holders.untilOnly(otherThan(from).name)
      expect(withTwoHolders(await holders.since(beganMs)), `round ${round + 1}`).toEqual([])
      await separate(false)
      startDaemon(lab, from)
    }
  })

  test('the lease is back after a reload of the firewall', async () => {
    startPair(files)
    const from = await untilSettled()
    const tables = await tablesOf(from)
    await nft(from, 'flush ruleset')
    await until('the tables of Tandem', patienceMs, async () => (await tablesOf(from)) === tables)
    await holders.untilOnly(from.name)
    const faultMs = nowMs()
    await killAll(from)
    await separate(true)
    await holders.untilOnly(otherThan(from).name)
    expect(withTwoHolders(await holders.since(faultMs))).toEqual([])
  })

  test('with the rules flushed and no daemon to restore them, the address is gone when its lifetime in the kernel ends', async () => {
    startPair(files)
    const [goneMs, twiceMs]: [number[], number[]] = [[], []]
    for (let round = 0; round < rounds({ short: 1, long: 20 }); round++) {
      const from = await untilSettled()
      await holders.untilOnly(from.name)
      await sleep((round * 137) % 1_000)
      const faultMs = nowMs()
      freeze(daemonsOf(from))
      await nft(from, 'flush ruleset')
      const addresses: { local: string; valid_life_time: number }[] = JSON.parse(await ip(from, '-j addr show eth0'))[0]
        .addr_info
      const lifetimes = addresses.flatMap(one =>
        Object.values(service).includes(one.local) ? one.valid_life_time : [],
      )
      expect(Math.max(...lifetimes)).toBeLessThanOrEqual(2)
      await killAll(from)
      await separate(true)
      await holders.untilOnly(otherThan(from).name)
      for (const address of Object.values(service))
        await until(`the end of ${address}`, patienceMs, async () => !(await hasAddress(from, address)))
      const seen = await holders.since(faultMs)
      const twice = withTwoHolders(seen)
      goneMs.push(Math.round(lastAnswerMs(seen, from, faultMs) - faultMs))
      twiceMs.push(Math.round((twice.at(-1)?.atMs ?? 0) - (twice[0]?.atMs ?? 0)))
      await separate(false)
      startDaemon(lab, from)
    }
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
