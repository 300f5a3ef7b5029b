/**
 * Two copies of replicated data, with their agent and DRBD's handler. A client writes whenever a primary can confirm.
 *
 * These copies do not protect themselves: none is ever marked as outdated. So only the record keeps an old copy from serving.
 */
import { aloneAnswer } from '../../src/core/records.ts'
import { checkComplete } from './law.ts'
import { type At, groupName, nodes, other, pair } from './setting.ts'
import type { Transition } from './transition.ts'
import { type Copy, isCut, isLive, isRunning, type World } from './world.ts'

const isPrimary = ({ sides, nowMs }: World, at: At): boolean => isLive(sides[at].instances[0]!, nowMs)

const isPromoting = ({ sides }: World, at: At): boolean => sides[at].work?.acted === false

const reachEachOther = (world: World): boolean =>
  pair.every(at => isRunning(world.sides[at])) && !(isCut(world, 0, 1) && isCut(world, 1, 0))

function change(t: Transition, at: At, fields: Partial<Copy>): void {
  t.side(at).copy = { ...t.side(at).copy, ...fields }
}

/** A primary is never the target of a resync. */
export const mayConnect = (world: World): boolean =>
  !world.isLinked &&
  reachEachOther(world) &&
  !pair.some(at => isPrimary(world, at) && (isPrimary(world, other(at)) || !world.sides[at].copy.isComplete))

/** The resync is part of this event. Until its end, the copies count as not connected. */
export function connect(t: Transition): void {
  t.world.isLinked = true
  for (const at of pair) change(t, at, { isComplete: true, isAlone: false })
}

/** What a copy does at once: it notices a lost link, asks the handler, becomes primary, and confirms a write. */
export function serve(t: Transition, at: At): void {
  const { world } = t
  world.isLinked &&= reachEachOther(world)
  const side = t.side(at)
  if (!isRunning(side) || !(isPrimary(world, at) || isPromoting(world, at))) return
  const answer = world.isLinked || side.copy.isAlone ? 'allowed' : askHandler(t, at)
  if (answer === 'pending') return
  if (isPromoting(world, at)) {
    if (answer === 'refused' || (world.isLinked && isPrimary(world, other(at)))) return t.finish(at, false)
    checkComplete(world, at, 'D1', 'starts the data')
    t.act(at)
  }
  if (world.isLinked || answer === 'refused') return
  checkComplete(world, at, 'D2', 'confirms a write')
  if (t.side(other(at)).copy.isComplete) t.say(at, '(confirms a write alone)')
  change(t, at, { isAlone: true })
  change(t, other(at), { isComplete: false })
}

function askHandler(t: Transition, at: At): 'allowed' | 'pending' | 'refused' {
  const side = t.side(at)
  if (side.cluster === undefined) return 'pending'
  const syncReport = side.cluster.groups.get(groupName)!.syncReport
  if (syncReport?.is !== 'alone' || syncReport.atMs < t.nowMs) tellAlone(t, at)
  const { is } = aloneAnswer(side.cluster, t.setting.group)
  if (is !== 'unrecorded') return is
  return side.cluster.members.peers.get(nodes[other(at)])!.health === 'dead' ? 'allowed' : 'pending'
}

const tellAlone = (t: Transition, at: At): void =>
  t.feed(at, { type: 'sync-report', group: groupName, is: 'alone', atMs: t.nowMs })

/** The round of the agent, once per quantum; see `agents/drbd/care.ts`. It waits for an in-sync check that has not ended. */
export function care(t: Transition, at: At): void {
  const { cluster, syncCheck } = t.side(at)
  if (cluster === undefined || syncCheck !== undefined) return
  const { isLinked } = t.world
  const isApart = !isLinked && isPrimary(t.world, at)
  const syncReport = cluster.groups.get(groupName)!.syncReport?.is
  if (cluster.groups.get(groupName)!.lacksReadinessCheck) t.feed(at, { type: 'unready', group: groupName, is: false })
  if (isApart !== cluster.flags.has('unreplicated'))
    t.feed(at, { type: 'flags', flags: isApart ? ['unreplicated'] : [] })
  if (isApart && syncReport !== 'alone') tellAlone(t, at)
  if (isLinked && syncReport !== 'in-sync') t.side(at).syncCheck = { atMs: t.nowMs }
}

/** The manager learns that the copies were in sync when the in-sync check began. */
export function endSyncCheck(t: Transition, at: At): void {
  const { atMs } = t.side(at).syncCheck!
  t.side(at).syncCheck = undefined
  t.feed(at, { type: 'sync-report', group: groupName, is: 'in-sync', atMs })
}
