/** An installation must restart no service of a server that is in use. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { installSteps } from '../../../src/tools/setup/install.ts'

test('each call of apt-get suspends needrestart: the trial, the installation and the undo', async ({
  onTestFinished,
}) => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-apt-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const log = join(folder, 'log')
  writeFileSync(join(folder, 'apt-get'), `#!/bin/sh\necho "$NEEDRESTART_SUSPEND $*" >>${log}\n`, { mode: 0o755 })
  const listings = ['', 'nginx installed\n']
  const env = { PATH: `${folder}:${process.env['PATH']}` }
  const run = async ([file, ...args], { input } = {}) => {
    const stdout = file === 'dpkg-query' ? listings.shift() : execFileSync(file, args, { env, input, encoding: 'utf8' })
    return { code: 0, stdout, stderr: '' }
  }
  const machine = { installer: 'apt', remote: { name: 'alpha', run } }
  const [step] = await installSteps(machine, { own: undefined, others: ['nginx'] }, false)
  await step.run()
  await step.undo()
  expect(readFileSync(log, 'utf8').trim().split('\n')).toEqual(
    ['--simulate nginx', 'install nginx', 'purge nginx'].map(end => expect.stringMatching(`^1 .* ${end}$`)),
  )
})
