/** Each test runs a real script, which breaks one rule or none. */
import { chmodSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import type { BindContext, Bound } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { type ContractResult, type StepResult, type TryOptions, tryContract } from '../../src/agents/contract.ts'
import { ocf, ocfPath } from '../../src/agents/ocf/ocf.ts'
import { lsb, resourceD } from '../../src/agents/scripts/scripts.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { type Operations, usualOperations } from '../../src/config/operations.ts'
import { runner } from '../../src/system/runner.ts'
import { needs } from '../needs.ts'
import { skippingClock } from '../virtualTime.ts'

const dir = mkdtempSync(join(tmpdir(), 'tandem-contract-'))
afterAll(() => rmSync(dir, { recursive: true, force: true }))

const clock = skippingClock()
const run = runner(join(dir, 'agents'), clock)
const host = {
  clock,
  run,
  alone: (_name: string, work: () => Promise<unknown>) => work(),
} as unknown as Host

/** Runs the script in place of the OCF agent, because tests must not write to the folder of OCF agents. */
const hostWith = (script: string): Host => ({
  ...host,
  run: request => run({ ...request, file: request.file === ocfPath(dummy) ? script : request.file, graceMs: 500 }),
})
const dummy = { provider: 'heartbeat', type: 'nosuchagent', parameters: {} }

type KindUnderTest = 'resource.d' | 'lsb' | 'ocf'
interface Body {
  readonly start?: string
  readonly stop?: string
  /** What status does while it runs. */
  readonly up?: string
  /** What status does while it is stopped. */
  readonly down?: string
}

/** Correct scripts. The file `$state` exists while the resource runs. */
const good: Readonly<Record<KindUnderTest, Required<Body>>> = {
  'resource.d': { start: 'touch $state', stop: 'rm -f $state', up: 'echo running', down: 'echo stopped' },
  lsb: { start: 'touch $state', stop: 'rm -f $state', up: 'exit 0', down: 'exit 3' },
  ocf: { start: 'touch $state', stop: 'rm -f $state', up: 'exit 0', down: 'exit 7' },
}

let scripts = 0
function make(kind: KindUnderTest, body: Body, operations: Operations = usualOperations) {
  const name = `script${++scripts}`
  const file = join(dir, name)
  const state = join(dir, `${name}.state`)
  const { start, stop, up, down } = { ...good[kind], ...body }
  const status = `if [ -e $state ]; then ${up}; else ${down}; fi`
  const actions = `start) ${start};; stop) ${stop};; status|monitor) ${status};; *) exit 3;;`
  writeFileSync(file, `#!/bin/sh\nstate=${state}\ncase "$1" in ${actions} esac\n`)
  chmodSync(file, 0o755)
  const context: BindContext = {
    resource: name,
    group: name as GroupName,
    node: 'alpha' as NodeId,
    configDir: dir,
    directives: new Map(),
    operations,
  }
  const bound: Bound = kind === 'ocf' ? ocf(dummy, context) : (kind === 'lsb' ? lsb : resourceD)(file, [], context)
  return { bound, host: hostWith(file), state }
}

async function runContract(kind: KindUnderTest, body: Body, options?: TryOptions, operations?: Operations) {
  const made = make(kind, body, operations)
  return { ...made, result: await tryContract(made.bound, made.host, options) }
}
const rulesOf = ({ breaches }: ContractResult): string[] => breaches.map(({ rule }) => rule)
const actionsOf = ({ trials }: ContractResult): string => trials.map(({ step }) => step.action).join(' ')
const everything = 'monitor start start monitor stop stop monitor'

describe.each(['resource.d', 'lsb', 'ocf'] as const)('%s', kind => {
  test('a correct script breaks no rule', async () => {
    const { result, state } = await runContract(kind, {})
    expect(rulesOf(result)).toEqual([])
    expect(actionsOf(result)).toBe(everything)
    expect(result).toMatchObject({ endedBy: undefined, left: 'stopped' })
    expect(existsSync(state)).toBe(false)
  })

  test('after a failed start, only stop is tested', async () => {
    const { result, state } = await runContract(kind, { start: 'touch $state; echo no such disk; exit 1' })
    expect(rulesOf(result)).toEqual(['start'])
    expect(result.breaches[0]?.why).toContain('no such disk')
    expect(actionsOf(result)).toBe('monitor start stop stop monitor')
    expect(existsSync(state)).toBe(false)
  })

  test('a start that starts nothing: running-after-start', async () => {
    const { result } = await runContract(kind, { start: ':' })
    expect(rulesOf(result)).toEqual(['running-after-start'])
  })

  test('a stop that fails: stop; the result shows that the resource still runs', async () => {
    const { result } = await runContract(kind, { stop: 'echo busy >&2; exit 1' })
    expect(rulesOf(result)).toEqual(['stop', 'stop-twice', 'stopped-after-stop'])
    expect(result.left).toBe('running')
    expect(result.breaches[0]?.why).toContain('busy')
  })

  test('a second stop that fails: stop-twice', async () => {
    const { result } = await runContract(kind, { stop: 'rm $state' })
    expect(rulesOf(result)).toEqual(['stop-twice'])
    expect(result.breaches[0]?.fix).toContain('already stopped')
  })

  test('a stop that stops nothing: stopped-after-stop', async () => {
    const { result } = await runContract(kind, { stop: ':' })
    expect(rulesOf(result)).toEqual(['stopped-after-stop'])
  })

  test('a running resource is not stopped, unless the outage is accepted', async () => {
    const { bound, host: own, state } = make(kind, {})
    writeFileSync(state, '')
    const refused = await tryContract(bound, own)
    expect(refused).toMatchObject({ endedBy: 'runs-already', breaches: [], left: 'running' })
    expect(actionsOf(refused)).toBe('monitor')
    expect(existsSync(state)).toBe(true)
    const accepted = await tryContract(bound, own, { acceptOutage: true })
    expect(accepted).toMatchObject({ endedBy: undefined, breaches: [], left: 'stopped' })
    expect(existsSync(state)).toBe(false)
  })

  test('after an interruption, only stop is tested', async () => {
    let started = false
    const onEnd = ({ step }: StepResult): void => {
      started ||= step.action === 'start'
    }
    const { result, state } = await runContract(kind, {}, { onEnd, interrupted: () => started })
    expect(actionsOf(result)).toBe('monitor start stop stop monitor')
    expect(result).toMatchObject({ endedBy: 'interrupted', left: 'stopped' })
    expect(existsSync(state)).toBe(false)
    expect(actionsOf((await runContract(kind, {}, { interrupted: () => true })).result)).toBe('monitor')
  })
})

describe('time limits', () => {
  const limitMs = 30_000
  const limits = { ...usualOperations, startTimeoutMs: limitMs, stopTimeoutMs: limitMs, monitorTimeoutMs: limitMs }
  const sign = join(dir, 'hangs')
  const hang = `: >${sign}; exec sleep 60`
  beforeEach(() => {
    const watch = setInterval(() => {
      if (!existsSync(sign)) return
      rmSync(sign)
      clock.skip(limitMs)
    }, 10)
    return () => clearInterval(watch)
  })

  test('a start that hangs: in-time; the resource is stopped', async () => {
    const { result, state } = await runContract('ocf', { start: `touch $state; ${hang}` }, {}, limits)
    expect(rulesOf(result)).toEqual(['in-time'])
    expect(result.breaches[0]).toMatchObject({
      why: expect.stringContaining('still running after 30 s, killed'),
      fix: expect.stringContaining('start_timeout'),
    })
    expect(existsSync(state)).toBe(false)
  })

  test('a stop or monitor that hangs: in-time', async () => {
    const stop = await runContract('ocf', { stop: `[ -e $state ] || exit 0; rm $state; ${hang}` }, {}, limits)
    expect(rulesOf(stop.result)).toEqual(['in-time'])
    expect(stop.result.breaches[0]?.fix).toContain('stop_timeout')
    const monitor = await runContract('ocf', { up: hang }, {}, limits)
    expect([...new Set(rulesOf(monitor.result))]).toEqual(['in-time'])
    expect(monitor.result.breaches[0]?.fix).toContain('monitor_timeout')
  })
})

describe('a second start', () => {
  test('that fails: start-twice', async () => {
    const { result } = await runContract('ocf', { start: '[ -e $state ] && exit 1; touch $state' })
    expect(rulesOf(result)).toEqual(['start-twice'])
  })

  test('of resource.d and LSB scripts is not called while status reports running', async () => {
    for (const kind of ['resource.d', 'lsb'] as const) {
      const { result } = await runContract(kind, { start: '[ -e $state ] && exit 1; touch $state' })
      expect(rulesOf(result)).toEqual([])
      expect(result.trials.map(({ notCalled }) => notCalled)).toEqual([false, false, true, false, false, false, false])
    }
  })

  test('is called if status wrongly reports stopped', async () => {
    const { result } = await runContract('lsb', { start: '[ -e $state ] && exit 1; touch $state', up: 'exit 3' })
    expect(rulesOf(result)).toEqual(['start-twice', 'running-after-start'])
  })
})

describe('the form of a status', () => {
  test.each([
    ['resource.d', { up: 'echo up' }, ['running-after-start'], 'status must print "running" or "OK"'],
    ['resource.d', { up: 'exit 0' }, ['running-after-start'], 'status must print "running" or "OK"'],
    ['resource.d', { up: 'echo OK; exit 1' }, [], ''],
    ['lsb', { up: 'echo is running; exit 4' }, ['status-form'], 'exit code 3 (1 if a pid file is left'],
    ['lsb', { up: 'echo is running; exit 1' }, ['running-after-start'], 'exit code 0'],
    ['lsb', { down: 'exit 1' }, [], ''],
    ['ocf', { up: 'exit 8' }, [], ''],
    ['ocf', { up: 'echo running; exit 7' }, ['running-after-start'], 'exit code 0'],
    ['ocf', { up: 'exit 1' }, ['status-form'], 'exit code 7'],
  ] as const)('%s %j', async (kind, body, rules, fix) => {
    const { result } = await runContract(kind, body)
    expect(rulesOf(result)).toEqual(rules)
    if (fix) expect(result.breaches[0]?.fix).toContain(fix)
  })

  test.each([
    ['lsb', 'exit 150'],
    ['ocf', 'exit 3'],
  ] as const)('%s: a resource with an unknown status is not started', async (kind, down) => {
    const { result } = await runContract(kind, { down })
    expect(rulesOf(result)).toEqual(['status-form'])
    expect(result.endedBy).toBe('cannot-tell')
    expect(actionsOf(result)).toBe('monitor')
  })

  test('a status that always reports stopped', async () => {
    const { result } = await runContract('resource.d', { down: 'echo "is not running"', up: 'echo "is not running"' })
    expect(rulesOf(result)).toEqual(['running-after-start'])
    expect(result.breaches[0]?.why).toContain('is not running; that counts as stopped')
  })
})

describe('a built-in agent that runs no program', () => {
  const agent = (more: Partial<Bound>): Bound => ({
    resource: 'x',
    kind: 'address',
    timeouts: { startMs: 60_000, stopMs: 60_000, monitorMs: 20_000 },
    monitor: async () => ({ status: 'stopped' }),
    start: async () => ({ ok: true }),
    stop: async () => ({ ok: true }),
    ...more,
  })

  test('fails if it throws', async () => {
    const result = await tryContract(agent({ start: () => Promise.reject(new Error('no interface')) }), host)
    expect(result.breaches).toMatchObject([
      { rule: 'start', why: 'no interface', fix: expect.stringContaining('correct') },
    ])
  })

  test('has a time limit as well', async () => {
    let nowMs = 0
    const clock = { ...host.clock, nowMs: () => nowMs }
    const slow = agent({
      async stop() {
        nowMs += 61_000
        return { ok: true }
      },
    })
    const result = await tryContract(slow, { ...host, clock })
    expect(result.breaches.filter(({ rule }) => rule === 'in-time')).toMatchObject([
      { why: 'stop took 61 s', fix: expect.stringContaining('stop_timeout') },
      {},
    ])
  })
})

test(
  'a script that other users can change is not run: monitor is unknown, start and stop fail',
  needs('root'),
  async () => {
    const { bound, host: own, state } = make('resource.d', {})
    chmodSync(join(dir, bound.resource), 0o757)
    const why = expect.stringMatching(
      /could not be started, users other than root can write to .* \(0757\); run: chmod go-w /,
    )
    expect(await bound.start(own, { holdUntilMs: undefined })).toEqual({ ok: false, why })
    expect(existsSync(state)).toBe(false)
    expect(await bound.monitor(own)).toEqual({ status: 'unknown', why })
    expect(await bound.stop(own)).toEqual({ ok: false, why })
  },
)
