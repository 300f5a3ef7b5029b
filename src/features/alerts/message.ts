/**
 * Finds the problems of the cluster that people must be told of ("conditions"), and writes the alert messages about them. A message
 * says first what happened, then the present state, then what to do. Pure.
 */

import { longSpan } from '../../common/duration.ts'
import { bridgeMs } from '../../common/lease.ts'
import { isFailure } from '../../common/reasons.ts'
import { ordersOf } from '../../common/suspension.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import { cutBetweenWords } from '../../common/untrustedText.ts'
import { type Cluster, ownerOf } from '../../core/state.ts'
import { type AlertKind, kinds } from '../../protocol/alertKinds.ts'
import { ownAlertOf, rowOf } from '../../protocol/findings.ts'
import type { HistoryRecord } from '../../protocol/record.ts'
import type { Finding, GroupStatus, NodeStatus, Status, Wording } from '../../protocol/status.ts'
import { downText, isDown, isServing, runsSick } from '../../views/groupStates.ts'
import { nodeAdvice } from '../../views/nodeAdvice.ts'
import { isOutOfService, sicknessOf } from '../../views/sickness.ts'
import { silenceProblem } from '../../views/silentAddresses.ts'
import { maintenanceCommands } from '../../views/suspended.ts'
import { furtherCauses } from '../../views/verdict.ts'

/** What follows the name of a group, node or link in a sentence, such as "runs on beta (alpha died)". */
interface Phrase {
  readonly text: string
  /** After several names, if that differs. */
  readonly plural?: string
}

const plurals = { is: 'are', has: 'have', does: 'do', runs: 'run', works: 'work', answers: 'answer', commits: 'commit' }

const phrase = (verb: keyof typeof plurals, rest: string): Phrase => ({
  text: `${verb} ${rest}`,
  plural: `${plurals[verb]} ${rest}`,
})

export interface Condition extends Phrase {
  readonly kind: AlertKind
  /** For the kind `error`: the code of that error of the status. */
  readonly code?: string
  /** The group, node or link that has the problem. `kind`, `about` and `code` together identify the condition. */
  readonly about: string
  /** For the kind `moved`: where the group has gone. */
  readonly to?: string
  /** The reason and the cure. */
  readonly found?: { readonly [Key in keyof Wording]?: Wording[Key] | undefined } | undefined
  /** The condition is reported after it has lasted for this time. */
  readonly forMs: number
  /** An absence shorter than this does not begin that time anew. */
  readonly gapMs?: number
  /** The node that has to report the condition. Undefined: the first node that can send messages. */
  readonly by?: NodeId
}

export const keyOf = ({ kind, about, code = '' }: Condition): string => `${kind} ${about} ${code}`

/** The other nodes do not see the condition, so they cannot send a message about it. */
export const isLocal = ({ kind }: Condition): boolean => ['full', 'filling', 'remark', 'fence', 'error'].includes(kind)

/** The codes that `errorCodes` gives on another node. None if that node has no `alert` line. */
export type ErrorsOn = (node: NodeId) => readonly string[]

const minuteMs = 60_000
/** The wait for something that an operator is probably working on. */
const workMs = 20 * minuteMs

/**
 * Turns a history record into a condition to report. This is for brief events that the status may no longer show: a group has moved
 * because of a failure, or ran on two nodes for a moment.
 */
export function conditionOf({ code, group, peer, move, node }: HistoryRecord): Condition | undefined {
  if (code === 'both-hold' && group !== undefined && peer !== undefined) {
    const text = `ran on ${[node, peer].sort().join(' and ')} at the same time`
    const found = { fix: `check the data of ${group}` }
    return { kind: 'twice', about: group, text, found, forMs: 0, by: [node, peer].sort()[0] as NodeId }
  }
  // Report only moves that a failure caused. Skip an old move that this node has only now learnt of (`earlier`): the nodes that
  // were up at that time have reported it.
  if (code !== 'assigned' || group === undefined || move === undefined || move.earlier || !isFailure(move.rule)) return
  const { to, because, epoch } = move
  return { kind: 'moved', about: group, ...phrase('runs', `on ${to} (${because})`), to, forMs: 0, by: epoch.minter }
}

/**
 * Returns all problems that exist now and may need an alert, the most important first.
 * @param recorded brief events from the history (see `conditionOf`) that were not reported yet.
 */
