import { describe, expect, test } from 'vitest'
import { mountHint, readAccess, readCheck, repairerFor } from '../../../src/agents/filesystem/start.ts'
import type { End, Ran } from '../../../src/system/ran.ts'

const exited = (code: number, output = ''): Partial<Ran> => ({ end: { by: 'exit', code }, output })

describe('the output of programs', () => {
  const ran = (part: Partial<Ran>): Ran => {
    const end: End = part.end ?? { by: 'exit', code: 0 }
    return { command: 'x', ok: end.by === 'exit' && end.code === 0, end, output: part.output ?? '' }
  }

  test.each([
    [0, {}],
    [1, { note: 'fsck.ext4 has corrected /dev/x: last' }],
    [2, { failed: expect.stringContaining('a reboot is needed (exit code 2)') }],
    [3, { failed: expect.stringContaining('a reboot is needed (exit code 3)') }],
    [4, { failed: 'fsck.ext4 /dev/x: some errors were not corrected (exit code 4), it said: last', needsRepair: true }],
    [12, { failed: expect.stringContaining('some errors were not corrected'), needsRepair: true }],
    [8, { failed: 'fsck.ext4 /dev/x: the check could not run (exit code 8), it said: last' }],
    [32, { failed: expect.stringContaining('the check could not run') }],
  ])('fsck %i', (code, checked) => {
    expect(readCheck(ran(exited(code, 'first\nlast\n')), 'fsck.ext4', '/dev/x')).toEqual(checked)
  })
  test('a mount that finds damage names the program for its repair', () =>
    expect(['xfs', undefined, 'ext4', 'btrfs'].map(type => repairerFor('Structure needs cleaning.', type))).toEqual([
      'xfs_repair',
      'xfs_repair',
      'fsck.ext4 -f',
      undefined,
    ]))
  test('a killed fsck is a failure', () => {
    expect(readCheck(ran({ end: { by: 'signal', signal: 'SIGKILL' } }), 'fsck.ext4', '/dev/x')).toEqual({
      failed: 'x: killed by SIGKILL',
    })
  })
  test.each([
    ['free\n', { is: 'free' }],
    ['error 16 Device or resource busy\n', { is: 'busy' }],
    ['error 2 No such file or directory\n', { is: 'absent', why: 'No such file or directory', secondary: false }],
    ['error 124 Wrong medium type\n', { is: 'absent', why: 'Wrong medium type', secondary: true }],
    ['error 5 Input/output error\n', { is: 'unknown', why: 'Input/output error' }],
    ['', { is: 'unknown', why: 'x: exit code 0' }],
  ])('opening: %j', (output, access) => {
    expect(readAccess(ran({ output }))).toEqual(access)
  })
  test.each([
    ["mount: /data: unknown filesystem type 'foo'.", 'foo', 'to see why, type: modprobe foo'],
    [
      'mount: bad option; for several filesystems (e.g. nfs, cifs) you might need a /sbin/mount.nfs4 helper program.',
      'nfs4',
      '; to install the helper program, type: apt-get install nfs-common',
    ],
    [
      'mount: wrong fs type, bad option, bad superblock on /dev/x',
      'ext4',
      '; for details from the kernel, type: dmesg',
    ],
    ['mount: /dev/drbd0: Wrong medium type', 'ext4', '; DRBD is Secondary on this node'],
    ['mount: /data: mount(2) system call failed: Structure needs cleaning.', 'btrfs', '; for details from the kernel'],
    ['mount: permission denied', 'ext4', ''],
  ])('%s', (output, fstype, hint) => {
    expect(mountHint(output, fstype)).toEqual(hint === '' ? '' : expect.stringContaining(hint))
  })
})
