/** The steps that apply all received transactions before a promotion. */
import { expect, test } from 'vitest'
import { nextStep, type Step, type Target } from '../../../../src/agents/mysql/roles/promote.ts'
import { healthyRow, mariadb, orphanRow } from '../fixtures.ts'

const step = (row: Readonly<Record<string, unknown>>, target: Target = 'received', applied = '0-1-50'): Step => {
  const state = mariadb({ id: 2, at: applied, applied, replica: { ...orphanRow, ...row } })
  return nextStep(state, state.replica!, target)
}

test.each<[string, Readonly<Record<string, unknown>>, Step]>([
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