export function conditionsOf(
  c: Cluster,
  status: Status,
  recorded: readonly Condition[],
  nowMs: number,
  errorsOn: ErrorsOn,
): Condition[] {
  const runs = (about: string): boolean => status.groups.some(group => group.name === about && isServing(group))
  const found = [
    ...recorded.filter(({ kind, about }) => kind !== 'moved' || runs(about)),
    ...status.groups.flatMap(group => groupCondition(c, status, group)),
    ...status.nodes.flatMap(node => nodeConditions(c, node, errorsOn)),
    ...status.groups.filter(runsSick).map(group => failingCondition(c, group)),
    ...c.config.groups.flatMap(group => silentCondition(c, group)),
    ...c.config.nodes.flatMap(node => sickCondition(c, node)),
    ...status.groups.flatMap(group => waitConditions(c, status, group)),
    ...status.problems.flatMap(problem => roomCondition(c, problem)),
    ...remarkCondition(c, status),
    ...endingSuspension(c, nowMs),
  ]
  found.push(...errorCodes(status).map(code => errorCondition(c, status, code, found, errorsOn)))
  return found.sort((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind))
}

/** The errors of the status that need an alert. */
export const errorCodes = ({ problems }: Status): readonly string[] => [
  ...new Set(problems.flatMap(({ level, code }) => (level === 'error' && ownAlertOf(code) ? code : []))),
]

/** Several nodes may see one fault. Of those with the same error, the one with the first name reports it. */
const reporterOf = ({ config: { nodes, self } }: Cluster, code: string, errorsOn: ErrorsOn): NodeId =>
  nodes.find(node => node < self && errorsOn(node).includes(code)) ?? self

function errorCondition(
  c: Cluster,
  { problems, nodes }: Status,
  code: string,
  others: readonly Condition[],
  errorsOn: ErrorsOn,
): Condition {
  const { self } = c.config
  const { toldAs = [], forMs = minuteMs, isOfService } = ownAlertOf(code)!
  const found = problems.find(one => one.code === code && one.level === 'error')
  // That another node is unhealthy says nothing about this one.
  const tells = ({ kind, about }: Condition): boolean => toldAs.includes(kind) && (kind !== 'unfit' || about === self)
  const isTold = others.some(tells) || reporterOf(c, code, errorsOn) !== self
  const isWork = c.standing.disarmed || c.standing.maintained.size > 0 || nodes.some(({ standby }) => standby)
  const waitMs = isTold ? neverMs : isOfService && isWork ? workMs : forMs
  const text = `reports ${rowOf(code).what}`
  return { kind: 'error', code, about: self, text, found, forMs: waitMs, gapMs: 10_000, by: self }
}

function groupCondition(c: Cluster, { nodes }: Status, group: GroupStatus): readonly Condition[] {
  const { name: about, state, on, why, fix } = group
  if (state === 'halted' || c.standing.maintained.has(about as GroupName)) return []
  const details = { about, found: { text: why, fix } }
  if (state === 'stuck')
    return [{ kind: 'down', ...details, ...phrase('runs', `only in part on ${on.join(', ')}`), forMs: 0 }]
  if (state === 'blocked' || state === 'failed')
    return [{ kind: 'down', ...details, ...phrase('is', 'DOWN'), forMs: 0 }]
  if (isDown(group)) return [{ kind: 'down', ...details, ...phrase('is', 'DOWN'), forMs: minuteMs }]
  // Report that the group cannot fail over only if the cause is not obvious. A node that is dead, sick or shut down gets its
  // own alert, and standby and disarm are orders of an operator.
  const isExplained = c.standing.disarmed || nodes.some(node => node.state !== 'up' || node.standby || node.leaving)
  if (state !== 'alone' || isExplained || group.sickOn?.length) return []
  return [{ kind: 'alone', ...details, text: 'cannot fail over to another node', forMs: minuteMs }]
}

/** Such a condition begins no incident, as a failing check during planned work. One that has begun before goes on, so that its end is reported. */
const neverMs = Number.POSITIVE_INFINITY

/** The sick node sends the messages about it, because only it knows what the check has found. */
function failingCondition(c: Cluster, { name: about, on, sickOn, why }: GroupStatus): Condition {
  const by = on.find(node => sickOn?.includes(node)) as NodeId
  const forMs = isOutOfService(c, about as GroupName, by) ? neverMs : 10_000
  return { kind: 'failing', about, ...phrase('runs', 'on a sick node'), found: { text: why }, forMs, by }
}

/** The owner sends the message, because only it knows the cause. By then it has given the group away if it will. */
function silentCondition(c: Cluster, group: Group): readonly Condition[] {
  const found = silenceProblem(c, group)
  if (found === undefined) return []
  const by = ownerOf(c, group)
  const forMs = c.standing.maintained.has(group.name) ? neverMs : 10_000
  return [{ kind: 'silent', about: group.name, ...phrase('does', 'not answer'), found, forMs, by }]
}

