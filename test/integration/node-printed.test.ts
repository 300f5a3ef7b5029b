/** What `tandem status` prints can be pasted into a shell and into a ticket. */
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { configure, impatient, quickPair, startDaemon, type, untilStatus } from './nodeTestbed.ts'
import { alpha, testbed, useNodes } from './useNodes.ts'

useNodes({ names: ['alpha'] })

test('the command for a stopped group works in a shell, and shows no password', async () => {
  const name = 'svc::a&b=2&password=s3cret'
  const is = (state: string) => untilStatus(alpha, state, ({ groups }) => groups[0]?.state === state, 30_000)
  configure(alpha, { haCf: impatient(quickPair), haresources: `alpha ${name}\n` })
  startDaemon(testbed, alpha)
  await is('alone')
  expect((await type(alpha, 'stop', name, '--reason', 'test')).code).toBe(0)
  const { groups } = await is('halted')
  for (const options of [[], ['--json'], ['--plugin']])
    expect.soft((await type(alpha, 'status', ...options)).out).not.toContain('s3cret')
  const [, printed] = /tandem (start \S+)/.exec(groups[0]!.ifDies) ?? []
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${printed}`], { encoding: 'utf8' })
    .trimEnd()
    .split('\n')
  expect(words).toEqual(['start', 'svc::a&b=2&password=***'])
  expect((await type(alpha, ...words)).code).toBe(0)
  await is('alone')
})
