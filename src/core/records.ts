/**
 * Who has the data? In a pair with a witness, each group with replicated data has one record: both nodes have every confirmed write,
 * or only one has. This file answers all questions from the record; `recordKeeping.ts` changes it.
 *
 * A group gets its first record when it runs, and all three hosts have been heard and can keep one. Until then, and beside an earlier
 * release, the rules of `newestData.ts` and the pledges of the witness apply.
 */
import { fnv1a } from '../common/digest.ts'
import type { AloneAnswer, DataRecord, Group, GroupName, NodeId, Report, Resource } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { sameEpoch } from '../resources/epoch.ts'
import { recordedResource } from '../resources/safetyClass.ts'
import { isInvalid } from './copies.ts'
import type { KeptRecord } from './events.ts'
import { type Cluster, groupState } from './state.ts'
import { partners } from './votes.ts'

type Facts = Pick<Cluster, 'records'>

const ids = new WeakMap<Group, number | undefined>()

/** A record belongs to that resource, so it outlives a new name or address of the group. Undefined: there is none. */
export function recordIdOf(group: Group): number | undefined {
  if (!ids.has(group)) {
    const resource = recordedResource(group)
    ids.set(group, resource && fnv1a(resource.name))
  }
  return ids.get(group)
}

/** Does the resource stand for the replicated disk of that name? Without a name, it stands for all. */
export const replicatesAs = ({ facts, args }: Resource, name: string): boolean =>
  facts?.replicates === true && (args.every(arg => arg === '' || arg === 'all') || args.includes(name))

export const withId = <One extends DataRecord>(list: readonly One[] | undefined, id: number | undefined) =>
  id === undefined ? undefined : list?.find(one => one.id === id)

/** The newest record that this node knows; undefined: the group has none. */
export function recordOf({ records }: Facts, group: Group): KeptRecord | undefined {
  const record = records && withId(records.list, recordIdOf(group))
  return record !== undefined && record.ballot.counter > 0 ? record : undefined
}

/** Does the record leave that node out? */
export function isLeftOut(c: Facts, group: Group, node: NodeId): boolean {
  const only = recordOf(c, group)?.only
  return only !== undefined && only !== node
}

/** True if the copy on that node is invalid, or if the record leaves the node out and its partner does not report it in sync. */
export function isBehind(c: Cluster, group: Group, node: NodeId): boolean {
  if (isInvalid(c, group, node)) return true // rule: invalid-copy-is-behind
  if (!isLeftOut(c, group, node)) return false
  if (node !== c.config.self) return groupState(c, group.name).syncReport?.is !== 'in-sync'
  const [partner] = partners(c)
  return !isHeard(partner!) || withId(partner!.report?.records, recordIdOf(group))?.isInSync !== true
}

/** True if this node may confirm writes without its partner. */
export function mayWriteAlone(c: Cluster, group: Group): boolean {
  const record = recordOf(c, group)
  if (record?.only !== c.config.self) return false // rule: alone-needs-record
  // This node has begun a higher ballot. Before a reload, the former manager may have been saving a new record with it.
  const isChanging = record.highestBallot.minter === c.config.self && !sameEpoch(record.highestBallot, record.ballot)
  return record.isSafe && !isChanging // rule: record-is-safe-on-two-hosts
}

export const isHeard = ({ health, isReportOld }: Peer): boolean =>
  (health === 'up' || health === 'late') && !isReportOld

/** Why that host cannot save a new record, as the end of a sentence that begins with its name; undefined: it can. */
export function whyNotSaving(c: Cluster, node: NodeId): string | undefined {
  const peer = c.members.peers.get(node)
  if (peer !== undefined && (!isHeard(peer) || peer.report?.leaving)) return 'is away'
  if (peer === undefined ? !c.disk.writable : peer.report?.unwritable) return 'cannot write its state folder'
  const isWhole = peer === undefined ? c.records?.isWhole : peer.report?.records !== undefined
  return isWhole ? undefined : 'has lost its state, and must first hear both other hosts'
}

/** Why that node could not get a record for itself without its partner; undefined: it could, has one, or needs none. */
export function whyNoRecordFor(c: Cluster, group: Group, node: NodeId): string | undefined {
  if (recordOf(c, group) === undefined || (node === c.config.self && mayWriteAlone(c, group))) return undefined
  for (const host of [node, c.config.witness!]) {
    const why = whyNotSaving(c, host)
    if (why !== undefined) return `two hosts must save that ${node} goes on alone with the data, but ${host} ${why}`
  }
  return undefined
}

/** Has that node been shut down with writes that its partner lacks, and for which there is no record? */
export const leftUnreplicated = ({ left, report }: Peer): boolean => left && report?.unreplicated === true

/** While this node shuts down, it goes on reporting that it has written alone, unless a record says that. */
export const leavesUnreplicated = (c: Cluster): boolean =>
  c.leaving !== undefined &&
  c.records !== undefined &&
  c.config.groups.some(
    group => groupState(c, group.name).syncReport?.is === 'alone' && recordOf(c, group) === undefined,
  )

/** May this node confirm writes of the group without its partner? First give the core the request to write alone: the sync report `alone`. */
export function aloneAnswer(c: Cluster, group: Group): AloneAnswer {
  const { self, witness } = c.config
  const [partner] = partners(c)
  if (witness === undefined || partner === undefined) return { is: 'unrecorded' }
  if (isInvalid(c, group, self)) return { is: 'refused', why: 'the copy on this node is invalid' } // rule: invalid-copy-confirms-nothing
  const why = `${partner.node} has gone on alone, and may have confirmed writes that this node lacks`
  if (recordOf(c, group) === undefined) {
    const hasPledge = c.members.peers.get(witness)!.report?.pledgedTo?.includes(partner.node) === true
    const mayBeAhead = leftUnreplicated(partner) || (hasPledge && partner.health === 'dead')
    return mayBeAhead && partner.fenced === undefined ? { is: 'pending', why } : { is: 'unrecorded' } // rule: no-writes-after-lone-partner
  }
  if (mayWriteAlone(c, group)) return { is: 'allowed' }
  if (isLeftOut(c, group, self)) return { is: isBehind(c, group, self) ? 'refused' : 'pending', why }
  return { is: 'pending', why: whyNoRecordFor(c, group, self) ?? 'a second host has not saved the new record yet' }
}

/** The records that this host may tell others of. */
export const savedList = ({ records, disk: { saved } }: Cluster): readonly KeptRecord[] | undefined =>
  records?.isWhole && saved.records?.isWhole ? saved.records.list : undefined // rule: record-is-saved-first

export const lacksRecords = (c: Cluster): boolean => c.records !== undefined && savedList(c) === undefined

/** The records for the heartbeats of this node. */
export function recordsToReport(c: Cluster): Report['records'] {
  const inSync = c.config.groups.filter(({ name }) => groupState(c, name).syncReport?.is === 'in-sync').map(recordIdOf)
  return savedList(c)?.map(({ id, highestBallot, ballot, only }) => ({
    id,
    highestBallot,
    ballot,
    only,
    isInSync: only === c.config.self && inSync.includes(id),
  }))
}

/** These are also saved as dirty flags, which outlast the records if the witness is removed. */
export const leftOutGroups = (c: Cluster): readonly GroupName[] =>
  c.config.groups.filter(group => isLeftOut(c, group, c.config.self)).map(({ name }) => name)
