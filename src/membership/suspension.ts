/**
 * Encodes and compares what operators have suspended with `tandem disarm` or `tandem maintenance`. The groups in maintenance are
 * not listed here: `writeClaims` sets a flag for each of them. The details are:
 *
 *     1 if the ends are a guess, or else 0
 *     seen    the number of epochs; for each: counter varint, node
 *     orders  their number; for each: epoch, remaining milliseconds, the number of its groups, and their hashes.
 *             The order with the most groups lists none: it has all flagged groups that no other order lists
 */
import { isDisarm } from '../common/suspension.ts'
import {
  type Epoch,
  type GroupName,
  mostGroups,
  mostNodes,
  type NodeId,
  type SuspendingOrder,
  type Suspension,
} from '../common/types.ts'
import { type Reader, readByte, readUint, readVarint, type Writer, writeUint, writeVarint } from './bytes.ts'
import { readCounter } from './claims.ts'
import { type Codebook, groupAt, nodeAt, veiled } from './codebook.ts'

const epochBytes = 7 + 1
export const longestDetailsBytes = 3 + mostNodes * epochBytes + (mostGroups + 1) * (epochBytes + 5 + 1 + 4)

/** In place of the number of groups. */
const allOthers = 255

/** @param minter the index of the node that has made the epoch of the suspension */
export function writeSuspension(to: Writer, book: Codebook, suspension: Suspension, minter: number): void {
  const { epoch, disarmedEndMs, maintainedEndMs, details, isGuess } = suspension
  const isListed = (one: Epoch): boolean => book.indexOf.has(one.minter)
  function writeEpoch(one: Epoch): void {
    // The order of a node that has left the cluster goes on under the epoch of the whole.
    writeVarint(to, isListed(one) ? one.counter : epoch.counter)
    writeUint(to, 1, book.indexOf.get(one.minter) ?? minter)
  }
  writeEpoch(epoch)
  writeVarint(to, disarmedEndMs)
  writeVarint(to, maintainedEndMs)
  if (details === undefined) return
  writeUint(to, 1, isGuess ? 1 : 0)
  const seen = details.seen.filter(isListed)
  writeUint(to, 1, seen.length)
  for (const one of seen) writeEpoch(one)
  const hashesOf = ({ groups }: SuspendingOrder): number[] =>
    groups.flatMap(group => book.groupHash.get(group) ?? []).map(hash => veiled(book, hash))
  const orders = details.orders.filter(order => isDisarm(order) || hashesOf(order).length > 0)
  const [largest] = orders.filter(order => !isDisarm(order)).toSorted((a, b) => b.groups.length - a.groups.length)
  writeUint(to, 1, orders.length)
  for (const order of orders) {
    writeEpoch(order.epoch)
    writeVarint(to, order.endMs)
    const hashes = order === largest ? [] : hashesOf(order)
    writeUint(to, 1, order === largest ? allOthers : hashes.length)
    for (const hash of hashes) writeUint(to, 4, hash)
  }
}

/** The flags of the groups come later in the heartbeat, so the result is a function of the flagged groups. */
export function readSuspension(
  from: Reader,
  book: Codebook,
  nodes: readonly NodeId[],
  hasDetails: boolean,
): (groups: readonly GroupName[]) => Suspension {
  const readEpoch = (): Epoch => ({ counter: readCounter(from), minter: nodeAt(from, nodes, readByte(from)) })
  function readList<Item>(count: number, most: number, readItem: () => Item): readonly Item[] {
    if (count > most) from.fault ??= 'malformed'
    return from.fault === undefined ? Array.from({ length: count }, readItem) : []
  }
  const summary = { epoch: readEpoch(), disarmedEndMs: readSpan(from), maintainedEndMs: readSpan(from) }
  if (!hasDetails) return groups => ({ ...summary, groups })
  const guess = readByte(from)
  if (guess > 1) from.fault ??= 'malformed'
  const seen = readList(readByte(from), mostNodes, readEpoch)
  const read = readList(readByte(from), mostGroups + 1, () => {
    const [epoch, endMs, count] = [readEpoch(), readSpan(from), readByte(from)]
    const readGroup = (): GroupName => groupAt(book, readUint(from, 4))
    return { epoch, endMs, listed: count === allOthers ? undefined : readList(count, mostGroups, readGroup) }
  })
  return groups => {
    const named = new Set(read.flatMap(({ listed = [] }) => listed))
    const others = groups.filter(group => !named.has(group))
    const orders = read.flatMap(({ listed, ...order }) =>
      listed === undefined && others.length === 0 ? [] : { ...order, groups: listed ?? others },
    )
    return { ...summary, groups, details: { orders, seen }, ...(guess === 1 && { isGuess: true }) }
  }
}

/**
 * The longest remaining time of `tandem disarm` or `tandem maintenance` that a heartbeat may contain. Operators can order at most a
 * day. This limit keeps a damaged heartbeat from suspending fail-over for years.
 */
const longestSuspensionMs = 31 * 86_400_000

function readSpan(from: Reader): number {
  const ms = readVarint(from)
  if (ms > longestSuspensionMs) from.fault ??= 'malformed'
  return ms
}

export function sameSuspension(a: Suspension | undefined, b: Suspension | undefined): boolean {
  if (a === undefined || b === undefined || a === b) return a === b
  const [ours, theirs] = [a.details?.orders, b.details?.orders]
  return (
    a.epoch.counter === b.epoch.counter &&
    a.epoch.minter === b.epoch.minter &&
    a.disarmedEndMs === b.disarmedEndMs &&
    a.maintainedEndMs === b.maintainedEndMs &&
    a.isGuess === b.isGuess &&
    a.groups.join() === b.groups.join() &&
    ours?.length === theirs?.length &&
    (ours ?? []).every(({ endMs }, at) => endMs === theirs![at]!.endMs)
  )
}
