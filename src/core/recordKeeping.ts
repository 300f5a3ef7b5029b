/**
 * Changes the records of `records.ts`. Each is one register of CASPaxos on the three hosts; `test/model/record.pml` is the model.
 *
 * A host reports what it has saved, and copies the highest ballot and the newest record that it hears. A node that wants a change
 * begins a higher ballot. When a second host reports that ballot, the node has heard the newest record of a quorum, and saves the
 * change with its ballot. The change is safe once a second host reports it, and neither knows a higher ballot. No step depends on a
 * clock, so a frozen host may wake at any time.
 */

import type { DataRecord, Epoch, Group, NodeId } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { compareEpochs, isPlausible, sameEpoch } from '../resources/epoch.ts'
import { isAnyInvalid, isInvalid, isPartial } from './copies.ts'
import type { ClusterConfig, Effect, Event, KeptRecord, Records, Saved } from './events.ts'
import { isStoppedByOperator } from './operatorStops.ts'
import { givenTo, hasPledge } from './pledges.ts'
import {
  isHeard,
  isLeftOut,
  leftOutGroups,
  mayWriteAlone,
  recordIdOf,
  recordOf,
  savedList,
  whyNotSaving,
  withId,
} from './records.ts'
import { isOtherList } from './silence.ts'
import {
  acceptanceOf,
  type Cluster,
  groupState,
  groupsWith,
  note,
  ownerOf,
  withFactOnlyFor,
  withGroup,
} from './state.ts'
import { partners } from './votes.ts'

/** A record says nothing about another pair, as after `tandem node replace` with a new name. */
export function recordsAtStart({ nodes, witness }: ClusterConfig, { records }: Saved): Records | undefined {
  if (witness === undefined) return undefined
  const pair = nodes.filter(node => node !== witness)
  return records?.pair.join() === pair.join() ? records : { pair, isWhole: false, list: [] } // rule: records-survive-restart
}

/**
 * Stores the sync report of an agent. An in-sync check that began before the last request to write alone does not count: the link may
 * have failed during the check, and this node has confirmed writes alone since (test/stories/record-late-check.txt).
 */
export function learnSyncReport(c: Cluster, { group, is, atMs }: Extract<Event, { type: 'sync-report' }>): Cluster {
  if (c.records === undefined || !c.groups.has(group)) return c
  const before = groupState(c, group).syncReport
  if (is === 'in-sync' && before !== undefined && atMs <= before.atMs) return c // rule: request-voids-in-sync-check
  return withGroup(c, group, { syncReport: { is, atMs } })
}

export function updateRecords(before: Cluster, nowMs: number, effects: Effect[]): Cluster {
  if (before.records === undefined) return before
  const peers = [...before.members.peers.values()]
  // A host whose ha.cf has no witness moves groups without changing their records. Later, those records would name the wrong node.
  if (peers.some(({ report }) => report !== undefined && !report.keepsRecords)) return forgotten(before, false) // rule: host-without-records-voids-them
  let c = withoutUnused(copied(learnedAnew(before, peers)))
  for (const group of c.config.groups)
    if (recordIdOf(group) !== undefined) c = propose(overruled(c, group), group, nowMs)
  c = withList(
    c,
    c.records!.list.map(record => (record.isSafe || !isConfirmed(c, record) ? record : { ...record, isSafe: true })),
  )
  for (const group of c.records === before.records ? [] : c.config.groups) {
    const [was, now] = [recordOf(before, group), recordOf(c, group)]
    const isMisleading = now?.only === undefined && isAnyInvalid(c, group)
    if (now?.isSafe && !(was?.isSafe && was.only === now.only) && !isMisleading)
      effects.push(note({ code: 'recorded', group: group.name, only: now.only }))
  }
  const witness = c.members.peers.get(c.config.witness!)
  const isDoubted = witness?.report?.records !== undefined && isAheadOfBoth(c, witness)
  const doubtedSinceMs = isDoubted ? (c.doubtedSinceMs ?? nowMs) : undefined
  return doubtedSinceMs === c.doubtedSinceMs ? c : { ...c, doubtedSinceMs }
}

/** A true record of the partner may reach this node through the witness first. It is false if a later report of the partner lacks it. */
export const tellsFalseRecord = (c: Cluster): boolean =>
  c.doubtedSinceMs !== undefined && c.members.traces.get(partners(c)[0]!.node)!.saidAtMs > c.doubtedSinceMs

function withList(c: Cluster, list: readonly KeptRecord[]): Cluster {
  const records = c.records!
  const isSame = list.length === records.list.length && list.every((one, at) => one === records.list[at])
  return isSame ? c : { ...c, records: { ...records, list } }
}

