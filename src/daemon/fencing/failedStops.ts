/**
 * `failed_stop fence`: switches off a running node that could not stop a group. This file only gives the order. The node then falls
 * silent, and the core takes over as from any dead node: after the power switch has confirmed that it is off.
 */
import type { Clock } from '../../agents/clock.ts'
import { claimOf } from '../../cluster/claims.ts'
import { candidates } from '../../cluster/hosting.ts'
import { isStoppedByOperator } from '../../cluster/operatorStops.ts'
import { silenceOf } from '../../cluster/silence.ts'
import type { Cluster } from '../../cluster.ts'
import type { Peer } from '../../membership/membership.ts'
import type { Note } from '../../note.ts'
import type { Group, GroupName, NodeId } from '../../types.ts'
import type { Fencer } from './fencer.ts'

export interface FailedStopOptions {
  readonly fencer: Pick<Fencer, 'switchOff' | 'problems'>
  /** Why the data of the group on this node are not current; undefined: no such problem is known. */
  readonly lacking: (group: GroupName) => string | undefined
  /** The order `tandem fence off` or `prove` that is being carried out. */
  readonly underWay: () => string | undefined
  readonly noted: (note: Note) => void
  readonly say: (level: 'ERROR', text: string) => void
  readonly clock: Clock
}

const againMs = 5 * 60_000

/** Call the returned function each time the core has processed all waiting events. */
export function watchFailedStops(options: FailedStopOptions): (c: Cluster) => void {
  const { fencer, lacking, underWay, noted, say, clock } = options
  let plan: { readonly node: NodeId; readonly ending: AbortController; dueMs: number } | undefined
  return c => {
    const node = underWay() === undefined ? nodeToFence(c, lacking, clock.nowMs()) : undefined
    if (node !== plan?.node) {
      // Cancel the plan, also if the node is only late: after a network split, the core decides which node fences first.
      plan?.ending.abort()
      // Wait for a deadtime, so that the node can write its log and send its message.
      plan = node && { node, ending: new AbortController(), dueMs: clock.nowMs() + c.config.timing.deadtimeMs }
    }
    if (plan === undefined || clock.nowMs() < plan.dueMs) return
    if (fencer.problems().some(({ level }) => level === 'error')) return // the order could hit the wrong machine
    plan.dueMs = clock.nowMs() + againMs
    const { signal } = plan.ending
    const groups = blockedOn(c, plan.node).map(({ name }) => name)
    noted({
      code: 'ordered',
      words: `fence off ${node}, because a stop failed there and ha.cf has "failed_stop fence"`,
      groups,
      moves: [],
    })
    void fencer.switchOff(plan.node, signal).then(done => {
      if ('why' in done && !signal.aborted)
        say('ERROR', `${node} could not be switched off: ${done.why}; the next attempt is in 5 min`)
    })
  }
}

const blockedOn = (c: Cluster, node: NodeId): readonly Group[] =>
  c.config.groups.filter(group => claimOf(c, group, node)?.state === 'blocked')

/** The node that this node shall switch off. None unless all groups of that node can then run elsewhere. */
function nodeToFence(c: Cluster, lacking: FailedStopOptions['lacking'], nowMs: number): NodeId | undefined {
  const { config, members, standing } = c
  // If stops have failed on two nodes, these would switch off each other.
  const [node, another] = config.nodes.filter(one => blockedOn(c, one).length > 0)
  if (node === undefined || node === config.self || another !== undefined) return undefined
  const agrees = ({ health, doubtful, sick, report }: Peer): boolean =>
    health === 'up' &&
    !doubtful &&
    !sick &&
    report?.configDigest === config.configDigest &&
    report.groupsDigest === config.groupsDigest
  if (![...members.peers.values()].every(agrees) || standing.isolated || standing.maintained.size > 0) return undefined
  if (silenceOf(c, members.peers.get(node)!, nowMs) !== 'not-fenced') return undefined // disarmed, or no ping node answers
  const successorOf = (group: Group): NodeId | undefined => {
    const [best] = candidates(c, group, node)
    const claim = best && claimOf(c, group, best)
    return claim?.unready || claim?.noCarrier || (best === config.self && lacking(group.name)) ? undefined : best
  }
  const isWanted = ({ name }: Group): boolean => !isStoppedByOperator(c, name)
  const held = config.groups.filter(group => isWanted(group) && claimOf(c, group, node)?.state !== 'stopped')
  const first = blockedOn(c, node).find(isWanted)
  return first !== undefined && successorOf(first) === config.self && held.every(successorOf) ? node : undefined
}
