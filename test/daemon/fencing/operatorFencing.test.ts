/** An operator on alpha switches off other nodes. Each node has a plug, and runs while the plug that it is connected to is on. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { NodeId } from '../../../src/common/types.ts'
import type { Cluster } from '../../../src/core/state.ts'
import type { CallDevice } from '../../../src/daemon/fencing/fenceProgram.ts'
import { openFencer } from '../../../src/daemon/fencing/fencer.ts'
import { openOperatorFencing } from '../../../src/daemon/fencing/operatorFencing.ts'
import { openProvenFile } from '../../../src/daemon/fencing/powerSwitch.ts'
import type { OrderTarget } from '../../../src/daemon/fencing/proofs.ts'
import type { FenceRequest } from '../../../src/protocol/requests.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { eventually } from '../../eventually.ts'

let stateDir: string
beforeEach(() => {
  stateDir = mkdtempSync(join(tmpdir(), 'tandem-operator-'))
})
afterEach(() => eventually(() => rmSync(stateDir, { recursive: true, force: true })))

const bootMs = 90_000
const deadMs = 10_000

interface Machine {
  isOn: boolean
  /** When its heartbeats began or ended. */
  sinceMs: number
  boots: number
  /** It stays silent when it is switched on. */
  isBroken?: true
}

/** `is late`: the plug reports a failure, and switches off 40 s later. */
type Fault = 'says off and does nothing' | 'confirms and does nothing' | 'refuses' | 'is late'

async function newWorld(names: readonly string[] = ['alpha', 'beta'], host = { boot: 'first', wallMs: 0 }) {
  const clock = fakeClock(1_000_000)
  const machines = new Map<string, Machine>(names.map(name => [name, { isOn: true, sinceMs: 0, boots: 1 }]))
  /** Which machine is connected to the plug of a node. */
  const cables = new Map(names.map(name => [name, name]))
  const faults = new Map<string, Fault>()
  const ordered = new Set<string>()
  const owners = new Map([
    ['web', 'alpha'],
    ['db', 'beta'],
  ])
  const events: string[] = []

  const call: CallDevice = async ({ parameters }, action) => {
    const plug = parameters.get('plug')!
    const machine = machines.get(cables.get(plug)!)!
    const fault = faults.get(plug)
    await new Promise<void>(resolve => clock.after(1_000, resolve))
    if (action === 'status') {
      const isOff = fault === 'says off and does nothing' ? ordered.has(plug) : !machine.isOn
      return { code: isOff ? 2 : 0, text: '' }
    }
    events.push(`${action} ${plug}`)
    const isFirst = !ordered.has(plug)
    ordered.add(plug)
    const isOn = action === 'on'
    const change = (): void => {
      if (isOn === machine.isOn) return
      const sinceMs = clock.nowMs() + (isOn ? bootMs : 0)
      Object.assign(machine, { isOn, sinceMs, boots: machine.boots + (isOn ? 1 : 0) })
    }
    if (fault === 'is late' && !isOn) {
      if (isFirst) clock.after(40_000, change)
      return { code: 1, text: `plug ${plug} does not react` }
    }
    if (fault === 'refuses') return { code: 1, text: `plug ${plug} refuses` }
    if (fault === undefined || isOn) change()
    return { code: 0, text: '' }
  }

  const healthOf = ({ isOn, sinceMs, isBroken, boots }: Machine): 'up' | 'late' | 'dead' => {
    if (isOn) return clock.nowMs() >= sinceMs && !(isBroken && boots > 1) ? 'up' : 'dead'
    const silentMs = clock.nowMs() - sinceMs
    return silentMs < deadMs / 2 ? 'up' : silentMs < deadMs ? 'late' : 'dead'
  }
  const others = names.filter(name => name !== 'alpha')
  const timing = { keepaliveMs: 1_000, warntimeMs: 5_000, deadtimeMs: deadMs, initdeadMs: 60_000 }
  const state = (): Cluster => {
    const peers = others.map(node => {
      const machine = machines.get(node)!
      return [node, { node, health: healthOf(machine), boot: `${machine.boots}`, left: false, deadtimeMs: deadMs }]
    })
    const traces = others.map(node => [node, { heardAtMs: machines.get(node)!.isOn ? clock.nowMs() : 0 }])
    const groups = [...owners].map(([name, owner]) => [name, { assignment: { owner } }])
    const homes = { homes: names }
    return {
      config: {
        self: 'alpha',
        nodes: names,
        fencing: true,
        timing,
        groups: [...owners.keys()].map(name => ({ name, ...homes })),
      },
      members: { timing, peers: new Map(peers as never), traces: new Map(traces as never) },
      groups: new Map(groups as never),
    } as unknown as Cluster
  }
  const status = { troubles: [] as Status['problems'], groupState: 'running' }
  const quickStatus = (): Status => {
    const nodes = names.map(name => ({ name, state: healthOf(machines.get(name)!) }))
    const groups = [...owners].map(([name, owner]) => ({ name, owner, on: [owner], state: status.groupState }))
    return { nodes, groups, problems: status.troubles } as unknown as Status
  }
  const node: OrderTarget = {
    state,
    quickStatus,
    async order(order) {
      events.push(order.verb === 'move' ? `move ${order.group} to ${order.to}` : order.verb)
      if (order.verb === 'move') owners.set(order.group, order.to)
      return { code: 0, text: '', moved: [] }
    },
    plan: () => ({ code: 0, text: '', moved: [] }),
  }

  const proven = openProvenFile(join(stateDir, 'fencing.json'), () => undefined)
  await proven
  const fencer = openFencer({
    fences: new Map(
      names.map(name => [name as NodeId, [[{ program: 'fence_x', parameters: new Map([['plug', name]]) }]]]),
    ),
    dirs: { stateDir, runDir: stateDir },
    fenced: () => undefined,
    off: () => undefined,
    say: () => undefined,
    tools: { clock, call, proven },
  })
  const notes: string[] = []
  const operator = openOperatorFencing({
    fencer,
    node: () => node,
    noted: note => notes.push(note.code),
    say: () => undefined,
    clock,
    clocks: () => host,
  })
  /** Types the order, and lets the time pass until it has ended. */
  async function type(request: FenceRequest) {
    const told: string[] = []
    let result: { code: number; text: string } | undefined
    void operator
      .answer(request, line => told.push(line))
      .then(answer => {
        result = answer
      })
    while (result === undefined) {
      fencer.look(state())
      await clock.advance(1_000)
    }
    return { ...result, told }
  }
  const prove = (name: string) => type({ verb: 'fence-prove', node: name })
  const statusOf = (name: string) => fencer.withTest({ name } as never).fence!
  return { clock, machines, cables, faults, owners, events, notes, status, type, prove, fencer, statusOf, operator }
}