const replaced = (list: readonly KeptRecord[], record: KeptRecord): readonly KeptRecord[] =>
  withId(list, record.id) === undefined ? [...list, record] : list.map(one => (one.id === record.id ? record : one))

/** The peers that count as a second host. */
const keepers = (c: Cluster): readonly Peer[] =>
  [...c.members.peers.values()].filter(
    peer => peer.report?.records !== undefined && !isOtherList(c, peer.report.nodes) && !isAheadOfBoth(c, peer),
  )

/** True if that peer is the witness, and tells of a ballot that neither node has made. It is ignored until a break; see `updateUnbroken`. */
function isAheadOfBoth(c: Cluster, { node, report }: Peer): boolean {
  if (node !== c.config.witness || !c.records!.isWhole || !c.isUnbroken) return false
  const partner = partners(c)[0]!
  const theirs = partner.report === undefined ? [] : partner.report.records
  // The loss of the replication counts as a break: this node now needs the witness as its second host.
  if (theirs === undefined || [...c.groups.values()].some(({ syncReport }) => syncReport?.is === 'alone')) return false
  return report!.records!.some(told => {
    const own = withId(c.records!.list, told.id)
    if (own === undefined || own.ballot.counter === 0) return false
    const known = [own, withId(theirs, told.id) ?? own]
    const isNews = (field: 'highestBallot' | 'ballot'): boolean =>
      known.every(one => compareEpochs(told[field], one[field]) > 0)
    return isNews('highestBallot') || isNews('ballot') // rule: false-record-waits-for-a-break
  })
}

/**
 * Drops all records. What they forbade goes over to the rules that apply without them: a dirty flag on the node that was left out, a
 * claim of the newest data on the other one, and a pledge on the witness.
 */
function forgotten(c: Cluster, isWhole: boolean): Cluster {
  const { config, dirtyFlags, records } = c
  if (records!.list.length === 0 && records!.isWhole === isWhole) return c
  const dirty = new Set([...dirtyFlags.dirty, ...leftOutGroups(c)])
  const lone = records!.list.flatMap(({ only }) => only ?? [])
  const onlyHere = config.groups.filter(group => recordOf(c, group)?.only === config.self).map(({ name }) => name)
  return {
    ...withFactOnlyFor(c, 'newest', [...groupsWith(c, 'newest'), ...onlyHere]),
    records: { ...records!, isWhole, list: [] },
    proposals: new Map(),
    doubtedSinceMs: undefined,
    dirtyFlags: { ...dirtyFlags, dirty },
    ...(onlyHere.length > 0 && { ranLast: true }),
    pledges: config.self === config.witness ? new Map([...c.pledges, ...givenTo(lone)]) : c.pledges,
  }
}

/** This host has gone back in time, so it may have forgotten records and pledges. It keeps those that an order has just made. */
export function withLostRecords(c: Cluster, isOrdered: (group: Group) => boolean): Cluster {
  if (c.records === undefined) return c
  const list = c.config.groups.flatMap(group =>
    isOrdered(group) && mayWriteAlone(c, group) ? recordOf(c, group)! : [],
  )
  return { ...c, records: { ...c.records, isWhole: false, list }, proposals: new Map() }
}

/**
 * A host that has lost its records is no second host until it has heard both others. A rebuilt witness that hears only the node with
 * the old copy would otherwise let that node go on (test/stories/record-witness-rebuilt.txt). If two hosts have lost their records,
 * the third cannot tell whether its own are still true, so all begin anew.
 */
function learnedAnew(c: Cluster, peers: readonly Peer[]): Cluster {
  const isFresh = (peer: Peer): boolean =>
    isHeard(peer) && !peer.unresponsive && peer.report !== undefined && !isOtherList(c, peer.report.nodes)
  if (!peers.every(isFresh)) return c // rule: records-are-learned-from-both
  const lacking = peers.filter(({ report }) => report!.lacksRecords).length
  const records = c.records!
  if (records.isWhole) return lacking === 2 ? forgotten(c, true) : c
  const told = peers.flatMap(({ report }) => (report!.records === undefined ? [] : [report!.records]))
  if (told.length + lacking < 2 || (lacking > 0 && told.flat().length > 0)) return c
  // Heartbeats carry the saved records. So wait until those from before the loss are off the disk.
  if (c.disk.saved.records?.isWhole || c.disk.asked?.records?.isWhole) return c
  return { ...c, records: { ...records, isWhole: true, list: records.list.filter(({ isSafe }) => isSafe) } }
}

const noBallot = ({ records }: Cluster): Epoch => ({ counter: 0, minter: records!.pair[0]! })

const blank = (c: Cluster, id: number): KeptRecord => ({
  id,
  highestBallot: noBallot(c),
  ballot: noBallot(c),
  isSafe: false,
})

