/** A core, its fencer and the power switches of beta, in virtual time. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { NodeId } from '../../../src/common/types.ts'
import type { FenceDevice, FenceWay } from '../../../src/config/settings.ts'
import type { Cluster } from '../../../src/core/state.ts'
import type { CallDevice } from '../../../src/daemon/fencing/fenceProgram.ts'
import { type Fencer, openFencer } from '../../../src/daemon/fencing/fencer.ts'
import { openProvenFile } from '../../../src/daemon/fencing/powerSwitch.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { eventually } from '../../eventually.ts'
import { alpha, beta, type Core, db, groups, newCore } from '../cores.ts'

let stateDir: string
beforeEach(() => {
  stateDir = mkdtempSync(join(tmpdir(), 'tandem-fencer-'))
})
// The fencer may still be writing its file. Then this fails, and is tried again.
afterEach(() => eventually(() => rmSync(stateDir, { recursive: true, force: true })))

const device = (plug: string): FenceDevice => ({
  program: plug === 'management board' ? 'fence_redfish' : 'fence_x',
  parameters: new Map([['plug', plug]]),
})

interface Plug {
  is: 'on' | 'off'
  /** The node behind the plug has power as long as this is undefined or "on". */
  says?: 'on' | 'off' | 'error' | 'nothing' | undefined
  /** How long a question takes, in seconds. Default: 0.5. */
  takes?: number
  /** What an order does. `late`: the plug reports a failure after 20 s, and switches off 15 s later. */
  order?: 'works' | 'refused' | 'late' | 'works, but fails' | undefined
}

interface World {
  readonly core: Core
  readonly clock: FakeClock
  readonly fencer: Fencer
  readonly plugs: Record<string, Plug>
  /** Time in seconds since the start of the test, and what happened. */
  readonly events: string[]
  readonly log: string[]
  /** beta is heard for that time. */
  hear(seconds: number): Promise<void>
  /** beta is silent for that time, and the core asks to fence it when it is dead. */
  silence(seconds: number): Promise<void>
  /** Changes what the fencer sees of the core. */
  view: (c: Cluster) => Cluster
}

/**
 * @param ways the fence lines of beta: the names of their plugs.
 * @param isFirst false: only beta holds a group, so it may give orders for the first 30 s, then alpha, and so on.
 * @param fenceTurnMs the short turn of both nodes.
 */