test('fencing of beta is proven: its group moves away and back, and the result is kept', async () => {
  const world = await newWorld()
  expect(world.statusOf('beta').proven).toBeUndefined()
  const { code, text, told } = await world.prove('beta')
  expect({ code, text }).toEqual({ code: 0, text: 'fencing of beta is proven: off after 2.0 s' })
  expect(world.events).toEqual([
    'disarm',
    'move db to alpha',
    'off beta',
    'fence-confirm',
    'on beta',
    'arm',
    'move db to beta',
  ])
  expect(told.join('\n')).toContain('beta: back after 9')
  expect(world.statusOf('beta')).toMatchObject({ proven: { tookS: 2 }, problems: [] })

  const { proven } = world.statusOf('beta')
  await world.fencer.saveProof('alpha' as NodeId, {}) // waits for the disk
  const later = await newWorld() // after a restart of tandemd
  expect(later.statusOf('beta')).toMatchObject({ proven, problems: [] })
  expect(await later.fencer.unfinished()).toEqual([])
})

test('the cables of beta and gamma are swapped: gamma gets its power back, and the mistake is shown', async () => {
  const world = await newWorld(['alpha', 'beta', 'gamma'])
  world.cables.set('beta', 'gamma').set('gamma', 'beta')
  const { code, text } = await world.prove('beta')
  expect({ code, text }).toEqual({
    code: 1,
    text: 'the power switch in the fence line of beta is the wrong one: it switches off gamma',
  })
  expect(world.events.slice(2)).toEqual(['off beta', 'on beta', 'arm', 'move db to beta'])
  expect(world.machines.get('gamma')).toMatchObject({ isOn: true, boots: 2 })
  expect(world.statusOf('beta')).toMatchObject({ problems: [{ level: 'error', text }] })
  expect(world.statusOf('beta').proven).toBeUndefined()

  world.cables.set('beta', 'beta').set('gamma', 'gamma')
  expect(await world.prove('beta')).toMatchObject({ code: 0 })
  expect(world.statusOf('beta').problems).toEqual([])
})

test.each([
  [
    'says off and does nothing',
    'the power switch in the fence line of beta is the wrong one: it says off, but beta is',
  ],
  ['confirms and does nothing', 'beta could not be switched off: fence_x plug=beta says that beta is still on'],
  ['refuses', 'beta could not be switched off: plug beta refuses'],
] as const)('the power switch %s: beta gets its group back', async (fault, why) => {
  const world = await newWorld()
  world.faults.set('beta', fault)
  const { code, text } = await world.prove('beta')
  expect({ code, text }).toEqual({ code: 1, text: expect.stringContaining(why) })
  expect(world.events.slice(-2)).toEqual(['arm', 'move db to beta'])
  expect(world.statusOf('beta').problems).toMatchObject([{ text: expect.stringContaining(why) }])
})

