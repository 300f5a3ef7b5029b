/**
 * Makes one list of the causes that the nodes know, and gives the verdict of the cluster from it. The headline, the exit code, the
 * plugin, the metrics and the page all show that verdict. This file runs in a browser too.
 */
import { listed } from '../common/words.ts'
import { rankOf, rowOf } from '../protocol/findings.ts'
import type { Cause, Finding, GroupStatus, Status } from '../protocol/status.ts'
import { stateOfGroup } from './groupStates.ts'

/** Findings with the same key are about the same trouble. */
export const keyOf = ({ code, group, about, subject }: Finding | Cause): string =>
  JSON.stringify([code, group, about, subject])

/** The cause says no more than a headline would, because another cause explains it. */
export const isExplained = ({ text, summary }: Cause): boolean => text === summary

export const explained = ({ fix, commands, ...cause }: Cause): Cause => ({ ...cause, text: cause.summary! })

const isPlaced = ({ about, subject }: Cause): boolean => (about ?? subject) !== undefined

/** @param lists by node, with that of `self`. A node that is not heard has none. The result is the same on each node. */
export function commonCauses(self: string, lists: ReadonlyMap<string, readonly Cause[]>): Cause[] {
  const all = [...lists.keys()].sort().flatMap(node => lists.get(node)!)
  const sets = Map.groupBy(all, one => keyOf(one) + (isPlaced(one) || rowOf(one.code).isCommon ? '' : one.text))
  const merged = [...sets.values()].flatMap(set => oneFor(set, self, lists.size))
  // Both nodes see both databases.
  const once = firstOfEach(merged, ({ code, group, text }) => [code, group, text].join())
  // Each node has all common causes, in the order of haresources.
  const own = lists.get(self)!.map(keyOf)
  const placeOf = (cause: Cause): number => (rowOf(cause.code).isCommon ? own.indexOf(keyOf(cause)) : 0)
  const hasReason = once.some(({ code }) => code !== 'ALONE' && !rowOf(code).isLasting)
  return once
    .map(one => (one.code === 'ALONE' && hasReason && one.summary ? explained(one) : one))
    .sort((a, b) => rankOf(a.code) - rankOf(b.code) || placeOf(a) - placeOf(b))
}

const firstOfEach = (causes: readonly Cause[], keyOf: (cause: Cause) => string): Cause[] =>
  [...Map.groupBy(causes, keyOf).values()].map(same => same[0]!)

/** The node that a trouble is about knows most of it. */
function oneFor(set: readonly Cause[], self: string, hosts: number): readonly Cause[] {
  const { code, about, subject } = set[0]!
  const { isCommon } = rowOf(code)
  const tellers = [...new Set(set.map(({ node }) => node))]
  const own = set.find(({ node }) => node === self)
  if (isCommon && own === undefined) return []
  const teller = tellers.find(node => node === about) ?? (isCommon ? self : tellers[0]!)
  const isOfAll = subject !== undefined && tellers.length === hosts
  return set
    .filter(({ node }) => node === teller)
    .map(cause => {
      // Two nodes may word the state of a group differently for a moment, and the own words are the newer ones.
      const { summary } = isCommon ? own! : cause
      const shown = isExplained(cause)
        ? explained({ ...cause, summary: summary ?? cause.text })
        : { ...cause, ...(summary && { summary }) }
      if (hosts === 1 || isExplained(shown) || (isCommon && (code !== 'DOWN' || teller !== about))) return shown
      return fromOutside(shown, code === 'DOWN' ? [teller] : about === undefined && !isOfAll ? tellers : [])
    })
}

/** A node says "this node" and "here". A reader elsewhere must know which one that is. */
function fromOutside(cause: Cause, where: readonly string[]): Cause {
  const { node, text, fix, commands } = cause
  const isTypedThere = commands?.some(({ command, on }) => command !== undefined && on === undefined)
  return {
    ...cause,
    ...(where.length > 0 && { text: `on ${listed(where)}, ${text}` }),
    ...(isTypedThere && fix !== undefined && { fix: `on ${node}, ${fix}` }),
    ...(commands && { commands: commands.map(step => (step.command ? { on: node, ...step } : step)) }),
  }
}

