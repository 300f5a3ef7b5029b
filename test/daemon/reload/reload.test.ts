import { describe, expect, test } from 'vitest'
import type { Group, Job, LinkName, Outcome } from '../../../src/common/types.ts'
import type { Link, Settings } from '../../../src/config/settings.ts'
import type { Saved } from '../../../src/core/events.ts'
import { carriedStops, whyRefused, wouldStart } from '../../../src/core/newFiles.ts'
import { removals } from '../../../src/core/newLines.ts'
import { nothingSaved } from '../../../src/core/state.ts'
import { mustPause, peersLostBy, trialMs } from '../../../src/daemon/reload/connectionTrial.ts'
import { connectionChanges, type ReloadableNode, stopRemoved, whyNotNow } from '../../../src/daemon/reload/reload.ts'
import type { StoredState } from '../../../src/daemon/state/stateFile.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { eventually } from '../../eventually.ts'
import { alpha, beta, type Core, db, groups, newCore, web, wellCore } from '../cores.ts'

const next = (core: Core, changes: Partial<Settings>): string | undefined =>
  whyRefused(core.cluster(), { self: alpha, nodes: [alpha, beta], groups, ...changes } as Settings, core.nowMs())

test('a running resource must be in the new files; groups on other nodes may change', () => {
  const core = wellCore()
  expect(next(core, {})).toBeUndefined()
  const first = groups[0]!.resources[0]!
  const text = `${first.name} runs here, and the new haresources does not list it; if that is intended, type first: tandem stop web`
  expect(next(core, { groups: groups.slice(1) })).toBe(text)
  expect(next(core, { groups: groups.slice(0, 1) })).toBeUndefined()
  const shorter = { ...groups[0]!, resources: groups[0]!.resources.slice(1) }
  expect(next(core, { groups: [shorter, groups[1]!] })).toBeUndefined() // it is stopped first
  const other = { ...groups[0]!, name: 'shop' as typeof web, resources: [{ ...first, name: 'other' }] }
  expect(next(core, { groups: [other, groups[1]!] })).toBe(text)
  const longer = { ...groups[1]!, resources: [...groups[1]!.resources, first] }
  expect(next(core, { groups: [shorter, longer] })).toBeUndefined()
  const moved = { ...groups[0]!, homes: [...groups[0]!.homes].reverse() }
  expect(next(core, { groups: [moved, groups[1]!] })).toBeUndefined()
})

test('before a resource is removed, those after it in the line stop too, but an address is removed alone', () => {
  const stops = (words: string, keep: string): readonly (readonly number[])[] => {
    const resources = words.split(' ').map(name => ({ name, agent: name, args: [], address: name.startsWith('10.') }))
    const one = { ...groups[0]!, resources }
    const core = newCore([], { groups: [one] })
    return removals(core.cluster(), [
      { ...one, resources: resources.filter(({ name }) => keep.split(' ').includes(name)) },
    ]).map(({ at }) => at)
  }
  expect(stops('10.0.0.9 disk web', '10.0.0.9 disk web')).toEqual([])
  expect(stops('10.0.0.9 disk web', '10.0.0.9 disk')).toEqual([[2]])
  expect(stops('10.0.0.9 disk web', 'disk web')).toEqual([[0]])
  expect(stops('10.0.0.9 disk web', '10.0.0.9 web')).toEqual([[2, 1]])
  expect(stops('10.0.0.9 disk web mail', 'disk mail')).toEqual([[3, 2, 0]])
})

test('a running node may be removed from the list if it is in standby, and its groups have moved', () => {
  const core = wellCore()
  core.hear({ db: { state: 'running' } }, { standby: true })
  expect(next(core, { nodes: [alpha] })).toMatch(/^beta is running/)
  core.order({ verb: 'takeover', scope: 'all' })
  core.obey()
  core.hear({ db: { state: 'stopped' } })
  expect(next(core, { nodes: [alpha] })).toMatch(/^beta is running/)
  core.hear({ db: { state: 'stopped' } }, { standby: true })
  core.obey()
  expect(next(core, { nodes: [alpha] })).toBeUndefined()
})

