/** The steps that apply all received transactions before a promotion. */
import { expect, test } from 'vitest'
import { decidePromotion } from '../../../../src/agents/mysql/pair/promotionRule.ts'
import { givenUp } from '../../../../src/agents/mysql/roles/givenUp.ts'
import { nextStep, type RelayStep, type Target } from '../../../../src/agents/mysql/roles/promote.ts'
import { toRun } from '../../../../src/agents/mysql/server/adviceCommands.ts'
import { findRelayLog } from '../../../../src/agents/mysql/server/logFiles.ts'
import { statementsFor } from '../../../../src/agents/mysql/sql/statements.ts'
import { sightingOf } from '../../../../src/agents/mysql/upkeep/upkeep.ts'
import { healthyRow, healthySighting, mariadb, orphanRow, situation } from '../fixtures.ts'

const step = (row: Readonly<Record<string, unknown>>, target: Target = 'received', applied = '0-1-50'): RelayStep => {
  const state = mariadb({ id: 2, at: applied, applied, replica: { ...orphanRow, ...row } })
  return nextStep(state, state.replica!, target)
}

test.each<[string, Readonly<Record<string, unknown>>, RelayStep]>([
  ['only the applier has stopped', { Slave_SQL_Running: 'No' }, 'start-applier'],
  [
    'both threads have stopped: a start would delete the relay log',
    { Slave_SQL_Running: 'No', Slave_IO_Running: 'No' },
    'apply-files',
  ],
  [
    'both threads have stopped, and it uses file and position: a start deletes nothing',
    { Slave_SQL_Running: 'No', Slave_IO_Running: 'No', Using_Gtid: 'No' },
    'start-applier',
  ],
  ['it still applies', { Gtid_IO_Pos: '0-1-60' }, 'wait'],
  ['it has applied everything', {}, 'done'],
])('the source is dead: %s', (_, row, next) => expect(step(row)).toEqual(next))

test('an error ends the wait', () => {
  expect(step({ Last_SQL_Errno: 1062, Last_SQL_Error: 'Duplicate entry' })).toEqual({
    failed: 'its replication stopped at a transaction that failed (1062: Duplicate entry)',
  })
})

test('the source answers: replication runs until its position is reached', () => {
  const to = { to: '0-1-60' }
  expect(step({ Slave_IO_Running: 'No', Slave_SQL_Running: 'No' }, to)).toBe('start-replica')
  expect(step({ ...healthyRow, Slave_SQL_Running: 'No' }, to)).toBe('start-applier')
  expect(step(healthyRow, to)).toBe('wait')
  expect(step(healthyRow, to, '0-1-60')).toBe('done')
})

test.for([
  ['/logs/relay', 'relay.000002', '/logs/relay'],
  [null, 'db2-relay-bin.000002', '/var/lib/mysql/db2-relay-bin'],
  [null, '', '/var/lib/mysql/mysqld-relay-bin'],
] as const)('with relay_log_basename %s and the file "%s", the relay log is %s', async ([base, file, found]) => {
  const session = { query: async () => [{ base, data: '/var/lib/mysql/', pid: '/run/mysqld/mysqld.pid' }], close() {} }
  expect(await findRelayLog(session, mariadb({ replica: { ...orphanRow, Relay_Log_File: file } }).replica!)).toBe(found)
})

const replicaAt = (applied: string, row: object) =>
  mariadb({ id: 2, state: applied, applied, replica: { ...orphanRow, ...row } })

test('a relay log that is deleted after the death of the primary is missed, although no check of the primary saw its rows', () => {
  const sighting = sightingOf(situation({ own: replicaAt('0-1-48', { Gtid_IO_Pos: '0-1-50' }) }), 5_000)
  expect(decidePromotion(situation({ own: replicaAt('0-1-48', { Gtid_IO_Pos: '0-1-48' }), sighting }))).toMatchObject({
    why: 'the replica lacks transactions that alpha had: 0-1-50',
  })
})

test.for([
  ['MariaDB', 'removeDelay', true],
  ['MariaDB', 'startReplica', true],
  ['MariaDB', 'startApplier', false],
  ['8.4', 'removeDelay', false],
  ['8.4', 'startReplica', false],
] as const)('advice says whether it can delete the relay log: %s, %s', ([version, what, deletes]) => {
  const { flavour, [what]: statements } = statementsFor(version)
  expect(toRun('to go on', {}, 'beta', flavour, ...statements.flat().map(String)).text.includes('relay log')).toBe(
    deletes,
  )
})

test('an order says what it gives up', () => {
  const own = replicaAt('0-1-40', { Slave_SQL_Running: 'No', Last_SQL_Errno: 1062, Last_SQL_Error: 'Duplicate entry' })
  expect(givenUp(situation({ own, sighting: healthySighting, nowMs: 61_000 }), true).split('\n')).toEqual([
    'this order gives up all transactions that beta lacks:',
    '  beta has got as far as 0-1-50, and last saw alpha 60 s ago',
    '  by the record, the other node may have confirmed commits without beta',
    '  its replication stopped at a transaction that failed (1062: Duplicate entry)',
    '  the replica lacks transactions that alpha had: 0-1-48',
    '  what beta has received and cannot apply is kept in the files of its relay log',
  ])
})
