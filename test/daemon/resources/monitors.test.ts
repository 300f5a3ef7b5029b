import { describe, expect, test } from 'vitest'
import type { Seen } from '../../../src/agents/base/results.ts'
import { advise, toType } from '../../../src/common/advice.ts'
import { usualOperations } from '../../../src/config/operations.ts'
import type { Event } from '../../../src/core/events.ts'
import { startMonitors } from '../../../src/daemon/resources/monitors.ts'
import type { Finding } from '../../../src/protocol/status.ts'
import { groups, newCore, web } from '../cores.ts'

/** Time as the test wants it, and looks that answer when it says so. */
function setUp(options: { everyMs?: number | 'off'; found?: (resource: string) => Seen | Promise<Seen> } = {}) {
  const core = newCore()
  core.hear()
  core.obey()
  let nowMs = 0
  let timers: { atMs: number; call: () => void }[] = []
  const looks: string[] = []
  const posted: Event[] = []
  const said: string[] = []
  const nudges: (() => void)[] = []
  const shown = new Map<string, Finding | undefined>()
  const end = startMonitors({
    onRefusal: (resource, problem) => shown.set(resource, problem),
    groups,
    operations: new Map(
      groups
        .flatMap(({ resources }) => resources)
        .map(({ name }) => [name, { ...usualOperations, monitorIntervalMs: options.everyMs ?? 10_000 }]),
    ),
    clock: {
      nowMs: () => nowMs,
      after(delayMs, call) {
        const one = { atMs: nowMs + delayMs, call }
        timers.push(one)
        return () => {
          timers = timers.filter(other => other !== one)
        }
      },
    },
    state: () => core.cluster(),
    monitor: async (group, at) => {
      looks.push(group.resources[at]!.name)
      return options.found?.(group.resources[at]!.name) ?? { status: 'running' }
    },
    post: event => posted.push(event),
    say: text => said.push(text),
    follow: (_group, _at, mayHaveFailed) => {
      nudges.push(mayHaveFailed)
      return () => nudges.splice(nudges.indexOf(mayHaveFailed), 1)
    },
  })
  return {
    core,
    looks,
    posted,
    said,
    nudges,
    shown,
    end,
    async pass(ms: number) {
      const untilMs = nowMs + ms
      for (;;) {
        const next = timers.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs)[0]
        if (next === undefined) break
        timers = timers.filter(other => other !== next)
        nowMs = next.atMs
        next.call()
        await new Promise(resolve => setImmediate(resolve))
      }
      nowMs = untilMs
    },
  }
}

describe('checks of running resources', () => {
  test('take place at each interval, spread over it, and only for running resources', async () => {
    const { looks, pass, posted } = setUp()
    await pass(30_000)
    expect(looks).toEqual(['disk', 'web', 'disk', 'web', 'disk', 'web'].slice(0, looks.length))
    expect(looks.length).toBeGreaterThanOrEqual(5)
    expect(posted).toEqual([])
  })

  test('that are impossible are logged once, and are no failure', async () => {
    const { said, pass, posted } = setUp({
      found: () => ({ status: 'unknown', why: 'its script is gone', blind: true }),
    })
    await pass(60_000)
    expect(said).toEqual(['disk', 'web'].map(name => `${name} of web cannot be checked: its script is gone`))
    expect(posted).toEqual([])
  })

  test('that are turned away stop nothing, and are an error until they work again or the group stops', async () => {
    const advice = advise(toType('to see why', 'systemctl status web'))
    const refused: Seen = { status: 'unknown', why: 'Access denied', blind: true, advice }
    let seen = refused
    const { core, said, pass, posted, shown } = setUp({
      found: name => (name === 'web' ? seen : { status: 'running' }),
    })
    await pass(60_000)
    const text = 'web of web cannot be checked: Access denied'
    expect(shown.get('web')).toEqual({ level: 'error', code: 'UNCHECKED', text, ...advice })
    expect([said, posted]).toEqual([[`${text}; ${advice.fix}`], []])
    seen = { status: 'running' }
    await pass(10_000)
    expect(shown.get('web')).toBeUndefined()
    seen = refused
    await pass(10_000)
    expect(shown.get('web')).toBeDefined()
    core.order({ verb: 'maintenance-on', forMs: 600_000 })
    await pass(10_000)
    expect(shown.get('web')).toBeUndefined()
  })

  test('do not take place with monitor_interval off', async () => {
    const { looks, pass } = setUp({ everyMs: 'off' })
    await pass(60_000)
    expect(looks).toEqual([])
  })

  test('end with the node', async () => {
    const { looks, pass, end } = setUp()
    end()
    await pass(60_000)
    expect(looks).toEqual([])
  })
})

