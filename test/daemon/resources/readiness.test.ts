/** web runs on alpha, this node, and db on beta: whether db could start here is looked at now and then. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { cannot, type Hindrance, might } from '../../../src/agents/base/results.ts'
import {
  type Shortage,
  shortagesHere,
  startReadinessChecks,
  startShortageChecks,
} from '../../../src/daemon/resources/readiness.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { db, groups, newCore, web } from '../cores.ts'

const minute = 60_000

function around() {
  const core = newCore()
  core.obey()
  core.hear()
  core.hear()
  core.obey()
  const clock = fakeClock()
  const looked: string[] = []
  const said: string[] = []
  const now: { hindrances: readonly Hindrance[] } = { hindrances: [] }
  const changes = new Map<string, () => void>()
  const looks = startReadinessChecks({
    groups,
    clock,
    state: () => core.cluster(),
    async ready(group, at) {
      looked.push(`${group.name}/${at}`)
      return now.hindrances
    },
    follow(group, at, changed) {
      changes.set(`${group.name}/${at}`, changed)
      return () => changes.delete(`${group.name}/${at}`)
    },
    say: text => void said.push(text),
    post: event => core.post(event),
  })
  return { core, clock, looked, said, now, looks, changes }
}

test('checks only groups that do not run here, some time after the start and then every five minutes', async () => {
  const { clock, looked, looks, core } = around()
  expect(core.cluster().groups.get(web)!.run.up).toBe(2)
  await clock.advance(29_000)
  expect(looked).toEqual([])
  await clock.advance(2_000)
  expect(looked).toEqual(['db/0'])
  await clock.advance(5 * minute)
  expect(looked).toEqual(['db/0', 'db/0'])
  expect(looks.problems()).toEqual([])
  looks.end()
  await clock.advance(20 * minute)
  expect(looked).toHaveLength(2)
})

test('a problem is shown by status until it is solved, and logged once', async () => {
  const { clock, said, now, looks } = around()
  now.hindrances = [cannot('eth0 is down')]
  await clock.advance(11 * minute)
  const text = 'db might fail to start here: db: eth0 is down'
  expect(looks.problems()).toEqual([{ level: 'error', code: 'READY', text }])
  expect(said).toEqual([text])
  now.hindrances = []
  await clock.advance(5 * minute)
  expect(looks.problems()).toEqual([])
  now.hindrances = [cannot('eth0 is down')]
  await clock.advance(5 * minute)
  expect(said).toEqual([text, text])
})

test('old problems do not count once the group is moved here', async () => {
  const { core, clock, looked, now, looks } = around()
  now.hindrances = [cannot('eth0 is down')]
  await clock.advance(minute)
  expect(looks.problems()).toHaveLength(1)
  looked.length = 0
  core.order({ verb: 'move', group: db, to: core.cluster().config.self, accept: 'outage' })
  expect(looks.problems()).toEqual([])
  await clock.advance(5 * minute)
  expect(looked).toEqual([])
})

test('a change leads to one new check soon, even if more changes follow', async () => {
  const { clock, looked, now, looks, changes } = around()
  const change = changes.get('db/0')!
  change() // nothing was found yet that could be wrong now
  await clock.advance(29_000)
  expect(looked).toEqual([])
  now.hindrances = [might('r0 is not connected')]
  await clock.advance(2_000)
  now.hindrances = []
  for (let times = 0; times < 5; times += 1) change()
  expect(looks.problems()).toHaveLength(1)
  await clock.advance(6_000)
  expect(looked).toEqual(['db/0', 'db/0'])
  expect(looks.problems()).toEqual([])
  change()
  looks.end()
  expect(changes.size).toBe(0)
  await clock.advance(10 * minute)
  expect(looked).toHaveLength(2)
})

test('a problem that status already shows is not shown twice', async () => {
  const { clock, now, looks } = around()
  now.hindrances = [cannot('r0 is Outdated here')]
  await clock.advance(minute)
  expect(looks.problems(resource => resource === 'db')).toEqual([])
  expect(looks.problems(resource => resource === 'web')).toHaveLength(1)
})

test('the other nodes learn that a group could not start here, until it could or is moved here', async () => {
  const { core, clock, now, looks } = around()
  const unready = () => core.cluster().lastReport?.claims.get(db)?.unready
  now.hindrances = [might('eth0 has no carrier')]
  await clock.advance(minute)
  expect(unready()).toBe(false)
  now.hindrances = [cannot('eth0 is down')]
  await clock.advance(5 * minute)
  expect(unready()).toBe(true)
  now.hindrances = []
  await clock.advance(5 * minute)
  expect(unready()).toBe(false)
  looks.end()
})

test('an order that moves a group here checks it first, but does not wait long for a check that hangs', async () => {
  const { core, clock, now, looks, looked } = around()
  now.hindrances = [cannot('eth0 is down')]
  await looks.checkNow(groups)
  expect(looked).toEqual(['db/0'])
  expect(core.cluster().groups.get(db)!.unready).toBe(true)
  const hanging = startReadinessChecks({
    groups,
    clock,
    state: () => core.cluster(),
    ready: () => new Promise(() => {}),
    say: () => {},
    post: event => core.post(event),
  })
  let over = false
  void hanging.checkNow(groups).then(() => {
    over = true
  })
  await clock.advance(2_900)
  expect(over).toBe(false)
  await clock.advance(200)
  expect(over).toBe(true)
  hanging.end()
  looks.end()
})

test.each([
  ['an error', cannot('eth0 is down'), 3_000],
  ['a warning', might('eth0 has no carrier'), 21_000],
])('%s ends soon after its cause, and then the checks are rare again', async (_, hindrance, withinMs) => {
  const { core, clock, now, looks, looked } = around()
  now.hindrances = [hindrance]
  await clock.advance(31_000)
  expect(looks.problems()).toHaveLength(1)
  now.hindrances = []
  await clock.advance(withinMs)
  expect([looks.problems(), core.cluster().groups.get(db)!.unready]).toEqual([[], false])
  looked.length = 0
  await clock.advance(4 * minute)
  expect(looked).toEqual([])
  looks.end()
})

describe('a group with a kept folder', () => {
  const keep = { name: 'keep::/srv/db', agent: 'keep', args: ['/srv/db'], address: false }
  const withData = groups.map(group => (group.name === db ? { ...group, resources: [keep] } : group))

  function started(hindrances: readonly Hindrance[]) {
    const core = newCore([], { groups: withData })
    core.obey()
    const clock = fakeClock()
    const looks = startReadinessChecks({
      groups: withData,
      clock,
      state: () => core.cluster(),
      ready: async () => hindrances,
      say: () => {},
      post: event => core.post(event),
    })
    onTestFinished(looks.end)
    return { core, clock, looks, told: () => core.cluster().lastReport?.claims.get(db) }
  }

  test.each([
    ['a warning, which waits for the regular check', might('no key'), false],
    ['an error', cannot('no copy'), true],
  ])('is reported as unchecked until its owner is heard, and checked at once then: %s', async (_, found, unready) => {
    const { core, clock, looks, told } = started([found])
    await clock.advance(5_000)
    expect(told()).toMatchObject({ lacksReadinessCheck: true, unready: false })
    core.hear()
    await clock.advance(250)
    expect(told()).toMatchObject({ lacksReadinessCheck: false, unready })
    expect(looks.problems()).toHaveLength(unready ? 1 : 0)
    await clock.advance(30_000)
    expect(looks.problems()).toHaveLength(1)
  })

  test('is not reported as unchecked if it runs here', () => {
    const core = newCore([], { groups: withData })
    core.finish(db, { ok: true, statuses: ['running'] })
    expect(core.cluster().lastReport?.claims.get(db)?.lacksReadinessCheck).toBe(false)
  })
})

test('an order waits for the first check of another node', async () => {
  const { core, clock, looks } = around()
  core.hear({ web: { lacksReadinessCheck: true } })
  let over = false
  void looks.checkNow([groups[0]!]).then(() => {
    over = true
  })
  await clock.advance(2_000)
  expect(over).toBe(false)
  core.hear()
  await clock.advance(200)
  expect(over).toBe(true)
  looks.end()
})

test('little free memory is reported; a missing state folder is not', async () => {
  const read = () => 'MemTotal: 1000 kB\nMemAvailable: 30 kB\n'
  expect(await shortagesHere(read, '/no/such/folder')).toEqual([
    {
      level: 'warning',
      text: 'only 3 % of the memory of this node is available: a group that moves here might fail to start; stop programs that are not needed',
      flag: 'lowMemory',
    },
  ])
})

test('checks every five minutes, logs each new shortage once, and reports its flag to the core', async () => {
  const clock = fakeClock()
  const said: string[] = []
  const flags: (readonly string[])[] = []
  let now: readonly Shortage[] = []
  const checks = startShortageChecks(
    clock,
    async () => now,
    text => said.push(text),
    event => flags.push(event.flags),
  )
  await clock.advance(60_000)
  expect(checks.found()).toEqual([])
  now = [{ level: 'warning', text: '3 %', flag: 'lowDisk' }]
  await clock.advance(600_000)
  expect([checks.found(), said]).toEqual([now, ['3 %']])
  now = []
  await clock.advance(10_000)
  expect([checks.found(), flags]).toEqual([[], [['lowDisk'], []]])
  checks.end()
  now = [{ level: 'warning', text: '2 %' }]
  await clock.advance(600_000)
  expect(said).toEqual(['3 %'])
})

test.each(['unready', 'outdated'])(
  'an order waits a moment for a peer that still says %s after a repair',
  async flag => {
    const { clock, core, looks } = around()
    core.hear({ web: { [flag]: true } })
    let isDone = false
    void looks.checkNow([groups[0]!]).then(() => (isDone = true))
    await clock.advance(1_000)
    expect(isDone).toBe(false)
    core.hear()
    await clock.advance(200)
    expect(isDone).toBe(true)
  },
)
