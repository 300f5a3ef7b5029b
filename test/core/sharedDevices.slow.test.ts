/** Groups that mount one device, on simulated hosts. */
import { describe, expect, test } from 'vitest'
import type { Group } from '../../src/common/types.ts'
import { instancesOf, isHeld } from '../../src/forecast/hosts/machine.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'
import { seed } from '../seed.ts'
import { act, plan } from '../simulator/faults.ts'
import { checkRecovery } from '../simulator/recovery.ts'
import { faultsEndMs, scheduleOf } from '../simulator/schedule.ts'
import { readSetting } from '../simulator/story.ts'
import { SimulatedWorld } from '../simulator/world.ts'
import { rounds } from '../size.ts'

const tied = (setting: Setting): Setting => ({
  ...setting,
  groups: setting.groups.map(group => ({ ...group, sharesDevice: setting.groups.map(({ name }) => name) })),
})

const holdersOf = ({ hosts, nowMs }: SimulatedWorld, group: Group): string[] =>
  hosts
    .filter(({ machine }) =>
      instancesOf(machine, group).some((one, at) => !group.resources[at]!.address && isHeld(one, nowMs)),
    )
    .map(({ node }) => node)

function runTogether(world: SimulatedWorld, untilMs: number): void {
  while (world.nowMs < untilMs) {
    world.run(world.nowMs + 50)
    const nodes = new Set(world.files.groups.flatMap(group => holdersOf(world, group)))
    if (nodes.size > 1) throw new Error(`at ${world.nowMs} ms the device is mounted on ${[...nodes].join(' and ')}`)
  }
}

describe.each(['alpha', 'beta'])('a pair in which the follower has the home %s', home => {
  function started(more = '') {
    const groups = `groups=a:10.0.0.9,disk::a;b@${home}:disk::b`
    const world = new SimulatedWorld(tied(readSetting(`world nodes=2 ${groups} ${more}`.trim())))
    const lines: string[] = []
    world.transcript = line => lines.push(line)
    const placesAfter = (words: string): string => {
      act(world, words)
      runTogether(world, world.nowMs + 40_000)
      return world.files.groups.map(group => holdersOf(world, group).join() || 'none').join(' ')
    }
    expect(placesAfter('start all')).toBe('alpha alpha')
    return { placesAfter, lines, world }
  }

  test.each([
    'order alpha move a beta',
    'order beta takeover all',
    'order beta takeover foreign',
    'order alpha give-away local',
    'order alpha standby',
    'leave alpha',
    'crash alpha',
    'carrier alpha out',
  ])('both groups move at "%s"', words => expect(started().placesAfter(words)).toBe('beta beta'))

  test('the follower does not move alone, and the refusal says what to type', () => {
    const { placesAfter, lines } = started()
    expect(placesAfter('order alpha move b beta')).toBe('alpha alpha')
    expect(lines.join('\n')).toContain('to move both, type: tandem move a --to beta')
  })

  test('both return with auto_failback, and then rest', () => {
    const { placesAfter, world } = started('failback=on')
    expect([placesAfter('crash alpha'), placesAfter('start alpha')]).toEqual(['beta beta', 'alpha alpha'])
    const { jobs, moves } = world.rules.tally
    runTogether(world, world.nowMs + 60_000)
    expect(world.rules.tally).toMatchObject({ jobs, moves })
  })

  test('the follower runs and fails over while the leader is stopped', () => {
    const { placesAfter } = started()
    expect([placesAfter('order alpha stop a'), placesAfter('crash alpha')]).toEqual(['none alpha', 'none beta'])
  })

  test('the leader stays while the follower is in maintenance', () => {
    const { placesAfter } = started()
    placesAfter('order alpha maintenance-on b 600')
    expect(placesAfter('order alpha move a beta')).toBe('alpha alpha')
  })
})

// Without fencing, a cut network may run even one group twice.
test('under random faults with fencing, the device is never on two nodes, and all groups run in the end', () => {
  const failures: string[] = []
  for (let nth = (seed * 10_000) % 900_000, played = 0; played < rounds({ short: 8, long: 300 }); nth++) {
    const { setting, faults } = scheduleOf(nth)
    const { groups, nodes, fencing } = setting
    // Every fourth seed expects each group to move by its own carrier.
    if (!fencing || nth % 4 === 0 || groups.length < 2 || groups.some(({ homes }) => homes.length < nodes.length))
      continue
    played++
    const world = new SimulatedWorld(tied(setting))
    try {
      plan(world, faults, () => {})
      runTogether(world, faultsEndMs)
      checkRecovery(world)
    } catch (error) {
      failures.push(`seed ${nth}: ${error}`)
    }
  }
  expect(failures).toEqual([])
})
