/** bin/may-start, with which systemd decides whether tandemd starts. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'

test.for([
  ['node alpha beta\nwitness gamma\n', 0],
  ['node alpha beta\r\n  Witness gamma\r\n', 0],
  ['node alpha beta\n#witness gamma\n', 1],
] as const)('without haresources, the ha.cf %j gives exit code %i', ([haCf, code], { onTestFinished }) => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-may-start-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'ha.cf'), haCf)
  writeFileSync(join(folder, 'authkeys'), '')
  const script = readFileSync('bin/may-start', 'utf8').replace(/\/etc\/ha\.d|\/run/g, folder)
  expect(spawnSync('sh', ['-c', script]).status).toBe(code)
})
