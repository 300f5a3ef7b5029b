import { describe, expect, test } from 'vitest'
import { lacksRelease, withRelease } from '../released/releases.ts'
import { files, limitMs, order, timing } from '../released/scenario.ts'
import {
  calls,
  configure,
  hasAddress,
  type NodeLab,
  powerLoss,
  restartBeat,
  restartManager,
  runs,
  serves,
  startDaemon,
  switchOn,
  type TestNode,
  untilStatus,
  well,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

describe.skipIf(lacksRelease('d90248b0'))('with the latest release', () => {
  const address = '10.77.0.100'
  const pair = {
    haCf: files.haCf.replace(timing, 'keepalive 300ms\nwarntime 3s\ndeadtime 8s\ninitdead 20s\n'),
    haresources: `alpha name=web ${address}/24/eth0 svc::web\n`,
  }
  async function runsOnlyOn(holder: TestNode, other: TestNode): Promise<void> {
    for (const node of [holder, other]) await untilStatus(node, 'all well', well, limitMs)
    expect([serves(holder, 'web'), await hasAddress(holder, address)]).toEqual([true, true])
    expect([serves(other, 'web'), await hasAddress(other, address)]).toEqual([false, false])
  }

  test.each(['alpha', 'beta'])(
    'on %s alone, the pair moves its group both ways, and fails over both ways',
    async oldName => {
      const programs = (node: TestNode): NodeLab => (node.name === oldName ? withRelease(lab, 'd90248b0') : lab)
      for (const node of [alpha, beta]) configure(node, pair)
      for (const node of [alpha, beta]) startDaemon(programs(node), node)
      await runsOnlyOn(alpha, beta)
      const ways = [[alpha, beta] as const, [beta, alpha] as const]
      for (const [from, to] of ways) {
        order(programs(from), from, `move web --to ${to.name}`)
        await runsOnlyOn(to, from)
      }
      for (const [from, to] of ways) {
        await powerLoss(lab, from)
        await untilStatus(to, 'the take-over', runs('web', to.name), limitMs)
        await switchOn(lab)
        startDaemon(programs(from), from)
        await runsOnlyOn(to, from)
      }
    },
    180_000,
  )

  test('an upgrade in place, one process after the other, neither stops nor moves the group', async () => {
    const old = withRelease(lab, 'd90248b0')
    for (const node of [alpha, beta]) configure(node, pair)
    for (const node of [alpha, beta]) startDaemon(old, node)
    await runsOnlyOn(alpha, beta)
    for (const node of [alpha, beta]) {
      // The package has replaced the command, but the old daemon still runs.
      for (const line of ['status', 'explain web', 'history']) expect(order(lab, node, line)).toContain('web')
      await restartManager(lab, node)
      await runsOnlyOn(alpha, beta)
      await restartBeat(node)
      await runsOnlyOn(alpha, beta)
    }
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
    order(lab, beta, 'takeover')
    await runsOnlyOn(beta, alpha)
  }, 180_000)
})
