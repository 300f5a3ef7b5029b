/**
 * The nodes agree on the orders `tandem disarm` and `tandem maintenance`. Each group, and fail-over as a whole, is a *subject* with
 * at most one order. A node that hears a suspension with a higher epoch merges it with its own, subject by subject. If the result
 * says more or less than what it has heard, it gives the result a new epoch, so that the others learn it.
 *
 * `seen` tells an order that a node has ended from one that it has not heard of yet. A peer may send no such details
 * (`hasDetails`), and one end for all groups.
 */
import { hasDetails } from '../common/release05.ts'
import { isDisarm, ordersOf, summaryOf, withEnds } from '../common/suspension.ts'
import type { Epoch, GroupName, SuspendingOrder, Suspension } from '../common/types.ts'
import type { Heard } from '../membership/membership.ts'
import { compareEpochs, isPlausible, sameEpoch } from '../resources/epoch.ts'
import type { OwnSuspension } from './events.ts'
import type { Cluster } from './state.ts'
import { boundEndAfter, isOther, knowsEachEnd } from './suspension.ts'
import { partners } from './votes.ts'

/** The subject of `tandem disarm`. No group has this name. */
export const failOver = '' as GroupName
export type Subjects = Map<GroupName, SuspendingOrder>

/** The order of each subject, if it lasts beyond that time. */
export function subjectsOf(suspension: Suspension | undefined, nowMs: number): Subjects {
  const subjects: Subjects = new Map()
  for (const order of suspension === undefined ? [] : ordersOf(suspension))
    if (order.endMs > nowMs)
      for (const subject of isDisarm(order) ? [failOver] : order.groups) subjects.set(subject, order)
  return subjects
}

function ordersFor(subjects: Subjects): readonly SuspendingOrder[] {
  const groups = new Map<SuspendingOrder, GroupName[]>()
  for (const [subject, order] of subjects)
    groups.set(order, subject === failOver ? [] : [...(groups.get(order) ?? []), subject])
  return [...groups].map(([order, its]) => ({ ...order, groups: its }))
}

/** Without details, every order with a lower number counts as seen. So does that of a node that has left the cluster. */
function hasSeen({ config }: Cluster, { epoch, details }: Suspension, order: Epoch): boolean {
  if (details === undefined || !config.nodes.includes(order.minter))
    return order.counter < epoch.counter || sameEpoch(order, epoch)
  return details.seen.some(({ minter, counter }) => minter === order.minter && counter >= order.counter)
}

function seenBy({ config }: Cluster, epoch: Epoch, all: readonly (Suspension | undefined)[]): readonly Epoch[] {
  const known = all.flatMap(one => {
    if (one === undefined) return []
    return one.details?.seen ?? [one.epoch, ...config.nodes.map(minter => ({ minter, counter: one.epoch.counter - 1 }))]
  })
  return config.nodes.flatMap(minter => {
    const counter = Math.max(0, ...[epoch, ...known].filter(one => one.minter === minter).map(one => one.counter))
    return counter === 0 ? [] : [{ counter, minter }]
  })
}

export const nextEpoch = ({ config, suspension }: Cluster, heard?: Suspension): Epoch => ({
  counter: Math.max(suspension?.epoch.counter ?? 0, heard?.epoch.counter ?? 0) + 1,
  minter: config.self,
})

/** What each new suspension takes over from the former one, whether an order or a peer has brought it. */
const pledgesOf = (own: OwnSuspension | undefined): Pick<OwnSuspension, 'boundEndMs' | 'peerPledges'> => ({
  boundEndMs: boundEndAfter(own), // rule: arming-keeps-earlier-pledge
  peerPledges: own?.peerPledges ?? [],
})

/** The suspension that follows the own one, and perhaps one that was heard, and has these orders. */
export function following(c: Cluster, epoch: Epoch, subjects: Subjects, heard?: Suspension): OwnSuspension {
  const own = c.suspension
  const orders = ordersFor(subjects)
  const isGuess = own?.isGuess && (heard ? heard.isGuess : orders.some(one => !sameEpoch(one.epoch, epoch)))
  return {
    epoch,
    ...summaryOf(orders),
    details: { orders, seen: seenBy(c, epoch, [own, heard]) },
    ...(isGuess && { isGuess }),
    ...pledgesOf(own),
  }
}

/** A witness makes no epoch. The nodes ignore its suspension, so their next order could get a lower number than such an epoch. */
const isWitness = ({ config }: Cluster): boolean => config.self === config.witness

