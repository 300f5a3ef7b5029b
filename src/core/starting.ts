/**
 * May this node start a group now? Only when every other node has stopped it and agrees, or is certainly gone.
 *
 * Each obstacle to a start is one entry in `constraints`: when it applies, its text, and which `--accept-...` option overrides it.
 * For each peer, the first entry that applies counts. Starts, orders, `tandem status`, `--dry-run` and the log all use this list.
 */

import { type Advised, advise, toType, withFix } from '../common/advice.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Claim, Group, NodeId } from '../common/types.ts'
import { isOfFormerGroup } from '../membership/claims.ts'
import { deadtimeOf, markFenced, type Peer } from '../membership/membership.ts'
import { sameEpoch } from '../resources/epoch.ts'
import {
  copiedResources,
  hasData,
  isFencedByRecord,
  isStorage,
  needsCopy,
  recordedResource,
} from '../resources/safetyClass.ts'
import { hasOtherFiles, isOnUnlistedNode, mayUnlistedStop, otherFilesText } from './changedFiles.ts'
import { claimOf } from './claims.ts'
import { isAnyInvalid, isInvalid, isPartial } from './copies.ts'
import { invalidText, lossText, whyNotAloneWith } from './copyAdvice.ts'
import { hasOldRecord, mayHaveForgotten } from './dirtyFlags.ts'
import type { Risk } from './events.ts'
import { hasChecks, isSick, lacksVerdict } from './health.ts'
import { canRun, whyNotOrdered, whyUnable } from './hosting.ts'
import { lacksData } from './localData.ts'
import { firstWaitText } from './loneStart.ts'
import { declareLost, lacksQuorum, lostAdvice, partialAdvice, refusesAlone } from './lostNodes.ts'
import { mayHaveData, startsThereFirst } from './newestData.ts'
import {
  isBehind,
  isLeftOut,
  leftUnreplicated,
  mayWriteAlone,
  recordIdOf,
  recordOf,
  whyNoRecordFor,
} from './records.ts'
import { sharersOf, withSharers } from './sharedDevices.ts'
import { isGone, notFencedText, silenceFor, silences, type Text } from './silence.ts'
import { acceptanceOf, type Cluster, keyOnBoot, type Silence } from './state.ts'
import { byQuorum, isPair, knowsWeStart, safeUntilMs, supportedAtMs } from './votes.ts'
import { isReleased, letsPeerGoFirst } from './yielding.ts'

/** The facts for deciding whether one peer prevents this node from starting one group. */
interface Case {
  readonly c: Cluster
  readonly group: Group
  readonly peer: Peer
  readonly claim: Claim | undefined
  readonly kind: Kind
  /** For a dead node: may the group be taken from it? */
  readonly silence: Silence
  /** The peer has stopped the group and pledged to start nothing, so this node may start it before the peer confirms the move. */
  readonly isReleased: boolean
  /** `supportedAtMs`, which is the same for all peers. */
  readonly supportedMs: number
}

/** The state of a peer. `unseen`: not heard yet. `gone`: shut down or fenced. */
type Kind = 'unseen' | 'alive' | 'dead' | 'gone'

interface Constraint extends Text {
  readonly code: string
  /** Applies only to nodes of this kind; missing: to all. */
  readonly of?: Kind
  /** The obstacle prevents even the restart of a resource in a group that this node already runs. */
  readonly always?: true
  readonly when: (x: Case) => boolean
}

/**
 * A stop of the group failed on another node. If that node is dead, an operator types `tandem clear` on this node to declare that
 * the group is stopped there.
 */
const blocked = (where: 'here' | 'there') =>
  ({
    code: 'blocked',
    says: (_, node, group) =>
      `a stop failed on ${node}, so the group may still run there; make sure that it is stopped there, then type ${where}: tandem clear ${shellWord(group.name)}`,
  }) satisfies Partial<Constraint>

