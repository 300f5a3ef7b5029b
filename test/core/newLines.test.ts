/** What a changed line of haresources stops and starts, and when the former one may come back. */
import { expect, test } from 'vitest'
import { contentsOf } from '../../src/common/digest.ts'
import type { Group, GroupName } from '../../src/common/types.ts'
import type { GroupFailures, Order, Trials } from '../../src/core/events.ts'
import { reachedNow } from '../../src/core/lineTrial.ts'
import { whyRefused, wouldStart } from '../../src/core/newFiles.ts'
import { failuresAfter, planOf, serviceOnOtherStorage, trialsOf } from '../../src/core/newLines.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { alpha, beta, db, newCore, web } from '../daemon/cores.ts'

/** `web: a b, db: c`. Words that begin with a digit are addresses. */
const lines = (text: string): readonly Group[] =>
  text.split(', ').map(line => {
    const [name, words] = line.split(': ') as [GroupName, string]
    const resources = words.split(' ').map(word => {
      const [agent, ...args] = word.split('::') as [string, ...string[]]
      return { name: word, agent, args, address: /^\d/.test(word) }
    })
    return { name, homes: [alpha, beta], resources }
  })

function running(text: string, onTrial?: Trials) {
  const groups = lines(text)
  const core = newCore([], { groups, onTrial })
  core.hear(Object.fromEntries(groups.map(({ name }) => [name, { state: 'stopped' }])))
  return core
}

function planned(was: string, next: string): string {
  const core = running(was)
  core.obey()
  const plans = planOf(core.cluster(), lines(next))
  return plans
    .filter(one => one.stops.length + one.starts.length > 0)
    .map(({ group, stops, starts }) => `${group}: -${stops.join(' -')} +${starts.join(' +')}`)
    .join(', ')
}

test.each([
  ['web: 1 a', 'web: 1 a', ''],
  ['web: 1 a', 'web: 1 a b', 'web: - +b'],
  ['web: 1 a', 'web: 1 2 a', 'web: - +2'],
  ['web: 1 a', 'web: a 1', ''],
  ['web: a 1', 'web: a b 1', 'web: - +b'],
  ['web: 1 a', 'web: 1 healthy::x a notify::y', ''],
  ['web: 1 a', 'web: 1 b a', 'web: -a +b +a'],
  ['web: a b 1', 'web: b a 1', 'web: -1 -b -a +b +a +1'],
  ['web: 1 a::old b', 'web: 1 a::new b', 'web: -b -a::old +a::new +b'],
  ['web: 1 a b', 'shop: 1 a b', ''],
  ['web: 1 a', 'web: 1 a, db: 2 b', 'db: - +2 +b'],
  ['web: 1 a b, db: 2 c', 'web: 1 a, db: 2 c b', 'web: -b +, db: - +b'],
])('%s becomes %s: %s', (was, next, plan) => expect(planned(was, next)).toBe(plan))

test('a failed start stops nothing during the trial, and only what follows it afterwards', () => {
  const core = running('web: a b', new Map([[web, { apartFrom: [], silent: [] }]]))
  core.finish(web, { ok: true, statuses: ['running', 'stopped'] })
  core.finish(web, { ok: false, why: 'b: no' })
  const run = () => core.cluster().groups.get(web)!.run
  expect(run()).toMatchObject({ job: undefined, failed: undefined, up: 1, live: 2 })
  core.post({ type: 'trial-over', group: web })
  expect(run()).toMatchObject({ failed: 'b: no', givenUp: 1, job: { op: 'stop', first: 1 } })
})

/** The line of db has beta as its home. */
const spread = (text: string) => lines(text).map(one => (one.name === db ? { ...one, homes: [beta, alpha] } : one))

/** alpha has run web, and beta db. Returns alpha after the reload, which has stopped all of web. */
function reloaded(was: string, next: string, isBetaDead: boolean) {
  const before = newCore([], { groups: spread(was), fencing: true })
  before.hear({ web: { state: 'stopped' }, db: { state: 'running' } })
  before.obey()
  if (isBetaDead) before.silence(60_000)
  const groups = spread(next)
  const core = newCore([], { groups, fencing: true, onTrial: trialsOf(before.cluster(), groups, [web]) })
  const starts = (): boolean => {
    core.obey()
    return core.cluster().groups.get(web)!.run.up > 0
  }
  return { ...core, starts }
}

const changes = [
  ['web: a b, db: c', 'web: x a b, db: c', true],
  ['web: a b, db: c', 'web: b a, db: c::new', true],
  ['web: a b, db: c d', 'web: d a b, db: c', false],
  ['web: a b, db: c d', 'web: d::new a b, db: c', false],
] as const

test.each(changes)('%s becomes %s: web starts beside a dead node that is not fenced: %s', (was, next, starts) => {
  const core = reloaded(was, next, true)
  core.silence(1_000)
  expect(core.starts()).toBe(starts)
})

test('a node that dies only after the reload must be fenced first', () => {
  for (const wasDead of [false, true]) {
    const core = reloaded('web: a b, db: c', 'web: x a b, db: c', wasDead)
    core.silence(1)
    core.hear({ web: { state: 'running' }, db: { state: 'running' } })
    core.silence(60_000)
    expect(core.starts()).toBe(false)
  }
})

