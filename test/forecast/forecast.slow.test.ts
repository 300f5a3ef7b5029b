/** Forecasts for small clusters. test/page/forecasts.test.ts compares them with real daemons. */
import { describe, expect, test } from 'vitest'
import type { Model, PresentState } from '../../src/common/model.ts'
import { choicesOf } from '../../src/forecast/choices.ts'
import { forecast } from '../../src/forecast/forecast.ts'
import { models, presentOf } from './models.ts'

/** `steps`: identifiers of actions, each with an optional time in seconds, as in `off-alpha on-alpha@30`. */
function play(model: Model, steps: string) {
  const actions = steps
    .split(' ')
    .filter(Boolean)
    .map(step => {
      const [id, atS = 0] = step.split('@')
      return { ...choicesOf(model).find(choice => choice.id === id)!.action, atMs: Number(atS) * 1000 }
    })
  return forecast(model, actions)
}

const alone = ', with no node to take over.'

test.each<[keyof typeof models, string, string]>([
  // deadtime, less the half keepalive that has passed already, plus the start
  ['pair', 'off-alpha', `web is out for 10.5 s, then runs on beta${alone}`],
  ['pair', 'cut-heartbeats', 'web runs on both alpha and beta.'],
  ['pair', 'kill-daemon-alpha', 'No outage: web stays on alpha.'],
  ['pair', 'freeze-alpha thaw-alpha@5', 'web is out for 5 s, then runs again on alpha.'],
  ['pair', 'freeze-alpha thaw-alpha@20', 'web is out for 10.5 s, then runs on beta; for 1 s it runs on two nodes.'],
  ['pair', 'move-web-beta', 'web is out for 2.1 s, then runs on beta.'],
  ['pair', 'shutdown-alpha', `web is out for 2.1 s, then runs on beta${alone}`],
  ['pair', 'standby-alpha unstandby-alpha@10', 'web is out for 2.1 s, then runs on beta.'],
  ['pair', 'hang-nginx', 'web is out until this is repaired.'],
  ['pair', 'hang-nginx repair-nginx@20 clear-web@21', 'web is out for 22 s, then runs again on alpha.'],
  ['pair', 'maintenance-on-web fail-nginx@1 maintenance-off-web@20', 'web is out for 22 s, then runs again on alpha.'],
  ['ping', 'cut-heartbeats', `No outage: web stays on alpha${alone}`],
  ['ping', 'isolate-alpha', `web is out for 10.5 s, then runs on beta${alone}`],
  ['ping', 'cut-eth0', 'web is out until this is repaired.'],
  ['failback', 'off-alpha on-alpha@20', 'web is out for 12.6 s, then runs again on alpha.'],
  // The power switch answers in 1 s. A running node is switched off only in the second turn of 30 s, which takes 3 s.
  ['sockets', 'off-alpha', `web is out for 11.5 s, then runs on beta${alone}`],
  ['sockets', 'freeze-alpha', `web is out for 43.5 s, then runs on beta${alone}`],
  ['sockets', 'break-fence-alpha off-alpha', 'web is out until this is repaired.'],
  ['sockets', 'break-fence-alpha off-alpha fence-confirm-alpha@20', `web is out for 21 s, then runs on beta${alone}`],
  // A management board is asked before deadtime, and its "off" counts at warntime.
  ['boards', 'off-alpha', `web is out for 3.5 s, then runs on beta${alone}`],
  ['three', 'isolate-alpha', `web is out for 10.5 s, then runs on beta${alone}`],
  ['three', 'off-alpha off-gamma', 'web is out until this is repaired.'],
  ['witness', 'off-gamma', `No outage: web stays on alpha${alone}`],
])('%s, %s: %s', (name, steps, sentence) => expect(play(models[name], steps).answers[0]!.sentence).toBe(sentence))

test('with "failed_stop fence", the node with the failed stop is switched off', () => {
  const { answers, frames } = play(models.boards, 'hang-nginx')
  expect(answers[0]).toMatchObject({ outcome: 'moves', nodes: ['beta'] })
  expect(frames.at(-1)!.nodes[0]).toMatchObject({ name: 'alpha', state: 'off' })
})

test('the decisions have the reasons of the core, and the frames show each step', () => {
  const { decisions, frames } = play(models.pair, 'off-alpha')
  expect(decisions.find(({ code }) => code === 'assigned')).toMatchObject({
    node: 'beta',
    title: 'web goes to beta',
    reason: 'alpha died',
    rule: expect.stringContaining('When the node of a group is dead'),
  })
  const steps = frames.map(
    ({ nodes, groups }) => `${nodes[1]!.sees['alpha']} ${groups[0]!.on[1]!.resources} ${groups[0]!.servedBy}`,
  )
  expect([...new Set(steps)]).toEqual([
    'up stopped,stopped alpha',
    'up stopped,stopped ',
    'late stopped,stopped ',
    'dead starting,stopped ',
    'dead running,starting ',
    'dead running,running beta',
  ])
})