const blockedOnDead: Constraint = {
  ...blocked('here'),
  of: 'dead',
  when: ({ c, group, peer, claim }) =>
    claim?.state === 'blocked' && !c.declaredStopped.has(keyOnBoot(group.name, peer)), // rule: failed-stop-outlives-silence
}

const stale: Constraint = {
  code: 'stale',
  when: ({ c, group, peer }) => mayBeStale(c, group, peer), // rule: no-start-on-stale-data
  says: (c, node, group) =>
    `${node} has not been heard since this node started, and may have newer data${staleRemark(c, node, group)}`,
  override: 'stale-disk',
}

const loneLeaver: Constraint = {
  code: 'stale',
  when: ({ c, group, peer }) =>
    c.records !== undefined && recordIdOf(group) !== undefined && !recordOf(c, group) && leftUnreplicated(peer), // rule: no-start-after-lone-writer-left
  says: (_, node) => `${node} had written without replication before it was shut down, and may have newer data`,
  override: 'stale-disk',
}

const noRecord: Constraint = {
  code: 'no-record',
  when: ({ c, group, peer }) => peer.node !== c.config.witness && !!whyNoRecordFor(c, group, c.config.self), // rule: start-alone-needs-second-host
  says: (c, _, group) => whyNoRecordFor(c, group, c.config.self)!,
  override: 'stale-disk',
}

const otherNodes: Constraint = {
  code: 'other-nodes',
  when: ({ c, group, peer }) => isOnUnlistedNode(c, group, peer), // rule: group-may-run-on-unlisted-node
  says: (_, node) =>
    `ha.cf on ${node} lists a node that ha.cf here does not, and the group might run there: make the "node" lines equal, then type on both: tandem reload`,
}

