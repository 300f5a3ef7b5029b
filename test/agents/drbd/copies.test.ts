/** The copies as the manager gets them: from the list of agents, for resources that it has bound itself. */
import { expect, test } from 'vitest'
import { joinCopies } from '../../../src/agents/base/copies.ts'
import { builtins } from '../../../src/agents/builtins.ts'
import { bindContext } from '../../../src/agents/resolve.ts'
import { bindHere } from '../../../src/agents/startedBy.ts'
import { settingsOf } from '../../config/reading.ts'
import { type FakeDrbd, fakeHost } from './fakeDrbd.ts'

function copiesOf(line: string, followed: Partial<FakeDrbd>) {
  const settings = settingsOf({ haResources: `alpha name=web ${line}\n` })
  const group = settings.groups[0]!
  const { host, clock } = fakeHost({ followed })
  const own = group.resources.map(one => bindHere(one, bindContext(one, group, settings, '/nowhere'), host))
  const bounds = new Map([[group.name, own]])
  const copies = joinCopies(builtins.flatMap(agent => agent.copies?.(bounds, host, settings.groups) ?? []))
  return { copies, group, clock }
}

test('a primary without its peer is in the status, has a problem, and cannot move', () => {
  const { copies, group } = copiesOf('drbddisk::r0 10.0.0.9', { role: 'Primary', connection: 'Connecting' })
  expect(copies.status()).toMatchObject({ drbd: [{ resource: 'r0', role: 'Primary', group: 'web' }] })
  expect(copies.problems()).toMatchObject([{ code: 'DRBD' }])
  expect(group.resources.map(({ name }) => copies.isTold(name))).toEqual([true, false])
  expect(copies.noteOf('drbddisk::r0')).toContain('Primary')
  expect(copies.lacking(group.name)).toContain('r0')
  expect(copies.whyNoMove(group.name, group.homes[1]!)).toContain('r0')
})

test.each([
  ['Connecting', true],
  ['Connected', false],
] as const)('a primary that is %s writes alone: %s', async (connection, is) => {
  const { copies, clock } = copiesOf('drbddisk::r0', { role: 'Primary', connection })
  const told: boolean[] = []
  const cluster = { report: () => {} } as never
  const end = copies.watch({ clock, cluster, say: () => {}, unreplicated: now => told.push(now) })
  await clock.advance(600)
  end()
  await clock.advance(5_000)
  expect(told).toEqual([is])
})

test('without the agent, the status has no field for DRBD', () =>
  expect(copiesOf('10.0.0.9', {}).copies.status()).toEqual({}))
