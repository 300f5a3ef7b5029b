/** A database that has gone back in time, and its partner. `npm run suite -- mysql --only restores` has real ones. */
import { describe, expect, test } from 'vitest'
import { decidePromotion } from '../../../src/agents/mysql/pair/promotionRule.ts'
import { hasGoneBack, markOf } from '../../../src/agents/mysql/upkeep/goneBack.ts'
import { statusOf } from '../../../src/agents/mysql/upkeep/status.ts'
import { nextTask } from '../../../src/agents/mysql/upkeep/upkeep.ts'
import { healthyRow, mariadb, orphanRow, situation } from './fixtures.ts'

const turnedAway = { ...orphanRow, Slave_IO_Running: 'No', Last_IO_Errno: 1236 }
const replica = (row, state = '0-1-50') => mariadb({ id: 2, state, applied: state, replica: row })
const alpha = (state, more = {}) => new Map([['alpha', { ...mariadb({ state }), uptimeS: 5, ...more }]])
const decision = changes => decidePromotion(situation({ nowMs: 60_000, ...changes }))
const promoted = { do: 'promote', applyFirst: 'received, and compare' }

describe('a replica beside a source that has gone back', () => {
  test.each([
    ['that has turned it away', { own: replica(turnedAway), others: alpha('0-1-20') }],
    ['after a reboot of its own node', { others: alpha('0-1-20'), sighting: undefined }],
    ['whose copy is invalid, with equal numbers', { others: alpha('0-1-50'), isPartnersInvalid: true }],
  ])('is promoted, and fetches nothing from a source %s', (_, changes) => expect(decision(changes)).toEqual(promoted))

  test.each([
    ['behind', 'the invalid copy has more', { others: alpha('0-1-60'), isPartnersInvalid: true }],
    ['errant', 'the source has run all the time', { others: alpha('0-1-20', { uptimeS: 500 }) }],
    ['errant', 'it has writes of its own', { own: replica(orphanRow, '0-1-50,0-2-51'), others: alpha('0-1-20') }],
    [
      'broken',
      'its applier has failed',
      { own: replica({ ...orphanRow, Last_SQL_Errno: 1032 }), others: alpha('0-1-20') },
    ],
  ])('is refused as %s if %s', (refused, _, changes) => expect(decision(changes)).toMatchObject({ refused }))
})

test('a primary starts again beside a copy that an order has given up, whatever that one has', () => {
  const former = { own: mariadb({ id: 2, state: '0-2-30' }), others: alpha('0-1-60'), memory: { role: 'primary' } }
  expect(decision(former)).toMatchObject({ refused: 'diverged' })
  expect(decision({ ...former, isPartnersInvalid: true })).toMatchObject({ do: 'promote' })
})

describe('replication', () => {
  const others = alpha('0-1-90', { readOnly: false })
  const stopped = replica({ ...healthyRow, Slave_IO_Running: 'No', Slave_SQL_Running: 'No' })
  const task = changes => nextTask(situation({ others, ...changes }), 'not-held').do

  test('begins only when the manager allows it', () => {
    expect([true, false].map(mayConnect => task({ own: stopped, mayConnect }))).toEqual(['start-replica', 'nothing'])
  })

  test('does not begin for an invalid copy, but what only that copy has is saved and named', () => {
    const own = mariadb({ id: 2, state: '0-1-50,0-2-51' })
    expect(task({ own, isInvalid: true })).toBe('save-errant')
    const memory = { role: 'replica', errant: { gtids: '0-2-51', file: '/saved.sql' } }
    const { problems } = statusOf(situation({ others, own, memory, isInvalid: true }), 'not-held')
    expect(problems).toMatchObject([{ text: expect.stringMatching(/saved in \/saved\.sql\. .*reseed/) }])
    expect(JSON.stringify(problems)).not.toContain('forget')
  })

  test.each(['isInvalid', 'isPartnersInvalid'])('with %s it is stopped, and the agent gives no advice', flag => {
    expect(task({ own: replica(healthyRow), [flag]: true })).toBe('stop-receiver')
    expect(task({ own: stopped, [flag]: true })).toBe('nothing')
    const broken = situation({ others, own: replica(turnedAway) })
    expect(statusOf(broken, 'not-held').problems).not.toEqual([])
    expect(statusOf({ ...broken, [flag]: true }, 'not-held').problems).toEqual([])
  })
})

describe('a former primary that has lost transactions of its own', () => {
  const others = alpha('0-2-50,0-1-90', { readOnly: false })
  function seen(own, strict, semiSync) {
    const values = new Map([['gtid_strict_mode', strict]])
    const one = situation({ others, own: { ...mariadb({ id: 2, ...own }), values } })
    return { ...one, settings: { ...one.settings, semiSync } }
  }

  test.each([
    ['OFF', true],
    ['ON', false],
  ])('needs a new copy with gtid_strict_mode %s and semi_sync %s', (strict, semiSync) => {
    const now = seen({ state: '0-2-20' }, strict, semiSync)
    expect(nextTask(now, 'not-held').do).toBe('nothing')
    expect(statusOf(now, 'not-held').problems).toContainEqual(
      expect.objectContaining({ text: expect.stringContaining('(0-2-50)'), fix: expect.stringContaining('reseed') }),
    )
  })

  test('gets them back if MariaDB takes them', () =>
    expect(nextTask(seen({ state: '0-2-20' }, 'ON', true), 'not-held').do).toBe('replicate'))

  test('has lost none if a copy has brought only a later position', () =>
    expect(nextTask(seen({ state: '', applied: '0-1-70' }, 'ON', false), 'not-held').do).toBe('replicate'))
})

describe('a primary whose replica had 0-1-50', () => {
  const primary = (state, startedAtS, readOnly = false) => ({ ...mariadb({ state, readOnly }), startedAtS })
  const mark = markOf(primary('0-1-50', 1), replica(healthyRow))

  test.each([
    [false, 'goes on', primary('0-1-70', 1), '0-1-0'],
    [false, 'has restarted with all of it', primary('0-1-70', 2), '0-1-50'],
    [false, 'has restarted, and does not tell where', primary('0-1-70', 2), undefined],
    [true, 'has a lower number', primary('0-1-20', 1), undefined],
    [true, 'has restarted with a lower number, and has passed it since', primary('0-1-70', 2), '0-1-20'],
  ])('has gone back: %s, if it %s', async (expected, _, now, atStart) => {
    expect(await hasGoneBack(now, mark, async () => atStart)).toBe(expected)
  })

  test('has not gone back while it is writable and only lists a waiting commit late', async () => {
    const early = markOf(primary('0-1-49', 1), replica(healthyRow))
    expect(await hasGoneBack(primary('0-1-49', 1), early, async () => undefined)).toBe(false)
    expect(await hasGoneBack(primary('0-1-49', 1, true), early, async () => undefined)).toBe(true)
  })
})