const constraints: readonly Constraint[] = [
  {
    code: 'doubtful',
    always: true,
    when: ({ c, peer, isReleased }) => peer.isReportOld && !isReleased && !isOverdueWitness(c, peer), // rule: no-start-on-old-report
    says: (_, node) => `this node was paused, restarted or cut off; it waits for the next heartbeat of ${node}`,
    passes: true,
  },
  {
    code: 'unseen',
    always: true,
    when: ({ kind }) => kind === 'unseen', // rule: no-start-before-peer-was-seen
    says: (c, node) =>
      `waits for the first heartbeat of ${node}; if none arrives, this node starts the group after ${firstWaitText(c.config)}`,
    passes: true,
  },
  {
    code: 'released',
    when: ({ c, group }) => isReleased(c, group),
    says: (_, node) =>
      `this node has no carrier for its addresses and does not hear ${node}, so it leaves the group to ${node} for some seconds`,
    passes: true,
  },
  {
    code: 'invalid-copy',
    always: true,
    when: ({ c, group, peer }) => peer.node !== c.config.witness && isInvalid(c, group, c.config.self),
    says: (c, _, group) => invalidText(c, group, c.config.self)!,
    override: 'stale-disk',
  },
  {
    code: 'invalid-copy',
    when: ({ c, group, peer }) => isInvalid(c, group, peer.node) && !!whyNotAloneWith(c, group, c.config.self),
    says: (c, node, group) => `${invalidText(c, group, node)}, and ${whyNotAloneWith(c, group, c.config.self)}`,
    override: 'stale-disk',
  },
  {
    code: 'lacks-data',
    always: true,
    when: ({ c, group, peer }) => group.homes.includes(peer.node) && lacksData(c, group), // rule: no-start-without-local-data
    says: (c, _, group) =>
      `nothing replicates the data of ${group.name}, and another node has served it last, so ${c.config.self} would serve empty or old data; the group starts on that node when it is back`,
    override: 'stale-disk',
  },
  {
    code: 'old-copy',
    always: true,
    when: ({ c, group, peer }) => peer.node !== c.config.witness && isBehind(c, group, c.config.self), // rule: no-start-on-old-copy
    says: (c, node) => `${node} has gone on alone, and may have confirmed writes that ${c.config.self} lacks`,
    override: 'stale-disk',
  },
  // The entries below advise an override, which does not lift a failed stop. A fence does, so with fence lines they come first.
  { ...blockedOnDead, when: x => !x.c.config.fencing && blockedOnDead.when(x) },
  ...Object.entries(silences).map(([code, text]) => ({
    ...text,
    code,
    of: 'dead' as const,
    when: ({ silence }: Case) => silence === code, // rule: silent-peer-forbids-start
  })),
  {
    code: 'goes-second',
    of: 'dead',
    when: ({ c, group, peer }) => letsPeerGoFirst(c, group, peer), // rule: rivals-wait-differently
    says: (_, node) =>
      `${node} is silent but may be alive, and may be about to start the group; this node waits some seconds to see whether it does`,
    override: 'two-holders',
  },
  {
    code: 'unwritable',
    of: 'dead',
    when: ({ c, group, peer }) => reliesOnFullDisk(c, peer) && c.groups.get(group.name)!.run.live === 0, // rule: no-start-with-full-disk-beside-silent-peer
    says: (_, node) =>
      `this node cannot write its state folder, so it has reported that it takes nothing over; ${node} is silent, and might rely on that and still run the group`,
    override: 'two-holders',
  },
  { ...stale, of: 'dead' },
  { ...stale, of: 'gone', when: x => x.peer.fenced?.by === 'switch' && stale.when(x) }, // rule: off-node-may-have-newer-data
  { ...loneLeaver, of: 'gone' },
  { ...noRecord, of: 'dead' },
  { ...noRecord, of: 'gone' },
  blockedOnDead,
  { ...blocked('there'), of: 'alive', always: true, when: ({ claim }) => claim?.state === 'blocked' },
  {
    code: 'still-held',
    of: 'alive',
    always: true,
    when: x => x.claim !== undefined && x.claim.state !== 'stopped' && !isFrozenOut(x), // rule: peer-has-stopped
    says: (c, node, group) =>
      `waits until ${node} has stopped the group (state there: ${claimOf(c, group, node)?.state})`,
    passes: true,
  },
  {
    code: 'left-out',
    of: 'alive',
    when: ({ c, group, peer }) => peer.node !== c.config.witness && isLeftOut(c, group, c.config.self),
    says: (_, node) => `waits until ${node} has saved that this node has all data`,
    passes: true,
  },
  {
    ...silences['pledged-no-start'],
    code: 'pledged-no-start',
    of: 'alive',
    when: ({ c, peer }) => mayTakeOurs(c, peer),
  },
  {
    code: 'other-files',
    of: 'alive',
    when: ({ c, group, peer }) => hasOtherFiles(c, group, peer),
    says: (_, node) => otherFilesText(node),
  },
  { ...otherNodes, of: 'alive' },
  { ...otherNodes, of: 'alive', when: ({ c, peer }) => mayUnlistedStop(c, peer) }, // rule: wait-for-stop-on-unlisted-node
  { ...otherNodes, of: 'dead', override: 'two-holders' },
  { ...otherNodes, of: 'gone', override: 'two-holders' },
  {
    code: 'newest-data',
    of: 'alive',
    when: ({ c, group, peer }) => startsThereFirst(c, group, peer), // rule: newest-data-start-first
    says(c, node, group) {
      const why = whyUnable(c, group, node)
      return `${node} was running when this node was not, and may have newer data, so ${node} must start the group first${why === undefined ? '' : `, but ${why}`}`
    },
    override: 'stale-disk',
  },
  {
    code: 'dirty',
    when: ({ c, group, peer }) => mayHaveForgotten(c, group, peer), // rule: no-start-of-dirty-group
    says: (_, node) =>
      `${node} may have newer data, and has no record of whether it ran the group last: it could not write its state folder, has lost it, or has another release; to start the group there, type on ${node}: tandem takeover all`,
    override: 'stale-disk',
  },
  {
    code: 'dirty',
    when: ({ c, group, peer }) => hasOldRecord(c, group, peer), // rule: old-record-gives-way
    says: (_, node) =>
      `${node} may have newer data: it ran the group alone after this node could not write its state folder; to start the group there, type on ${node}: tandem takeover all`,
    override: 'stale-disk',
  },
  {
    code: 'not-agreed',
    of: 'alive',
    when: ({ c, group, claim, isReleased }) => !isReleased && !isAgreed(c, group, claim), // rule: peer-agrees-on-assignment
    says: (_, node) => `waits for ${node} to confirm that the group has moved here`,
    passes: true,
  },
  {
    code: 'deaf',
    of: 'alive',
    when: x => !x.isReleased && !isSafeFromTakeover(x),
    says: (_, node) => `waits until ${node} hears this node again: until then ${node} might start the group too`,
    passes: true,
  },
  {
    code: 'no-verdict',
    of: 'alive',
    when: ({ c, group, peer }) => awaitsVerdict(c, group, peer),
    says: (c, node, group) =>
      `waits for the first result of the health checks ${lacksVerdict(c, group, c.config.self) ? 'here' : `on ${node}`}`,
    passes: true,
  },
]

