/** What `tandem status` shows about one group: where it is, why, what it waits for, and what happens if its node dies. Pure. */

import { type AdviceStep, type Advised, advise, onEach, toType } from '../common/advice.ts'
import { becauseOf } from '../common/reasons.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Claim, Group, GroupName, NodeId } from '../common/types.ts'
import { claimOf, holders } from '../core/claims.ts'
import { isInvalid } from '../core/copies.ts'
import { mayHaveMore } from '../core/copyAges.ts'
import { isHard, unfit } from '../core/fitness.ts'
import { checksOf, isLessSick } from '../core/health.ts'
import { candidates, lastResorts, reasonsAgainst, successors, unwritableSuccessor, whyUnable } from '../core/hosting.ts'
import { firstWaitText } from '../core/loneStart.ts'
import { isolationAdvice, isolationText, lostAdvice, refusesAlone, silentNodes } from '../core/lostNodes.ts'
import { whyStaysSick } from '../core/moves.ts'
import { countsAsNoData } from '../core/newestData.ts'
import { isStoppedByOperator, mayStartByDisk, stoppedText } from '../core/operatorStops.ts'
import { isLeftOut, recordOf } from '../core/records.ts'
import { nextAttempt, whyNoAttempt } from '../core/retries.ts'
import { isFree } from '../core/silence.ts'
import { unansweredOn } from '../core/silentAddresses.ts'
import { obstacles, obstacleText, stepsToTake, whyNotTaken, whyOnlyByOrder } from '../core/starting.ts'
import { type Cluster, groupState, isLongSilent, ownerOf } from '../core/state.ts'
import { type Outlook, takerAmong } from '../core/takeover.ts'
import type { Peer } from '../membership/membership.ts'
import type { CheckStatus, GroupStatus, ResourceStatus } from '../protocol/status.ts'
import { failureLimitsOf, recentFailures } from '../resources/run.ts'
import { hasData } from '../resources/safetyClass.ts'
import { standstillOf } from './copies.ts'
import { fateText, type Takeover } from './fates.ts'
import { failbackOf } from './moveHistory.ts'
import { runsHere } from './runsHere.ts'
import { healthOf, isSickFor } from './sickness.ts'
import { answersOf } from './silentAddresses.ts'
import { disarmedMeaning, maintenanceMeaning } from './suspended.ts'

export interface GroupSurroundings {
  readonly nowMs: number
  /** Seconds until this service address stops answering, unless its lease is renewed; undefined: the address has no such limit. */
  readonly leaseS: (resource: string) => number | undefined
  /** Why no other node could start the group with current data, for example because of DRBD; undefined: not known. */
  readonly lacking?: (group: GroupName) => string | undefined
  /** Whether the node `to` would take over the group if the node `from` fell silent. */
  readonly outlook?: (group: Group, from: NodeId, to: NodeId) => Outlook
  /** A few words about the state of a running resource, for example about its DRBD device. */
  readonly noteOf?: (resource: string) => string | undefined
  /** When the group entered its present state, by the monotonic clock; undefined: before this process started. */
  readonly sinceMs: (group: string) => number | undefined
  /** The node to which the group was assigned before its last move; undefined: not known. */
  readonly formerOwner: (group: string) => NodeId | undefined
  readonly takeovers?: (group: string) => GroupStatus['takeovers']
  /** The steps that an agent has advised after the last start or stop, if that has failed. */
  readonly stepsAfter?: (op: 'start' | 'stop', group: GroupName) => readonly AdviceStep[]
  /** The checks from agents.ini that run on this node for the group. */
  readonly checksOf?: (group: GroupName) => readonly CheckStatus[]
}