/** The node of the database sends the message, because only it sees its disks. A pause or a delay is what an administrator wants. */
function waitConditions(
  c: Cluster,
  { problems }: Status,
  { name: about, waits = [] }: GroupStatus,
): readonly Condition[] {
  return (['commits', 'replication'] as const).flatMap(kind => {
    const wait = waits.find(({ who, cause }) => who === kind && cause !== 'pause' && cause !== 'delay')
    if (wait === undefined) return []
    const [code, says, forMs] =
      kind === 'commits'
        ? (['COMMITS-WAIT', { text: 'cannot commit' }, 10_000] as const)
        : (['REPLICA-WAITS', phrase('has', 'a replica that is held up'), minuteMs] as const)
    const found = problems.find(one => one.code === code && one.group === about && one.about === wait.node)
    const isPlanned = c.standing.maintained.has(about as GroupName)
    return { kind, about, ...says, found, forMs: isPlanned ? neverMs : forMs, by: wait.node as NodeId }
  })
}

const diskOn = (node: string): string => `a data disk on ${node}`

/** The node that has mounted the disk sends the message, because only it sees the disk. */
function roomCondition({ config: { self } }: Cluster, found: Finding): readonly Condition[] {
  if (found.code !== 'FULL') return []
  const [kind, text] =
    found.level === 'error' ? (['full', 'is full'] as const) : (['filling', 'is nearly full'] as const)
  return [{ kind, about: diskOn(self), text, found, forMs: 0, by: self }]
}

const isGrave = ({ code, level }: Finding): boolean => code === 'REMARK' && level === 'error'

function remarkCondition({ config: { self } }: Cluster, { problems }: Status): readonly Condition[] {
  const found = problems.find(isGrave)
  return found
    ? [{ kind: 'remark', about: `a check on ${self}`, text: 'reports an error', found, forMs: 0, by: self }]
    : []
}

/** Longer than the restart of a service usually takes. */
const sickMs = 30_000

function sickCondition(c: Cluster, node: NodeId): readonly Condition[] {
  const found = sicknessOf(c, node)
  if (found === undefined) return []
  const { why, fix, isPlanned } = found
  const forMs = isPlanned ? neverMs : sickMs
  return [
    { kind: 'sick', about: node, ...phrase('is', 'sick'), found: { text: why, fix }, forMs, gapMs: sickMs, by: node },
  ]
}

function nodeConditions(c: Cluster, node: NodeStatus, errorsOn: ErrorsOn): readonly Condition[] {
  const { config, standing } = c
  const { name: about, state, death, generation, why, fence } = node
  const unfit =
    state === 'sick'
      ? [{ kind: 'unfit' as const, about, ...phrase('is', 'unhealthy'), found: { text: why }, forMs: minuteMs }]
      : []
  if (node.here) return unfit
  const lie = fence?.problems.find(({ code }) => code === 'NOT_OFF')
  if (lie !== undefined) return [{ ...fenceCondition(config.self, about, lie), forMs: 0 }]
  if (state === 'unseen') return [{ kind: 'dead', about, ...phrase('is', 'not heard yet'), forMs: neverMs }]
  if (death === 'left') {
    const found = { text: 'it has not come back, and can take over no group', ...nodeAdvice(node) }
    const forMs = standing.disarmed || node.standby ? workMs : minuteMs
    return [{ kind: 'dead', about, ...phrase('is', 'shut down'), found, forMs }]
  }
  if (state === 'dead') {
    const known =
      death === 'doubted' || death === 'barred' ? phrase('is', 'unreachable, but might be alive') : { text: 'died' }
    const says = generation === undefined ? phrase('is', 'missing') : known
    const found = { text: why, ...nodeAdvice(node) }
    // A node without groups does not announce its restart. The move of a group is told at once, and this with it.
    const restartMs = Math.max(0, bridgeMs - config.timing.deadtimeMs)
    return [{ kind: 'dead', about, ...says, found, forMs: standing.disarmed ? workMs : restartMs }]
  }
  if (state !== 'up') return unfit
  const links = node.links
    .filter(link => link.state === 'dead')
    .map(link => ({
      kind: 'link' as const,
      about: linkBetween(link.name, config.self, about),
      ...phrase('is', 'dead'),
      found: { fix: 'check the cable, the switch and the firewall' },
      forMs: minuteMs,
      // A link may be dead in one direction only.
      by: reporterOf(c, 'LINK', node => (node === about ? errorsOn(node) : [])),
    }))
  const [wrong] = fence?.problems ?? []
  return wrong === undefined ? links : [...links, fenceCondition(config.self, about, wrong)]
}

