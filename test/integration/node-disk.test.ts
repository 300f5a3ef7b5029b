import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { fuse, type HangingDisk, hangingDisk, loopDevices } from './hangingDisk.ts'
import {
  behave,
  configure,
  ended,
  group,
  leased,
  log,
  misbehave,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  runIn,
  serves,
  sleep,
  startDaemon,
  startNodes,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const haCf = `${leased}bcast eth0\nbcast eth1\nauto_failback off\nnode alpha beta\n`
let disk: HangingDisk
const withDisk = needs(loopDevices, fuse, 'e2fsprogs')

useNodes()
beforeAll(async () => {
  disk = await hangingDisk(join(testbed.dir, 'hanging'), 24 * 1024 * 1024)
  await runIn(alpha.host, ['sh', '-c', `mkfs.ext4 -qF ${disk.device} && mount ${disk.device} ${alpha.stateDir}`])
})
afterAll(async () => {
  disk.answer()
  // The mounts end with the namespaces of the hosts.
  for (const node of [alpha, beta]) await powerLoss(testbed, node)
  await disk.close()
})

test('a hanging state folder is reported, and does not stop a new heartbeat process', withDisk, async () => {
  await startNodes(testbed, [alpha, beta], { haCf, haresources: 'alpha svc::db\n' })
  disk.hang()
  const seen = await untilStatus(alpha, 'the disk failure', ({ state }) => state !== 'ok')
  expect(seen.headline).toMatch(/^DEGRADED: on \w+, the state folder cannot be written \(the disk does not answer\)/)
  const before = pidOf(alpha, 'beat')!
  signal(before, 'SIGKILL')
  await until('a new heartbeat process', patienceMs, () => ![undefined, before].includes(pidOf(alpha, 'beat')))
  // The peer learns that alpha takes over no groups.
  await untilStatus(beta, 'alpha is sick', status => peer(status, 'alpha').state === 'sick')
  await outlast(beta, 4_000) // a deadtime
  expect(log(beta)).not.toContain('alpha: is dead')
  expect([serves(alpha, 'db'), serves(beta, 'db')]).toEqual([true, false])
  disk.answer()
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
})

test('a second reload is refused while the first one waits for the disk', withDisk, async () => {
  const use = (haresources: string): void => {
    for (const node of [alpha, beta]) configure(node, { haCf, haresources })
  }
  await type(alpha, 'stop', 'svc::db')
  use('alpha name=shop svc::db\n') // the group has a new name: the reload must save that it stays stopped
  disk.hang()
  const first = type(alpha, 'reload')
  const second = await outlast(alpha, 300).then(() => type(alpha, 'reload'))
  disk.answer()
  expect(second.err).toContain('another reload is under way; when it is over, type "tandem reload" again')
  expect((await first).code).toBe(0)
  use('alpha svc::db\n')
  expect((await type(alpha, 'reload')).code).toBe(0)
  await type(alpha, 'start', 'svc::db')
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
})

test('a failed stop is remembered after a restart, even if the disk hung meanwhile', withDisk, async () => {
  const isBlocked = (status: Status): boolean => group(status, 'svc::db').state === 'blocked'
  misbehave(alpha, 'db.stop-fails')
  disk.hang()
  await type(beta, 'takeover', '--timeout', '3')
  await untilStatus(beta, 'the blocked group', isBlocked)
  behave(alpha, 'db.up') // from now on its script reports stopped
  signal(pidOf(alpha, 'tandemd')!, 'SIGUSR2')
  await sleep(1_400)
  disk.answer()
  await ended(alpha.daemon!)
  startDaemon(testbed, alpha)
  await untilStatus(alpha, 'the blocked group after the restart', isBlocked)
  await outlast([alpha, beta], 1_000)
  expect(serves(beta, 'db')).toBe(false)
})
