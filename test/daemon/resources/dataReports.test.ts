/** web runs on alpha, this node; db on beta. Both want a look on every node. */
import { beforeEach, expect, test } from 'vitest'
import type { GroupPresence } from '../../../src/agents/base/agent.ts'
import { type DataReports, startDataReports } from '../../../src/daemon/resources/periodicChecks.ts'
import { pause } from '../../../src/system/clock.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { type Core, db, newCore, web } from '../cores.ts'

let core: Core
let clock: FakeClock
let looks: string[]
let said: string[]
let problems: string[]
let lacking: string | undefined
let reports: DataReports
/** How long a look, and `leave`, take. */
let takesMs: number
let start: (mayRefuse?: { readonly mayRefuse: true }) => void

beforeEach(() => {
  core = newCore()
  core.obey()
  core.hear()
  core.hear()
  core.obey()
  clock = fakeClock()
  looks = []
  said = []
  problems = []
  lacking = undefined
  takesMs = 0
  const one = (group: typeof web, mayRefuse = {}) => ({
    resource: group,
    group,
    at: 0,
    everyMs: 5_000,
    ...mayRefuse,
    async leave() {
      looks.push(`${group} leaves`)
      await pause(clock, takesMs)
    },
    async tend(stand: () => GroupPresence) {
      looks.push(`${group} ${stand()}`)
      if (takesMs > 0) await pause(clock, takesMs)
      const fate = lacking === undefined || group !== web ? { ifDies: 'nothing is lost' } : { lacking }
      return { lines: [`${group} is well`], problems, ...fate }
    },
  })
  const say = (text: string): void => void said.push(text)
  start = mayRefuse => {
    reports = startDataReports({ reporting: [one(web, mayRefuse), one(db)], clock, state: () => core.cluster(), say })
  }
  start()
})

test('each resource is asked again and again, and its last report is shown', async () => {
  await clock.advance(0)
  expect(looks).toEqual(['web held', 'db not-held'])
  await clock.advance(4_900)
  expect(looks).toHaveLength(2)
  await clock.advance(200)
  expect(looks).toHaveLength(4)
  expect(reports.reports().get('web')).toEqual({
    group: web,
    lines: ['web is well'],
    problems: [],
    ifDies: 'nothing is lost',
  })
  reports.end()
  await clock.advance(60_000)
  expect(looks).toHaveLength(4)
})

test('a problem is logged once', async () => {
  problems = ['it lags']
  await clock.advance(11_000)
  expect(said).toEqual(['web: it lags', 'db: it lags'])
})

test('the reason why no other node could take over concerns only its own group', async () => {
  expect(reports.lacking(web)).toBeUndefined()
  lacking = 'beta lags'
  await clock.advance(0)
  expect([reports.lacking(web), reports.lacking(db)]).toEqual(['beta lags', undefined])
  lacking = undefined
  await clock.advance(5_000)
  expect([reports.lacking(web), reports.lacking(db)]).toEqual([undefined, undefined])
})

test('while a group moves, old reports are not shown, and a new one is collected soon afterwards', async () => {
  await clock.advance(1_000)
  looks = []
  core.order({ verb: 'move', group: db, to: core.cluster().config.self })
  core.hear({ db: { assignment: core.cluster().groups.get(db)!.assignment, state: 'stopped' } })
  expect(reports.reports().get('db')).toEqual({
    group: db,
    lines: ['the last data check is outdated; a new one follows soon'],
    problems: [],
  })
  await clock.advance(1_000)
  expect(looks).toEqual([]) // a group that is moving is not checked early
  core.obey()
  expect(core.cluster().groups.get(db)!.run.up).toBe(1)
  await clock.advance(100)
  expect(looks).toEqual(['db held'])
  expect(reports.reports().get('db')!.ifDies).toBe('nothing is lost')
  await clock.advance(1_000)
  expect(looks).toEqual(['db held', 'db held', 'db held'])
  await clock.advance(20_000)
  looks = []
  await clock.advance(10_000)
  expect(looks.filter(look => look === 'db held')).toHaveLength(2)
})

test('a report from before the last start of the other node promises nothing, and a new one is collected at once', async () => {
  reports.end()
  start({ mayRefuse: true })
  await clock.advance(1_000)
  expect(reports.lacking(web)).toBeUndefined()
  core.hear({}, {}, 4)
  expect(reports.lacking(web)).toBe('web has not been checked yet')
  await clock.advance(100)
  expect(reports.lacking(web)).toBeUndefined()
})

test('at a shutdown, only a resource that runs elsewhere leaves, after its last look and within a time limit', async () => {
  takesMs = 6_000
  await clock.advance(0)
  looks = []
  reports.end()
  let isOver = false
  void reports.leave().then(() => {
    isOver = true
  })
  await clock.advance(5_900)
  expect(looks).toEqual([])
  await clock.advance(2_000)
  expect([looks, isOver]).toEqual([['db leaves'], false])
  await clock.advance(200)
  expect(isOver).toBe(true)
})
