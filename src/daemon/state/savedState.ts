/**
 * Converts the saved state of the core to the form in state.json, and back.
 *
 * `tandem disarm` and `tandem maintenance` suspend fail-over until a time of the monotonic clock, which restarts at each boot. So
 * the file also contains the boot ID and the wall-clock time of the write. After a reboot, the wall clock shows how much of the
 * suspension is left. If the wall clock is now earlier than at the write, no time counts as passed. The result is a guess, which
 * the other nodes may correct.
 */

import * as v from 'valibot'
import { type InabilityCause, inabilityCauses, reasons } from '../../common/reasons.ts'
import { summaryOf, withEnds } from '../../common/suspension.ts'
import {
  type Assignment,
  type CopyState,
  copyOrders,
  type GroupName,
  invalidities,
  type NodeId,
  type Suspension,
  splitPolicies,
  surpluses,
} from '../../common/types.ts'
import type { Ban, Counters, GroupFailures, OperatorStop, OwnSuspension, Records, Saved } from '../../core/events.ts'
import type { Clocks } from '../../system/clock.ts'

const Name = v.pipe(v.string(), v.minLength(1))
const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))

const StoredEpoch = v.object({ counter: Count, minter: Name })

const StoredOrder = v.object({
  epoch: StoredEpoch,
  endMs: v.number(),
  groups: v.array(Name),
  why: v.optional(v.string()),
})

const StoredReport = v.object({
  counter: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  minter: Name,
  groups: v.array(Name),
  disarmedEndMs: v.number(),
  maintainedEndMs: v.number(),
  /** From version 4 on. The keys above have one end for all groups. */
  details: v.optional(v.object({ orders: v.array(StoredOrder), seen: v.array(StoredEpoch) })),
})
type StoredReport = v.InferOutput<typeof StoredReport>

export const StoredSuspension = v.object({
  ...StoredReport.entries,
  boundEndMs: v.number(),
  isGuess: v.optional(v.boolean()),
  /** `peerPledges` in the core. */
  promises: v.array(v.object({ node: Name, ...StoredReport.entries })),
  disarmedWhy: v.optional(v.string()),
  maintainedWhy: v.optional(v.string()),
  writtenAt: v.object({ boot: v.string(), monotonicMs: v.number(), wallMs: v.number() }),
})
export type StoredSuspension = v.InferOutput<typeof StoredSuspension>

const StoredRetry = v.object({
  attempts: Count,
  dueAtMs: v.optional(v.number()),
  failedAtMs: v.optional(v.number()),
  wellAtMs: v.optional(v.number()),
  startOf: v.optional(Name),
  stopOf: v.optional(Name),
  killed: v.optional(v.boolean()),
  repaired: v.optional(v.boolean()),
  returnTo: v.optional(Name),
})

