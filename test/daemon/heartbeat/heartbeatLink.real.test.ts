/** The folder of beat.sock belongs to the account of tandem-beat, which could put a link to any socket there. */
import { once } from 'node:events'
import { mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { keepHeartbeatProcess } from '../../../src/daemon/heartbeat/heartbeatProcess.ts'

test('the manager does not connect to the socket to which a link leads', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-link-'))
  const [other, own] = [join(folder, 'other.sock'), join(folder, 'beat.sock')]
  const server = createServer().listen(other)
  await once(server, 'listening')
  symlinkSync(other, own)
  const ignore = (): void => undefined
  const beat = keepHeartbeatProcess(folder, undefined, false, { onLine: ignore, onLost: ignore, say: ignore })
  onTestFinished(() => {
    beat.close()
    server.close()
    rmSync(folder, { recursive: true })
  })
  await sleep(300)
  expect(beat.connected()).toBe(false)
  renameSync(other, own)
  await expect.poll(beat.connected).toBe(true)
})
