/** The simulated cluster: how a seed determines it, and how an administrator edits its files. */
import { fnv1a } from '../../common/digest.ts'
import type { Group, GroupName, NodeId, SplitPolicy, Timing } from '../../common/types.ts'
import type { ClusterConfig } from '../../core/events.ts'
import { between, chance, pick, type Random, randomFor, whole } from './random.ts'

/** The content of ha.cf and haresources on one node. It differs between nodes while an administrator edits them one by one. */
export interface Files {
  readonly nodes: readonly NodeId[]
  /** The node that only votes and runs no groups. It is listed in `nodes` too, but has no haresources. */
  readonly witness?: NodeId
  readonly timing: Timing
  readonly groups: readonly Group[]
  readonly splitPolicy: SplitPolicy
  readonly pings: readonly string[]
  /** ha.cf has `fence` lines. */
  readonly fencing: boolean
}

/** The files that all nodes have at the beginning, and the settings that never change. */
export interface Setting extends Files {
  readonly seed: number
  /** All hosts, including those that a later edit adds to ha.cf. If undefined, the hosts are those in `nodes`. */
  readonly machines?: readonly NodeId[]
  readonly links: readonly string[]
  readonly autoFailback: boolean
  /** The value of `unfenced_takeover` in ha.cf. The default is true. */
  readonly unfencedTakeover?: boolean
  /** ha.cf lists the two nodes against the alphabetical order. */
  readonly reversed?: true
  readonly deadpingMs: number
  readonly ipfail: boolean
  /** The longest time that a well-behaved agent needs to start or stop a resource other than an address. */
  readonly slowestAgentMs: number
}

export const filesOf = ({ nodes, witness, timing, groups, splitPolicy, pings, fencing }: Files): Files => ({
  nodes,
  ...(witness && { witness }),
  timing,
  groups,
  splitPolicy,
  pings,
  fencing,
})

/** The configuration files as that node has them: a witness (a node that only votes) has no groups. */
export const filesFor = (files: Files, node: NodeId): Files =>
  node === files.witness ? { ...files, groups: [] } : files

/** Returns the files after edits such as `deadtime=4 warntime=1 nodes=alpha,beta move=disk::r0>web policy=ask pings=gateway`. */
export const edited = (files: Files, words: readonly string[]): Files =>
  words.reduce((before, word) => change(before, word.split('=', 1)[0]!, word.slice(word.indexOf('=') + 1)), files)

function change(files: Files, what: string, to: string): Files {
  const { timing } = files
  const ms = Number(to) * 1000
  switch (what) {
    case 'keepalive':
      return { ...files, timing: { ...timing, keepaliveMs: ms } }
    case 'warntime':
      return { ...files, timing: { ...timing, warntimeMs: ms } }
    case 'deadtime':
      return { ...files, timing: { ...timing, deadtimeMs: ms, initdeadMs: 2 * ms } }
    case 'nodes': {
      const nodes = to.split(',') as NodeId[]
      return { ...files, nodes, groups: files.groups.map(group => withHomes(group, nodes)) }
    }
    case 'policy':
      return { ...files, splitPolicy: to as SplitPolicy }
    case 'pings':
      return { ...files, pings: to === 'none' ? [] : to.split(',') }
    case 'fencing':
      return { ...files, fencing: to === 'on' }
    case 'move': {
      const [name = '', line = ''] = to.split('>')
      return { ...files, groups: moved(files.groups, name, line) }
    }
    default:
      throw new Error(`"${what}=${to}": write keepalive, warntime, deadtime, nodes, policy, pings, fencing or move`)
  }
}

function withHomes(group: Group, nodes: readonly NodeId[]): Group {
  const kept = group.homes.filter(node => nodes.includes(node))
  return { ...group, homes: [...kept, ...nodes.filter(node => !kept.includes(node))] }
}

/**
 * Moves a resource to the end of another line of haresources. The first resource of a line cannot move, because the line is named
 * after it.
 */
function moved(groups: readonly Group[], name: string, line: string): readonly Group[] {
  const resource = groups.flatMap(({ resources }) => resources.slice(1)).find(one => one.name === name)
  if (resource === undefined) return groups
  return groups.map(group => {
    const rest = group.resources.filter(one => one !== resource)
    return { ...group, resources: group.name === line ? [...rest, resource] : rest }
  })
}

/** The configuration of the manager of a node. */
export const settingsOf = (
  { autoFailback, unfencedTakeover = true, reversed, deadpingMs, ipfail }: Setting,
  files: Files,
  self: NodeId,
): ClusterConfig => ({
  ...filesOf(files),
  self,
  autoFailback,
  fencing: files.fencing && self !== files.witness,
  unfencedTakeover,
  ...(reversed && { reversed }),
  deadpingMs,
  ipfail,
  configDigest: digestOf([files.timing, files.splitPolicy, files.pings, files.fencing]),
  groupsDigest: digestOf(files.groups),
})

const digestOf = (settings: unknown): number => fnv1a(JSON.stringify(settings))

const names = ['alpha', 'beta', 'gamma', 'delta', 'omega'] as const
const round = (ms: number): number => Math.round(ms)

/**
 * Creates a random cluster. Settings that were added to this code later have their own sequences of random numbers, so that the
 * older settings of each seed stay the same.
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
