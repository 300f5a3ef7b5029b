/** Reads the records of decisions and actions, from the daemon or from its files, and prints them as `tandem history`. */

import { ask } from '../../cli/frame/client.ts'
import { fineSpan } from '../../common/duration.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import { clean } from '../../common/untrustedText.ts'
import { hiddenIn } from '../../config/hider.ts'
import { withoutFormerSecrets } from '../../earlier/history.ts'
import { type FoundInFiles, readRecords, recordPaths } from '../../files/recordFiles.ts'
import type { HistoryRecord, RecordQuery } from '../../protocol/record.ts'
import { createColors, failOn, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { clockOf, dayOf } from '../../views/localTime.ts'

/** The options that explain, history and timeline share. */
export interface ReadOptions {
  readonly runDir: string
  readonly stateDir: string
  readonly format: 'text' | 'json'
  readonly color: boolean
}

export interface HistoryOptions extends ReadOptions {
  readonly group?: string
  /** ISO 8601. */
  readonly since?: string
  readonly limit: number
  readonly verbose: boolean
}

export interface FoundRecords extends FoundInFiles {
  readonly ok: true
  readonly source: 'daemon' | 'files'
}

export type Found = FoundRecords | { readonly ok: false; readonly code: ExitCode; readonly why: string }

type Folders = Pick<ReadOptions, 'runDir' | 'stateDir'>

/** Gets the matching history records from the daemon or, if it is not running, from the files that it has written. */
export async function findRecords({ runDir, stateDir }: Folders, query: RecordQuery): Promise<Found> {
  const reply = await ask(runDir, { verb: 'records', query })
  if (reply.ok) {
    const { records, skipped = 0, text } = reply.answer
    if (Array.isArray(records)) return { ok: true, records, skipped, source: 'daemon' }
    return {
      ok: false,
      code: exit.failed,
      why:
        text ??
        'the daemon sent no records; if it has not been restarted since an upgrade, type: systemctl restart tandemd',
    }
  }
  if (reply.code !== exit.notRunning) return { ...reply, code: reply.code === exit.timedOut ? exit.failed : reply.code }
  try {
    // Loaded only when needed, because the code that reads the files is a large part of the program.
    const hide = (await import('../../files/configuration.ts')).storedHider(stateDir)
    const { records, skipped } = await readRecords(stateDir, hiddenIn(query, hide), [], hide)
    return { ok: true, records: withoutFormerSecrets(records), skipped, source: 'files' }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EACCES' || code === 'EPERM')
      return { ok: false, code: exit.refused, why: `no permission for ${stateDir}: run this as root, with sudo` }
    return { ok: false, code: exit.failed, why: `the records in ${stateDir} cannot be read: ${message}` }
  }
}

/** Tells the operator on stderr if the records were read from files instead of the daemon, and if damaged lines were skipped. */
export function reportSource({ source, skipped }: FoundRecords, { stateDir }: Folders, terminal: Terminal): void {
  if (source === 'files')
    terminal.err(`tandem: the daemon is not running; the records come from ${recordPaths(stateDir).current}\n`)
  if (skipped > 0)
    terminal.err(`tandem: ignored ${skipped} damaged line${skipped === 1 ? '' : 's'} in ${stateDir}/records*.jsonl\n`)
}

/** Prints the records that match the options. If there are none, that is not an error: the exit code is 0. */
export async function historyCommand(options: HistoryOptions, terminal: Terminal): Promise<ExitCode> {
  const { group, since, limit, verbose } = options
  const filter = { ...(group === undefined ? {} : { group }), ...(since === undefined ? {} : { since }) }
  const found = await findRecords(options, { ...filter, limit, debug: verbose || options.format === 'json' })
  if (!found.ok) return failOn(terminal)(found.code, found.why)
  reportSource(found, options, terminal)
  const { records, source } = found
  const { width, color } = layoutOf(terminal, options.color)
  if (options.format === 'json') terminal.out(jsonText({ schema: 'tandem/history/v1', source, records }))
  else if (records.length === 0) terminal.out('no records match\n')
  else terminal.out(renderHistory(records, width, color))
  return exit.done
}

const indent = 14

/** One line for each record, the newest last. The date stands above the records of each day. */
export function renderHistory(records: readonly HistoryRecord[], width: number, color: boolean): string {
  const c = createColors(color)
  const paint = ({ level }: HistoryRecord, text: string): string =>
    level === 'CRIT' || level === 'ERROR' ? c.red(text) : level === 'WARN' ? c.yellow(text) : text
  let day = ''
  const lines: string[] = []
  for (const record of records) {
    if (dayOf(record.time) !== day) {
      day = dayOf(record.time)
      lines.push(c.dim(day))
    }
    const [first = '', ...rest] = wrap(textOf(record), width - indent)
    lines.push(`${clockOf(record.time)}  ${paint(record, first)}`)
    lines.push(...rest.map(line => `${' '.repeat(indent)}${paint(record, line)}`))
  }
  return lines.map(line => `${line}\n`).join('')
}

function textOf({ level, text, atMs, event, move, job, unkept }: HistoryRecord): string {
  const shownLevel = level === 'info' || level === 'debug' ? '' : `${level}: `
  const shownEvent = move === undefined || event === undefined ? '' : ` [${event}]`
  const took = job === undefined ? '' : ` after ${fineSpan(atMs - job.beganAtMs)}`
  const repeated = unkept === undefined ? '' : ` (${unkept} more like this before, not recorded)`
  // The reason of a failure may end with a command.
  const timed = clean(text).replace(job?.ok === false ? /(?<= failed)(?=: )|$/ : /$/, took)
  return `${shownLevel}${timed}${shownEvent}${repeated}`
}
