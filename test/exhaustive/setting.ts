/**
 * The settings of the search: two nodes, one group and a few faults.
 *
 * Time advances in quanta of one keepalive. So the age of every stored instant is a whole number of quanta. All old instants are
 * equal, and therefore the number of states is finite.
 */

import type { Group, GroupName, NodeId, Resource, Timing } from '../../src/common/types.ts'
import type { ClusterConfig } from '../../src/core/events.ts'

export type At = 0 | 1
export const nodes: readonly [NodeId, NodeId] = ['alpha' as NodeId, 'beta' as NodeId]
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
}

export interface Setting {
  readonly name: string
  readonly timing: Timing
  readonly group: Group
  readonly autoFailback: boolean
  readonly fencing: boolean
  /** Cold: both nodes were just switched on. Settled: one of them runs the group, its home or the other one. */
  readonly begins: 'cold' | 'settled'
  readonly bounds: Bounds
  /** The weight of this setting when the states to visit are divided among the settings. */
  readonly share: number
}

export const groupName = 'web' as GroupName

const resource = (name: string, address: boolean): Resource => ({ name, agent: name, args: [], address })
const group = (...resources: readonly Resource[]): Group => ({ name: groupName, homes: nodes, resources })
const disk = resource('disk', false)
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
}
const bounds: Bounds = {
  crashes: 2,
  cuts: 1,
  pauses: 1,
  managerDeaths: 1,
  orders: 1,
  failures: 1,
  losses: 1,
  overtakings: 1,
  delays: 1,
  cables: 0,
}

const plain = {
  timing: quick,
  group: group(disk),
  autoFailback: false,
  fencing: false,
  begins: 'settled',
  bounds,
} as const
const lease = { ...plain, timing: leased, group: group(address) }

/** The first settings allow all kinds of faults. The last ones allow fewer kinds, so the search reaches more faults at once. */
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
]

/** The configuration of a node. */
export const configOf = ({ timing, group, autoFailback, fencing }: Setting, at: At): ClusterConfig => ({
  self: nodes[at],
  nodes,
  timing,
  groups: [group],
  autoFailback,
  fencing,
  splitPolicy: 'take',
  pings: [],
  deadpingMs: timing.deadtimeMs,
  ipfail: false,
  configDigest: 1,
  groupsDigest: 1,
})
