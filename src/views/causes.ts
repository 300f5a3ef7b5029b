/**
 * What is wrong and what helps, as this node knows it: the causes with which `tandem status` begins. The nodes tell each other
 * theirs, and `commonCauses.ts` makes one list of them. Pure.
 */
import { type Advised, advise, toType } from '../common/advice.ts'
import { span } from '../common/duration.ts'
import type { GroupName } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { type Cluster, groupState } from '../core/state.ts'
import type { Cause, GroupStatus, NodeStatus, Status } from '../protocol/status.ts'
import { nodeAdvice } from './nodeAdvice.ts'
import { isDown, isServing } from './verdicts.ts'

type Found = Omit<Cause, 'node'>

/** These errors say more about a silent node than its state does. */
const ofSilence = ['SILENT', 'SILENCE', 'VERSION', 'CUT', 'ONE-WAY']

function otherKey({ node, nodes, groups }: Status, witness: string | undefined): Found {
  const silent = nodes.filter(({ state }) => state === 'dead' || state === 'unseen').map(({ name }) => name)
  const others = silent.filter(name => name !== witness)
  // A node that serves nothing cannot tell whether the other one does.
  const isSource = others.length === 1 && groups.some(group => isServing(group) && group.on.includes(node))
  const [from, to] = isSource ? [node, others[0]!] : ['the node that serves', 'the other node']
  const ofNodes = [`copy /etc/ha.d/authkeys from ${from} to ${to}`, toType('then', 'systemctl restart tandemd', to)]
  // The file of the nodes would let it give orders.
  const ofWitness = toType(`to give the witness ${witness} the present key of its own, on a node`, 'tandem push')
  return {
    code: 'KEY',
    text: `heartbeats arrive that are signed with another key, so this node does not hear ${listed(silent)}`,
    ...advise(...(node === witness || others.length === 0 ? [ofWitness] : ofNodes)),
  }
}

export function causesHere(c: Cluster, status: Status): readonly Cause[] {
  const errors = status.problems.flatMap(({ level, ...error }) => (level === 'error' ? error : []))
  const isExplained = ({ name, here }: NodeStatus): boolean =>
    errors.some(({ code, text }) => (here ? code === 'FILES' : ofSilence.includes(code) && text.includes(name)))
  // Right after a start, a take-over is not yet checked. That is no trouble.
  const ofGroups = status.groups
    .flatMap(group => groupCauses(c, group))
    .filter(({ code }) => code !== 'ALONE' || status.state !== 'ok')
  // Another cluster on the network may have sent them, so a dead node is still named.
  const isOtherKey = c.outside.wrongKey && status.nodes.some(({ state }) => state === 'dead' || state === 'unseen')
  // The reason of a group often quotes an error, which has the better advice.
  const quoted = (cause: Found) => errors.find(({ text }) => cause.text.includes(text.replace(/^.*? here: /, '')))
  return [
    ...ofGroups.map(cause => ({ ...adviceIn(quoted(cause)), ...cause })),
    ...(isOtherKey ? [otherKey(status, c.config.witness)] : []),
    ...status.nodes.flatMap(node => nodeCauses(node, isExplained(node))),
    ...errors.filter(error => !ofGroups.some(cause => cause.code !== 'ALONE' && quoted(cause) === error)),
  ].map(cause => ({ ...cause, node: status.node }))
}

const adviceIn = ({ fix, commands }: Partial<Pick<Cause, 'fix' | 'commands'>> = {}): Partial<Advised> => ({
  ...(fix !== undefined && { fix }),
  ...(commands !== undefined && { commands }),
})

/** A start or a stop that lasts longer is worth a word. */
const slowS = 10

function groupCauses(c: Cluster, group: GroupStatus): readonly Found[] {
  const { name, state, on, why, failedOn } = group
  const { self } = c.config
  if (c.standing.maintained.has(name as GroupName)) return []
  const cause = (code: string, text: string, advice = adviceIn(group)): Found => ({
    code,
    group: name,
    text,
    ...advice,
  })
  const { failed, blocked } = groupState(c, name as GroupName).run
  if (state === 'halted') return [cause('HALTED', why!)]
  if (state === 'blocked')
    return [cause('BLOCKED', blocked === undefined ? why! : `a stop of ${name} has failed on ${self}: ${blocked}`)]
  const hasFailedHere = failed !== undefined && (failedOn.includes(self) || on.includes(self))
  // What keeps this node from a new attempt follows the failure.
  const rest = hasFailedHere && !isServing(group) ? (why?.split(failed)[1] ?? '') : ''
  const others = [...new Set([...failedOn, ...(state === 'stuck' ? on : [])])].filter(node => node !== self)
  const failures = [
    ...(hasFailedHere ? [cause('FAILED', `${name} has failed on ${self}: ${failed}${rest}`)] : []),
    ...others.map(node => cause('FAILED', `${name} has failed on ${node}; to see why, type on ${node}: tandem status`)),
  ]
  if (on.length > 1 && isServing(group)) return [cause('TWICE', `${name} might run on ${listed(on)}`), ...failures]
  if (failures.length > 0 && (isServing(group) || why === undefined || rest !== '' || why.endsWith(failed ?? '\n')))
    return failures
  if (state === 'stuck') return failures
  if (isDown(group) && why !== undefined) return [cause('DOWN', `${name} is down: ${why}`), ...failures]
  const slow = group.resources.find(resource => resource.state === state && (group.sinceS ?? slowS) >= slowS)
  if (slow !== undefined && isDown(group)) {
    const text = `${slow.name} is still ${state} on ${self}${group.sinceS ? `, after ${span(group.sinceS)}` : ''}`
    return [cause('DOWN', text, advise(toType('to see what it does', 'journalctl -e', self)))]
  }
  return state === 'alone' && why !== undefined ? [cause('ALONE', why.replace(/^no \w+ node could take it: /, ''))] : []
}

function nodeCauses(node: NodeStatus, isExplained: boolean): readonly Found[] {
  const { name, state, death, why, standby, leaving } = node
  const cause = (text: string): Found[] => [{ code: 'NODE', about: name, text, ...nodeAdvice(node) }]
  if (state !== 'up' && isExplained) return []
  if (death === 'left') return cause(`${name} is shut down`)
  if (state !== 'up') return cause(`${name} is ${state === 'unseen' ? 'not heard yet' : state}: ${why}`)
  if (leaving) return cause(`${name} is shutting down`)
  return standby ? cause(`${name} is in standby`) : []
}
