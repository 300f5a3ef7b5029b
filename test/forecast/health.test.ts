/** Forecasts for groups with `healthy::` checks or `data=none`. */
import { describe, expect, test } from 'vitest'
import type { Model } from '../../src/common/model.ts'
import { failuresOf } from '../../src/features/simulate/failures.ts'
import { choicesOf } from '../../src/forecast/choices.ts'
import { forecast } from '../../src/forecast/forecast.ts'
import { modelFromText } from '../../src/forecast/modelFromText.ts'
import type { Action } from '../../src/forecast/types.ts'
import { models, presentOf } from './models.ts'

const haCf =
  'keepalive 1\nwarntime 3\ndeadtime 10\nbcast eth0 eth1\nnode alpha beta\nping 10.0.0.1\nauto_failback off\n'
const agentsIni = '[healthy::proxy]\ncheck = http://127.0.0.1/\nmonitor_interval = 1s\nfall = 3\n'
const lb = 'alpha name=web 10.0.0.9/24/eth0 healthy::proxy\n'
const model = modelFromText({ haCf, haResources: lb, agentsIni })
const sicken = (node: string): Action => ({ verb: 'sicken', resource: 'healthy::proxy', node })
const answersTo = (of: Model, ...actions: Action[]) =>
  forecast(
    of,
    actions.map((action, at) => ({ ...action, atMs: at * 30_000 })),
  ).answers

describe('a check that fails', () => {
  test('on the active node moves the group after `fall` checks', () => {
    const [answer] = answersTo(model, sicken('alpha'))
    expect(answer).toMatchObject({ outcome: 'moves', nodes: ['beta'], because: 'unhealthy', twiceMs: 0 })
    expect(answer!.outageMs).toBeCloseTo(2_560, -2)
  })

  test('on the waiting node leaves no node to take over, until it passes again', () => {
    const advice = 'No node to take over: beta is sick.'
    expect(answersTo(model, sicken('beta'))).toMatchObject([{ outcome: 'stays', outageMs: 0, advice }])
    const recover: Action = { verb: 'recover', resource: 'healthy::proxy', node: 'beta' }
    expect(answersTo(model, sicken('beta'), recover)).toMatchObject([{ standby: 'beta' }])
  })

  test('on both at once moves nothing', () => {
    const { answers } = forecast(
      model,
      ['alpha', 'beta'].map(node => ({ ...sicken(node), atMs: 0 })),
    )
    expect(answers).toMatchObject([
      { outcome: 'out', nodes: ['alpha'], advice: expect.stringContaining('beta is sick') },
    ])
  })

  test('moves every group that lists it, and is offered once for each node', () => {
    const two = modelFromText({
      haCf,
      haResources: `${lb}alpha name=mail 10.0.0.8/24/eth0 healthy::proxy\n`,
      agentsIni,
    })
    expect(answersTo(two, sicken('alpha')).map(({ nodes }) => nodes)).toEqual([['beta'], ['beta']])
    const offers = choicesOf(two, forecast(two, []).frames[0]).filter(({ part }) => part === 'resource:healthy::proxy')
    expect(offers.map(({ id }) => id)).toEqual(['sicken-healthy::proxy-alpha', 'sicken-healthy::proxy-beta'])
  })
})

test('a node that is sick now takes the address of a dead one, but serves nobody', () => {
  const now = { ...model, present: presentOf({}, { sickOn: ['beta'] }) }
  expect(answersTo(now, { verb: 'off', node: 'alpha' })).toMatchObject([
    {
      outcome: 'out',
      nodes: ['beta'],
      advice: 'It is on beta, where healthy::proxy fails. It stays there, because alpha is dead.',
    },
  ])
})

test.each([
  ['data=none', {}, 'stays'],
  ['', {}, 'out'],
  ['data=none', { mayHaveData: true as const }, 'out'],
])('a node boots alone with "%s" and %o: the group %s', (word, present, outcome) => {
  const plain = modelFromText({ haCf, haResources: `alpha name=web ${word} 10.0.0.9/24/eth0 nginx\n` })
  const steps = [
    ['off', 'alpha'],
    ['off', 'beta'],
    ['on', 'alpha'],
  ] as const
  const answers = answersTo(
    { ...plain, present: presentOf({}, present) },
    ...steps.map(([verb, node]) => ({ verb, node })),
  )
  expect(answers).toMatchObject([{ outcome }])
})

test('an address without a lease is added again', () => {
  const short = modelFromText({
    haCf: 'keepalive 1\nwarntime 2\ndeadtime 3\nbcast eth0\nnode alpha beta\n',
    haResources: 'alpha 10.0.0.9\n',
  })
  expect(answersTo(short, { verb: 'fail', resource: '10.0.0.9' })).toMatchObject([{ outcome: 'stays', outageMs: 30 }])
})

test.each([
  [model, { sick: ['BETA'] }, [sicken('beta')]],
  [model, { fail: ['proxy'] }, [sicken('alpha')]],
  [{ ...model, present: presentOf({}, { owner: 'beta' }) }, { fail: ['web'] }, [sicken('beta')]],
  [model, { sick: ['betta'] }, 'there is no node "betta"; did you mean "beta"?'],
  [
    model,
    { fail: ['proxy'], how: 'hangs' as const },
    'healthy::proxy is a check, which only passes or fails; leave out --how',
  ],
  [models.pair, { sick: ['beta'] }, 'no group that beta may run has a healthy:: check in haresources'],
])('the options of tandem simulate (%#)', (of, flags, read) => expect(failuresOf(of, flags)).toEqual(read))