test('a running node may not be removed from the list; one that was shut down or is dead may be', () => {
  const core = wellCore()
  expect(next(core, { nodes: [alpha] })).toMatch(
    /^beta is running, and the new ha\.cf does not list it; to remove it from the cluster, type: tandem node remove beta$/,
  )
  core.hear({ db: { state: 'stopped' } }, { leaving: true, left: true })
  core.obey()
  expect(next(core, { nodes: [alpha] })).toBeUndefined()
  const other = wellCore()
  other.silence(12_000)
  other.obey()
  expect(next(other, { nodes: [alpha] })).toBeUndefined()
})

test('is refused with another node name, during a job, and while the node is leaving', () => {
  const core = wellCore()
  expect(next(core, { self: 'gamma' as typeof alpha })).toContain(
    'the name of this node has changed from alpha to gamma',
  )
  core.order({ verb: 'standby' })
  expect(next(core, {})).toBe(`${web} is being stopped; try again when that is over`)
  core.post({ type: 'leave' })
  expect(next(core, {})).toBe('this node is shutting down')
  expect(next(newCore(), {})).toMatch(/is being checked; try again when that is over$/)
})

test('is refused while a resource runs here that has no script any more', () => {
  const why = whyRefused(wellCore().cluster(), { self: alpha, groups } as Settings, 0, ['svc: /x/svc is gone'])
  expect(why).toBe('svc: /x/svc is gone; tandem status shows what to do')
})

test('a group that an operator has stopped keeps that under a new name, and is not started by another line', () => {
  const core = wellCore()
  const renamed = { ...groups[0]!, name: 'disc' as typeof web }
  const [disk, ...rest] = groups[0]!.resources
  const taken = { ...groups[1]!, resources: [...groups[1]!.resources, disk!] }
  core.order({ verb: 'stop', group: web })
  core.obey()
  const { operatorStops } = core.cluster().disk.saved
  expect([...carriedStops(operatorStops, groups, [renamed, groups[1]!]).keys()]).toEqual([web, renamed.name])
  expect(carriedStops(operatorStops, groups, groups)).toBe(operatorStops)
  expect(next(core, { groups: [renamed, groups[1]!] })).toBeUndefined()
  expect(next(core, { groups: groups.slice(1) })).toBeUndefined()
  expect(next(core, { groups: [{ ...groups[0]!, resources: rest }, taken] })).toBe(
    'web was stopped by an operator, and the new haresources lists disk in the line of db, so Tandem would start it; leave disk in the line of web, or type first: tandem start web',
  )
  core.order({ verb: 'start', group: web })
  core.obey()
  expect(next(core, { groups: [{ ...groups[0]!, resources: rest }, taken] })).toBeUndefined()
})

describe('while a removed resource is being stopped', () => {
  const [both, ...others] = groups
  const shorter = {
    self: alpha,
    nodes: [alpha, beta],
    groups: [{ ...both!, resources: [both!.resources[0]!] }, ...others],
  }
  /** Reloads without the last resource of web. `meanwhile` happens during its stop. */
  async function reload(core: Core, meanwhile: () => void): Promise<string | undefined> {
    const perform = async ({ op }: Job): Promise<Outcome> => {
      if (op === 'stop') meanwhile()
      return op === 'probe' ? { ok: true, statuses: ['running', 'stopped'] } : { ok: true }
    }
    return stopRemoved(
      shorter as unknown as Settings,
      { perform },
      { state: core.cluster, post: core.post, clock: monotonicClock },
    )
  }
  const jobs = (core: Core) => core.effects.flatMap(effect => (effect.type === 'run' ? effect.job : []))

  test('a shutdown ends the reload, and goes on', async () => {
    const core = wellCore()
    expect(await reload(core, () => {})).toBeUndefined()
    const leaving = wellCore()
    expect(await reload(leaving, () => leaving.post({ type: 'leave' }))).toBe('this node is shutting down')
    await eventually(() => expect(jobs(leaving).at(-1)).toMatchObject({ group: web, op: 'stop', first: 0, last: 0 }))
  })

  test('a resource whose stop has failed may still run, whatever its status says then', async () => {
    const core = wellCore()
    const perform = async ({ op }: Job): Promise<Outcome> =>
      op === 'probe' ? { ok: true, statuses: ['stopped', 'stopped'] } : { ok: false, why: 'no' }
    const loop = { state: core.cluster, post: core.post, clock: monotonicClock }
    expect(await stopRemoved(shorter as unknown as Settings, { perform }, loop)).toContain('could not be stopped')
    await eventually(() => expect(jobs(core).at(-1)).toMatchObject({ op: 'start', first: 0 }))
    expect(core.cluster().groups.get(web)!.run.live).toBe(2)
  })

  test('the reload waits for the start of another group that begins then', async () => {
    const core = wellCore()
    const takeOver = (): void => {
      core.order({ verb: 'takeover', scope: 'all' })
      core.hear({ db: { state: 'stopped' } })
      setTimeout(core.obey, 50)
    }
    expect(await reload(core, takeOver)).toBeUndefined()
    expect(core.cluster().groups.get(db)!.run).toMatchObject({ up: 1, job: undefined })
  })
})

