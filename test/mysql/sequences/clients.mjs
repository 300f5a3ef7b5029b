/**
 * Clients that write numbered rows: one through the service address, and three at the own address of each server, so that commits
 * form groups. They hear an answer however late it comes. Each line of the output is JSON, and says what a client was told.
 * With a query timeout other than 0, the client of the service address ends a late statement with KILL QUERY, as drivers do.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { createConnection } from 'mysql2/promise'

const [queryTimeoutMs, service, ...own] = process.argv.slice(2)
process.stdin.on('end', () => process.exit(0)).resume()
const say = fact => console.log(JSON.stringify(fact))

let next = 0
/** For each server ID, the rows that the other server has confirmed, and that nobody has looked for here yet. */
const awaited = { 1: new Set(), 2: new Set() }

async function connect(host) {
  const connection = await createConnection({
    host,
    user: 'app',
    password: 'app-secret',
    connectTimeout: 1_000,
    allowPublicKeyRetrieval: true,
  })
  connection.on('error', () => undefined)
  const [[{ server }]] = await connection.query('SELECT @@server_id AS server')
  return { connection, server }
}

/** A server that confirms a row must have all rows that were confirmed before that row was sent. */
async function write({ connection, server }, host) {
  const [id, sentMs, earlier] = [++next, Date.now(), [...awaited[server]]]
  let wasKilled = false
  async function kill() {
    const second = await connect(own[server - 1])
    wasKilled = true
    await second.connection.query(`KILL QUERY ${connection.threadId}`).finally(() => second.connection.destroy())
  }
  const hasTimeout = host === service && queryTimeoutMs > 0
  const timer = hasTimeout ? setTimeout(() => kill().catch(() => undefined), queryTimeoutMs) : undefined
  await connection.query("INSERT INTO app.t VALUES (?, 'x')", [id]).finally(() => clearTimeout(timer))
  say({ id, server, sentMs, atMs: Date.now(), isDirect: host !== service, wasKilled })
  awaited[3 - server].add(id)
  if (earlier.length === 0) return
  const [rows] = await connection.query('SELECT id FROM app.t WHERE id IN (?)', [earlier])
  const found = new Set(rows.map(row => row.id))
  const lacks = earlier.filter(one => awaited[server].delete(one) && !found.has(one))
  if (lacks.length > 0) say({ server, lacks })
}

const readOnly = 1290

/** Leaves a connection that hangs, but goes on listening to it. */
async function lane(host, patienceMs) {
  let link
  for (; ; await sleep(100)) {
    const attempt = (async () => {
      const used = link ?? (await connect(host))
      try {
        await write(used, host)
      } catch (error) {
        if (error.errno === readOnly) return used
        used.connection.destroy()
        return undefined
      }
      return used
    })().catch(() => undefined) // a client that gets an error has no confirmation, and connects again
    const result = await Promise.race([attempt, sleep(patienceMs, 'late')])
    if (result === 'late') void attempt.then(left => left?.connection.destroy())
    link = result === 'late' ? undefined : result
  }
}

void lane(service, 2_000)
for (const host of own) for (let count = 0; count < 3; count++) void lane(host, 6_000)
