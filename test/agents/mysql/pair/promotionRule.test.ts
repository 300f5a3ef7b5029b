/** Which database may become the primary, and the reasons of each refusal. */
import { describe, expect, test } from 'vitest'
import {
  canBeOverridden,
  decidePromotion,
  hasAppliedAll,
  type Situation,
} from '../../../../src/agents/mysql/pair/promotionRule.ts'
import { healthyRow, healthySighting, mariadb, orphanRow, situation } from '../fixtures.ts'

const alpha = (made: Parameters<typeof mariadb>[0]) => new Map([['alpha', mariadb({ state: '0-1-50', ...made })]])
const refusal = (changes: Partial<Situation>): string => {
  const decision = decidePromotion(situation(changes))
  return 'refused' in decision ? `${decision.refused}: ${decision.why}` : JSON.stringify(decision)
}
const replica = (changes: Readonly<Record<string, unknown>>, state = '0-1-50') =>
  mariadb({ id: 2, state, applied: state, replica: { ...orphanRow, ...changes } })

describe('a replica after the death of its source', () => {
  test('is promoted once it has applied what it received', () => {
    expect(decidePromotion(situation())).toEqual({ do: 'promote', applyFirst: 'received' })
  })

  test('also if no check has found the source silent yet', () => {
    const { lostAtMs: _, lost: __, ...sighting } = healthySighting
    expect(decidePromotion(situation({ sighting }))).toEqual({ do: 'promote', applyFirst: 'received' })
  })

  test.each<[string, Partial<Situation>]>([
    ['broken: its replication stopped at a transaction that failed (1032', { own: replica({ Last_SQL_Errno: 1032 }) }],
    ['broken: its replication stopped (1236', { own: replica({ Slave_IO_Running: 'No', Last_IO_Errno: 1236 }) }],
    [
      'broken: the replica was not connected to the database of alpha',
      { sighting: { ...healthySighting, receiving: false } },
    ],
    [
      'lagging: the replica was 61 s behind, more than max_lag 60 s',
      { sighting: { ...healthySighting, lagMs: 61_000 }, settings: { ...situation().settings, semiSync: false } },
    ],
    ['errant: the replica has transactions that alpha did not have: 0-2-51', { own: replica({}, '0-1-50,0-2-51') }],
    ['not-in-sync: commits on alpha did not wait', { sighting: { ...healthySighting, inSync: false } }],
    ['not-in-sync: alpha was alive for up to 12 s after', { sighting: { ...healthySighting, lostAtMs: 12_001 } }],
    ['not-in-sync: alpha was alive for up to 12 s after', { aliveUntilMs: new Map([['alpha', 12_001]]) }],
    [
      'not-in-sync: alpha was alive for up to 12 s after',
      {
        sighting: { ...healthySighting, lost: 'closed', closedAtMs: 5_000 },
        aliveUntilMs: new Map([['alpha', 14_001]]),
      },
    ],
    ['not-in-sync: beta has not seen the database of alpha', { sighting: undefined }],
    ['not-in-sync: beta has not seen the database of alpha', { sighting: { ...healthySighting, source: 'gamma' } }],
    ['unknown: the rebuild of its data has not finished', { memory: { role: 'unknown', isHalfMade: true } }],
  ])('%s', (expected, changes) => expect(refusal(changes)).toContain(expected))

  test('also if the node of the source lived on for hours after its database was found closed', () => {
    const sighting: Situation['sighting'] = { ...healthySighting, lost: 'closed', closedAtMs: 7_200_000 }
    expect(decidePromotion(situation({ sighting, aliveUntilMs: new Map([['alpha', 7_202_000]]) }))).toMatchObject({
      do: 'promote',
    })
  })

  test('transactions that the source wrote after it was last seen are not errant', () => {
    expect(decidePromotion(situation({ own: replica({}, '0-1-99') }))).toMatchObject({ do: 'promote' })
  })

  test('a replica that has received every commit is promoted, however far behind its applier was', () => {
    expect(decidePromotion(situation({ sighting: { ...healthySighting, lagMs: 600_000 } }))).toMatchObject({
      do: 'promote',
    })
  })

  test('without semi_sync it does not matter whether commits waited', () => {
    const settings = { ...situation().settings, semiSync: false }
    expect(decidePromotion(situation({ settings, sighting: { ...healthySighting, inSync: false } }))).toMatchObject({
      do: 'promote',
    })
  })

  test('another replica that has received more is preferred', () => {
    const addresses = new Map([...situation().settings.addresses, ['gamma', { host: '10.0.0.3', port: 3306 }]])
    const settings = { ...situation().settings, addresses }
    const gamma = (state: string) =>
      new Map([
        ['alpha', undefined],
        ['gamma', mariadb({ id: 3, state, replica: orphanRow })],
      ])
    expect(refusal({ settings, others: gamma('0-1-53') })).toContain(
      'behind: the database of gamma has additional transactions',
    )
    const own = replica({ Gtid_IO_Pos: '0-1-53' })
    expect(decidePromotion(situation({ settings, own, others: gamma('0-1-53') }))).toMatchObject({ do: 'promote' })
    const silent = new Map([...gamma('0-1-53')].map(([name]) => [name, undefined]))
    expect(refusal({ settings, own, others: silent })).toContain('not-in-sync: the database of gamma does not answer')
  })
})

