/** `notify::NAME` and its keys in agents.ini. */
import { expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import { isHook } from '../../src/common/types.ts'
import { withoutCheckSecrets } from '../../src/config/checkSecrets.ts'
import { hookKeyOn, hookKeys, readCommand } from '../../src/config/hooks.ts'
import { sayOperations } from '../../src/config/operations.ts'
import { toModel } from '../../src/config/toModel.ts'
import { safetyClass } from '../../src/resources/safetyClass.ts'
import { briefly, read, settingsOf } from './reading.ts'

const haResources = 'alpha name=lb 10.0.0.100/24/eth0 notify::lb\n'
const texts = (...lines: string[]) => ({ haResources, agentsIni: ['[notify::lb]', ...lines].join('\n') })
const problems = (given: Parameters<typeof read>[0], host = {}) =>
  briefly(read(given, { ...agentFacts, ...host })).filter(one => /HA(23|4)\d/.test(one))
const active = 'on_active = command /bin/tell MASTER'

test('a hook holds nothing: its group may be taken like an address, and forecasts leave it out', () => {
  const settings = settingsOf(texts(active), agentFacts)
  expect(safetyClass(settings.groups[0]!)).toBe('at-least-one')
  expect(toModel(settings).groups[0]!.resources).toHaveLength(1)
})

test('a key with the name of a node wins on that node, and quotes work as in a shell', () => {
  const own = settingsOf(texts(`on_active.Beta = command /bin/tell 'a # b' # why`, active), agentFacts).operations.get(
    'notify::lb',
  )!
  const args = (node: string) => readCommand(own.own.get(hookKeyOn(own, 'active', node)!))?.args
  expect([args('alpha'), args('beta')]).toEqual([['MASTER'], ['a # b']])
  expect(hookKeyOn(own, 'sick', 'alpha')).toBeUndefined()
})

test('no output shows the arguments of a hook', () => {
  const line = 'on_exit.beta = command /bin/tell -psecret'
  const own = settingsOf(texts(line), agentFacts).operations.get('notify::lb')!
  expect(sayOperations(own, hookKeys)).toEqual(['on_exit.beta command /bin/tell', 'timeout 60 s'])
  expect(withoutCheckSecrets(line)).toBe('on_exit.beta = command /bin/tell ***')
})

test.each([
  ['no word "command"', ['on_active = /bin/tell'], 'error HA423 2:13'],
  ['a sign of the shell', ['on_active = command /bin/tell > /tmp/x'], 'error HA423 2:13'],
  ['an unknown node', ['on_active.gamma = command /bin/tell'], 'error HA423 2:1'],
  ['an unknown state', [active, 'on_fault = command /bin/tell'], 'error HA404 3:1'],
])('%s is refused at its place', (_, lines, problem) => {
  expect(problems(texts(...lines))).toEqual([problem])
})

test('without a command the word means a script, as for earlier releases, so tandemd starts', () => {
  expect(read(texts('timeout = 5s'), agentFacts).problems).toContainEqual(
    expect.objectContaining({ code: 'HA232', isDoubt: true }),
  )
  expect(settingsOf(texts('timeout = 5s'), agentFacts).groups[0]!.resources.some(isHook)).toBe(false)
})

test('a group of only hooks is refused; two groups may share a hook', () => {
  expect(problems({ ...texts(active), haResources: 'alpha name=lb notify::lb\n' })).toEqual(['error HA232 1:15'])
  const shared = { ...texts(active), haResources: `${haResources}beta 10.0.0.101/24/eth0 notify::lb\n` }
  expect(briefly(read(shared, agentFacts)).filter(one => /HA2/.test(one))).toEqual([])
})

test('a missing program or user is a warning, because it prevents no move', () => {
  const host = { programAt: () => [], hasUser: () => false }
  expect(problems(texts(active, 'user = nobody2'), host)).toEqual(['warning HA423 2:13', 'warning HA423 3:8'])
})

test('a script of the name notify wins, and the keys are said to have no effect', () => {
  const host = {
    ...agentFacts,
    factsOf: ({ agent }: { agent: string }) => (agent === 'notify' ? { isReplaced: true } : {}),
  }
  const [group] = settingsOf(texts(active), host as never).groups
  expect([group!.resources.some(isHook), safetyClass(group!)]).toEqual([false, 'at-most-one'])
  expect(problems(texts(active), host)).toEqual(['warning HA423 2:1'])
  expect(problems({ haResources: 'alpha 10.0.0.100/24/eth0 notify\n' }, host)).toEqual([])
})