export const savedSchema = {
  /** The ha.cf settings of this node as the other nodes last received them. After a change of ha.cf, these are the old values. */
  known: v.optional(
    v.object({
      keepaliveMs: v.optional(v.number()),
      warntimeMs: v.number(),
      deadtimeMs: v.number(),
      pings: v.boolean(),
      /** `mayPledge` in the core. */
      promises: v.optional(v.boolean(), true),
      splitPolicy: v.optional(v.picklist(splitPolicies), 'take'),
      partner: v.optional(Name),
    }),
  ),
  /** An upper limit for the epochs (the serial numbers of group moves) that this node has used so far. */
  epochCeiling: Count,
  standby: v.boolean(),
  /** Groups for which this node has the newest data. */
  newestData: v.optional(v.array(v.string()), []),
  /** Groups with `data=none` on all nodes, when they were last heard. */
  noData: v.optional(v.array(Name)),
  /** Groups that the other node may run without a record, because it cannot write its state folder. */
  marked: v.optional(v.array(Name)),
  /**
   * Groups that operators have stopped or started again. `count`: the number of these orders; if it is odd, the group is stopped.
   */
  halts: v.optional(v.array(v.object({ group: Name, count: Count, why: v.optional(v.string()) })), []),
  /** The groups and resources that have failed on this node. They are ignored after a reboot, when `boot` no longer matches. */
  failures: v.optional(
    v.object({
      boot: v.string(),
      groups: v.array(
        v.object({
          group: Name,
          failed: v.optional(v.string()),
          blocked: v.optional(v.string()),
          givenUp: v.optional(Name),
          failures: v.array(v.object({ resource: Name, atMs: v.number() })),
          retry: v.optional(StoredRetry),
        }),
      ),
    }),
  ),
  /** The last move of each group that is assigned to this node. These moves are ignored after a reboot. */
  moves: v.optional(
    v.object({
      boot: v.string(),
      groups: v.array(
        v.object({
          group: Name,
          owner: Name,
          counter: Count,
          minter: Name,
          by: v.picklist(['policy', 'operator']),
          because: v.fallback(v.picklist(reasons), 'unknown'),
        }),
      ),
    }),
  ),
  /** `pledgedTo`, only in a cluster with a witness: the nodes that this node has pledged not to call dead. */
  promises: v.optional(v.array(Name)),
  /** `pledgedBy`: the peers that have pledged not to call this node dead. They are ignored after a reboot. */
  promisers: v.optional(v.object({ boot: v.string(), nodes: v.array(Name) })),
  /** Only in a cluster with a witness: who has every confirmed write; see `core/records.ts`. */
  records: v.optional(
    v.object({
      pair: v.array(Name),
      isWhole: v.boolean(),
      list: v.array(
        v.object({
          id: Count,
          /** `highestBallot` in the core. */
          promised: StoredEpoch,
          ballot: StoredEpoch,
          only: v.optional(Name),
          isSafe: v.boolean(),
        }),
      ),
    }),
  ),
  /** From version 5 on, in a pair: how far this host has counted with each peer; see `core/counters.ts`. */
  counters: v.optional(v.object({ self: Name, list: v.array(v.object({ node: Name, count: Count })) })),
  /** From version 5 on: which copies of replicated data are invalid, and the orders about them; see `core/copies.ts`. */
  copies: v.optional(
    v.array(
      v.object({
        id: Count,
        invalid: v.optional(v.picklist(invalidities)),
        surplus: v.optional(v.picklist(surpluses)),
        choice: v.optional(StoredEpoch),
        order: v.optional(v.picklist(copyOrders)),
        /** These five from version 6 on. */
        isVoid: v.optional(v.literal(true)),
        mayReturn: v.optional(v.literal(true)),
        loneStart: v.optional(Count),
        partnersLoneStart: v.optional(Count),
        idleSince: v.optional(Count),
      }),
    ),
  ),
  /** From version 6 on: how new these copies are; see `core/copyAges.ts`. */
  ages: v.optional(v.array(v.object({ id: Count, completeAt: v.optional(Count), fedAtS: v.optional(Count) }))),
  /** From version 6 on: the release of each peer when it was last heard; see `core/releases.ts`. */
  releases: v.optional(v.array(v.object({ node: Name, release: Count }))),
  suspension: v.optional(StoredSuspension),
  /** The groups that this node has given away because it could not keep their addresses answering. They are ignored after a reboot. */
  bans: v.optional(
    v.object({
      boot: v.string(),
      groups: v.array(
        v.object({
          group: Name,
          moves: Count,
          leftAtMs: v.number(),
          cause: v.exactOptional(v.picklist(Object.keys(inabilityCauses) as InabilityCause[])),
          untilMs: v.exactOptional(v.number()),
        }),
      ),
    }),
  ),
  /** The nodes that an operator has declared gone. They are ignored after a reboot. */
  lost: v.optional(
    v.object({
      boot: v.string(),
      nodes: v.array(v.object({ node: Name, sinceMs: v.number(), reason: v.string(), votes: v.boolean() })),
    }),
  ),
}
const Kept = v.object(savedSchema)
export type StoredSaved = v.InferOutput<typeof Kept>

