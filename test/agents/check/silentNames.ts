/** Runs in namespaces of its own, where the name server is on loopback. Prints what the checks have found; see names.real.test.ts. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { runCheck } from '../../../src/agents/check/check.ts'
import { openDatabase } from '../../../src/agents/mysql/sql/session.ts'
import { operationsWith } from '../../../src/config/operations.ts'
import { childrenOf } from '../../hosts/processes.ts'

/** The last byte of the address of each name that is answered; 0: there is no such name. All other queries are dropped. */
const zone = new Map([
  ['app', 1],
  ['moving', 2],
  ['gone', 0],
])
const queries: string[] = []

const nameServer = createSocket('udp4').on('message', (query, { address, port }) => {
  const name = query.toString('latin1', 13, 13 + query[12]!)
  const end = query.indexOf(0, 12) + 5
  const isForIpv4 = query[end - 3] === 1
  if (isForIpv4) queries.push(name)
  const last = zone.get(name)
  if (last === undefined) return
  const record = isForIpv4 && last > 0 ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, last] : []
  const head = [query[0]!, query[1]!, 0x85, last > 0 ? 0x80 : 0x83, 0, 1, 0, record.length > 0 ? 1 : 0, 0, 0, 0, 0]
  nameServer.send(Buffer.from([...head, ...query.subarray(12, end), ...record]), port, address)
})

const host = { use: (tool: () => unknown) => tool() } as never
async function ask(check: string, timeoutMs = 5_000): Promise<string> {
  const values = new Map(Object.entries({ check, check_timeout: timeoutMs }))
  return (await runCheck(operationsWith(values, []).check!, 'web', host)) ?? 'passes'
}

async function until(isDone: () => Promise<boolean> | boolean): Promise<void> {
  while (!(await isDone())) await sleep(100)
}

async function main(): Promise<void> {
  await once(nameServer.bind(53, '127.0.0.1'), 'listening')
  await once(createServer((_, response) => response.end()).listen(80, '127.0.0.1'), 'listening')
  const before = [await ask('http://app.example/', 20_000), await ask('tcp://moving.example:80', 20_000)]
  const gone = await ask('http://gone.example/', 20_000)
  zone.delete('app')
  zone.set('moving', 1)
  const names = Array.from({ length: 12 }, (_, nth) => `silent${nth}`)
  let silent: string[] = []
  for (let round = 0; round < 3; round++) {
    const database = openDatabase({ host: 'database.example', port: 3306, user: 'me' }, 100).catch(() => {})
    silent = await Promise.all(names.map(name => ask(`tcp://${name}.example:80`, 300)))
    await database
  }
  const others = await Promise.all(['localhost', 'a.localhost', 'Listed.example'].map(name => ask(`http://${name}/`)))
  await readFile('/etc/hosts')
  await until(async () => others.some(one => one !== 'passes') || (await ask('tcp://moving.example:80')) === 'passes')
  await until(async () => (await ask('http://app.example/')) !== 'passes' || queries.lastIndexOf('app') > 2)
  const after = [await ask('http://app.example/'), await ask('http://app.example:81/')]
  const children = childrenOf(process.pid).length
  console.log(JSON.stringify({ before, gone, silent: silent[0], others, after, queries, children }))
  process.exit(0)
}

void main()
