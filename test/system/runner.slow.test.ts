import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextRound, setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { monotonicClock } from '../../src/system/clock.ts'
import { logName, longestLog } from '../../src/system/logs.ts'
import { runBriefly } from '../../src/system/program.ts'
import { endEarlier, type RunProgram, runner } from '../../src/system/runner.ts'
import { fakeClock } from '../agents/fakes.ts'
import { eventually } from '../eventually.ts'
import { statOf } from '../hosts/processes.ts'
import { installed } from '../madeUpHost/host.ts'

installed({}) // the runner looks at the folders on the way to /bin/sh

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-runner-'))
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

/** As a new manager, or a command beside it. */
const newProcess = (): RunProgram => runner(join(dir, 'agents'), monotonicClock)
const act = (run: RunProgram, action: string, script: string, timeoutMs = 60_000) =>
  run({ resource: 'svc', action, file: '/bin/sh', args: ['-c', script], timeoutMs, graceMs: 500 })

test.each(['monitor', 'stop'])(
  'two programs of one %s that run at once each get only their own output',
  async action => {
    const run = newProcess()
    const speaks = (own: string, other: string) =>
      act(run, action, `: >${dir}/${own}; until [ -e ${dir}/${other} ]; do sleep 0.02; done; echo ${own}; sleep 0.2`)
    const both = await Promise.all([speaks('a', 'b'), speaks('b', 'a')])
    expect(both.map(({ output }) => output)).toEqual(['a\n', 'b\n'])
    expect(readdirSync(join(dir, 'agents'))).toEqual([logName('svc', action)])
  },
)

describe('while a start runs', () => {
  /** Begins a start that ends when the returned function is called. */
  async function slowStart(run: RunProgram, name = 'first') {
    const [began, released] = [join(dir, `${name}-began`), join(dir, `${name}-released`)]
    const ran = act(run, 'start', `: >${began}; while [ ! -e ${released} ]; do sleep 0.05; done`)
    await eventually(() => expect(existsSync(began)).toBe(true))
    return () => {
      writeFileSync(released, '')
      return ran
    }
  }
  const isRefused = {
    ok: false,
    end: { by: 'refused', why: expect.stringMatching(/^an earlier start .* still running/) },
  }

  test.each(['monitor', 'ready'])('a %s of another process does not end it', async action => {
    const end = await slowStart(newProcess())
    expect(await act(newProcess(), action, ':', 300)).toMatchObject(isRefused)
    expect(await end()).toMatchObject({ ok: true })
  })

  test('a monitor of the same manager leaves its record for the next manager', async () => {
    const manager = newProcess()
    const end = await slowStart(manager)
    expect(await act(manager, 'monitor', ':')).toMatchObject({ ok: true })
    expect(await act(newProcess(), 'monitor', ':', 300)).toMatchObject(isRefused)
    expect(await end()).toMatchObject({ ok: true })
  })

  test('a check that has waited for it leaves the record of the next one', async () => {
    const manager = newProcess()
    const end = await slowStart(manager)
    const checked = act(newProcess(), 'ready', ':')
    await end()
    const endNext = await slowStart(manager, 'next')
    expect(await checked).toMatchObject({ ok: true })
    expect(await act(newProcess(), 'monitor', ':', 300)).toMatchObject(isRefused)
    await endNext()
  })
})

test('a new manager can end an order of the former one that never ends by itself', async () => {
  const began = join(dir, 'began')
  const order = act(newProcess(), 'off', `: >${began}; exec sleep 60`, 50_000)
  await eventually(() => expect(existsSync(began)).toBe(true))
  await endEarlier(join(dir, 'agents'), monotonicClock)
  expect(await order).toMatchObject({ ok: false, end: { by: 'signal', signal: 'SIGTERM' } })
})

test('if its log file cannot be opened, a program is not started, and the reason is returned', async () => {
  const run = newProcess()
  rmSync(join(dir, 'agents'), { recursive: true })
  expect(await act(run, 'announce', ':')).toMatchObject({ ok: false, end: { why: expect.stringContaining('ENOENT') } })
})

test('the answer of a check is not lost when its log has become too long', async () => {
  const run = newProcess()
  writeFileSync(join(dir, 'agents', logName('svc', 'monitor')), 'x'.repeat(longestLog))
  expect(await act(run, 'monitor', 'echo running; sleep 0.3')).toMatchObject({ ok: true, output: 'running\n' })
})

describe('after this process has stood still for longer than the limit', () => {
  /** A program that hangs. `end` says how it has ended so far. */
  async function stalled(more = {}) {
    const [clock, began] = [fakeClock(), join(dir, 'began')]
    const args = ['-c', `echo $$ >${began}; exec sleep 60`]
    const request = { resource: 'svc', action: 'monitor', file: '/bin/sh', args, timeoutMs: 2_000, graceMs: 0, ...more }
    const ran = runner(dir, clock)(request)
    await eventually(() => expect(readFileSync(began, 'utf8')).toMatch(/\n/))
    const pid = Number(readFileSync(began, 'utf8'))
    clock.stall(13_000)
    await clock.advance(1_000)
    return { isAlive: () => statOf(pid) !== undefined, end: () => clock.advance(5_000).then(() => ran) }
  }

  test('a program still has the rest of its time, and is then killed', async () => {
    const { isAlive, end } = await stalled()
    await sleep(200) // for a signal to take effect
    expect([isAlive(), (await end()).end]).toEqual([true, { by: 'timeout', afterMs: 2_000 }])
  })

  test('a program with a deadline is killed at once', async () => {
    const { isAlive, end } = await stalled({ isDeadline: true })
    await eventually(() => expect(isAlive()).toBe(false))
    expect((await end()).end).toEqual({ by: 'timeout', afterMs: 2_000 })
  })
})

test('a brief program is not blamed for a stall of this process', async () => {
  await nextRound() // the timers come first after the stall
  const ran = runBriefly('/bin/cat', [], { limitMs: 2_000, input: 'said' })
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_100)
  expect(await ran).toEqual({ output: 'said' })
})