export function groupStatus(c: Cluster, group: Group, around: GroupSurroundings): GroupStatus {
  const { owner, epoch, by, because } = c.groups.get(group.name)!.assignment
  const held = holders(c, group).filter(node => !isLongSilent(c, node))
  const heldAs = (state: Claim['state']): NodeId[] => held.filter(node => claimOf(c, group, node)!.state === state)
  // Each start of tandemd checks all groups. That is no sign of a second copy beside the one that serves.
  const uncheckedOn = heldAs('running').length > 0 ? heldAs('unknown') : []
  const on = held.filter(node => !uncheckedOn.includes(node))
  const failedOn = group.homes.filter(node => claimOf(c, group, node)?.failed === true)
  const still = suspendedText(c, group)
  const able = still !== undefined ? undefined : nextNode(c, group, on[0] ?? owner)
  const outlook = (able !== undefined && on.length > 0 && around.outlook?.(group, on[0]!, able)) || {}
  const notTaken = outlook.isChosen ? undefined : outlook.why
  const noData = able !== undefined && on.length > 0 ? around.lacking?.(group.name) : undefined
  // Why the node that would take over could not start the group. This matters only while the group runs somewhere.
  const lacking =
    able !== undefined && on.length > 0
      ? (whyNot(c, group, able, noData) ?? notTaken ?? noData ?? lackingThere(c, group, [...on, able]))
      : undefined
  // A sick node takes over from a dead one, but nothing says that the service would work there.
  const unproven = able !== undefined && on.length > 0 && !lacking ? whyUnproven(c, group, able) : undefined
  const successor = (lacking ?? unproven) === undefined ? able : undefined
  const state = stateOf(c, group, on, failedOn, successor)
  const frozenOn = on.find(node => claimOf(c, group, node)?.frozen)
  const isFrozen = frozenOn !== undefined && on.length === 1 && (state === 'running' || state === 'alone')
  const why =
    (isFrozen ? `its disk is frozen on ${frozenOn}, so its programs hang${seeThere(c, frozenOn)}` : undefined) ??
    whySick(c, group, state, on) ??
    (state === 'alone' && unproven !== undefined
      ? `no healthy node could take it: ${unproven}`
      : whyGroup(c, group, state, on, successor, lacking))
  const record = recordOf(c, group)
  const invalidOn = group.homes.filter(node => isInvalid(c, group, node))
  const surplusOn = invalidOn.filter(node => mayHaveMore(c, group, node))
  const newestOn = record ? [] : group.homes.filter(node => claimOf(c, group, node)?.newest === true)
  const checks = around.checksOf?.(group.name) ?? []
  const attempt = nextAttempt(c, group)
  const failback = failbackOf(c, group, around.nowMs)
  const advice = adviceOf(c, group, on, failedOn)
  const isOrphan = on.length === 0 && c.members.peers.get(owner)?.health === 'dead' && !c.standing.isolated
  const steps = isOrphan && invalidOn.length === 0 ? stepsToTake(c, group) : undefined
  const { failed, blocked } = groupState(c, group.name).run
  const cure = ((blocked ?? failed) && around.stepsAfter?.(blocked ? 'stop' : 'start', group.name)) || []
  const since = around.sinceMs(group.name)
  const takeovers = around.takeovers?.(group.name)
  const taker = outlook.why === undefined ? successor : undefined
  const { afterS = c.config.timing.deadtimeMs / 1000, remark = '' } = outlook
  const doubt =
    taker && unansweredOn(c, group).includes(taker) ? ` (but ${taker} may be off the network of its address)` : ''
  const obstacle = lacking ?? outlook.why
  const lastResort =
    (obstacle ?? still ?? taker ?? unproven) ? undefined : lastResorts(c, group).find(node => node !== on[0])

  function fateOf(active: NodeId): Omit<Takeover, 'promised'> {
    const barred = (why: string) => ({ outlook: 'barred', detail: `(${why})` }) as const
    if (claimOf(c, group, active)?.state === 'blocked') return barred(`a stop failed on ${active}`)
    if (taker) return { outlook: 'starts', node: taker, afterS, detail: `about ${afterS} s later${remark}${doubt}` }
    if (unproven && !outlook.why) return { outlook: 'unproven', unproven: able!, detail: `(${unproven})` }
    if (outlook.isUnsure && outlook.why) return { outlook: 'unsure', detail: `(${outlook.why}${remark})` }
    // Without the name of the group, many groups share this sentence.
    if (still !== undefined) return barred(c.standing.maintained.has(group.name) ? 'in maintenance' : still)
    if (group.homes.length === 1) return { outlook: 'one-home', detail: `only ${active} may run it` }
    if (lastResort) return { outlook: 'last-resort', lastResort, detail: 'but that has failed there before' }
    return barred(obstacle ?? unableOnes(c, group, [active], false))
  }

  const isHalted = isStoppedByOperator(c, group.name)
  const fate = on[0] === undefined || isHalted ? undefined : fateOf(on[0])
  const promised = fate?.outlook === 'starts' && state !== 'blocked'
  const ifDies = fate
    ? `if ${on[0]} dies now: ${fateText(group.name, 1, { promised, ...fate })} ${fate.detail}`
    : isHalted
      ? `no node starts ${group.name} until an operator types: tandem start ${shellWord(group.name)}`
      : mayRunUnheard(c, group)
        ? `${group.name} might still run on ${owner}, from which no heartbeats arrive`
        : `${group.name} runs nowhere`
  const whyNone = (): string =>
    obstacle ?? unproven ?? (able === undefined && !still ? unableOnes(c, group, on) : ifDies)
  const refusedMoves = (on.length === 0 ? [] : group.homes).flatMap(to => {
    const [reason] = on.includes(to) ? [] : reasonsAgainst(c, group, to, 'order')
    return reason ? { to, why: reason.says } : []
  })
  const takeover = { promised, ...fate, ...(!promised && { why: whyNone() }) }
  return {
    name: group.name,
    home: group.homes[0]!,
    owner,
    state,
    on,
    ...(uncheckedOn.length > 0 && { uncheckedOn }),
    ...(on.includes(c.config.self) && { runsHere: runsHere(c, group, on, around.nowMs) }),
    ...(isFrozen && { frozen: true }),
    epoch,
    by,
    because: becauseOf(because, owner, around.formerOwner(group.name)),
    ...(why === undefined ? {} : { why }),
    ...(steps && { commands: steps }),
    ...(advice && { fix: advice.fix, commands: [...cure, ...advice.commands] }),
    ...(since === undefined ? {} : { sinceS: Math.round((around.nowMs - since) / 100) / 10 }),
    failedOn,
    ...(attempt && {
      nextAttempt: {
        node: c.config.self,
        action: attempt.action,
        inS: Math.max(0, Math.ceil((attempt.atMs - around.nowMs) / 1000)),
      },
    }),
    ...(failback && { failback }),
    outdatedOn: group.homes.filter(node => claimOf(c, group, node)?.outdated === true),
    ...(record && { allDataOn: group.homes.filter(node => !isLeftOut(c, group, node) && !invalidOn.includes(node)) }),
    ...(invalidOn.length > 0 && { invalidOn }),
    ...(surplusOn.length > 0 && { surplusOn }),
    ...(newestOn.length > 0 && { newestOn }),
    couldStartOn:
      still !== undefined
        ? []
        : successors(c, group).filter(node => (whyNot(c, group, node) ?? whyUnproven(c, group, node)) === undefined),
    ...(refusedMoves.length > 0 && { refusedMoves }),
    ...healthOf(c, group),
    ...answersOf(c, group),
    ...(group.noData && { dataNone: countsAsNoData(c, group) ? 'counts' : 'unconfirmed' }),
    ...(checks.length > 0 && { checks }),
    line: group.resources.map(({ name }) => name),
    resources: on.includes(c.config.self) ? resourcesOf(c, group, around, checks) : [],
    ...(takeovers === undefined ? {} : { takeovers }),
    ifDies,
    ...(on.length > 0 && { takeover }),
  }
}