test.each(changes)('%s becomes %s: web starts while beta runs the former line of db: %s', (was, next, starts) => {
  const core = reloaded(was, next, false)
  const [ours, theirs] = spread(was).map(contentsOf)
  core.hear(
    { web: { state: 'stopped', contents: ours }, db: { state: 'running', contents: theirs } },
    { groupsDigest: 7 },
  )
  expect(core.starts()).toBe(starts)
})

test.each([
  ['web: a', 'web: Filesystem::new a', 'a'],
  ['web: Filesystem::old a', 'web: Filesystem::new a', 'a'],
  ['web: Filesystem::old a', 'web: a', 'a'],
  ['web: a Filesystem::x', 'web: Filesystem::x a', 'a'],
  ['web: Filesystem::old a::1', 'web: Filesystem::new a::2', 'a::2'],
  ['web: Filesystem::x a', 'web: Filesystem::x b a', undefined],
  ['web: a', 'web: a Filesystem::new', undefined],
])('after %s, %s has let this service run on other storage: %s', (was, next, service) => {
  const after = running(next)
  after.obey()
  expect(serviceOnOtherStorage(lines(next)[0]!, reachedNow(after.cluster(), new Map()), lines(was))).toBe(service)
})

test.each<[string, Partial<GroupFailures>, string, boolean]>([
  ['a failed start', { retry: { attempts: 1, startOf: 'b' } }, 'web: a b::new c', false],
  ['a failed start', { retry: { attempts: 1, startOf: 'b' } }, 'web: x a b c', false],
  ['a failed start', { retry: { attempts: 1, startOf: 'b' } }, 'web: a b c d', true],
  ['a killed start', { retry: { attempts: 1, startOf: 'b', killed: true } }, 'web: x a b c', true],
  ['a failed stop', { blocked: 'no', retry: { attempts: 0, stopOf: 'b' } }, 'web: x a b c', true],
  ['a failed stop', { blocked: 'no', retry: { attempts: 0, stopOf: 'b' } }, 'web: a c', false],
])('%s of b (%j) outlasts the line %s: %s', (_, failure, next, stays) => {
  const failures = new Map([[web, { failed: 'no', failures: [], ...failure } as GroupFailures]])
  expect(failuresAfter(failures, lines('web: a b c'), lines(next)).has(web)).toBe(stays)
})

const killed = new Map([
  [web, { failed: 'no', failures: [], retry: { attempts: 1, startOf: 'LVM::v', killed: true } } as GroupFailures],
])

test.each([
  ['web: LVM::v 1', 'shop: LVM::v 1', 'shop'],
  ['web: 1 LVM::v', '2: 2 LVM::v', '2'],
  ['web: 1 LVM::v a', 'web: 1, disk: LVM::v a', 'disk'],
])('a killed start goes with its resource when %s becomes %s', (was, next, nextName) => {
  expect(failuresAfter(killed, lines(was), lines(next)).get(nextName as GroupName)).toBe(killed.get(web))
})

test('and its resource cannot go to the line of another group', () => {
  const [was, next] = [lines('web: 1 LVM::v, db: 2'), lines('web: 1, db: 2 LVM::v')]
  expect(wouldStart({ ...nothingSaved, failures: killed }, was, next, 0)).toMatch(/killed.*first: tandem clear web$/)
})

test.each([
  ['web: 1, db: 2 a', 'shop: 2 a', '', /type first: tandem stop web$/],
  ['web: 1 healthy::x', 'shop: 2 healthy::x', '', undefined],
  ['web: 1 healthy::x a, db: 2 healthy::x b', 'web: 1 healthy::x a', '', /type first: tandem stop db$/],
  ['web: 1 healthy::x a, db: 2 healthy::x b', 'web: 1 healthy::x a', 'stop db', undefined],
  ['web: 1 healthy::x a, db: 2 healthy::x b', 'web: 1 healthy::x a c, db: 2 healthy::x b', 'stop db', undefined],
  ['web: 1 a b, db: 2 c', 'web: 1 a, db: 2 c b', 'stop db, maintenance-on web', /would stop it.*maintenance off web$/],
])('%s becomes %s after "%s": refused by %s', (was, next, orders, refusal) => {
  const core = running(was)
  for (const { name } of lines(was)) core.post({ type: 'health', group: name, why: undefined })
  core.obey()
  for (const [verb, group] of orders
    .split(', ')
    .filter(Boolean)
    .map(one => one.split(' '))) {
    core.order({ verb, group, forMs: 600_000 } as Order)
    core.obey()
  }
  const why = whyRefused(core.cluster(), { self: alpha, nodes: [alpha, beta], groups: lines(next) }, core.nowMs())
  expect(why).toEqual(refusal && expect.stringMatching(refusal))
})

test('a group of an address and a check goes on with another address, and is on trial', () => {
  const core = running('web: 1 healthy::x')
  core.post({ type: 'health', group: web, why: undefined })
  core.obey()
  expect(planOf(core.cluster(), lines('shop: 2 healthy::x'))).toContainEqual(
    expect.objectContaining({ group: 'shop', starts: ['2'], isOnTrial: true }),
  )
})
