/** The recipe haproxy-pair with the real HAProxy. test/recipes/haproxy.test.ts types its README on hosts with systemd. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { holdersIn, withTwoHolders } from '../hosts/holders.ts'
import { nowMs, signal, wake } from '../hosts/shell.ts'
import { cell, spread } from '../hosts/stats.ts'
import { servingProxy, startWebServers } from '../hosts/web.ts'
import { needs } from '../needs.ts'
import { order } from '../released/scenario.ts'
import { isLong, rounds } from '../size.ts'
import { ip, outlast, patienceMs, sleep, status, type TestNode, until } from './nodeTestbed.ts'
import { proxyFiles, proxyPids, startProxy } from './proxies.ts'
import { holders, otherThan, report, startPair, untilSettled, useWatchedNodes } from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

/** Each fault returns its repair. */
const faults = {
  frozen(node: TestNode) {
    const pids = proxyPids(node)
    for (const pid of pids) signal(pid, 'SIGSTOP')
    return () => pids.forEach(wake)
  },
  killed(node: TestNode) {
    for (const pid of proxyPids(node)) signal(pid, 'SIGKILL')
    return () => startProxy(node)
  },
}

async function untilServedBy(node: TestNode): Promise<void> {
  await holders.untilOnly(node.name, ['IPv4', 'ARP'])
  await expect.poll(() => servingProxy(testbed.lan)).toBe(node.host.address)
}

const untilCalledSick = (sick: TestNode, by: TestNode): Promise<void> =>
  until(
    `${by.name} says that ${sick.name} is sick`,
    patienceMs,
    async () => new RegExp(`${sick.name}[^"]* sick`).test(JSON.stringify((await status(by))?.problems)),
    200,
  )

describe('the recipe haproxy-pair', { ...needs('haproxy', 'nftables'), timeout: isLong ? 3_600_000 : 180_000 }, () => {
  useWatchedNodes()
  let endWebServers: () => Promise<void>
  let active: TestNode
  beforeEach(async () => {
    endWebServers = await startWebServers(testbed.lan)
    for (const node of [alpha, beta]) await startProxy(node)
    startPair(proxyFiles)
    active = await untilSettled()
    await untilServedBy(active)
  })
  afterEach(() => endWebServers?.())

  test('the address leaves a HAProxy that is frozen or killed, on one node and then on the other, without an order', async () => {
    const beganMs = nowMs()
    const movedMs = { frozen: [] as number[], killed: [] as number[] }
    for (let round = 0; round < rounds({ short: 1, long: 25 }); round++)
      for (const name of ['frozen', 'frozen', 'killed', 'killed'] as const) {
        const [from, to] = [active, otherThan(active)]
        await sleep((round * 137) % 500) // another moment between two checks
        const faultMs = nowMs()
        const repair = faults[name](from)
        await untilServedBy(to)
        const first = (await holders.since(faultMs)).find(one => holdersIn(one).includes(to.name))!
        movedMs[name].push(Math.round(first.atMs - faultMs))
        await repair()
        active = await untilSettled()
      }
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
    for (const [name, times] of Object.entries(movedMs))
      report(`HAProxy ${name}, ${times.length} times: the other node answers after ${cell(spread(times))} ms`)
  })

  test('a sick waiting node gets no address; if both are sick it stays, and goes to the first that is healthy again', async () => {
    const waiting = otherThan(active)
    const repairWaiting = faults.killed(waiting)
    await untilCalledSick(waiting, active)
    const beganMs = await holders.untilOnly(active.name, ['IPv4', 'ARP'])
    expect(() => order(testbed, active, `move lb --to ${waiting.name}`)).toThrow('which is sick')
    faults.frozen(active)
    await untilCalledSick(active, waiting)
    await outlast([active, waiting], 3_000)
    const seen = await holders.since(beganMs)
    expect(seen.filter(round => holdersIn(round).includes(waiting.name))).toEqual([])
    await holders.untilOnly(active.name, ['IPv4', 'ARP'])
    await repairWaiting()
    await untilServedBy(waiting)
  })

  test('the address leaves a node that loses its cable, and a HAProxy that reaches no web server', async () => {
    const beganMs = nowMs()
    await testbed.cut(active.name)
    await untilServedBy(otherThan(active))
    await testbed.heal(active.name)
    active = await untilSettled()
    for (const last of [11, 12]) await ip(active, `route add unreachable 10.77.0.${last}`)
    await untilServedBy(otherThan(active))
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })
})