/** The node that takes over the group if the node `active` dies. */
const nextNode = (c: Cluster, group: Group, active: NodeId): NodeId | undefined =>
  takerAmong(c, group, active === c.config.self ? successors(c, group) : candidates(c, group, active)) ??
  unwritableSuccessor(c, group, active)

/**
 * Why `node` could not start the group, for example because its data are outdated; undefined: no obstacle is known.
 * @param noData what this node knows to be wrong with the data. It says more than the flag in the heartbeats of `node`.
 */
function whyNot(c: Cluster, group: Group, node: NodeId, noData?: string): string | undefined {
  const { witness } = c.config
  if (witness !== undefined && c.members.peers.get(witness)?.health === 'dead')
    return `the witness ${witness} is not reachable, and ${node} needs its vote to take over`
  const reason = reasonsAgainst(c, group, node, 'promise').find(one => !isHard(one) && !one.startsAnyway)
  if (reason?.shows === undefined) return reason && `${node} ${reason.says}`
  return (
    (reason === unfit.unready && noData) || `${node} ${reason.says}; to see ${reason.shows}, type there: tandem status`
  )
}

/** Why it is not known that the group would work on that node; undefined: nothing speaks against it. */
function whyUnproven(c: Cluster, group: Group, node: NodeId): string | undefined {
  const reason = reasonsAgainst(c, group, node, 'promise').find(one => one.startsAnyway)
  return reason && `${node} ${reason.says}`
}