async function newWorld(
  ways: readonly (readonly string[])[] = [['b']],
  isFirst = true,
  fenceTurnMs?: number,
): Promise<World> {
  const clock = fakeClock(100_000)
  const core = newCore([], {
    fencing: true,
    fenceTurnMs,
    ...(!isFirst && { groups: groups.filter(({ name }) => name === db) }),
  })
  const plugs: Record<string, Plug> = Object.fromEntries(ways.flat().map(name => [name, { is: 'on' }]))
  const startMs = clock.nowMs()
  const events: string[] = []
  const log: string[] = []
  const tell = (text: string): void => void events.push(`${Math.round((clock.nowMs() - startMs) / 1000)} ${text}`)
  const sleep = (ms: number, cancel?: AbortSignal) =>
    new Promise<void>(resolve => {
      const end = (): void => {
        cancel?.removeEventListener('abort', end)
        resolve()
      }
      clock.after(ms, end)
      cancel?.addEventListener('abort', end)
    })
  const call: CallDevice = async ({ parameters }, action, { timeoutMs, cancel }) => {
    const name = parameters.get('plug')!
    const plug = plugs[name]!
    if (cancel?.aborted) return { code: undefined, text: 'cancelled' }
    if (action === 'off') tell(`off ${name}`)
    if (plug.says === 'nothing') {
      await sleep(timeoutMs, cancel)
      return { code: undefined, text: `${name}: no answer` }
    }
    const { takes = 0.5 } = plug
    await sleep(Math.min(takes * 1000, timeoutMs), cancel)
    if (takes * 1000 > timeoutMs) return { code: undefined, text: `${name}: still running` }
    if (action === 'status') {
      const says = plug.says ?? plug.is
      return { code: { on: 0, off: 2, error: 1 }[says], text: `${name}: exit code` }
    }
    if (plug.order === 'refused') return { code: 1, text: `${name}: refused` }
    if (plug.order === 'late') {
      clock.after(35_000, () => {
        plug.is = 'off'
      })
      await sleep(Math.min(timeoutMs, 20_000), cancel)
      return { code: 1, text: `${name}: timed out` }
    }
    plug.is = 'off'
    return plug.order === 'works, but fails' ? { code: 1, text: `${name}: strange` } : { code: 0, text: '' }
  }
  const proven = openProvenFile(join(stateDir, 'fencing.json'), text => log.push(text))
  await proven
  const lines: readonly FenceWay[] = ways.map(names => names.map(device))
  const fencer = openFencer({
    fences: new Map([
      [alpha, [[device('a')]]],
      [beta, lines],
    ]),
    dirs: { stateDir, runDir: stateDir },
    fenced(node) {
      tell(`${node} is fenced`)
      core.post({ type: 'fenced', node })
    },
    off(found) {
      tell(`${found.node} is off`)
      core.post({ type: 'off', ...found })
    },
    say: (level, text) => log.push(`${level}: ${text}`),
    tools: { clock, call, proven },
  })
  let done = core.effects.length
  const world: World = {
    core,
    clock,
    fencer,
    plugs,
    events,
    log,
    view: c => c,
    hear: seconds => pass(seconds * 1000, () => core.hear({}, { fenceTurnMs, sharesTurn: fenceTurnMs !== undefined })),
    silence: seconds =>
      pass(seconds * 1000, () => {
        core.silence(1000)
        core.post({ type: 'tick' })
      }),
  }
  async function pass(ms: number, act: () => void): Promise<void> {
    for (const untilMs = clock.nowMs() + ms; clock.nowMs() < untilMs;) {
      act()
      for (const effect of core.effects.slice(done))
        if (effect.type === 'fence') fencer.fence(effect.node, effect.holdOffMs, effect.shortMs)
      done = core.effects.length
      fencer.look(world.view(core.cluster()))
      await clock.advance(1000)
    }
  }
  return world
}

const texts = ({ fencer }: World): string[] => fencer.problems().map(({ level, text }) => `${level}: ${text}`)
/** deadtime of the core in these tests. */
const deadS = 10

test('beta loses its power: it is fenced without an order, as soon as it is dead', async () => {
  const world = await newWorld()
  await world.hear(5)
  expect(texts(world)).toEqual([])
  const status = { name: 'beta', state: 'up', here: false, standby: false, leaving: false, links: [] } as const
  expect(world.fencer.withTest(status)).toEqual({
    ...status,
    fenceTestedS: 5,
    fence: { switches: [{ line: 'fence_x plug=b', says: 'on' }], askedS: 5, problems: [] },
  })
  world.plugs['b']!.is = 'off'
  await world.silence(deadS + 5)
  expect(world.events).toEqual([expect.stringMatching(/^1\d beta is fenced$/)])
  expect(world.core.cluster().members.peers.get(beta)!.fenced).toMatchObject({ by: 'switch' })
  expect(world.fencer.proofOf(beta)).toEqual({}) // no order was tried
})

test('the management board of a late node says "off": that node is fenced before deadtime is over', async () => {
  const world = await newWorld([['management board']])
  await world.hear(5)
  world.plugs['management board']!.is = 'off'
  await world.silence(deadS - 2)
  expect(world.events).toEqual([expect.stringMatching(/^\d+ beta is off$/)])
  expect(world.core.cluster().members.peers.get(beta)).toMatchObject({ health: 'dead', fenced: { by: 'switch' } })
})

test.each([0.5, 1.9])('a fence program needs %s s: its "off" counts at warntime, not earlier or later', async takes => {
  const world = await newWorld([['management board']])
  await world.hear(5)
  Object.assign(world.plugs['management board']!, { is: 'off', takes })
  const health = () => world.core.cluster().members.peers.get(beta)!.health
  const seen: string[] = []
  for (let second = 0; second < 4; second++) {
    await world.silence(1)
    seen.push(health())
  }
  expect(seen).toEqual(['up', 'up', 'dead', 'dead'])
  expect(world.core.cluster().members.peers.get(beta)!.fenced).toMatchObject({ by: 'switch' })
})

