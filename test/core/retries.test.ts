/** The stories `heals-*` show the attempts themselves. Here: state files that have only the reason for a failure. */
import { expect, test } from 'vitest'
import type { Group } from '../../src/common/types.ts'
import { runAtStart } from '../../src/core/failures.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { waitsAfterKill } from '../../src/resources/run.ts'
import { explain } from '../../src/system/ran.ts'

const resources = ['Filesystem', 'db'].map(name => ({ name, agent: name, args: [], address: false }))
const group = { name: 'data', homes: [], resources } as unknown as Group
const killed = explain({ command: 'db', ok: false, end: { by: 'timeout', afterMs: 1_500 }, output: '' })

test.each([
  ['a start that was killed', `db: ${killed}`, 'db', true],
  ['a start that failed', 'db: db: exit code 1', 'db', false],
  ['a check that was killed', `db failed 3 times within 60 min: ${killed}`, undefined, false],
])('the saved reason alone shows %s', (_, failed, startOf, waits) => {
  const failures = new Map([[group.name, { failed, blocked: undefined, givenUp: undefined, failures: [] }]])
  const run = runAtStart(group, { ...nothingSaved, failures })
  expect([run.retry.startOf, waitsAfterKill(run, group)]).toEqual([startOf, waits])
})