describe('after a hint that a resource may have stopped', () => {
  test('only that one is checked, at once', async () => {
    const { looks, nudges, pass, posted } = setUp({ found: () => ({ status: 'stopped', why: 'detached' }) })
    nudges[0]!()
    await pass(1)
    expect(looks).toEqual(['disk'])
    expect(posted).toEqual([{ type: 'resource-failed', group: web, at: 0, why: 'detached' }])
  })

  test('an unclear result leads to one more check within a second', async () => {
    const { looks, nudges, pass, posted } = setUp({
      found: name => ({ status: name === 'disk' ? 'unknown' : 'running', why: 'detached' }),
    })
    nudges[0]!()
    await pass(1)
    expect(posted).toEqual([])
    await pass(1_000)
    expect(posted).toEqual([{ type: 'resource-failed', group: web, at: 0, why: 'detached' }])
    expect(looks).toEqual(['disk', 'disk'])
    await pass(4_000)
    expect(looks.filter(name => name === 'disk')).toHaveLength(2)
  })

  test('the normal interval continues if it runs', async () => {
    const { looks, nudges, pass } = setUp()
    for (let i = 0; i < 3; i += 1) nudges[0]!()
    await pass(9_000)
    expect(looks.filter(name => name === 'disk')).toHaveLength(1)
    await pass(2_000)
    expect(looks.filter(name => name === 'disk')).toHaveLength(2)
  })

  test('nothing happens after the end', async () => {
    const { looks, nudges, pass, end } = setUp()
    end()
    expect(nudges).toEqual([])
    await pass(60_000)
    expect(looks).toEqual([])
  })
})

describe('results', () => {
  test('a stopped resource is reported at once', async () => {
    const { pass, posted } = setUp({ found: () => ({ status: 'stopped' }) })
    await pass(4_000)
    expect(posted).toEqual([{ type: 'resource-failed', group: web, at: 0, why: 'it does not run' }])
  })

  test('a single unknown status is logged, and is no failure', async () => {
    const answers: Seen['status'][] = ['unknown', 'running', 'unknown', 'running']
    const { pass, posted, said } = setUp({
      found: name => ({ status: name === 'disk' ? answers.shift()! : 'running', why: 'no answer' }),
    })
    await pass(39_000)
    expect(answers).toEqual([])
    expect(said).toEqual(Array(2).fill('disk of web might have failed: no answer; Tandem checks it again'))
    expect(posted).toEqual([])
  })

  test('two unknown results in a row are a failure', async () => {
    const { pass, posted } = setUp({ found: () => ({ status: 'unknown', why: 'no answer' }) })
    await pass(8_000)
    expect(posted).toEqual([])
    await pass(10_000)
    expect(posted.map(event => event.type === 'resource-failed' && [event.at, event.why])).toEqual([
      [0, 'no answer'],
      [1, 'no answer'],
    ])
  })

  test('are ignored if a start or stop has begun meanwhile', async () => {
    let answer: (seen: Seen) => void = () => {}
    const { core, pass, posted } = setUp({
      found: () =>
        new Promise(resolve => {
          answer = resolve
        }),
    })
    await pass(4_000)
    core.order({ verb: 'standby' })
    answer({ status: 'stopped' })
    await pass(1)
    expect(posted).toEqual([])
  })

  test('there are none in maintenance', async () => {
    const { core, looks, pass } = setUp()
    core.order({ verb: 'maintenance-on', forMs: 600_000 })
    await pass(30_000)
    expect(looks).toEqual([])
  })
})