/**
 * The alert about a faulty power switch. It is sent only after 5 minutes, because the fault may pass: a failed test is repeated
 * after 30 s, and some management boards wrongly answer "off" for 3 minutes after their server starts. The node that ran the test
 * (`by`) sends the alert, because the other nodes do not know the result.
 */
const fenceCondition = (by: NodeId, node: string, found: Finding): Condition => ({
  kind: 'fence',
  about: switchOf(node),
  ...phrase('is', 'out of order'),
  found,
  forMs: 5 * minuteMs,
  by,
})

const switchOf = (node: string): string => `the power switch of ${node}`

const linkBetween = (link: string, ...nodes: readonly [string, string]): string =>
  `the heartbeat link ${link} between ${[...nodes].sort().join(' and ')}`

const remindMs = 30 * minuteMs

/**
 * Reminds operators that a `tandem disarm` or `tandem maintenance` ends soon. The condition begins 30 minutes before the end and
 * must last 20 minutes. So the reminder comes 10 minutes before the end, and a suspension of under 20 minutes gets none.
 */
function endingSuspension(c: Cluster, nowMs: number): readonly Condition[] {
  const orders = c.suspension === undefined ? [] : ordersOf(c.suspension)
  const ending = orders.filter(({ endMs }) => endMs > c.members.readMarkAtMs && endMs - nowMs <= remindMs)
  return ending.map(({ epoch, endMs, groups }) => {
    const [about, longer] =
      groups.length === 0
        ? ['the suspension of fail-over', 'tandem disarm --for 1h --reason WHY']
        : [`the maintenance of ${groups.join(', ')}`, maintenanceCommands(c, 'on', groups).join('; ')]
    const [text, fix] = [`ends in ${longSpan(endMs - nowMs)}`, `if the work takes longer, type: ${longer}`]
    return { kind: 'suspended', about, text, found: { fix }, forMs: 20 * minuteMs, by: epoch.minter }
  })
}

/** What a message says about a condition that is over, such as "runs again on beta". False: nothing is said about it. */
function overText(
  { kind, about, text, code, to }: Condition,
  { groups, nodes, problems, node: self }: Status,
): Phrase | false {
  const group = groups.find(({ name }) => name === about)
  const node = nodes.find(({ name }) => name === about)
  const on = group !== undefined && isServing(group) && group.on.join(', ')
  // After a move, the other node reports the disk and the remarks.
  const runsHere = groups.some(group => group.on.includes(self))
  switch (kind) {
    case 'twice':
      return !!on && phrase('runs', `only on ${on} again`)
    case 'down':
      return !!on && phrase('runs', `again on ${on}`)
    case 'failing':
      return !!on && !!group?.healthyOn?.includes(on) && phrase('works', `again on ${on}`)
    case 'silent':
      return !!on && !!group?.answers && phrase('answers', `again on ${on}`)
    case 'commits':
      return !!on && phrase('commits', `again on ${on}`)
    case 'replication':
      return !!on && phrase('has', 'a replica that goes on again')
    case 'remark':
      return runsHere && { text: 'reports no error any more' }
    case 'full':
    case 'filling':
      return runsHere && !problems.some(({ code }) => code === 'FULL') && phrase('has', 'room again')
    case 'moved':
      return !!on && group?.by !== 'operator' && on !== (to ?? on) && phrase('runs', `on ${on} now`)
    case 'dead':
      return node?.state === 'up' && phrase('is', 'back')
    case 'unfit':
      return node?.state === 'up' && phrase('is', 'healthy again')
    case 'sick':
      return groups.some(({ healthyOn }) => healthyOn?.includes(about)) && phrase('is', 'healthy again')
    case 'alone':
      return group?.state === 'running' && { text: 'can fail over again' }
    case 'fence': {
      const owner = nodes.find(({ name }) => switchOf(name) === about)
      return owner?.state === 'up' && !owner.fence?.problems.length && phrase('works', 'again')
    }
    case 'link': {
      const isUp = ({ name, links }: NodeStatus): boolean =>
        links.some(link => link.state === 'up' && linkBetween(link.name, self, name) === about)
      return nodes.some(isUp) && phrase('works', 'again')
    }
    case 'error':
      return !problems.some(one => one.code === code && one.level === 'error') && { text: `no longer ${text}` }
    case 'suspended':
      return false
  }
}

