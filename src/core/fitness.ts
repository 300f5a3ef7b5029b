/**
 * The table of fitness: each reason against a node as the place for a group, with its test, its sentence, its rank, and what it
 * forbids. Everybody asks it through `reasonsAgainst` in `hosting.ts`, so that moves, orders, `tandem status`, `tandem explain`,
 * the forecasts and the agents agree. `starting.ts` decides whether the chosen node may start the group now.
 */

import { shellWord } from '../common/shellWord.ts'
import type { Claim, Group, NodeFlags, NodeId } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { holds } from '../resources/run.ts'
import { describesOtherwise } from './changedFiles.ts'
import { claimOf, holders } from './claims.ts'
import { isCutOffUnlike, lacksCarrier } from './connectivity.ts'
import { isInvalid } from './copies.ts'
import { failingText, hasChecks, hasJustRecovered, isCurrent, isLessSick, isNoSicker, lacksVerdict } from './health.ts'
import { isBehind } from './records.ts'
import { type Cluster, groupState, ownerOf } from './state.ts'

/** The moves of `moves.ts` that leave a node on which the group could stay. */
const betterPlace = ['failback', 'unhealthy', 'silent-address', 'carrier-lost', 'ping-lost'] as const

/**
 * The moves that could wait, because they give up something for the other node. resource-failed: what still runs of a group stops.
 * failed-stop: its node is switched off. frozen-disk: the writes that wait for its disk fail.
 */
const anyMove = [...betterPlace, 'resource-failed', 'failed-stop', 'frozen-disk'] as const

/**
 * What a node may be wanted for. take-over: the group cannot stay where it is, as after a death, a shutdown or a failed start.
 * order: an operator names the node, or leaves the choice to Tandem. promise: `tandem status` says that the node would take over.
 */
export const purposes = ['take-over', 'order', 'promise', ...anyMove] as const
export type Purpose = (typeof purposes)[number]

const allBut = (list: readonly Purpose[], ...left: readonly Purpose[]): readonly Purpose[] =>
  list.filter(one => !left.includes(one))

/** A node that is wanted for a group, and what this node knows about it. */
export interface Candidate {
  readonly c: Cluster
  readonly group: Group
  readonly node: NodeId
  /** Missing: it is this node. */
  readonly peer: Peer | undefined
  /** Missing: it has not reported yet. */
  readonly flags: NodeFlags | undefined
  readonly claim: Claim | undefined
  /** The node that the group would leave. */
  readonly from: NodeId
  /** Only for an order: the nodes that could take the group instead. */
  readonly rivals: readonly NodeId[] | undefined
}

export interface Unfitness {
  readonly when: (x: Candidate) => boolean | undefined
  /** Words that follow the name of the node. */
  readonly says: string
  /** A reason that allows a take-over forbids an order only while the group runs, and `--accept-outage` overrides it. */
  readonly forbids: readonly Purpose[]
  /** Among the nodes that can take over, one with a higher rank comes later. Reasons may share a rank. */
  readonly rank?: number
  /** The release that has brought the rank. It counts only if all those nodes have that release, because all must rank alike. */
  readonly rankNeeds?: number
  /** Follows `says`, where there is room. */
  readonly detail?: (x: Candidate) => string
  /** What `tandem status` on that node shows about it. */
  readonly shows?: string
  /** What an order that is refused for it advises instead of `--accept-outage`, which then overrides nothing. */
  readonly fix?: (x: Candidate) => string
  /** For a promise: the status says that the group would start there but might not work. Without it: that it would NOT start. */
  readonly startsAnyway?: true
  /** It ends by itself within seconds. */
  readonly passes?: true
}

/** An order for this node may accept the loss of data, so `starting.ts` judges its copy. */
const isOrderedHere = ({ peer, rivals }: Candidate): boolean => peer === undefined && rivals !== undefined

/** Must an order wait before it moves the group to that node? The owner makes no readiness check, and has the group already. */
const awaitsFirstCheck = (c: Cluster, group: Group, node: NodeId): boolean =>
  claimOf(c, group, node)?.lacksReadinessCheck === true &&
  ownerOf(c, group) !== node &&
  holders(c, group).some(one => one !== node)

/** A reason with which the node cannot run the group at all. */
const hard = (when: Unfitness['when'], says: string, more?: Pick<Unfitness, 'detail' | 'fix'>): Unfitness => ({
  when,
  says,
  forbids: purposes,
  ...more,
})

const sick = { says: 'is sick', detail: x => `: ${failingText(x.c, x.group, x.node)}` } satisfies Partial<Unfitness>
const noVerdict = 'has no result of its health checks yet'
const noCarrier = 'has no carrier for its address'