test('an "off" from before the last heartbeat, or about an earlier boot, does not make a late node dead', async () => {
  const world = await newWorld([['management board']])
  await world.hear(5)
  const askedAtMs = world.clock.nowMs() - 3_000
  await world.silence(deadS - 2)
  const health = () => world.core.cluster().members.peers.get(beta)!.health
  world.core.post({ type: 'off', node: beta, boot: 'b', askedAtMs })
  world.core.post({ type: 'off', node: beta, boot: 'b0', askedAtMs: world.clock.nowMs() })
  expect(health()).toBe('late')
  world.core.post({ type: 'off', node: beta, boot: 'b', askedAtMs: world.clock.nowMs() })
  expect(health()).toBe('dead')
})

test('beta hangs: it is switched off, and asked before it counts as fenced', async () => {
  const world = await newWorld()
  await world.hear(5)
  await world.silence(deadS + 5)
  expect(world.events.map(event => event.replace(/^\d+ /, ''))).toEqual(['off b', 'beta is fenced'])
  expect(world.fencer.proofOf(beta)).toEqual({ off: { atMs: expect.any(Number), tookMs: 1_000 } })
})

test('the node that holds off waits for 30 s, and gives no order when beta is heard again', async () => {
  const world = await newWorld([['b']], false)
  await world.hear(5)
  await world.silence(deadS + 25)
  expect(world.events).toEqual([])
  await world.hear(60)
  expect(world.events).toEqual([])
  await world.silence(deadS + 40)
  expect(world.events).toHaveLength(2)
  const [order] = world.events
  expect(Number.parseInt(order!, 10)).toBeGreaterThanOrEqual(5 + deadS + 25 + 60 + deadS + 29)
})

test('"off" does not count if the power switch has not said "on" since the present boot of beta', async () => {
  const world = await newWorld()
  await world.hear(5)
  // beta starts again. Its board still gives an old answer, and that of the order is wrong as well.
  world.view = c => {
    const peer = c.members.peers.get(beta)!
    return { ...c, members: { ...c.members, peers: new Map([[beta, { ...peer, boot: 'b2' }]]) } }
  }
  world.plugs['b']!.says = 'off'
  await world.hear(5)
  expect(texts(world)).toEqual([
    'error: the power switch of beta is not reliable: fence_x plug=b says off, but beta is running',
  ])
  expect(world.log).toHaveLength(1)
  await world.silence(deadS + 50)
  expect(world.events.join()).not.toContain('fenced')
  expect(texts(world)).toEqual([
    'error: beta could not be switched off: fence_x plug=b says that beta is off, but it has not said "on" since beta started, so its answer is not trusted',
  ])
})

test('beta was never heard since this manager started: "off" counts if the power switch ever said "on"', async () => {
  const before = await newWorld()
  await before.hear(5)
  before.fencer.close()
  await eventually(() =>
    expect(JSON.parse(readFileSync(join(stateDir, 'fencing.json'), 'utf8')).on).toEqual({ 'beta fence_x plug=b': 'b' }),
  )
  const after = await newWorld()
  after.plugs['b']!.is = 'off'
  await after.silence(200)
  expect(after.events.join()).toContain('beta is fenced')

  writeFileSync(join(stateDir, 'fencing.json'), '{"version":1,"on":')
  const damaged = await newWorld()
  damaged.plugs['b']!.is = 'off'
  await damaged.silence(200)
  expect(damaged.events.join()).not.toContain('fenced')
})

test('a test has found a wrong "off": the earlier "on" no longer counts, and is removed from the disk', async () => {
  const world = await newWorld()
  await world.hear(5)
  world.plugs['b']!.says = 'off'
  void world.fencer.test(beta, () => undefined)
  await world.hear(5)
  await world.silence(deadS + 20)
  expect(world.events.join()).not.toContain('fenced')
  await eventually(() => expect(JSON.parse(readFileSync(join(stateDir, 'fencing.json'), 'utf8')).on).toEqual({}))
})

