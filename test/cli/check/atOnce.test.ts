import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { withHost } from '../../../src/cli/check/live.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { type RunRequest, runner } from '../../../src/system/runner.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

test('a check of the manager does not read what a command asks at the same time', async () => {
  const runDir = mkdtempSync(join(tmpdir(), 'tandem-at-once-'))
  onTestFinished(() => rmSync(runDir, { recursive: true }))
  const [begun, end] = [join(runDir, 'begun'), join(runDir, 'end')]
  const check = (script: string): RunRequest => ({
    resource: 'web',
    action: 'monitor',
    file: 'sh',
    args: ['-c', script],
    timeoutMs: 60_000,
  })
  const manager = runner(join(runDir, 'agents'), monotonicClock)
  const ofManager = manager(check(`touch ${begun}; until [ -e ${end} ]; do sleep 0.1; done; echo manager`))
  await expect.poll(() => existsSync(begun), { timeout: 60_000 }).toBe(true)
  const ofCommand = await withHost(runDir, host => host.run(check('echo command')))
  writeFileSync(end, '')
  expect([(await ofManager).output, ofCommand.output]).toEqual(['manager\n', 'command\n'])
  expect(readdirSync(join(runDir, 'agents'))).toEqual(['web.monitor.log'])
})
