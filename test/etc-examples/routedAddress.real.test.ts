/** The script of etc-examples/routed-address with the real curl, and an API on loopback. test/integration has it in a cluster. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, type TestContext, test } from 'vitest'
import { earlyContext, scriptFault } from '../../src/agents/resolve.ts'
import { judgeByText } from '../../src/agents/scripts/scripts.ts'
import type { NodeId, Resource } from '../../src/common/types.ts'
import { filesHere } from '../../src/system/program.ts'
import { settingsOf } from '../config/reading.ts'
import { needs } from '../needs.ts'

const example = 'etc-examples/routed-address/routed-address'
const v4 = '203.0.113.10'

interface Request {
  readonly method: string
  readonly address: string
  readonly atMs: number
}
type Refusal = readonly [code: number, headers?: Record<string, string>]

/** The resource as Tandem reads it from haresources. */
const resourceOf = (argument: string): Resource =>
  settingsOf({ haResources: `alpha routed-address${argument && '::'}${argument}\n` }).groups[0]!.resources[0]!

async function provider({ onTestFinished }: TestContext) {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-routed-'))
  const run = join(dir, 'run')
  const script = join(dir, 'resource.d/routed-address')
  for (const folder of ['run', 'resource.d']) mkdirSync(join(dir, folder))
  copyFileSync(example, script)
  chmodSync(script, 0o755)
  const routed = new Set<string>()
  const requests: Request[] = []
  const api = { refuses: (_: Request): Refusal | undefined => undefined }
  const server = createServer(({ method = '', url = '', headers }, response) => {
    const request = { method, address: url.replace('/addresses/', ''), atMs: performance.now() }
    requests.push(request)
    const refusal = headers.authorization === 'Bearer right' ? api.refuses(request) : ([401] as const)
    if (refusal) return response.writeHead(refusal[0], refusal[1]).end()
    if (method === 'PUT') routed.add(request.address)
    return response.end(JSON.stringify({ server: routed.has(request.address) ? 'alpha' : 'beta' }))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => {
    server.close()
    rmSync(dir, { recursive: true })
  })
  const { port } = server.address() as AddressInfo
  const settle = (token: string, more = 'patience=40'): void =>
    writeFileSync(join(dir, 'routed-address.conf'), `api=http://127.0.0.1:${port}\ntoken=${token}\n${more}\n`)
  settle('right')
  const env = { PATH: '/usr/bin:/bin', HA_DIR: dir, HA_RSCTMP: run, HA_CURHOST: 'alpha' }
  const call = (action: string, argument = v4): Promise<{ code: number; output: string }> =>
    new Promise(resolve =>
      execFile(script, [...resourceOf(argument).args, action], { env }, (error, out, err) =>
        resolve({ code: Number(error?.code ?? 0), output: out + err }),
      ),
    )
  const status = async (argument = v4): Promise<string> => {
    const { code, output } = await call('status', argument)
    return judgeByText({ output, end: { by: 'exit', code } } as never).status
  }
  const faultOf = (argument: string) =>
    scriptFault(resourceOf(argument), earlyContext(resourceOf(argument), 'alpha' as NodeId, dir), filesHere)
  return { dir, run, script, api, requests, settle, call, status, faultOf }
}

const lastLine = ({ output }: { output: string }): string => output.trim().split('\n').at(-1)!
const options = { ...needs('curl', 'jq'), timeout: 90_000 }

describe('the argument', options, () => {
  test.for([
    [v4, v4],
    [`${v4}/32`, v4],
    ['203.0.113.8/29', '203.0.113.8'],
    ['2001:db8::10', '2001:db8::10'],
    ['2001:DB8::A/128', '2001:db8::a'],
    ['2001:db8:0:0:0:0:0:10', '2001:db8:0:0:0:0:0:10'],
    ['2001:db8:0:1::/64', '2001:db8:0:1::'],
    ['[2001:db8:0:1::]', '2001:db8:0:1::'],
    ['[2001:db8::10]', '2001:db8::10'],
    ['[2001:db8::10]/64', '2001:db8::10'],
    ['[2001:db8::/64]', '2001:db8::'],
  ] as const)('%s is routed as %s', async ([typed, address], context) => {
    const { call, status, requests, faultOf } = await provider(context)
    expect(faultOf(typed)).toBeUndefined()
    expect(await call('start', typed)).toEqual({ code: 0, output: '' })
    expect(requests).toContainEqual(expect.objectContaining({ method: 'PUT', address }))
    expect([await status(typed), (await call('stop', typed)).code, await status(typed)]).toEqual([
      'running',
      0,
      'stopped',
    ])
  })

  test.for([
    '',
    'running-OK',
    '../../etc/passwd',
    '203.0.113',
    '203.0.113.256',
    '203.0.113.010',
    `[${v4}]`,
    `${v4}/33`,
    `${v4}/`,
    `${v4}/32/eth0`,
    `${v4}/255.255.255.255`,
    `${v4}::eth0`,
    `${v4}::203.0.113.11`,
    '2001:db8',
    '2001:db8:0:1::',
    '2001:db8::1::2',
    '1:2:3:4::5:6:7:8',
    '2001:db8::10/129',
    '[2001:db8::10/64]/64',
    '2001:db8::10]',
    'fe80::1%eth0',
  ])('"%s" is refused by the check and before any request, and blocks nothing', async (typed, context) => {
    const { call, status, requests, faultOf, run } = await provider(context)
    expect(faultOf(typed)).toMatchObject({
      isFatal: true,
      fix: expect.stringContaining('routed-address::[2001:db8::]/64'),
    })
    expect(await call('start', typed)).toEqual({ code: 2, output: expect.stringContaining('is no address') })
    expect([await call('stop', typed), await status(typed)]).toEqual([{ code: 0, output: '' }, 'stopped'])
    expect([requests, readdirSync(run)]).toEqual([[], []])
  })

  test('the check leaves the arguments of an earlier copy alone, which may have been adapted', async context => {
    const { script, faultOf } = await provider(context)
    writeFileSync(script, readFileSync(example, 'utf8').replace(/^# tandem-argument.*\n/m, ''))
    expect(faultOf(`${v4}::4711`)).toBeUndefined()
  })

  test('what an earlier copy has started still runs, and stops also without settings', async context => {
    const { dir, run, call, status } = await provider(context)
    writeFileSync(join(run, `routed-address.${v4}`), '')
    rmSync(join(dir, 'routed-address.conf'))
    expect([await status(), (await call('stop')).code, await status()]).toEqual(['running', 0, 'stopped'])
  })
})

describe('a refused login', options, () => {
  test('is sent once, by all starts, checks and addresses together, until the settings change', async context => {
    const { call, status, requests, settle, run } = await provider(context)
    settle('wrong-SECRET', 'patience=7')
    const starts = await Promise.all(
      [v4, '203.0.113.11', '203.0.113.12', '2001:db8::10'].map(one => call('start', one)),
    )
    for (const result of [...starts, await call('start'), await call('where')]) {
      expect(result.code).toBe(1)
      expect(lastLine(result)).toMatch(/refused the login \(401\).*routed-address.conf/)
    }
    expect([requests.length, await status()]).toEqual([1, 'stopped'])
    expect(
      readdirSync(run)
        .map(name => readFileSync(join(run, name), 'utf8'))
        .join(),
    ).not.toContain('SECRET')
    settle('right')
    expect((await call('start')).code).toBe(0)
  })

  test.for([401, 403])('%i does not end a running resource, and its checks ask no more', async (code, context) => {
    const { api, call, status, requests } = await provider(context)
    await call('start')
    requests.length = 0
    api.refuses = () => [code]
    expect([await status(), await status(), await status(), requests.length]).toEqual([
      'running',
      'running',
      'running',
      1,
    ])
  })

  test('403 for the change of one address ends its start, and leaves the other addresses alone', async context => {
    const { api, call, requests, settle } = await provider(context)
    settle('right', 'patience=7')
    api.refuses = ({ method, address }) => (method === 'PUT' && address === v4 ? [403] : undefined)
    expect([lastLine(await call('start')), lastLine(await call('start'))]).toEqual(
      Array(2).fill(expect.stringContaining('(403)')),
    )
    expect(requests.map(({ method }) => method)).toEqual(['GET', 'PUT'])
    expect((await call('start', '203.0.113.11')).code).toBe(0)
  })

  test('is tried again after login_pause, because the provider may have changed its mind', async context => {
    const { api, call, settle, requests } = await provider(context)
    settle('right', 'login_pause=2')
    api.refuses = () => (requests.length === 1 ? [401] : undefined)
    await expect.poll(async () => (await call('start')).code, { timeout: 60_000, interval: 300 }).toBe(0)
    expect(requests[1]!.atMs - requests[0]!.atMs).toBeGreaterThan(2_000)
  })
})

describe('too many requests', { ...options, concurrent: true }, () => {
  const pauses = (requests: readonly Request[]): number[] =>
    requests.slice(1).map(({ atMs }, at) => atMs - requests[at]!.atMs)

  test('the pauses double', async context => {
    const { api, call, requests } = await provider(context)
    api.refuses = () => (requests.length <= 2 ? [429] : undefined)
    expect((await call('start')).code).toBe(0)
    expect(pauses(requests)[0]).toBeGreaterThan(4_000)
    expect(pauses(requests)[1]).toBeGreaterThan(8_000)
  })

  test('Retry-After lengthens them', async context => {
    const { api, call, requests } = await provider(context)
    api.refuses = () => (requests.length === 1 ? [429, { 'retry-after': '07' }] : undefined)
    expect((await call('start')).code).toBe(0)
    expect(pauses(requests)[0]).toBeGreaterThan(7_000)
  })

  test.for([
    ['seconds', () => '900'],
    ['a date', () => new Date(Date.now() + 900_000).toUTCString()],
  ] as const)('a pause in %s that outlasts the patience ends this start and the next', async ([, after], context) => {
    const { api, call, requests, settle } = await provider(context)
    settle('right', 'patience=7')
    api.refuses = () => [429, { 'Retry-After': after() }]
    for (const _ of [1, 2]) expect(lastLine(await call('start'))).toMatch(/too many requests \(429\).* [89]\d\d s/)
    expect(requests).toHaveLength(1)
  })
})