/** Each node sees only its own end of the replication, so the worse view counts. */
function lackingThere(c: Cluster, group: Group, nodes: readonly NodeId[]): string | undefined {
  const node = nodes.find(one => one !== c.config.self && claimOf(c, group, one)?.noSuccessor)
  return node && `${node} ${unfit.noSuccessor.says}${seeThere(c, node)}`
}

const seeThere = (c: Cluster, node: NodeId): string =>
  node === c.config.self ? '' : '; to see what to do, type there: tandem status'

function stateOf(
  c: Cluster,
  group: Group,
  on: readonly NodeId[],
  failedOn: readonly NodeId[],
  successor: NodeId | undefined,
): GroupStatus['state'] {
  const states = on.map(node => claimOf(c, group, node)!.state)
  if (states.includes('blocked')) return 'blocked'
  if (on.length === 0 && isStoppedByOperator(c, group.name)) return 'halted'
  if (on.length === 0) return failedOn.length > 0 ? 'failed' : mayRunUnheard(c, group) ? 'unknown' : 'stopped'
  if (states.includes('stuck')) return 'stuck'
  if (states.includes('running')) return successor === undefined && c.config.nodes.length > 1 ? 'alone' : 'running'
  // In maintenance nothing starts, and nobody looks what the operator has started since.
  if (states.includes('starting')) return c.standing.maintained.has(group.name) ? 'unknown' : 'starting'
  if (states.includes('stopping')) return 'stopping'
  return 'unknown'
}

/** No heartbeats arrive from the owner of the group, but the group may still run there. */
function mayRunUnheard(c: Cluster, group: Group): boolean {
  const { owner } = c.groups.get(group.name)!.assignment
  const peer = c.members.peers.get(owner)
  if (isLongSilent(c, owner)) return peer!.gen > 0 && peer!.report?.left !== true
  return peer?.health === 'dead' && !peer.left && peer.gen > 0 && !isFree(c, group, peer)
}

/** If `tandem disarm` or `tandem maintenance` prevents a take-over of the group, returns a sentence that says so. */
function suspendedText(c: Cluster, { name }: Group): string | undefined {
  if (c.standing.maintained.has(name)) return maintenanceMeaning(c, [name])
  return c.standing.disarmed ? disarmedMeaning(c) : undefined
}

/** For a group that runs on a sick node: what happens next. The problem of that node says which check fails. */
function whySick(c: Cluster, group: Group, state: GroupStatus['state'], on: readonly NodeId[]): string | undefined {
  const holder = state === 'running' || state === 'alone' ? on.find(node => isSickFor(c, group, node)) : undefined
  if (holder === undefined) return undefined
  if (c.standing.maintained.has(group.name)) return `${holder} is sick; ${maintenanceMeaning(c, [group.name])}`
  const areAllSick = group.homes.length > 1 && group.homes.every(node => isSickFor(c, group, node))
  if (areAllSick && !group.homes.some(node => isLessSick(c, group, node, holder)))
    return `all nodes are sick, so ${group.name} stays on ${holder} until one is ${checksOf(group).length > 1 ? 'less sick' : 'healthy'}`
  const stays = whyStaysSick(c, group)
  return `${holder} is sick; ${group.name} ${stays === undefined ? `goes to a ${areAllSick ? 'less sick' : 'healthy'} node` : `stays there, because ${stays}`}`
}