const bcast = (device: string, port = 694): Link => ({
  kind: 'bcast',
  name: `bcast ${device}` as LinkName,
  device,
  port,
})
const secret = (byte: number): Uint8Array => new Uint8Array(32).fill(byte)
const was = {
  clusterName: 'ours',
  links: [bcast('eth0')],
  keys: { send: 1, secrets: new Map([[1, secret(1)]]) },
} as unknown as Settings
const changed = (changes: Partial<Settings>): readonly string[] =>
  connectionChanges(was, { ...was, ...changes }).map(({ what }) => what)

test('changes that could cut a node off are named, and no others', () => {
  expect(changed({ autoFailback: true, links: [bcast('eth0')] })).toEqual([])
  expect(changed({ clusterName: 'theirs' })).toEqual(['the name of the cluster (cluster theirs)'])
  expect(changed({ links: [bcast('eth0', 695)] })).toEqual(['the port (695 instead of 694)'])
  expect(changed({ links: [bcast('eth1')] })).toEqual(['the links (bcast eth1 is new, bcast eth0 is gone)'])
  expect(changed({ keys: { send: 1, secrets: new Map([[1, secret(2)]]) } })).toEqual(['the keys in authkeys'])
})

test('a trial lasts for warntime, but ends before a node that is not heard stops its groups', () => {
  const timing = (keepaliveMs: number, warntimeMs: number, deadtimeMs: number) =>
    trialMs({ keepaliveMs, warntimeMs, deadtimeMs, initdeadMs: deadtimeMs })
  expect(timing(200, 1_000, 4_000)).toBe(1_000)
  expect(timing(1_000, 8_000, 10_000)).toBeLessThan(5_000)
  expect(timing(1_000, 1_500, 10_000)).toBe(2_500)
  expect(timing(2_000, 60_000, 120_000)).toBe(20_000)
})

test('a trial ends before any resource is stopped: during a trial this node notices no death', async () => {
  const core = wellCore()
  const done: string[] = []
  const node: ReloadableNode = {
    clock: monotonicClock,
    state: core.cluster,
    missingScripts: () => [],
    async peersLostBy() {
      done.push('trial')
      return []
    },
    endTrial: () => void done.push('end'),
    stopRemoved: async () => undefined,
  }
  const old = { ...was, self: alpha, nodes: [alpha, beta], groups } as Settings
  expect(
    await whyNotNow(node, { save: async () => {} }, old, { ...old, clusterName: 'theirs' }, () => {}),
  ).toBeUndefined()
  expect(done).toEqual(['trial', 'end'])
})

test.each([
  ['is heard again', 'up'],
  ['is dead', 'dead'],
])(
  'a trial waits until a silent node %s: otherwise it would not notice that it cuts that node off',
  async (_, then) => {
    const core = wellCore()
    const health = () => core.cluster().members.peers.get(beta)!.health
    core.silence(5_000)
    expect(health()).toBe('late')
    const atTrial: string[] = []
    const heartbeat = {
      async tryOut() {
        atTrial.push(health())
        return 0
      },
      restore() {},
    }
    const lost = peersLostBy({ nodes: [alpha, beta] } as unknown as Settings, heartbeat, core.cluster)
    setTimeout(() => (then === 'up' ? core.hear() : core.silence(6_000)), 50)
    expect(await lost).toEqual([])
    expect(atTrial).toEqual([then])
  },
)