/** The nodes differ by plan until the round is finished, and a sync would undo its work. */
export const isPatching = (causes: readonly Cause[] = []): boolean =>
  causes.some(({ code }) => code.startsWith('PATCH'))

/** The round ends the standby of a node, so nobody else is advised to. A node may not know yet that the round has stopped. */
export function duringPatch(causes: readonly Cause[], { nodes }: Pick<Status, 'nodes'>): Cause[] {
  const hasStopped = causes.some(({ code }) => code === 'PATCH-FAILED')
  const isStandby = ({ code, about }: Cause): boolean =>
    code === 'NODE' && nodes.some(({ name, state, standby }) => name === about && state === 'up' && standby)
  return causes
    .filter(({ code }) => !hasStopped || code !== 'PATCH')
    .map(one => (isStandby(one) ? explained({ ...one, summary: one.summary ?? one.text }) : one))
}

/** The cause that the headline names. An outage comes before what explains it. */
function leadOf(causes: readonly Cause[]): Cause | undefined {
  const critical = causes.filter(({ severity }) => severity === 'critical')
  const worst = critical.length > 0 ? critical : causes
  return worst.find(({ code }) => code === 'DOWN') ?? worst[0]
}

/** The headline without its first word. */
export function leadText({ causes = [], headline }: Pick<Status, 'causes' | 'headline'>): string {
  const lead = leadOf(causes)
  return lead?.summary ?? lead?.text ?? headline
}

export type Verdict = Required<Pick<Status, 'state' | 'severity' | 'ready' | 'headline' | 'causes'>>

/** @param causes the worst first. */
export function verdictOf(causes: readonly Cause[]): Verdict {
  const lead = leadOf(causes)
  const ready = causes.every(({ code }) => rowOf(code).isLasting)
  if (lead === undefined) return { state: 'ok', severity: 'ok', ready, headline: 'all well', causes }
  const state = causes.some(({ code }) => code === 'DOWN') ? 'down' : 'degraded'
  const word = lead.code === 'DOWN' ? 'DOWN' : lead.severity === 'critical' ? 'CRITICAL' : 'DEGRADED'
  return {
    state,
    severity: lead.severity ?? 'warning',
    ready,
    headline: `${word}: ${lead.summary ?? lead.text}`,
    causes,
  }
}

/** For the plugin and the exit code about one group. An exposure that leaves it able to move does not count. */
export function severityOf({ causes = [] }: Status, group: GroupStatus): Verdict['severity'] {
  const state = stateOfGroup(group)
  const worst = leadOf(causes.filter(one => one.group === group.name))?.severity
  if (worst === 'critical') return worst
  return state === 'ok' ? state : (worst ?? (state === 'down' ? 'critical' : 'warning'))
}

/** The causes that say more than a headline, without those of other groups. The same words stand once. */
export const causesOf = ({ causes = [] }: Status, group?: string): readonly Cause[] =>
  firstOfEach(
    causes.filter(cause => !isExplained(cause) && (group === undefined || (cause.group ?? group) === group)),
    ({ text, fix }) => [text, fix].join(),
  )

/** The rows of the nodes and groups say these. */
const ofStates = ['NODE', 'HALTED', 'DOWN', 'ALONE', 'UNKNOWN', 'TWICE']

/** The causes that the problems and the groups of this status lack: the reason of a failure, and all that only another node knows. */
export const furtherCauses = (status: Status): readonly Cause[] =>
  causesOf(status).filter(({ code, node, group }) =>
    node === status.node
      ? code === 'FAILED' &&
        status.groups.some(({ name, state }) => name === group && ['running', 'alone', 'starting'].includes(state))
      : !ofStates.includes(code),
  )

/** It knows only the nodes, so its "all well" says nothing about the service. */
export const witnessRemark = ({ nodes }: Status): readonly string[] =>
  nodes.some(({ here, witness }) => here && witness) ? ['the witness does not know the groups'] : []
