/**
 * The family of seeds with `healthy::` checks and `data=none`: its clusters, its faults, and rule L10.
 *
 * Rule L10: without any order, a group leaves a sick node for a less sick one, and stays where it is if there is none. It leaves a
 * healthy node only for its healthy home, by auto_failback.
 */
import { type Group, isHealthCheck, type NodeId } from '../../src/common/types.ts'
import { hasChecks } from '../../src/core/health.ts'
import {
  checkEveryMs,
  failingCheck,
  failingChecks,
  judgeLater,
  undecidedLater,
} from '../../src/forecast/hosts/checks.ts'
import { instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import { between, chance, pick, randomFor, whole } from '../../src/forecast/hosts/random.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'
import type { SimHost } from '../../src/forecast/hosts/types.ts'
import type { Fault } from './faults.ts'
import { anyNode, round, span } from './incidents.ts'
import { obliged } from './outages.ts'
import type { SimulatedWorld } from './world.ts'

/** The longest time from a change of a check until its verdict: two intervals. */
const verdictMs = 2 * checkEveryMs

/** Gives the first group and most others a check, anywhere in the line, and some groups the word `data=none`. */
export function withChecks(setting: Setting): Setting {
  const random = randomFor(setting.seed, 'checks')
  const groups = setting.groups.map((group, at): Group => {
    const name = `healthy::${pick(random, ['shared', group.name])}`
    const check = { name, agent: 'healthy', args: [], address: false }
    const isChecked = at === 0 || chance(random, 0.7)
    const place = whole(random, 0, group.resources.length)
    // A separate sequence, so that the other choices of a seed stay.
    const more = chance(randomFor(setting.seed, `checks of ${at}`), 0.5) ? [{ ...check, name: 'healthy::backend' }] : []
    const isFree = chance(random, 0.5) && group.resources.every(({ agent }) => agent !== 'Filesystem')
    return {
      ...group,
      resources: isChecked ? group.resources.toSpliced(place, 0, check, ...more) : group.resources,
      ...(isFree && { noData: true }),
    }
  })
  return { ...setting, groups }
}

/** Checks that fail for a moment or for long, on one node or on all, and some that fail until the faults end. */
export function sicknessesOf(setting: Setting): readonly Fault[] {
  const random = randomFor(setting.seed, 'sicknesses')
  const checks = setting.groups.flatMap(({ resources }) => resources.filter(isHealthCheck))
  return Array.from({ length: whole(random, 2, 8) }, () => {
    const { name } = pick(random, checks)
    const node = chance(random, 0.15) ? 'all' : anyNode(random, setting)
    const atMs = between(random, 0, 90_000)
    const forMs = pick(random, [50, 700, span(random, setting), 30_000, 200_000])
    const actions = [
      [atMs, 'sick'],
      [atMs + forMs, 'healthy'],
    ] as const
    return actions.flatMap(([ms, verb]) =>
      ms < 110_000 ? { when: { atMs: round(ms) }, words: `${verb} ${node} ${name}` } : [],
    )
  }).flat()
}

/** Lets the check with that name fail or pass on the host; without a name, all checks. */
export function setChecks(host: SimHost, fails: boolean, name?: string): void {
  for (const group of host.files.groups) {
    const checks = group.resources.filter(one => isHealthCheck(one) && one.name === (name ?? one.name))
    for (const check of checks) host.agents.sick[fails ? 'add' : 'delete'](check.name)
    if (checks.length === 0) continue
    const firstMs = between(host.random, 10, verdictMs / 2)
    if (fails) undecidedLater(host, group, firstMs)
    judgeLater(host, group, firstMs + verdictMs / 2)
  }
}

const holdersOf = ({ members, nowMs }: SimulatedWorld, group: Group): readonly SimHost[] =>
  members.filter(({ machine }) => instancesOf(machine, group).every(one => isLive(one, nowMs) && !one.misreported))

/** Rule L10 while other faults last. Returns a function to call at short intervals. */
export function watchSickHolders(world: SimulatedWorld): () => void {
  const wellAtMs = new Map<string, number>()
  return () => {
    for (const group of world.files.groups.filter(hasChecks)) {
      const wrong = wrongPlaceOf(world, group)
      if (wrong === undefined) wellAtMs.set(group.name, world.nowMs)
      // After a fault, the nodes may need a deadtime to trust each other again.
      else if (
        world.nowMs - Math.max(world.lastActionMs, wellAtMs.get(group.name) ?? 0) >
        world.longestDeadtimeMs + 2_000
      )
        world.rules.violated('L10', wrong)
    }
  }
}

function isLessSick(host: SimHost, other: SimHost, group: Group): boolean {
  const [there, here] = [failingChecks(host, group), failingChecks(other, group)]
  return there.length < here.length && there.every(name => here.includes(name))
}

function wrongPlaceOf(world: SimulatedWorld, group: Group): string | undefined {
  const able = obliged(world, group.name)
  const holder = holdersOf(world, group).find(host => failingCheck(host, group) && able.some(one => one === host))
  const hears = (a: SimHost, b: SimHost): boolean => a.manager!.cluster.members.peers.get(b.node)?.health === 'up'
  const isIdle = ({ manager }: SimHost): boolean => {
    const { failed, blocked, job } = manager!.cluster.groups.get(group.name)!.run
    return (failed ?? blocked ?? job) === undefined && !manager!.cluster.standing.startsNothing
  }
  if (holder === undefined || !isIdle(holder)) return undefined
  const successor = able.find(
    host => isLessSick(host, holder, group) && isIdle(host) && hears(host, holder) && hears(holder, host),
  )
  return successor && `${group.name} stays on ${holder.node}, which is sick, although ${successor.node} is less so`
}

/** Rule L10 in a cluster without other faults: in each round, chance decides on which nodes the checks fail. */
export function checkFollowsHealth(world: SimulatedWorld): void {
  const { setting } = world
  const groups = world.files.groups.filter(hasChecks)
  const random = randomFor(setting.seed, 'rounds of sickness')
  const homeOf = (group: Group): NodeId | undefined => {
    const [holder, second] = holdersOf(world, group)
    return second === undefined ? holder?.node : undefined
  }
  // One node after the other, because a group rightly moves to a node that has not yet noticed its own sickness.
  for (let count = 0; count < 8 && groups.length > 0; count++) {
    const host = pick(random, world.members)
    const before = groups.map(homeOf)
    const { name } = pick(
      random,
      groups.flatMap(({ resources }) => resources.filter(isHealthCheck)),
    )
    const fails = !host.agents.sick.has(name)
    world.log(`${fails ? 'sick' : 'healthy'} ${host.node} ${name}`)
    setChecks(host, fails, name)
    // A group waits a moment before it goes to a node that has just recovered.
    world.run(
      world.nowMs +
        (fails ? 0 : checkEveryMs + 1_000) +
        verdictMs +
        2 * setting.timing.keepaliveMs +
        8 * setting.slowestAgentMs +
        500,
    )
    // The wait for a home may end at any moment.
    const isReturning = (group: Group): boolean =>
      homeOf(group) === undefined &&
      world.members.some(({ manager }) => manager?.cluster.groups.get(group.name)?.assignment.because === 'failback')
    const endMs = world.nowMs + 8 * setting.slowestAgentMs + 2 * setting.timing.keepaliveMs + 500
    while (groups.some(isReturning) && world.nowMs < endMs) world.run(world.nowMs + 10)
    groups.forEach((group, at) => {
      const [was, now] = [before[at], homeOf(group)]
      const healthy = group.homes.filter(node => !failingCheck(world.host(node), group))
      const home = setting.autoFailback ? healthy.filter(node => node === group.homes[0]) : []
      const betterThan = (one: NodeId) =>
        group.homes.filter(node => isLessSick(world.host(node), world.host(one), group))
      const better = was === undefined ? [] : betterThan(was)
      const allowed = better.length === 0 ? [was, ...home] : better.filter(node => betterThan(node).length === 0)
      if (now === undefined || !allowed.includes(now))
        world.rules.violated(
          'L10',
          `${group.name} was on ${was} and is on ${now ?? 'no single node'}; healthy: ${healthy.join(', ') || 'none'}`,
        )
    })
  }
}
