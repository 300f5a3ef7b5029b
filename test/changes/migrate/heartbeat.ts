/** Debian's Heartbeat, a service for it, and a client that counts lost answers. Simulated hosts and virtual machines share them. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../hosts/shell.ts'

export interface Unpacked {
  readonly folder: string
  remove(): void
}

export const forHeartbeat = ['root', 'resource-agents', 'openssh-server']

/** Downloads and unpacks Heartbeat, without installing it on this machine. Undefined if the archive lacks it; Debian 12 has it. */
export function unpackHeartbeat(): Unpacked | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-heartbeat-'))
  const remove = (): void => rmSync(folder, { recursive: true, force: true })
  const options = { cwd: folder, stdio: 'pipe', timeout: 180_000 } as const
  try {
    execFileSync('apt-get', ['-q', 'download', 'heartbeat', 'libheartbeat2'], options)
    for (const file of readdirSync(folder)) execFileSync('dpkg-deb', ['-x', file, 'root'], options)
    return { folder: join(folder, 'root'), remove }
  } catch {
    remove()
    return undefined
  }
}

/** A script that installs the unpacked Heartbeat, and makes it start at boot under sysvinit. */
export const installHeartbeat = (folder: string): string => `
for top in etc usr var; do cp -rP ${folder}/$top/. /$top; done
install -d -m 750 -o hacluster -g haclient /run/heartbeat
install -d -m 1755 /run/resource-agents
for level in 2 3 4 5; do mkdir -p /etc/rc$level.d; ln -sf ../init.d/heartbeat /etc/rc$level.d/S01heartbeat; done`

export const mountPoint = '/var/lib/records'
export const callsFile = '/run/records.calls'
const port = 7100

/** The resource script `records`. Its server writes each datagram to the shared disk, and answers with it and its own name. */
export const recordsScript = `#!/bin/sh
[ "$1" = status ] || echo "$1" >>${callsFile}
runs() { [ -s /run/records.pid ] && kill -0 "$(cat /run/records.pid)" 2>/dev/null; }
case $1 in
start) runs || perl -MSocket -e '
  socket my $s, AF_INET, SOCK_DGRAM, 0; bind $s, pack_sockaddr_in ${port}, inet_aton "10.77.0.100" or die "bind: $!";
  open my $disk, ">>", "${mountPoint}/records" or die "open: $!";
  if (my $pid = fork) { print $pid; exit }
  close STDIN; close STDOUT; close STDERR;
  while (my $from = recv $s, my $number, 99, 0) { syswrite $disk, "$number\\n" and send $s, "$number $ARGV[0]:$$", 0, $from }
  ' "$(uname -n)" >/run/records.pid ;;
stop) ! runs || kill "$(cat /run/records.pid)"; rm -f /run/records.pid ;;
status) runs && echo running || echo stopped ;;
esac
`

export const authkeys = 'auth 1\n1 sha1 a-key-that-both-managers-accept\n'

/** Sends a numbered datagram every 10 ms, never repeats one, and prints each answer. */
export const clientCommand = [
  'perl',
  '-MSocket',
  '-e',
  `$| = 1; socket my $s, AF_INET, SOCK_DGRAM, 0;
  for (my $n = 1; ; $n++) {
    send $s, $n, 0, pack_sockaddr_in ${port}, inet_aton "10.77.0.100";
    select undef, undef, undef, 0.01;
    while (recv $s, my $answer, 99, MSG_DONTWAIT) { print "$answer\\n" }
  }`,
]

export interface Tally {
  readonly asked: number
  readonly lost: number
  /** The processes that have answered, as `HOST:PID`. */
  readonly servers: readonly string[]
}

/** Counts the lines of `clientCommand`. */
export function newTally() {
  const answered = new Set<number>()
  const servers = new Set<string>()
  let highest = 0
  return {
    add(line: string): void {
      const [number = '', server = ''] = line.split(' ')
      answered.add(Number(number))
      highest = Math.max(highest, Number(number))
      servers.add(server)
    },
    /** Waits for further answers, so that an outage that still lasts is not missed. */
    async read(): Promise<Tally> {
      const before = highest
      await until('answers of the service', 60_000, () => highest > before + 20)
      return { asked: highest, lost: highest - answered.size, servers: [...servers] }
    },
  }
}
