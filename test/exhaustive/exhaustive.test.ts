import { expect, test } from 'vitest'
import { choiceOf, choices, happen, wordsOf } from './choices.ts'
import { searchFor } from './main.ts'
import { rootsOf } from './search.ts'
import { settings } from './setting.ts'
import { StateHash } from './stateHash.ts'
import { Table } from './table.ts'

test('a choice can be read back from its text, and the number of faults is limited', () => {
  const [setting] = settings
  const [{ world }] = rootsOf(setting!) as [ReturnType<typeof rootsOf>[number]]
  for (const withFaults of [false, true]) {
    for (const choice of choices(setting!, world, withFaults))
      expect(choiceOf(setting!, wordsOf(setting!, choice))).toBe(choice)
  }
  const cut = choiceOf(setting!, 'the cable is cut')
  const mended = happen(setting!, happen(setting!, world, cut), choiceOf(setting!, 'the cable is mended'))
  expect(choices(setting!, world, true)).toContain(cut)
  expect(choices(setting!, mended, true)).not.toContain(cut)
})

test('the hash table stores each hash once, and grows when it is full', () => {
  const table = new Table(4)
  for (let n = 0; n < 1_000; n++) expect(table.add(n % 7, n)).toBe(true)
  for (let n = 0; n < 1_000; n++) expect(table.add(n % 7, n)).toBe(false)
  expect(table.size).toBe(1_000)
})

test.each(['disk', 'witness'])(
  'the hash tells apart states that differ in records, sync reports or lost nodes: %s',
  name => {
    const setting = settings.find(one => one.name === name)!
    const { world } = rootsOf(setting)[0]!
    const { nowMs, sides } = world
    const cluster = sides[0].cluster!
    const [alpha, beta] = cluster.config.nodes
    const ballot = { counter: 7, minter: alpha }
    const record = { id: 1, highestBallot: ballot, ballot, isSafe: true }
    const records = (fields: object, isWhole = true) => ({
      pair: [alpha, beta],
      isWhole,
      list: [{ ...record, ...fields }],
    })
    const later = { counter: 8, minter: alpha }
    const kept = [{}, { id: 2 }, { only: alpha }, { isSafe: false }, { highestBallot: later }, { ballot: later }].map(
      fields => records(fields),
    )
    const reported = [{ records: [{ ...record, isInSync: true }] }, { records: [{ ...record, isInSync: false }] }]
    const changes = [
      {},
      { records: records({}, false) },
      ...kept.map(records => ({ records })),
      ...kept.map(records => ({ disk: { ...cluster.disk, saved: { ...cluster.disk.saved, records } } })),
      ...[...reported, { lacksRecords: true }].map(fields => ({ lastReport: { ...cluster.lastReport, ...fields } })),
      ...[nowMs, nowMs - 1_000].flatMap(atMs => [
        ...['alone', 'in-sync'].map(is => ({
          groups: new Map([...cluster.groups].map(([name, one]) => [name, { ...one, syncReport: { is, atMs } }])),
        })),
        ...[ballot, later].map(ballot => ({ proposals: new Map([[1, { ballot, atMs }]]) })),
        ...[true, false].map(votes => ({ lost: new Map([[beta, { sinceMs: atMs, reason: '', votes }]]) })),
        { pledges: new Map([[beta, { is: 'withdrawn', atMs }]]) },
      ]),
    ]
    const stateHash = new StateHash(setting)
    const hashes = changes.map(change => {
      const side = { ...sides[0], cluster: { ...cluster, ...change } as typeof cluster }
      stateHash.hash({ ...world, sides: [side, sides[1], sides[2]] })
      return `${stateHash.high}/${stateHash.low}`
    })
    expect(new Set(hashes).size).toBe(changes.length)
  },
)

test('with a witness the search begins with a record, which follows the copies', () => {
  const begin = (name: string) => {
    const { sides } = rootsOf(settings.find(one => one.name === name)!)[0]!.world
    const records = sides.map(({ saved }) => saved!.records!.list.map(({ only }) => only ?? 'both').join())
    return { records, complete: [sides[0].copy.isComplete, sides[1].copy.isComplete] }
  }
  expect(begin('witness')).toEqual({ records: ['both', 'both', 'both'], complete: [true, true] })
  expect(begin('lone writer')).toEqual({ records: ['alpha', 'alpha', 'alpha'], complete: [true, false] })
})

test('a small search finds no violation', () => {
  const { text, story, states } = searchFor('disk', 300, 100)
  expect(text, story).toBeUndefined()
  expect(states).toBe(300)
})
