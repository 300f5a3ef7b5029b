/** Checks against real servers on loopback and real programs. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { runCheck } from '../../../src/agents/check/check.ts'
import { inTime } from '../../../src/agents/check/inTime.ts'
import { operationsWith } from '../../../src/config/operations.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { runner } from '../../../src/system/runner.ts'
import { isAlive } from '../../hosts/processes.ts'
import { needs, ofHost } from '../../needs.ts'

const ends: (() => unknown)[] = []
afterEach(() => {
  for (const end of ends.splice(0)) end()
})

const settings = (check: string, more = {}) =>
  operationsWith(new Map(Object.entries({ check, check_timeout: 20_000, ...more })), [])

function folder() {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-check-'))
  ends.push(() => rmSync(dir, { recursive: true, force: true }))
  return dir
}

/** Only a command gets a host that can start programs. */
function ask(check: string, more = {}, cancel?: AbortSignal) {
  const run = check.startsWith('command') ? runner(folder(), monotonicClock) : undefined
  const host = { run, use: (tool: () => unknown) => tool() } as never
  return runCheck(settings(check, more).check!, 'web', host, cancel)
}

/** A server that answers `/404` with that status. */
async function serve(address = '127.0.0.1') {
  const server = createServer((request, response) => response.writeHead(Number(request.url!.slice(1, 4))).end())
  await once(server.listen(0, address), 'listening')
  ends.push(() => server.close())
  return { server, port: (server.address() as { port: number }).port }
}

/** A web server in a process of its own. */
async function serveApart() {
  const script = `const s = http.createServer((_, r) => r.end()).listen(0, '127.0.0.1', () => console.log(s.address().port + ''))`
  const child = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] })
  ends.push(() => child.kill('SIGKILL'))
  return { child, port: Number(String(await once(child.stdout, 'data'))) }
}

const stall = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