test('saving the new name of a stopped group does not undo a stop of another group that is still being saved', async () => {
  const core = wellCore()
  core.order({ verb: 'stop', group: web })
  core.obey()
  const { saved } = core.cluster().disk
  const onDisk: string[] = []
  let isWriting = false
  const node = {
    clock: monotonicClock,
    state() {
      const c = core.cluster()
      return isWriting ? { ...c, disk: { ...c.disk, saved, asked: c.disk.saved } } : c
    },
    missingScripts: () => [],
    async peersLostBy() {
      core.order({ verb: 'stop', group: db })
      isWriting = true
      return []
    },
    endTrial() {},
    stopRemoved: async () => undefined,
  }
  async function save({ halts }: Partial<StoredState>): Promise<void> {
    isWriting = false
    onDisk.push(...halts!.map(({ group }) => group))
  }
  const old = { ...was, self: alpha, nodes: [alpha, beta], groups } as Settings
  const renamed = [{ ...groups[0]!, name: 'disc' as typeof web }, groups[1]!]
  await whyNotNow(node, { save }, old, { ...old, clusterName: 'theirs', groups: renamed }, () => {})
  expect(onDisk).toEqual([web, db, 'disc'])
})

test('the core goes on during a trial only in a pair that a failed trial cannot disturb', () => {
  const c = wellCore().cluster()
  const pauses = (config: object): boolean => mustPause({ ...c, config: { ...c.config, ...config } })
  expect(pauses({})).toBe(false)
  expect(pauses({ nodes: [alpha, beta, 'gamma'] })).toBe(true)
  expect(pauses({ pings: ['10.0.0.254'] })).toBe(true) // it has not answered
  expect(pauses({ timing: { ...c.config.timing, deadtimeMs: 5 * c.config.timing.keepaliveMs } })).toBe(true)
})

test('a running witness may be removed from the list without standby, because it runs no group', () => {
  const core = wellCore()
  core.order({ verb: 'takeover', scope: 'all' })
  core.obey()
  core.hear({ db: { state: 'stopped' } })
  core.obey()
  const c = core.cluster()
  const files = { self: alpha, nodes: [alpha], groups } as unknown as Settings
  expect(whyRefused(c, files, core.nowMs())).toMatch(/^beta is running/)
  expect(whyRefused({ ...c, config: { ...c.config, witness: beta } }, files, core.nowMs())).toBeUndefined()
})

describe('a stopped line is removed, and a new line has its address', () => {
  const line = (name: string, ...names: string[]) => ({
    ...groups[0]!,
    name: name as typeof web,
    resources: names.map(one => ({ name: one, agent: one, args: [], address: /^\d/.test(one) })),
  })
  const operatorStops = new Map([['lb' as typeof web, { count: 1, by: alpha }]]) as unknown as Saved['operatorStops']
  const fate = (was: Group[], next: Group[]) => ({
    stopped: [...carriedStops(operatorStops, was, next).keys()].filter(name => name !== 'lb'),
    refused: wouldStart({ ...nothingSaved, operatorStops }, was, next, 0) !== undefined,
  })
  const lb = line('lb', '10.0.0.9', 'haproxy')

  test('another service starts', () => {
    expect(fate([lb], [line('db', 'postgresql', '10.0.0.9')])).toEqual({ stopped: [], refused: false })
  })

  test.each([
    [lb, line('new', '10.0.0.9', 'haproxy')],
    [lb, line('new', '10.0.0.9')],
    [line('lb', '10.0.0.9'), line('new', '10.0.0.9', 'haproxy')],
  ])('the same service under a new name stays stopped: %#', (was, next) => {
    expect(fate([was], [next])).toEqual({ stopped: ['new'], refused: false })
  })

  test('the address of a stopped line that stays is not started by another line', () => {
    expect(fate([lb], [line('lb', 'haproxy'), line('db', 'postgresql', '10.0.0.9')]).refused).toBe(true)
  })
})

test('the log has a line for each resource that a reload stops', async () => {
  const core = wellCore()
  const [both, ...others] = groups
  const shorter = {
    self: alpha,
    nodes: [alpha, beta],
    groups: [{ ...both!, resources: [both!.resources[0]!] }, ...others],
  }
  const said: string[] = []
  await stopRemoved(
    shorter as unknown as Settings,
    { perform: async () => ({ ok: true }) },
    { state: core.cluster, post: core.post, clock: monotonicClock },
    text => said.push(text),
  )
  expect(said).toEqual(['Running web stop, because the line of web in haresources has changed'])
})
