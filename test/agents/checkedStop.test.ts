import { expect, test } from 'vitest'
import type { Host } from '../../src/agents/base/host.ts'
import type { Seen } from '../../src/agents/base/results.ts'
import { checkedStop } from '../../src/agents/checkedStop.ts'
import { fakeClock } from './fakes.ts'

/** @param answers of the status after the stop; the last one is repeated. */
async function stop(hasSaidStopped: boolean, ...answers: Seen['status'][]) {
  const [clock, files] = [fakeClock(), new Map<string, string>()]
  const sinceBoot = { read: files.get.bind(files), write: files.set.bind(files) }
  const checked = checkedStop('shop', { clock, sinceBoot, note() {} } as unknown as Host)
  if (hasSaidStopped) await checked.saw({ status: 'stopped' })
  const ask = async () => ({ status: answers.length > 1 ? answers.shift()! : answers[0]!, why: 'no answer' })
  const [{ ok }] = await Promise.all([checked.check({ ok: true }, ask), clock.advance(11_000)])
  return { ok, warnings: checked.troubles().map(({ text }) => text), checked }
}

test('a service may go down after its script has ended, but not stay', async () => {
  expect(await stop(true, 'running', 'running', 'stopped')).toMatchObject({ ok: true, warnings: [] })
  expect(await stop(true, 'running')).toMatchObject({ ok: false })
})

test.each([
  [false, 'running', /^shop still says that it runs.* never said "stopped"/],
  [true, 'unknown', /^the status of shop was unknown after its stop \(no answer\)/],
] as const)('a stop that cannot be checked counts, with a warning until it can', async (has, status, text) => {
  const { ok, warnings, checked } = await stop(has, status)
  expect([ok, warnings]).toEqual([true, [expect.stringMatching(text)]])
  await checked.saw({ status: 'stopped' })
  expect(checked.troubles()).toEqual([])
})