const ofKind = (kind: Kind): readonly Constraint[] => constraints.filter(({ of = kind }) => of === kind)
const constraintsOf = { unseen: ofKind('unseen'), alive: ofKind('alive'), dead: ofKind('dead'), gone: ofKind('gone') }

interface Obstacle extends Text {
  readonly code: string
  readonly node: NodeId
}

/**
 * What prevents this node from starting a group.
 *
 * @param goesOn true if this node only restarts resources of a group that it has run all along. No other node was allowed to start
 * the group meanwhile, so only the obstacles marked `always` apply.
 */
export function obstacles(c: Cluster, group: Group, goesOn = isToRestart(c, group)): readonly Obstacle[] {
  const own = ownObstacles(c, group, goesOn)
  if (goesOn || group.sharesDevice === undefined) return own
  return [...own, ...sharersOf(c, group).flatMap(sharer => obstaclesThrough(c, sharer))]
}

/** These do not show that another node may hold a group. */
const onlyForItself: readonly string[] = ['stale', 'no-verdict']

/** A group starts only where all groups that mount its device could start. So they are never on two nodes, just as one group is not. */
function obstaclesThrough(c: Cluster, sharer: Group): readonly Obstacle[] {
  const cause = `${sharer.name} mounts the same device`
  const found = ownObstacles(c, sharer, false)
    .filter(({ code }) => !onlyForItself.includes(code))
    .map((one): Obstacle => ({ ...one, says: (now, node) => `${cause}: ${one.says(now, node, sharer)}` }))
  const { owner } = c.groups.get(sharer.name)!.assignment
  if (owner === c.config.self) return found
  const says = (): string => `${cause}, and belongs to ${owner}; waits until both groups belong to one node`
  return [...found, { code: 'same-device', node: owner, says, passes: true }]
}

function ownObstacles(c: Cluster, group: Group, goesOn: boolean): readonly Obstacle[] {
  const found: Obstacle[] = []
  const supportedMs = supportedAtMs(c)
  for (const peer of c.members.peers.values()) {
    if (wasSilentBeforeChange(c, group, peer)) continue
    const constraint = against(caseOf(c, group, peer, goesOn, supportedMs), goesOn)
    if (constraint !== undefined) found.push({ ...constraint, node: peer.node })
  }
  return found
}

/** The group ran here beside that dead peer until a reload stopped a part of it, and nothing has been heard of the peer since. */
function wasSilentBeforeChange({ groups, members }: Cluster, { name }: Group, { node, health }: Peer): boolean {
  if (health !== 'dead' || !groups.get(name)!.run.trial?.silent.includes(node)) return false
  return members.traces.get(node)!.arrivedAtMs <= members.bornAtMs
}

