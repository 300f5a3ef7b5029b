/** The rules of the agent `keep`: which of two copies of a folder is newer, and when a node accepts a copy. */
import type { Epoch, NodeId } from '../common/types.ts'
import { compareEpochs, sameEpoch } from './epoch.ts'

/** The place of a copy in the history of a folder. Copies are ordered by epoch, then by number. Clocks play no part. */
export interface Version {
  readonly epoch: Epoch
  readonly number: number
}

/** What each copy carries. */
export interface Stamp extends Version {
  /** The node that ran the group when the copy was made. */
  readonly writer: NodeId
  /** The copy with which the writer began this epoch. Missing if it had none. */
  readonly base?: Version | undefined
  /** When the copy was made, by the wall clock of the writer. Only for display. */
  readonly madeAtMs: number
}

/** What a node has of a folder. */
export interface Holding {
  /** Missing if the node has no copy. */
  readonly stamp?: Stamp | undefined
  /** The resource runs on the node, so programs may use the folder. */
  readonly isRunning: boolean
  /** The folder has files that keep did not put there. */
  readonly isForeign: boolean
}

/** True if `a` is newer than `b`. Every copy is newer than no copy. */
export function isNewer(a: Version | undefined, b: Version | undefined): boolean {
  if (a === undefined || b === undefined) return a !== undefined
  return (compareEpochs(a.epoch, b.epoch) || a.number - b.number) > 0
}

export const newest = (stamps: readonly (Stamp | undefined)[]): Stamp | undefined =>
  stamps.reduce((best, stamp) => (isNewer(stamp, best) ? stamp : best), undefined)

export type CopyVerdict = 'accept' | 'running' | 'foreign' | 'same' | 'older'

/** Whether a node accepts a copy, or why it does not. */
export function judgeCopy(own: Holding, offered: Version): CopyVerdict {
  if (own.isRunning) return 'running'
  if (own.isForeign) return 'foreign'
  if (isNewer(offered, own.stamp)) return 'accept'
  return isNewer(own.stamp, offered) ? 'older' : 'same'
}

/** True if the copy `own` of the node `self` may have changes that the writer of the newer copy `offered` never received. */
export function hasDiverged(own: Stamp | undefined, { epoch, base }: Stamp, self: NodeId): boolean {
  if (own === undefined || sameEpoch(own.epoch, epoch)) return false
  // If several epochs lie between the two copies, the stamps do not tell. Then the node that wrote the copy assumes the worst.
  return base === undefined || isNewer(own, base) || (own.writer === self && !sameEpoch(own.epoch, base.epoch))
}

/** The stamp of the next copy by the same writer. */
export const nextStamp = (last: Stamp, madeAtMs: number): Stamp => ({ ...last, number: last.number + 1, madeAtMs })

/** A stamp in a new epoch, newer than `known` and than all that the writer of `known` may still send. It has no base. */
export const stampAbove = (known: Version | undefined, writer: NodeId, madeAtMs: number): Stamp => ({
  epoch: { counter: (known?.epoch.counter ?? 0) + 1, minter: writer },
  number: 1,
  writer,
  madeAtMs,
})

/**
 * The first stamp of a node that starts the group with the copy `base`. It has the epoch of the group. But that epoch begins
 * again at 0 after all nodes were off; the stamp then continues from `base`, so that stamps never go back.
 */
export function stampAtStart(base: Stamp | undefined, group: Epoch | undefined, writer: NodeId, nowMs: number): Stamp {
  const first = { ...stampAbove(base, writer, nowMs), base: base && { epoch: base.epoch, number: base.number } }
  if (group !== undefined && (base === undefined || compareEpochs(group, base.epoch) > 0))
    return { ...first, epoch: group }
  return base?.writer === writer ? nextStamp(base, nowMs) : first
}

/** No host name begins with this, and it sorts before all that one can begin with. */
const provisionalMark = '-'

/**
 * The stamp of a node that starts without a copy, and does not know whether another node has one. It may be the first node of a new
 * cluster, or a reinstalled one. So the stamp is older than any other, and its folder replaces no copy.
 */
export const provisionalStamp = (writer: NodeId, madeAtMs: number): Stamp => ({
  epoch: { counter: 0, minter: `${provisionalMark}${writer}` as NodeId },
  number: 1,
  writer,
  madeAtMs,
})

export const isProvisional = (stamp: Version | undefined): boolean =>
  stamp?.epoch.minter.startsWith(provisionalMark) === true
