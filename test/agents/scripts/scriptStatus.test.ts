/** Old scripts of Heartbeat that do not know `status`, or answer nonsense. Each test runs a real script. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Bound } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { tryContract } from '../../../src/agents/contract.ts'
import { lacksStatus, lsb } from '../../../src/agents/scripts/scripts.ts'
import { bindHere } from '../../../src/agents/startedBy.ts'
import type { GroupName, NodeId } from '../../../src/common/types.ts'
import { operationsWith } from '../../../src/config/operations.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { textFiles } from '../../../src/system/durableFiles.ts'
import { filesHere } from '../../../src/system/program.ts'
import { runner } from '../../../src/system/runner.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-scripts-'))
  mkdirSync(join(dir, 'resource.d'))
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

const context = () => ({
  resource: 'mytask',
  group: 'mytask' as GroupName,
  node: 'alpha' as NodeId,
  configDir: dir,
  directives: new Map<string, string>(),
})
const here = (): Host => {
  const logs = join(dir, 'run')
  return {
    clock: monotonicClock,
    run: runner(logs, monotonicClock),
    sinceBoot: textFiles(logs),
    lasting: textFiles(join(dir, 'state')),
    ...filesHere,
    read: () => undefined,
    note: () => {},
    alone: (_: string, work: () => Promise<unknown>) => work(),
  } as unknown as Host
}

/** Installs the script. Each call writes its argument to the file `calls`. */
function install(lines: string): void {
  writeFileSync(join(dir, 'resource.d/mytask'), `#!/bin/sh\ncd ${dir}\n${lines}\n`, { mode: 0o755 })
}
const calls = (): string[] =>
  existsSync(join(dir, 'calls')) ? readFileSync(join(dir, 'calls'), 'utf8').split(/\s+/).filter(Boolean) : []
/** As after a restart of the manager. */
const bind = (): Bound => bindHere({ name: 'mytask', agent: 'mytask', args: [], address: false }, context(), here())
const start = (bound: Bound) => bound.start(here(), { holdUntilMs: undefined })
const statusOf = async (bound: Bound) => (await bound.monitor(here())).status

const log = 'echo "$1" >>calls'
const withoutStatus = 'case "$1" in start) echo start >>calls ;; stop) echo stop >>calls ;; esac'

describe('a script without status', () => {
  test('counts as running from its start to its stop, also after a restart of the manager', async () => {
    install(withoutStatus)
    const bound = bind()
    expect(await statusOf(bound)).toBe('stopped')
    expect(await start(bound)).toEqual({ ok: true })
    for (const one of [bound, bind()]) {
      expect(await one.monitor(here())).toMatchObject({ status: 'running', blind: true })
      expect(one.troubles?.()).toEqual([
        {
          level: 'warning',
          code: 'STATUS',
          text: `mytask is not monitored: ${dir}/resource.d/mytask does not know the argument "status"`,
          fix: expect.stringContaining('status must print "running" or "OK"'),
        },
      ])
    }
    expect(await bound.stop(here())).toEqual({ ok: true })
    expect([await statusOf(bound), await statusOf(bind()), bound.troubles?.()]).toEqual(['stopped', 'stopped', []])
    expect(calls()).toEqual(['start', 'stop'])
  })

  test('that starts a copy at every call is not called by checks', async () => {
    install('echo copy >>calls')
    const bound = bind()
    await statusOf(bound)
    await start(bound)
    for (let i = 0; i < 3; i += 1) await statusOf(bound)
    expect(calls()).toEqual(['copy'])
  })

  test('may run after a start that failed or was interrupted', async () => {
    install(`${withoutStatus}; exit 1`)
    expect(await start(bind())).toMatchObject({ ok: false })
    expect(await statusOf(bind())).toBe('unknown')
  })

  test('may run after a failed stop, until the operator removes the record', async () => {
    install('case "$1" in stop) echo no process found; exit 1 ;; esac')
    await start(bind())
    const outcome = await bind().stop(here())
    const file = / type: rm (\S+)$/.exec(outcome.ok ? '' : outcome.why)?.[1]
    expect(await statusOf(bind())).toBe('unknown')
    rmSync(file!)
    expect(await statusOf(bind())).toBe('stopped')
  })

  test('gives no warning if agents.ini has a check for it', async () => {
    install(withoutStatus)
    const operations = operationsWith(new Map([['check', 'tcp://127.0.0.1:80']]), [])
    const resource = { name: 'mytask', agent: 'mytask', args: [], address: false }
    const bound = bindHere(resource, { ...context(), operations }, here())
    await start(bound)
    expect([await statusOf(bound), bound.troubles?.()]).toEqual(['running', []])
  })

  test('is found by the test of the agent, which does not start it', async () => {
    install('echo copy >>calls')
    const raw = lsb(join(dir, 'resource.d/mytask'), [], context())
    const { endedBy, breaches } = await tryContract(raw, here())
    expect(endedBy).toBe('cannot-tell')
    expect(breaches).toMatchObject([{ rule: 'status-form', why: expect.stringContaining('mytask does not know') }])
    expect(calls()).toEqual([])
  })

  test('and with exit code 0 for its usage text does not count as running', async () => {
    install('echo "Usage: $0 {start|stop}, not $1"')
    const raw = lsb(join(dir, 'resource.d/mytask'), [], context())
    expect(await raw.monitor(here())).toMatchObject({ status: 'unknown', blind: true })
  })
})

