/** The warning of `tandem status` about those who can write to the database of this node while it is read-only. */
import { advise } from '../../../common/advice.ts'
import type { DataProblem } from '../../base/agent.ts'
import type { Pair } from '../pair/pair.ts'
import { toRun } from '../server/adviceCommands.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import type { Watch } from '../server/holdUps.ts'
import { ifAllowed } from '../server/readInDepth.ts'
import { mostWriters, toAcceptWriters, writersIn, writersQuery, writersText } from '../server/writers.ts'
import type { Session } from '../sql/session.ts'

/** The query reads the text of each procedure. */
const askEveryMs = 20_000

/** @param primary the node on which the cure must be typed. */
export async function writerWarning(
  { host, settings }: Pair,
  session: Session,
  { flavour }: DatabaseState,
  primary: string | undefined,
  watch: Watch,
): Promise<DataProblem[]> {
  if (flavour !== 'MariaDB') return []
  const nowMs = host.clock.nowMs()
  if (watch.writers === undefined || nowMs - watch.writers.atMs >= askEveryMs) {
    // A backup may have locked these tables.
    const rows = await ifAllowed(session, `SET STATEMENT lock_wait_timeout = 0 FOR ${writersQuery}`)
    watch.writers = { atMs: nowMs, words: rows?.map(row => String(row['writer'])) ?? watch.writers?.words ?? [] }
  }
  const writers = writersIn(watch.writers.words, settings.user, settings.acceptedWriters)
  if (writers.length === 0) return []
  const cures = writers.slice(0, mostWriters).map(({ cure }) => cure)
  const toEnd = primary === undefined ? [] : [toRun('to end that', settings, primary, flavour, ...cures)]
  const advice = advise(...toEnd, toAcceptWriters(writers, settings.acceptedWriters))
  return [{ level: 'warning', code: 'WRITERS', text: writersText(writers), ...advice }]
}
