/** What is wrong and what helps, as this node knows it: its errors, and the states of nodes and groups that are not well. Pure. */
import { type Advised, advise, toType } from '../common/advice.ts'
import { span } from '../common/duration.ts'
import { listed } from '../common/words.ts'
import { rowOf } from '../protocol/findings.ts'
import type { Cause, Finding, GroupStatus, NodeStatus, Status } from '../protocol/status.ts'
import { downText, isDown, isFailed, isServing, runsSick } from './groupStates.ts'
import { nodeAdvice } from './nodeAdvice.ts'
import { commonCauses, type Verdict, verdictOf } from './verdict.ts'

type Found = Omit<Finding, 'level'>
type Seen = Omit<Status, keyof Verdict>

/** What this node knows beyond its status. */
export interface OwnKnowledge {
  /** Heartbeats arrive that are signed with another key. */
  readonly wrongKey?: boolean
  /** Why the group has failed here, what keeps this node from a new attempt, and why a stop has failed. */
  readonly runOf?: (group: string) => { failed?: string | undefined; waits: string; blocked?: string | undefined }
}

/** The status with the verdict that this node gives alone. */
export function withVerdict(status: Seen, { wrongKey, runOf }: OwnKnowledge = {}): Status {
  const errors = status.problems.flatMap(({ level, ...error }) => (level === 'error' ? error : []))
  const ofGroups = status.groups
    .toSorted((a, b) => downRank(a) - downRank(b))
    .flatMap(group => groupCauses(status, group, runOf?.(group.name) ?? { waits: '' }))
  // The reason of a group that waits for a silent node has the words of that error.
  const isQuoted = ({ code, about }: Found): boolean =>
    code === 'SILENT' && ofGroups.some(one => one.code === 'DOWN' && one.about === about && one.text !== one.summary)
  // Another cluster on the network may have sent them, so a dead node is still named.
  const isOtherKey = wrongKey && status.nodes.some(isSilent)
  const causes = [
    ...ofGroups,
    ...(isOtherKey ? [otherKey(status)] : []),
    ...status.nodes.flatMap(node => nodeCauses(status, node)),
    ...errors.filter(error => !isQuoted(error)),
  ].map(({ isPlanned, ...found }): Cause => {
    const { severity, advice } = rowOf(found.code)
    const needsAdvice = (found.fix ?? found.commands) === undefined && found.text !== found.summary
    const isCritical = severity === 'critical' && !isPlanned
    return {
      ...found,
      ...(needsAdvice && advise(advice)),
      node: status.node,
      severity: isCritical ? 'critical' : 'warning',
    }
  })
  const verdict = verdictOf(commonCauses(status.node, new Map([[status.node, causes]])))
  const { schema, version, cluster, node, time, ...rest } = status
  return { schema, version, cluster, node, time, ...verdict, ...rest, ...verdict }
}

const downRank = (group: GroupStatus): number =>
  isFailed(group) ? 0 : isDown(group) ? Math.min(group.on.length + 1, 2) : 3

const isSilent = ({ state }: NodeStatus): boolean => state === 'dead' || state === 'unseen'

