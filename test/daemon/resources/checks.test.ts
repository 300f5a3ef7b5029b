/** How the daemon counts `rise` and `fall`, and what it tells the core. */
import { describe, expect, test } from 'vitest'
import { advise } from '../../../src/common/advice.ts'
import { operationsWith } from '../../../src/config/operations.ts'
import type { Event } from '../../../src/core/events.ts'
import { startChecks } from '../../../src/daemon/resources/checks.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { db, groups, web, wellCore } from '../cores.ts'

const healthy = (name: string) => ({ name: `healthy::${name}`, agent: 'healthy', args: [name], address: false })
const withHealth = [
  { ...groups[0]!, resources: [healthy('a')] },
  { ...groups[1]!, resources: [healthy('a'), healthy('b')] },
]

function setUp(own = groups, keys = {}, memory = new Map()) {
  const core = wellCore()
  const clock = fakeClock(0)
  const values = { check: 'tcp://web:1', monitor_interval: 1_000, rise: 2, fall: 3, ...keys }
  const operations = operationsWith(new Map(Object.entries(values)), [])
  const [failing, refusing, hanging] = [new Set<string>(), new Set<string>(), new Set<string>()]
  const [asked, posted]: [string[], Event[]] = [[], []]
  const slow = { ms: 0 }
  const [names, stale] = [new Map<string, string[]>(), new Set<string>()]
  const checks = startChecks({
    groups: own,
    operations: new Map(['web', 'db', 'healthy::a', 'healthy::b'].map(name => [name, operations])),
    clock,
    memory,
    state: core.cluster,
    addressesOf: host => (/^[a-z]+$/.test(host) ? (names.get(host) ?? []) : [host]),
    isStale: host => stale.has(host),
    sources: () => ['10.0.0.2'],
    async run(_, resource) {
      asked.push(resource)
      if (hanging.has(resource)) await new Promise(() => {})
      if (slow.ms > 0) await new Promise<void>(resolve => clock.after(slow.ms, resolve))
      if (refusing.has(resource)) return { text: 'answers 401', ...advise('correct the password') }
      return failing.has(resource) ? 'down' : undefined
    },
    post: event => posted.push(event),
    say: () => {},
  })
  /** Lets time pass, and returns what the core was told. */
  const pass = (ms: number) => clock.advance(ms).then(() => posted.splice(0))
  return { core, failing, refusing, hanging, asked, slow, checks, memory, pass, names, stale }
}

describe('a check that is turned away', () => {
  const error = { level: 'error', code: 'UNCHECKED', fix: 'correct the password' }

  test('is no failure of its resource, and an error until it is let in', async () => {
    const { refusing, pass, checks } = setUp()
    refusing.add('web')
    expect(await pass(10_000)).toEqual([])
    expect(checks.problems()).toMatchObject([{ ...error, text: 'web of web cannot be checked: answers 401' }])
    expect(checks.results()).toMatchObject([{ passes: undefined }])
    refusing.clear()
    await pass(1_000)
    expect(checks.problems()).toEqual([])
  })

  test('makes no node sick, and no sick node healthy', async () => {
    const { failing, refusing, pass, checks } = setUp(withHealth)
    failing.add('healthy::b')
    await pass(5_000)
    refusing.add('healthy::a').add('healthy::b')
    expect(await pass(10_000)).toEqual([])
    expect(checks.problems()).toMatchObject([error, error])
    expect(checks.results().map(({ passes }) => passes)).toEqual([undefined, undefined, false])
  })
})

describe('the check of a resource', () => {
  test('runs only where the resource does, and reports it after `fall` failures in a row', async () => {
    const { failing, asked, pass, checks } = setUp()
    failing.add('web')
    expect(await pass(2_000)).toEqual([])
    expect(checks.results()).toMatchObject([{ resource: 'web', why: 'down' }])
    failing.clear()
    await pass(1_000)
    failing.add('web')
    expect(await pass(2_000)).toEqual([])
    const why = 'its check failed 3 times in a row: down'
    expect(await pass(1_000)).toEqual([{ type: 'resource-failed', group: web, at: 1, why }])
    expect(new Set(asked)).toEqual(new Set(['web']))
  })

  test('counts anew after a restart, and ignores a result from before it', async () => {
    const { core, failing, slow, pass } = setUp()
    failing.add('web')
    await pass(2_000)
    slow.ms = 500
    await pass(1_200)
    core.post({ type: 'resource-failed', group: web, at: 0, why: 'gone' })
    core.obey()
    expect(await pass(3_000)).toEqual([])
    expect(await pass(500)).toHaveLength(1)
  })

  test('pauses during maintenance', async () => {
    const { core, asked, pass } = setUp()
    core.order({ verb: 'maintenance-on', forMs: 600_000 })
    await pass(5_000)
    expect(asked).toEqual([])
  })
})

