/** During a promotion, ends the sessions whose locks keep the database from catching up, or from taking writes afterwards. */
import { pause } from '../../../system/clock.ts'
import { executeSlowly, type Pair, withOwn } from '../pair/pair.ts'
import {
  clientsText,
  endClients,
  isLock,
  readClients,
  readHolders,
  readWaits,
  unlessRefused,
  waitsForReplica,
} from '../server/processList.ts'
import { ifDatabaseFails, type Session } from '../sql/session.ts'
import { type Flavour, quotedName } from '../sql/statements.ts'

/** A lock must be in the way at two such looks in a row, so a short statement may end by itself. */
const lookEveryMs = 250
/** After so many looks, the holders that the server names are not the only ones. */
const looksForNamed = 8

export async function whileEndingBlockers<T>(pair: Pair, work: () => Promise<T>): Promise<T> {
  let isOver = false
  async function watch(): Promise<void> {
    for (let looks = 0; ;) {
      await pause(pair.host.clock, lookEveryMs)
      if (isOver) return
      // The promotion itself reports an error of the database.
      looks = await withOwn(pair, session => free(pair, session, looks, () => isOver)).catch(ifDatabaseFails(0))
    }
  }
  const watching = watch()
  try {
    return await Promise.race([work(), watching.then(() => new Promise<never>(() => undefined))])
  } finally {
    isOver = true
  }
}

/** @param looks how often in a row a lock has been in the way. Returns that number after this look. */
async function free(pair: Pair, session: Session, looks: number, isOver: () => boolean): Promise<number> {
  const { settings, host, resource } = pair
  const waits = (await readWaits(session, settings)).filter(({ who, cause }) => who !== 'commits' && isLock(cause))
  if (waits.length === 0) return 0
  if (looks === 0) return 1
  const { clients, areKnown } =
    looks < looksForNamed
      ? await readHolders(session, settings, waits)
      : { clients: await readClients(session, settings), areKnown: false }
  if (clients.length === 0 || (await waitsForReplica(session)) || isOver()) return looks + 1
  const which = areKnown
    ? 'the sessions that have it'
    : 'the sessions of all clients, because the server does not tell whose it is'
  host.note(`${resource}: a lock holds up the promotion; Tandem ends ${which}: ${clientsText(clients)}`)
  await endClients(session, clients)
  return looks + 1
}

const mostTables = 20

/** Asks for the locks that a write needs, and writes nothing. An idle replica shows the lock of a backup in no other way. */
export async function untilWritesPass(pair: Pair, session: Session, flavour: Flavour): Promise<void> {
  const used = await session.query('SHOW OPEN TABLES WHERE In_use > 0')
  const tables = used.slice(0, mostTables).map(row => `${quotedName(row['Database'])}.${quotedName(row['Table'])}`)
  for (const table of ['mysql.servers', ...tables])
    await unlessRefused(executeSlowly(pair, session, [`SELECT 1 FROM ${table} LIMIT 0 FOR UPDATE`]), undefined)
  // A backup stage of MariaDB may block only the commit. Nothing but another backup waits for that without writing.
  if (flavour === 'MariaDB')
    await unlessRefused(executeSlowly(pair, session, ['BACKUP STAGE START'], ['BACKUP STAGE END']), undefined)
}
