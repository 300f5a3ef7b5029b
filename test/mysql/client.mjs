/** An application: writes numbered rows through the service address, and prints each number that the server has confirmed. */
import { setTimeout as sleep } from 'node:timers/promises'
import { createConnection } from 'mysql2/promise'

const [host, first] = process.argv.slice(2)
process.stdin.on('end', () => process.exit(0)).resume()
let connection
for (let id = Number(first); ; id++) {
  try {
    if (connection === undefined) {
      connection = await createConnection({
        host,
        user: 'app',
        password: 'app-secret',
        connectTimeout: 300,
        allowPublicKeyRetrieval: true,
      })
      connection.on('error', () => undefined)
    }
    await connection.query({ sql: "INSERT INTO app.t VALUES (?, REPEAT('x', 50))", timeout: 3_000 }, [id])
    console.log(id, Date.now())
  } catch {
    connection?.destroy()
    connection = undefined
  }
  await sleep(20)
}
