import { describe, expect, test } from 'vitest'
import { candidates } from '../../src/core/hosting.ts'
import { reportOf } from '../../src/core/report.ts'
import { alpha, beta, newCore, web } from '../daemon/cores.ts'

describe('a node that uses an older copy of its files', () => {
  const newNode = (newestData = [] as (typeof web)[]) => {
    const core = newCore(newestData, { oldFiles: true })
    const starts = (): string[] =>
      core.effects.flatMap(effect => (effect.type === 'run' && effect.job.op === 'start' ? [effect.job.group] : []))
    const owner = () => core.cluster().groups.get(web)!.assignment.owner
    return { core, starts, owner }
  }

  test('does not start a group if another node can run it', () => {
    const { core, starts, owner } = newNode()
    core.obey()
    core.hear({ web: { state: 'stopped' } })
    expect([owner(), starts()]).toEqual([beta, []])
    expect(reportOf(core.cluster()).oldFiles).toBe(true)
  })

  test('keeps groups that are running', () => {
    const { core, starts, owner } = newNode()
    core.finish(web, { ok: true, statuses: ['running', 'running'] })
    core.obey()
    for (let i = 0; i < 12; i++) core.hear()
    expect([owner(), starts()]).toEqual([alpha, []])
    expect(core.cluster().groups.get(web)!.run.up).toBe(2)
  })

  test('starts a group if the other node cannot run it, or after an order', () => {
    for (const unable of [{ standby: true }, { unwritable: true }, { oldFiles: true }]) {
      const { core, starts } = newNode()
      core.obey()
      core.hear({ web: { state: 'stopped' } }, unable)
      expect(starts()).toEqual(['web'])
    }
    const { core, starts, owner } = newNode()
    core.obey()
    core.hear({ web: { state: 'stopped' } })
    core.order({ verb: 'takeover', scope: 'local' })
    core.hear({ web: { state: 'stopped' } })
    expect([owner(), starts()]).toEqual([alpha, ['web']])
  })

  test('starts a group if it has the newest data', () => {
    const { core, starts } = newNode([web])
    core.obey()
    core.hear({ web: { state: 'stopped' } })
    expect(starts()).toEqual(['web'])
  })
})

test('a node with little disk space is the last choice for a group, and gets no group back', () => {
  const core = newCore([], { autoFailback: true })
  core.obey()
  core.hear({}, { lowDisk: true })
  const [group] = core.cluster().config.groups
  expect(candidates(core.cluster(), group!)).toEqual([alpha, beta])
  core.post({ type: 'flags', flags: ['lowDisk'] })
  expect(core.effects.at(-1)).toMatchObject({ type: 'publish', report: { lowDisk: true } })
  core.hear()
  expect(candidates(core.cluster(), group!)).toEqual([beta, alpha])
})
