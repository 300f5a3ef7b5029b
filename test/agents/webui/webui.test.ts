import { createServer, type RequestListener, type Server } from 'node:http'
import { createServer as createTcp } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import type { BindContext, Bound } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import { type AskWeb, askWeb, type WebAnswer } from '../../../src/agents/check/network.ts'
import { checkPort, webui } from '../../../src/agents/webui/webui.ts'
import { isStatusList } from '../../../src/config/check.ts'
import { usualOperations } from '../../../src/config/operations.ts'
import type { RunRequest } from '../../../src/system/runner.ts'

const closing: (() => void)[] = []
afterEach(() => {
  for (const close of closing.splice(0)) close()
})

async function listening(server: { listen: Server['listen']; address: Server['address']; close(): unknown }) {
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  closing.push(() => void server.close())
  return (server.address() as { port: number }).port
}
const serving = (listener: RequestListener) => listening(createServer(listener))
const ask = (port: number, timeoutMs = 20_000, scheme = 'http', certificate = true) =>
  askWeb({ url: new URL(`${scheme}://127.0.0.1:${port}/nagios/`), timeoutMs, certificate })

describe('a request', () => {
  test('returns status and page', async () => {
    const port = await serving((request, response) => response.end(`the page of ${request.url}`))
    expect(await ask(port)).toEqual({ status: 200, text: 'the page of /nagios/' })
  })

  test('does not follow a redirection', async () => {
    const port = await serving((_, response) => response.writeHead(302, { location: 'http://192.0.2.1/' }).end())
    expect(await ask(port)).toEqual({ status: 302, text: '' })
  })

  test('no program listens', async () => {
    const server = createTcp()
    const port = await listening(server as unknown as Server)
    await new Promise(resolve => server.close(resolve))
    closing.length = 0
    expect(await ask(port)).toEqual({ failure: 'no program listens there' })
  })

  test('ends at its limit if the server accepts and never answers', async () => {
    const server = createTcp(socket => closing.push(() => socket.destroy()))
    const port = await listening(server as unknown as Server)
    expect(await ask(port, 300)).toEqual({ failure: 'no answer within 300 ms' })
  })

  test('ends at its limit if the answer never ends', async () => {
    const port = await serving((_, response) => {
      const timer = setInterval(() => response.write('x'), 20)
      closing.push(() => clearInterval(timer))
      response.on('close', () => clearInterval(timer))
    })
    expect(await ask(port, 300)).toEqual({ failure: 'no answer within 300 ms' })
  })

  test('an incomplete answer is a failure', async () => {
    const port = await serving((_, response) => {
      response.writeHead(200, { 'content-length': '1000' }).write('half')
      setTimeout(() => response.destroy(), 20)
    })
    expect(await ask(port)).toEqual({ failure: expect.stringMatching(/closed|aborted/) })
  })

  test('reads only the beginning of a long page', async () => {
    const port = await serving((_, response) => {
      const page = (): void => {
        if (!response.destroyed) response.write('x'.repeat(100_000), () => setImmediate(page))
      }
      page()
    })
    const answer = await ask(port)
    expect('text' in answer && answer.text.length).toBeGreaterThanOrEqual(512 * 1024)
  })
})

const context = (own: Record<string, string | number | boolean> = {}): BindContext => ({
  resource: 'webui::apache2',
  group: 'web' as BindContext['group'],
  node: 'alpha' as BindContext['node'],
  configDir: '/etc/ha.d',
  directives: new Map(),
  operations: { ...usualOperations, own: new Map(Object.entries(own)) },
})
/** @param active the ActiveState of its unit */
const host = (active: string, ask: AskWeb): Host =>
  ({
    clock: { nowMs: () => 0, after: () => () => {} },
    use: () => ask,
    run: async () => ({
      ok: true,
      end: { by: 'exit', code: 0 },
      output: `LoadState=loaded\nActiveState=${active}\nSubState=x\nResult=success\n`,
    }),
  }) as unknown as Host

