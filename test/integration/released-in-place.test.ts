/** The upgrade of a running pair from the latest release, with the steps of docs/tasks/upgrade.md, and the mixed pair meanwhile. */
import { describe, expect, test } from 'vitest'
import { holdersIn, withTwoHolders } from '../hosts/holders.ts'
import { needs } from '../needs.ts'
import { pair, runsOnlyOn } from '../released/pair.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { order } from '../released/scenario.ts'
import {
  calls,
  configure,
  freezeManager,
  log,
  outlast,
  patienceMs,
  pidOf,
  restartBeat,
  restartManager,
  runIn,
  sleep,
  startDaemon,
  until,
} from './nodeTestbed.ts'
import {
  bothAddresses,
  expectAllAnswers,
  haCfAt,
  holders,
  otherThan,
  separate,
  startPair,
  untilSettled,
  useWatchedNodes,
} from './shortTimes.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

describe('from the latest release', needs(history(latestRelease)), () => {
  useNodes({ eachTest: 'clean hosts' })

  test('an upgrade in place, one process after the other, neither stops nor moves the group', async () => {
    const old = withRelease(testbed, latestRelease)
    for (const node of [alpha, beta]) configure(node, pair)
    for (const node of [alpha, beta]) startDaemon(old, node)
    await runsOnlyOn(alpha, beta)
    for (const node of [alpha, beta]) {
      // The package has replaced the command, but the old daemon still runs.
      for (const line of ['status', 'explain web', 'history']) expect(order(testbed, node, line)).toContain('web')
      order(testbed, node, `check --config-dir ${node.configDir} --node ${node.name}`)
      await restartManager(testbed, node)
      await runsOnlyOn(alpha, beta)
      await restartBeat(node)
      await runsOnlyOn(alpha, beta)
    }
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
    order(testbed, beta, 'takeover')
    await runsOnlyOn(beta, alpha)
  }, 180_000)
})

const release = 'b628d2e5'

describe.each([1, 4] as const)('with release 0.2.0 at deadtime %i', needs('nftables', history(release)), deadtime => {
  useWatchedNodes()
  const filesWith = (more: string) => ({
    haCf: haCfAt(deadtime),
    haresources: `alpha name=lb ${bothAddresses} ${more}\n`,
  })

  /** Returns since when alpha has the address. */
  async function startRelease(): Promise<number> {
    startPair(filesWith('svc::web'), () => withRelease(testbed, release))
    expect(await untilSettled()).toBe(alpha)
    return holders.untilOnly('alpha')
  }

  async function upgrade(): Promise<void> {
    for (const node of [beta, alpha]) {
      const old = pidOf(node, 'beat')
      await restartManager(testbed, node)
      await until('a new tandem-beat', patienceMs, () => (pidOf(node, 'beat') ?? old) !== old)
      expect(log(node)).toContain('the heartbeat process is of an earlier release')
      expect(await untilSettled()).toBe(alpha)
    }
  }

  async function reloadWith(programs: typeof testbed, haCf: string): Promise<void> {
    for (const node of [beta, alpha]) configure(node, { haCf })
    for (const node of [beta, alpha]) order(programs, node, 'reload')
    expect(await untilSettled()).toBe(alpha)
  }

  // With a lease by lifetime, the release may leave an address only a third of a second. So the changelog asks for this step.
  const needsLongerTimes = deadtime === 4
  const longerTimes = haCfAt(4).replace('deadtime 4', 'deadtime 10').replace('initdead 10', 'initdead 20')

  if (needsLongerTimes)
    test('an upgrade without a longer deadtime neither stops nor moves the group', async () => {
      const beganMs = await startRelease()
      await upgrade()
      await expectAllAnswers(alpha, await holders.untilOnly('alpha'))
      expect(new Set((await holders.since(beganMs)).flatMap(holdersIn))).toEqual(new Set(['alpha']))
      expect([calls(alpha).filter(call => call !== 'start web'), calls(beta)]).toEqual([[], []])
    })

  test('an upgrade in place loses no request, and the new manager replaces the old tandem-beat', async () => {
    const beganMs = await startRelease()
    if (needsLongerTimes) {
      await reloadWith(withRelease(testbed, release), longerTimes)
      // The release gives the longer lifetime only at its next renewal.
      const addresses = () => runIn(alpha.host, ['ip', '-o', '-4', 'address'])
      await until('the longer lifetime', patienceMs, async () => /valid_lft [5-9]sec/.test(await addresses()))
    }
    await upgrade()
    if (needsLongerTimes) await reloadWith(testbed, haCfAt(4))
    // Only the new processes together outlast this.
    await outlast([alpha, beta], 1_000)
    const thaw = freezeManager(alpha)
    await sleep(4_000)
    thaw()
    expect(await untilSettled()).toBe(alpha)
    await expectAllAnswers(alpha, beganMs)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
  })

  // The release waits 5 s for a manager. One cut comes before that, and the other one after it.
  const cutAfterMs = deadtime === 1 ? 3_000 : 7_000

  test('a manager of either version that is frozen for 20 s, and a cut meanwhile, never give two holders', async () => {
    startPair(filesWith(''), node => (node === beta ? withRelease(testbed, release) : testbed))
    expect(await untilSettled()).toBe(alpha)
    const beganMs = await holders.untilOnly('alpha')
    for (const node of [alpha, beta]) {
      const thaw = freezeManager(node)
      const frozen = sleep(20_000)
      await sleep(cutAfterMs)
      await separate(true)
      await holders.untilOnly(otherThan(node).name)
      await frozen
      await separate(false)
      thaw()
      expect(await untilSettled()).toBe(otherThan(node))
      expect(withTwoHolders(await holders.since(beganMs)), `${node.name} was frozen`).toEqual([])
    }
  })
})
