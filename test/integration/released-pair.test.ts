/** A node of the latest release beside one of the present code. */
import { describe, test } from 'vitest'
import { needs } from '../needs.ts'
import { pair, runsOnlyOn } from '../released/pair.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { limitMs, order } from '../released/scenario.ts'
import {
  configure,
  type NodeLab,
  powerLoss,
  runs,
  startDaemon,
  switchOn,
  type TestNode,
  untilStatus,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

describe('with the latest release', needs(history(latestRelease)), () => {
  test.each(['alpha', 'beta'])(
    'on %s alone, the pair moves its group both ways, and fails over both ways',
    async oldName => {
      const programs = (node: TestNode): NodeLab => (node.name === oldName ? withRelease(lab, latestRelease) : lab)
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
})
