/** What `tandem status` says about addresses that do not answer although their group runs. Pure. */
import { type Advised, advise, toType } from '../common/advice.ts'
import { inabilityCauses } from '../common/reasons.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Group, GroupName, NodeId } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { claimOf } from '../core/claims.ts'
import { lacksCarrier } from '../core/connectivity.ts'
import { inabilityOf, isUnableToServe, isUp, unansweredOn } from '../core/silentAddresses.ts'
import { type Cluster, ownerOf } from '../core/state.ts'
import type { Finding, GroupStatus } from '../protocol/status.ts'

export function answersOf(c: Cluster, group: Group): Pick<GroupStatus, 'answers'> {
  if (unansweredOn(c, group).length > 0) return { answers: false }
  const owner = ownerOf(c, group)
  const asks = (node: NodeId): boolean =>
    node !== owner && isUp(c, node) && claimOf(c, group, node)?.answered === true && !lacksCarrier(c, group, node)
  const runs = isUp(c, owner) && claimOf(c, group, owner)?.state === 'running'
  return runs && group.homes.some(asks) ? { answers: true } : {}
}

/** What is known here of why that node cannot keep the address answering. */
function findingOf(c: Cluster, group: Group, node: NodeId): Advised & { readonly what: string } {
  const { cause } = inabilityOf(c, group.name)
  if (node === c.config.self && cause !== undefined) return inabilityCauses[cause]
  return { what: 'it has found the fault on its side', ...advise(toType('to see the cause', 'tandem status', node)) }
}

const maintenanceAdvice = ({ name }: Group): Advised =>
  advise(toType('when your work on the address is done', `tandem maintenance off ${shellWord(name)}`))

/** @param silent the addresses of a group that this node gets no answer from. */
export function silenceProblem(c: Cluster, group: Group, silent: readonly string[] = []): Finding | undefined {
  const owner = ownerOf(c, group)
  const asking = unansweredOn(c, group)
  const isFound = isUp(c, owner) && isUnableToServe(c, group, owner)
  if (asking.length === 0 && !isFound) return undefined
  const error = { level: 'error', code: 'UNANSWERED', group: group.name, about: owner } as const
  const address = silent.length > 0 ? listed(silent) : 'an address'
  const text = `${group.name} runs on ${owner}, but ${address} does not answer ${asking.length > 0 ? listed(asking) : 'all the time'}`
  if (c.standing.maintained.has(group.name))
    return {
      ...error,
      isPlanned: true,
      text: `${text}. In maintenance, Tandem does not repair it`,
      ...maintenanceAdvice(group),
    }
  if (isFound) {
    const { what, ...advice } = findingOf(c, group, owner)
    return { ...error, text: `${text}: ${what}`, ...advice }
  }
  const clear = `tandem clear ${shellWord(group.name)}`
  const advice = advise(
    'ask the address from a client, and check the switch ports and firewalls of both nodes',
    toType('if a filter between the nodes is meant so', clear, asking[0]),
  )
  return { ...error, text, ...advice }
}

function formerProblem(c: Cluster, group: Group, node: NodeId): Finding {
  const { what, commands } = findingOf(c, group, node)
  return {
    level: 'warning',
    code: 'GAVE-WAY',
    text: `${node} gave ${group.name} away, and gets it back only in an emergency or by an order: ${what}`,
    ...advise(...commands, toType('after the repair', `tandem clear ${shellWord(group.name)}`, node)),
  }
}

export const silenceProblems = (
  c: Cluster,
  silent: (group: GroupName) => readonly string[] = () => [],
): readonly Finding[] =>
  c.config.groups.flatMap(group => [
    ...[silenceProblem(c, group, silent(group.name)) ?? []].flat(),
    ...group.homes
      .filter(node => node !== ownerOf(c, group) && isUp(c, node) && isUnableToServe(c, group, node))
      .map(node => formerProblem(c, group, node)),
  ])
