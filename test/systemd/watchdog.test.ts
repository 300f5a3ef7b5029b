/** The unit tandem-watchdog in its sandbox, with real systemd and softdog in a virtual machine. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { execa } from 'execa'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { labFolder } from '../machines/folder.mjs'
import { forMachines } from '../machines/forMachines.ts'
import { needs } from '../needs.ts'

vi.setConfig({ testTimeout: 300_000, hookTimeout: 600_000 })

const checkout = `/lab/host${resolve(import.meta.dirname, '../..')}`
const patiently = { timeout: 60_000, interval: 300 }

/** Stands for tandem-beat: its socket belongs to another user, and it repeats the line in /run/line. */
const beat = `use IO::Socket::UNIX; $SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::UNIX->new(Local => '/run/tandem-beat/watchdog.sock', Listen => 1) or die $!;
while (my $client = $server->accept) { select undef, undef, undef, 0.2 while print $client qx(cat /run/line) }`

const install = `mkdir -p /usr/lib/tandem/bin /etc/ha.d /run/tandem /var/lib/tandem
cp ${checkout}/bin/watchdog /usr/lib/tandem/bin
cp ${checkout}/debian/tandem.tandem-watchdog.service /etc/systemd/system/tandem-watchdog.service
cp ${checkout}/debian/tandem.slice /etc/systemd/system
echo watchdog /dev/watchdog >/etc/ha.d/ha.cf
echo softdog >/etc/modules-load.d/softdog.conf
echo options softdog nowayout=0 >/etc/modprobe.d/softdog.conf
echo 500000 600000 >/run/line
systemctl daemon-reload`

describe('tandem-watchdog', needs(...forMachines), () => {
  let dir = ''
  const lab = async (...args: readonly string[]): Promise<string> =>
    (await execa(join(labFolder, 'lab'), args, { env: { LAB_DIR: join(dir, 'lab') } })).stdout
  const sh = (script: string, ...args: readonly string[]) => lab('exec', 'n1', 'sh', '-ec', script, 'sh', ...args)
  const said = () => sh('journalctl -q -o cat -t tandem-watchdog')

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'tandem-watchdog-'))
    await lab('up', '1', '--init', 'systemd', '--owner', String(process.pid))
    await lab('wait', 'n1', 'ready')
    await sh(install)
  })
  afterAll(async () => {
    await lab('down')
    rmSync(dir, { recursive: true, force: true })
  })

  test('cannot write a file, read a disk or the state, load a driver, or use the network', async () => {
    const tries = [
      'touch /etc/marker',
      'touch /run/tandem/marker',
      'echo 1 >/proc/sys/kernel/panic',
      'head -c1 /dev/ubda',
      'cat /var/lib/tandem/marker',
      'modprobe dummy',
      "perl -e 'socket S, 2, 1, 0 or exit 1'",
    ]
    const script = `${tries.map((line, at) => `(${line}) >/dev/null 2>&1 && echo can ${at}`).join('\n')}\necho tried`
    await sh(
      `echo "$1" >/run/tries; touch /var/lib/tandem/marker; cd /etc/systemd/system
      sed 's|^ExecStart=.*|ExecStart=/bin/sh /run/tries|; /^ExecStartPre=/d; /^Restart=/d; s/^SyslogIdentifier=.*/SyslogIdentifier=tries/' tandem-watchdog.service >tries.service
      systemctl start tries`,
      script,
    )
    await expect.poll(() => sh('journalctl -q -o cat -t tries'), patiently).toBe('tried')
    expect((await sh('sh /run/tries')).match(/^can/gm)).toHaveLength(tries.length)
  })

  test('loads the driver, has its priority, and follows a tandem-beat that starts later', async () => {
    await sh('test ! -e /dev/watchdog; systemctl start tandem-watchdog')
    await expect.poll(said, patiently).toContain('/dev/watchdog is open')
    expect(await sh('chrt -p "$(systemctl show --value -p MainPID tandem-watchdog)"')).toContain('SCHED_RR')
    await sh(
      'systemd-run -p DynamicUser=yes -p RuntimeDirectory=tandem-beat -p UMask=0077 perl -e "$1"',
      beat.replaceAll('$', '$$$$'),
    )
    await expect.poll(said, patiently).toContain('resets this host if the host hangs for 300 s')
  })

  test('does not keep a disk from being released, and is not stopped by a shutdown', async () => {
    const mounts = 'cat "/proc/$(systemctl show --value -p MainPID tandem-watchdog)/mounts"'
    await sh('mkdir /srv/data; mount -t tmpfs data /srv/data; systemctl restart tandem-watchdog')
    await expect.poll(() => sh(mounts), patiently).toContain('/srv/data')
    expect(await sh(`umount /srv/data; ${mounts}`)).not.toContain('/srv/data')
    expect(await sh('systemctl show --value -p Conflicts -p Requires tandem-watchdog')).toMatch(/^\s*tandem\.slice\s*$/)
  })

  test('resets the host if a group still runs when the time is over', async () => {
    await sh('(umask 077; echo group web >/run/tandem/held); echo 2000 600000 >/run/line; sleep 1; echo >/run/line')
    await expect.poll(() => lab('console', 'n1'), patiently).toContain('sysrq: Resetting')
  })
})
