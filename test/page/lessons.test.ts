/** What the lessons of the playground say, against what the core does. */
import { describe, expect, test } from 'vitest'
import type { Forecast } from '../../src/forecast/types.ts'
import { lessonModels } from '../../src/web/browser/whatIf/lessonModels.ts'
import { lessons } from '../../src/web/browser/whatIf/lessons.ts'
import { planOf } from '../../src/web/browser/whatIf/plan.ts'
import { readRoute } from '../../src/web/browser/whatIf/route.ts'

/** Plays the lesson. `steps` replaces its actions; `%` in it stands for them. */
type Play = (steps?: string) => Forecast

const timeOf = ({ decisions }: Forecast, title: RegExp): number => {
  const found = decisions.find(one => title.test(one.title))
  expect(found, `no decision matches ${title}`).toBeDefined()
  return found!.atMs
}

/** The nodes on which some resource of the first group is active, for each frame. */
const holders = ({ frames }: Forecast): readonly string[] =>
  frames.map(({ groups }) =>
    groups[0]!.on
      .filter(({ resources }) => resources.some(state => state !== 'stopped'))
      .map(({ node }) => node)
      .join('+'),
  )

/** For each lesson: quotations from its text, and what must be true for each. */
const claims: Readonly<Record<string, Readonly<Record<string, (play: Play) => void>>>> = {
  crash: {
    // The last heartbeat came half a keepalive before the crash.
    'After `warntime` it only reports that alpha is late': play =>
      expect(timeOf(play(), /beta misses alpha/)).toBeCloseTo(2500, -2),
    'After `deadtime` it declares alpha dead and starts web': play => {
      expect(timeOf(play(), /beta declares alpha dead/)).toBeCloseTo(9500, -2)
      expect(timeOf(play(), /web goes to beta/)).toBeCloseTo(9500, -2)
    },
    'The outage is about `deadtime` plus the time that your services need to start': play =>
      expect(Math.abs(play().answers[0]!.outageMs! - 11_000)).toBeLessThan(1000),
    'switch alpha on again. web stays on beta': play =>
      expect(play('%+on-alpha').answers).toMatchObject([{ nodes: ['beta'], standby: 'alpha' }]),
  },
  'cut-cable': {
    'each declares the other one dead, although both are up': play =>
      expect(play().frames.at(-1)!.nodes).toMatchObject([
        { state: 'up', sees: { beta: 'dead' } },
        { state: 'up', sees: { alpha: 'dead' } },
      ]),
    'alpha keeps web, and beta starts it too': play => expect(play().answers).toMatchObject([{ outcome: 'both' }]),
  },
  'ping-node': {
    'it finds that it is cut off, and stops web before beta starts it': play => {
      expect(timeOf(play(), /alpha finds that it is cut off/)).toBeLessThan(timeOf(play(), /web is stopped on alpha/))
      expect(play().answers).toMatchObject([{ outcome: 'moves', nodes: ['beta'] }])
    },
    'web never runs on both nodes': play => expect(holders(play())).not.toContain('alpha+beta'),
    'For a moment web runs on both nodes': play =>
      expect(play('freeze-alpha+thaw-alpha').answers[0]!.twiceMs).toBeGreaterThan(0),
  },
  'three-nodes': {
    'Watch alpha stop web': play => expect(holders(play()).filter(nodes => nodes.includes('+'))).toEqual([]),
    'web moves to gamma': play => expect(play().answers[0]).toMatchObject({ outcome: 'moves', nodes: ['gamma'] }),
    'mail stays on beta': play => expect(play().answers[1]).toMatchObject({ nodes: ['beta'], outageMs: 0 }),
    'gamma is then alone, and stops web': play =>
      expect(play('%+off-beta').answers[0]).toMatchObject({ outcome: 'out', nodes: [] }),
  },
  'failed-stop': {
    'web is blocked, and starts on no other node': play => {
      expect(play().frames.at(-1)!.groups[0]!.on[0]).toMatchObject({ node: 'alpha', state: 'blocked' })
      expect(new Set(holders(play()))).toEqual(new Set(['alpha']))
    },
    'type `tandem clear web` there': play => expect(play().answers[0]!.advice).toContain('tandem clear web'),
    'The next stop succeeds, and alpha starts web again': play =>
      expect(play('%+repair-nginx').answers).toMatchObject([{ outcome: 'stays', nodes: ['alpha'] }]),
  },
  'failed-stop-fenced': {
    'beta starts web only after alpha is off': play => {
      expect(play().frames[holders(play()).indexOf('beta')]!.nodes[0]).toMatchObject({ name: 'alpha', state: 'off' })
      expect(holders(play())).not.toContain('alpha+beta')
    },
    'no operator is needed': play => expect(play().answers).toMatchObject([{ outcome: 'moves', nodes: ['beta'] }]),
  },
  maintenance: {
    'their only outage is the stop and the start of web': play => {
      const { resources } = lessonModels['maintenance']!.groups[0]!
      const workMs = resources.reduce((sum, { start, stop }) => sum + start.ms + stop.ms, 0)
      expect(play().answers[0]!.outageMs).toBeCloseTo(workMs, -2)
    },
    'It takes no group until you type `tandem unstandby`': play => {
      const { frames } = play()
      expect(frames.findLast(({ atMs }) => atMs < 35_000)!.nodes[0]).toMatchObject({ state: 'up', standby: true })
      expect(frames.at(-1)!.groups[0]!.standby).toBe('alpha')
    },
    'web stays on beta even then': play => expect(play().answers[0]!.nodes).toEqual(['beta']),
    'Tandem does not start it again': play =>
      expect(play('maintenance-on-web+fail-nginx').answers).toMatchObject([{ outcome: 'out' }]),
  },
}

describe.each(lessons)('$name', ({ id, steps, watch, learn, haCf, highlighted }) => {
  const played = new Map<string, Forecast>()
  const play: Play = (wanted = '%') => {
    if (!played.has(wanted)) {
      const plan = planOf(lessonModels[id]!, readRoute(wanted.replace('%', steps)).steps!, true)
      expect(plan.unknown).toEqual([])
      played.set(wanted, plan.forecast)
    }
    return played.get(wanted)!
  }

  test.each(Object.entries(claims[id]!))('%s', (quotation, check) => {
    expect([watch, ...learn].join(' ')).toContain(quotation)
    check(play)
  })

  test('ha.cf has the lines that the lesson highlights', () =>
    expect(haCf.split('\n').map(line => line.split(' ')[0])).toEqual(expect.arrayContaining([...highlighted])))
})
