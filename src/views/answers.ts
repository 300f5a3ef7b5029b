/**
 * The answers with which `tandem status` and the web page begin, always in this order: what runs where, what happens if a node
 * dies, whether fencing works, and the last fail-over. This file runs in a browser too.
 */
import { span, tenths } from '../common/duration.ts'
import { clean } from '../common/untrustedText.ts'
import { listed } from '../common/words.ts'
import type { GroupStatus, NodeStatus, Status } from '../protocol/status.ts'
import { lastDrillText, measuredText } from './drillTexts.ts'
import { isDown, isServing, runsSick } from './groupStates.ts'
import { clockOf, shortDay } from './localTime.ts'

/** One line, in the three parts that the page shows as columns. Each part can be empty. */
export interface StatusAnswer {
  readonly question: string
  readonly answer: string
  readonly detail: string
  /** risk: the service runs, but the next failure stops it. outage: clients have no service now. */
  readonly trouble?: 'risk' | 'outage'
  /** The node that dies in the question. */
  readonly dying?: string
}

/** Such as `if alpha dies now: web starts on beta about 10 s later`. */
export const answerText = ({ question, answer, detail }: StatusAnswer): string =>
  clean(`${question} ${answer} ${detail}`)

/** Of these, what `tandem status` shows without --verbose: the place of each group, its fate, and what is at risk. */
export const briefAnswersOf = (status: Status): readonly StatusAnswer[] => [
  ...(status.groups.length > mostPlaces
    ? placeAnswer(status)
    : status.groups.flatMap(group => placeAnswer({ ...status, groups: [group] }))),
  ...deathAnswers(status),
  ...cutAnswer(status).map(one => ({ ...one, detail: '' })),
  ...drillAnswer(status).filter(({ trouble }) => trouble),
]

const mostPlaces = 10

export const answersOf = (status: Status): readonly StatusAnswer[] => [
  ...placeAnswer(status),
  ...deathAnswers(status),
  ...cutAnswer(status),
  fencingAnswer(status),
  failoverAnswer(status),
  ...drillAnswer(status),
]

/** Names the first few, and counts the others. */
export const someOf = (names: readonly string[]): string =>
  names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : listed(names)

function placeAnswer({ groups, nodes, suspended }: Status): readonly StatusAnswer[] {
  const [first] = groups
  if (first === undefined) return []
  const trouble =
    groups.some(one => isDown(one) || runsSick(one) || one.on.length > 1) && ({ trouble: 'outage' } as const)
  if (groups.length === 1) {
    const isMoved = isServing(first) && (first.owner !== first.home || first.by === 'operator')
    const detail =
      `${first.sinceS === undefined ? '' : `for ${span(first.sinceS)}`} ${isMoved ? `(${first.because})` : ''}`.trim()
    return [{ ...placeOf(first, suspended?.maintenance?.groups.includes(first.name)), detail, ...trouble }]
  }
  const serving = groups.filter(isServing)
  const others = groups.filter(one => !isServing(one)).map(({ name }) => name)
  const counts = nodes.flatMap(({ name }) => {
    const count = serving.filter(({ on }) => on.includes(name)).length
    return count === 0 ? [] : `${count} on ${name}`
  })
  const sick = groups.filter(runsSick).map(({ name }) => name)
  const detail = [
    counts.join(', '),
    others.length === 0 ? '' : `not running: ${someOf(others)}`,
    sick.length === 0 ? '' : `on a sick node: ${someOf(sick)}`,
  ].filter(Boolean)
  const answer = `${serving.length} of ${groups.length} run`
  return [{ question: 'groups:', answer, detail: `(${detail.join('; ')})`, ...trouble }]
}

function placeOf(group: GroupStatus, isMaintained = false): Pick<StatusAnswer, 'question' | 'answer'> {
  const { name, state, on } = group
  if (group.frozen) return { question: `${name} is`, answer: `frozen on ${listed(on)}` }
  if (isServing(group))
    return { question: `${name} runs on`, answer: `${listed(on)}${runsSick(group) ? ' (sick)' : ''}` }
  if (state === 'unknown')
    return {
      question: `${name} is`,
      answer:
        isMaintained && on.length > 0 ? `in maintenance on ${listed(on)}, and not checked` : 'in an unknown state',
    }
  if (on.length === 0) return { question: `${name} runs`, answer: 'nowhere' }
  return { question: `${name} is`, answer: `${state} on ${listed(on)}` }
}

const ifDies = /^if (.+?) dies now: (.+)$/

/** The node that would start the group if its present node died, and after how many seconds. */
export const successorOf = ({
  takeover,
}: GroupStatus): { readonly node: string; readonly afterS: number } | undefined =>
  takeover?.promised ? { node: takeover.node!, afterS: takeover.afterS! } : undefined

