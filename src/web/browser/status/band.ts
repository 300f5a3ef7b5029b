/** The band at the top of the status view: whether an operator must act, why, and what helps. The first rule that applies decides. */
import { listed } from '../../../common/words.ts'
import type { Overview } from '../../../protocol/overview.ts'
import type { GroupStatus, NodeStatus, Status, StatusProblem } from '../../../protocol/status.ts'
import { momentOf, someOf } from '../../../views/answers.ts'
import { furtherCauses } from '../../../views/commonCauses.ts'
import { clockOf } from '../../../views/localTime.ts'
import { nodeAdvice } from '../../../views/nodeAdvice.ts'
import { isDown, isFailed, isServing, runsSick } from '../../../views/verdicts.ts'
import type { PageConnection } from '../shared/connection.ts'
import type { Sign } from '../shared/Icon.tsx'
import { type Shown, type StatusAdvice, stepsOf } from './advice.ts'

export interface Band {
  readonly sign: Sign
  /** It contains no time, so it changes only when the state changes. */
  readonly title: string
  /** The first line of `tandem status`, or why there is none. */
  readonly headline: string
  readonly reasons: readonly string[]
  /** What to do. */
  readonly fixes: readonly Shown[]
  /** The problems that `reasons` and `fixes` contain already. */
  readonly problems?: readonly StatusProblem[]
}

/** Each of its fixes is the steps of one piece of advice. */
type Found = Omit<Band, 'headline' | 'fixes'> & { readonly fixes: readonly Fix[] }
type Fix = readonly Shown[]
type Rule = (overview: Overview) => Found | undefined

/** Undefined until the first update. */
export function bandOf({ overview, lost }: PageConnection): Band | undefined {
  if (lost !== undefined) return lostBand(lost, overview?.status)
  if (overview === undefined) return undefined
  const found = [twice, down, failing, moving, suspended, late, sick, noTakeover, degraded]
    .map(rule => rule(overview))
    .find(Boolean)
  const band: Found = found ?? { sign: 'ok', title: 'All well', reasons: [], fixes: [] }
  const { status } = overview
  const causes = ['ok', 'moving'].includes(band.sign) ? [] : furtherCauses(status, band.reasons).slice(0, most)
  return {
    ...band,
    headline: status.headline,
    reasons: [...causes.map(({ text }) => text), ...band.reasons],
    fixes: distinct([...causes.map(one => stepsOf(one, status.node)), ...band.fixes]).flat(),
  }
}

