/** Beside an invalid copy: may the other one serve by itself, and if not, which one order helps? Both nodes give the same answer. */
import { type Advised, advise, toType } from '../common/advice.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Group, Invalidity, NodeId } from '../common/types.ts'
import { claimOf } from './claims.ts'
import { copiesOn, invalidityOn, isInvalid, isPartial, mayHaveMore } from './copies.ts'
import { isLeftOut, recordOf, whyNoRecordFor } from './records.ts'
import { type Cluster, groupState } from './state.ts'

export const otherHome = ({ homes }: Group, node: NodeId): NodeId => homes.find(one => one !== node)!

/** Each text follows the name of the node. */
export const invalidityTexts: Readonly<Record<Invalidity, string>> = {
  restored: 'has gone back in time, as after a restore from a backup or a snapshot',
  'no-state': 'has lost its state, so it may have been restored from a backup',
  'given-up': 'was given up by an order',
}

export const hasServed = (c: Cluster, group: Group, node: NodeId): boolean =>
  copiesOn(c, group, node).some(({ invalid, surplus }) => invalid !== undefined && surplus === 'served')

function isKnownOld(c: Cluster, group: Group, node: NodeId): boolean {
  const claim = claimOf(c, group, node)
  return isLeftOut(c, group, node) || claim?.outdated === true || (claim?.dirty === true && !claim.newest)
}

/** Undefined: the copy on that node is valid. */
export function invalidText(c: Cluster, group: Group, node: NodeId): string | undefined {
  const cause = invalidityOn(c, group, node)
  return cause && `the copy on ${node} is invalid, because ${node} ${invalidityTexts[cause]}`
}

/** Why the valid copy on that node needs an order, because the other one is invalid; undefined: it needs none. */
export function whyNotAloneWith(c: Cluster, group: Group, node: NodeId): string | undefined {
  const other = otherHome(group, node)
  if (!isInvalid(c, group, other) || (node === c.config.self && groupState(c, group.name).chosen)) return undefined
  const claim = claimOf(c, group, node)
  if (claim?.state === 'starting' || claim?.state === 'running') return undefined // rule: take-over-passes-invalid-copy
  if (isPartial(c, group, node)) return `the copy on ${node} is not complete`
  if (hasServed(c, group, other)) return `${other} has served without ${node}, which may lack those writes` // rule: no-start-after-invalid-copy-served
  if (isKnownOld(c, group, node)) return `${other} had gone on alone, so ${node} may lack confirmed writes too`
  const isProven = recordOf(c, group) !== undefined || claim?.newest === true
  if (mayHaveMore(c, group, other) && !isProven) return `nothing shows that ${node} has every confirmed write` // rule: no-start-without-proof
  return whyNoRecordFor(c, group, node)
}

/** The node whose copy probably has more of the confirmed writes. */
function betterNode(c: Cluster, group: Group): NodeId {
  const rank = (node: NodeId): number => {
    if (isPartial(c, group, node)) return 0
    if (!isInvalid(c, group, node)) return 2
    if (hasServed(c, group, node)) return 4
    return mayHaveMore(c, group, node) && isKnownOld(c, group, otherHome(group, node)) ? 3 : 1 // rule: advice-prefers-valid-copy
  }
  return group.homes.toSorted((a, b) => rank(b) - rank(a))[0]!
}

/** What the operator must check before choosing that node: only a person knows why a state is lost. Undefined: nothing. */
function conditionFor(c: Cluster, group: Group, node: NodeId): string | undefined {
  const other = otherHome(group, node)
  const isOpen = (one: NodeId): boolean =>
    invalidityOn(c, group, one) === 'no-state' && !hasServed(c, group, one) && !isPartial(c, group, one)
  if (isOpen(node) && !isPartial(c, group, other)) return `${node} has only lost its state, and was not restored`
  return isOpen(other) ? `${other} was restored, or has not run ${group.name} without ${node}` : undefined
}

/** What an order for that node gives up. */
export const lossText = (group: Group, node: NodeId): string =>
  `all confirmed writes of ${group.name} that the copy on ${node} lacks`

/** Why no copy serves without an order, and that order. Undefined: no copy is invalid, or the other one serves by itself. */
export function standstill(c: Cluster, group: Group): (Advised & { readonly text: string }) | undefined {
  const reasons = group.homes.map(node => invalidText(c, group, node) ?? whyNotAloneWith(c, group, node))
  if (reasons.includes(undefined)) return undefined
  const node = betterNode(c, group)
  const command =
    c.config.groups.length === 1
      ? 'tandem takeover all --accept-stale-disk --reason WHY'
      : `tandem move ${shellWord(group.name)} --to ${node} --accept-stale-disk --reason WHY`
  const purpose = `to go on with the copy on ${node}, and give up ${lossText(group, node)}`
  const condition = conditionFor(c, group, node)
  const check = condition && `make sure that ${condition} (otherwise see docs/tasks/second-year.md)`
  const inOrder = isInvalid(c, group, group.homes[0]!) ? reasons : reasons.toReversed()
  return {
    text: inOrder.join(', and '),
    ...advise(...(check === undefined ? [] : [check]), toType(purpose, command, node)),
  }
}
