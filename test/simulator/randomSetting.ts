/** The cluster that a seed determines. */
import type { Group, GroupName, NodeId, Timing } from '../../src/common/types.ts'
import { between, chance, pick, type Random, randomFor, whole } from '../../src/forecast/hosts/random.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'

const names = ['alpha', 'beta', 'gamma', 'delta', 'omega'] as const

const round = (ms: number): number => Math.round(ms)

/**
 * Creates a random cluster. Each group of settings has its own sequence of random numbers, so that a new setting leaves the
 * others of each seed as they are.
 */
export function randomSetting(seed: number): Setting {
  const random = randomFor(seed, 'setting')
  const count = chance(random, 0.7) ? 2 : whole(random, 3, 5)
  const nodes = names.slice(0, count) as unknown as NodeId[]
  const arbitration = arbitrationOf(seed)
  const links = chance(random, 0.5) ? ['bcast eth0'] : ['bcast eth0', 'ucast eth1']
  const timing = withTimeToStop(timingOf(random), count > 2 || arbitration.pings.length > 0)
  return {
    seed,
    nodes: [...nodes].sort(),
    links: links.map(link => link.replace(' ', '-')),
    timing,
    groups: groupsOf(random, nodes).map(group => withFailureLimits(group, seed)),
    autoFailback: chance(random, 0.4),
    fencing: chance(random, 0.35),
    slowestAgentMs: pick(random, [100, 500, 3_000]),
    ...arbitration,
    ...ipfailOf(seed, timing),
  }
}

function arbitrationOf(seed: number): Pick<Setting, 'splitPolicy' | 'pings'> {
  const random = randomFor(seed, 'arbitration')
  const splitPolicy = pick(random, ['take', 'take', 'ask', 'ask', 'wait'] as const)
  const pinged = splitPolicy === 'ask' || chance(random, 0.3)
  return { splitPolicy, pings: pinged ? pick(random, [['gateway'], ['gateway', 'switch']]) : [] }
}

function ipfailOf(seed: number, { keepaliveMs, deadtimeMs }: Timing): Pick<Setting, 'deadpingMs' | 'ipfail'> {
  const random = randomFor(seed, 'ipfail')
  return { ipfail: chance(random, 0.6), deadpingMs: pick(random, [deadtimeMs, 2 * keepaliveMs, 4 * keepaliveMs]) }
}

/** Lowers warntime so that an isolated node has time to stop its groups before deadtime. `tandem check` requires that. */
export const withTimeToStop = (timing: Timing, isolates: boolean): Timing =>
  isolates
    ? { ...timing, warntimeMs: Math.min(timing.warntimeMs, timing.deadtimeMs - 2 * timing.keepaliveMs - 250) }
    : timing

function timingOf(random: Random): Timing {
  const keepaliveMs = pick(random, [200, 500, 500, 1_000, 1_000])
  const deadtimeMs = round(Math.max(keepaliveMs * pick(random, [5, 6, 8, 10]), pick(random, [1_000, 4_000, 6_600])))
  const warntimeMs = round(between(random, keepaliveMs * 1.2, deadtimeMs * 0.9))
  return { keepaliveMs, warntimeMs, deadtimeMs, initdeadMs: round(deadtimeMs * pick(random, [1, 1.5, 2])) }
}

function groupsOf(random: Random, nodes: readonly NodeId[]): readonly Group[] {
  return Array.from({ length: whole(random, 1, 3) }, (_, index): Group => {
    const first = whole(random, 0, nodes.length - 1)
    const homes = nodes.map((_, at) => nodes[(first + at) % nodes.length]!)
    const kinds = Array.from({ length: whole(random, 1, 4) }, () => chance(random, 0.5))
    const resources = kinds.map((address, at) => {
      const name = address ? `10.0.${index}.${at + 1}` : `disk::${index}${at}`
      return { name, agent: address ? 'IPaddr2' : 'disk', args: [], address }
    })
    return {
      name: `web${index}` as GroupName,
      homes: nodes.length > 2 && chance(random, 0.3) ? homes.slice(0, 2) : homes,
      resources,
    }
  })
}

/** Gives about half of the groups random limits for restarts and fail-overs after a failure, as agents.ini can set them. */
function withFailureLimits(group: Group, seed: number): Group {
  const random = randomFor(seed, `patience of ${group.name}`)
  if (chance(random, 0.5)) return group
  const resources = group.resources.map(resource => {
    const [retries, failoverLimit] = [pick(random, [0, 0, 1, 2]), pick(random, [1, 3])]
    const written = (failoverLimit === 1 || seed % 4 === 0) && ({ isLimitWritten: true } as const)
    const forgetAfterMs = pick(random, [20_000, 3_600_000])
    return { ...resource, failureLimits: { retries, failoverLimit, forgetAfterMs, ...written } }
  })
  return { ...group, resources }
}