test('the power switch is late: beta is switched on again, and only then gets its group back', async () => {
  const world = await newWorld()
  world.faults.set('beta', 'is late')
  expect(await world.prove('beta')).toMatchObject({ code: 1, text: expect.stringContaining('does not react') })
  expect(world.machines.get('beta')).toMatchObject({ isOn: true, boots: 2 })
  expect(world.events.slice(-3)).toEqual(['on beta', 'arm', 'move db to beta'])
})

test('beta does not come back: its group stays on alpha, and fail-over works again', async () => {
  const world = await newWorld()
  world.machines.get('beta')!.isBroken = true
  const { code, text } = await world.prove('beta')
  expect(code).toBe(1)
  expect(text).toMatch(/^fencing of beta is proven: off after 2.0 s; beta did not come back within 15 min/)
  expect(text).toContain('tandem move db --to beta')
  expect(world.events.slice(-2)).toEqual(['on beta', 'arm'])
  expect(world.owners.get('db')).toBe('alpha')
})

test.each([
  ['switches beta on', 600_000, ['on beta']],
  ['two hours later, switches nothing', 7_200_000, []],
])('alpha loses its power in the test: it says that the switches are swapped, and %s', async (_, wallMs, events) => {
  const world = await newWorld()
  world.cables.set('beta', 'alpha')
  void world.operator.answer({ verb: 'fence-prove', node: 'beta' }, () => undefined)
  while (!world.events.includes('disarm')) await world.clock.advance(500)
  // It is on the disk before the order, which takes a second.
  await eventually(() => expect(readFileSync(join(stateDir, 'fencing.json'), 'utf8')).toContain('swapped'))
  expect(world.events).not.toContain('off beta')
  const after = await newWorld(undefined, { boot: 'second', wallMs })
  for (let second = 0; second < 120; second++) await after.clock.advance(1_000)
  expect(after.events).toEqual(events) // in particular, no "arm"
  expect(after.statusOf('beta').problems).toMatchObject([{ text: expect.stringContaining('swapped') }])
})

test('the test is refused while something else is wrong, and on the node itself', async () => {
  const world = await newWorld()
  expect(await world.prove('alpha')).toMatchObject({
    code: 4,
    text: expect.stringContaining('type the command on beta'),
  })
  expect(await world.prove('delta')).toMatchObject({ code: 4, text: 'no node delta; ha.cf lists alpha, beta' })
  world.status.troubles = [{ level: 'error', code: 'LINK', text: 'no heartbeats from beta over eth1' }]
  expect(await world.prove('beta')).toMatchObject({ code: 4, text: expect.stringContaining('over eth1') })
  world.status.troubles = [{ level: 'error', code: 'FENCE', text: 'the power switch of beta does not answer' }]
  expect(await world.prove('beta')).toMatchObject({ code: 0 })
  expect(world.notes).toEqual(['refused', 'refused', 'refused', 'ordered'])
})

test('a node that could not stop its group is switched off, a healthy one only with --accept-outage', async () => {
  const world = await newWorld()
  const off = { verb: 'fence-off', node: 'beta', reason: 'hangs' } as const
  expect(await world.type(off)).toMatchObject({
    code: 4,
    text: expect.stringMatching(/good health.*tandem fence off beta --accept-outage --reason WHY/),
  })
  expect(world.events).toEqual([])
  world.status.troubles = [{ level: 'error', code: 'ISOLATED', text: 'this node is cut off' }]
  world.status.groupState = 'blocked'
  expect(await world.type(off)).toMatchObject({ code: 4, text: expect.stringContaining('no contact') })
  world.status.troubles = []
  const order = world.operator.answer(off, () => undefined)
  expect(world.operator.underWay()).toContain('ordered to switch off beta')
  expect(await world.type(off)).toMatchObject({ code: 4, text: world.operator.underWay() })
  while (world.machines.get('beta')!.isOn) await world.clock.advance(500)
  await world.clock.advance(deadMs + 5_000)
  Object.assign(world.status, { groupState: 'running' })
  world.owners.set('db', 'alpha') // the other parts of tandemd take over the group
  await world.clock.advance(1_000)
  expect(await order).toEqual({ code: 0, text: 'beta is off' })
  expect(world.events).toEqual(['off beta'])
  expect(world.statusOf('beta').proven).toBeDefined()
})
