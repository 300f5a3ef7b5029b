/** Stops the primary while privileged clients have an open transaction or a lock. After the stop, nothing may be added to its data. */
import type { Session } from '../../src/agents/mysql/sql/session.ts'
import { ensureOk, openPair, type TestPair } from './course.ts'
import { connectAsRoot } from './variations.ts'

export interface Demotes {
  readonly tried: number
  /** Stops after which the open transaction was not committed and the position did not change. */
  readonly final: number
  readonly worstMs: number
}

/** Root may write to a read-only database, and a lock that a session holds prevents the change of `read_only`. */
export async function demotes(count: number, print: (line: string) => void): Promise<Demotes> {
  const pair = await openPair()
  try {
    let final = 0
    let worstMs = 0
    for (let nth = 1; nth <= count; nth += 1) {
      const open = await connectAsRoot(pair.primary.server)
      await open.query('START TRANSACTION')
      await open.query(`INSERT INTO app.t VALUES (${nth}, 'not committed')`)
      const locking = nth % 2 === 0 ? await connectAsRoot(pair.primary.server) : undefined
      await locking?.query('LOCK TABLES mysql.user WRITE')
      const began = performance.now()
      ensureOk(await pair.primary.stop(), 'the stop')
      worstMs = Math.max(worstMs, Math.round(performance.now() - began))
      if (await isFinal(pair, open, nth)) final += 1
      open.close()
      locking?.close()
      ensureOk(await pair.primary.start(), 'the start')
    }
    print(`no change after ${final} of ${count} stops, the slowest stop took ${worstMs} ms`)
    return { tried: count, final, worstMs }
  } finally {
    await pair.agentPair.close()
  }
}

async function isFinal({ primary }: TestPair, open: Session, nth: number): Promise<boolean> {
  const at = await primary.server.value('SELECT @@gtid_binlog_pos')
  const committed = await open.query('COMMIT').then(
    () => true,
    () => false,
  )
  const rows = await primary.server.value(`SELECT COUNT(*) FROM app.t WHERE id = ${nth}`)
  return !committed && rows === '0' && (await primary.server.value('SELECT @@gtid_binlog_pos')) === at
}
