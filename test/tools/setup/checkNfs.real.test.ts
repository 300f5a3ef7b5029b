/** The check that `tandem setup` writes for NFS, with a stand-in for the server. A tmpfs may have any name for its source. */
import { execa } from 'execa'
import { expect, test } from 'vitest'
import { shell } from '../../../src/tools/setup/shell.ts'
import { needs } from '../../needs.ts'

const server = `my $port = IO::Socket::INET->new(LocalAddr => '127.0.0.1:2049', Listen => 1) or die; exit if fork;
  alarm 60; my $client = $port->accept; read $client, my $call, 44; print $client pack 'N7', 0x80000018, 1, 1`

const host = `ip link set lo up; mount -t tmpfs none /mnt; mkdir /mnt/local /mnt/first '/mnt/second disk'
mount -t tmpfs /dev/drbd0 /mnt/first; mount -t tmpfs /dev/drbd1 '/mnt/second disk'
mount -t tmpfs none /run; mount -t tmpfs none /var/lib; mkdir /var/lib/nfs; printf '%s\\n' "$1" >/var/lib/nfs/etab
perl -MIO::Socket::INET -e "$2"; address=10.0.0.9 sh -ec "$3"`

test.for([
  ['/mnt/first *(rw,sync)', /^$/],
  ['/mnt/second\\040disk *(rw,sync)', /^$/],
  ['/mnt/local *(rw,sync)', /^tandem-error: the data in \/mnt\/local are not on the replicated disk.*to \/mnt\/first$/],
  ['/mnt/first *(rw,async,wdelay)', /^tandem-error: the export \/mnt\/first has the option async, .*write sync there$/],
])('the export %s', needs('root'), async ([line, said]) => {
  const { all } = await execa('unshare', ['-mn', 'sh', '-ec', host, 'sh', line, server, shell('check-nfs')], {
    all: true,
  })
  expect(all).toMatch(said)
})

test('a look that is cut off is not tried again at once, and the last findings stand', needs('root'), async () => {
  const steps = `mount -t tmpfs none /run; export address=10.0.0.9
    check() { sh -ec "$1; look() { $2; }; remarks db"; }
    check "$1" 'warn first'; check "$1" 'warn second'
    rm /run/tandem-checks/*.due; check "$1" 'kill $$' 2>/dev/null || :; check "$1" 'warn third'`
  const { stdout } = await execa('unshare', ['-m', 'sh', '-ec', steps, 'sh', shell('lib-warnings').trimEnd()])
  expect(stdout.split('\n')).toEqual(Array(3).fill('tandem-warning: first'))
})

test('a full /run does not fail the check', needs('root'), async () => {
  const steps = `mount -t tmpfs -o size=4k none /run; head -c 4096 /dev/zero >/run/full
    address=10.0.0.9 sh -ec "$1; look() { warn first; }; remarks db; echo passed"`
  const { stdout } = await execa('unshare', ['-m', 'sh', '-ec', steps, 'sh', shell('lib-warnings').trimEnd()])
  expect(stdout.split('\n')).toEqual(['tandem-warning: first', 'passed'])
})