describe('healthy::', () => {
  const verdicts = (events: Event[]) => Object.fromEntries(events.map(one => [(one as never)['group'], one]))
  const health = (group: string, why?: string, everyMs = 1_000) => ({
    type: 'health',
    group,
    why,
    ...(why && { failing: { names: [why.split(': ')[0]], everyMs } }),
  })
  const rising = (group: string) => ({ ...health(group), rising: true })

  test('runs once for all groups, also those of another node, and the first pass is a verdict', async () => {
    const { asked, pass } = setUp(withHealth)
    expect(verdicts(await pass(0))).toEqual({ web: rising(web), db: rising(db) })
    expect(verdicts(await pass(1_000))).toEqual({ web: health(web), db: health(db) })
    expect(await pass(1_000)).toEqual([])
    expect(asked.filter(name => name === 'healthy::a')).toHaveLength(3)
  })

  test('is sick after `fall` failures, and healthy after `rise` passes', async () => {
    const { failing, pass, checks } = setUp(withHealth)
    await pass(0)
    failing.add('healthy::b')
    expect(verdicts(await pass(2_000))).toEqual({ web: health(web), db: { ...health(db), undecided: true } })
    expect(verdicts(await pass(1_000))).toEqual({ web: health(web), db: health(db, 'healthy::b: down') })
    failing.clear()
    expect(await pass(1_000)).toEqual([])
    expect(checks.results().at(-1)).toMatchObject({ group: db, passes: false, why: 'down' })
    expect(verdicts(await pass(1_000)).db).toEqual(health(db))
  })

  test('is undecided only until the next pass', async () => {
    const { failing, pass } = setUp(withHealth)
    await pass(0)
    failing.add('healthy::b')
    expect(verdicts(await pass(1_000)).db).toEqual({ ...health(db), undecided: true })
    failing.clear()
    expect(verdicts(await pass(1_000)).db).toEqual(rising(db))
    expect(verdicts(await pass(1_000)).db).toEqual(health(db))
  })

  test('names all checks that fail', async () => {
    const { failing, pass } = setUp(withHealth)
    failing.add('healthy::a').add('healthy::b')
    expect(verdicts(await pass(5_000)).db).toMatchObject({ failing: { names: ['healthy::a', 'healthy::b'] } })
  })

  test('gives no verdict before `fall` failures, which come quickly at a long interval', async () => {
    const { failing, pass } = setUp(withHealth, { monitor_interval: 60_000 })
    failing.add('healthy::b')
    expect(verdicts(await pass(1_999))).toEqual({ web: rising(web) })
    expect(verdicts(await pass(1)).db).toEqual(health(db, 'healthy::b: down', 60_000))
  })

  test('notices a frozen service within `fall` × (interval + time limit)', async () => {
    const { failing, slow, pass } = setUp(withHealth)
    await pass(0)
    failing.add('healthy::a')
    slow.ms = 2_000
    expect(verdicts(await pass(3 * (1_000 + 2_000))).web).toEqual(health(web, 'healthy::a: down'))
  })

  test('keeps its verdict over a reload, unless the check is another one', async () => {
    const first = setUp(withHealth)
    first.failing.add('healthy::a')
    await first.pass(5_000)
    first.checks.end()
    const second = setUp(withHealth, {}, first.memory)
    expect(verdicts(await second.pass(0)).web).toEqual(health(web, 'healthy::a: down'))
    second.checks.end()
    const third = setUp(withHealth, { check: 'tcp://web:2' }, first.memory)
    expect((await third.pass(0)).filter(one => 'why' in one && one.why)).toEqual([])
  })

  test('warns while it uses the last known address of its host', () => {
    const { stale, checks } = setUp(withHealth)
    stale.add('web')
    expect(checks.problems()).toMatchObject([{ code: 'LOOKUP', level: 'warning' }, { code: 'LOOKUP' }])
  })

  describe('that measures another node', () => {
    const address = (text: string) => ({ name: text, agent: 'IPaddr2', args: [`${text}/24/eth0`], address: true })
    /** This node runs web, and its peer runs db. */
    const withAddresses = [
      { ...groups[0]!, resources: [address('10.0.0.100'), healthy('a')] },
      { ...groups[1]!, resources: [address('10.0.0.101'), healthy('b')] },
    ]
    const asking = (check: string, own = withAddresses) => setUp(own, { check })

    test.each([
      ['http://10.0.0.101/', 'the service address 10.0.0.101'],
      ['tcp://[::ffff:10.0.0.101]:80', 'the service address 10.0.0.101'],
      ['http://www/', 'the service address 10.0.0.101'],
      ['command curl -f http://www/', 'the service address 10.0.0.101'],
      ['http://10.0.0.2/', 'the node beta (10.0.0.2)'],
    ])('%s is an error, and its failures do not make this node sick', async (check, what) => {
      const { names, failing, pass, checks } = asking(check)
      names.set('www', ['10.0.0.101'])
      failing.add('healthy::b')
      expect(verdicts(await pass(10_000)).db).toEqual(health(db))
      expect(checks.problems().at(-1)).toMatchObject({
        level: 'error',
        text: expect.stringContaining(`::b asks ${what}`),
      })
      expect(checks.results().at(-1)).toMatchObject({ passes: undefined, why: 'it does not measure this node' })
    })

    test('a backend counts: without a word outside the cluster, and with a warning in another group', async () => {
      const withBackend = [
        withAddresses[0]!,
        { ...groups[1]!, resources: [address('10.0.0.101'), groups[1]!.resources.at(-1)!] },
      ]
      for (const [check, levels] of [
        ['tcp://10.0.0.50:1', []],
        ['tcp://10.0.0.101:1', ['warning']],
      ] as const) {
        const { failing, pass, checks } = asking(check, withBackend)
        failing.add('healthy::a')
        expect(verdicts(await pass(10_000)).web).toMatchObject({ why: 'healthy::a: down' })
        expect(checks.problems().map(({ level }) => level)).toEqual(levels)
      }
    })

    /** The check fails while this node has the address, which then leaves. */
    async function afterFailure() {
      const all = asking('http://10.0.0.100/')
      all.failing.add('healthy::a')
      expect(verdicts(await all.pass(5_000)).web).toMatchObject({ why: 'healthy::a: down' })
      all.core.order({ verb: 'standby' })
      all.core.obey()
      expect(all.core.cluster().groups.get(web)!.run.up).toBe(0)
      return all
    }

    test('a node that has failed with the address stays sick until the next one fails too', async () => {
      const { failing, pass } = await afterFailure()
      failing.clear()
      expect(verdicts(await pass(600_000)).web).toMatchObject({
        why: expect.stringContaining('cannot be checked since'),
      })
      failing.add('healthy::a')
      expect(verdicts(await pass(3_000)).web).toEqual(health(web))
    })

    test('if no node has served since, it is tried again only after a minute', async () => {
      const { pass } = await afterFailure()
      expect(verdicts(await pass(55_000)).web).toMatchObject({ why: expect.any(String) })
      expect(verdicts(await pass(6_000)).web).toEqual(health(web))
    })
  })

  test('says nothing after its end', async () => {
    const { slow, checks, asked, pass } = setUp(withHealth)
    slow.ms = 500
    await pass(100)
    checks.end()
    expect([await pass(5_000), asked.length]).toEqual([[], 2])
  })
})

test('a check that passes again is not blamed until a slower one has its first result', async () => {
  const { failing, hanging, pass } = setUp([withHealth[1]])
  hanging.add('healthy::b')
  failing.add('healthy::a')
  expect((await pass(5_000)).at(-1)).toMatchObject({ why: 'healthy::a: down' })
  failing.clear()
  expect((await pass(5_000)).at(-1)).toMatchObject({ why: undefined, undecided: true })
})
