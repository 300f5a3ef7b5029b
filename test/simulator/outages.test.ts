/** The simulator excuses a wait for newer data by what has happened to the hosts, whatever the nodes believe. */
import { expect, test } from 'vitest'
import { act } from './faults.ts'
import { obliged } from './outages.ts'
import { readSetting } from './story.ts'
import { SimulatedWorld } from './world.ts'

/** A number is a pause in seconds. */
function play(...actions) {
  const world = new SimulatedWorld(readSetting('world nodes=2 policy=ask pings=gateway groups=db:disk::r0'))
  for (const one of ['start all', 5, ...actions])
    if (typeof one === 'string') act(world, one)
    else world.run(world.nowMs + one * 1_000)
  return world
}

const mustRun = world => obliged(world, 'db').map(({ node }) => node)
const change = ({ disk }, more) => Object.assign(disk, { saved: { ...disk.saved, ...more } })

test('a node that boots alone must run the group only if it ran last, even if it has not saved that', () => {
  expect(mustRun(play('crash all', 1, 'start alpha', 5))).toEqual([])
  const world = play('crash beta', 40, 'crash alpha')
  change(world.host('alpha'), { newestData: [] })
  act(world, 'start alpha')
  expect(mustRun(world)).toEqual(['alpha'])
})

test('a record of the newest data excuses the other node only if its owner has been alone', () => {
  expect(mustRun(play('crash alpha', 40, 'crash beta', 'agents beta start-hangs', 'start all', 3))).not.toContain(
    'alpha',
  )
  const world = play('crash all', 'start all', 3)
  change(world.host('beta'), { newestData: ['db'] })
  expect(mustRun(world)).toContain('alpha')
})

test('a dirty flag excuses the nodes after a restart of a node that could not write, but not by itself', () => {
  expect(mustRun(play('state beta full', 40, 'crash all', 'state beta ok', 'start all', 5))).toEqual([])
  const world = play('crash all', 'start all', 5)
  change(world.host('alpha'), { dirty: ['db'] })
  expect(mustRun(world)).toEqual(['alpha', 'beta'])
})

test('it also excuses them if that node has not seen the group run since its start', () => {
  const stopped = ['order alpha stop db', 5]
  const fullAndRepaired = ['state beta full', 40, 'state beta ok', 40, 'order alpha start db', 20]
  const unseen = play(...stopped, 'kill manager beta', 10, ...fullAndRepaired)
  expect(unseen.host('alpha').disk.saved.dirty).toEqual(['db'])
  expect(mustRun(unseen)).toEqual([])
  const seen = play(...stopped, ...fullAndRepaired)
  change(seen.host('alpha'), { dirty: ['db'] })
  expect(mustRun(seen)).toContain('alpha')
})