function lostBand(lost: NonNullable<PageConnection['lost']>, status: Status | undefined): Band {
  const old = status && `Everything below is from ${clockOf(status.time).slice(0, 8)}, and can be wrong now.`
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

/** A band names at most this many groups or problems. The board below it shows all. */
const most = 3

const subject = (groups: readonly GroupStatus[], one: string, many: string): string =>
  groups.length === 1 ? `${groups[0]!.name} ${one}` : `${groups.length} groups ${many}`

const unique = (texts: readonly (string | undefined | false)[]): readonly string[] =>
  [...new Set(texts)].filter(text => typeof text === 'string').slice(0, most)

const distinct = (fixes: readonly Fix[]): readonly Fix[] =>
  [...new Map(fixes.map(fix => [JSON.stringify(fix), fix])).values()].filter(fix => fix.length > 0)

/** The first advice about these nodes and groups. */
const fixesOf = ({ node }: Status, nodes: readonly NodeStatus[], groups: readonly StatusAdvice[]): readonly Fix[] =>
  distinct([...nodes.flatMap(one => nodeAdvice(one) ?? []), ...groups].map(one => stepsOf(one, node))).slice(0, most)

/** Adds the first errors of the status to the reasons and fixes. */
function withErrors({ problems, headline, node }: Status, band: Found): Found {
  const errors = problems.filter(({ level }) => level === 'error').slice(0, most)
  const texts = errors.map(({ text }) => text).filter(text => !headline.includes(text))
  const reasons = [...band.reasons.filter(reason => !texts.some(text => reason.includes(text))), ...texts]
  return {
    ...band,
    reasons,
    fixes: distinct([...band.fixes, ...errors.map(one => stepsOf(one, node))]),
    problems: errors,
  }
}

const twice: Rule = ({ status }) => {
  const groups = status.groups.filter(({ on }) => on.length > 1)
  if (groups.length === 0 || !groups.some(isServing)) return undefined
  const reasons = unique(groups.map(({ name, on }) => `${name} runs, or might run, on ${listed(on)}.`))
  return withErrors(status, { sign: 'now', title: subject(groups, 'runs twice', 'run twice'), reasons, fixes: [] })
}

/** Between the stop on one node and the start on the next, a group runs nowhere for a moment. */
const handOverS = 3

/** The group is down, but Tandem is bringing it back, and no obstacle is known. */
function isOnItsWay(group: GroupStatus, { status, checking }: Overview): boolean {
  const { state, owner, why, sinceS } = group
  if (state === 'starting' || state === 'stopping') return why === undefined && canHost(status, owner)
  if (isFailed(group)) return false
  const node = status.nodes.find(({ name }) => name === owner)
  if (checking.includes(owner)) return (node?.fence?.problems.length ?? 0) === 0
  return state === 'stopped' && canHost(status, owner) && (sinceS ?? handOverS) < handOverS
}

const canHost = ({ nodes, problems }: Status, name: string): boolean =>
  !problems.some(({ code }) => code === 'ISOLATED') &&
  nodes.some(node => node.name === name && node.state === 'up' && !node.standby && !node.leaving)

const isMaintained = ({ suspended }: Status, { name }: GroupStatus): boolean =>
  suspended?.maintenance?.groups.includes(name) === true

const down: Rule = overview => {
  const { status } = overview
  const groups = status.groups.filter(one => isDown(one) && !isOnItsWay(one, overview) && !isMaintained(status, one))
  if (groups.length === 0) return undefined
  const isUnknown = groups.every(({ state }) => state === 'unknown')
  const title = isUnknown
    ? subject(groups, 'is out of reach', 'are out of reach')
    : subject(groups, 'is down', 'are down')
  const reasons = unique(groups.map(({ name, why }) => why && (groups.length > 1 ? `${name}: ${why}` : why)))
  const fixes = fixesOf(status, [], groups)
  return withErrors(status, { sign: 'now', title, reasons, fixes })
}

/** A group that is about to leave its sick node needs no operator. */
const failing: Rule = ({ status }) => {
  const groups = status.groups.filter(one => runsSick(one) && one.on.includes(one.owner) && !isMaintained(status, one))
  if (groups.length === 0) return undefined
  const title = subject(groups, 'runs on a sick node', 'run on a sick node')
  const reasons = unique(groups.map(({ name, why }) => why && (groups.length > 1 ? `${name}: ${why}` : why)))
  return withErrors(status, { sign: 'now', title, reasons, fixes: fixesOf(status, status.nodes, []) })
}

const moving: Rule = overview => {
  const { status, checking, lastMove } = overview
  const groups = status.groups.filter(one => isDown(one) && isOnItsWay(one, overview))
  if (groups.length === 0) return undefined
  const isDeath =
    checking.length > 0 || status.nodes.some(({ name, state }) => state === 'dead' && name === lastMove?.from)
  const isMove = groups.some(({ name }) => name === lastMove?.group) && lastMove?.state === 'unfinished'
  const steps = groups.map(({ name, owner, because }) => {
    if (!checking.includes(owner)) return `${name} goes to ${owner}: ${because}.`
    const hasFence = status.nodes.some(node => node.name === owner && node.fence !== undefined)
    return `${owner} is dead. ${status.node} ${hasFence ? 'switches it off' : 'checks that it is really gone'} first.`
  })
  const title = isDeath ? 'Taking over' : isMove ? 'Moving' : 'Starting'
  return { sign: 'moving', title, reasons: [...unique(steps), 'You need not do anything.'], fixes: [] }
}

const isTroubled = ({ state, standby, leaving }: NodeStatus): boolean => state !== 'up' || standby || leaving

/** Each order is unconfirmed for a moment. If that lasts, a node is dead or sick, and another rule applies. */
const plannedCodes = ['MAINTENANCE', 'DISARMED', 'UNCONFIRMED']

/** Planned work. Any other trouble comes first, because it needs an operator. */
const suspended: Rule = ({ status }) => {
  const { maintenance, disarmed } = status.suspended ?? {}
  const order = maintenance ?? disarmed
  const stopped = status.groups.filter(({ state }) => state === 'halted')
  const errors = status.problems.filter(({ level }) => level === 'error')
  const isAlone = (group: GroupStatus): boolean => group.state === 'alone' && !disarmed && !isMaintained(status, group)
  if (errors.some(({ code }) => !plannedCodes.includes(code))) return undefined
  if ((order === undefined && stopped.length === 0) || status.nodes.some(isTroubled) || status.groups.some(isAlone))
    return undefined
  const end = order && `It ends by itself on ${momentOf(order.until, status.time)}.`
  const title = maintenance
    ? 'Maintenance'
    : disarmed
      ? 'Fail-over is disarmed'
      : subject(stopped, 'is stopped', 'are stopped')
  const band = withErrors(status, { sign: 'pause', title, reasons: [], fixes: fixesOf(status, [], stopped) })
  return { ...band, reasons: [...band.reasons, ...(end ? [end] : [])] }
}

const nodeReasons = ({ nodes }: Status): readonly string[] =>
  unique(nodes.map(({ name, why }) => why && `${name}: ${why}`))

const late: Rule = ({ status }) => {
  const names = status.nodes.filter(({ state }) => state === 'late').map(({ name }) => name)
  if (names.length === 0) return undefined
  const title = `${someOf(names)} ${names.length > 1 ? 'are' : 'is'} late`
  const fixes = fixesOf(status, status.nodes, [])
  return withErrors(status, { sign: 'soon', title, reasons: nodeReasons(status), fixes })
}

/** A dead node, or an order such as standby, comes first: that is why no node can take over. */
const sick: Rule = ({ status }) => {
  const names = status.nodes.filter(({ sickFor }) => sickFor).map(({ name }) => name)
  if (names.length === 0 || status.nodes.some(isTroubled)) return undefined
  const title = `${someOf(names)} ${names.length > 1 ? 'are' : 'is'} sick`
  const band = withErrors(status, { sign: 'soon', title, reasons: [], fixes: [] })
  const risks = unique(status.groups.map(({ state, ifDies }) => state === 'alone' && ifDies))
  return { ...band, reasons: [...band.reasons, ...risks] }
}

const noTakeover: Rule = ({ status }) => {
  const groups = status.groups.filter(({ state }) => state === 'alone')
  if (groups.length === 0) return undefined
  // A node on which a group has failed still tries it, as the last resort.
  const lost = groups.filter(({ ifDies }) => !ifDies.includes(' tries to start '))
  const hosts = [...new Set(lost.flatMap(({ on }) => on))]
  const risks = [
    lost.length > 0 &&
      `If ${hosts.join(' or ')} dies now, no other node takes over ${someOf(lost.map(({ name }) => name))}.`,
    ...groups.map(group => !lost.includes(group) && group.ifDies),
  ]
  const causes = status.nodes.some(isTroubled) ? nodeReasons(status) : unique(groups.map(({ why }) => why))
  const fixes = fixesOf(
    status,
    status.nodes,
    groups.filter(one => !isMaintained(status, one)),
  )
  return withErrors(status, {
    sign: 'soon',
    title: lost.length > 0 ? 'No node to take over' : 'No sure take-over',
    reasons: [...causes, ...unique(risks)],
    fixes,
  })
}

const degraded: Rule = ({ status }) => {
  if (status.state === 'ok') return undefined
  const fixes = fixesOf(status, status.nodes, status.groups)
  return withErrors(status, { sign: 'soon', title: 'Needs attention', reasons: nodeReasons(status), fixes })
}
