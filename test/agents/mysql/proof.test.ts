/** What a replica must show before its promotion, and answers of servers that are easy to misread. */

import { expect, test } from 'vitest'
import { decidePromotion, type Situation } from '../../../src/agents/mysql/pair/promotionRule.ts'
import { nextStep } from '../../../src/agents/mysql/roles/promote.ts'
import { statusOf } from '../../../src/agents/mysql/upkeep/status.ts'
import { sightingOf } from '../../../src/agents/mysql/upkeep/upkeep.ts'
import { healthyRow, healthySighting, mariadb, mysqlReplica, orphanRow, situation } from './fixtures.ts'
import { said } from './said.ts'

const uuid = 'a83a584b-0120-11f2-b520-02fc00000001'
const sighting = { ...healthySighting, writer: uuid, has: `${uuid}:1-60`, replicaStartedAtS: 100 }

function outcome(changes: Partial<Situation>): string {
  const decision = decidePromotion(situation(changes))
  return 'refused' in decision ? `${decision.refused}: ${decision.why}` : decision.do
}

test.each([
  [`${uuid}:1-60`, '', 'promote'],
  [`${uuid}:1-10`, `${uuid}:11-61`, 'promote'],
  [`${uuid}:1-10`, '', `not-in-sync: the replica lacks transactions that alpha had: ${uuid}:11-60`],
  [`${uuid}:1-10`, `${uuid}:20-70`, `not-in-sync: the replica lacks transactions that alpha had: ${uuid}:11-19`],
])('applied %s and received "%s": %s', (applied, received, expected) =>
  expect(outcome({ sighting, own: mysqlReplica(applied, { row: { Retrieved_Gtid_Set: received } }) })).toBe(expected),
)

test.each([
  ['ON', '100', /^promote/],
  ['ON', '101', /^not-in-sync: the database server of beta has restarted/],
  ['OFF', '101', /^promote/],
])('relay_log_recovery %s, started at %s', (relay_log_recovery, started_at, expected) =>
  expect(
    outcome({ sighting, own: mysqlReplica(sighting.has, { variables: { relay_log_recovery, started_at } }) }),
  ).toMatch(expected),
)

test.each([
  ['has not committed the transaction that it still sends', 'mysql-bin.000001', '400', /^promote/],
  [
    'has committed what the replica has not read',
    'mysql-bin.000001',
    '900',
    /lacks transactions that alpha had: 0-1-51/,
  ],
  ['has committed it to a later file', 'mysql-bin.000002', '300', /lacks transactions/],
])('a MariaDB that %s', (_, binlog_snapshot_file, binlog_snapshot_position, expected) => {
  const semiSync = {
    rpl_semi_sync_master_status: 'ON',
    rpl_semi_sync_slave_status: 'ON',
    binlog_snapshot_file,
    binlog_snapshot_position,
  }
  const own = mariadb({ id: 2, state: '0-1-50', applied: '0-1-50', replica: healthyRow, semiSync })
  const others = new Map([['alpha', mariadb({ readOnly: false, state: '0-1-51', semiSync })]])
  expect(outcome({ sighting: sightingOf(situation({ own, others }), 1_000) })).toMatch(expected)
})

test.each([
  [`${uuid}:1-60`, 'done'],
  [`${uuid}:1-50`, 'start-applier'],
])('MySQL was stopped inside a transaction, and has applied %s: %s', (applied, step) => {
  const row = { Replica_SQL_Running: 'No', Last_SQL_Errno: 1756, Retrieved_Gtid_Set: `${uuid}:1-60` }
  const own = mysqlReplica(applied, { row })
  expect(outcome({ sighting, own })).toBe('promote')
  expect(nextStep(own, own.replica!, 'received')).toBe(step)
})

test('the time in which the primary answered with errors counts as unseen', () => {
  const errors = new Map([['alpha', 'Too many connections']])
  expect(outcome({ errors })).toMatch(/^two-primaries: .*Too many connections/)
  expect(outcome({ sighting: sightingOf(situation({ errors }), 60_000) })).toMatch(/alpha was alive for up to 59 s/)
})

test('status shows why a replica cannot connect, unless its source is down', () => {
  const own = mariadb({ id: 2, replica: { ...orphanRow, Last_IO_Errno: 2026, Last_IO_Error: 'SSL is required' } })
  const others = new Map([['alpha', mariadb({ readOnly: false })]])
  expect(said(statusOf(situation({ own, others }), 'not-held'))).toEqual([
    'beta: its replication cannot connect to alpha (2026: SSL is required); check the network from beta to alpha; the replica tries again each second',
  ])
  expect(said(statusOf(situation({ own }), 'not-held'))).toEqual([])
})

test.each([
  ['OFF', false],
  ['0', false],
  ['ON', true],
  ['NO_LOCK', true],
  ['NO_LOCK_NO_ADMIN', true],
])('read_only = %s', (read_only, readOnly) => expect(mariadb({ variables: { read_only } }).readOnly).toBe(readOnly))

test('a replica that no longer reaches the database of a living primary promises nothing', () => {
  const own = mariadb({ id: 2, replica: orphanRow })
  const unseen = situation({ own, aliveUntilMs: new Map([['alpha', 10_000_000]]) })
  expect(statusOf(unseen, 'not-held').lacking).toMatch(/beta would NOT be promoted: alpha was alive for up to/)
})
