/** Two nodes that live and do not hear each other: one that cannot serve lets the other one do it, and never both. */
import { describe, expect, test } from 'vitest'
import { holdersIn, service, withTwoHolders } from '../hosts/holders.ts'
import { inNetwork } from '../hosts/place.ts'
import { nowMs, run, signal, wake } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { seeded } from '../seed.ts'
import { isLong, rounds } from '../size.ts'
import {
  hasAddress,
  log,
  patienceMs,
  pidOf,
  port,
  powerLoss,
  serves,
  sleep,
  type TestNode,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import {
  bothAddresses,
  holders,
  nft,
  recipeFile,
  report,
  startPair,
  untilSettled,
  useWatchedNodes,
} from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

const outside = '10.78.0.100'
const noHeartbeats = `table inet wall { chain in { type filter hook input priority 0; udp dport 694 drop; }; }`

const cable = (node: TestNode, state: 'up' | 'down'): Promise<string> =>
  run(inNetwork(testbed.lan, ['ip', 'link', 'set', port(node.name, 'eth0'), state]))

/** A router whose only heartbeat link is on the inside, and whose only ping node is on the outside. */
async function startRouter(more = ''): Promise<void> {
  const haCf = recipeFile('ha.cf').replace(/^ping .*/m, `ping ${await testbed.gateway()}`)
  startPair({ haCf, haresources: `alpha name=lb ${service.ipv4}/24/eth0 ${outside}/24/eth1 ${more}\n` })
  expect(await untilSettled()).toBe(alpha)
}

const untilOutside = (node: TestNode, is: boolean): Promise<unknown> =>
  until(`${outside} on ${node.name}: ${is}`, 2 * patienceMs, async () => (await hasAddress(node, outside)) === is)

describe('nodes that do not hear each other', { ...needs('nftables'), timeout: isLong ? 3_600_000 : 180_000 }, () => {
  useWatchedNodes()

  test.for(['', 'svc::web'])('a router that loses its inside cable gives up its group (%s)', async more => {
    await startRouter(more)
    const faultMs = nowMs()
    await cable(alpha, 'down')
    await holders.untilOnly('beta', ['IPv4', 'ARP'])
    await untilOutside(beta, true)
    expect(await hasAddress(alpha, outside)).toBe(false)
    expect(serves(alpha, 'web')).toBe(false)
    await cable(alpha, 'up')
    expect(await untilSettled()).toBe(beta)
    expect(withTwoHolders(await holders.since(faultMs))).toEqual([])
  })

  test('it serves its other network again if the silent node was dead', async () => {
    await startRouter()
    await Promise.all([cable(alpha, 'down'), powerLoss(testbed, beta)])
    await untilOutside(alpha, false)
    await untilStatus(alpha, 'the reason', ({ groups }) => /leaves the group to beta/.test(groups[0]!.why ?? ''))
    await untilOutside(alpha, true)
  })

  test('without heartbeats, no pause of tandemd puts the address on both', async () => {
    startPair({ haCf: recipeFile('ha.cf'), haresources: `alpha name=lb ${bothAddresses}\n` })
    await untilSettled()
    for (const node of [alpha, beta]) await nft(node, noHeartbeats)
    for (const node of [alpha, beta])
      await untilStatus(node, 'silence', ({ nodes }) => nodes.some(one => one.state === 'dead'))
    const beganMs = nowMs()
    const random = seeded('pauses')
    const holderNow = async (): Promise<string | undefined> => holdersIn((await holders.since(nowMs())).at(-1)!)[0]
    const pauses = rounds({ short: 8, long: 200 })
    for (let round = 0; round < pauses; round++) {
      await until('a host answers', 2 * patienceMs, async () => (await holderNow()) !== undefined)
      await sleep(1_500 + 1_000 * random())
      const isHolder = (node: TestNode, holder?: string): boolean => (node.name === holder) === (round % 4 !== 3)
      const holder = await holderNow()
      const pid = pidOf(isHolder(alpha, holder) ? alpha : beta, 'tandemd')!
      signal(pid, 'SIGSTOP')
      // Most pauses end about when the other node makes up its mind.
      await sleep(round % 2 === 0 ? 900 + 600 * random() : 500 + 2_500 * random())
      wake(pid)
      await sleep(2_500)
    }
    await until('a host answers', 2 * patienceMs, async () => (await holderNow()) !== undefined)
    const seen = await holders.since(beganMs)
    const around = (node: TestNode): string => log(node).replace(/.*(debug|may be alive).*\n/g, '')
    if (withTwoHolders(seen).length > 0) console.error(around(alpha), around(beta))
    expect(withTwoHolders(seen).length).toBe(0)
    expect(log(alpha) + log(beta)).not.toContain('Both ')
    report(`${pauses} pauses: two holders in 0 of ${seen.length} rounds of questions`)
  })
})
