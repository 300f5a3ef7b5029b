/** What makes a crash or a planned move harder: long GTID sets, required TLS, relay_log_recovery and large transactions. */
import { execFileSync } from 'node:child_process'
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { openDatabase, type Session } from '../../src/agents/mysql/sql/session.ts'
import { openPair, type TestPair, untilEqual } from './course.ts'
import type { Values } from './pair.ts'
import { isMysql } from './products.ts'
import type { Server } from './server.ts'

/** Makes a certificate that is its own authority. Returns the paths of the certificate and its key. */
export function newCertificate(dir: string, name: string): { readonly cert: string; readonly key: string } {
  const [cert, key] = [join(dir, `${name}.pem`), join(dir, `${name}.key`)]
  const kind = ['-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', '-subj', `/CN=${name}`]
  execFileSync(
    'openssl',
    ['req', ...kind, '-addext', 'subjectAltName=IP:127.0.77.1,IP:127.0.77.2', '-out', cert, '-keyout', key],
    { stdio: 'pipe' },
  )
  chmodSync(key, 0o644) // the servers run as another user
  return { cert, key }
}

/** Adds lines to my.cnf. */
export const withLines =
  (...lines: readonly string[]) =>
  (server: Server): void =>
    server.configure(text => `${text}${lines.join('\n')}\n`)

export function offerTls(server: Server): void {
  const { cert, key } = newCertificate(server.dir, server.name)
  withLines(`ssl_cert=${cert}`, `ssl_key=${key}`, `ssl_ca=${cert}`)(server)
}

/** Commits transactions of servers that are long gone. They sort before that of the primary, and make its GTID set long. */
export async function addFormerServers(pair: TestPair): Promise<void> {
  const mysql = Array.from({ length: 30 }, (_, at) => [
    `SET gtid_next='00000000-0000-0000-0000-${String(at + 1).padStart(12, '0')}:1'`,
    'BEGIN',
    'COMMIT',
  ])
  // MariaDB has shorter GTIDs, and shows more of them.
  const mariadb = Array.from({ length: 300 }, (_, at) => [
    `SET server_id=${4_000_000_000 + at}`,
    "INSERT INTO app.large (text) VALUES ('')",
  ])
  await pair.primary.server.run(...(isMysql() ? mysql : mariadb).flat())
  await untilEqual(pair)
}

export interface Setup {
  readonly name: string
  readonly rounds: number
  readonly dropsRelayLog: boolean
  open(values?: Values): Promise<TestPair>
}

/** Divides the rounds between a pair as in the recipe, and one with every difficult setting. Clients write to both. */
export function setups(count: number): Setup[] {
  const hard = async (values?: Values): Promise<TestPair> => {
    const pair = await openPair(values, 3, server => {
      offerTls(server)
      withLines('require_secure_transport=ON', 'relay_log_recovery=ON')(server)
      server.configure(text => text.replace(/^replica_parallel_workers.*\n/m, ''))
    })
    try {
      await addFormerServers(pair)
      return pair
    } catch (error) {
      await closePair(pair)
      throw error
    }
  }
  return [
    {
      name: 'the recipe',
      rounds: Math.floor(count / 2),
      dropsRelayLog: false,
      open: (values?: Values) => openPair(values, 3),
    },
    {
      name: 'long GTID set, required TLS, relay_log_recovery',
      rounds: Math.ceil(count / 2),
      dropsRelayLog: true,
      open: hard,
    },
  ].filter(({ rounds }) => rounds > 0)
}

export async function closePair(pair: TestPair): Promise<void> {
  pair.acceptsClients = false
  pair.writer?.abandon()
  await pair.agentPair.close()
}

export const connectAsRoot = ({ socket }: Server): Promise<Session> =>
  openDatabase({ socket, host: '', port: 0, user: 'root', password: undefined }, 120_000)

/** Begins a transaction of this size, and leaves it open. */
export async function openLargeTransaction(server: Server, megabytes: number): Promise<Session> {
  const session = await connectAsRoot(server)
  await session.query('BEGIN')
  for (let done = 0; done < megabytes; done += 1)
    await session.query("INSERT INTO app.large (text) VALUES (REPEAT('x', 1048576))")
  return session
}

/** Commits 16 MB, and kills the primary when its replica has read a part. Returns false if the replica was quick enough to get all. */
export async function killWhileSending({ primary, replica }: TestPair): Promise<boolean> {
  const megabytes = 16
  const session = await openLargeTransaction(primary.server, megabytes)
  try {
    return await replica.server.root(async watcher => {
      const read = async (): Promise<number> => {
        const [row = {}] = await watcher.query(isMysql() ? 'SHOW REPLICA STATUS' : 'SHOW SLAVE STATUS')
        return Number(row['Read_Source_Log_Pos'] ?? row['Read_Master_Log_Pos'])
      }
      await replica.tend()
      const before = await read()
      const untilMs = Date.now() + 90_000
      const committing = session.query('COMMIT').catch(() => undefined)
      while ((await read()) < before + 1_048_576 && Date.now() < untilMs) await sleep(1)
      await primary.server.kill()
      await committing
      return (await read()) < before + megabytes * 1_048_576
    })
  } finally {
    session.close()
  }
}

/** Watches both servers until it is called. Returns how often both accepted writes. */
export function watchWriters({ agentPair }: TestPair): () => Promise<number> {
  let isOver = false
  const sessions = new Map<Server, Session>()
  async function isWritable(server: Server): Promise<boolean> {
    try {
      if (!sessions.has(server)) sessions.set(server, await connectAsRoot(server))
      const [row] = await sessions.get(server)!.query('SELECT @@read_only AS value')
      return /^(0|OFF)$/.test(String(row?.['value']))
    } catch {
      // The server is dead, or a stop has ended the sessions of its clients.
      sessions.get(server)?.close()
      sessions.delete(server)
      return false
    }
  }
  const watching = (async () => {
    let both = 0
    while (!isOver) {
      // Asking the first again shows that the two answers were true at the same time.
      const [alpha, beta] = [agentPair.alpha.server, agentPair.beta.server]
      if ((await isWritable(alpha)) && (await isWritable(beta)) && (await isWritable(alpha))) both += 1
      await sleep(50)
    }
    for (const session of sessions.values()) session.close()
    return both
  })()
  return () => {
    isOver = true
    return watching
  }
}
