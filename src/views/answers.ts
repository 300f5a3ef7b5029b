/**
 * The answers with which `tandem status` and the web page begin, always in this order: what runs where, what happens if a node
 * dies, whether fencing works, and the last fail-over. This file runs in a browser too.
 */

import { span, tenths } from '../common/duration.ts'
import { clean } from '../common/untrustedText.ts'
import { listed, someOf } from '../common/words.ts'
import type { GroupStatus, NodeStatus, Status } from '../protocol/status.ts'
import { verdictOf } from './drillTexts.ts'
import { fateText } from './fates.ts'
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
  ...patchAnswer(status, dayMs),
]

const mostPlaces = 10

export const answersOf = (status: Status): readonly StatusAnswer[] => [
  ...placeAnswer(status),
  ...deathAnswers(status),
  ...cutAnswer(status),
  fencingAnswer(status),
  failoverAnswer(status),
  ...drillAnswer(status),
  ...patchAnswer(status),
]

const dayMs = 86_400_000

const patchAnswer = ({ lastPatch, time }: Status, withinMs = Number.POSITIVE_INFINITY): readonly StatusAnswer[] =>
  lastPatch && Date.parse(time) - Date.parse(lastPatch.time) < withinMs
    ? [
        {
          question: 'last patch:',
          answer: momentOf(lastPatch.time, time),
          detail: lastPatch.hosts.length > 1 ? `(finished ${listed(lastPatch.hosts)})` : '(the turn of this node)',
        },
      ]
    : []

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

/** The node that would start the group if its present node died, and after how many seconds. */
export const successorOf = ({
  takeover,
}: GroupStatus): { readonly node: string; readonly afterS: number } | undefined =>
  takeover?.promised ? { node: takeover.node!, afterS: takeover.afterS! } : undefined

/** What happens if a node dies. Groups with the same result share a sentence: "if alpha dies now: web and db start on beta". */
function deathAnswers(status: Status): readonly StatusAnswer[] {
  const placed = status.groups.filter(({ takeover }) => takeover?.outlook)
  // The first answer says that a group runs nowhere.
  const others = status.groups.filter(
    one => !placed.includes(one) && (one.on.length > 0 || ['halted', 'unknown'].includes(one.state)),
  )
  return [
    ...others.map(({ ifDies }) => ({ question: '', answer: '', detail: clean(ifDies) })),
    ...[...Map.groupBy(placed, ({ on }) => on[0]!)].map(([node, groups]): StatusAnswer => {
      const alike = Map.groupBy(groups, ({ takeover }) => fateText('', 1, takeover!) + takeover!.detail)
      const [answer = '', ...rest] = [...alike.values()].flatMap((same, at) => {
        const takeover = same[0]!.takeover!
        const fate = fateText(someOf(same.map(({ name }) => name)), same.length, takeover)
        return [at === 0 ? fate : `; ${fate} `, takeover.detail]
      })
      const isRisk = groups.some(({ takeover }) => !takeover!.promised)
      const detail = clean(`${rest.join('')}${isRisk ? '' : measuredWords(status, node, groups)}`)
      return { question: `if ${node} dies now:`, answer, detail, dying: node, ...(isRisk && { trouble: 'risk' }) }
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

/** The slowest fail-over of these groups from the node, if drills have measured all of them. */
function measuredWords({ drills, time }: Status, node: string, groups: readonly GroupStatus[]): string {
  const found = (drills?.measured ?? []).filter(
    one => one.from === node && groups.some(({ name }) => name === one.group),
  )
  const [slowest] = found.toSorted((a, b) => b.tookS - a.tookS)
  return slowest !== undefined && found.length === groups.length
    ? ` (measured ${shortDay(slowest.time, time)}: running again after ${tenths(slowest.tookS)})`
    : ''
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
  const isShown = (group: GroupStatus): boolean =>
    !!successorOf(group) && !!measuredWords(status, group.on[0]!, [group])
  if (isPassed && status.groups.every(isShown)) return []
  const [result, detail] = verdictOf(last)
  const answer = `${shortDay(last.time, status.time)}, ${result}:`
  return [{ question: 'last drill', answer, detail, ...(last.result === 'failed' && { trouble: 'risk' }) }]
}
