/** A node of the latest release beside one of the present code. */
import { describe, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { needs } from '../needs.ts'
import { pair, runsOnlyOn } from '../released/pair.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { limitMs, order } from '../released/scenario.ts'
import {
  configure,
  type NodeTestbed,
  powerLoss,
  runs,
  startDaemon,
  switchOn,
  type TestNode,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

describe('with the latest release', needs(history(latestRelease)), () => {
  test.each(['alpha', 'beta'])(
    'on %s alone, the pair moves its group both ways, and fails over both ways',
    async oldName => {
      const programs = (node: TestNode): NodeTestbed =>
        node.name === oldName ? withRelease(testbed, latestRelease) : testbed
      for (const node of [alpha, beta]) configure(node, pair)
      for (const node of [alpha, beta]) startDaemon(programs(node), node)
      await runsOnlyOn(alpha, beta)
      const ways = [[alpha, beta] as const, [beta, alpha] as const]
      for (const [from, to] of ways) {
        order(programs(from), from, `move web --to ${to.name}`)
        await runsOnlyOn(to, from)
      }
      for (const [from, to] of ways) {
        await powerLoss(testbed, from)
        await untilStatus(to, 'the take-over', runs('web', to.name), limitMs)
        await switchOn(testbed)
        startDaemon(programs(from), from)
        await runsOnlyOn(to, from)
      }
    },
    180_000,
  )

  test('a short maintenance on the release shortens no other, and a downgrade ends none', async () => {
    const old = withRelease(testbed, latestRelease)
    for (const node of [alpha, beta])
      configure(node, { ...pair, haresources: `${pair.haresources}alpha name=db svc::db\n` })
    startDaemon(testbed, alpha)
    startDaemon(old, beta)
    await runsOnlyOn(alpha, beta)
    const lastsLong = (groups: string) => (seen: Status) => {
      const { maintenance, unconfirmed } = seen.suspended ?? {}
      return (
        maintenance?.groups.toSorted().join() === groups && maintenance.remainingS > 6_600 && unconfirmed?.length === 0
      )
    }
    order(testbed, alpha, 'maintenance on db --for 2h')
    order(old, beta, 'maintenance on web --for 20s')
    for (const groups of ['db,web', 'db'])
      for (const node of [alpha, beta]) await untilStatus(node, `${groups} in maintenance`, lastsLong(groups), limitMs)
    order(testbed, alpha, 'maintenance on web --for 10m')
    await powerLoss(testbed, alpha)
    await switchOn(testbed)
    startDaemon(old, alpha)
    await untilStatus(alpha, 'both in maintenance', lastsLong('db,web'), limitMs)
  }, 180_000)
})
