/** Runs a world without further faults, in which every node works and every job ends, and checks that the cluster recovers. */

import { choiceOf, choices, happen, wordsOf } from './choices.ts'
import { check } from './law.ts'
import { type At, groupName, nodes, pair, type Setting } from './setting.ts'
import { isLive, type Side, type World } from './world.ts'

/** What still happens without faults, in this order of preference. Timers come last, so that everything else is done before. */
const actionsWithoutFaults = [
  'the cable is mended',
  'the stall ends',
  ...nodes.flatMap(node => [`${node}: resumes`, `${node}: the service cable is plugged in`]),
  ...nodes.flatMap(node => [
    `${node}: a new manager starts`,
    `${node}: the state is on disk`,
    `${node}: a datagram arrives`,
    `${node}: the agent succeeds`,
    `${node}: the agent reports the copies in sync`,
  ]),
  'alpha: is switched off by beta',
  'beta: is switched off by alpha',
]
const power = nodes.map(node => `${node}: power on`)
const timers = pair.map(at => `${nodes[at]}: timer`)

interface Options {
  readonly log?: ((line: string) => void) | undefined
}

/** Runs the world for some quanta without faults. With `on`, nodes without power are switched on, and the copies connect. */
export function runWithoutFaults(
  setting: Setting,
  before: World,
  quanta: number,
  on: boolean,
  { log }: Options = {},
): World {
  let world = before
  const endMs = world.nowMs + quanta * setting.timing.keepaliveMs
  let steps = 0
  while (world.nowMs < endMs) {
    const possible = [...choices(setting, world, false), ...(setting.witness ? choices(setting, world, true) : [])].map(
      choice => wordsOf(setting, choice),
    )
    const next =
      [...actionsWithoutFaults, ...(on ? [...powerOn(setting, world), 'the copies connect'] : []), 'time passes'].find(
        choice => possible.includes(choice),
      ) ?? dueTimer(world, possible)
    if (next === undefined) return world // no node runs
    world = happen(setting, world, choiceOf(setting, next), log)
    check(++steps < 100 * quanta, 'L4', () => 'the steps without faults do not end')
  }
  return world
}

/** A request to fence is never withdrawn here. So a node that booted just as its silence reached deadtime would be fenced for ever. */
const powerOn = ({ fencing, timing }: Setting, { sides, nowMs }: World): readonly string[] =>
  power.filter((_, at) => !fencing || nowMs - sides[at as At].downAtMs > timing.deadtimeMs)

/** The timer of a node that has not yet fired in this quantum. */
function dueTimer(world: World, possible: readonly string[]): string | undefined {
  const due = timers.filter(choice => possible.includes(choice))
  return due.find(choice => !world.sides[timers.indexOf(choice) as At].timerFired) ?? due[0]
}

/** Enough quanta for the longest waiting time of the rules, twice. */
export function quantaToSettle({ timing, fencing }: Setting): number {
  const { keepaliveMs, deadtimeMs, initdeadMs } = timing
  // If a fence action was requested for an earlier start of the node, the next request comes only after 30 s.
  const fenceMs = fencing ? 31_000 : 0
  return Math.ceil((initdeadMs + 2 * deadtimeMs + fenceMs) / keepaliveMs) + 6
}

const runOf = ({ cluster }: Side) => cluster?.groups.get(groupName)?.run

/**
 * L1, L4, L6: without faults the group runs on exactly one node, both nodes agree on the owner, and then nothing changes.
 * If `on` is false, nodes without power stay off.
 */
export function checkRecovery(setting: Setting, before: World, on: boolean, log?: (line: string) => void): void {
  const world = runWithoutFaults(setting, before, quantaToSettle(setting), on, { log })
  const able = world.sides.filter(side => {
    const run = runOf(side)
    return run !== undefined && !side.cluster!.standby && run.failed === undefined && run.blocked === undefined
  })
  const full = world.sides.filter(({ instances }) => instances.every(instance => isLive(instance, world.nowMs)))
  const part = world.sides.filter(({ instances }) => instances.some(instance => isLive(instance, world.nowMs)))
  const blocked = world.sides.some(side => runOf(side)?.blocked !== undefined || side.knowsBlocked)
  check(part.length < 2 || blocked, 'S1', () => 'both nodes still hold the group long after the last fault')
  if (able.length === 0 || blocked) return
  check(
    full.length === 1 && part.length === 1,
    'L1',
    () => `the group runs on ${full.length} nodes, although a node could run it`,
  )
  const later = runWithoutFaults(setting, world, quantaToSettle(setting), on, { log })
  check(sameHolding(world, later), 'L4', () => 'the group still moves long after the last fault')
  const assignments = later.sides.flatMap(({ cluster }) => {
    const { owner, epoch } = cluster?.groups.get(groupName)?.assignment ?? {}
    return owner === undefined ? [] : [`${owner} ${epoch!.counter}/${epoch!.minter}`]
  })
  check(new Set(assignments).size === 1, 'L6', () => `the group belongs to ${assignments.join(' and to ')}`)
}

const sameHolding = (a: World, b: World): boolean =>
  a.sides.every((side, at) => {
    const [before, after] = [side.cluster, b.sides[at]!.cluster]
    return (
      before?.nextJob === after?.nextJob &&
      side.instances.every(
        (instance, index) => isLive(instance, a.nowMs) === isLive(b.sides[at]!.instances[index]!, b.nowMs),
      )
    )
  })
