/** What a changed line of haresources stops and starts, and when the former one may come back. */
import { expect, test } from 'vitest'
import type { Group, GroupName } from '../../src/common/types.ts'
import type { GroupFailures } from '../../src/core/events.ts'
import { failuresAfter, planOf, serviceOnOtherStorage } from '../../src/core/newLines.ts'
import { alpha, beta, newCore, web } from '../daemon/cores.ts'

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

function running(text: string, onTrial: readonly GroupName[] = []) {
  const groups = lines(text)
  const core = newCore([], { groups, onTrial })
  core.hear(Object.fromEntries(groups.map(({ name }) => [name, { state: 'stopped' }])))
  return core
}

function planned(was: string, next: string): string {
  const core = running(was)
  core.obey()
  const plans = planOf(core.cluster(), lines(next))
  return plans.map(({ group, stops, starts }) => `${group}: -${stops.join(' -')} +${starts.join(' +')}`).join(', ')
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
  const core = running('web: a b', [web])
  core.finish(web, { ok: true, statuses: ['running', 'stopped'] })
  core.finish(web, { ok: false, why: 'b: no' })
  const run = () => core.cluster().groups.get(web)!.run
  expect(run()).toMatchObject({ job: undefined, failed: undefined, up: 1, live: 2 })
  core.post({ type: 'trial-over', group: web })
  expect(run()).toMatchObject({ failed: 'b: no', givenUp: 1, job: { op: 'stop', first: 1 } })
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
  const [before, after] = [running(was), running(next)]
  for (const core of [before, after]) core.obey()
  expect(serviceOnOtherStorage(after.cluster(), planOf(before.cluster(), lines(next)), lines(was))).toBe(service)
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
