/** Stops Filesystem on a simulated host. */
import { beforeEach, describe, expect, test } from 'vitest'
import { bind, drbd, ended, exited, type FakeHost, fakeHost, hung, looked, why } from './fakeHost.ts'

let fake: FakeHost
beforeEach(() => {
  fake = fakeHost()
})

const user = (pid: number, command: string, uid = 0) => `user ${pid} ${pid}0 ${uid} ${command} 1 cwd /data`

describe('stop', () => {
  const busy = () => exited(32, 'umount: /data: target is busy.\n')

  test('unmounts what is mounted on it first, then checks that the device is free', async () => {
    fake.mounts = [drbd, '21 20 0:50 / /data/a\\040b rw - tmpfs x rw']
    expect(await bind().stop(fake.host)).toEqual({ ok: true })
    expect(fake.calls).toEqual(['umount -c -- /data/a b', 'umount -c -- /data', 'claim'])
  })
  test('does nothing where it is not mounted', async () => {
    expect(await bind().stop(fake.host)).toEqual({ ok: true })
    expect(fake.calls).toEqual(['look'])
  })
  test('leaves another file system alone', async () => {
    fake.mounts = ['20 1 8:2 / /data rw - xfs /dev/sda2 rw']
    expect(await bind().stop(fake.host)).toEqual({ ok: true })
    expect(fake.calls).toEqual(['look'])
  })
  test('unmounts it although its device has lost the link by which haresources names it', async () => {
    for (const words of ['LABEL=data::/data', '/dev/disk/by-id/scsi-1::/data']) {
      fake.calls = []
      fake.mounts = ['20 1 8:17 / /data rw - ext4 /dev/sdb1 rw']
      fake.answers['look'] = () => looked(`source missing ${words.split('::')[0]} - -`)
      expect(await bind(words).stop(fake.host)).toEqual({ ok: true })
      expect(fake.calls).toEqual(['look', 'umount -c -- /data', 'claim'])
    }
  })
  test('fails where it is mounted elsewhere, or in another namespace', async () => {
    fake.mounts = [drbd.replace('/data', '/mnt')]
    expect(await bind().stop(fake.host)).toMatchObject(
      why('/dev/drbd0 is still mounted on /mnt; to unmount it, type: umount /mnt'),
    )
    fake.mounts = [drbd.replace('/data', '/mnt'), drbd.replace('20 1', '21 20').replace('/data', '/mnt/www')]
    expect(await bind().stop(fake.host)).toMatchObject(
      why('mounted on /mnt, /mnt/www; to unmount it, type: umount /mnt/www /mnt'),
    )
    fake.mounts = []
    fake.answers['look'] = () => looked('source block /dev/drbd0 147:0 - used')
    fake.answers['claim'] = () => exited(0, 'error 16 Device or resource busy\n')
    fake.answers['users'] = () => exited(0, 'manager 1\nnamespace 30 runc\nend\n')
    expect(await ended(fake, bind().stop(fake.host))).toMatchObject(why('namespace of runc (30); stop that program'))
    expect(fake.calls.join()).not.toContain('kill')
  })
  test('succeeds by the list of mounts, not by the exit code of umount', async () => {
    fake.mounts = [drbd]
    fake.answers['umount'] = () => exited(0)
    expect(await bind().stop(fake.host)).toMatchObject(why('umount -c -- /data: exit code 0'))
    fake.answers['umount'] = () => {
      fake.mounts = []
      return exited(32, 'umount: /data: target is busy.\n')
    }
    fake.mounts = [drbd]
    expect(await bind().stop(fake.host)).toEqual({ ok: true })
  })
  test('sends SIGTERM, then SIGKILL, then names the processes that remain', async () => {
    fake.mounts = [drbd]
    fake.answers['umount'] = busy
    fake.answers['users'] = () => exited(0, `manager 1\n${user(30, 'mysqld', 105)}\n${user(5, 'sshd')}\nend\n`)
    expect(await ended(fake, bind().stop(fake.host))).toMatchObject(
      why('/data is busy: not even SIGKILL ended mysqld (30, cwd /data); sshd (5, cwd /data) is not ended'),
    )
    const kills = fake.calls.filter(call => call.startsWith('kill'))
    expect(new Set(kills)).toEqual(new Set(['kill TERM 30:300', 'kill KILL 30:300']))
    expect(kills.indexOf('kill KILL 30:300')).toBeGreaterThan(0)
    expect(fake.notes).toHaveLength(2) // one for each signal
  })
  test('unmounts as soon as the processes have ended', async () => {
    fake.mounts = [drbd]
    fake.answers['umount'] = busy
    fake.answers['users'] = () => exited(0, `manager 1\n${user(30, 'mysqld', 105)}\nend\n`)
    fake.answers['kill'] = () => {
      fake.answers['umount'] = () => {
        fake.mounts = []
        return exited(0)
      }
      return exited(0, 'end\n')
    }
    const began = fake.clock.nowMs()
    expect(await ended(fake, bind().stop(fake.host))).toEqual({ ok: true })
    expect(fake.clock.nowMs() - began).toBeLessThan(3_000)
    expect(fake.calls).not.toContain('kill KILL 30:300')
  })
  test('waits for killed processes to release the mount', async () => {
    fake.mounts = [drbd]
    fake.answers['umount'] = busy
    fake.answers['users'] = () => exited(0, `manager 1\n${user(30, 'mysqld', 105)}\nend\n`)
    fake.answers['kill'] = ({ args }) => {
      if (args[3] !== 'KILL') return exited(0, 'end\n')
      fake.answers['users'] = () => exited(0, 'manager 1\nend\n')
      const freeAtMs = fake.clock.nowMs() + 2_000
      fake.answers['umount'] = () => {
        if (fake.clock.nowMs() < freeAtMs) return busy()
        fake.mounts = []
        return exited(0)
      }
      return exited(0, 'end\n')
    }
    expect(await ended(fake, bind().stop(fake.host))).toEqual({ ok: true })
  })
  test('signals no process when umount fails for another reason', async () => {
    fake.mounts = [drbd]
    fake.answers['umount'] = () => exited(32, 'umount: /data: must be superuser to unmount.\n')
    expect(await bind().stop(fake.host)).toMatchObject(why('must be superuser'))
    expect(fake.calls).toEqual(['umount -c -- /data'])
  })
  test('signals no process when the disk hangs', async () => {
    fake.mounts = [drbd]
    fake.answers['umount'] = () => hung
    expect(await ended(fake, bind().stop(fake.host))).toMatchObject(why('its device or server does not answer'))
    expect(fake.calls).toEqual(['umount -c -- /data'])
  })
  test('succeeds at the second attempt if the cache takes longer to write back than the time limit', async () => {
    fake.mounts = [drbd]
    const writtenAtMs = fake.clock.nowMs() + 180_000
    fake.answers['umount'] = () => {
      fake.mounts = []
      return hung
    }
    fake.answers['claim'] = () =>
      exited(0, fake.clock.nowMs() < writtenAtMs ? 'error 16 Device or resource busy\n' : 'free\n')
    const bound = bind()
    expect(await ended(fake, bound.stop(fake.host))).toMatchObject(why('/dev/drbd0 is still in use'))
    expect(await ended(fake, bound.stop(fake.host))).toEqual({ ok: true })
  })
  test('forces the umount when a file server does not answer', async () => {
    fake.mounts = ['20 1 0:44 / /data rw - nfs4 nas:/export rw']
    fake.answers['umount'] = ({ args }) => {
      if (args[0] !== '-f') return hung
      fake.mounts = []
      return exited(0)
    }
    expect(await ended(fake, bind('nas:/export::/data::nfs4').stop(fake.host))).toEqual({ ok: true })
    expect(fake.calls).toEqual(['umount -c -- /data', 'users', 'umount -f -c -- /data'])
  })
  test('fails when another mount hides it', async () => {
    fake.mounts = [
      drbd.replace('/data', '/mnt/data'),
      '21 1 8:3 / /mnt rw - ext4 /dev/sda3 rw',
      '1 1 8:1 / / rw - ext4 /dev/sda1 rw',
    ]
    expect(await bind('/dev/drbd0::/mnt/data').stop(fake.host)).toMatchObject(
      why('hidden by a mount on /mnt; to remove that mount, type: umount /mnt'),
    )
    expect(fake.calls).toEqual([])
  })
  test('fails when the list of mounts cannot be read', async () => {
    fake.host = { ...fake.host, read: () => undefined }
    expect(await bind().stop(fake.host)).toMatchObject(why('cannot find out whether /data is mounted'))
    expect(await bind().monitor(fake.host)).toMatchObject({ status: 'unknown' })
    let reads = 0
    fake.host = { ...fake.host, read: () => (reads++ === 0 ? drbd : undefined) }
    expect((await ended(fake, bind().stop(fake.host))).ok).toBe(false)
  })
})
