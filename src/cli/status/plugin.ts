/**
 * `tandem status --plugin`: the status as Nagios and Icinga read it. The first line has the state, a sentence and the performance
 * data; below it is the page of `tandem status`. Format: https://www.monitoring-plugins.org/doc/guidelines.html
 */

import { exit } from '../../common/exitCodes.ts'
import { clean } from '../../common/untrustedText.ts'
import { groupCalled } from '../../config/groupNames.ts'
import type { Status } from '../../protocol/status.ts'
import type { Terminal } from '../../system/terminal.ts'
import { isDown, isHeard, isWell, runsSick, stateOfGroup } from '../../views/groupStates.ts'
import { leadText, severityOf, witnessRemark } from '../../views/verdict.ts'
import { pluginCodes } from '../frame/pluginCodes.ts'
import { renderStatus } from './renderStatus.ts'
import { readStatus } from './statusCommand.ts'
import { groupRows } from './statusSentences.ts'

type State = keyof typeof pluginCodes

const stateOf = { ok: 'OK', warning: 'WARNING', degraded: 'WARNING', critical: 'CRITICAL', down: 'CRITICAL' } as const

/** By default, Nagios reads only the first 4 KiB of a plugin's output. */
const longestOutput = 4096
/** Old versions of NRPE transmit only 1 KiB. The summary sentence is cut at this length, so that the performance data still fit. */
const longestSentence = 500

export async function pluginCommand(
  { runDir, group }: { readonly runDir: string; readonly group?: string | undefined },
  terminal: Pick<Terminal, 'out'>,
): Promise<number> {
  const read = await readStatus(runDir, group)
  const [state, output] = read.ok ? pluginOutput(read.status, read.group ?? group) : withoutStatus(read)
  terminal.out(output)
  return pluginCodes[state]
}

/**
 * The result for Nagios if the status cannot be read. Missing permission gives UNKNOWN. A daemon that does not answer is CRITICAL,
 * because this node then neither monitors its resources nor takes over groups.
 */
function withoutStatus({ code, why }: { readonly code: number; readonly why: string }): [State, string] {
  if (code !== exit.refused) return ['CRITICAL', firstLine('CRITICAL', why)]
  const text =
    'this user has no permission to read the status: write "status_group GROUP" in ha.cf (GROUP: a Unix group of this user), then type as root: tandem reload'
  return ['UNKNOWN', firstLine('UNKNOWN', text)]
}

/**
 * The state and the text for Nagios.
 * @param word selects one group, by its name or by a word of its line in haresources; undefined: the whole cluster.
 */
export function pluginOutput(status: Status, word?: string): [State, string] {
  const only = word === undefined ? undefined : groupCalled(word, status.groups)
  if (typeof only === 'string') return ['UNKNOWN', firstLine('UNKNOWN', only)]
  const shown = only === undefined ? status : { ...status, groups: [only] }
  const state = stateOf[only ? severityOf(status, only) : (status.severity ?? status.state)]
  const sentence = withFailingChecks(only === undefined ? clusterSentence(status) : groupSentences(shown), shown)
  const page = renderStatus(status, { width: 100, height: 24, color: false, group: only?.name })
  return [state, within(longestOutput, firstLine(state, sentence, performanceData(shown)), page)]
}

function clusterSentence(status: Status): string {
  if (status.state === 'down')
    return groupSentences({ ...status, groups: status.groups.filter(group => stateOfGroup(group) === 'down') })
  if (status.state === 'degraded') return leadText(status)
  return ['all well', ...(status.groups.length > 0 ? [groupSentences(status)] : witnessRemark(status))].join(': ')
}

/** Adds which checks fail on the sick nodes, because a notification often has only the first line. */
function withFailingChecks(sentence: string, { groups, problems }: Status): string {
  const sick = groups.flatMap(({ sickOn = [] }) => sickOn)
  const found = problems.filter(({ code, about }) => code === 'SICK' && sick.includes(about!))
  const first = found.some(({ summary }) => summary === sentence) ? [] : [sentence]
  return [...first, ...found.map(({ text }) => text)].join('; ')
}

/** A sentence about each group, the worst group first. */
function groupSentences(status: Status): string {
  const rows = groupRows(status, 'none')
  const sentences = rows.map(({ name, state, place, sentences: [why] }) => {
    const group = status.groups.find(one => clean(one.name) === name)!
    if (group.answers === false && !runsSick(group)) return `${name} runs on ${place}, but an address does not answer`
    if (isWell(group)) return `${name} runs on ${place}`
    if (group.state === 'alone' && group.sickOn?.length && !runsSick(group)) return `${name} is alone`
    const condition = runsSick(group) ? 'does not work' : `is ${isDown(group) ? 'down' : state}`
    return `${name} ${condition}${why === undefined ? '' : `: ${why.text}`}`
  })
  return sentences.join('; ')
}

/**
 * The performance data for Nagios. Each value has the form `label=value;warning;critical;minimum;maximum`. A `warning` of `2:`
 * means: warn if the value is below 2.
 */
function performanceData({ nodes, groups, timing }: Status): string {
  const count = (label: string, all: readonly unknown[], good: readonly unknown[]): string =>
    `${label}=${good.length};${all.length}:;;0;${all.length}`
  const ages = nodes.filter(isHeard).flatMap(({ silentS }) => silentS ?? [])
  const sick = new Set(groups.flatMap(({ sickOn = [] }) => sickOn))
  return [
    count('nodes_heard', nodes, nodes.filter(isHeard)),
    count(
      'groups_up',
      groups,
      groups.filter(group => !isDown(group)),
    ),
    count('groups_with_takeover', groups, groups.filter(isWell)),
    ...(ages.length > 0 ? [`heartbeat_age=${Math.max(...ages)}s;${timing.warntimeS};${timing.deadtimeS};0`] : []),
    ...(groups.some(({ sickOn }) => sickOn) ? [`nodes_sick=${sick.size};0;;0;${nodes.length}`] : []),
  ].join(' ')
}

/** The first line of the output. Each "|" in the sentence becomes "/", because Nagios reads performance data after a "|". */
function firstLine(state: State, sentence: string, data?: string): string {
  const text = clean(sentence).replaceAll('|', '/')
  const short = text.length > longestSentence ? `${text.slice(0, longestSentence - 4)} ...` : text
  return `TANDEM ${state} - ${short}${data === undefined ? '' : ` | ${data}`}\n`
}

/** Joins the first line and the status page, and drops lines at the end of the page until the result fits into `bytes`. */
function within(bytes: number, first: string, page: string): string {
  const lines = page.replaceAll('|', '/').trimEnd().split('\n')
  while (lines.length > 0 && Buffer.byteLength(`${first}${lines.join('\n')}\n`) > bytes) lines.pop()
  return lines.length === 0 ? first : `${first}${lines.join('\n')}\n`
}