/** What happens if a node dies. Groups with the same result share a sentence: "if alpha dies now: web and db start on beta". */
function deathAnswers(status: Status): readonly StatusAnswer[] {
  const byNode = new Map<string, Map<string, string[]>>()
  const remarks = new Set<string>()
  for (const group of status.groups) {
    const text = clean(group.ifDies)
    const [, node, fate = ''] = ifDies.exec(text) ?? []
    if (node === undefined) {
      if (text !== '' && text !== `${group.name} runs nowhere`) remarks.add(text) // the first answer has said that
      continue
    }
    const isNamed = fate.startsWith(`${group.name} `)
    const rest = isNamed ? fate.slice(group.name.length + 1) : fate
    const names = byNode.get(node) ?? new Map<string, string[]>()
    byNode.set(node, names.set(rest, [...(names.get(rest) ?? []), ...(isNamed ? [group.name] : [])]))
  }
  return [
    ...[...remarks].map(detail => ({ question: '', answer: '', detail })),
    ...[...byNode].map(([node, names]): StatusAnswer => {
      const text = [...names].map(([rest, groups]) => clause(groups, rest)).join('; ')
      const isRisk = /\bNOT\b|would be down|has failed there/.test(text)
      // The answer ends where the time or the reason of its first clause begins.
      const end = text.search(/ about [\d.]+ s later| \(| only \S+ may run| but that|$/)
      const proof = isRisk ? '' : measuredWords(status, node, [...names.values()].flat())
      const parts = { answer: text.slice(0, end), detail: `${text.slice(end)}${proof}`.trim() }
      return { question: `if ${node} dies now:`, ...parts, dying: node, ...(isRisk && { trouble: 'risk' }) }
    }),
  ]
}

/** Only if groups could run on both nodes. */
function cutAnswer({ groups }: Status): readonly StatusAnswer[] {
  const warned = groups.filter(({ cutWarning }) => cutWarning !== undefined)
  if (warned.length === 0) return []
  const answer = `${someOf(warned.map(({ name }) => name))} might run on both nodes`
  return [{ question: 'if only heartbeats fail:', answer, detail: `(${warned[0]!.cutWarning})` }]
}

function clause(groups: readonly string[], rest: string): string {
  if (groups.length < 2) return [...groups, rest].join(' ').trim()
  return `${someOf(groups)} ${rest.replace(/^(start|stay|stop|move|run)s\b/, '$1').replace(/^is\b/, 'are')}`
}

/** The slowest fail-over of these groups from the node, if drills have measured all of them. */
function measuredWords({ drills, time }: Status, node: string, groups: readonly string[]): string {
  const found = (drills?.measured ?? []).filter(one => one.from === node && groups.includes(one.group))
  const [slowest] = found.toSorted((a, b) => b.tookS - a.tookS)
  return slowest !== undefined && found.length === groups.length ? ` (${measuredText(slowest, time)})` : ''
}

/** Only about the other nodes, because a node cannot prove that it can switch itself off. */
function fencingAnswer({ nodes, time, fenceTurn }: Status): StatusAnswer {
  const question = 'fencing:'
  const others = nodes.filter(({ here, fence }) => !here && fence !== undefined)
  if (others.length === 0) return { question, answer: 'none', detail: '(ha.cf names no power switch)' }
  const names = (some: readonly NodeStatus[]): string => someOf(some.map(({ name }) => name))
  const broken = others.filter(({ fence }) => fence!.problems.length > 0)
  if (broken.length > 0) return { question, answer: 'does not work', detail: `for ${names(broken)}`, trouble: 'risk' }
  const off = others.filter(({ death }) => death === 'fenced')
  if (off.length > 0) return { question, answer: `${names(off)} ${off.length > 1 ? 'are' : 'is'} off`, detail: '' }
  const ages = others.flatMap(({ state, fenceTestedS }) => (state === 'up' ? (fenceTestedS ?? []) : []))
  const tested = ages.length === others.length ? `, tested ${span(Math.max(...ages))} ago` : ''
  const more = `${tested}${turnWords(fenceTurn)}`
  const unproven = others.filter(({ fence }) => fence!.proven === undefined)
  if (unproven.length > 0) return { question, answer: 'never proven', detail: `for ${names(unproven)}${more}` }
  const [oldest] = others.map(({ fence }) => fence!.proven!.time).sort()
  return { question, answer: `proven on ${shortDay(oldest!, time)}`, detail: `for ${names(others)}${more}` }
}

/** Only if ha.cf states a turn. A warning of the status says why that one is not in force. */
function turnWords(turn: Status['fenceTurn']): string {
  if (turn?.statedS === undefined) return ''
  return `; turn ${turn.seconds} s${turn.why === undefined ? '' : `, not ${turn.statedS} s`}`
}

/** Such as `3 Nov 02:14`, in local time. */
export const momentOf = (time: string, now: string): string => `${shortDay(time, now)} ${clockOf(time).slice(0, 5)}`

function failoverAnswer({ lastFailover, time: now, node }: Status): StatusAnswer {
  const question = 'last fail-over:'
  if (lastFailover === undefined) return { question, answer: 'none', detail: `in the history of ${node}` }
  const { time, earlier, because, groups, tookS, fromDecision } = lastFailover
  const result =
    tookS === undefined ? 'had to move' : `${fromDecision ? 'then moved within' : 'ran again after'} ${tenths(tookS)}`
  const answer = `${earlier ? 'before ' : ''}${momentOf(time, now)}`
  return { question, answer, detail: `(${because}; ${someOf(groups)} ${result})` }
}

/** The result of the last drill, unless `deathAnswers` shows it already. */
function drillAnswer(status: Status): readonly StatusAnswer[] {
  const last = status.drills?.last
  if (last === undefined) return []
  const isPassed = last.result === 'passed' && last.kind !== 'move'
  if (isPassed && deathAnswers(status).some(({ detail }) => detail.includes('(measured '))) return []
  const [, answer = '', detail = ''] = /^last drill (.*?:) (.*)$/s.exec(lastDrillText(last, status.time)) ?? []
  return [{ question: 'last drill', answer, detail, ...(last.result === 'failed' && { trouble: 'risk' }) }]
}
