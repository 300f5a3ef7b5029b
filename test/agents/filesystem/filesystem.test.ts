/** Starts and monitors Filesystem on a simulated host. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { Ran } from '../../../src/system/ran.ts'
import { bind, drbd, ended, exited, type FakeHost, fakeHost, hung, looked, noLease, why } from './fakeHost.ts'

let fake: FakeHost
beforeEach(() => {
  fake = fakeHost()
})

describe('start', () => {
  test('checks that the device is free, runs fsck, mounts', async () => {
    expect(await bind().start(fake.host, noLease)).toEqual({ ok: true })
    expect(fake.calls).toEqual([
      'look',
      'claim',
      'blkid -p -o export /dev/drbd0',
      'fsck.ext4 -p /dev/drbd0',
      'mount -t ext4 -o noatime -- /dev/drbd0 /data',
    ])
  })
  test('does nothing where it is mounted already', async () => {
    fake.mounts = [drbd]
    expect(await bind().start(fake.host, noLease)).toEqual({ ok: true })
    expect(fake.calls).toEqual([])
  })
  test('detects a missing type; does not check xfs, btrfs and read-only mounts', async () => {
    fake.answers['blkid'] = () => exited(0, 'DEVNAME=/dev/drbd0\nVERSION=1.0\nTYPE=ext3\nUSAGE=filesystem\n')
    await bind('/dev/drbd0::/data').start(fake.host, noLease)
    expect(fake.calls).toContain('fsck.ext3 -p /dev/drbd0')
    expect(fake.calls).toContain('mount -- /dev/drbd0 /data')
    for (const words of ['/dev/drbd0::/data::xfs', '/dev/drbd0::/data::btrfs', '/dev/drbd0::/data::ext4::ro']) {
      fake.mounts = []
      fake.calls = []
      await bind(words).start(fake.host, noLease)
      expect(fake.calls.join()).not.toContain('fsck')
    }
  })
  test('creates a missing directory', async () => {
    fake.answers['look'] = () => looked('source block /dev/drbd0 147:0 -', 'directory missing /data - - -')
    expect(await bind().start(fake.host, noLease)).toEqual({ ok: true })
    expect(fake.calls).toContain('mkdir -p -- /data')
    expect(fake.notes.join()).toContain('/data did not exist and was created')
    fake.mounts = []
    fake.answers['mkdir'] = () => exited(1, 'mkdir: cannot create directory: Read-only file system\n')
    expect(await bind().start(fake.host, noLease)).toMatchObject(why('Read-only file system'))
    expect(fake.mounts).toEqual([])
  })
  test('does not mount a device that is in use, cannot be opened, or has errors', async () => {
    const trouble: readonly [string, Partial<Ran>, string][] = [
      ['claim', exited(0, 'error 16 Device or resource busy\n'), 'is in use on this host'],
      ['claim', exited(0, 'error 124 Wrong medium type\n'), 'DRBD is Secondary on this node; write drbddisk before'],
      ['claim', exited(0, 'error 5 Input/output error\n'), 'cannot be opened: Input/output error'],
      ['claim', hung, 'opening /dev/drbd0: still running after 20 s, killed'],
      [
        'blkid',
        exited(0, 'TYPE=drbd\nUSAGE=raid\n'),
        '/dev/drbd0 holds drbd data and no file system; in haresources, replace it',
      ],
      ['blkid', hung, '/dev/drbd0 does not answer'],
      ['fsck.ext4', exited(4, 'UNEXPECTED INCONSISTENCY\n'), 'some errors were not corrected (exit code 4)'],
      ['fsck.ext4', { end: { by: 'missing', file: 'fsck.ext4' } }, 'fsck.ext4 is not installed'],
      ['look', hung, 'looking at /dev/drbd0 and /data: still running'],
    ]
    for (const [program, ran, text] of trouble) {
      const before = fake.answers[program]
      fake.answers[program] = () => ran
      expect(await ended(fake, bind().start(fake.host, noLease))).toMatchObject(why(text))
      expect(fake.calls.join()).not.toContain('mount')
      fake.answers[program] = before ?? (() => exited(0))
    }
  })
  test('notes what fsck has corrected', async () => {
    fake.answers['fsck.ext4'] = () => exited(1, 'data: Clearing orphaned inode 12\n')
    expect(await bind().start(fake.host, noLease)).toEqual({ ok: true })
    expect(fake.notes.join()).toContain('fsck.ext4 has corrected /dev/drbd0: data: Clearing orphaned inode 12')
  })
  test('succeeds by the list of mounts, not by the exit code of mount', async () => {
    fake.answers['mount'] = () => exited(0)
    expect(await bind().start(fake.host, noLease)).toMatchObject(why('nothing is mounted on /data'))
    fake.answers['mount'] = () => {
      fake.mounts.push(drbd.replace(' rw -', ' ro -'))
      return exited(0, 'mount: /data: WARNING: source write-protected, mounted read-only.\n')
    }
    expect(await bind().start(fake.host, noLease)).toMatchObject(why('is read-only'))
  })
  test('that has hung: a stop succeeds only when the device is free', async () => {
    fake.answers['mount'] = () => hung
    const bound = bind()
    expect(await ended(fake, bound.start(fake.host, noLease))).toMatchObject(why('still running'))
    fake.answers['claim'] = () => exited(0, 'error 16 Device or resource busy\n')
    expect(await ended(fake, bound.stop(fake.host))).toMatchObject(why('still in use'))
    fake.answers['claim'] = () => exited(0, 'free\n')
    expect(await ended(fake, bound.stop(fake.host))).toEqual({ ok: true })
    fake.calls = []
    expect(await ended(fake, bound.stop(fake.host))).toEqual({ ok: true })
    expect(fake.calls).toEqual(['look'])
  })
})

describe('monitor with read_within', () => {
  const reading = () => bind('/dev/drbd0::/data::ext4', { readWithinMs: 5_000 })

  test('reads directory and device', async () => {
    fake.mounts = [drbd]
    expect(await reading().monitor(fake.host)).toEqual({ status: 'running' })
    expect(fake.calls).toEqual(['reader /data /dev/drbd0'])
  })
  test('reports the error of the kernel', async () => {
    fake.mounts = [drbd]
    fake.answers['reader'] = () => exited(1, 'process 40 400\ndd: error reading /dev/drbd0: Input/output error\n')
    expect(await reading().monitor(fake.host)).toEqual({
      status: 'unknown',
      why: 'reading /data: exit code 1, it said: dd: error reading /dev/drbd0: Input/output error',
    })
  })
  test('starts no second program while one hangs', async () => {
    fake.mounts = [drbd]
    const bound = reading()
    fake.answers['reader'] = () => ({ ...hung, output: 'process 40 400\n' })
    const stat = (state: string, time: number) => `40 (dd) ${state} 1${' 0'.repeat(17)} ${time} 0`
    fake.files['/proc/40/stat'] = stat('D', 400)
    const silent = { status: 'unknown', why: expect.stringContaining('does not answer within 5 s') }
    expect(await ended(fake, bound.monitor(fake.host))).toEqual(silent)
    expect(await bound.monitor(fake.host)).toEqual(silent)
    expect(fake.calls).toHaveLength(1)
    fake.answers['reader'] = () => exited(0, 'process 41 410\n')
    fake.files['/proc/40/stat'] = stat('S', 500) // another process of that number
    expect(await bound.monitor(fake.host)).toEqual({ status: 'running' })
    expect(fake.calls).toHaveLength(2)
  })
  test('reads nothing where it is not mounted', async () => {
    expect(await reading().monitor(fake.host)).toEqual({ status: 'stopped' })
    expect(fake.calls).toEqual(['look'])
  })
})

test('monitor ends at its time limit', async () => {
  fake.answers['look'] = () => hung
  const began = fake.clock.nowMs()
  const timeouts = { startMs: 60_000, stopMs: 60_000, monitorMs: 3_000 }
  expect((await ended(fake, bind(undefined, { timeouts }).monitor(fake.host))).status).toBe('unknown')
  expect(fake.clock.nowMs() - began).toBeLessThan(4_000)
})

test('monitor repeats its check if the answer was lost in a truncated log', async () => {
  let lost = 1
  fake.answers['look'] = () => (lost-- > 0 ? exited(0) : looked('source block /dev/drbd0 147:0 -'))
  expect(await bind().monitor(fake.host)).toEqual({ status: 'stopped' })
  expect(fake.calls).toEqual(['look', 'look'])
})