describe('a planned move', () => {
  test('first applies everything up to the position of the old primary', () => {
    expect(decidePromotion(situation({ others: alpha({ at: '0-1-77' }) }))).toEqual({
      do: 'promote',
      applyFirst: { to: '0-1-77', source: 'alpha' },
    })
  })

  test.each<[string, Partial<Situation>]>([
    ['two-primaries: the database of alpha accepts writes', { others: alpha({ readOnly: false }) }],
    [
      'errant: the replica has transactions that alpha does not have: 0-2-51',
      { others: alpha({}), own: replica({}, '0-1-50,0-2-51') },
    ],
    ['lagging: the replica was 61 s behind', { others: alpha({}), own: replica({ Seconds_Behind_Master: 61 }) }],
    ['broken', { others: alpha({}), own: replica({ Last_SQL_Errno: 1062 }) }],
  ])('%s', (expected, changes) => expect(refusal(changes)).toContain(expected))

  test('an operator cannot override two primaries', () => {
    expect(canBeOverridden('two-primaries')).toBe(false)
    expect(canBeOverridden('broken')).toBe(true)
  })
})

describe('a database that is not a replica', () => {
  const former = (readOnly: boolean) => mariadb({ id: 2, state: '0-2-50', readOnly })

  test('is the primary already', () => {
    expect(decidePromotion(situation({ own: former(false) }))).toEqual({ do: 'nothing' })
  })

  test('accepts writes already, and so does another database', () => {
    expect(refusal({ own: former(false), others: alpha({ readOnly: false }) })).toContain(
      'two-primaries: the database of alpha accepts writes',
    )
  })

  test('was the primary, and no other database answers', () => {
    expect(decidePromotion(situation({ own: former(true), memory: { role: 'primary' } }))).toEqual({
      do: 'promote',
      applyFirst: 'nothing',
    })
  })

  test('was not the primary, and no other database answers', () => {
    expect(refusal({ own: former(true), memory: { role: 'unknown' } })).toContain(
      'silent: the database of alpha, which may have newer data, does not answer',
    )
  })

  test('is named alone by the record, so the silent database has no newer data', () => {
    const alone = { own: former(true), memory: { role: 'unknown' }, isAloneInRecord: true } as const
    expect(decidePromotion(situation(alone))).toEqual({ do: 'promote', applyFirst: 'nothing' })
    expect(refusal({ ...alone, others: alpha({ state: '0-2-50,0-1-51' }) })).toContain('behind')
  })

  test('was the primary until it crashed, and the replica that could take over does not answer', () => {
    const memory = { role: 'primary', successors: ['alpha'] } as const
    expect(refusal({ own: former(true), memory })).toContain('silent: the database of alpha')
    expect(decidePromotion(situation({ own: former(true), memory, others: alpha({ state: '0-2-50' }) }))).toEqual({
      do: 'promote',
      applyFirst: 'nothing',
    })
  })

  test('another database has more transactions', () => {
    expect(
      refusal({ own: former(true), memory: { role: 'primary' }, others: alpha({ state: '0-2-50,0-1-51' }) }),
    ).toContain('behind: the database of alpha has additional transactions (0-1-51): start the group on alpha')
  })

  test('each database has transactions that the other lacks', () => {
    expect(refusal({ own: former(true), others: alpha({ state: '0-2-49,0-1-51' }) })).toContain(
      'diverged: only the database of alpha has the transactions 0-1-51, and only that of beta has 0-2-50',
    )
  })

  test('another database has no more transactions', () => {
    const others = alpha({ state: '0-2-49' })
    expect(decidePromotion(situation({ own: former(true), others }))).toEqual({ do: 'promote', applyFirst: 'nothing' })
  })
})

describe('all received transactions are applied', () => {
  test.each([
    ['0-1-50', {}, true],
    ['0-1-49', {}, false],
    // The server also reports that it has read all of the relay log just after that was deleted.
    ['0-1-50', { Slave_SQL_Running_State: 'Reading event from the relay log' }, false],
    // Half a transaction had arrived when the source died. No client has seen its commit.
    ['0-1-50', { Read_Master_Log_Pos: 470 }, true],
    ['0-1-50', { Using_Gtid: 'No', Read_Master_Log_Pos: 470 }, false],
    ['0-1-50', { Using_Gtid: 'No', Relay_Master_Log_File: 'mysql-bin.000000' }, false],
    ['', { Using_Gtid: 'No' }, true],
  ])('applied %j, %j: %j', (applied, changes, is) => {
    const row = { ...healthyRow, ...changes }
    const state = mariadb({ applied, replica: row })
    expect(hasAppliedAll(state, state.replica!)).toBe(is)
  })
})

test.for([
  [undefined, 'not-in-sync'],
  [3_000, undefined],
] as const)(
  'a primary that Tandem has left running is replaced only if it was seen to end (at %s)',
  ([closedAtMs, refused]) => {
    const sighting = { ...healthySighting, ...(closedAtMs && { closedAtMs }) }
    const decision = decidePromotion(situation({ sighting, unwatched: ['alpha'] }))
    expect('refused' in decision ? decision.refused : undefined).toBe(refused)
  },
)