describe('over the network', () => {
  test('HTTP passes from 200 to 399, and the reason has no password or query', async () => {
    const { port } = await serve()
    for (const status of [200, 204, 302]) expect(await ask(`http://127.0.0.1:${port}/${status}`)).toBeUndefined()
    for (const status of [404, 503])
      expect(await ask(`http://u:secret@127.0.0.1:${port}/${status}?key=1`)).toBe(
        `http://127.0.0.1:${port}/${status}: answers ${status}`,
      )
  })

  test('TCP passes while a program listens, and leaves no connection', async () => {
    const { server, port } = await serve()
    expect(await ask(`tcp://localhost:${port}`)).toBeUndefined()
    await new Promise(closed => server.close(closed))
    expect(await ask(`tcp://localhost:${port}`)).toBe(`tcp://localhost:${port}: no program listens there`)
  })

  const hasIpv6 = networkInterfaces()['lo']?.some(({ address }) => address === '::1')
  test('IPv6', needs(ofHost(hasIpv6, 'IPv6 on loopback')), async () => {
    const { port } = await serve('::1')
    expect([await ask(`tcp://[::1]:${port}`), await ask(`http://[::1]:${port}/200`)]).toEqual([undefined, undefined])
  })

  test('a frozen server passes TCP, and fails HTTP', async () => {
    const { child, port } = await serveApart()
    child.kill('SIGSTOP')
    expect(await ask(`tcp://127.0.0.1:${port}`)).toBeUndefined()
    expect(await ask(`http://127.0.0.1:${port}/`, { check_timeout: 200 })).toMatch(/: no answer within 200 ms$/)
  })

  test('a stall of this process for longer than the limit is no failure', async () => {
    const { port } = await serveApart()
    await ask(`http://127.0.0.1:${port}/`)
    const answer = ask(`http://127.0.0.1:${port}/`, { check_timeout: 2_000 })
    await new Promise(resolve => setImmediate(resolve))
    stall(2_500)
    expect(await answer).toBeUndefined()
  })

  test('a server that gave up during such a stall is asked again', async () => {
    const answers = [{ failure: 'closed' }, {}]
    const attempt = async () => {
      if (answers.length === 2) stall(700)
      return answers.shift()!
    }
    expect(await inTime(attempt, 50, 'late')).toEqual({})
  })

  test.each([
    ['closes the connection', (response: ServerResponse) => response.destroy()],
    ['answers 408', (response: ServerResponse) => response.writeHead(408).end()],
  ])('so is one that %s during a stall that is shorter than the limit', async (_, giveUp) => {
    let requests = 0
    const server = createServer((_, response) => {
      if (++requests > 1) return void response.end()
      stall(700)
      giveUp(response)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    ends.push(() => server.close())
    expect(await ask(`http://127.0.0.1:${(server.address() as { port: number }).port}/`)).toBeUndefined()
  })

  test('a server that always fails is found, even if this process stalls each time', async () => {
    const attempt = async () => {
      stall(700)
      return { failure: 'closed' }
    }
    expect(await inTime(attempt, 20_000, 'late')).toEqual({ failure: 'closed' })
  })
})

describe('a command', () => {
  test('gets its arguments without a shell, and fails with its last line', async () => {
    expect(await ask(`command test '$a; b' = "\\$a; b"`)).toBeUndefined()
    expect(await ask(`command sh -c 'echo a; echo down >&2; exit 3' -pSECRET`)).toBe('sh: exit code 3, it said: down')
    expect(await ask('command /bin/gone')).toMatch(/^\/bin\/gone: .*not installed/)
  })

  const hanging = (file: string) => `command sh -c 'trap "" TERM; sleep 60 & echo $! >${file}; wait'`

  test('is killed with its children at the limit, which is not the killed start of a resource', async () => {
    const file = join(folder(), 'pid')
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime', 'performance'], shouldAdvanceTime: true })
    ends.push(vi.useRealTimers)
    const answer = ask(hanging(file))
    await expect.poll(() => readFileSync(file, 'utf8')).toMatch(/\d\n/)
    await vi.advanceTimersByTimeAsync(20_000)
    const why = await answer
    expect(why).toBe('sh: no end within 20 s')
    await expect.poll(() => isAlive(Number(readFileSync(file, 'utf8')))).toBe(false)
  })

  test.each([
    ['that it leaves behind', 'sleep 60 & echo $! >FILE', false],
    ['in another process group', 'timeout 60 sh -c "echo \\$\\$ >FILE; exec sleep 60"; :', true],
    ['in another session', 'setsid sleep 60 & echo $! >FILE; wait', true],
  ])('takes along a child %s', needs('util-linux'), async (_, script, hangs) => {
    const file = join(folder(), 'pid')
    const cancel = new AbortController()
    const answer = ask(`command sh -c '${script.replace('FILE', file)}'`, {}, cancel.signal)
    await expect.poll(() => readFileSync(file, 'utf8')).toMatch(/\d\n/)
    if (hangs) cancel.abort()
    await answer
    await expect.poll(() => isAlive(Number(readFileSync(file, 'utf8')))).toBe(false)
  })

  test('runs as its user, with the groups and the home of that user', needs('root', 'util-linux'), async () => {
    const [, , , , , home] = execFileSync('getent', ['passwd', 'nobody'], { encoding: 'utf8' }).split(':')
    const id = execFileSync('id', ['nobody'], { encoding: 'utf8' }).trim()
    const says = `command sh -c 'echo $(id) $HOME $USER $LOGNAME $LC_ALL "$0"; exit 1' '/a  $b'`
    expect(await ask(says, { check_user: 'nobody' })).toBe(
      `sh: exit code 1, it said: ${id} ${home} nobody nobody C /a $b`,
    )
    expect(await ask('command true', { check_user: 'no-such-user' })).toMatch(/there is no user no-such-user$/)
  })

  test.each([
    '-pSECRET',
    '--password SECRET',
    '--password=SECRET',
    '-a SECRET',
    '-u me:SECRET',
    'PGPASSWORD=SECRET',
    'https://me:SECRET@web/',
    'https://web/?key=SECRET',
    '-H "Authorization: Bearer SECRET"',
    '"host=db password=SECRET"',
  ])('that repeats %s does not show the password', async words => {
    const why = await ask(`command sh -c 'echo "refused: $*"; exit 1' sh ${words}`)
    expect(why).toContain('refused: ')
    expect(why).not.toContain('SECRET')
  })

  test('is killed when it is cancelled', async () => {
    const file = join(folder(), 'pid')
    const cancel = new AbortController()
    const answer = ask(hanging(file), {}, cancel.signal)
    await expect.poll(() => readFileSync(file, 'utf8')).toMatch(/\d\n/)
    cancel.abort()
    await answer
    await expect.poll(() => isAlive(Number(readFileSync(file, 'utf8')))).toBe(false)
  })
})