function caseOf(c: Cluster, group: Group, peer: Peer, goesOn: boolean, supportedMs: number): Case {
  const { health } = peer
  const kind = peer.left || peer.fenced ? 'gone' : health === 'late' || health === 'up' ? 'alive' : health
  const silence = kind === 'dead' && !goesOn ? silenceFor(c, group, peer) : 'free'
  const claim = peer.report?.claims.get(group.name)
  return { c, group, peer, claim, kind, silence, isReleased: isReleasedBy(c, group, peer), supportedMs }
}

const against = (x: Case, goesOn: boolean): Constraint | undefined =>
  constraintsOf[x.kind].find(
    one => (!goesOn || one.always) && one.when(x) && !(one.override && isAccepted(x, one.override)),
  )

/**
 * The peer has woken after this node has taken the data from it. It can confirm no write, and on a frozen disk its stop may never
 * end. So the take-over goes on, as it would if the peer had woken later.
 */
function isFrozenOut({ c, group, claim }: Case): boolean {
  if (!claim?.frozen || claim.state !== 'stopping' || !isAgreed(c, group, claim)) return false // rule: take-over-passes-frozen-node
  const { resources } = group
  const hasDisk =
    mayWriteAlone(c, group) && c.groups.get(group.name)!.run.up > resources.indexOf(recordedResource(group)!)
  return hasDisk && resources.filter(isStorage).every(one => isFencedByRecord(one, group, c.config))
}

/** A witness that acknowledges no heartbeat holds up a start no longer than a silent one. */
function isOverdueWitness({ config, members }: Cluster, peer: Peer): boolean {
  const waitedMs = members.readMarkAtMs - Math.max(members.bornAtMs, members.wokeAtMs)
  return peer.node === config.witness && peer.health === 'up' && waitedMs >= deadtimeOf(members, peer) // rule: deaf-witness-delays-start-once
}

const isAccepted = ({ c, group, peer }: Case, damage: Risk): boolean =>
  c.accepted.has(acceptanceOf(damage, group.name, peer))

function isToRestart(c: Cluster, { name }: Group): boolean {
  const { run } = c.groups.get(name)!
  return run.toRestart !== undefined || run.up < run.had // rule: restart-beside-silent-peer
}

/** True if this node cannot write its state folder, and so reports that it takes nothing over. The silent peer may rely on that. */
const reliesOnFullDisk = (c: Cluster, { gen }: Peer): boolean => !c.disk.writable && !byQuorum(c) && gen > 0

/** Does the report of a peer (`claim`) show the same owner and the same last move of the group as this node knows? */
function isAgreed(c: Cluster, { name }: Group, claim: Claim | undefined): boolean {
  const ours = c.groups.get(name)!.assignment
  const theirs = claim === undefined || isOfFormerGroup(claim) ? ours : claim.assignment
  return sameEpoch(theirs.epoch, ours.epoch) && theirs.owner === ours.owner
}

/**
 * This node begins no start that a verdict of the checks may undo at once: it waits for its own first verdict, and if it is sick, for
 * all verdicts on both, beside a peer that has just come up.
 * The second wait is limited, because a check of the peer may hang.
 */
function awaitsVerdict(c: Cluster, group: Group, peer: Peer): boolean {
  const { self, timing } = c.config
  if (!hasChecks(group) || c.groups.get(group.name)!.run.live > 0) return false
  if (!group.homes.includes(peer.node) || !canRun(c, group, peer.node)) return false
  if (lacksVerdict(c, group, self)) return true // rule: start-waits-for-verdict
  const isNew = c.members.readMarkAtMs - peer.upSinceMs < timing.deadtimeMs
  const isOpen = (node: NodeId): boolean => claimOf(c, group, node)?.undecided === true && isSick(c, group, node) // rule: start-waits-for-all-checks
  const isUndecided = lacksVerdict(c, group, peer.node) || isOpen(peer.node) || isOpen(self)
  return isNew && isSick(c, group, self) && isUndecided // rule: sick-node-waits-for-peer
}

