/** At `deadtime 1`, the ping node may be an ordinary router: slow, limited to one echo a second, or losing packets. */
import { describe, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { holdersIn, service, silences, withTwoHolders } from '../hosts/holders.ts'
import { inNetwork } from '../hosts/place.ts'
import { type Manner, openRouter, type Router } from '../hosts/router.ts'
import { nowMs, run } from '../hosts/shell.ts'
import { cell, spread } from '../hosts/stats.ts'
import { needs } from '../needs.ts'
import { seeded } from '../seed.ts'
import { isLong, rounds } from '../size.ts'
import {
  group,
  logFromNow,
  outlast,
  powerLoss,
  sleep,
  startDaemon,
  switchOn,
  type TestNode,
  type,
  untilStatus,
} from './nodeTestbed.ts'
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
import { alpha, beta, testbed } from './useNodes.ts'

const random = seeded('the moment of a crash')
const near = { ipv4: '10.77.0.253', ipv6: 'fd77::fd' }
/** It has passed a router, by its hop limit. */
const far = '192.0.2.1'

async function start(ping: string, manner: Manner, onFinished: (end: () => Promise<void>) => void): Promise<Router> {
  const router = await openRouter(testbed.lan, 'br0', [`${near.ipv4}/24`, `${near.ipv6}/64`], far)
  onFinished(router.close)
  await router.behave(manner)
  for (const { host } of [alpha, beta]) await run(inNetwork(host.place, ['ip', 'route', 'add', far, 'via', near.ipv4]))
  const haCf = recipeFile('ha.cf').replace(/^ping .*/m, `ping ${ping}`)
  startPair({ haCf, haresources: `alpha name=lb ${bothAddresses}\n` })
  return router
}

/** Cuts the power of the active node, and returns the time from its last answer to the first one of the other node. */
async function crash(active: TestNode): Promise<number> {
  await sleep(1_000 * random())
  const [servedMs] = await Promise.all([holders.untilOnly(otherThan(active).name), powerLoss(testbed, active)])
  const last = (await holders.since(0)).findLast(round => holdersIn(round).includes(active.name))!
  return servedMs - last.atMs
}

const isPromised = (status: Status): boolean => group(status, 'lb').takeover?.promised === true

describe('a ping node', needs('root', 'nftables'), () => {
  useWatchedNodes()

  const cases: readonly (readonly [string, string, Manner, boolean])[] = [
    ['answers one echo a second', near.ipv4, 'limited', true],
    ['loses 10 % of all packets', near.ipv4, 'lossy', true],
    ['answers one echo a second for all nodes together', near.ipv4, 'shared limit', false],
    ['needs 0.3 s for an answer', near.ipv4, 'slow', false],
    ['answers one echo a second over IPv6', near.ipv6, 'limited', false],
    ['loses 10 % of all packets over IPv6', near.ipv6, 'lossy', false],
  ]
  for (const [what, address, manner, isMain] of cases)
    test(`that ${what}: each take-over within 2 s, and the survivor keeps the address`, { timeout: 1_800_000 }, async ({
      onTestFinished,
    }) => {
      const router = await start(address, manner, onTestFinished)
      const tookMs: number[] = []
      let active = await untilSettled()
      for (let left = rounds({ short: isMain ? 2 : 1, long: isMain ? 30 : 5 }); left > 0; left--) {
        await outlast([alpha, beta], 2_500, now => expect([now.problems, isPromised(now)]).toEqual([[], true]))
        tookMs.push(await crash(active))
        active = otherThan(active)
        if (left === 1) break
        await switchOn(testbed)
        startDaemon(testbed, otherThan(active))
        expect(await untilSettled()).toBe(active)
      }
      const [aloneMs, logged, asked] = [nowMs(), logFromNow(active), await router.asked()]
      await outlast(active, isLong ? (isMain ? 300_000 : 60_000) : 6_000)
      const perSecond = ((await router.asked()) - asked) / ((nowMs() - aloneMs) / 1_000)
      const alone = await holders.since(aloneMs)
      if (isLong)
        report(
          `${what}: take-over after ${cell(spread(tookMs.map(Math.round)))} ms; alone, ${perSecond.toFixed(1)} probes a second`,
        )
      expect(Math.max(...tookMs)).toBeLessThan(2_000)
      expect(silences(alone.slice(0, -2), active.name)).toEqual([])
      expect(logged()).not.toMatch(/isolated/)
      expect(perSecond).toBeLessThan(31)
      expect(withTwoHolders(await holders.since(0))).toEqual([])
    })

  test('that is limited does not end the address of a survivor in a reload', async ({ onTestFinished }) => {
    await start(near.ipv4, 'limited', onTestFinished)
    const active = await untilSettled()
    await outlast([alpha, beta], 2_500)
    const fromMs = nowMs()
    await powerLoss(testbed, otherThan(active))
    await outlast(active, 2_000)
    for (let i = 0; i < 3; i++) {
      expect((await type(active, 'reload')).code).toBe(0)
      await outlast(active, 1_300)
    }
    expect(silences((await holders.since(fromMs)).slice(0, -2), active.name)).toEqual([])
  })

  test.for(['good', 'limited'] as const)(
    'that is %s keeps no node going whose cable is cut, or whose firewall passes only ARP',
    async (manner, { onTestFinished }) => {
      await start(near.ipv4, manner, onTestFinished)
      const active = await untilSettled()
      const other = otherThan(active)
      await outlast([alpha, beta], 2_500)
      const logged = logFromNow(active)
      await testbed.cut(active.name)
      await holders.untilOnly(other.name)
      expect(logged()).toMatch(/isolated/)
      expect(await run(inNetwork(active.host.place, ['ip', 'addr']))).not.toContain(`${service.ipv4}/`)
      await testbed.heal(active.name)
      expect(await untilSettled()).toBe(other)
      await outlast([alpha, beta], 2_500)

      const fromMs = nowMs()
      const drop = (hook: string): string =>
        `chain ${hook} { type filter hook ${hook} priority 0; meta iif != lo meta oif != lo drop; }`
      await nft(
        other,
        `table inet wall { ${drop('input').replace(' meta oif != lo', '')}; ${drop('output').replace(' meta iif != lo', '')}; }`,
      )
      const tookMs = (await holders.untilOnly(active.name)) - fromMs
      expect(tookMs).toBeLessThan(manner === 'good' ? 4_000 : 9_000)
      expect(withTwoHolders(await holders.since(fromMs)).map(holdersIn)).toEqual([])
    },
  )

  test('that is limited and behind a router: both nodes promise nothing, and timing names times that do', async ({
    onTestFinished,
  }) => {
    const router = await start(far, 'limited', onTestFinished)
    const isWarned = (now: Status): boolean =>
      !isPromised(now) && now.problems.some(({ text }) => /ping node 192\.0\.2\.1 have gaps of 1(\.\d)? s/.test(text))
    for (const node of [alpha, beta]) await untilStatus(node, 'the warning', isWarned)
    await outlast([alpha, beta], 1_000)
    await outlast([alpha, beta], 5_000, now => expect(isWarned(now)).toBe(true))
    const { code, out } = await type(beta, 'timing', '--json')
    expect(code).toBe(6)
    expect(JSON.parse(out).advice.warntimeS).toBeGreaterThanOrEqual(1.5)
    await router.behave('good')
    await untilSettled()
  })
})