export function storedOf(saved: Saved, now: Clocks): StoredSaved {
  const { known, epochCeiling, standby, newestData, noData, dirty, operatorStops, failures, moves } = saved
  const { pledgedTo, pledgedBy, records, counters, copies, ages, releases, suspension, lost, bans } = saved
  return {
    ...(known && { known: renamed(known, 'mayPledge', 'promises') }),
    epochCeiling,
    standby,
    newestData: [...newestData],
    ...(noData && { noData: [...noData] }),
    ...(dirty && { marked: [...dirty] }),
    halts: storedStops(operatorStops),
    failures: { boot: now.boot, groups: [...failures].map(([group, one]) => ({ group, ...failuresToKeep(one) })) },
    moves: { boot: now.boot, groups: [...moves].map(([group, { epoch, ...move }]) => ({ group, ...move, ...epoch })) },
    ...(suspension && { suspension: storedSuspension(suspension, now) }),
    // These keys are always there: the file keeps the values that a change does not name.
    promises: (pledgedTo || records) && [...(pledgedTo ?? [])],
    promisers: pledgedBy && { boot: now.boot, nodes: [...pledgedBy] },
    records: records && {
      ...records,
      pair: [...records.pair],
      list: records.list.map(one => renamed(one, 'highestBallot', 'promised')),
    },
    counters: counters && { ...counters, list: [...counters.list] },
    copies: copies && [...copies],
    ages: ages && [...ages],
    releases: releases && [...releases],
    bans: bans && { boot: now.boot, groups: [...bans] },
    lost: lost && { boot: now.boot, nodes: [...lost].map(([node, one]) => ({ node, ...one })) },
  }
}

/** A key has another name in the file than in the core. It keeps its place, so that the same state gives the same text. */
function renamed<Value extends object, From extends keyof Value, To extends string>(value: Value, from: From, to: To) {
  const entries = Object.entries(value).map(([key, field]) => [key === from ? to : key, field])
  return Object.fromEntries(entries) as Omit<Value, From> & Record<To, Value[From]>
}

const storedStops = (stops: Saved['operatorStops']): StoredSaved['halts'] =>
  [...stops].map(([group, { count, why }]) => ({ group, count, ...(why === undefined ? {} : { why }) }))

const failuresToKeep = ({ failed, blocked, givenUp, failures, retry }: GroupFailures) => ({
  ...(failed === undefined ? {} : { failed }),
  ...(blocked === undefined ? {} : { blocked }),
  ...(givenUp === undefined ? {} : { givenUp }),
  failures: failures.map(failure => ({ ...failure })),
  ...(retry && { retry }),
})

/**
 * Converts the content of state.json to the saved state of the core. Drops the failures and moves of groups from before the last
 * reboot, because the reboot has stopped all groups on this node.
 */
export function savedOf(
  {
    known,
    epochCeiling,
    standby,
    newestData,
    noData,
    marked,
    halts,
    failures,
    moves,
    promises,
    promisers,
    records,
    counters,
    copies,
    ages,
    releases,
    suspension,
    lost,
    bans,
  }: StoredSaved,
  now: Clocks,
): Saved {
  const failed = failures?.boot === now.boot ? failures.groups : []
  const moved = moves?.boot === now.boot ? moves.groups : []
  return {
    ...(known && { known: renamed(known, 'promises', 'mayPledge') }),
    epochCeiling,
    standby,
    newestData: newestData as GroupName[],
    ...(noData && { noData: noData as GroupName[] }),
    ...(marked && { dirty: marked as GroupName[] }),
    operatorStops: new Map(
      halts.map(({ group, count, why }): [GroupName, OperatorStop] => [
        group as GroupName,
        { count, ...(why === undefined ? {} : { why }) },
      ]),
    ),
    failures: new Map(
      failed.map(({ group, failed, blocked, givenUp, failures, retry }): [GroupName, GroupFailures] => [
        group as GroupName,
        { failed, blocked, givenUp, failures, ...(retry && { retry }) },
      ]),
    ),
    moves: new Map(
      moved.map(({ group, owner, counter, minter, by, because }): [GroupName, Assignment] => [
        group as GroupName,
        { owner: owner as NodeId, epoch: { counter, minter: minter as NodeId }, by, because },
      ]),
    ),
    ...(promises && { pledgedTo: promises as NodeId[] }),
    ...(promisers?.boot === now.boot && { pledgedBy: promisers.nodes as NodeId[] }),
    ...(records && {
      records: {
        ...records,
        list: records.list.map(one => renamed(one, 'promised', 'highestBallot')),
      } as unknown as Records,
    }),
    ...(counters && { counters: counters as unknown as Counters }),
    ...(copies && { copies: copies as CopyState[] }),
    ...(ages && { ages }),
    ...(releases && { releases: releases.map(one => ({ ...one, node: one.node as NodeId })) }),
    ...(suspension && { suspension: restoredSuspension(suspension, now) }),
    ...(bans?.boot === now.boot && { bans: bans.groups as Ban[] }),
    ...(lost?.boot === now.boot && { lost: new Map(lost.nodes.map(({ node, ...one }) => [node as NodeId, one])) }),
  }
}

