/** The upgrade of a running pair from the latest release, with the steps of docs/tasks/upgrade.md. */
import { describe, expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { pair, runsOnlyOn } from '../released/pair.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { order } from '../released/scenario.ts'
import { calls, configure, restartBeat, restartManager, startDaemon } from './nodeTestbed.ts'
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
