/** Checks the safety rules of the simulator, based on the actual state of the world and not on what the nodes report. */
import { leaseSeconds, silentAfterMs } from '../../src/common/lease.ts'
import type { Job } from '../../src/common/types.ts'
import { type At, groupName, nodes, other, type Setting } from './setting.ts'
import { isLive, type Side, type World } from './world.ts'

export class Violation extends Error {}

export function check(holds: boolean, rule: string, text: () => string): void {
  if (!holds) throw new Violation(`${rule}: ${text()}`)
}

const silentMs = (world: World, side: Side): number => world.nowMs - side.provedAtMs

export const hearsNoPeer = (setting: Setting, world: World, side: Side): boolean =>
  world.nowMs - side.heardAtMs >= silentAfterMs(setting.timing)

/** S1: a resource that becomes live on this node, by a start or a renewed lease, must not be live on the other node. */
export function checkOneHolder(setting: Setting, world: World, at: At, index: number, started: boolean): void {
  const newHolder = world.sides[at]
  const oldHolder = world.sides[other(at)]
  const otherInstance = oldHolder.instances[index]!
  if (!isLive(otherInstance, world.nowMs)) return
  const what = () =>
    `${setting.group.resources[index]!.name} is live on ${nodes[other(at)]} and now on ${nodes[at]} too`
  check(!setting.fencing, 'S1', () => `${what()}, with fencing`)
  if (started)
    check(
      newHolder.startedAfterSilence,
      'S1',
      () => `${what()}, although that had heard ${nodes[other(at)]} within deadtime`,
    )
  if (leaseSeconds(setting.timing) === 0 || !setting.group.resources[index]!.address) return
  // When a cut is over, the old holder can renew a lease that it will end soon.
  const hasLostGroup =
    oldHolder.cluster !== undefined && oldHolder.cluster.groups.get(groupName)!.assignment.owner !== nodes[other(at)]
  check(
    otherInstance.peerUnheard || (hasLostGroup && newHolder.cutFrom),
    'S1',
    () => `${what()}, although ${nodes[other(at)]} heard ${nodes[at]}`,
  )
  check(newHolder.cutFrom || unheard(world, other(at)), 'S1', () => `${what()}, although they hear each other`)
}

/** D1, D2: a node that starts the data or confirms a write has every confirmed write. With a witness, this is the only law. */
export function checkComplete(world: World, at: At, rule: 'D1' | 'D2', deed: string): void {
  check(
    world.sides[at].copy.isComplete,
    rule,
    () => `${nodes[at]} ${deed} without writes that ${nodes[other(at)]} confirmed`,
  )
}

/** S17: a node gives the group away for a lost carrier only if it has none, and only to a node that has one or lost it later. */
export function checkHandOver(world: World, at: At): void {
  const [mine, theirs] = [world.sides[at].noCarrierSinceMs, world.sides[other(at)].noCarrierSinceMs]
  check(mine !== undefined, 'S17', () => `${nodes[at]} gives the group away for a lost carrier, but has a carrier`)
  check(
    theirs === undefined || theirs > mine!,
    'S17',
    () => `${nodes[other(at)]} gets the group, and has no carrier either`,
  )
}

/** True if the other node has not accepted the last datagram of this node. */
export function unheard(world: World, at: At): boolean {
  const { beat } = world.sides[at]
  const session = world.sides[other(at)].beat?.peers[0]?.session
  return beat === undefined || session?.boot !== beat.boot || session.newest < beat.sent.seq
}

/** The other node has acknowledged no recent datagram, and has not just begun to count the silence anew after a pause. */
function isUnacknowledged({ timing }: Setting, world: World, at: At): boolean {
  const { readMarkAtMs, traces } = world.sides[at].cluster!.members
  const ackedMs = traces.get(nodes[other(at)])!.echoedSentAtMs ?? Number.NEGATIVE_INFINITY
  const hasWoken = world.sides[other(at)].beat?.pause?.wokeAtMs === world.nowMs
  return !hasWoken && readMarkAtMs - ackedMs >= timing.deadtimeMs - 2 * timing.keepaliveMs
}

/** S2, S3, S4, S10, S13, S14: checks that a job may begin. */
export function checkJob(setting: Setting, world: World, at: At, job: Job): void {
  const side = world.sides[at]
  const self = nodes[at]
  const cluster = side.cluster!
  const { assignment, run } = cluster.groups.get(groupName)!
  check(side.work === undefined, 'S3', () => `${self} begins to ${job.op} while another job runs`)
  if (job.op === 'probe') return
  if (job.op === 'stop') {
    const above = side.instances.findIndex((instance, index) => index > job.last && isLive(instance, world.nowMs))
    check(above < 0, 'S3', () => `${self} stops resource ${job.last}, but ${above} above it is live`)
    // The other node will take over soon, or this node cannot rule that out.
    const isUncounted = cluster.standing.isolated && (unheard(world, at) || isUnacknowledged(setting, world, at))
    const reason =
      assignment.owner !== self ||
      cluster.standby ||
      cluster.leaving !== undefined ||
      run.failed !== undefined ||
      run.blocked !== undefined ||
      isUncounted
    check(reason, 'S14', () => `${self} stops the group although it owns it and nothing is wrong`)
    return
  }
  check(job.first <= side.up, 'S3', () => `${self} starts resource ${job.first} when only ${side.up} below it run`)
  check(!cluster.standby && cluster.leaving === undefined, 'S13', () => `${self} starts in standby or while leaving`)
  check(assignment.owner === self, 'S2', () => `${self} starts the group, which belongs to ${assignment.owner}`)
  const there = world.sides[other(at)]
  const blocked = there.cluster?.groups.get(groupName)?.run.blocked !== undefined
  check(
    !(blocked && side.knowsBlocked),
    'S4',
    () => `${self} starts the group, which is blocked on ${nodes[other(at)]}`,
  )
  if (job.first === 0) checkActivation(world, at, assignment.epoch)
  side.startedAfterSilence = silentMs(world, side) >= setting.timing.deadtimeMs
  // Without fencing, a node may start the group without a report of the other node only after a silence of deadtime.
  check(
    side.startedAfterSilence || !actuallyHolds(world, there),
    'S2',
    () => `${self} starts the group although ${nodes[other(at)]} holds it and was heard within deadtime`,
  )
}

const actuallyHolds = ({ nowMs }: World, { instances, work }: Side): boolean =>
  work?.job.op === 'start' || instances.some(instance => isLive(instance, nowMs))

/** S10: each move of the group starts it on one node only. */
function checkActivation(
  world: World,
  at: At,
  { counter, minter }: { counter: number; minter: (typeof nodes)[number] },
): void {
  const before = world.activations.find(one => one.counter === counter && one.minter === minter)
  if (before?.at === at) return
  check(
    before === undefined,
    'S10',
    () => `the group was started for move ${counter}/${minter} on ${nodes[other(at)]} and now on ${nodes[at]}`,
  )
  world.activations = [...world.activations, { counter, minter, at }]
}

/** S11: a node is declared dead only after deadtime, or after initdead if it was never seen. */
export function checkDeclaredDead(setting: Setting, world: World, at: At, neverSeen: boolean): void {
  const side = world.sides[at]
  const ms = neverSeen ? Math.min(world.nowMs - side.bornAtMs, silentMs(world, side)) : silentMs(world, side)
  const limitMs = neverSeen ? setting.timing.initdeadMs : setting.timing.deadtimeMs
  check(ms >= limitMs, 'S11', () => `${nodes[at]} declares ${nodes[other(at)]} dead after ${ms} ms`)
  side.cutFrom = unheard(world, other(at))
}
