/** A released node beside a new one: at `deadtime 1`. */
import { describe, expect, test } from 'vitest'
import { silences, unanswered, withTwoHolders } from '../hosts/holders.ts'
import { nowMs, signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { order } from '../released/scenario.ts'
import {
  calls,
  ended,
  type NodeTestbed,
  outlast,
  patienceMs,
  pidOf,
  powerLoss,
  restartBeat,
  startDaemon,
  switchOn,
  type TestNode,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import {
  bothAddresses,
  holders,
  nft,
  otherThan,
  recipeFile,
  startPair,
  untilSettled,
  useWatchedNodes,
} from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

async function upgradeInPlace(node: TestNode, programs: NodeTestbed = testbed): Promise<void> {
  signal(pidOf(node, 'tandemd')!, 'SIGUSR2')
  await ended(node.daemon!)
  startDaemon(programs, node)
  await untilStatus(node, 'the new manager', () => true)
  await restartBeat(node)
}

describe('with a release', needs('nftables', history(latestRelease)), () => {
  useWatchedNodes()

  test('beside it at deadtime 1, the addresses move and fail over both ways', async () => {
    const programs = (node: TestNode): NodeTestbed => (node === beta ? withRelease(testbed, latestRelease) : testbed)
    const beganMs = nowMs()
    startPair({ haCf: recipeFile('ha.cf'), haresources: `alpha name=lb ${bothAddresses}\n` }, programs)
    for (const _ of [alpha, beta]) {
      const from = await untilSettled()
      order(programs(from), from, `move lb --to ${otherThan(from).name}`)
      await holders.untilOnly(otherThan(from).name)
    }
    for (const _ of [alpha, beta]) {
      const from = await untilSettled()
      await powerLoss(testbed, from)
      await holders.untilOnly(otherThan(from).name)
      await switchOn(testbed)
      startDaemon(programs(from), from)
    }
    await holders.untilOnly((await untilSettled()).name)
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })

  test('at deadtime 1 with the exact lease, an upgrade in place loses no request, nor does the way back', async () => {
    const files = { haCf: recipeFile('ha.cf'), haresources: `alpha name=lb ${bothAddresses} svc::web\n` }
    startPair(files, () => withRelease(testbed, latestRelease))
    expect(await untilSettled()).toBe(alpha)
    const beganMs = await holders.untilOnly('alpha')
    for (const node of [beta, alpha]) {
      await untilStatus(node, 'the exact lease of the release', ({ lease }) => lease?.kind === 'exact')
      await upgradeInPlace(node)
      expect(await untilSettled()).toBe(alpha)
      await untilStatus(node, 'the exact lease', ({ lease }) => lease?.kind === 'exact')
    }
    for (const programs of [withRelease(testbed, latestRelease), testbed]) {
      await upgradeInPlace(alpha, programs)
      await until('the tables', patienceMs, async () => (await nft(alpha, 'list tables')).includes('tandem'))
      expect(await untilSettled()).toBe(alpha)
    }
    const seen = await holders.since(beganMs)
    expect(unanswered(seen, 'alpha'), silences(seen, 'alpha').join(', ')).toBe(0)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
    order(testbed, beta, 'takeover')
    await holders.untilOnly('beta')
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })

  test.each(['newer', 'older'])(
    'a manager that is %s than a killed one continues the lease in its tables',
    async is => {
      const [first, second] =
        is === 'newer' ? [withRelease(testbed, latestRelease), testbed] : [testbed, withRelease(testbed, latestRelease)]
      const haCf = 'keepalive 2\ndeadtime 10\nbcast eth0\nping 10.77.0.254\nauto_failback off\nnode alpha beta\n'
      startPair({ haCf, haresources: `alpha name=lb ${bothAddresses}\n` }, () => first)
      expect(await untilSettled()).toBe(alpha)
      const beganMs = await holders.untilOnly('alpha')
      signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
      await ended(alpha.daemon!)
      startDaemon(second, alpha)
      expect(await untilSettled()).toBe(alpha)
      await outlast(alpha, 10_000)
      const seen = await holders.since(beganMs)
      expect(unanswered(seen, 'alpha'), silences(seen, 'alpha').join(', ')).toBe(0)
    },
  )
})
