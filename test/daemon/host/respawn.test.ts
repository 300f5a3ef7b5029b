import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Respawn } from '../../../src/config/settings.ts'
import { keepRespawning, type Respawned } from '../../../src/daemon/host/respawn.ts'
import { eventually } from '../../eventually.ts'
import { isAlive } from '../../hosts/processes.ts'

let dir: string
let told: string[]
let respawned: Respawned
const journal = { say: (_: string, text: string) => told.push(text) }
const program = (name: string, body: string): Respawn => {
  writeFileSync(join(dir, name), `#!/bin/sh\necho $$ >>${dir}/${name}.pids\n${body}\n`, { mode: 0o755 })
  return { user: 'root', program: join(dir, name), args: ['-x'] }
}
const pids = (name: string): number[] => {
  try {
    return readFileSync(join(dir, `${name}.pids`), 'utf8')
      .split('\n')
      .filter(line => line !== '') // it may be there, and its shell not have written yet
      .map(Number)
  } catch {
    return []
  }
}
const until = (what: () => boolean) => eventually(() => expect(what()).toBe(true))

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-respawn-'))
  told = []
  respawned = keepRespawning(dir, journal)
})
afterEach(() => {
  respawned.stop()
  rmSync(dir, { recursive: true, force: true })
})

test('a program that ends is started again, unless it exits with 100', async () => {
  respawned.use([program('once', 'exit 100'), program('loyal', 'exec sleep 600')])
  await until(() => pids('loyal').length === 1 && pids('once').length === 1)
  process.kill(pids('loyal')[0]!, 'SIGKILL')
  await until(() => pids('loyal').length === 2)
  expect(pids('once')).toHaveLength(1)
  expect(told).toContain(`Managed ${dir}/once exited with return code 100.`)
  expect(told).toContain(`Managed ${dir}/loyal exited with SIGKILL.`)
  respawned.stop()
  await until(() => !isAlive(pids('loyal')[1]!))
})

test('a program does not inherit the raised limit of open files', async () => {
  respawned.use([program('old', `ulimit -S -n >${dir}/limit.pids; exec sleep 600`)])
  await until(() => pids('limit').length === 1)
  expect(pids('limit')[0]).toBeLessThanOrEqual(1_024)
})

test('a reload does not restart programs of unchanged lines', async () => {
  const [kept, dropped] = [program('kept', 'exec sleep 600'), program('dropped', 'exec sleep 600')]
  respawned.use([kept, dropped])
  await until(() => pids('kept').length === 1 && pids('dropped').length === 1)
  respawned.use([kept])
  await until(() => !isAlive(pids('dropped')[0]!))
  expect([pids('kept').length, isAlive(pids('kept')[0]!)]).toEqual([1, true])
})

test('programs of a killed daemon are ended before they are started again', async () => {
  const line = program('client', 'exec sleep 600')
  respawned.use([line])
  await until(() => pids('client').length === 1)
  const next = keepRespawning(dir, journal)
  next.use([line])
  await until(() => pids('client').length >= 2 && !isAlive(pids('client')[0]!))
  next.stop()
})
