import { describe, expect, test } from 'vitest'
import { judge, judgeAllWell, type PowerLoss, type Said } from './laws.ts'

const promise = 'if n1 dies now: web starts on n2 about 6 s later'
const refusal = 'if n1 dies now: web would NOT start elsewhere (a router answers for n1)'
const warning = 'web would run on both nodes'

const said = (node: string, group: Partial<Said['groups'][number]> = {}, rest: Partial<Said> = {}): Said => ({
  node,
  state: 'ok',
  headline: 'all well',
  problems: [],
  groups: [{ name: 'web', ifDies: promise, ...group }],
  ...rest,
})

function loss(sentences: readonly string[], served?: { by: string; afterS: number }): PowerLoss {
  const statuses = sentences.map((ifDies, at) => said(`n${at + 1}`, { ifDies }))
  return { kind: 'power loss', victim: 'n1', said: statuses, groups: [{ name: 'web', served }] }
}

const kinds = (violations: readonly string[]): readonly string[] => violations.map(text => text.split(':')[0]!)
const inTime = { by: 'n2', afterS: 6.4 }

describe('a power loss', () => {
  test.each<[string, PowerLoss, number]>([
    ['a promise that is kept', loss([promise, promise], inTime), 0],
    ['no take-over', loss([promise, promise]), 2],
    ['a take-over one deadtime late', loss([promise, promise], { by: 'n2', afterS: 12 }), 2],
    ['a take-over long before the deadtime', loss([promise, promise], { by: 'n2', afterS: 1 }), 2],
    ['a take-over by another node', loss([promise, promise], { by: 'n3', afterS: 6 }), 2],
    ['a longer time that was promised', loss([promise.replace('6', '12.5')], { by: 'n2', afterS: 12 }), 0],
    ['a refusal, and no take-over', loss([refusal, refusal]), 0],
    ['a refusal, and a take-over', loss([refusal, refusal], inTime), 0],
    ['a promise of the holder alone', loss([promise, refusal]), 1],
    ['a promise of the waiting node alone', loss([refusal, promise]), 1],
    ['a forecast for the wrong node', loss(['if n2 dies now: web starts on n1 about 6 s later'], inTime), 1],
    ['a promise in unknown words', loss(['if n1 dies now: web starts on n2 soon']), 1],
    ['no forecast', loss(['web runs nowhere']), 1],
  ])('with proxy ARP or NAT: %s', (_, scene, count) => {
    expect(kinds(judge(scene, false))).toEqual(Array(count).fill('law 1'))
  })

  test('an ordinary network must get the promise, even if the take-over comes', () => {
    expect(judge(loss([promise, promise], inTime), true)).toEqual([])
    expect(judge(loss([promise, refusal], inTime), true)).toEqual([
      `no promise in an ordinary network: n2 had said "${refusal}"`,
    ])
  })

  test('each group is judged by its own sentence', () => {
    const groups = [
      { name: 'web', ifDies: refusal },
      { name: 'mail', ifDies: promise.replace('web', 'mail') },
    ]
    const scene = { ...loss([]), said: [said('n1', {}, { groups })], groups: [{ name: 'web' }, { name: 'mail' }] }
    expect(judge(scene, false)).toEqual([`law 1: mail was not served again, but n1 had said "${groups[1]!.ifDies}"`])
  })
})

describe('a cut of the heartbeats', () => {
  const warned = { cutWarning: warning }
  test.each<[string, readonly Said[], readonly string[], number]>([
    ['one holder', [said('n1'), said('n2')], [], 0],
    ['two holders', [said('n1'), said('n2')], ['web'], 1],
    ['two holders after a warning', [said('n1', warned), said('n2', warned)], ['web'], 0],
    ['two holders after a warning on one node', [said('n1'), said('n2', warned)], ['web'], 1],
    ['two holders after a warning for another group', [said('n1', warned), said('n2', warned)], ['mail'], 1],
    ['two holders after a refused take-over', [said('n1', { ifDies: refusal })], ['web'], 1],
  ])('%s', (_, statuses, onBoth, count) => {
    expect(kinds(judge({ kind: 'cut', said: statuses, onBoth }, false))).toEqual(Array(count).fill('law 2'))
  })
})

describe('a lost cable that leaves the client unserved', () => {
  const cable = (group: string): Said =>
    said('n1', {}, { problems: [{ level: 'warning', code: 'CABLE', text: `no take-over of ${group} may come` }] })
  const ofBoth = said('n1', { cutWarning: warning })
  test.each<[string, Said, readonly string[], number]>([
    ['without a warning', said('n1'), [], 1],
    ['after a warning of the cable', cable('web'), [], 0],
    ['after such a warning for another group', cable('mail'), [], 1],
    ['with two holders, after a warning of those', ofBoth, ['web'], 0],
    ['with one holder, after a warning of two', ofBoth, [], 1],
  ])('%s', (_, status, onBoth, count) => {
    const scene = { kind: 'lost cable', what: 'a cable', said: [status], onBoth, down: ['web'] } as const
    expect(kinds(judge(scene, true))).toEqual(Array(count).fill('law 1'))
  })
})

test('a healthy pair in an ordinary network raises no alarm', () => {
  const alarm = said('n2', {}, { state: 'degraded', headline: 'DEGRADED: no heartbeats over ucast ens18 10.0.0.1' })
  const scene = { kind: 'cut', said: [said('n1'), alarm], onBoth: [] } as const
  expect(kinds(judge(scene, true))).toEqual(['false alarm'])
  expect(judge(scene, false)).toEqual([])
})

test('"all well" beside a silent address is allowed only for the time of detection', () => {
  const allWells = [7.9, 8.5, 9.5].map(unservedS => ({ node: 'n2', address: '10.0.0.100', unservedS }))
  expect(judgeAllWell(allWells, 1)).toEqual([
    'law 3: n2 said "all well" when 10.0.0.100 had not answered the client for 9.5 s',
  ])
  expect([judgeAllWell(allWells.slice(0, 1), 1), judgeAllWell(allWells, 6)]).toEqual([[], []])
})

describe('what status says about an address', () => {
  const warned = said(
    'n1',
    {},
    { problems: [{ level: 'warning', code: 'UNCONFIRMED', text: 'it has never answered' }] },
  )

  test.each<[string, readonly Said[], readonly string[], number]>([
    ['not reached, and both warn', [warned, warned], ['web'], 0],
    ['not reached, and one node is quiet', [warned, said('n2')], ['web'], 1],
    ['reached', [said('n1'), said('n2')], [], 0],
  ])('with a flaw: %s', (_, statuses, down, count) => {
    expect(kinds(judge({ kind: 'flaw', said: statuses, down }, true))).toEqual(Array(count).fill('law 4'))
  })

  test.each<[string, Said, readonly string[], readonly string[], number]>([
    ['nothing happens', said('n1'), [], [], 0],
    ['a warning', warned, [], [], 1],
    ['a move', said('n1'), ['web'], [], 1],
    ['an outage', said('n1'), [], ['web'], 1],
  ])('after a change: %s', (_, status, moved, down, count) => {
    expect(kinds(judge({ kind: 'change', said: [status], moved, down }, false))).toEqual(Array(count).fill('law 5'))
  })
})