describe('a script that never says running', () => {
  test('is not monitored, and after a few calls not asked any more', async () => {
    install(`${log}\n[ "$1" = status ] && echo up\nexit 0`)
    const bound = bind()
    await start(bound)
    for (let i = 0; i < 10; i += 1) expect(await statusOf(bound)).toBe('running')
    expect(bound.troubles?.()).toMatchObject([{ text: expect.stringContaining('has never reported') }])
    expect(calls().filter(word => word === 'status')).toHaveLength(7) // before the start, after it, and five checks
    expect(await bound.stop(here())).toEqual({ ok: true })
    expect(await statusOf(bound)).toBe('stopped')
  })
})

test('a service that ends right after its first start counts as failed if its script says "stopped"', async () => {
  install(`case "$1" in status) echo stopped ;; esac`)
  const bound = bind()
  expect(await start(bound)).toEqual({ ok: true })
  expect(await bound.monitor(here())).toMatchObject({ status: 'stopped' })
  expect(bound.troubles?.()).toEqual([])
})

describe('a script that has said running once', () => {
  const good = `case "$1" in
start) [ -e broken ] || : >up ;;
stop) rm -f up ;;
status) [ -e up ] && [ ! -e slow ] && echo running || echo stopped ;;
esac`

  test('is believed when it says stopped, even if the service ends at once after a later start', async () => {
    install(good)
    const bound = bind()
    await start(bound)
    rmSync(join(dir, 'up'))
    expect(await statusOf(bound)).toBe('stopped')
    writeFileSync(join(dir, 'broken'), '')
    await start(bind())
    expect(await statusOf(bind())).toBe('stopped')
  })

  test('is monitored from then on, even if it was late', async () => {
    install(good.replace('echo stopped', 'echo "not yet"'))
    writeFileSync(join(dir, 'slow'), '')
    const bound = bind()
    await start(bound)
    expect(await bound.monitor(here())).toMatchObject({ status: 'running', blind: true })
    rmSync(join(dir, 'slow'))
    expect(await bound.monitor(here())).toEqual({ status: 'running' })
    expect(bound.troubles?.()).toEqual([])
    rmSync(join(dir, 'up'))
    expect(await statusOf(bound)).toBe('stopped')
  })
})

test.each([
  ['case "$1" in start) x ;; esac', true],
  ['# status\ncase $2 in start) x ;; esac', true],
  ['if [ "$1" = start ]; then x; fi', true],
  ['/opt/app/start', true],
  ['case "$1" in start) x ;; *) echo "unknown: $1"; exit 1 ;; esac', true],
  ['. /lib/lsb/init-functions\ncase "$1" in start) x ;; esac', true],
  ['case "$1" in start) x ;; status) y ;; esac', false],
  ['exec /opt/app/control "$@"', false],
  ['/opt/app/control $1', false],
  ['. /opt/app/control', false],
])('%j: surely no status: %j', (lines, lacks) => {
  expect(lacksStatus(`#!/bin/sh\n${lines}\n`)).toBe(lacks)
  expect(lacksStatus(`#!/usr/bin/perl\n${lines}\n`)).toBe(false)
})
