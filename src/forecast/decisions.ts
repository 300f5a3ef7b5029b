/** Turns the notes of the nodes into the lines of a time line. The reasons are the sentences of the log and of `tandem status`. */
import { seconds } from '../common/duration.ts'
import { becauseOf, fencedText, isolations, ruleOf } from '../common/reasons.ts'
import type { Move, Note } from '../core/note.ts'
import { goes, textOf } from '../core/noteText.ts'
import { obstacles, obstacleText } from '../core/starting.ts'
import type { Cluster } from '../core/state.ts'
import type { TimelineLine } from './types.ts'

export type DecisionLine = Omit<TimelineLine, 'atMs'>

/** A title and a reason. Without a reason, the line of the log is used. */
type Words = readonly [title: string, reason?: string]

/** The moves that the node has decided itself. */
export const movesOf = (note: Note): readonly Move[] =>
  note.code === 'ordered' ? note.moves : note.code === 'assigned' && note.mintedHere ? [note] : []

/** The lines for one note of `node`. Most notes have none, because they are details or repeat what another node has decided. */
export function linesOf(node: string, note: Note): readonly DecisionLine[] {
  const moves = movesOf(note).map(({ group, was, now }): DecisionLine => {
    const [title, reason] = [`${group} ${goes(was, now)} ${now.owner}`, becauseOf(now.because, now.owner, was.owner)]
    return { node, code: 'assigned', level: 'info', title, reason, group, rule: ruleOf(now.because) }
  })
  const words = wordsOf(node, note)
  if (words === undefined) return moves
  const { level, text } = textOf(note)
  const group = 'group' in note ? note.group : 'job' in note ? note.job.group : undefined
  const line: DecisionLine = {
    node,
    code: note.code,
    level: level === 'ERROR' || level === 'CRIT' ? 'error' : level === 'WARN' ? 'warning' : 'info',
    title: words[0],
    reason: words[1] ?? text,
    ...(group && { group }),
  }
  return [line, ...moves]
}

function wordsOf(node: string, note: Note): Words | undefined {
  switch (note.code) {
    case 'node-up':
      return [`${node} hears ${note.node}${note.was === 'unseen' ? '' : ' again'}`, '']
    case 'node-late':
      return [`${node} misses ${note.node}`, `no heartbeat for ${seconds(note.silentMs)} (warntime)`]
    case 'node-dead':
      return [`${node} declares ${note.node} dead`, `no heartbeat for ${seconds(note.silentMs)}`]
    case 'node-left':
      return [`${node} learns that ${note.node} was shut down`, '']
    case 'link-dead':
      return [`${node} reports ${note.link} to ${note.node} as dead`, `${note.node} still counts as up`]
    case 'fence':
      return [note.holdOffMs > 0 ? `${node} waits before it fences ${note.node}` : `${node} fences ${note.node}`]
    case 'fenced':
      return [`${node} knows that ${note.node} is off`, fencedText(note.how)]
    case 'isolated':
      return [`${node} finds that it is cut off`, `${isolations[note.why].what}; it stops all its groups`]
    case 'isolated-over':
      return [`${node} is no longer cut off`, '']
    case 'group-running':
      return [`${note.group} runs on ${node}`, '']
    case 'group-stopped':
      return [`${note.group} is stopped on ${node}`, '']
    case 'resource-failed':
      return [`${node} notices that ${note.resource} has failed`]
    case 'unhealthy':
      return [`${node} is sick for ${note.group}`, note.why]
    case 'healthy':
      return [`${node} is healthy again for ${note.group}`, '']
    case 'job-failed':
      return [`${node} cannot ${note.job.op} ${note.resources.join(', ')}`, note.why]
    case 'group-failed':
      return [`${node} gives up ${note.group}`]
    case 'group-blocked':
      return [`${note.group} is blocked on ${node}`]
    case 'group-stuck':
      return [`${note.group} is stuck on ${node}`]
    case 'both-hold':
      return [`${node} finds ${note.group} on ${note.node} too`]
    case 'refused':
      return [`${node} refuses the order "${note.words}"`, note.why]
    case 'ordered':
      return note.words.startsWith('fence off') ? [`${node} orders a switch-off`, note.words] : undefined
    case 'maintenance':
      return note.by === node ? [`${note.groups.join(', ')} is in maintenance`] : undefined
    default:
      return undefined
  }
}

/** Obstacles that are normal steps of a take-over. */
const passing: readonly string[] = ['asking', 'not-fenced']

/** One line for each group of a dead node that this node may run, but must not take over now. `key` names the group and the cause. */
export function waitsOf(c: Cluster): readonly { readonly key: string; readonly line: DecisionLine }[] {
  const node = c.config.self
  return c.config.groups.flatMap(group => {
    const { owner } = c.groups.get(group.name)!.assignment
    if (!group.homes.includes(node) || c.standing.isolated || c.members.peers.get(owner)?.health !== 'dead') return []
    const obstacle = obstacles(c, group).find(({ passes, code }) => !passes && !passing.includes(code))
    if (obstacle === undefined) return []
    const [title, reason] = [`${node} does not take ${group.name} over`, obstacleText(c, group, obstacle)]
    const line: DecisionLine = { node, code: 'waits', level: 'warning', title, reason, group: group.name }
    return { key: `${node} ${group.name} ${obstacle.code}`, line }
  })
}
