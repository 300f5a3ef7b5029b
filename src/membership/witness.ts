/**
 * What a node takes from the host that its own ha.cf calls the witness: that it lives, its votes and pledges, and its copies of
 * records and counters. A witness may be in other hands, so all else is replaced by a value that has no effect.
 *
 * Both functions name each field, so a new one does not compile until it is decided whether a witness may say it.
 */
import { alwaysSet } from '../common/release05.ts'
import type { Counter, NodeId, Report, Timing, ToldRecord } from '../common/types.ts'
import type { Datagram, Echo } from './datagram.ts'

/** No honest number gets this high. Above it, a witness could use up the numbers that a heartbeat can hold. */
const highestNews = 2 ** 46

const isInReach = (told: number, own = 0): boolean => told <= Math.max(highestNews, own + 1) // rule: witness-leaves-room-to-count

const noClaims: Report['claims'] = new Map()
const noNodes: ReadonlySet<NodeId> = new Set()

/** @param own the last report of this node. */
export function witnessReport(told: Report, witness: NodeId, own: Report | undefined): Report {
  // Only the nodes make ballots, and only they have data.
  const isCopy = ({ id, highestBallot, ballot, only }: ToldRecord): boolean =>
    ![highestBallot.minter, ballot.minter, only].includes(witness) && // rule: witness-makes-no-record
    isInReach(highestBallot.counter, own?.records?.find(one => one.id === id)?.highestBallot.counter)
  const isCount = ({ count }: Counter): boolean =>
    isInReach(count, own?.counters?.find(one => one.node === witness)?.count)
  return {
    // Its votes.
    dead: told.dead,
    pledgedTo: told.pledgedTo,
    hiddenPledge: told.hiddenPledge,
    records: told.records?.filter(isCopy).map(record => ({ ...record, isInSync: false })),
    counters: told.counters?.filter(isCount),
    // Whether it can vote.
    leaving: told.leaving,
    left: told.left,
    unwritable: told.unwritable,
    keepsRecords: told.keepsRecords,
    lacksRecords: told.lacksRecords,
    hasCounters: told.hasCounters,
    release: told.release,
    nodes: told.nodes,
    configDigest: told.configDigest,
    // For the status.
    oldFiles: told.oldFiles,
    lowDisk: told.lowDisk,
    lowMemory: told.lowMemory,
    // Not taken: orders, groups and peer requests.
    claims: noClaims, // rule: witness-claims-nothing
    suspension: undefined, // rule: witness-suspends-nothing
    peerRequest: undefined,
    copies: undefined,
    idle: noNodes,
    groupsDigest: own?.groupsDigest ?? 0,
    splitPolicy: 'take' as const,
    fenceTurnMs: undefined,
    pings: 0,
    standby: false,
    startsNothing: false,
    fences: false,
    unreplicated: false,
    reversed: false,
    rehearsing: false,
    noTakeover: false,
    takesOnlyAddresses: false,
    missesPeer: false,
    sharesTurn: false,
    poorPings: false,
    asksDirtyFlag: false,
    reliesOnPledge: false,
    // Without this, the nodes would hold back starts.
    unlistedSettled: true, // rule: witness-holds-back-no-start
    ...alwaysSet,
  } satisfies Record<keyof Report, unknown>
}

/** A witness that has fallen silent is dead after this time at the latest, or after twice the deadtime of this node. */
const longestSilenceMs = 60_000

export function witnessDatagram(told: Datagram, timing: Timing, own: Report | undefined): Datagram {
  const deadtimeMs = Math.min(told.deadtimeMs, Math.max(longestSilenceMs, 2 * timing.deadtimeMs))
  const isEcho = ({ knownGen = 0 }: Echo): boolean => isInReach(knownGen)
  return {
    version: told.version,
    reads: told.reads,
    from: told.from,
    gen: told.gen,
    boot: told.boot,
    seq: told.seq,
    managerAgeMs: told.managerAgeMs,
    realtime: told.realtime,
    deadtimeMs,
    // A node sends as fast as its fastest peer, for the sake of that peer's lease. A witness has none.
    keepaliveMs: Math.max(timing.keepaliveMs, Math.min(told.keepaliveMs, deadtimeMs)),
    echoes: told.echoes.filter(isEcho),
    report: witnessReport(told.report, told.from, own),
  } satisfies Record<keyof Datagram, unknown>
}

/** A witness with a key of its own cannot make the nodes do without records. */
export const withOwnKey = (told: Datagram): Datagram => ({
  ...told,
  report: { ...told.report, keepsRecords: true },
})