const isUsed = ({ config }: Cluster, id: number): boolean => config.groups.some(group => recordIdOf(group) === id)

function copied(c: Cluster): Cluster {
  let { list } = c.records!
  for (const { report } of keepers(c))
    for (const { id, highestBallot, ballot, only } of report!.records!) {
      const known = withId(list, id)
      if (known === undefined && c.config.self !== c.config.witness && !isUsed(c, id)) continue
      let record = known ?? blank(c, id)
      if (!isPlausible(record.highestBallot.counter, highestBallot.counter)) continue
      if (compareEpochs(highestBallot, record.highestBallot) > 0) record = { ...record, highestBallot }
      if (compareEpochs(ballot, record.ballot) > 0) record = { ...record, ballot, only, isSafe: false } // rule: newest-record-is-copied
      if (record !== known) list = replaced(list, record)
    }
  return withList(c, list)
}

/** A record goes when its resource has gone from the files of both nodes. */
function withoutUnused(c: Cluster): Cluster {
  const { config } = c
  const nodes = partners(c)
  const isGone = ({ id }: KeptRecord): boolean =>
    config.self === config.witness
      ? nodes.every(({ report }) => report?.records !== undefined && withId(report.records, id) === undefined)
      : !isUsed(c, id) && nodes.every(peer => isHeard(peer) && peer.report?.groupsDigest === config.groupsDigest)
  return withList(
    c,
    c.records!.list.filter(record => !isGone(record)),
  )
}

/** True if this node and a second host have saved the record, and neither knows a higher ballot. */
function isConfirmed(c: Cluster, { id, ballot, highestBallot }: KeptRecord): boolean {
  const has = (list: readonly DataRecord[] | undefined): boolean => {
    const one = withId(list, id)
    return one !== undefined && sameEpoch(one.ballot, ballot) && sameEpoch(one.highestBallot, ballot)
  }
  if (c.config.self === c.config.witness || ballot.counter === 0 || !sameEpoch(highestBallot, ballot)) return false
  return has(savedList(c)) && keepers(c).some(({ report }) => has(report!.records)) // rule: second-host-confirms-record
}

/** An order raises the ballot by this much, so that it beats any ballot that the silent hosts have reached meanwhile. */
const orderedStep = 2 ** 20

/**
 * `--accept-stale-disk` takes the place of the second host. The order counts once: it does not cover the writes that a paused partner
 * confirms later (test/stories/record-loss-counts-once.txt).
 */
function overruled(c: Cluster, group: Group): Cluster {
  const { self } = c.config
  const partner = partners(c)[0]!
  const key = c.accepted.size === 0 ? '' : acceptanceOf('stale-disk', group.name, partner)
  const record = recordOf(c, group)
  if (record === undefined || !c.accepted.has(key)) return c
  const { run } = groupState(c, group.name)
  const mayStart = run.live > 0 || (run.failed === undefined && !isPartial(c, group, self)) // rule: hopeless-start-leaves-record
  const takes = ownerOf(c, group) === self && !isStoppedByOperator(c, group.name) && mayStart
  const ballot = { counter: record.highestBallot.counter + orderedStep, minter: self }
  const next =
    takes && !mayWriteAlone(c, group)
      ? withList(
          c,
          replaced(c.records!.list, { id: record.id, highestBallot: ballot, ballot, only: self, isSafe: true }),
        )
      : c
  if (c.lost.has(partner.node) || (!takes && !isHeard(partner))) return next
  return { ...next, accepted: new Set([...c.accepted].filter(one => one !== key)) } // rule: accepted-loss-counts-once
}

/**
 * An order is void, so this node has confirmed nothing under the record that it has made. The partner has every write that it had
 * before. Whether this node has them is not known: the silent hosts may have changed the former record.
 */
export function withoutOrderedRecord(c: Cluster, group: Group, former: DataRecord | undefined): Cluster {
  const { self } = c.config
  const record = recordOf(c, group)
  if (record?.only !== self || former?.only === self) return c
  if (record.ballot.counter < (former?.highestBallot.counter ?? 0) + orderedStep) return c
  const ballot = { counter: record.highestBallot.counter + 1, minter: self }
  const only = partners(c)[0]!.node
  return withList(c, replaced(c.records!.list, { id: record.id, highestBallot: ballot, ballot, only, isSafe: true }))
}

/** A request to write alone counts for this long without a start of the group, as for `drbdadm primary` by hand. */
const requestMs = 2_000

