/** What an HTTP check accepts, beside curl: from a server that sends any bytes, and from nginx. */
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { runCheck } from '../../../src/agents/check/check.ts'
import { askWeb } from '../../../src/agents/check/network.ts'
import { operationsWith } from '../../../src/config/operations.ts'
import { needs } from '../../needs.ts'

const ends: (() => unknown)[] = []
afterAll(() => {
  for (const end of ends.splice(0).reverse()) end()
})

const host = { use: (tool: () => unknown) => tool() } as never
async function ask(check: string, more = {}): Promise<string | undefined> {
  const values = new Map(Object.entries({ check, check_timeout: 20_000, ...more }))
  return (await runCheck(operationsWith(values, []).check!, 'web', host))?.replace(/^\S+ /, '')
}

async function serve(answer: (socket: Socket, request: string) => void): Promise<string> {
  const server = createServer(socket => socket.on('error', () => {}).once('data', data => answer(socket, String(data))))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  ends.push(() => server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
}

const curlPasses = (url: string): Promise<boolean> =>
  new Promise(resolve => execFile('curl', ['-qfs', '--noproxy', '*', url], error => resolve(error === null)))

describe('the status line decides', () => {
  test.each([
    ['a folded header', 'HTTP/1.1 200 OK\r\nA: one\r\n two\r\n\r\nup'],
    ['a header with a bare LF', 'HTTP/1.1 200 OK\r\nA: one\n  two\r\nContent-Length: 2\r\n\r\nup'],
    ['only LF', 'HTTP/1.1 200 OK\nContent-Length: 2\n\nup'],
    ['HTTP/1.0 without a reason', 'HTTP/1.0 200\r\n\r\nup'],
    ['a blank in the name of a header', 'HTTP/1.1 200 OK\r\nA B : c\x01\r\n\r\nup'],
    ['a long header', `HTTP/1.1 200 OK\r\nA: ${'a'.repeat(40_000)}\r\n\r\nup`],
    ['its length twice', 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\nup'],
    ['more than its length', 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nup\r\n'],
    [
      'a length and chunks',
      'HTTP/1.1 200 OK\r\nContent-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n1;a=b\r\nu\r\n1\r\np\r\n0\r\n\r\n',
    ],
    ['early hints', 'HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\n\r\nup'],
  ])('%s', needs('curl'), async (_, bytes) => {
    const url = await serve(socket => socket.end(bytes))
    expect([await curlPasses(url), await ask(url), await ask(url, { check_text: 'up' })]).toEqual([
      true,
      undefined,
      undefined,
    ])
    const page = await askWeb({ url: new URL(url), timeoutMs: 20_000, certificate: true })
    expect(page).toEqual({ status: 200, text: 'up' })
    expect(await ask(await serve(socket => socket.end(bytes.replace(' 200', ' 503'))))).toBe('answers 503')
  })

  test.each(['HTTP/1.1 200 OK', 'HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf'])('%j, and the end', async bytes =>
    expect(await ask(await serve(socket => socket.end(bytes)))).toBeUndefined(),
  )

  test('of a page that never ends, and the connection is closed', async () => {
    const closed: Promise<unknown>[] = []
    const url = await serve(socket => {
      closed.push(once(socket, 'close'))
      socket.write('HTTP/1.1 200 OK\r\n\r\nup')
    })
    expect([await ask(url), await ask(url, { check_text: 'up' })]).toEqual([undefined, undefined])
    await Promise.all(closed)
  })

  test.each([
    ['SSH-2.0-OpenSSH\r\n', 'the answer is not HTTP'],
    ['HTTP/1.1 2000 OK\r\n\r\n', 'the answer is not HTTP'],
    ['HTTP/1.1 20', 'the connection was closed before the answer was complete'],
    ['HTTP/1.1 100 Continue\r\n\r\n', 'the connection was closed before the answer was complete'],
    ['', 'the connection was closed before the answer was complete'],
  ])('%j fails', async (bytes, why) => expect(await ask(await serve(socket => socket.end(bytes)))).toBe(why))
})

test('a login is sent as it was meant', async () => {
  const requests: string[] = []
  const url = await serve((socket, request) => socket.end('HTTP/1.0 200 OK\r\n\r\n', () => requests.push(request)))
  await ask(`${url.replace('//', '//me%40home:a%2F%C3%A4@b:c@')}up?a=1#b`)
  await expect.poll(() => requests[0]).toMatch(/^GET \/up\?a=1 HTTP\/1.1\r\n/)
  expect(requests[0]).toContain(`Basic ${Buffer.from('me@home:a/ä@b:c').toString('base64')}\r\n`)
})

describe('with nginx', needs('nginx', 'openssl'), () => {
  let [plain, secure] = ['', '']
  const dir = mkdtempSync(join(tmpdir(), 'tandem-nginx-'))
  ends.push(() => rmSync(dir, { recursive: true, force: true }))

  beforeAll(async () => {
    const servers = [createServer(), createServer()]
    await Promise.all(servers.map(server => once(server.listen(0, '127.0.0.1'), 'listening')))
    const [port, tlsPort] = servers.map(server => (server.address() as AddressInfo).port)
    await Promise.all(servers.map(server => once(server.close(), 'close')))
    ;[plain, secure] = [`http://127.0.0.1:${port}`, `https://127.0.0.1:${tlsPort}`]
    const request =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop.example -keyout key -out cert'
    execFileSync('openssl', request.split(' '), { cwd: dir, stdio: 'ignore' })
    const listen = `listen 127.0.0.1:${port}; listen 127.0.0.1:${tlsPort} ssl;`
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(kind => `${kind}_temp_path ${kind};`)
    writeFileSync(
      join(dir, 'conf'),
      `daemon off; master_process off; pid pid; events {}
      http { access_log off; ${temporary.join(' ')} ssl_certificate cert; ssl_certificate_key key;
        server { ${listen} ssl_reject_handshake on; return 404; }
        server { ${listen} server_name shop.example;
          location / { add_header Policy "one\n  two"; return 200 "Grüße from $ssl_server_name"; }
          location /private { return 401; }
          location /login { return 302 /; } } }`,
    )
    chmodSync(dir, 0o755)
    const nginx = spawn('nginx', ['-p', dir, '-c', 'conf', '-e', 'log'], { stdio: 'ignore' })
    ends.push(() => nginx.kill('SIGKILL'))
    await vi.waitFor(async () => expect(await ask(plain)).toBe('answers 404'), 20_000)
  })

  const shop = { check_host: 'shop.example' }

  test('the host name chooses the site', async () => expect(await ask(plain, shop)).toBeUndefined())

  test('the host name is sent in the TLS handshake, and the certificate must fit it', async () => {
    const any = { check_certificate: false }
    expect(await ask(secure, any)).toMatch(/^the server has no site for this host/)
    expect(await ask(secure, { ...shop, ...any, check_text: 'Grüße from shop.example' })).toBeUndefined()
    expect(await ask(secure, shop)).toMatch(/^its certificate is self-signed/)
    const network = new URL('../../../src/agents/check/network.ts', import.meta.url).pathname
    const { buildSync } = await import('esbuild')
    buildSync({ entryPoints: [network], bundle: true, platform: 'node', outfile: join(dir, 'network.cjs') })
    const code = `require('./network.cjs').askWeb({ url: new URL('${secure}'), name: 'shop.example', timeoutMs: 20000, certificate: true })
      .then(answer => console.log(JSON.stringify(answer)))`
    const env = { NODE_EXTRA_CA_CERTS: join(dir, 'cert') }
    expect(String(execFileSync(process.execPath, ['-e', code], { cwd: dir, env }))).toContain('"status":200')
  })

  test.each([
    ['/private', {}, 'answers 401'],
    ['/private', { check_status: '200, 401' }, undefined],
    ['/login', {}, undefined],
    ['/login', { check_status: '2xx' }, 'answers 302, not 2xx'],
    ['/', { check_text: 'Basket' }, 'the page does not contain "Basket"'],
  ])('%s with %j', async (path, keys, why) => expect(await ask(plain + path, { ...shop, ...keys })).toBe(why))
})
