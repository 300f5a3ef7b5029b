/**
 * The settings of the search: two nodes, perhaps a witness, one group and a few faults.
 *
 * Time advances in quanta of one keepalive. So the age of every stored instant is a whole number of quanta. All old instants are
 * equal, and therefore the number of states is finite.
 */

import type { Group, GroupName, NodeId, Resource, Timing } from '../../src/common/types.ts'
import type { ClusterConfig } from '../../src/core/events.ts'

/** A host. The third one is the witness; in a setting without a witness it stays off. */
export type At = 0 | 1 | 2
export const nodes = ['alpha' as NodeId, 'beta' as NodeId, 'gamma' as NodeId] as const
export const pair: readonly At[] = [0, 1]
export const trio: readonly At[] = [0, 1, 2]
export const hostsOf = ({ witness }: Setting): readonly At[] => (witness ? trio : pair)
export const hostNamed = (name: NodeId): At => nodes.indexOf(name) as At
/** The partner of a node. */
export const other = (at: At): At => (at === 0 ? 1 : 0)

/** The highest number of faults of each kind on the way to a state. */
export interface Bounds {
  /** Losses of power. The node can return at any time, with its disk. */
  readonly crashes: number
  /** Cuts in one or both directions. They can end at any time. */
  readonly cuts: number
  /** Pauses of a whole node, of any length. */
  readonly pauses: number
  /** Deaths of the manager alone. Its heartbeat process and its resources keep running. */
  readonly managerDeaths: number
  readonly orders: number
  /** Failures of agents, with one kind of job on one node, once or again and again. */
  readonly failures: number
  /** Datagrams lost outside a cut. */
  readonly losses: number
  /** Datagrams that overtake older ones. */
  readonly overtakings: number
  /** Datagrams that take longer than a quantum. */
  readonly delays: number
  /** Service cables that are pulled out. They can be plugged in again at any time. */
  readonly cables: number
  // The others need a witness.
  /** Breaks of only the link between the copies. They can connect again at any time. */
  readonly breaks: number
  /** The disk, the in-sync check or the datagrams of one host are held up, for any time. */
  readonly stalls: number
  /** Orderly shutdowns of a host. It can return at any time. */
  readonly shutdowns: number
  /** Losses of power on all hosts at once. Two return after a quantum, and the third at any time. */
  readonly blackouts: number
}

export interface Setting {
  readonly name: string
  readonly timing: Timing
  readonly group: Group
  readonly autoFailback: boolean
  readonly fencing: boolean
  /** There is a witness, and the group has replicated data. Events then come in their usual order unless a fault changes it. */
  readonly witness: boolean
  /** Cold: both nodes were just switched on. Settled: one of them runs the group, its home or the other one. */
  readonly begins: 'cold' | 'settled'
  /** With a witness: the events between the settled cluster and the first state of the search. They do not count as faults. */
  readonly opening?: readonly string[]
  readonly bounds: Bounds
  /** The weight of this setting when the states to visit are divided among the settings. */
  readonly share: number
}

export const groupName = 'web' as GroupName

const resource = (name: string, address: boolean): Resource => ({ name, agent: name, args: [], address })
const group = (...resources: readonly Resource[]): Group => ({ name: groupName, homes: nodes.slice(0, 2), resources })
const disk = resource('disk', false)
const mirror: Resource = { ...resource('mirror', false), facts: { holdsData: true, replicates: true } }
const address = resource('10.0.0.9', true)

/** Deadtime is three keepalives, the fewest that Heartbeat allows. */
const quick: Timing = { keepaliveMs: 1_000, warntimeMs: 2_000, deadtimeMs: 3_000, initdeadMs: 4_000 }
/** Deadtime is five keepalives, the fewest that give a lease (8 s). */
const leased: Timing = { keepaliveMs: 2_600, warntimeMs: 5_200, deadtimeMs: 13_000, initdeadMs: 13_000 }
/** Five keepalives again, but too short for a lease by lifetime. */
const exact: Timing = {
  keepaliveMs: 2_000,
  warntimeMs: 4_000,
  deadtimeMs: 10_000,
  initdeadMs: 10_000,
  exactLease: true,
}

