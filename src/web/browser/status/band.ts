/** The band at the top of the status view: the verdict, its causes, and what helps. */

import { someOf } from '../../../common/words.ts'
import { rowOf } from '../../../protocol/findings.ts'
import type { Overview } from '../../../protocol/overview.ts'
import type { Cause, GroupStatus, Status } from '../../../protocol/status.ts'
import { momentOf } from '../../../views/answers.ts'
import { isDown, isFailed } from '../../../views/groupStates.ts'
import { clockOf, shortDay } from '../../../views/localTime.ts'
import { causesOf, leadText, witnessRemark } from '../../../views/verdict.ts'
import type { PageConnection } from '../shared/connection.ts'
import type { Sign } from '../shared/Icon.tsx'
import { type Shown, stepsOf } from './advice.ts'

export interface Band {
  readonly sign: Sign
  /** It contains no time, so it changes only when the state changes. */
  readonly title: string
  /** The first line of `tandem status`, or why there is none. */
  readonly headline: string
  readonly reasons: readonly string[]
  /** What to do. */
  readonly fixes: readonly Shown[]
}

/** A band names at most this many causes. The others stand below it. */
export const mostInBand = 3

/** Undefined until the first update. */
export function bandOf({ overview, lost }: PageConnection): Band | undefined {
  if (lost !== undefined) return lostBand(lost, overview?.status)
  if (overview === undefined) return undefined
  const { status } = overview
  const { state, severity, headline, node } = status
  if (state === 'ok') return { sign: 'ok', title: 'All well', headline, reasons: witnessRemark(status), fixes: [] }
  const onItsWay = moving(overview)
  if (onItsWay) return { sign: 'moving', headline, fixes: [], ...onItsWay }
  const causes = causesOf(status)
  const first = causes.slice(0, mostInBand)
  const isPlanned = causes.every(({ code }) => rowOf(code).isOrder)
  const sign = ['critical', 'down'].includes(severity ?? state)
    ? 'now'
    : isPlanned && causes.length > 0
      ? 'pause'
      : 'soon'
  const title = sign === 'pause' ? pauseTitle(status) : titleOf(status)
  const advice = new Map(first.map(one => [one.fix ?? one.text, stepsOf(one, node)]))
  const reasons = first.map(({ text }) => text).filter(text => text !== leadText(status))
  return { sign, title, headline, reasons: [...reasons, ...outlook(status, sign)], fixes: [...advice.values()].flat() }
}

function lostBand(lost: NonNullable<PageConnection['lost']>, status: Status | undefined): Band {
  const old =
    status &&
    `Everything below is from ${shortDay(status.time, status.time)}, ${clockOf(status.time).slice(0, 8)}, and can be wrong now.`
  const reasons = [`${old ?? ''} The page of another node can show the cluster.`]
  if (lost !== 'cut-off') {
    const title = {
      'not-running': 'Tandem does not run',
      'no-answer': 'Tandem does not answer',
      'no-permission': 'No permission',
    }
    return { sign: 'soon', title: title[lost.kind], headline: lost.text, reasons, fixes: stepsOf(lost) }
  }
  const node = status?.node ?? 'the node'
  const text = `The page tries again by itself. Check your tunnel or network, and type on ${node}:`
  const fixes = [{ text, command: 'systemctl status tandem-page.socket', on: [node] }]
  return { sign: 'soon', title: 'This page is cut off', headline: `${node} does not answer`, reasons, fixes }
}

const subject = (names: readonly unknown[], one: string, many: string): string =>
  names.length === 1 ? `${names[0]} ${one}` : `${names.length} groups ${many}`

/** The groups of the causes with that code. */
const groupsWith = ({ causes = [], groups }: Status, code: Cause['code']): readonly GroupStatus[] =>
  groups.filter(({ name }) => causes.some(one => one.code === code && one.group === name))

const namesOf = (some: readonly { readonly name: string }[]): string[] => some.map(({ name }) => name)

