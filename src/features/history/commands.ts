/** The commands `explain`, `history` and `timeline`, with their options. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { countUpTo } from '../../cli/frame/optionValues.ts'
import type { GlobalFlags } from '../../cli/frame/program.ts'
import { fineSpan } from '../../common/duration.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { usualFolders } from '../../common/folders.ts'
import { jsonText } from '../../common/jsonText.ts'
import { clean } from '../../common/untrustedText.ts'
import { shownName } from '../../config/secretParts.ts'
import { recordsMax } from '../../protocol/record.ts'
import { type Phase, type Timeline, timelineOf } from '../../protocol/timeline.ts'
import { failOn, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { clockOf, dayOf } from '../../views/localTime.ts'
import { explainCommand } from './explain.ts'
import { type Found, findRecords, historyCommand, type ReadOptions, reportSource } from './records.ts'

type Flags = Omit<ReadOptions, keyof GlobalFlags>

interface HistoryFlags extends Flags {
  readonly group?: string
  readonly since?: Date
  readonly limit: number
  readonly verbose: boolean
}

export function addHistory(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const add = (name: string, description: string): Command =>
    program
      .command(name)
      .description(description)
      .addOption(new Option('--format <format>', 'output format').choices(['text', 'json']).default('text'))
      .option(
        '--state-dir <dir>',
        'folder with the history of this node; the command reads it only if the daemon is not running',
        usualFolders.stateDir,
      )
  const options = (flags: Flags): ReadOptions => {
    const { runDir, color } = program.opts<GlobalFlags>()
    return { runDir, color, stateDir: flags.stateDir, format: flags.format }
  }
  add(
    'explain',
    'Explain why a group runs on its present node, or why it is down: the decision of Tandem, the reasons for it, and the rejected alternatives',
  )
    .argument('[group]', 'name of a group; "last" means the group that moved most recently', 'last')
    .action(async (group: string, flags: Flags) => finish(await explainCommand(group, options(flags), terminal)))
  add('history', 'List what the cluster has decided and done, as recorded on this node')
    .option('--group <group>', 'list only records about this group, and general ones such as the failure of a node')
    .option(
      '--since <when>',
      'list only records since this time: 09:30, "2026-11-21 09:30", 2h (2 hours ago) or 7d (7 days ago)',
      instant,
    )
    .option('--limit <count>', 'list only the newest records, at most this many', countUpTo(recordsMax), 40)
    .option('-v, --verbose', 'also list each start and stop of a resource', false)
    .action(async ({ group, since, limit, verbose, ...flags }: HistoryFlags) => {
      const filter = {
        ...(group === undefined ? {} : { group }),
        ...(since === undefined ? {} : { since: since.toISOString() }),
      }
      finish(await historyCommand({ ...options(flags), ...filter, limit, verbose }, terminal))
    })
  add('timeline', 'Show how long each phase took when a group moved to another node')
    .argument(
      '[event]',
      'which move to show: the name of a group means its latest move, and "last" the latest move of any group. For an older move, write its identifier, such as web/12.beta, which "tandem history" shows in brackets',
      'last',
    )
    .action(async (event: string, flags: Flags) => finish(await timelineCommand(event, options(flags), terminal)))
}

function instant(word: string): Date {
  const found = parseInstant(word, new Date())
  if (found !== undefined) return found
  throw new InvalidArgumentError('Write how long ago (30m, 2h, 7d), a time of day (09:30) or a date (2026-11-21).')
}

const unitMs: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/**
 * Reads a time such as `2h` (2 hours ago), `09:30` (the last time it was 09:30) or `2026-11-21 09:30` (local time). Returns
 * undefined for any other text.
 */
export function parseInstant(word: string, now: Date): Date | undefined {
  const [, digits, unit] = /^(\d+(?:\.\d+)?)([smhd])$/.exec(word) ?? []
  if (digits !== undefined && unit !== undefined) return new Date(now.getTime() - Number(digits) * unitMs[unit]!)
  const [, hours, minutes, seconds = '0'] = /^(\d\d?):(\d\d)(?::(\d\d))?$/.exec(word) ?? []
  if (hours !== undefined && minutes !== undefined) {
    const last = new Date(now)
    last.setHours(Number(hours), Number(minutes), Number(seconds), 0)
    if (last > now) last.setDate(last.getDate() - 1)
    return last
  }
  if (!/^\d{4}-\d\d-\d\d([ T]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)?)?$/.test(word)) return undefined
  // JavaScript reads a date without a time as UTC.
  const date = new Date(word.length === 10 ? `${word}T00:00` : word.replace(' ', 'T'))
  return Number.isNaN(date.getTime()) ? undefined : date
}

/** `tandem timeline` reads at most this many records. That is more than a group usually produces between two moves. */
const recordsRead = 5_000