/** A vote counts for four keepalives, which must be less than deadtime. */
const voting: Timing = { keepaliveMs: 1_000, warntimeMs: 2_000, deadtimeMs: 5_000, initdeadMs: 5_000 }

const none: Bounds = {
  crashes: 0,
  cuts: 0,
  pauses: 0,
  managerDeaths: 0,
  orders: 0,
  failures: 0,
  losses: 0,
  overtakings: 0,
  delays: 0,
  cables: 0,
  breaks: 0,
  stalls: 0,
  shutdowns: 0,
  blackouts: 0,
}
const bounds: Bounds = {
  ...none,
  crashes: 2,
  cuts: 1,
  pauses: 1,
  managerDeaths: 1,
  orders: 1,
  failures: 1,
  losses: 1,
  overtakings: 1,
  delays: 1,
}

const plain = {
  timing: quick,
  group: group(disk),
  autoFailback: false,
  fencing: false,
  witness: false,
  begins: 'settled',
  bounds,
} as const
const lease = { ...plain, timing: leased, group: group(address) }
const witness = {
  ...plain,
  timing: voting,
  group: group(mirror),
  witness: true,
  bounds: {
    ...none,
    crashes: 2,
    cuts: 2,
    pauses: 1,
    managerDeaths: 1,
    orders: 1,
    breaks: 2,
    stalls: 1,
    shutdowns: 2,
    blackouts: 1,
  },
}
const breaks = 'the link between the copies breaks'
/** In an opening: the usual events happen until all waiting times are over. */
export const rests = 'the cluster comes to rest'

/** With and without a witness, the first settings allow many kinds of faults. The others allow few, so the search gets further. */
export const settings: readonly Setting[] = [
  { ...plain, name: 'disk', share: 3 },
  { ...lease, name: 'address', share: 3 },
  { ...lease, name: 'address and disk', group: group(address, disk), share: 2 },
  { ...plain, name: 'failback', autoFailback: true, share: 1 },
  { ...plain, name: 'fencing', fencing: true, share: 2 },
  { ...plain, name: 'cold start', begins: 'cold', share: 1 },
  { ...lease, name: 'cold start of an address', begins: 'cold', share: 1 },
  { ...plain, name: 'hand-over', bounds: { ...none, orders: 1, managerDeaths: 1, delays: 1 }, share: 6 },
  {
    ...plain,
    name: 'service cables',
    bounds: { ...none, cables: 2, managerDeaths: 1 },
    share: 2,
  },
  { ...lease, name: 'cut and crash', bounds: { ...none, cuts: 1, crashes: 1, losses: 1 }, share: 2 },
  { ...lease, name: 'exact lease', timing: exact, share: 2 },
  { ...witness, name: 'witness', share: 1 },
  { ...witness, name: 'lone writer', opening: [breaks, rests], share: 1 },
  { ...witness, name: 'broken link', opening: [breaks], share: 1 },
  { ...witness, name: 'frozen primary', opening: ['alpha: is paused'], share: 1 },
  { ...witness, name: 'broken link and crash', opening: [breaks], bounds: { ...none, crashes: 1 }, share: 1 },
  { ...witness, name: 'broken link and blackout', opening: [breaks], bounds: { ...none, blackouts: 1 }, share: 1 },
  { ...witness, name: 'shutdowns', bounds: { ...none, shutdowns: 3 }, share: 1 },
  {
    ...witness,
    name: 'late check',
    opening: [
      breaks,
      rests,
      'the copies connect',
      'time passes',
      'alpha: the in-sync check stalls',
      rests,
      breaks,
      rests,
    ],
    bounds: { ...none, crashes: 1 },
    share: 1,
  },
]

/** The configuration of a host. */
export const configOf = ({ timing, group, autoFailback, fencing, witness }: Setting, at: At): ClusterConfig => ({
  self: nodes[at],
  nodes: witness ? nodes : nodes.slice(0, 2),
  ...(witness && { witness: nodes[2] }),
  timing,
  groups: at === 2 ? [] : [group],
  autoFailback,
  fencing,
  splitPolicy: 'take',
  pings: [],
  deadpingMs: timing.deadtimeMs,
  ipfail: false,
  configDigest: 1,
  groupsDigest: 1,
})