function otherKey({ node, nodes, groups }: Seen): Found {
  const witness = nodes.find(one => one.witness)?.name
  const silent = nodes.filter(isSilent).map(({ name }) => name)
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

const adviceIn = ({ fix, commands }: Pick<Found, 'fix' | 'commands'> = {}): Partial<Advised> => ({
  ...(fix !== undefined && { fix }),
  ...(commands !== undefined && { commands }),
})

/** A start or a stop that lasts longer is worth a word. */
const slowS = 10

function groupCauses(
  { node: self, suspended, problems, nodes }: Seen,
  group: GroupStatus,
  { failed, waits, blocked }: ReturnType<NonNullable<OwnKnowledge['runOf']>>,
): readonly Found[] {
  const { name, state, on, why, owner } = group
  // Nothing can be read or typed on a dead node.
  const failedOn = group.failedOn.filter(node => !nodes.some(one => one.name === node && isSilent(one)))
  const isMaintained = suspended?.maintenance?.groups.includes(name) === true
  /** Without a text, another cause explains it. */
  const cause = (
    code: Found['code'],
    about: string,
    summary?: string,
    text?: string,
    advice = adviceIn(group),
  ): Found => ({
    code,
    group: name,
    about,
    ...(summary !== undefined && { summary }),
    ...(code === 'DOWN' && isMaintained && { isPlanned: true }),
    ...(text === undefined || (isMaintained && summary) ? { text: summary! } : { text, ...advice }),
  })
  const hasFailedHere = failed !== undefined && (failedOn.includes(self) || on.includes(self))
  const failures = [...new Set([...(hasFailedHere ? [self] : []), ...failedOn, ...(state === 'stuck' ? on : [])])].map(
    node => {
      const reason =
        node !== self
          ? `; to see why, type on ${node}: tandem status`
          : failed
            ? `: ${failed}${isServing(group) ? '' : waits}`
            : ''
      return cause('FAILED', node, undefined, `${name} has failed on ${node}${reason}`)
    },
  )

  function down(): Found {
    const said = (text?: string, advice?: Partial<Advised>): Found =>
      cause('DOWN', on[0] ?? owner, downText(group), text, advice)
    const isIsolated = on.length === 0 && problems.some(({ code }) => code === 'ISOLATED')
    if (runsSick(group) && !isDown(group)) return said(why && `${name} does not work: ${why}`)
    if (state === 'blocked' || state === 'stuck' || (hasFailedHere && (state === 'failed' || state === 'stopping')))
      return said()
    if (isIsolated) return said()
    const silence = problems.find(({ code, about }) => code === 'SILENT' && about === owner)
    if (why !== undefined) return said(`${name} is down: ${why}`, { ...adviceIn(silence), ...adviceIn(group) })
    const slow = group.resources.find(resource => resource.state === state && (group.sinceS ?? slowS) >= slowS)
    if (slow === undefined) return said()
    const text = `${slow.name} is still ${state}${group.sinceS ? `, after ${span(group.sinceS)}` : ''}`
    return said(text, advise(toType('to see what it does', 'journalctl -e', self)))
  }

  const stop = blocked === undefined ? why : `a stop of ${name} has failed on ${self}: ${blocked}`
  const twice = `${name} might run on both ${listed(on)}`
  const unchecked = state === 'unknown' && !isDown(group) ? on : group.uncheckedOn
  const alone = `${name} runs, but no other node could take it`
  const found: readonly (Found | false)[] = [
    on.length > 1 && isServing(group) && cause('TWICE', on[0]!, twice, `${name} runs, or might run, on ${listed(on)}`),
    state === 'blocked' &&
      !isMaintained &&
      cause('BLOCKED', blocked === undefined ? on[0]! : self, undefined, stop ?? `a stop of ${name} has failed`),
    (isDown(group) || runsSick(group)) && down(),
    state === 'halted' && cause('HALTED', owner, undefined, why ?? `${name} is stopped`),
    state === 'alone' && cause('ALONE', owner, alone, group.takeover?.why ?? why),
    unchecked !== undefined && cause('UNKNOWN', owner, `${name} is being checked on ${listed(unchecked)}`),
  ]
  return [
    ...found.filter(one => one !== false),
    ...(isMaintained || state === 'blocked' || state === 'halted' ? [] : failures),
  ]
}

function nodeCauses({ problems, hearing }: Seen, node: NodeStatus): readonly Found[] {
  const { name, state, death, why, standby, leaving, here, fault } = node
  const is =
    death === 'left'
      ? 'shut down'
      : state === 'unseen'
        ? 'not heard yet'
        : state !== 'up'
          ? state
          : leaving
            ? 'shutting down'
            : standby && 'in standby'
  if (!is) return []
  const summary = fault === 'old-files' ? `${name} ${oldFilesText}` : `${name} is ${is}`
  const cause = { code: 'NODE', about: name, summary } as const
  // These errors say more about the node than its state does.
  const tells = ({ code, about, level }: Finding): boolean =>
    level === 'error' &&
    (here ? code === 'FILES' : code === 'SILENCE' || (['SILENT', 'VERSION'].includes(code) && about === name))
  const isCut = hearing?.cuts.some(({ deaf, unheard }) => [...deaf, ...unheard].includes(name))
  if (state !== 'up' && (problems.some(tells) || (isCut && !here))) return [{ ...cause, text: summary }]
  const hasReason = state !== 'up' && death !== 'left' && why !== undefined
  return [
    {
      code: 'NODE',
      about: name,
      ...(hasReason ? { summary, text: `${name} is ${is}: ${why}` } : { text: summary }),
      ...nodeAdvice(node),
    },
  ]
}

export const oldFilesText = 'uses an older copy of its configuration files, because the current ones have errors'