export interface Message {
  /** Unique. It stays the same when the message is sent again. */
  readonly id: string
  /** failure: something has happened. up: the trouble is over. test: `tandem alert test`. */
  readonly type: 'failure' | 'up' | 'test'
  /** The subject line. The prefix `tandem:` is added when the message is sent. */
  readonly subject: string
  readonly body: string
  /** In milliseconds since 1970. */
  readonly atMs: number
  /** The groups and nodes that it is about. */
  readonly about: readonly string[]
}

type Text = Pick<Message, 'subject' | 'body'>

/** A list in an alert message has at most this many lines. The rest is only counted: `and 5 more`. */
const linesMax = 20

/** The message about new problems. @param conditions at least one; the most important first. `when`: the local time. */
export function begunText(conditions: readonly Condition[], status: Status, when: string): Text {
  const [first] = conditions as [Condition, ...Condition[]]
  const dead = conditions.find(({ kind }) => kind === 'dead')
  // If a group is down, does not work or ran on two nodes, add the dead node to the subject as the cause. The text of a move
  // names it already.
  const cause = dead !== undefined && ['down', 'failing', 'twice'].includes(first.kind) ? ` (${sentence([dead])})` : ''
  const alike = conditions.filter(({ kind, text }) => kind === first.kind && text === first.text)
  const said = conditions.map(one => `${sentence([one])}${one.found?.text ? `: ${one.found.text}` : ''}`)
  // What only a lasting cause says has had its own message.
  const causes = furtherCauses(status).filter(
    ({ code }) =>
      !rowOf(code).isLasting && !conditions.some(one => one.code === code || (code === 'SICK' && one.kind === 'sick')),
  )
  const fixes = [...conditions.map(({ found }) => found), ...causes].flatMap(one => one?.fix ?? [])
  const happened = [...said, ...causes.map(({ text }) => text)]
  return { subject: `${sentence(alike)}${cause}`, body: bodyOf(happened, status, when, fixes) }
}

/** The message about problems that are over. Undefined if none is needed, for example because an operator moved the group back. */
export function endedText(conditions: readonly Condition[], status: Status, when: string): Text | undefined {
  const over = conditions.flatMap(condition => {
    const says = overText(condition, status)
    return says ? { about: condition.about, ...says } : []
  })
  const [first] = over
  if (first === undefined) return undefined
  const alike = over.filter(({ text }) => text === first.text)
  const happened = over.map(one => sentence([one]))
  const fixes = status.groups.flatMap(({ fix }) => fix ?? [])
  return { subject: sentence(alike), body: bodyOf(happened, status, when, fixes) }
}

/** Joins conditions with the same text into one sentence: `web and db run on beta`, `web, db and 8 more run on beta`. */
function sentence(alike: readonly (Phrase & Pick<Condition, 'about'>)[]): string {
  const names = alike.map(({ about }) => about)
  const [first, second] = names as [string, string?]
  const { text, plural = text } = alike[0]!
  if (second === undefined) return `${first} ${text}`
  return `${names.length === 2 ? `${first} and ${second}` : `${first}, ${second} and ${names.length - 2} more`} ${plural}`
}

function bodyOf(happened: readonly string[], status: Status, when: string, fixes: readonly string[]): string {
  const all = status.groups.map(groupLine)
  const next = status.groups.map(({ ifDies }) => ifDies)
  return [
    `What happened (${when}):`,
    ...listed(happened),
    '',
    'Now:',
    ...listed(all),
    '',
    'If another node fails:',
    ...listed(next),
    '',
    'What to do:',
    ...listed([...fixes, `to see more, type on ${status.node}: tandem status`]),
    '',
  ].join('\n')
}

/** Formats a list for an alert message: indents the lines, drops duplicates, and shortens long lines and long lists. */
function listed(lines: readonly string[]): readonly string[] {
  const different = [...new Set(lines)].map(line => `  ${cutBetweenWords(line.replace(/\s+/g, ' '), 500)}`)
  const more = different.length - linesMax
  return more > 0 ? [...different.slice(0, linesMax), `  and ${more} more`] : different
}

function groupLine(group: GroupStatus): string {
  const { name, state, on, why } = group
  if (isServing(group)) return `${name} runs on ${on.join(', ')}${runsSick(group) ? ', which is sick' : ''}`
  const is = state === 'failed' || (state === 'unknown' && on.length === 0) ? downText(group) : `${name} is ${state}`
  return `${is}${on.length > 0 ? ` on ${on.join(', ')}` : ''}${why === undefined ? '' : `: ${why}`}`
}
