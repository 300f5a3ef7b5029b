/** What `tandem status` says about invalid copies of replicated data. Pure. */
import { type AdviceStep, type Advised, advise, replaceCommand, toType } from '../common/advice.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Group, NodeId } from '../common/types.ts'
import { claimOf, holders } from '../core/claims.ts'
import { copyIdOf, copyOn, invalidityOn, isAnyInvalid, isInvalid, otherHome } from '../core/copies.ts'
import { candidatesOf, invalidText, lossText, whyStandstill } from '../core/copyAdvice.ts'
import { fedAtSOn, hasServed, mayHaveMore } from '../core/copyAges.ts'
import { knowsBetter } from '../core/counters.ts'
import { tellsFalseRecord } from '../core/recordKeeping.ts'
import { isHeard } from '../core/records.ts'
import type { Cluster } from '../core/state.ts'
import { partners } from '../core/votes.ts'
import type { Finding } from '../protocol/status.ts'
import { copiedResources } from '../resources/safetyClass.ts'

/** See `newCopyCommand` of `Bound`. */
export type NewCopyCommand = (resource: string) => string | undefined

/** Why no copy serves without an order, and what to type. Undefined beside a silent partner: the obstacles of the start say that. */
export function standstillOf(c: Cluster, group: Group): (Advised & { readonly text: string }) | undefined {
  if (!isAnyInvalid(c, group) || holders(c, group).length > 0 || !partners(c).every(isHeard)) return undefined
  const text = whyStandstill(c, group)
  if (text === undefined) return undefined
  const { witness } = c.config
  if (witness !== undefined && c.members.peers.get(witness)!.health === 'unseen')
    return { text, ...advise(`wait for the first heartbeat of ${witness}, which may know more`) }
  const [first, second] = candidatesOf(c, group)
  if (first === undefined) return { text, ...advise('no copy is complete, so restore one from a backup') }
  if (second === undefined) return { text, ...advise(choiceOf(c, group, first)) }
  const facts = ['Tandem cannot know which copy has more', ageText(c, group, first), ageText(c, group, second)]
  return { text, ...advise(...facts, choiceOf(c, group, first), choiceOf(c, group, second, 'or, ')) }
}

function choiceOf(c: Cluster, group: Group, node: NodeId, or = ''): AdviceStep {
  const command =
    c.config.groups.length === 1
      ? 'tandem takeover all --accept-stale-disk --reason WHY'
      : `tandem move ${shellWord(group.name)} --to ${node} --accept-stale-disk --reason WHY`
  return toType(`${or}to go on with the copy on ${node}, and give up ${lossText(group, node)}`, command, node)
}

function ageText(c: Cluster, group: Group, node: NodeId): string {
  const atS = fedAtSOn(c, group, node)
  if (invalidityOn(c, group, node) === 'no-state')
    return `the copy on ${node} is as old as its backup if ${node} was restored, but may be the newest if only its state is lost`
  if (atS === undefined) return `the age of the copy on ${node} is not known`
  const time = `${new Date(1_000 * Math.min(atS, lastDateS)).toISOString().slice(0, -5).replace('T', ' ')} UTC`
  return `the copy on ${node} has got nothing since about ${time}`
}

/** `Date` throws for later times. */
const lastDateS = 8.64e12

export const copyProblems = (c: Cluster, commandFor: NewCopyCommand | undefined): readonly Finding[] => [
  ...c.config.groups.flatMap(group =>
    group.homes.filter(node => isInvalid(c, group, node)).map(node => problemOf(c, group, node, commandFor)),
  ),
  ...doubtedWitness(c),
]

function doubtedWitness(c: Cluster): readonly Finding[] {
  const witness = c.config.witness && c.members.peers.get(c.config.witness)
  if (!witness || !c.isUnbroken) return []
  const isRestore = knowsBetter(c, witness)
  if (!isRestore && !tellsFalseRecord(c)) return []
  const text = isRestore
    ? `the witness ${witness.node} says that this node has gone back in time, but the nodes have heard each other without a break; at the next break, replicated data on this node become invalid`
    : `the witness ${witness.node} tells of a record of the data that neither node has made; at the next break, that record counts, and can stop or move a group`
  const removal = `${witness.node} may be in other hands: remove the witness line from ha.cf on both nodes, and then`
  const steps = isRestore
    ? advise(
        toType('if you have rolled back both nodes with their memory', 'systemctl restart tandemd'),
        toType(`otherwise ${removal}`, 'tandem reload', 'both'),
      )
    : advise(toType(removal, 'tandem reload', 'both'))
  return [{ level: 'error', code: 'WITNESS', text, ...steps }]
}

function problemOf(c: Cluster, group: Group, node: NodeId, commandFor: NewCopyCommand | undefined): Finding {
  const source = otherHome(group, node)
  const text = `${group.name}: ${invalidText(c, group, node)}; Tandem neither starts nor connects it`
  const problem = { level: 'error', code: 'INVALID-COPY', group: group.name, about: node, text } as const
  // Nobody is told to erase a copy while it may be the better one.
  const serves = holders(c, group).includes(source) && claimOf(c, group, source)?.state === 'running'
  return serves && !isInvalid(c, group, source) ? { ...problem, ...newCopyAdvice(c, group, node, commandFor) } : problem
}

function newCopyAdvice(c: Cluster, group: Group, node: NodeId, commandFor: NewCopyCommand | undefined): Advised {
  const source = otherHome(group, node)
  const commands = copiedResources(group)
    .filter(resource => copyOn(c, copyIdOf(resource), node)?.invalid !== undefined)
    .map(({ name }) => commandFor?.(name))
  const rescue = hasServed(c, group, node)
    ? [`${node} has served without ${source}, so first save what only ${node} has`]
    : []
  const purpose = `to replace it by a full copy from ${source}`
  if (commands.includes(undefined))
    return advise(...rescue, toType(purpose, replaceCommand(node, mayHaveMore(c, group, node)), source))
  return advise(...rescue, ...commands.map((command, at) => toType(at === 0 ? purpose : 'and then', command!, node)))
}
