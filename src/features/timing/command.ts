/** `tandem timing`: which deadtime is safe on this node, from what tandemd has measured. */

import type { Command } from 'commander'
import { askAndShow } from '../../cli/frame/client.ts'
import { countUpTo } from '../../cli/frame/optionValues.ts'
import { span, tenths } from '../../common/duration.ts'
import { exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { writeDuration } from '../../config/values.ts'
import { keptDays, type Need, type PeerTiming, type TimingReport } from '../../protocol/timing.ts'
import { table } from '../../system/table.ts'
import { failOn, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { enoughS, graceText } from './advice.ts'

const about = `
A short deadtime makes a fail-over quick. If it is too short, a node that is only busy counts as
dead. tandemd measures the gaps between heartbeats and between the answers of ping nodes, its own
delays, and how long groups take to stop. The command shows which deadtime each of them needs, and
the lines to write in ha.cf.

It calls a deadtime safe only after an hour of measurements. Each node measures for itself, so
type the command on all nodes, and take the longest times.

Exit codes: 0 nothing speaks against the present times, 6 they are too short.`

export function addTiming(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('timing')
    .description('Show which deadtime is safe here, from the measured gaps between heartbeats')
    .option('--days <count>', 'use only the measurements of the last days', countUpTo(keptDays), keptDays)
    .option('--json', 'print JSON (schema tandem/timing/v1)', false)
    .addHelpText('after', about)
    .action(async ({ days, json }: { days: number; json: boolean }) => {
      const { runDir } = program.opts<{ runDir: string }>()
      const code = await askAndShow(runDir, { verb: 'timing', days }, terminal, ({ timing, text = '' }) => {
        if (timing === undefined) return failOn(terminal)(exit.failed, clean(text))
        terminal.out(json ? jsonText(timing) : renderTiming(timing, layoutOf(terminal, false).width))
        return timing.verdict === 'too-short' ? exit.degraded : exit.done
      })
      finish(code)
    })
}

/** Backups and snapshots cause the longest gaps, and many run only once a week. */
const weekS = 7 * 86_400

const fine = (seconds: number): string => (seconds < 1 ? `${Math.round(seconds * 1000)} ms` : `${seconds.toFixed(2)} s`)
/** A lower limit is rounded up. */
const atLeast = (seconds: number): string => tenths(Math.ceil(seconds * 10 - 1e-6) / 10)

const needWords: Readonly<Record<Need['code'], (need: Need) => readonly [what: string, why: string]>> = {
  gap: () => ['longest gap', 'twice the gap'],
  'beat-delay': () => ['delay of tandem-beat', '5 times the delay, plus keepalive'],
  lease: ({ isExact }) => [
    'delay of tandemd',
    `for ${isExact ? 'the exact' : 'a'} lease, and a grace of twice the delay`,
  ],
  stop: ({ group }) => [`stop of ${group}`, 'warntime, 2 keepalives and the stop'],
  ping: () => ['gap of ping answers', 'warntime and the lease must last 1.5 times the gap'],
}

export function renderTiming(report: TimingReport, width: number): string {
  const { node, measuredS, present, peers, needs } = report
  const times = `keepalive ${present.keepaliveS} s, warntime ${present.warntimeS} s, deadtime ${present.deadtimeS} s`
  const paragraphs = (texts: readonly string[]) =>
    texts.flatMap(text => (text.startsWith(' ') ? text : wrap(text, width)))
  const lines = [
    ...wrap(`${node} has measured for ${span(measuredS)}. ha.cf has ${times}.`, width),
    '',
    ...table([['heartbeats from', 'longest gap', ''], ...peers.flatMap(peerRows)]),
    '',
    ...table([
      ['measurement', 'value', 'needs deadtime', ''],
      ...needs.map(need => {
        const [what, why] = needWords[need.code](need)
        const isUnmeasured = need.group !== undefined && report.unmeasuredGroups.includes(need.group)
        return [what, isUnmeasured ? 'unknown' : fine(need.measuredS), atLeast(need.deadtimeS), why]
      }),
    ]),
    '',
    ...paragraphs([...verdictTexts(report), ...peers.flatMap(outageText), ...delayText(report)]),
  ]
  return lines.map(line => `${line.trimEnd()}\n`).join('')
}

function peerRows({ node, heartbeats, longest, p9999S, links }: PeerTiming): readonly (readonly string[])[] {
  if (longest === undefined) return [[node, '-', 'none has arrived']]
  const usual = p9999S === undefined ? `${heartbeats} heartbeats` : `99.99 % of ${heartbeats} within ${fine(p9999S)}`
  return [
    [node, fine(longest.gapS), `on ${longest.day}; ${usual}`],
    ...links.map(({ name, longestGapS, deadtimeS }) => [
      `  ${name}`,
      fine(longestGapS),
      links.length > 1 ? `this link alone needs deadtime ${atLeast(deadtimeS)}` : '',
    ]),
  ]
}

function verdictTexts({ verdict, advice, present, measuredS, unmeasuredGroups }: TimingReport): readonly string[] {
  const lacks = [
    ...(measuredS < enoughS
      ? [`Advice needs an hour of measurements; ask again in ${span(enoughS - measuredS)}.`]
      : []),
    ...(unmeasuredGroups.length > 0
      ? [`The stop of ${listed(unmeasuredGroups)} was never measured on this node; to do that, type: tandem drill move`]
      : []),
  ]
  if (advice === undefined)
    return [
      `Nothing speaks against deadtime ${present.deadtimeS} s so far, but there is too little data for advice.`,
      ...lacks,
    ]
  const write = (name: string, seconds: number): string => `    ${name} ${writeDuration(Math.round(seconds * 1000))}`
  const lines = [
    '',
    write('keepalive', present.keepaliveS),
    write('warntime', advice.warntimeS),
    write('deadtime', advice.deadtimeS),
    '',
  ].map(line => line || ' ')
  const others = 'Type the command on the other nodes too, and write the longest times in ha.cf on all nodes.'
  if (verdict === 'too-short')
    return ['The present times are TOO SHORT. This node needs at least:', ...lines, others, ...lacks]
  const early =
    measuredS < weekS ? ['Less than a week is measured: a backup or a snapshot may still cause a longer gap.'] : []
  if (advice.deadtimeS >= present.deadtimeS) return [`deadtime ${present.deadtimeS} s is safe here; keep it.`, ...early]
  return [`deadtime ${present.deadtimeS} s is safe here. The shortest safe times are:`, ...lines, others, ...early]
}

const outageText = ({ node, outages, longestOutageS }: PeerTiming): readonly string[] =>
  outages === 0
    ? []
    : [
        `Not counted: ${node} was silent for longer than deadtime ${outages === 1 ? 'once' : `${outages} times`}, for up to ${span(longestOutageS)}. If that was no drill and no real failure, deadtime must be longer than that.`,
      ]

/** The table has shorter delays too. */
const delayText = ({ manager: { longestDelay, graceS } = {} }: TimingReport): readonly string[] =>
  longestDelay === undefined || longestDelay.seconds < 0.5
    ? []
    : [`The longest delay of tandemd was ${fine(longestDelay.seconds)}, on ${longestDelay.day}; ${graceText(graceS)}.`]