/** Where several reasons apply, the first one is named. */
const rows = {
  stranger: hard(x => !x.peer && x.node !== x.c.config.self, 'is not a node of this cluster'),
  left: hard(x => x.peer?.left, 'has been shut down'),
  unseen: hard(x => x.peer?.health === 'unseen', 'has not been seen yet'),
  dead: hard(x => x.peer?.health === 'dead', 'is dead'),
  unheard: hard(x => x.flags === undefined, 'has not been heard yet'),
  standby: hard(x => x.flags?.standby, 'is in standby', { fix: () => 'type there: tandem unstandby' }),
  leaving: hard(x => x.flags?.leaving, 'is shutting down'),
  unwritable: hard(x => x.flags?.unwritable, 'cannot write its state folder', { fix: () => 'repair that first' }),
  startsNothing: hard(x => x.flags?.startsNothing, 'does not hear all other nodes, and starts nothing'),
  oldFiles: {
    when: x => x.flags?.oldFiles,
    says: 'uses an older copy of its configuration files, because the current ones have errors',
    forbids: allBut(purposes, 'order'),
  },
  unresponsive: hard(x => x.peer?.unresponsive, 'does not respond: tandemd hangs or is down there'),
  unlisted: hard(x => x.claim === undefined, 'does not list this group in its haresources'),
  blocked: hard(x => x.claim?.state === 'blocked', 'could not stop the group, so it may still run there'),
  invalid: hard(x => !isOrderedHere(x) && isInvalid(x.c, x.group, x.node), 'has an invalid copy of the data', {
    fix: () => 'to see what to do, type: tandem status',
  }),
  behind: hard(
    x => !isOrderedHere(x) && isBehind(x.c, x.group, x.node), // rule: no-move-to-old-copy
    'may lack confirmed writes, until its copy has caught up',
  ),
  lacksData: hard(
    x => !isOrderedHere(x) && x.claim?.lacksData, // rule: no-move-away-from-local-data
    'lacks the data, because nothing replicates them',
    { fix: () => 'to see what to do, type: tandem status' },
  ),
  failed: hard(x => x.claim?.failed, 'failed to run it', {
    detail: x => (x.peer ? '' : `: ${groupState(x.c, x.group.name).run.failed}`),
    fix: x => `repair the cause, then type on ${x.node}: tandem clear ${shellWord(x.group.name)}`,
  }),

  // No reason below forbids a take-over: the service is down anyway, and the report may be out of date.
  notLessSick: {
    ...sick,
    when: x => x.claim?.sick && !isLessSick(x.c, x.group, x.node, x.from), // rule: group-goes-to-less-sick-node
    forbids: ['unhealthy'],
  },
  // A check that fails on both nodes must not keep a group where clients cannot reach it.
  sicker: {
    ...sick,
    when: x => x.claim?.sick && !isNoSicker(x.c, x.group, x.node, x.from), // rule: shared-sickness-stops-no-hand-over
    forbids: ['silent-address', 'ping-lost'],
  },
  // The group would leave again at once.
  sickerThanRival: {
    ...sick,
    when: x => x.rivals?.some(rival => isLessSick(x.c, x.group, rival, x.node)), // rule: no-order-to-sick-node
    forbids: ['order'],
    fix: x => `repair that first, or stop the group: tandem stop ${shellWord(x.group.name)}`,
  },
  // The last report of a tandemd that hangs says nothing about its checks now.
  oldVerdict: {
    when: x => hasChecks(x.group) && !isCurrent(x.c, x.node),
    says: noVerdict,
    forbids: ['promise'],
    startsAnyway: true,
  },
  sick: {
    ...sick,
    when: x => x.claim?.sick,
    forbids: ['promise', 'failback'], // rule: failback-only-to-healthy-home
    rank: 5, // rule: sick-node-is-last-choice
    startsAnyway: true,
  },
  // A group of a sick node, or without carrier, serves nobody where it is.
  unableToServe: {
    when: x => x.claim?.unableToServe,
    says: 'could not keep its address answering',
    forbids: ['promise', 'failback', 'silent-address', 'ping-lost'], // rule: no-move-to-unable-node
    rank: 3,
    startsAnyway: true,
  },
  // For the other moves, `connectivity.ts` compares the carriers over time.
  noCarrier: {
    when: x => x.claim?.noCarrier,
    says: noCarrier,
    forbids: ['promise', 'silent-address', 'failed-stop'],
    rank: 3, // rule: prefer-home-with-carrier
    startsAnyway: true,
  },
  // The carrier counts before the checks. Otherwise a sick node with carrier and a healthy one without would pass the group to and fro.
  onlyOneWithoutCarrier: {
    when: x => x.claim?.noCarrier && !lacksCarrier(x.c, x.group, x.from), // rule: successor-needs-carrier
    says: noCarrier,
    forbids: ['unhealthy', 'ping-lost'],
  },
  noVerdict: {
    when: x => lacksVerdict(x.c, x.group, x.node),
    says: noVerdict,
    forbids: ['promise', ...allBut(betterPlace, 'carrier-lost')], // rule: successor-must-be-healthy
    rank: 2,
    startsAnyway: true,
  },
  // If what all nodes need has failed, one of them is always the first to notice.
  undecided: {
    when: x => x.claim?.undecided,
    says: 'has just failed a health check too',
    forbids: ['failback', 'unhealthy'], // rule: successor-must-not-be-undecided
    passes: true,
  },
  // And if that is repaired, one of them is the first to notice that too.
  justRecovered: {
    when: x => hasJustRecovered(x.c, x.group, x.node) && holds(groupState(x.c, x.group.name).run), // rule: shared-repair-moves-nothing
    says: 'has only just recovered',
    detail: x => `, and ${x.from} may do so at its next check`,
    forbids: ['unhealthy'],
    passes: true,
  },
  rising: {
    when: x => x.claim?.rising, // rule: failback-waits-for-rise
    says: 'has not yet passed its checks "rise" times in a row',
    forbids: ['failback'],
    passes: true,
  },
  // A failback has waited for a deadtime of heartbeats, and `connectivity.ts` asks for them itself.
  late: {
    when: x => x.peer?.health === 'late',
    says: 'is late with its heartbeats',
    forbids: ['unhealthy', 'silent-address'],
    passes: true,
  },
  // The node may have been reinstalled. A take-over does not wait for the check, so the promise holds.
  noReadinessCheck: {
    when: x => x.claim?.lacksReadinessCheck && (!x.rivals || awaitsFirstCheck(x.c, x.group, x.node)),
    says: 'has not yet checked its copy of the data',
    forbids: ['order', ...anyMove], // rule: first-check-before-move
    passes: true,
  },
  outdated: {
    when: x => x.claim?.outdated,
    says: 'has an outdated copy of the data',
    forbids: ['order', 'promise', ...anyMove], // rule: no-move-to-outdated-data
    rank: 6, // rule: outdated-copy-is-last-choice
  },
  unready: {
    when: x => x.claim?.unready,
    says: 'could not start it',
    shows: 'what is missing',
    forbids: ['order', 'promise', ...anyMove], // rule: no-move-to-unready-node
    rank: 4,
  },
  // Most of a service may work without that part, so each move away from trouble comes.
  lacksParts: {
    when: x => x.claim?.lacksParts,
    says: 'lacks packages or settings of the group',
    detail: () => ', which "tandem sync" brings',
    forbids: ['order', 'failback'], // rule: no-optional-move-to-incomplete-node
  },
  // Its own disk may have lost the quorum too. Then the freeze is better: it ends without an error.
  noSuccessor: {
    when: x => x.claim?.noSuccessor,
    says: 'reports a problem with the copies of the data',
    forbids: ['frozen-disk'],
  },
  // After a failure, the other line may be the one that works.
  otherLine: {
    when: x => x.peer && describesOtherwise(x.c, x.group, x.peer), // rule: no-optional-move-to-other-line
    says: 'has another line for it in haresources',
    forbids: betterPlace,
  },
  cutOff: {
    when: x => isCutOffUnlike(x.c, x.node, x.from),
    says: 'reaches no ping node',
    forbids: ['silent-address'],
  },
  cutOffBesideCarrier: {
    when: x => isCutOffUnlike(x.c, x.node, x.from) && !lacksCarrier(x.c, x.group, x.from),
    says: 'reaches no ping node',
    forbids: ['unhealthy'],
  },
  lowDisk: { when: x => x.flags?.lowDisk, says: 'has almost no free disk space', forbids: ['failback'], rank: 1 },
  lowMemory: { when: x => x.flags?.lowMemory, says: 'has almost no free memory', forbids: ['failback'], rank: 1 },
} satisfies Record<string, Unfitness>

export const unfit: Readonly<Record<keyof typeof rows, Unfitness>> = rows

export const isHard = ({ forbids }: Unfitness): boolean => forbids.includes('take-over')

/** For an order: the node has found that the start would fail there. Its next check may find that repaired. */
export const isAboutStart = (reason: Unfitness): boolean =>
  !isHard(reason) && !reason.passes && reason.fix === undefined