test('a power switch that does not answer is shown at once, and asked again after 30 s', async () => {
  const world = await newWorld()
  world.plugs['b']!.says = 'error'
  await world.hear(5)
  expect(texts(world)).toEqual(['error: the power switch of beta does not answer: b: exit code'])
  world.plugs['b']!.says = undefined
  await world.hear(35)
  expect(texts(world)).toEqual([])
  expect(world.log.at(-1)).toBe('info: the power switch of beta answers as it should')
})

test('a power switch that does not answer stays a problem when its node falls silent', async () => {
  const world = await newWorld()
  world.plugs['b']!.says = 'error'
  await world.hear(5)
  await world.silence(deadS + 2)
  expect(texts(world)).toContain('error: the power switch of beta does not answer: b: exit code')
})

test('alpha has just booted, and its fence program needs 15 s to start: that is no failure', async () => {
  const world = await newWorld()
  world.plugs['b']!.takes = 15
  await world.hear(30)
  expect(world.log).toEqual([])
  world.plugs['b']!.is = 'off'
  await world.silence(deadS + 60)
  expect(world.events.at(-1)).toContain('beta is fenced')
})

test('beta loses its power while it is being asked: its power switch is not blamed', async () => {
  const world = await newWorld()
  world.plugs['b']!.says = 'error' // so it is asked again after 30 s
  await world.hear(30)
  world.plugs['b'] = { is: 'off' }
  await world.silence(deadS + 5)
  expect(world.log).toEqual([expect.stringContaining('does not answer')])
})

test('two nodes that cannot reach the power switches take turns', async () => {
  const [first, second] = [await newWorld([['b']], true), await newWorld([['b']], false)]
  const ordersOf = async (world: World): Promise<Set<number>> => {
    world.plugs['b']!.order = 'refused'
    await world.hear(5)
    await world.silence(deadS + 170)
    const times = world.events.map(event => Number.parseInt(event, 10) - 5 - deadS)
    return new Set(times.map(seconds => Math.floor((seconds + 2) / 30))) // a turn begins up to 2 s earlier
  }
  expect([...(await ordersOf(first))]).toEqual([0, 4])
  expect([...(await ordersOf(second))]).toEqual([1, 5])
  expect(first.log).toHaveLength(1)
})

test('a device that is late switches beta off after the attempt: that still counts', async () => {
  const world = await newWorld()
  world.plugs['b']!.order = 'late'
  await world.hear(5)
  await world.silence(deadS + 5)
  await world.clock.advance(40_000) // without another request of the core
  expect(world.log).toEqual([expect.stringMatching(/^ERROR: beta could not be switched off: b: timed out; once/)])
  expect(world.events.at(-1)).toContain('beta is fenced')
  expect(texts(world)).toEqual([])
})

test('a device reports a failure although it has switched beta off', async () => {
  const world = await newWorld()
  world.plugs['b']!.order = 'works, but fails'
  await world.hear(5)
  await world.silence(deadS + 5)
  expect(world.events.at(-1)).toContain('beta is fenced')
})

test('the board is silent: the second fence line switches off both sockets', async () => {
  const world = await newWorld([['board'], ['left', 'right']])
  await world.hear(5)
  world.plugs['board']!.says = 'nothing'
  await world.silence(deadS + 35)
  const order = world.events.map(event => event.replace(/^\d+ /, ''))
  expect(order.slice(-3)).toEqual(['off left', 'off right', 'beta is fenced'])
})

test('only one of two sockets can be switched off: beta is not fenced', async () => {
  const world = await newWorld([['left', 'right']])
  world.plugs['right']!.order = 'refused'
  await world.hear(5)
  await world.silence(deadS + 45)
  expect(world.events.join()).not.toContain('fenced')
  expect(texts(world)[0]).toContain('right: refused')
})

test('an attempt ends when this node may no longer take over anything', async () => {
  const world = await newWorld([['b']], false)
  await world.hear(5)
  await world.silence(deadS + 10)
  world.view = c => ({ ...c, standby: true })
  await world.silence(60)
  expect(world.events.filter(event => event.includes('off'))).toEqual([])
})