function whyGroup(
  c: Cluster,
  group: Group,
  state: GroupStatus['state'],
  on: readonly NodeId[],
  successor: NodeId | undefined,
  lacking: string | undefined,
): string | undefined {
  const { run } = c.groups.get(group.name)!
  if (state === 'blocked')
    return run.blocked === undefined
      ? `a stop failed on ${blockedNode(c, group, on)}, so no other node may start ${group.name}`
      : `a stop failed: ${run.blocked}`
  if (isStoppedByOperator(c, group.name)) return stoppedText(c, group.name)
  const still = suspendedText(c, group)
  if (still !== undefined && (state === 'alone' || c.standing.maintained.has(group.name))) return still
  const standstill = standstillOf(c, group)
  if (standstill !== undefined) return standstill.text
  const [unleased] = groupState(c, group.name).lapsed && state !== 'stopping' ? obstacles(c, group) : []
  if (unleased !== undefined) return `the lease of its addresses has ended: ${obstacleText(c, group, unleased)}`
  if (state === 'stuck')
    return on.includes(c.config.self) && run.failed !== undefined
      ? run.failed + whyItWaits(c, group)
      : `a resource failed too often on ${on.join(', ')}`
  if (state === 'alone') return `no other node could take it: ${lacking ?? unableOnes(c, group, on)}`
  if (state === 'starting' && on.includes(c.config.self) && run.job === undefined) {
    const [first] = obstacles(c, group)
    return first && obstacleText(c, group, first)
  }
  if (state === 'stopping' && on.includes(c.config.self) && run.failed !== undefined)
    return `${c.config.self} failed to run it: ${run.failed}`
  if (state === 'failed' && run.failed !== undefined)
    return `${c.config.self} failed to run it: ${run.failed}${whyItWaits(c, group)}`
  if (state === 'failed') {
    // A living node on which the group has failed says why in its own status.
    const canTell = ({ health, report }: Peer): boolean => health !== 'dead' && !!report?.claims.get(group.name)?.failed
    const waitsHere = ownerOf(c, group) === c.config.self
    return !waitsHere && [...c.members.peers.values()].some(canTell) ? undefined : whyStopped(c, group, successor)
  }
  return state === 'stopped' || (state === 'unknown' && on.length === 0) ? whyStopped(c, group, successor) : undefined
}

/** What keeps this node from a new attempt at a group that has failed here, as the end of a sentence; empty: nothing. */
export function whyItWaits(c: Cluster, group: Group): string {
  const { self } = c.config
  const barred = whyNoAttempt(c, group)
  if (barred !== undefined) return `; ${self} does not try again by itself, because ${barred}`
  const { run, assignment } = c.groups.get(group.name)!
  const [first] = run.retry.dueAtMs !== undefined && assignment.owner === self ? obstacles(c, group) : []
  return first === undefined ? '' : `; no new attempt yet: ${obstacleText(c, group, first)}`
}

/** Why a group that runs nowhere is not started. */
function whyStopped(c: Cluster, group: Group, successor: NodeId | undefined): string {
  const { self } = c.config
  const { owner } = c.groups.get(group.name)!.assignment
  const afterInitdead = `after ${firstWaitText(c.config)}`
  const isolated = isolationText(c)
  if (owner !== self) {
    const peer = c.members.peers.get(owner)
    if (peer?.health === 'unseen' && isolationAdvice(c) === undefined)
      return `it should run on ${owner}, which has not been heard yet; other nodes are allowed to take it over ${afterInitdead}`
    if (isolated !== undefined) return isolated
    if (isLongSilent(c, owner))
      return `${owner} is silent; this node was cut off or paused, so it listens for another deadtime before it may take over`
    const objection =
      peer?.health === 'dead' ? (whyNotTaken(c, group, undefined) ?? whyOnlyByOrder(c, group, owner)) : undefined
    if (objection !== undefined) return objection
    const why = whyUnable(c, group, owner)
    if (why === undefined)
      return `it should run on ${owner}; to see why ${owner} has not started it yet, type there: tandem status`
    if (successor !== undefined) {
      const [first] = successor === self ? obstacles(c, group) : []
      const here = first === undefined ? `${self} is about to take it over` : obstacleText(c, group, first)
      const there = `${successor} should take it over; to see why it has not, type there: tandem status`
      const next = successor === self ? here : there
      return `it should run on ${owner}, but ${owner} ${why}; ${next}`
    }
    return `it should run on ${owner}, but ${owner} ${why}, and no other node can take it over: ${unableOnes(c, group, [owner])}`
  }
  if (c.standby || c.leaving !== undefined)
    return `${self} ${whyUnable(c, group, self)} and no other node can take it: ${unableOnes(c, group, [self])}`
  if (isolated !== undefined) return isolated
  const [first] = obstacles(c, group)
  if (first === undefined && !mayStartByDisk(c, group))
    return 'waits until this node has saved the order "tandem start" to its disk'
  return first === undefined ? 'about to be started' : obstacleText(c, group, first)
}

