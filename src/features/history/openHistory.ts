/** Connects the parts of the history: its files, the filter for repeated records, and the parts of tandemd that learn from it. */
import type { Journal } from '../../daemon/host/journal.ts'
import { openRecords, type Records } from '../../files/recordFiles.ts'
import type { HistoryRecord } from '../../protocol/record.ts'
import { recentCodes } from './recentHistory.ts'
import { nodeCodes, recordOnce } from './repeatedRecords.ts'

interface Taker {
  add(record: HistoryRecord): void
}

export interface Takers {
  /** These get the records of earlier runs of tandemd first, and then each new one. */
  readonly ofAll: readonly Taker[]
  readonly ofNew: readonly Taker[]
}

/** The records that tandemd reads at its start: moves of groups, which nodes were up, durations of starts and stops. */
const pastQuery = {
  codes: ['assigned', 'adopted', 'job-done', ...nodeCodes, ...recentCodes],
  debug: true,
  limit: 5_000,
}

export async function openHistory(
  stateDir: string,
  say: Journal['say'],
  { ofAll, ofNew }: Takers,
): Promise<Pick<Records, 'add' | 'list' | 'flushed'>> {
  const unwritable = (why: string): string =>
    `the history in ${stateDir} cannot be written (${why}): new records are kept only in memory; check that disk`
  const records = await openRecords(stateDir, {
    tell: why => (why === undefined ? say('info', 'the history can be written again') : say('ERROR', unwritable(why))),
  })
  const past = records.list(pastQuery).then(
    found => found.records,
    () => [], // a history that cannot be read counts as empty
  )
  void past.then(found => {
    for (const taker of ofAll) for (const record of found) taker.add(record)
  })
  const once = recordOnce(past, record => {
    for (const taker of [records, ...ofAll, ...ofNew]) taker.add(record)
  })
  // This exit handler may log a line, so it must run before the exit handler that flushes the log.
  process.prependListener('exit', () => {
    once.flush()
    const why = records.flushNow()
    if (why !== undefined) say('ERROR', `the last records of the history are lost: ${why}`)
  })
  return { add: once.add, list: records.list, flushed: records.flushed }
}