test('tandem fence test prints a line for each device, and fails if one is wrong', async () => {
  const world = await newWorld([['b'], ['c']])
  world.plugs['a'] = { is: 'on' }
  await world.hear(5)
  const type = async (node?: string) => {
    const lines: string[] = []
    const result = world.fencer.test(node, line => lines.push(line))
    await world.clock.advance(5_000)
    return { lines, code: (await result).code }
  }
  expect(await type()).toEqual({
    code: 0,
    lines: [
      'alpha: fence_x plug=a says on (0.5 s)',
      'beta: fence_x plug=b says on (0.5 s)',
      'beta: fence_x plug=c says on (0.5 s)',
    ],
  })
  world.plugs['c']!.is = 'off'
  expect(await type('beta')).toMatchObject({
    code: 1,
    lines: [expect.any(String), 'beta: WRONG, fence_x plug=c says off, but beta is running (0.5 s)'],
  })
  expect(await type('gamma' as NodeId)).toEqual({ code: 2, lines: [] })
  world.plugs['b']!.is = 'off'
  await world.silence(deadS + 5)
  expect(await type('beta')).toMatchObject({ code: 0 })
})

test('the reason of a failure is the answer of the device, not the time limit that ended the last try', async () => {
  const world = await newWorld()
  await world.hear(5)
  Object.assign(world.plugs['b']!, { order: 'refused', takes: 4 })
  await world.silence(deadS + 29)
  expect(texts(world)).toEqual(['error: beta could not be switched off: b: refused'])
})

/** beta was fenced and is switched on again. A new manager on alpha has its groups, and still knows the last heartbeat of beta. */
async function restartedWorld(isGroupWaiting: boolean): Promise<World> {
  const before = await newWorld()
  await before.hear(5)
  await before.silence(deadS + 5)
  expect(before.events.at(-1)).toMatch(/beta is fenced/)
  before.core.obey()
  await eventually(() => expect(readFileSync(join(stateDir, 'fencing.json'), 'utf8')).toContain('"off":{"beta"'))
  const world = await newWorld()
  world.core.hear()
  world.view = c => {
    const peers = new Map(c.members.peers).set(beta, { ...c.members.peers.get(beta)!, isReportOld: true })
    return { ...c, members: { ...c.members, peers }, ...(!isGroupWaiting && { groups: before.core.cluster().groups }) }
  }
  return world
}

test('a restarted manager gives a node that was off 10 minutes to boot', async () => {
  const world = await restartedWorld(false)
  await world.silence(590)
  expect(world.events).toEqual([])
  await world.silence(150)
  expect(world.events).toEqual([expect.stringMatching(/off b$/), expect.stringMatching(/beta is fenced$/)])
})

test('a restarted manager switches a booting node off again if a group waits for that', async () => {
  const world = await restartedWorld(true)
  await world.silence(deadS + 5)
  expect(world.events).toEqual([expect.stringMatching(/off b$/), expect.stringMatching(/beta is fenced$/)])
})

test('with a short turn, the order is given when that turn begins', async () => {
  const world = await newWorld([['b']], false, 8_000)
  await world.hear(5)
  await world.silence(deadS + 15)
  expect(world.events).toEqual([`${4 + deadS + 8} off b`, `${4 + deadS + 9} beta is fenced`])
})

test('an order that does not fit into a short turn is ended and does not count, and the usual turn follows', async () => {
  const world = await newWorld([['b']], false, 8_000)
  await world.hear(5)
  world.plugs['b']!.takes = 7
  await world.silence(deadS + 29)
  expect(world.events).toEqual([expect.stringMatching(/^2[2-4] off b$/)])
  expect(texts(world)).toEqual([expect.stringContaining('beta could not be switched off: b: still running')])
  await world.silence(30)
  expect(world.events.slice(1)).toEqual([expect.stringMatching(/off b$/), expect.stringMatching(/beta is fenced$/)])
  expect(texts(world)).toEqual([expect.stringContaining('warning: a fence_turn of 8 s is too short')])
})