/** The other nodes that `haresources` allows for the group, and why each of them cannot run it now. */
function unableOnes(c: Cluster, group: Group, except: readonly NodeId[], withCause = true): string {
  const others = group.homes.filter(node => !except.includes(node))
  const why = (node: NodeId): string => whyUnable(c, group, node, withCause) ?? 'does not hear this node'
  return others.length === 0
    ? `only ${group.homes.join(', ')} may run it`
    : others.map(node => `${node} ${why(node)}`).join('; ')
}

const blockedNode = (c: Cluster, group: Group, on: readonly NodeId[]): NodeId | undefined =>
  on.find(node => claimOf(c, group, node)?.state === 'blocked')

/** Advice for a group that is failed, blocked, stopped by an operator or in maintenance: what to type, and on which node. */
function adviceOf(c: Cluster, group: Group, on: readonly NodeId[], failedOn: readonly NodeId[]): Advised | undefined {
  if (c.standing.maintained.has(group.name))
    return advise(toType('to end the maintenance', `tandem maintenance off ${shellWord(group.name)}`))
  const blockedOn = blockedNode(c, group, on)
  const command = `tandem clear ${shellWord(group.name)}`
  if (blockedOn !== undefined)
    return advise({
      text: `make sure that ${group.name} is stopped on ${blockedOn}, then type there`,
      command,
      on: blockedOn,
    })
  if (isStoppedByOperator(c, group.name)) return advise(toType('to start it', `tandem start ${shellWord(group.name)}`))
  const standstill = standstillOf(c, group)
  if (standstill !== undefined) return standstill
  if (failedOn.length === 0) return undefined
  const isLastCopy = group.homes.every(node => node === c.config.self || silentNodes(c).includes(node))
  const lost = isLastCopy ? lostAdvice(c) : undefined
  if (lost !== undefined && refusesAlone(c, group)) return lost
  const living = failedOn.filter(node => c.members.peers.get(node)?.health !== 'dead')
  const repair = onEach(`repair the cause, then type on ${living.join(' and on ')}`, command, living)
  // `tandem clear` would only bring such an obstacle to light.
  const isBarred = lost && hasData(group) && obstacles(c, group).some(({ passes }) => !passes)
  return living.length > 0 || isBarred ? advise(...repair, ...(isBarred ? lost.commands : [])) : undefined
}

function resourcesOf(
  c: Cluster,
  group: Group,
  around: GroupSurroundings,
  checks: readonly CheckStatus[],
): readonly ResourceStatus[] {
  const { run } = c.groups.get(group.name)!
  return group.resources.map(({ name, address }, index) => {
    const passes = checks.find(({ resource }) => resource === name)?.passes
    if (passes === false) return { name, state: 'failed' }
    const inJob = run.job !== undefined && index >= run.job.first && index <= run.job.last
    const moving = inJob && run.job!.op !== 'probe' ? (run.job!.op === 'start' ? 'starting' : 'stopping') : undefined
    const state = !run.known
      ? 'unknown'
      : (moving ?? (index < run.up ? 'running' : index < run.live ? 'unknown' : 'stopped'))
    const leaseS = address ? around.leaseS(name) : undefined
    const notes =
      state === 'running'
        ? [around.noteOf?.(name), passes && 'check passes', restartsText(c, group, index, around.nowMs)]
        : []
    const note = notes.filter(text => text !== undefined).join('; ') || undefined
    return { name, state, ...(leaseS === undefined ? {} : { leaseS }), ...(note === undefined ? {} : { note }) }
  })
}

/** How often the resource was restarted in place, and a warning if no restart is left. */
function restartsText(c: Cluster, group: Group, index: number, nowMs: number): string | undefined {
  const times = recentFailures(c.groups.get(group.name)!.run, group, nowMs).filter(({ at }) => at === index).length
  if (times === 0) return undefined
  const { retries, forgetAfterMs } = failureLimitsOf(group.resources[index]!)
  const next = times < retries ? '' : `; at its next failure ${c.config.self} gives ${group.name} up`
  return `restarted ${times === 1 ? 'once' : `${times} times`} within ${Math.ceil(forgetAfterMs / 60_000)} min${next}`
}