/** Might the peer have newer data? After both nodes of a pair were off, the peer may be the one that ran last. */
export function mayBeStale(c: Cluster, group: Group, peer: Peer): boolean {
  const { splitPolicy, witness } = c.config
  if (!isPair(c.config) || peer.node === witness || peer.gen > 0 || mayWriteAlone(c, group)) return false
  // Fence lines are there to protect the data, and "take" is also what a missing ping line means.
  const takes = splitPolicy === 'take' && !(c.config.fencing && needsCopy(group)) // rule: fencing-keeps-old-data-from-starting
  if (takes && witness === undefined) return false // rule: witness-keeps-old-data-from-starting
  if (c.disk.saved.newestData.includes(group.name) && isRecordCurrent(c, group)) return false
  return mayHaveData(c, group) && !c.groups.get(group.name)?.run.up
}

/** A node that cannot write could not remove its record of the newest data either, when its peer came back. */
const isRecordCurrent = ({ disk, dirtyFlags }: Cluster, { name }: Group): boolean =>
  disk.writable || dirtyFlags.seen.has(name) // rule: unwritable-record-may-be-old

function staleRemark(c: Cluster, node: NodeId, { name, noData }: Group): string {
  if (noData) return ` ("data=none" does not count until ${node} has been heard with that word too)`
  return c.disk.saved.newestData.includes(name)
    ? ' (this node has saved that it ran last, but it cannot write its state folder, so that may be out of date)'
    : ''
}

/** Has that node stopped the group, and reported that it starts nothing? */
export function isReleasedBy({ members, config }: Cluster, { name }: Group, { node, health, report }: Peer): boolean {
  const { startsNothingAtMs } = members.traces.get(node)!
  const { keepaliveMs, deadtimeMs } = config.timing
  const isFresh = startsNothingAtMs + deadtimeMs > members.beatAtMs + keepaliveMs
  return health !== 'dead' && report?.startsNothing === true && isFresh && report.claims.get(name)?.state === 'stopped'
}

/**
 * Might that peer take over a group that is stopped here? It might while this node pledges to start no groups. After the pledge
 * ends, it still might, until it confirms the end or a deadtime has passed.
 */
function mayTakeOurs(c: Cluster, peer: Peer): boolean {
  const { startsNothing, pledgeEndedMs } = c.standing
  return (
    startsNothing || (!knowsWeStart(c, peer) && c.members.readMarkAtMs - pledgeEndedMs < deadtimeOf(c.members, peer))
  )
}

/**
 * True if our heartbeats were acknowledged so recently that no other node can declare this node dead within the next keepalive.
 */
function isSafeFromTakeover({ c, peer, supportedMs }: Case): boolean {
  const { keepaliveMs, deadtimeMs } = c.config.timing
  const untilMs = byQuorum(c) ? supportedMs + deadtimeMs : safeUntilMs(c, peer)
  return untilMs > c.members.beatAtMs + keepaliveMs
}

/**
 * What the operator must know of the silent node before an order takes these groups from it. For storage the node must be off: an
 * order to stop the group there would reach this node later, and stop it here too.
 */
function notHolding(c: Cluster, node: NodeId, groups: readonly Group[]): string {
  if (!groups.some(hasData))
    return `${node} is off, or has stopped ${groups.length > 1 ? 'all its groups' : 'the group'}`
  const isLoss = groups.some(group => mayConfirmAlone(c, group))
  return `${node} is off${isLoss ? ', and can do without the writes that it may have confirmed since it fell silent' : ''}`
}

