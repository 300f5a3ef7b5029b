/** A file system that depends on other resources of its line. */
import { beforeEach, describe, expect, test } from 'vitest'
import { isProblem } from '../../../src/agents/base/results.ts'
import { filesystem } from '../../../src/agents/filesystem/filesystem.ts'
import { earlyContext } from '../../../src/agents/resolve.ts'
import type { NodeId, Resource } from '../../../src/common/types.ts'
import { bind, drbd, ended, exited, type FakeHost, fakeHost, looked, noLease, why } from './fakeHost.ts'

let fake: FakeHost
beforeEach(() => {
  fake = fakeHost()
  fake.host = { ...fake.host, isExecutable: () => true }
})

/** What the readiness check says about the last file system of the line. */
async function ready(text: string): Promise<readonly string[]> {
  const line = text.split(' ').map((name): Resource => {
    const [agent = '', ...args] = name.split('::')
    return { name, agent, args, address: /^\d/.test(name) }
  })
  const last = line.findLast(({ agent }) => agent === 'Filesystem')!
  const bound = filesystem.bind(last.args, { ...earlyContext(last, 'alpha' as NodeId, '/etc/ha.d'), line })
  if (isProblem(bound)) throw new Error(bound.problem)
  return (await bound.ready!(fake.host)).map(({ level, text }) => `${level}: ${text}`)
}

describe('a device that is missing on the waiting node', () => {
  beforeEach(() => {
    fake.answers['look'] = ({ args }) => looked(`source missing ${args[3]} - - -`)
    fake.answers['drbdadm'] = () => exited(0, '/dev/drbd0\n/dev/drbd1\n')
  })
  test.each([
    'drbddisk::r1 ocf::heartbeat:LVM-activate::vgname=vg1 Filesystem::/dev/vg1/lv::/data::ext4',
    'drbddisk::r1 LVM::vg1 Filesystem::/dev/mapper/vg1-lv::/data::xfs',
    'drbddisk::r1 Filesystem::/dev/vg1/lv::/data::ext4',
    'drbddisk::r1 Filesystem::LABEL=data::/data::ext4',
    'drbddisk::r1 Filesystem::/dev/drbd1::/data::ext4',
    'unlock-disk Filesystem::/dev/mapper/secret::/data::ext4',
    'ocf::heartbeat:iscsi::portal=a::target=b Filesystem::/dev/sdc::/data::ext4',
  ])('is no problem in %s', async line => expect(await ready(line)).toEqual([]))

  test.each([
    'Filesystem::/dev/vg1/lv::/data::ext4 LVM::vg1',
    '10.0.0.9 Filesystem::/dev/sdb::/other::ext4 Filesystem::/dev/vg1/lv::/data::ext4',
    'drbddisk::r1 Filesystem::/dev/drdb1::/data::ext4',
    'drbddisk::r1 Filesystem::/dev/drbd7::/data::ext4',
  ])('gets a warning in %s', async line => {
    expect(await ready(line)).toEqual([expect.stringMatching(/^warning: there is no device /)])
  })

  test('does not hide other problems', async () => {
    fake.answers['look'] = () => looked('source missing /dev/vg1/lv - - -', 'directory other /data - - -')
    expect(await ready('LVM::vg1 Filesystem::/dev/vg1/lv::/data::ext4')).toEqual(['error: /data is not a directory'])
  })
})

test('the source of a bind mount, and a mount point, may lie on an earlier file system', async () => {
  const disk = 'Filesystem::/dev/drbd0::/data::ext4'
  fake.answers['look'] = () => looked('source missing /data/www - - -', 'directory directory /srv/www - empty -')
  const www = 'Filesystem::/data/www::/srv/www::none::bind'
  expect(await ready(`${disk} ${www}`)).toEqual([])
  expect(await ready(www)).toEqual([expect.stringMatching(/^error: \/data\/www, to be mounted on/)])
  fake.answers['look'] = () => looked('source block /dev/drbd1 147:1 - -', 'directory missing /data/log - - -')
  expect(await ready(`${disk} Filesystem::/dev/drbd1::/data/log::ext4`)).toEqual([])
})

