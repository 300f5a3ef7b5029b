/**
 * Clients that write continuously, each row once. If a client does not learn whether its commit succeeded, it checks whether the row
 * exists, and writes it again if not, as an application has to.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { openDatabase, type Session } from '../../src/agents/mysql/sql/session.ts'

export interface Where {
  readonly host: string
  readonly port: number
}

export interface Writer {
  /** Numbers of the acknowledged rows, in order of the acknowledgements. */
  acknowledged(): readonly number[]
  /** Number of commits with an unknown result. */
  unsure(): number
  /** Starts no more rows, and waits for those in progress. */
  end(): Promise<void>
  /** Gives up the rows in progress too, because the servers are going away. */
  abandon(): void
}

/** @param primary the database that accepts clients now; undefined if there is none */
export function startWriter(primary: () => Where | undefined, clients: number): Writer {
  const acknowledged: number[] = []
  let unsure = 0
  let ended = false
  let isAbandoned = false
  let next = 0

  async function write(): Promise<void> {
    let session: Session | undefined
    let row: { readonly id: number; doubtful: boolean } | undefined
    while (!isAbandoned && (!ended || row?.doubtful)) {
      row ??= { id: ++next, doubtful: false }
      try {
        session ??= await connect(primary)
        if (session === undefined) {
          await sleep(5)
          continue
        }
        if (!row.doubtful || !(await isThere(session, row.id))) {
          row.doubtful = true
          await session.query('INSERT INTO app.t (id, text) VALUES (?, ?)', [row.id, 'x'.repeat(50)], 120_000)
        }
        acknowledged.push(row.id)
        row = undefined
        // A short pause, as this is no benchmark and the machine has other work.
        await sleep(5)
      } catch {
        session?.close()
        session = undefined
        if (row?.doubtful) unsure += 1
        await sleep(5)
      }
    }
    session?.close()
  }

  const all = Array.from({ length: clients }, write)
  return {
    acknowledged: () => acknowledged,
    unsure: () => unsure,
    abandon() {
      isAbandoned = true
    },
    async end() {
      ended = true
      await Promise.all(all)
    },
  }
}

async function connect(primary: () => Where | undefined): Promise<Session | undefined> {
  const where = primary()
  return where && openDatabase({ ...where, user: 'app', password: 'app-secret' }, 20_000)
}

async function isThere(session: Session, id: number): Promise<boolean> {
  const [row] = await session.query('SELECT COUNT(*) AS n FROM app.t WHERE id = ?', [id])
  return Number(row?.['n']) > 0
}