/** What this node wants the record to say; undefined: it wants no change. */
function wantedRecord(c: Cluster, group: Group, nowMs: number): { readonly only: NodeId | undefined } | undefined {
  const { self, witness } = c.config
  const syncReport = groupState(c, group.name).syncReport
  if (syncReport === undefined || isLeftOut(c, group, self)) return undefined // rule: only-complete-copy-changes-record
  if (isInvalid(c, group, self)) return undefined // rule: invalid-copy-changes-no-record
  const { run, assignment } = c.groups.get(group.name)!
  const runs = run.live > 0
  const partner = partners(c)[0]!
  const theirs = isHeard(partner) ? partner.report?.claims.get(group.name)?.state : undefined
  // This node was paused and replaced, and DRBD's handler still asks to write alone. A record for this node would stop the group on
  // the partner (test/stories/record-late-handler.txt).
  const isReplaced = assignment.owner === partner.node && (theirs === 'running' || theirs === 'starting')
  if (syncReport.is === 'alone' && isReplaced) return undefined // rule: replaced-node-takes-no-record
  if (syncReport.is === 'alone') return runs || nowMs - syncReport.atMs < requestMs ? { only: self } : undefined // rule: return-needs-in-sync-check
  if (c.lost.has(partner.node)) return undefined
  // One host is away or cannot save. If the other one went too, no second host could save a record, and writes would wait. So this
  // node gets its record now (test/stories/record-last-node.txt).
  const lacksWitness = whyNotSaving(c, witness!) !== undefined
  if (runs && (hasPledge(c, self) || (lacksWitness && isHeard(c.members.peers.get(witness!)!)))) return { only: self } // rule: last-node-gets-record-beforehand
  const isSuccessor = theirs === 'stopped' && !partner.report!.leaving
  if (!runs && c.leaving !== undefined && lacksWitness && isSuccessor) return { only: partner.node } // rule: leaving-node-hands-record-over
  const record = recordOf(c, group)
  // A silent partner does not return into the record: the in-sync check may be older than its silence. After an order for this node,
  // that change would find no second host, and the group would never start (test/stories/record-order-without-second-host.txt).
  const isBack = record?.only === self && isHeard(partner) // rule: silent-partner-does-not-return
  return (record === undefined ? runs : isBack) ? { only: undefined } : undefined
}

/** Takes the next step towards the record that this node wants. */
function propose(c: Cluster, group: Group, nowMs: number): Cluster {
  const { self, timing } = c.config
  const id = recordIdOf(group)!
  const { list, isWhole } = c.records!
  const record = withId(list, id) ?? blank(c, id)
  const wanted = wantedRecord(c, group, nowMs)
  const hosts = keepers(c).filter(isHeard)
  const isFirst = record.ballot.counter === 0
  if (wanted === undefined || !isWhole || (isFirst && hosts.length < 2)) return c
  const isUnderWay = sameEpoch(record.highestBallot, record.ballot)
  if (!isFirst && record.only === wanted.only && (isUnderWay || mayWriteAlone(c, group))) return c
  const proposal = c.proposals.get(id)
  const proposals = new Map(c.proposals)
  if (proposal !== undefined && sameEpoch(proposal.ballot, record.highestBallot)) {
    const { ballot } = proposal
    const knowsBallot = ({ report }: Peer): boolean =>
      sameEpoch(withId(report!.records, id)?.highestBallot ?? noBallot(c), ballot)
    if (!keepers(c).some(knowsBallot)) return c // rule: change-waits-for-second-host
    proposals.delete(id) // rule: ballot-is-used-once
    return withList({ ...c, proposals }, replaced(list, { ...record, ballot, only: wanted.only, isSafe: false }))
  }
  if (hosts.length === 0 || !c.disk.writable) return c
  // The partner has a later ballot. It gets time to finish, or the two would outbid each other without end.
  if (proposal !== undefined && nowMs - proposal.atMs < timing.keepaliveMs) return { ...c, awaitsHeartbeat: true }
  const highestBallot = { counter: record.highestBallot.counter + 1, minter: self }
  proposals.set(id, { ballot: highestBallot, atMs: nowMs })
  return withList({ ...c, proposals }, replaced(list, { ...record, highestBallot }))
}

/** True while a shutdown must wait, because the last node still needs this host as the second one for its record. */
export function owesRecord(c: Cluster, nowMs: number): boolean {
  if (c.records === undefined) return false
  const saved = savedList(c) ?? []
  const isHandedOver = (group: Group): boolean => {
    const successor = wantedRecord(c, group, nowMs)?.only ?? recordOf(c, group)?.only
    return (
      successor === undefined || successor === c.config.self || withId(saved, recordIdOf(group))?.only === successor
    )
  }
  return !c.config.groups.every(isHandedOver) || (c.pledges.size > 0 && saved.some(({ only }) => only === undefined))
}