/** The same orders under a new epoch, without those that are over. */
const repeated = (c: Cluster, nowMs: number): Cluster =>
  isWitness(c) ? c : { ...c, suspension: following(c, nextEpoch(c), subjectsOf(c.suspension, nowMs)) }

/**
 * A peer without details has told one end for all groups: the latest. When the maintenance of one group ends sooner, it might still
 * rely on that end. So that end gets a new epoch, like an order, and the peer keeps its groups until it confirms that epoch.
 */
export function announceEnds(c: Cluster): Cluster {
  const { suspension, members } = c
  const nowMs = members.readMarkAtMs
  if (suspension?.details === undefined || suspension.maintainedEndMs <= nowMs) return c
  if (suspension.details.orders.every(order => isDisarm(order) || order.endMs > nowMs)) return c
  const isKnown = partners(c).every(peer => knowsEachEnd(suspension, peer))
  return isKnown ? c : repeated(c, nowMs) // rule: earlier-end-is-announced
}

/** A reported suspension by the clock of this node. Its ends lie between those of `earliest`, and `lateMs` later. */
interface Told {
  readonly earliest: Suspension
  readonly lateMs: number
  readonly atMs: number
  /** Whether the sender can say anything about the subject: its haresources may lack a group. */
  has(subject: GroupName): boolean
}

/**
 * Learns the suspension that a peer reports. The report is ignored until the peer acknowledges a heartbeat of this manager,
 * because it may be old.
 */
export function learnSuspension(c: Cluster, { report, echoedSentAtMs: sentMs, atMs }: Heard): Cluster {
  const reported = report.suspension
  const own = c.suspension
  if (reported === undefined || (own !== undefined && !mayBeNews(own, reported))) return c
  if (!isPlausible(own?.epoch.counter ?? 0, reported.epoch.counter)) return c
  if (sentMs === undefined || sentMs < c.members.bornAtMs) return c // rule: suspension-needs-recent-report
  const has = (subject: GroupName): boolean => subject === failOver || report.claims.has(subject)
  const told = { earliest: withEnds(reported, leftMs => sentMs + leftMs), lateMs: atMs - sentMs, atMs, has }
  const isVague = isOther(c, sentMs, atMs)
  if (own !== undefined && sameEpoch(own.epoch, reported.epoch)) return isVague ? c : compareClocks(c, own, told)
  const merged = merge(c, told)
  return { ...c, suspension: isVague ? { ...merged, isGuess: true } : merged }
}

function mayBeNews(own: Suspension, reported: Suspension): boolean {
  // Without details, the same number may hide an order that the peer gave at the same time as this node.
  if (!hasDetails(reported)) return reported.epoch.counter >= own.epoch.counter // rule: order-without-details-is-merged
  return compareEpochs(reported.epoch, own.epoch) > (own.isGuess ? -1 : 0)
}

/** Is the own end clearly later than the reported one, or clearly earlier? An end that has passed is as good as any other such. */
const isLater = (c: Cluster, { lateMs, atMs }: Told, ownMs: number, toldMs: number): boolean =>
  ownMs > Math.max(atMs, toldMs + lateMs) && isOther(c, ownMs, Math.max(atMs, toldMs + lateMs))
const isEarlier = (c: Cluster, { atMs }: Told, ownMs: number, toldMs: number): boolean =>
  toldMs > Math.max(atMs, ownMs) && isOther(c, Math.max(atMs, ownMs), toldMs)

/**
 * Two nodes have the same orders. Their ends differ if one has booted with a wrong wall clock. A node that has not booted meanwhile
 * is right; if both have, the earlier end counts, because a clock without a battery is behind. No other report changes an end
 * here, because other nodes may rely on the one that this node has reported.
 */
function compareClocks(c: Cluster, own: OwnSuspension, told: Told): Cluster {
  const { earliest: theirs, lateMs, atMs } = told
  const kinds = ['disarmedEndMs', 'maintainedEndMs'] as const
  const hasLater = kinds.some(kind => isLater(c, told, own[kind], theirs[kind]))
  const differs = hasLater || kinds.some(kind => isEarlier(c, told, own[kind], theirs[kind]))
  // Without details, the peer cannot say that its ends are a guess. A new epoch corrects them.
  if (!own.isGuess) return differs ? repeated(c, atMs) : c // rule: wrong-clock-without-details-is-corrected
  if (theirs.isGuess && !hasLater) return c
  const { isGuess: _, ...sure } = own
  if (!differs) return { ...c, suspension: sure }
  const corrected = adopted(
    c,
    withEnds(theirs, endMs => endMs + lateMs),
    atMs,
  )
  return { ...c, suspension: corrected } // rule: booted-node-takes-ends-of-peer
}

