/** The server of the page as a client sees it, with a fake daemon. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { limits } from '../../src/web/server/connections.ts'
import { procFile } from '../hosts/processes.ts'
import { patienceMs, sleep, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { type FakeDaemon, overviewOf, startFakeDaemon, story } from './fakeDaemon.ts'
import { get, memoryOf, openStream, type PageServer, startCommand, startServer, tandem } from './server.ts'

let daemon: FakeDaemon
let server: PageServer
beforeAll(async () => {
  daemon = await startFakeDaemon(0)
  server = await startServer(daemon.runDir, ['--allow-host', 'Alpha.example.com'])
})
afterAll(async () => {
  await server?.close()
  daemon?.close()
})

/** Sends the text, and returns all that comes back until the server closes the connection. */
function exchange(text: string): Promise<string> {
  let answer = ''
  const socket = connect(server.port, '127.0.0.1').on('error', () => undefined)
  socket
    .on('data', chunk => {
      answer += chunk
    })
    .write(text)
  return new Promise(resolve => socket.on('close', () => resolve(answer)))
}

const rightsOf = ({ process }: PageServer): string =>
  procFile(process.pid!, 'status')!
    .match(/^(Uid|Gid|Groups|CapPrm):.*/gm)!
    .join(' ')
    .replace(/\s+/g, ' ')
const noRights = 'Uid: 65534 65534 65534 65534 Gid: 65534 65534 65534 65534 Groups: CapPrm: 0000000000000000'

test('the page is compressed, cached by its tag, and has a strict policy', async () => {
  const { headers, body } = await get(server, '/', { headers: { 'accept-encoding': 'gzip, br' } })
  expect(gunzipSync(body).equals(readFileSync('dist/page.html'))).toBe(true)
  expect(headers['content-security-policy']).toMatch(
    /^default-src 'none'; script-src 'sha256-[^ ]+';.*frame-ancestors 'none'$/,
  )
  expect((await get(server, '/?from=mail')).body.equals(readFileSync('dist/page.html'))).toBe(true)
  expect(await get(server, '/', { headers: { 'if-none-match': headers.etag } })).toMatchObject({ code: 304, text: '' })
  expect(await get(server, '/', { method: 'HEAD' })).toMatchObject({ code: 200, text: '' })
  expect(daemon.asked).toEqual([])
})

test('it has given up root', () => expect(rightsOf(server)).toBe(noRights))

test('status, schema, metrics and model', async () => {
  expect(JSON.parse((await get(server, '/status.json')).text)).toEqual(story('all-well'))
  expect(JSON.parse((await get(server, '/status.schema.json')).text)).toEqual(
    JSON.parse(readFileSync('docs/status.schema.json', 'utf8')),
  )
  expect((await get(server, '/metrics')).text).toMatch(
    /^tandem_up 1$.*^tandem_group_active\{cluster="shop",group="db",node="alpha"\} 1$/ms,
  )
  expect(JSON.parse((await get(server, '/model.json')).text)).toEqual({ cluster: 'shop' })
})

test.each([
  ['POST', '/', {}, 405],
  ['DELETE', '/status.json', {}, 405],
  ['GET', '/../../etc/passwd', {}, 404],
  ['GET', '/constructor', {}, 404],
  ['GET', '/status.json', { host: 'attacker.example.com:8694' }, 421],
  ['GET', '/events', { host: 'localhost.attacker.example.com' }, 421],
  ['GET', '/', { host: '127.0.0.1@attacker.example.com' }, 400],
  ['GET', '/', { host: 'localhost:9000' }, 200],
  ['GET', '/', { host: '[::1]:8694' }, 200],
  ['GET', '/', { host: 'alpha.EXAMPLE.com.' }, 200],
  ['GET', '/events', { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'empty' }, 403],
  ['GET', '/', { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }, 200],
  ['GET', '/', { 'content-length': '9' }, 400],
  ['GET', '/', { cookie: 'x'.repeat(limits.headerBytes) }, 431],
])('%s %s (%#)', async (method, path, headers, code) =>
  expect((await get(server, path, { method, headers })).code).toBe(code),
)

