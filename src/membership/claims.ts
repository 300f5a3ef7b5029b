/**
 * Encodes and compares claims: what a node reports about each group. A claim has about ten bytes, and a few more if operators
 * have stopped the group or the configuration files of the nodes differ.
 */
import { type Reason, reasons } from '../common/reasons.ts'
import {
  addressFlags,
  type Claim,
  claimFlags,
  claimStates,
  type GroupName,
  mostGroups,
  mostNamedChecks,
  type NodeId,
} from '../common/types.ts'
import { flagsIn, type Reader, readByte, readUint, readVarint, type Writer, writeUint, writeVarint } from './bytes.ts'
import { type Codebook, groupAt, nodeAt, unveiled, veiled } from './codebook.ts'

/**
 * The flags of a claim. The first seven fit into one byte; the others are rarely set. If `stopOrders` or `contents` is set, its value
 * follows the flags.
 */
const flags = [
  'operator',
  'maintained',
  ...claimFlags.slice(0, 5),
  'stopOrders',
  'contents',
  ...claimFlags.slice(5),
] as const
/** `failing` is written above 21 bits for flags, in the same number. */
const failingScale = 2 ** 21
/** Further flags follow above `failing`. */
const laterScale = failingScale * 2 ** mostNamedChecks
/** The flags below this value fit into two bytes. */
const twoBytes = 2 ** 14
/**
 * The code for a reason that this version does not know. It is the highest value that fits: one byte of a claim holds the state of
 * the group (3 bits) and the reason why the group was assigned to its node (5 bits).
 */
const unknownReason = 31

const flagValue = Object.fromEntries(
  flags.map((flag, at) => [flag, 2 ** at < failingScale ? 2 ** at : 2 ** (at + mostNamedChecks)]),
) as Record<(typeof flags)[number], number>

/** What fits into one Ethernet frame over IPv6, beside the signature. Some networks drop a datagram that needs two. */
const frameBytes = 1420
const noLimit = Number.POSITIVE_INFINITY

/**
 * A heartbeat has the first of these forms that fits. `confirmed` costs most, because it is set for each healthy group. The other flags
 * for `tandem status` go next. Flags for decisions go last, and of those the highest bits first.
 */
const forms = [
  { mostBytes: frameBytes, flagsBelow: noLimit, omits: [] },
  { mostBytes: noLimit, flagsBelow: noLimit, omits: ['confirmed'] },
  { mostBytes: noLimit, flagsBelow: noLimit, omits: addressFlags },
  { mostBytes: noLimit, flagsBelow: flagValue[addressFlags[0]], omits: [] },
  { mostBytes: noLimit, flagsBelow: twoBytes, omits: [] },
] as const

/** Most claims of a changed report are unchanged, and keep their objects. Their flags are put together only once. */
const knownFlags = new WeakMap<Claim, number>()

/** The flags of a claim as a number, without `maintained`. */
function flagsOf(claim: Claim): number {
  const known = knownFlags.get(claim)
  if (known !== undefined) return known
  const { assignment, stopOrders, contents } = claim
  const bits =
    claimFlags.reduce((sum, flag) => sum + (claim[flag] ? flagValue[flag] : 0), 0) +
    (assignment.by === 'operator' ? flagValue.operator : 0) +
    (stopOrders > 0 ? flagValue.stopOrders : 0) +
    (contents === undefined ? 0 : flagValue.contents)
  knownFlags.set(claim, bits)
  return bits
}

/** The sender no longer lists the group, and only passes on that an operator has stopped it. */
export const isOfFormerGroup = ({ contents, stopOrders }: Claim): boolean => contents === 0 && stopOrders > 0

export interface Claims {
  readonly claims: ReadonlyMap<GroupName, Claim>
  /** Groups in maintenance. */
  readonly maintained: readonly GroupName[]
}

/**
 * Encodes the claims (what this node reports about each group). Skips those that name a group or node that a reload has just
 * removed: the manager is about to send new claims.
 */
export function writeClaims(
  to: Writer,
  book: Codebook,
  claims: ReadonlyMap<GroupName, Claim>,
  maintained: ReadonlySet<GroupName>,
  form = 0,
): void {
  const { mostBytes, flagsBelow, omits } = forms[form]!
  const countAt = to.at
  let count = 0
  writeUint(to, 1, 0)
  for (const [group, claim] of claims) {
    const { assignment, state, stopOrders, contents, failing = 0 } = claim
    const { epoch, because } = assignment
    const hash = book.groupHash.get(group) ?? (isOfFormerGroup(claim) ? book.hash(group) >>> 0 : undefined)
    const owner = book.indexOf.get(assignment.owner)
    const minter = book.indexOf.get(epoch.minter)
    if (hash === undefined || owner === undefined || minter === undefined) continue
    count += 1
    writeUint(to, 4, veiled(book, hash))
    writeUint(to, 1, 16 * owner + minter)
    writeVarint(to, epoch.counter)
    writeUint(to, 1, claimStates.indexOf(state) + 8 * reasonNumber(because))
    let bits = flagsOf(claim) + (maintained.has(group) ? flagValue.maintained : 0)
    for (const flag of omits) if (claim[flag]) bits -= flagValue[flag]
    writeVarint(to, (bits + failing * failingScale) % flagsBelow)
    if (stopOrders > 0) writeVarint(to, stopOrders)
    if (contents !== undefined) writeUint(to, 4, veiled(book, contents))
  }
  to.bytes[countAt] = count
  if (to.at <= Math.min(mostBytes, to.bytes.length) || form === forms.length - 1) return
  to.at = countAt
  writeClaims(to, book, claims, maintained, form + 1)
}