/** Without a record, a primary that is cut off goes on without its replica, and nothing tells that node of it. */
export const mayConfirmAlone = (c: Cluster, group: Group): boolean =>
  copiedResources(group).length > 0 && recordOf(c, group) === undefined

const seen: Readonly<Record<Risk, (c: Cluster, node: NodeId, groups: readonly Group[]) => string>> = {
  'two-holders': notHolding,
  'stale-disk': (_, node) => `${node} has no newer data`,
  outage: (_, node) => `${node} can run it`,
}

/** Says why the group cannot start, and which command overrides that. `words`: that command without `tandem` and `--accept-...`. */
export function obstacleText(c: Cluster, group: Group, obstacle: Obstacle, words = 'takeover all'): string {
  const [text, advice] = withOverride(c, group, obstacle, words)
  return withFix({ text, ...advice })
}

/** The steps that `whyNotTaken` names. */
export function stepsToTake(c: Cluster, group: Group): Advised['commands'] | undefined {
  const first = obstacles(c, group).find(({ passes }) => !passes)
  return first && withOverride(c, group, first, 'takeover all')[1]?.commands
}

function withOverride(c: Cluster, group: Group, obstacle: Obstacle, words: string): readonly [string, Advised?] {
  const { says, node, override, isNotOffered, code } = obstacle
  const text = says(c, node, group)
  if (override !== undefined && isPartial(c, group, c.config.self)) return [text, partialAdvice(c, [group])] // rule: no-override-for-partial-copy
  const advice = needsLostNodes(c, group, obstacle, words === 'takeover all') ? lostAdvice(c) : undefined
  if (advice !== undefined) return [code === 'not-fenced' ? notFencedText(c, node) : text, advice]
  // A copy that lacks data is known to be the worse one, so only the manual names the order.
  if (override === undefined || isNotOffered || code === 'lacks-data') return [text]
  if (c.outside.wrongKey && c.members.peers.get(node)?.health === 'dead')
    return [
      `${text}; heartbeats with a wrong signature arrive, so ${node} may be alive`,
      advise({ text: 'make authkeys equal on the nodes that run groups, then type on each', command: 'tandem reload' }),
    ]
  const taken = words === 'takeover all' ? c.config.groups : [group]
  const purpose =
    code === 'invalid-copy'
      ? `to give up ${lossText(group, c.config.self)}`
      : `once you have checked that ${seen[override](c, node, taken)}`
  return [text, advise(toType(purpose, `tandem ${words} --accept-${override} --reason WHY`))]
}

/**
 * True if `--accept-lost-nodes` would start the group, and the usual remedy for that obstacle would not be enough.
 * @param isForAll that remedy is one order for all groups, so another group can make it fail.
 */
function needsLostNodes(c: Cluster, group: Group, obstacle: Obstacle, isForAll = false): boolean {
  const { code, node, override, isNotOffered, passes } = obstacle
  const isClear = (tried: Cluster): boolean =>
    obstacles(tried, group).every(one => one.passes || one.code === 'pledged-no-start')
  if (passes || !isClear(declareLost(c, ''))) return false
  if (code === 'outvoted') return lacksQuorum(c)
  if (isNotOffered || (override === undefined && code !== 'not-fenced')) return false
  if (code === 'old-copy' || code === 'invalid-copy' || code === 'no-record') return true
  // A replicated disk or database has its own objections to an outdated copy, and to a peer that may go on alone.
  if (refusesAlone(c, group) || (code === 'has-pledge' && hasData(group))) return true
  if (override === 'stale-disk' && group.resources.some(({ facts }) => facts?.isDatabase)) return true
  if (code === 'not-fenced')
    return !isClear({ ...c, members: markFenced(c.members, node, { by: 'operator', reason: '' }) })
  if (!isClear({ ...c, accepted: accepting(c, withSharers(c, group), override) })) return true
  const refuses = (other: Group): boolean =>
    recordIdOf(other) !== undefined && obstacles(c, other).some(one => needsLostNodes(c, other, one))
  return isForAll && c.config.groups.some(other => other !== group && refuses(other))
}

