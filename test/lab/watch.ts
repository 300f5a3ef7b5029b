/** Checks both guests ten times a second. At no time may both be DRBD primary or have the file system mounted. */
import { address, mountPoint } from './files.ts'
import { type GuestName, guests, type Lab, other } from './lab.ts'

/** `ms`: the clock of the guest, which is the same as that of this machine. */
interface Sample {
  readonly ms: number
  readonly primary: boolean
  /** It is primary, has the quorum, and is not frozen. */
  readonly writable: boolean
  readonly mounted: boolean
  readonly hasAddress: boolean
  /** The guest was switched off or reset. Until then it kept what it had last, even if it was frozen and sent no samples. */
  readonly isEnd?: true
}

/** Follows the events of DRBD, because only the module 8.4 shows the role in /proc/drbd. */
const program = String.raw`
use strict; use Socket; use Time::HiRes qw(time sleep); $| = 1;
my ($events, $rest, %now);
sub follow {
  if (!$events) {
    return 1 unless -e '/proc/drbd';
    open $events, '-|', '/usr/sbin/drbdsetup', 'events2', 'r0' or die "drbdsetup: $!";
  }
  for (;;) {
    vec(my $ready = '', fileno $events, 1) = 1;
    return $now{known} unless select $ready, undef, undef, 0;
    sysread $events, $rest, 65536, length $rest or exit 1;
    while ($rest =~ s/^(.*)\n//) {
      my $line = $1;
      $now{known} = 1 if $line =~ /^exists -/;
      %now = (known => 1) if $line =~ /^destroy resource/;
      %now = (%now, $line =~ / (role|suspended|quorum):(\S+)/g) if $line =~ /^(exists|create|change) (resource|device) /;
    }
  }
}
while (1) {
  my $mounted = 0;
  my $at = time;
  next unless follow();
  my $primary = $now{role} eq 'Primary' ? 1 : 0;
  my $writable = $primary && $now{suspended} eq 'no' && $now{quorum} ne 'no' ? 1 : 0;
  if (open my $in, '<', '/proc/mounts') { while (<$in>) { $mounted = 1 if m{ MOUNTPOINT } } }
  socket my $socket, AF_INET, SOCK_DGRAM, 0;
  my $has_address = bind $socket, pack_sockaddr_in(0, inet_aton('${address}'));
  printf "%.0f %d %d %d %d\n", $at * 1000, $primary, $writable, $mounted, $has_address ? 1 : 0;
} continue { sleep 0.1 }
`.replace('MOUNTPOINT', mountPoint)

export interface Watch {
  /** One sentence for each time at which both guests were primary or had the mount. */
  violations(): readonly string[]
  samples(): number
  /** When that guest was last switched off or reset, if that was after `since`. Times are those of `Date.now`. */
  endedAt(guest: GuestName, since: number): number | undefined
  /** When that guest first had the service address, after the other one last got it. */
  startedAt(guest: GuestName): number | undefined
  stop(): void
}

/** Throws if both guests were primary or had the mount at the same time. */
export function ensureOnce(watch: Watch): void {
  const [first, ...more] = watch.violations()
  if (first !== undefined) throw new Error(`${first}${more.length > 0 ? `, and ${more.length} more times` : ''}`)
}

type Property = 'primary' | 'writable' | 'mounted'

/** @param once what only one guest may be. A node that is cut off and not switched off stays primary for a while, but must not write. */
export function startWatch(lab: Lab, once: readonly Property[] = ['primary', 'mounted']): Watch {
  const seen: Record<GuestName, Sample[]> = { n1: [], n2: [] }
  const ends = guests.map(guest => watchOne(lab, guest, seen[guest]))
  return {
    violations: () => guests.flatMap(guest => overlaps(once, guest, seen[guest], seen[other(guest)])),
    samples: () => seen.n1.length + seen.n2.length,
    endedAt: (guest, since) => seen[guest].findLast(({ ms, isEnd }) => isEnd && ms >= since)?.ms,
    startedAt(guest) {
      const there = seen[other(guest)].findLast((one, at, all) => one.hasAddress && !all[at - 1]?.hasAddress)
      return seen[guest].find(({ ms, hasAddress }) => hasAddress && ms > (there?.ms ?? 0))?.ms
    },
    stop() {
      for (const end of ends) end.abort()
    },
  }
}

/** Starts the program in the guest again whenever it ends, for example after a crash. */
function watchOne(lab: Lab, guest: GuestName, samples: Sample[]): AbortController {
  const ended = new AbortController()
  const watchAgain = async (): Promise<void> => {
    let rest = ''
    const onStdout = (data: Buffer): void => {
      const lines = (rest + data.toString()).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines) {
        const [ms = 0, primary, writable, mounted, hasAddress] = line.split(' ').map(Number)
        samples.push({
          ms,
          primary: primary === 1,
          writable: writable === 1,
          mounted: mounted === 1,
          hasAddress: hasAddress === 1,
        })
      }
    }
    await lab.exec(guest, ['perl', '-e', program], { timeout: 0, onStdout, signal: ended.signal }).catch(() => {})
    const last = samples.at(-1)
    if (last !== undefined && !last.isEnd) samples.push({ ...last, ms: Date.now(), isEnd: true })
    if (!ended.signal.aborted) setTimeout(() => void watchAgain(), 200)
  }
  void watchAgain()
  return ended
}

/** Finds samples of the other guest between two samples of this one, all with the same property: both guests had it at that time. */
function overlaps(
  once: readonly Property[],
  guest: GuestName,
  own: readonly Sample[],
  others: readonly Sample[],
): string[] {
  const found: string[] = []
  for (const what of once) {
    let at = 0
    for (let i = 1; i < own.length; i += 1) {
      const [from, to] = [own[i - 1]!, own[i]!]
      if (!from[what] || !to[what] || from.isEnd) continue
      while (at < others.length && others[at]!.ms < from.ms) at += 1
      const there = others[at]
      if (there !== undefined && there.ms <= to.ms && there[what])
        found.push(`${what} on ${guest} and ${other(guest)} at ${new Date(there.ms).toISOString()}`)
    }
  }
  return found
}