/** The code of the reason why a group was assigned to its node. After an upgrade the manager might use reasons unknown here. */
function reasonNumber(because: Reason): number {
  const index = reasons.indexOf(because)
  return index < 0 ? unknownReason : index
}

/**
 * Decodes the claims in a heartbeat.
 * @param nodes the node list of the sender.
 * @param before the previous claims of the sender. For an unchanged claim, the object from `before` is returned.
 */
export function readClaims(
  from: Reader,
  book: Codebook,
  nodes: readonly NodeId[],
  before: Claims['claims'] | undefined,
): Claims {
  const count = readByte(from)
  if (count > mostGroups) from.fault ??= 'malformed'
  const claims = new Map<GroupName, Claim>()
  const inMaintenance: GroupName[] = []
  let isSame = true
  for (let index = 0; index < count && from.fault === undefined; index += 1) {
    const group = groupAt(book, readUint(from, 4))
    const was = before?.get(group)
    const { claim, maintained } = readClaim(from, book, nodes, was)
    isSame &&= claim === was
    claims.set(group, claim)
    if (maintained) inMaintenance.push(group)
  }
  // A vote changes no claim. With the same map, nobody needs to compare the claims again.
  return { claims: isSame && claims.size === before?.size ? before : claims, maintained: inMaintenance }
}

/** Returns the old object if both are equal, so that later code can compare objects by identity. */
const kept = (was: Claim | undefined, now: Claim): Claim => (was !== undefined && sameClaim(was, now) ? was : now)

function readClaim(
  from: Reader,
  book: Codebook,
  nodes: readonly NodeId[],
  was: Claim | undefined,
): { readonly claim: Claim; readonly maintained: boolean } {
  const pair = readByte(from)
  const owner = nodeAt(from, nodes, pair >> 4)
  const minter = nodeAt(from, nodes, pair % 16)
  const counter = readCounter(from)
  const word = readByte(from)
  const state = claimStates[word % 8]
  if (state === undefined) from.fault ??= 'malformed'
  // A newer node might send a reason for the assignment that is unknown here. That is no error: reasons are only displayed.
  const because: Reason = reasons[word >> 3] ?? 'unknown'
  const bits = readVarint(from)
  // The usual claim ends with its flags, and is as it was.
  if (
    was !== undefined &&
    bits === flagsOf(was) &&
    was.stopOrders === 0 &&
    was.contents === undefined &&
    !was.failing
  ) {
    const { assignment: known } = was
    const isSameMove = known.owner === owner && known.epoch.minter === minter && known.epoch.counter === counter
    if (isSameMove && known.because === because && was.state === state) return { claim: was, maintained: false }
  }
  const onlyFlags = (bits % failingScale) + Math.floor(bits / laterScale) * failingScale
  const { operator, maintained, stopOrders, contents, ...otherFlags } = flagsIn(onlyFlags, flags)
  const failing = Math.floor(bits / failingScale) % 2 ** mostNamedChecks
  const claim: Claim = {
    assignment: { owner, epoch: { counter, minter }, by: operator ? 'operator' : 'policy', because },
    state: state ?? 'unknown',
    ...otherFlags,
    stopOrders: stopOrders ? readCounter(from) : 0,
    contents: contents ? unveiled(book, readUint(from, 4)) : undefined,
    ...(failing > 0 && { failing }),
  }
  return { claim: kept(was, claim), maintained }
}

/**
 * The highest valid value of the counters in a heartbeat, which number the moves of groups and the orders of operators. Each node
 * adopts the highest number that it receives, and counts on from there. Without this limit, one damaged heartbeat could bring a
 * number so high that the nodes cannot count on.
 */
export const highestCounter = 2 ** 48 - 1

export function readCounter(from: Reader): number {
  const counter = readVarint(from)
  if (counter > highestCounter) from.fault ??= 'malformed'
  return counter
}

export function sameClaim(a: Claim, b: Claim | undefined): boolean {
  if (a === b) return true
  if (b === undefined) return false
  const [one, other] = [a.assignment, b.assignment]
  return (
    a.state === b.state &&
    claimFlags.every(flag => a[flag] === b[flag]) &&
    a.stopOrders === b.stopOrders &&
    a.contents === b.contents &&
    a.failing === b.failing &&
    one.owner === other.owner &&
    one.epoch.counter === other.epoch.counter &&
    one.epoch.minter === other.epoch.minter &&
    one.by === other.by &&
    one.because === other.because
  )
}
