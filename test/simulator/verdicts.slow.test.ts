/** When a random schedule has settled, the nodes that hear each other give the same verdict. */

import { expect, test } from 'vitest'
import { step } from '../../src/core/step.ts'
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

/** The order of the core for a line of advice; undefined if the line is no order. */
function orderIn(command) {
  const [, risk] = /--accept-(\S+)/.exec(command) ?? []
  const [program, verb, what, ...rest] = command.replace(/ --(accept-|reason).*/, '').split(' ')
  if (program !== 'tandem' || ['status', 'history', 'explain', 'check', 'reload', 'push', 'node'].includes(verb)) return
  const more = { ...(risk && { accept: risk }), ...(command.includes('--reason') && { reason: 'why' }) }
  if (verb === 'takeover') return { verb, scope: what ?? 'all', ...more }
  if (verb === 'move') return { verb, group: what, to: rest[1], ...more }
  if (verb === 'fence') return what === 'confirm' ? { verb: 'fence-confirm', node: rest[0], ...more } : undefined
  if (verb === 'maintenance') return { verb: 'maintenance-off', ...(rest[0] && { group: rest[0] }) }
  return { verb, ...(what && { group: what }), ...more }
}

/** Each order that a status advises, with the answer of the node that it names. The world stays as it is. */
function advisedIn(world: SimulatedWorld) {
  const hosts = world.hosts.filter(({ manager }) => manager?.paused === false)
  const steps = hosts.flatMap(host =>
    fullStatus(host).causes.flatMap(({ commands = [] }) => commands.map(one => ({ on: host.node, ...one }))),
  )
  return steps.flatMap(({ command = '', on }) => {
    const [order, there] = [orderIn(command), hosts.find(({ node }) => node === on)]
    if (order === undefined || there === undefined) return []
    const [, effects] = step(there.manager.cluster, { type: 'order', id: 1, order }, there.localMs)
    return { command, on, verb: order.verb, ...effects.find(({ type }) => type === 'answer').answer }
  })
}

test('the nodes agree, and each advised order is accepted on the node that it names', () => {
  const seen = { well: 0, troubled: 0, split: [], refused: [], verbs: new Set() }
  for (let seed = 1; seed <= (isLong ? 1_000 : 100); seed++) {
    const { setting, faults } = scheduleOf(seed)
    const world = new SimulatedWorld(setting)
    // Without its repairs, a schedule leaves more to advise on.
    plan(world, seed % 3 === 0 ? faults : faults.slice(0, faults.length / 2), () => {})
    // A new attempt at a failed group unsettles the cluster for a moment.
    const looks = [60_000, 63_000, 66_000].map(ms => {
      world.run(faultsEndMs + ms)
      return verdictsIn(world)
    })
    if (looks.every(one => new Set(one).size > 1)) seen.split.push([seed, looks[0]])
    else if (looks[0].length > 0) seen[looks[0][0].includes('"ok"') ? 'well' : 'troubled']++
    for (const { verb, ok, command, on, why } of advisedIn(world)) {
      seen.verbs.add(verb)
      if (!ok) seen.refused.push(`seed ${seed}, on ${on}: ${command}: ${why}`)
    }
  }
  expect([seen.split, [...new Set(seen.refused)]]).toEqual([[], []])
  expect(Math.min(seen.well, seen.troubled)).toBeGreaterThan(3)
  expect([...seen.verbs]).toEqual(expect.arrayContaining(['clear', 'start', 'fence-confirm']))
}, 600_000)
