/** The check that `tandem setup` writes for NFS, with a stand-in for the server. A tmpfs may have any name for its source. */
import { execa } from 'execa'
import { expect, test } from 'vitest'
import { shell } from '../../../src/tools/setup/shell.ts'
import { needs } from '../../needs.ts'

const server = `my $port = IO::Socket::INET->new(LocalAddr => '127.0.0.1:2049', Listen => 1) or die; exit if fork;
  alarm 60; my $client = $port->accept; read $client, my $call, 44; print $client pack 'N7', 0x80000018, 1, 1`

const host = `ip link set lo up; mount -t tmpfs none /mnt; mkdir /mnt/local /mnt/first '/mnt/second disk'
mount -t tmpfs /dev/drbd0 /mnt/first; mount -t tmpfs /dev/drbd1 '/mnt/second disk'
mount -t tmpfs none /var/lib; mkdir /var/lib/nfs; printf '%s\\n' "$1" >/var/lib/nfs/etab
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