/** Why an order to run a group here is refused. Undefined if nothing prevents it, or the operator has accepted the risk. */
export function whyNotTaken(c: Cluster, group: Group, accept: Risk | undefined, words?: string): string | undefined {
  const { assignment, run } = c.groups.get(group.name)!
  if (assignment.owner === c.config.self && run.up === group.resources.length) return undefined
  if (accept === 'stale-disk' && isPartial(c, group, c.config.self)) return partialAdvice(c, [group]).fix // rule: no-order-for-partial-copy
  // --accept-stale-disk changes the record at once. If a second obstacle then kept the group down, the old copy would start when the
  // partner returns (test/stories/record-futile-order.txt).
  const changesRecord = accept === 'stale-disk' && recordOf(c, group) !== undefined // rule: futile-order-leaves-record
  const [first] = obstacles(changesRecord ? { ...c, accepted: accepting(c, [group], accept) } : c, group).filter(
    ({ passes, override, isNotOffered }) => !passes && (isNotOffered || override === undefined || override !== accept),
  )
  return first && obstacleText(c, group, first, words)
}

/** Why this node does not take a group from its dead owner by itself, if only its state folder keeps it from that. */
export function whyOnlyByOrder(c: Cluster, group: Group, owner: NodeId): string | undefined {
  const { self } = c.config
  if (c.disk.writable || !group.homes.includes(self) || whyNotOrdered(c, group, self) !== undefined) return undefined
  if (group.homes.some(node => canRun(c, group, node))) return undefined
  const cause =
    isPair(c.config) && isGone(c, c.members.peers.get(owner)!)
      ? `it could not save that it has the newest data, and ${owner} has not confirmed that it would wait after a reboot`
      : 'it takes over by itself only when all other nodes of the group are confirmed to be off'
  return `this node cannot write its state folder: ${cause}; repair the folder, or, once you have checked that ${notHolding(c, owner, c.config.groups)}, type: tandem takeover all --accept-two-holders --reason WHY`
}

/** Records that an operator accepts a risk (`--accept-...`). It covers the peers that are silent now, until they return. */
export function accepting(c: Cluster, groups: readonly Group[], damage: Risk | undefined): Cluster['accepted'] {
  if (damage === undefined || damage === 'outage') return c.accepted
  const accepted = new Set(c.accepted)
  for (const peer of c.members.peers.values()) {
    const isUnfenced = c.config.fencing && !peer.left && !peer.fenced
    if (damage === 'two-holders' && isUnfenced) continue
    for (const group of groups) {
      const { name } = group
      const mayBeNewer =
        damage === 'stale-disk' &&
        (peer.gen === 0 ||
          isBehind(c, group, c.config.self) ||
          isAnyInvalid(c, group) ||
          lacksData(c, group) ||
          peer.report?.claims.get(name)?.newest ||
          mayHaveForgotten(c, group, peer))
      if (peer.health === 'dead' || mayBeNewer) accepted.add(acceptanceOf(damage, name, peer))
    }
  }
  return accepted
}

/**
 * A silent node is heard again: forget what operators accepted or declared because of its silence, so that it does not apply to
 * the next silence. Only `--accept-stale-disk` stays in effect.
 */
export function endAcceptance(c: Cluster, peer: Peer): Cluster {
  if (c.accepted.size + c.declaredStopped.size === 0 || peer.health === 'dead') return c
  const isOver = (key: string): boolean => key.endsWith(`/${peer.node}/${peer.boot}`) && !key.startsWith('stale-disk/')
  const others = (keys: ReadonlySet<string>): ReadonlySet<string> =>
    [...keys].some(isOver) ? new Set([...keys].filter(key => !isOver(key))) : keys
  return { ...c, accepted: others(c.accepted), declaredStopped: others(c.declaredStopped) }
}