/**
 * Runs `tandem timeline`.
 * @param name an event such as `web/12.beta`, a group (meaning its last move), or `last` (the last move of any group).
 */
export async function timelineCommand(name: string, options: ReadOptions, terminal: Terminal): Promise<ExitCode> {
  const fail = failOn(terminal)
  const event = await eventOf(name, options)
  if (typeof event !== 'string') return fail(event.ok ? exit.usage : event.code, whyNoEvent(name, event))
  const group = event.slice(0, event.lastIndexOf('/'))
  const found = await findRecords(options, { group, limit: recordsRead, debug: true })
  if (!found.ok) return fail(found.code, found.why)
  reportSource(found, options, terminal)
  // The records have the name for people, however the group was typed.
  const own = found.records.find(record => record.move !== undefined)?.group ?? shownName(group)
  const shown = own + event.slice(group.length)
  const timeline = timelineOf(found.records, shown)
  if (timeline === undefined) return fail(exit.usage, `no event ${shown} in the records; ${eventsText}`)
  const { width } = layoutOf(terminal, options.color)
  terminal.out(options.format === 'json' ? jsonText(timeline) : renderTimeline(timeline, width))
  return exit.done
}

/**
 * Turns the argument of `tandem timeline` into the identifier of a move, such as `web/12.beta`. If no move is found, returns the
 * failed or empty search result, from which the caller builds the error message.
 */
async function eventOf(name: string, options: ReadOptions): Promise<string | Found> {
  if (/\/\d+\.[^/]+$/.test(name)) return name
  const found = await findRecords(options, {
    ...(name === 'last' ? {} : { group: name }),
    codes: ['assigned'],
    limit: 1,
  })
  return (found.ok ? found.records[0]?.event : undefined) ?? found
}

const eventsText = 'to see the moves with their identifiers in brackets, type: tandem history'

function whyNoEvent(name: string, found: Found): string {
  if (!found.ok) return found.why
  return name === 'last' ? 'no move is recorded yet' : `no move of "${name}" in the records; ${eventsText}`
}

const barSize = 20

/** The timeline as text. No line is longer than `width`. */
export function renderTimeline(timeline: Timeline, width: number): string {
  const { event, group, from, to, because, node, time, phases, totalMs } = timeline
  const title =
    to === undefined
      ? `no move of ${group} is recorded for this event`
      : `${group} moved from ${from} to ${to}: ${because}`
  const lines = [
    ...wrap(title, width),
    ...wrap(`event ${event}, ${dayOf(time)} ${clockOf(time)}, as seen by ${node}`, width),
    '',
    row('phase', 'begins', 'took', ''.padEnd(barSize), '', width),
    ...phases.map(phase => phaseRow(phase, totalMs, width)),
    row('total', '', fineSpan(totalMs), ''.padEnd(barSize), '', width),
    '',
    ...tail(timeline).flatMap(text => wrap(text, width)),
  ]
  return lines.map(line => `${line.trimEnd()}\n`).join('')
}

function phaseRow({ name, what, beginsMs, tookMs, failed }: Phase, totalMs: number, width: number): string {
  const begins = beginsMs === 0 ? '0' : fineSpan(beginsMs)
  const text = `${failed ? 'FAILED: ' : ''}${what}`
  return row(name, begins, fineSpan(tookMs), bar(beginsMs, tookMs, totalMs), text, width)
}

function row(name: string, begins: string, took: string, bar: string, what: string, width: number): string {
  const head = `  ${name.padEnd(7)}${begins.padStart(9)}${took.padStart(11)}  ${bar}  `
  const room = width - head.length
  const text = clean(what)
  return `${head}${text.length <= room ? text : `${text.slice(0, Math.max(0, room - 3))}...`}`
}

/** Draws a phase on the scale of the whole move: `####` from its start to its end, or `|` if it is too short for one `#`. */
function bar(beginsMs: number, tookMs: number, totalMs: number): string {
  const scale = totalMs === 0 ? 0 : barSize / totalMs
  const size = Math.round(tookMs * scale)
  const at = Math.min(Math.round(beginsMs * scale), barSize - Math.max(1, size))
  return `${' '.repeat(at)}${size === 0 ? '|' : '#'.repeat(size)}`.padEnd(barSize)
}

function tail({ event, largest, state, end, to, node, phases }: Timeline): readonly string[] {
  const ended = {
    done: end,
    failed: `FAILED: ${end}`,
    unfinished: 'the group has not started yet, or this node has not recorded its start',
  }[state]
  const share =
    largest === undefined
      ? []
      : [`largest part: ${largest.phase}, ${Math.round(largest.share * 100)} % (${largest.why})`]
  const startedElsewhere = to !== undefined && to !== node && phases.some(({ name }) => name === 'start')
  return [
    ended,
    ...share,
    ...(startedElsewhere ? [`to see the start of each resource, type on ${to}: tandem timeline ${event}`] : []),
  ]
}
