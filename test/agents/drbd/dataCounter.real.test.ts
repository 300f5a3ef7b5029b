/** The programs that raise the counter in a file system, and read it from the disk below. A loop device stands for both disks. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import raiseProgram from '../../../src/agents/drbd/raiseCounter.pl' with { type: 'text' }
import readProgram from '../../../src/agents/drbd/readCounter.pl' with { type: 'text' }
import { needs, ofHost } from '../../needs.ts'

const start = `set -e; cd "$1"; truncate -s 320M disk; mkdir data; $2 disk; mount -o loop disk data
device=$(findmnt -no SOURCE data)
raise() { perl -e "$RAISE" "$PWD/data" $(mountpoint -d data) $1 | cut -d' ' -f2; }
look() { perl -e "$READ" $device $1; }
`

/** Runs the script in a mount namespace of its own, whose end frees the loop device. */
function play(mkfs, script) {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-counter-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const env = { ...process.env, RAISE: raiseProgram, READ: readProgram }
  const { stdout, stderr } = spawnSync('unshare', ['-m', 'sh', '-c', start + script, 'sh', folder, mkfs], { env })
  return `${stdout}${stderr}`.trim().split('\n')
}

describe(
  'the counter',
  needs('root', 'e2fsprogs', 'xfsprogs', ofHost(existsSync('/dev/loop-control'), 'loop devices')),
  () => {
    test.each(['mkfs.ext4 -qb 1024', 'mkfs.ext4 -qb 4096 -O inline_data', 'mkfs.ext3 -q', 'mkfs.xfs -q'])(
      'only grows, and stays in its block: %s',
      mkfs => {
        const script =
          'at=$(raise 1800000000); look $at; for n in 7 1900000000; do [ $(raise $n) = $at ]; look $at; done'
        expect(play(mkfs, `${script}; look 0`)).toEqual([1800000000, 1800000001, 1900000000, 0].map(n => `count ${n}`))
      },
    )

    test.each(['ln -s marker', 'ln data/marker', 'mkfifo', 'install -o nobody data/marker'])(
      'replaces what another account has put there, and changes no other file: %s',
      put => {
        const script = `printf '%-4096s' 'tandem-counter 9
' >data/marker; cp data/marker before; ${put} data/.tandem-counter; look $(raise 5); cmp before data/marker`
        expect(play('mkfs.ext4 -q', script)).toEqual(['count 5'])
      },
    )

    test('has no place while a folder has its name', () =>
      expect(play('mkfs.ext4 -q', 'mkdir data/.tandem-counter; raise 5')).toEqual(['0']))

    test('is not written into the bare mount point', () =>
      expect(
        play('mkfs.ext4 -q', 'id=$(mountpoint -d data); umount data; perl -e "$RAISE" data $id 5 || ls -A data'),
      ).toEqual(['data: not mounted']))
  },
)
