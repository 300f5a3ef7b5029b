/** Records what this node decides and does, for `tandem history`, `explain` and `timeline`, and for features that learn from it. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { attempt } from '../../daemon/host/fatal.ts'
import { withoutFormerSecrets } from '../../earlier/history.ts'
import { openRecords } from '../../files/recordFiles.ts'
import { withWrittenNames } from '../../files/recordNames.ts'
import type { HistoryRecord, RecordQuery } from '../../protocol/record.ts'
import { clocks, nowMs } from '../../system/clock.ts'
import { newRecentHistory, type RecentHistory, recentCodes } from './recentHistory.ts'
import { newRecorder, newStamp } from './recorder.ts'
import { nodeCodes, recordOnce } from './repeatedRecords.ts'

interface Taker {
  add(record: HistoryRecord): void
}

export interface HistoryFeature extends Feature {
  /**
   * The taker gets the records from before the start of tandemd first, and then each new one. Those are being read already, so no
   * `await` may lie between the opening of the history and this call.
   */
  giveAll(taker: Taker): void
  giveNew(taker: Taker): void
  readonly recent: RecentHistory
}

/** The records that tandemd reads at its start: moves of groups, which nodes were up, durations of starts and stops. */
const pastQuery = {
  codes: ['assigned', 'adopted', 'job-done', ...nodeCodes, ...recentCodes],
  debug: true,
  limit: 5_000,
}

export async function historyFeature({ dirs, say, hide, settings }: Daemon): Promise<HistoryFeature> {
  const unwritable = (why: string): string =>
    `the history in ${dirs.stateDir} cannot be written (${why}): new records are kept only in memory; check that disk`
  const records = await openRecords(dirs.stateDir, {
    hide,
    tell: why => (why === undefined ? say('info', 'the history can be written again') : say('ERROR', unwritable(why))),
  })
  const list = (query: RecordQuery) =>
    records.list(query).then(found => ({ ...found, records: withoutFormerSecrets(found.records) }))
  const past = list(pastQuery).then(
    found => withWrittenNames(found.records, settings().groups),
    () => [], // a history that cannot be read counts as empty
  )
  const recent = newRecentHistory()
  const ofAll: Taker[] = [recent]
  const ofNew: Taker[] = []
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
  // Records carry the present boot of this host, because the monotonic clock restarts at each boot.
  const stamp = newStamp(settings().self, attempt(() => clocks().boot).slice(0, 8), () => new Date())

  return {
    answers: { records: ({ query }) => list(query) },
    join() {
      const recorder = newRecorder(stamp, once.add)
      return {
        noted: (note, state, isOfDrill) => recorder.noted(note, state, nowMs(), isOfDrill),
        settled: state => recorder.look(state, nowMs()),
        address: (group, change) => recorder.address(group, change, nowMs()),
        status: recent.withFailover,
      }
    },
    milestone: (code, text) => once.add(stamp({ code, level: 'info', text }, nowMs())),
    close: records.flushed,
    giveAll: taker => void ofAll.push(taker),
    giveNew: taker => void ofNew.push(taker),
    recent,
  }
}