export function storedSuspension(own: OwnSuspension, now: Clocks): StoredSuspension {
  const { peerPledges, boundEndMs, isGuess, disarmedWhy, maintainedWhy } = own
  return {
    ...reportToKeep(own),
    boundEndMs,
    ...(isGuess && { isGuess }),
    ...(disarmedWhy === undefined ? {} : { disarmedWhy }),
    ...(maintainedWhy === undefined ? {} : { maintainedWhy }),
    promises: peerPledges.map(({ node, reported }) => ({
      node,
      ...reportToKeep(reported),
    })),
    writtenAt: timeOfWrite([own, ...peerPledges.map(({ reported }) => reported)], boundEndMs, now),
  }
}

/** A suspension that is over gets a fixed time, long ago. Otherwise the file would differ at each save, for ever. */
function timeOfWrite(all: readonly Suspension[], boundEndMs: number, now: Clocks): Clocks {
  const endMs = Math.max(boundEndMs, ...all.flatMap(one => [one.disarmedEndMs, one.maintainedEndMs]))
  return endMs > now.monotonicMs ? now : { boot: now.boot, monotonicMs: endMs, wallMs: 0 }
}

function reportToKeep({ epoch, groups, disarmedEndMs, maintainedEndMs, details }: Suspension): StoredReport {
  const orders = details?.orders.map(order => ({ ...order, groups: [...order.groups] }))
  const more = details && { details: { orders: orders!, seen: [...details.seen] } }
  return { ...epoch, groups: [...groups], disarmedEndMs, maintainedEndMs, ...more }
}

export function restoredSuspension(kept: StoredSuspension, now: Clocks): OwnSuspension {
  const { writtenAt, boundEndMs, promises, disarmedWhy, maintainedWhy } = kept
  const hasBooted = now.boot !== writtenAt.boot
  const passedMs = Math.max(0, now.wallMs - writtenAt.wallMs)
  const end = (endMs: number): number =>
    endMs === 0 || !hasBooted ? endMs : Math.max(0, now.monotonicMs + endMs - writtenAt.monotonicMs - passedMs)
  function restoredReport({
    counter,
    minter,
    groups,
    disarmedEndMs,
    maintainedEndMs,
    ...rest
  }: StoredReport): Suspension {
    const details = rest.details as Suspension['details']
    const summary = { epoch: { counter, minter: minter as NodeId }, groups: groups as GroupName[], disarmedEndMs }
    // Up to version 5, the key of a pledge has the earliest end.
    const latestMs = details === undefined ? maintainedEndMs : summaryOf(details.orders).maintainedEndMs
    return withEnds({ ...summary, maintainedEndMs: latestMs, ...(details && { details }) }, end)
  }
  const wasInForce = Math.max(kept.disarmedEndMs, kept.maintainedEndMs) > writtenAt.monotonicMs
  return {
    ...restoredReport(kept),
    boundEndMs: end(boundEndMs),
    ...((kept.isGuess || (hasBooted && wasInForce)) && { isGuess: true }),
    peerPledges: promises.map(({ node, ...reported }) => ({
      node: node as NodeId,
      reported: restoredReport(reported),
    })),
    ...(disarmedWhy === undefined ? {} : { disarmedWhy }),
    ...(maintainedWhy === undefined ? {} : { maintainedWhy }),
  }
}