function titleOf(status: Status): string {
  const [twice, down, alone] = [groupsWith(status, 'TWICE'), groupsWith(status, 'DOWN'), groupsWith(status, 'ALONE')]
  const late = namesOf(status.nodes.filter(({ state }) => state === 'late'))
  if (twice.length > 0) return subject(namesOf(twice), 'runs twice', 'run twice')
  if (down.length > 0 && !down.some(isDown)) return subject(namesOf(down), 'runs on a sick node', 'run on a sick node')
  if (down.length > 0)
    return down.every(({ state }) => state === 'unknown')
      ? subject(namesOf(down), 'is out of reach', 'are out of reach')
      : subject(namesOf(down), 'is down', 'are down')
  if (status.severity === 'critical') return 'At risk now'
  if (late.length > 0) return `${someOf(late)} ${late.length > 1 ? 'are' : 'is'} late`
  if (alone.length === 0) return 'Needs attention'
  return alone.some(isLost) ? 'No node to take over' : 'No sure take-over'
}

/** A sick node, or one on which the group has failed, still tries it. */
const isLost = ({ takeover, sickOn }: GroupStatus): boolean => takeover?.lastResort === undefined && !sickOn?.length

function pauseTitle(status: Status): string {
  const { maintenance, disarmed } = status.suspended ?? {}
  if (maintenance ?? disarmed) return maintenance ? 'Maintenance' : 'Fail-over is disarmed'
  return subject(namesOf(groupsWith(status, 'HALTED')), 'is stopped', 'are stopped')
}

function outlook(status: Status, sign: Sign): readonly string[] {
  const order = status.suspended?.maintenance ?? status.suspended?.disarmed
  if (sign === 'pause') return order ? [`It ends by itself on ${momentOf(order.until, status.time)}.`] : []
  const lost = sign === 'soon' ? groupsWith(status, 'ALONE').filter(isLost) : []
  const hosts = [...new Set(lost.flatMap(({ on }) => on))]
  return lost.length > 0
    ? [`If ${hosts.join(' or ')} dies now, no other node takes over ${someOf(namesOf(lost))}.`]
    : []
}

/** Between the stop on one node and the start on the next, a group runs nowhere for a moment. */
const handOverS = 3

/** The group is down, but Tandem is bringing it back, and no obstacle is known. */
function isOnItsWay(group: GroupStatus, { status, checking }: Overview): boolean {
  const { state, owner, why, sinceS } = group
  if (state === 'starting' || state === 'stopping') return why === undefined && canHost(status, owner)
  if (isFailed(group)) return false
  const node = status.nodes.find(({ name }) => name === owner)
  // A node whose tandemd is gone is asked again and again.
  if (checking.includes(owner)) return node?.state === 'dead' && (node.fence?.problems.length ?? 0) === 0
  return state === 'stopped' && canHost(status, owner) && (sinceS ?? handOverS) < handOverS
}

const canHost = ({ nodes, problems }: Status, name: string): boolean =>
  !problems.some(({ code }) => code === 'ISOLATED') &&
  nodes.some(node => node.name === name && node.state === 'up' && !node.standby && !node.leaving)

/** All that is down is on its way back, and needs no operator. A restart after a failure is no such case. */
function moving(overview: Overview): Pick<Band, 'title' | 'reasons'> | undefined {
  const { status, checking, lastMove } = overview
  const groups = groupsWith(status, 'DOWN')
  const needsLook = ({ code, group, about, severity }: Cause): boolean =>
    code === 'FAILED'
      ? groups.some(({ name, owner }) => name === group && owner === about)
      : code !== 'DOWN' && severity === 'critical'
  if (groups.length === 0 || !groups.every(one => isDown(one) && isOnItsWay(one, overview))) return undefined
  if (status.causes!.some(needsLook)) return undefined
  const isDeath =
    checking.length > 0 || status.nodes.some(({ name, state }) => state === 'dead' && name === lastMove?.from)
  const isMove = groups.some(({ name }) => name === lastMove?.group) && lastMove?.state === 'unfinished'
  const steps = groups.map(({ name, owner, because }) => {
    if (!checking.includes(owner))
      return isDeath || isMove ? `${name} goes to ${owner}: ${because}.` : `${name} starts on ${owner}.`
    const hasFence = status.nodes.some(node => node.name === owner && node.fence !== undefined)
    return `${owner} is dead. ${status.node} ${hasFence ? 'switches it off' : 'checks that it is really gone'} first.`
  })
  const title = isDeath ? 'Taking over' : isMove ? 'Moving' : 'Starting'
  return { title, reasons: [...[...new Set(steps)].slice(0, mostInBand), 'You need not do anything.'] }
}
