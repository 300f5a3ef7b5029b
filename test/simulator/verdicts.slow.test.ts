/** When a random schedule has settled, the nodes that hear each other give the same verdict. */
import { expect, test } from 'vitest'
import { commonCauses, verdictOf } from '../../src/views/verdict.ts'
import { isLong } from '../size.ts'
import { plan } from './faults.ts'
import { faultsEndMs, scheduleOf } from './schedule.ts'
import { SimulatedWorld } from './world.ts'
import { fullStatus } from './writes/daemon.ts'

function verdictsIn(world: SimulatedWorld) {
  const hosts = world.hosts.filter(
    ({ manager, node }) => manager?.paused === false && node !== manager.cluster.config.witness,
  )
  const peersOf = host => [...host.manager.cluster.members.peers.values()]
  const hearsAll = hosts.every(host =>
    peersOf(host).every(({ node, health, hearsUs, unresponsive }) =>
      world.hosts.some(one => one.node === node && one.powered)
        ? health === 'up' && hearsUs && !unresponsive
        : health === 'dead',
    ),
  )
  if (!hearsAll || hosts.length < 2) return []
  const lists = new Map(hosts.map(host => [host.node, fullStatus(host).causes]))
  return hosts.map(({ node }) => {
    const { state, severity, ready } = verdictOf(commonCauses(node, lists))
    return JSON.stringify({ state, severity, ready })
  })
}

test('the nodes agree', () => {
  const seen = { well: 0, troubled: 0, split: [] }
  for (let seed = 1; seed <= (isLong ? 1_000 : 100); seed++) {
    const { setting, faults } = scheduleOf(seed)
    const world = new SimulatedWorld(setting)
    plan(world, faults, () => {})
    // A new attempt at a failed group unsettles the cluster for a moment.
    const looks = [60_000, 63_000, 66_000].map(ms => {
      world.run(faultsEndMs + ms)
      return verdictsIn(world)
    })
    if (looks.every(one => new Set(one).size > 1)) seen.split.push([seed, looks[0]])
    else if (looks[0].length > 0) seen[looks[0][0].includes('"ok"') ? 'well' : 'troubled']++
  }
  expect(seen.split).toEqual([])
  expect(Math.min(seen.well, seen.troubled)).toBeGreaterThan(3)
}, 600_000)