test('a connection gets at most one answer, and nothing of a client reaches the daemon', async () => {
  const order = '{"verb":"order","order":{"verb":"standby"},"wait":false,"timeoutMs":1}\n'
  expect(
    (await exchange('GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(500))).split('HTTP/1.1').length,
  ).toBeLessThan(3)
  expect(await exchange(order)).toContain('400 Bad Request')
  await get(server, `/status.json?${encodeURIComponent(order)}`)
  expect(new Set(daemon.asked.map(one => JSON.stringify(one)))).toEqual(
    new Set(['{"verb":"overview"}', '{"verb":"overview","after":1}', '{"verb":"model"}']),
  )
})

test('many clients cause no more requests than one, and none cause none', async () => {
  const streams = await Promise.all(Array.from({ length: limits.streams + 1 }, () => openStream(server)))
  onTestFinished(() => streams.forEach(({ close }) => void close()))
  expect(streams.filter(({ code }) => code === 503)).toHaveLength(1)
  const before = daemon.asked.length
  for (let round = 0; round < 4; round++)
    await Promise.all(
      ['/status.json', '/metrics', '/model.json'].flatMap(path => Array.from({ length: 25 }, () => get(server, path))),
    )
  await until('more requests', patienceMs, () => daemon.asked.length > before + 20)
  const shortestPauseMs = (verb: string): number => {
    const times = daemon.askedAtMs.filter((_, at) => (daemon.asked[at] as { verb: string }).verb === verb)
    return Math.min(...times.slice(1).map((atMs, at) => atMs - times[at]!))
  }
  // The server pauses for 42 ms after an answer about three groups. A busy machine can only make a pause longer.
  expect(shortestPauseMs('overview')).toBeGreaterThan(25)
  expect(shortestPauseMs('model')).toBeGreaterThan(500)
  for (const stream of streams) stream.close()
  await until('the end of the requests', patienceMs, async () => {
    const count = daemon.asked.length
    await sleep(500)
    return daemon.asked.length === count
  })
})

test('connections that send nothing do not lock out a client', async () => {
  const idle = Array.from({ length: limits.connections + 50 }, () =>
    connect(server.port, '127.0.0.1')
      .on('error', () => undefined)
      .resume(),
  )
  onTestFinished(() => idle.forEach(socket => void socket.destroy()))
  expect((await get(server, '/metrics')).code).toBe(200)
  await until(
    'the end of the oldest',
    limits.requestMs / 2,
    () => idle.filter(({ destroyed }) => destroyed).length >= 50,
  )
  if (isLong) await until('the end of all', 3 * limits.requestMs, () => idle.every(({ destroyed }) => destroyed))
})

test('a stream that is not read leaves the server below 45 MiB, and is closed', needs('long form'), async () => {
  daemon.overview = overviewOf({ ...story('all-well'), headline: 'x'.repeat(300_000) })
  const socket = connect(server.port, '127.0.0.1').on('error', () => undefined)
  socket.write('GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n')
  await sleep(limits.answerMs / 2) // by now the server could have queued 70 MB
  expect(memoryOf(server.process.pid!).own).toBeLessThan(45)
  await sleep(limits.answerMs)
  await once(socket.resume(), 'close')
})

test('a daemon that hangs is reported', needs('long form'), async () => {
  daemon.overview = undefined
  await expect.poll(async () => (await get(server, '/status.json')).text).toContain('has been silent for 4 s')
})

test('"tandem page" gives up root too, says when the daemon does not run, and ends at Ctrl-C', async () => {
  const own = await startCommand(`${daemon.runDir}/other`)
  onTestFinished(own.close)
  expect(rightsOf(own)).toBe(noRights)
  expect(await get(own, '/status.json')).toMatchObject({
    code: 503,
    text: expect.stringContaining('tandemd does not run'),
  })
  expect(await get(own, '/metrics')).toMatchObject({ code: 200, text: expect.stringMatching(/\ntandem_up 0\n$/) })
  const second = spawnSync(tandem, ['--run-dir', daemon.runDir, 'page', '--listen', `${own.port}`], {
    encoding: 'utf8',
  })
  expect(second).toMatchObject({
    status: 1,
    stderr: expect.stringContaining(`port ${own.port} of 127.0.0.1 is in use`),
  })
  own.process.kill('SIGINT')
  expect(await once(own.process, 'exit')).toEqual([0, null])
})
