/** bin/service-stop with a fake systemctl: a restart keeps the resources, and everything else stops them. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { systemctl } from '../hosts/systemctl.ts'

const stopsHelpers = ['--no-block stop tandem-beat.service tandem-lease.service']

test.each([
  ['a restart', '412 tandemd.service restart running', 'SIGUSR2', []],
  ['a stop', '412 tandemd.service stop running', 'SIGTERM', stopsHelpers],
  ['an end without a job', '', 'SIGTERM', stopsHelpers],
])('at %s, with the jobs "%s", tandemd gets %s', async (_, jobs, signal, orders) => {
  const bin = mkdtempSync(join(tmpdir(), 'tandem-service-stop-'))
  const before = `[ "$1" = list-jobs ] || echo "$*" >>${bin}/orders`
  const script = systemctl({ before, stop: ':', verbs: { 'list-jobs': `echo '${jobs}'` } })
  writeFileSync(join(bin, 'systemctl'), script, { mode: 0o755 })
  writeFileSync(join(bin, 'orders'), '')
  const daemon = spawn('sleep', ['600'])
  const ended = once(daemon, 'exit')
  onTestFinished(() => {
    daemon.kill('SIGKILL')
    rmSync(bin, { recursive: true })
  })
  const env = { PATH: `${bin}:${process.env['PATH']}` }
  await promisify(execFile)(resolve('bin/service-stop'), [String(daemon.pid)], { env })
  expect(await ended).toEqual([null, signal])
  expect(readFileSync(join(bin, 'orders'), 'utf8').split('\n').filter(Boolean)).toEqual(orders)
})