describe('an answer', () => {
  const url = 'http://127.0.0.1/'
  const expecting = (status?: string, text?: string) => ({ ...(status && { status }), ...(text && { text }) })
  const judgeAnswer = (answer: WebAnswer, own: Record<string, string>) =>
    (webui.bind(['apache2', url], context(own)) as Bound).monitor(host('active', async () => answer))

  test.each([
    [200, undefined, undefined],
    [401, undefined, undefined],
    [302, '2xx,302', undefined],
    [204, '2XX', undefined],
    [200, '200', 'Nagios'],
  ])('%d with status %s and text %s is good', async (status, wanted, text) =>
    expect(await judgeAnswer({ status, text: 'Nagios Core' }, expecting(wanted, text))).toEqual({ status: 'running' }),
  )

  test.each([
    [{ status: 503, text: '' }, expecting(), `${url}: answers 503`],
    [{ status: 401, text: '' }, expecting('200'), `${url}: answers 401, not 200`],
    [{ status: 404, text: '' }, expecting('200'), `${url}: answers 404, not 200`],
    [{ status: 200, text: 'It works!' }, expecting(undefined, 'Nagios'), `${url}: the page does not contain "Nagios"`],
    [{ failure: 'no program listens there' }, expecting(), `${url}: no program listens there`],
  ])('%j is wrong', async (answer, expected, why) =>
    expect(await judgeAnswer(answer, expected)).toEqual({ status: 'unknown', why }),
  )

  test.each(['200', '2xx', '200, 3XX'])('"%s" is a list of statuses', text => expect(isStatusList(text)).toBe(true))
  test.each(['', 'ok', '20', '2000', '200;301', '6xx', '.*'])('"%s" is none', text =>
    expect(isStatusList(text)).toBe(false),
  )
})

describe('the resource', () => {
  test('runs when its unit runs and its page answers', async () => {
    const asked: unknown[] = []
    const answers: AskWeb = async question => {
      asked.push({ ...question, url: question.url.href })
      return { status: 200, text: 'Nagios' }
    }
    const bound = webui.bind(
      ['apache2', 'https://[2001:db8', '1]/nagios/'],
      context({ within: 3_000, certificate: false }),
    )
    expect(isProblem(bound)).toBe(false)
    expect(await (bound as Bound).monitor(host('active', answers))).toEqual({ status: 'running' })
    expect(asked).toEqual([{ url: 'https://[2001:db8::1]/nagios/', timeoutMs: 3_000, certificate: false }])
  })

  test('sends no request while the unit is stopped', async () => {
    const refusing: AskWeb = () => Promise.reject(new Error('asked'))
    const bound = webui.bind(['apache2', 'http://127.0.0.1/'], context()) as Bound
    expect(await bound.monitor(host('inactive', refusing))).toMatchObject({ status: 'stopped' })
  })

  test.each([
    [[], {}, 'webui::apache2 needs a unit and a URL; write webui::UNIT::URL'],
    [['apache2'], {}, 'webui::apache2 needs a unit and a URL; write webui::UNIT::URL'],
    [
      ['apache2', 'nagios'],
      {},
      'webui::apache2: "nagios" is not a URL; write a complete one, such as http://127.0.0.1/nagios/',
    ],
    [
      ['apache2', 'ftp://127.0.0.1/'],
      {},
      'webui::apache2: "ftp://127.0.0.1/" is not a URL; write a complete one, such as http://127.0.0.1/nagios/',
    ],
    [['-x', 'http://127.0.0.1/'], {}, '"-x" is not a systemd unit'],
    [
      ['apache2', 'http://127.0.0.1/'],
      { status: 'fine' },
      'agents.ini, [webui::apache2], status: "fine" is not a status; write 200, 2xx or 200,301',
    ],
  ])('%j %j is a problem', (args, own, problem) => expect(webui.bind(args, context(own))).toEqual({ problem }))
})

describe('the port', () => {
  test.each([
    ['http://a/', 'sport = :80'],
    ['https://a/', 'sport = :443'],
    ['https://a:8443/', 'sport = :8443'],
  ])('checks the port of %s', async (url, wanted) => {
    const calls: string[] = []
    const withoutSs = {
      async run({ args = [] }: RunRequest) {
        calls.push(...args)
        return { ok: false, output: 'ss: not found' }
      },
    } as unknown as Host
    expect(await checkPort(withoutSs, 'web', new URL(url))).toEqual([])
    expect(calls).toContain(wanted)
  })
})