test('only a btrfs can be mounted twice', async () => {
  expect(await ready('Filesystem::/dev/drbd0::/a::btrfs Filesystem::/dev/drbd0::/data::btrfs::subvol=b')).toEqual([])
  expect(await ready('Filesystem::/dev/drbd0::/a::xfs Filesystem::/dev/drbd0::/data::xfs')).toEqual([
    'error: this group mounts /dev/drbd0 on /a already; for a second directory, write Filesystem::/a::/data::none::bind',
  ])
})

test('a logical volume is recognized in the list of mounts even if its link is gone', async () => {
  fake.mounts = ['20 1 253:0 / /data rw - ext4 /dev/mapper/my--vg-data rw']
  fake.answers['look'] = () => looked('source missing /dev/my-vg/data - - -')
  expect(await bind('/dev/my-vg/data::/data::ext4').monitor(fake.host)).toEqual({ status: 'running' })
})

describe('DRBD 9 does not let the device be opened', () => {
  const refusals = ['61 No data available', '131 State not recoverable', '11 Resource temporarily unavailable']
  const stop = () => ended(fake, bind().stop(fake.host))

  test.each(refusals)('the stop succeeds if nothing shows a mount: error %s', async error => {
    fake.mounts = [drbd]
    fake.answers['claim'] = () => exited(0, `error ${error}\n`)
    expect(await stop()).toEqual({ ok: true })
  })

  test.each(refusals)('the stop fails if /sys/fs or another namespace shows a mount: error %s', async error => {
    fake.mounts = [drbd]
    fake.answers['claim'] = () => exited(0, `error ${error}\n`)
    fake.answers['look'] = () => looked('source block /dev/drbd0 147:0 - used')
    expect(await stop()).toMatchObject(why('is unmounted but still in use'))
    fake.mounts = [drbd]
    fake.answers['look'] = () => looked('source block /dev/drbd0 147:0 - -')
    fake.answers['users'] = () => exited(0, 'manager 1\nnamespace 641 sleep\nend\n')
    expect(await stop()).toMatchObject(why('in the mount namespace of sleep (641)'))
  })

  test('start and stop wait for the end of a change of state', async () => {
    let [refusals, then] = [3, 'free']
    fake.answers['claim'] = () =>
      exited(0, refusals-- > 0 ? 'error 11 Resource temporarily unavailable\n' : `${then}\n`)
    expect(await ended(fake, bind().start(fake.host, noLease))).toEqual({ ok: true })
    ;[refusals, then] = [3, 'error 16 Device or resource busy']
    expect(await stop()).toMatchObject(why('still in use'))
  })

  test('the start says what the error means', async () => {
    fake.answers['claim'] = () => exited(0, 'error 61 No data available\n')
    expect(await ended(fake, bind().start(fake.host, noLease))).toMatchObject(why('DRBD has no quorum'))
  })
})

describe('without read_within, the look at an XFS', () => {
  beforeEach(() => {
    fake.mounts = [drbd.replace('ext4', 'xfs')]
  })
  test('does not count a slow answer as a failure', async () => {
    fake.answers['reader'] = () => ({ end: { by: 'timeout', afterMs: 10_000 }, output: 'process 40 400\n' })
    expect(await ended(fake, bind('/dev/drbd0::/data::xfs').monitor(fake.host))).toEqual({ status: 'running' })
    expect(fake.calls).toEqual(['reader /data'])
  })
  test('is made for FUSE too, whose server can die', async () => {
    fake.mounts = ['20 1 0:50 / /data rw - fuse.sshfs a:/b rw']
    fake.answers['reader'] = () => exited(107, 'process 40 400\nerror 107\n')
    expect(await bind('a:/b::/data::fuse.sshfs').monitor(fake.host)).toEqual({
      status: 'unknown',
      why: 'a:/b on /data is dead: the program that serves it has ended',
    })
  })
})