/** The reported suspension in place of the own one. A reason is not sent, so it is kept for an order that this node has too. */
function adopted(c: Cluster, theirs: Suspension, nowMs: number): OwnSuspension {
  const own = c.suspension
  if (!hasDetails(theirs)) return { ...theirs, ...pledgesOf(own) }
  const ours = own === undefined ? [] : ordersOf(own)
  const orders = theirs.details.orders.map(order => {
    const same = ours.find(one => sameEpoch(one.epoch, order.epoch) && isDisarm(one) === isDisarm(order))
    return same?.why === undefined ? order : { ...order, why: same.why }
  })
  return following(c, theirs.epoch, subjectsOf({ ...theirs, details: { ...theirs.details, orders } }, nowMs), theirs)
}

function merge(c: Cluster, told: Told): OwnSuspension {
  const { earliest: theirs, atMs } = told
  const own = c.suspension
  if (own === undefined) return adopted(c, theirs, atMs)
  if (isWitness(c)) return compareEpochs(theirs.epoch, own.epoch) > 0 ? adopted(c, theirs, atMs) : own
  const [ours, reported] = [subjectsOf(own, atMs), subjectsOf(theirs, atMs)]
  const merged: Subjects = new Map()
  let isNews = compareEpochs(theirs.epoch, own.epoch) < 0
  for (const subject of new Set([...ours.keys(), ...reported.keys()])) {
    const [our, their] = [ours.get(subject), reported.get(subject)]
    const order = told.has(subject) ? winner(c, own, told, our, their) : c.groups.has(subject) ? our : undefined
    if (order !== undefined) merged.set(subject, order)
    isNews ||= told.has(subject) && order !== their && !(order && their && isSame(c, told, order, their))
  }
  if (isNews) return following(c, nextEpoch(c, theirs), merged, theirs) // rule: merged-orders-get-new-epoch
  return hasDetails(theirs) ? following(c, theirs.epoch, merged, theirs) : adopted(c, theirs, atMs)
}

const isSame = (c: Cluster, told: Told, our: SuspendingOrder, their: SuspendingOrder): boolean =>
  sameEpoch(our.epoch, their.epoch) &&
  !isLater(c, told, our.endMs, their.endMs) &&
  !isEarlier(c, told, our.endMs, their.endMs)

/** Which order counts for a subject; undefined: none. */
function winner(
  c: Cluster,
  own: Suspension,
  told: Told,
  our: SuspendingOrder | undefined,
  their: SuspendingOrder | undefined,
): SuspendingOrder | undefined {
  const theirs = told.earliest
  const isEndedHere = their !== undefined && own.details !== undefined && hasSeen(c, own, their.epoch)
  if (our === undefined) return isEndedHere && !(own.isGuess && isListed(own, their)) ? undefined : their // rule: ended-order-stays-ended
  const isKnownThere = hasSeen(c, theirs, our.epoch)
  if (their === undefined) return isKnownThere ? undefined : our // rule: unheard-order-survives
  // An end gets a little earlier with each heartbeat that carries it. So for the same order, a node keeps its own end.
  if (isSame(c, told, our, their)) return our
  if (sameEpoch(our.epoch, their.epoch)) return theirs.isGuess && !own.isGuess ? our : their
  if (isEndedHere && !isKnownThere) return our
  const isReplaced = isKnownThere && (hasDetails(theirs) || own.isGuess || isMeant(own, theirs, their))
  return !isReplaced && isLater(c, told, our.endMs, their.endMs) ? our : their // rule: longer-order-wins
}

const isListed = (own: Suspension, { epoch }: SuspendingOrder): boolean =>
  ordersOf(own).some(order => sameEpoch(order.epoch, epoch))

/**
 * Without details, an order for one group sets the end of all groups in maintenance. So a shorter end counts only if the report
 * has one group, and is the very next order (test/stories/maintenance-beside-older.txt).
 */
const isMeant = (own: Suspension, theirs: Suspension, order: SuspendingOrder): boolean =>
  isDisarm(order) || (order.groups.length === 1 && theirs.epoch.counter === own.epoch.counter + 1) // rule: summary-shortens-no-other-group