test('a node that does not know the address of its peer does not take over', () => {
  const present = presentOf({ seenBy: 'beta', withoutAddress: ['alpha'] })
  expect(play({ ...models.ping, present }, 'off-alpha').answers[0]).toMatchObject({
    outcome: 'out',
    advice: expect.stringContaining('the address of alpha is not known'),
  })
})

test('a node that must not take over says why', () => {
  const { decisions } = play(models.ping, 'cut-heartbeats')
  expect(decisions.filter(({ code }) => code === 'waits')).toMatchObject([
    { node: 'beta', reason: expect.stringContaining('alpha is silent, but it is alive') },
  ])
})

test('a forecast is plain JSON, and the same each time', () => {
  const first = play(models.sockets, 'freeze-alpha on-alpha@60')
  expect(JSON.parse(JSON.stringify(first))).toStrictEqual(first)
  expect(play(models.sockets, 'freeze-alpha on-alpha@60')).toEqual(first)
})

test('each action has an identifier of its own', () => {
  const ids = choicesOf(models.boards).map(({ id }) => id)
  expect(new Set(ids).size).toBe(ids.length)
})

describe('the forecast begins in the present state', () => {
  const out = 'web is out until this is repaired.'
  test.each<[string, keyof typeof models, PresentState, string, string]>([
    [
      'on the other node',
      'pair',
      presentOf({}, { owner: 'beta' }),
      'off-beta',
      `web is out for 10.5 s, then runs on alpha${alone}`,
    ],
    [
      'moved by an operator',
      'failback',
      presentOf({}, { owner: 'beta', byOperator: true }),
      '',
      'No outage: web stays on beta.',
    ],
    [
      'its home is dead',
      'failback',
      presentOf({ dead: ['alpha'] }, { owner: 'beta' }),
      '',
      `No outage: web stays on beta${alone}`,
    ],
    [
      'its home was fenced',
      'sockets',
      presentOf({ dead: ['alpha'] }, { owner: 'beta' }),
      '',
      `No outage: web stays on beta${alone}`,
    ],
    ['beta is shut down', 'pair', presentOf({ shutDown: ['beta'] }), 'off-alpha', out],
    ['beta is in standby', 'pair', presentOf({ standby: ['beta'] }), 'off-alpha', out],
    ['disarmed', 'pair', presentOf({ disarmedMs: 1_800_000 }), 'off-alpha', out],
    ['in maintenance', 'pair', presentOf({}, { maintenanceMs: 1_800_000 }), 'fail-nginx', out],
    ['stopped by an operator', 'pair', presentOf({}, { halted: true, runs: false }), 'off-alpha', 'web stays stopped.'],
    ['blocked', 'pair', presentOf({}, { blockedOn: ['alpha'], runs: false }), 'off-alpha', out],
    ['failed on both', 'pair', presentOf({}, { failedOn: ['alpha', 'beta'], runs: false }), '', out],
    ['outdated on beta', 'pair', presentOf({}, { outdatedOn: ['beta'] }), '', `No outage: web stays on alpha${alone}`],
    ['outdated on beta', 'pair', presentOf({}, { outdatedOn: ['beta'] }), 'off-alpha', out],
    ['the ping node is dead', 'ping', presentOf({ deadPings: ['10.0.0.1'] }), 'off-alpha', out],
    ['the power switch is broken', 'sockets', presentOf({ brokenFences: ['alpha'] }), 'off-alpha', out],
    ['no heartbeats pass', 'ping', presentOf({ heartbeatsBlocked: true }), '', `No outage: web stays on alpha${alone}`],
    [
      'eth1 is silent',
      'pair',
      presentOf({ silentLinks: [{ node: 'beta', network: 'eth1' }] }),
      'cut-eth0-beta',
      'web runs on both alpha and beta.',
    ],
  ])('%s', (_, name, present, steps, sentence) => {
    const { answers, assumptions } = play({ ...models[name], present }, steps)
    expect(answers[0]!.sentence).toBe(sentence)
    expect(assumptions.join()).not.toContain('the forecast begins with')
  })

  test('a state that does not last is reported', () => {
    const { assumptions } = play({ ...models.pair, present: presentOf({}, { runs: false }) }, '')
    expect(assumptions).toContain('web does not run now, but the forecast begins with web on alpha.')
  })
})
