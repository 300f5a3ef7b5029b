/**
 * An epoch is the number of a move of a group, and shows which of two moves is newer. It consists of a counter and the node that
 * decided the move, so two nodes that do not hear each other never create the same epoch.
 */
import type { Assignment, Epoch } from '../common/types.ts'

/** Below zero: `a` is older. Equal counters are ordered by node name, which gives the same result on every node. */
export function compareEpochs(a: Epoch, b: Epoch): number {
  if (a.counter !== b.counter) return a.counter - b.counter // rule: highest-epoch-wins
  return a.minter === b.minter ? 0 : a.minter < b.minter ? -1 : 1 // rule: minter-breaks-ties
}

/**
 * Whether this node may accept a counter, such as the number of a move, from a heartbeat. Counters grow in small steps. So a value
 * above 2^47 comes from corruption or an attack, unless our own counter is almost as high. Accepting it could leave too few numbers
 * for later moves.
 */
export const isPlausible = (ours: number, theirs: number): boolean => theirs <= 2 ** 47 || theirs - ours <= 2 ** 20

export const sameEpoch = (a: Epoch, b: Epoch): boolean => a.counter === b.counter && a.minter === b.minter

/**
 * Returns the newer of two assignments of a group, or `ours` (the same object) if they are equal. Two different assignments can
 * have the same epoch (move number) if a node has lost its state folder and used the number again. Then the owner whose name sorts
 * first wins, so that all nodes choose the same one.
 */
export function newer(ours: Assignment, theirs: Assignment): Assignment {
  const order = compareEpochs(theirs.epoch, ours.epoch)
  return order > 0 || (order === 0 && theirs.owner < ours.owner) ? theirs : ours // rule: equal-epochs-have-one-winner
}
