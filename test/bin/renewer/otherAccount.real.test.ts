/** tandem-beat has an account of its own, and owns its folder. tandem-lease follows no link that it makes. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-lease-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

test('it does not connect to the socket to which a link leads', async () => {
  const folder = newFolder()
  const [other, own] = [join(folder, 'other.sock'), join(folder, 'renewal.sock')]
  let connections = 0
  const server = createServer(() => connections++).listen(other)
  await once(server, 'listening')
  symlinkSync(other, own)
  const lease = spawn('unshare', ['-rn', 'perl', 'bin/lease', '--run-dir', folder, '--beat-dir', folder, '--stay'])
  try {
    await sleep(1_500)
    expect(connections).toBe(0)
    renameSync(other, own)
    await expect.poll(() => connections).toBe(1)
  } finally {
    lease.kill('SIGKILL')
    await once(lease, 'exit')
    server.close()
  }
})

test('it does not open the file to which the name of a mapped file leads', () => {
  const program = `use Common; use Lease::Kernel;
    chdir shift; Linux::find_calls();
    for (qw(mapped marker)) { open my $new, '>', $_; print $new 'x' x 4096 }
    open my $file, '<', 'mapped'; Linux::map_file($file, 0, 4096) or die $!;
    unlink 'mapped'; symlink 'marker', 'mapped (deleted)';
    eval { Lease::Kernel->lock_files_of($$) };
    open my $maps, '<', '/proc/self/maps'; print <$maps>`
  const maps = execFileSync('perl', ['-Ibin/modules', '-e', program, newFolder()], { encoding: 'utf8' })
  expect(maps).toContain('/mapped')
  expect(maps).not.toContain('/marker')
})
