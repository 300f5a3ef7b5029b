/**
 * Sends single probes without a process for each: echo requests, ARP requests and neighbour solicitations. `ping` cannot change its
 * pace, `arping` asks only once a second, and Node.js has no raw sockets. So one small Perl program runs while probes are needed.
 */
import { canonical } from '../../common/hostNetwork.ts'
import { type Clock, monotonicClock } from '../../system/clock.ts'
import { type Child, realChild, type SpawnChild } from '../../system/longLived.ts'

/** ARP for IPv4, neighbour discovery for IPv6. */
export interface LinkProbe {
  readonly address: string
  readonly device: string
  /** The source address. For IPv6 the kernel chooses one if it is missing; for IPv4 it is 0.0.0.0. */
  readonly from?: string | undefined
  /** Asks only one host: for IPv4 the one with this hardware address, for IPv6 the one that the kernel knows. By default all. */
  readonly to?: string | undefined
}

export interface LinkAnswer {
  /** An answer does not say which request it belongs to. This is the last one that was sent before it arrived. */
  readonly sentAtMs: number
  /** Empty if a neighbour advertisement names none. */
  readonly hardware: string
  /** The advertisement has another source than the address that was asked for, as that of a proxy has. */
  readonly isByOther: boolean
}

export interface EchoAnswer {
  readonly sentAtMs: number
  /** 0 for IPv6. */
  readonly ttl: number
}

/** The listeners of a probe get all answers until the same probe is sent again with other listeners. */
export interface Prober {
  echo(address: string, answered: (answer: EchoAnswer) => void): void
  /** `unsent` is called if the probe could not be sent. */
  link(probe: LinkProbe, answered: (answer: LinkAnswer) => void, unsent?: (why: string) => void): void
  close(): void
}

/**
 * Reads `KEY TIME echo ADDRESS` and `KEY TIME link ADDRESS DEVICE FROM TO`. Prints `KEY TIME echo TTL`, `KEY TIME link HARDWARE
 * OTHER` and `KEY TIME unsent WHY`. It reads all answers before it sends, so one that has waited does not count for a later request.
 * An echo carries its own time. Answers that are there together are written together, because each write wakes the manager.
 * A socket filter keeps the ARP requests of other hosts from waking the program.
 * It loads only the compiled part of the module Socket: the rest would double its memory, and it runs on every waiting node.
 */
const program = String.raw`
use strict; package Socket; BEGIN { require XSLoader; XSLoader::load('Socket') }
my $mark = pack 'N2', rand 2**32, rand 2**32;
my $onlyReplies = pack '(S C2 L)*', 0x28, 0, 0, 6, 0x15, 0, 1, 2, 6, 0, 0, 200, 6, 0, 0, 0;
my (%places, %interfaces, $count, $input);
sub must { $_[0] or die "$!\n" }
sub echo {
  my ($place, $asked, $address) = @_;
  my $six = $address =~ /:/;
  if (!$place->{socket}) {
    my ($error, $node) = getaddrinfo($address, '', { flags => AI_NUMERICHOST, socktype => SOCK_RAW });
    die "$error\n" if $error;
    must socket $place->{socket}, $node->{family}, SOCK_RAW, $six ? 58 : 1;
    must connect $place->{socket}, $node->{addr};
    $place->{read} = sub {
      my ($packet) = @_;
      my $ttl = $six ? 0 : unpack 'x8 C', $packet;
      substr $packet, 0, 4 * (ord($packet) & 15), '' if !$six;
      print "$1 echo $ttl\n" if ord $packet == ($six ? 129 : 0) && $packet =~ /^.{8}\Q$mark\E(\d+ \d+)/s;
    };
  }
  my $packet = pack 'C2 n3 a8 A24', $six ? 128 : 8, 0, 0, unpack('n', $mark), ++$count % 65536, $mark, $asked;
  my $sum = unpack '%32n*', $packet;
  $sum = ($sum >> 16) + ($sum & 65535) while $sum >> 16;
  substr $packet, 2, 2, pack 'n', 65535 - $sum;
  must send $place->{socket}, $packet, MSG_DONTWAIT;
}
sub interface {
  my ($place, $device) = @_;
  my ($index, $own) = map { my $answer = pack 'Z16 x24', $device; must ioctl $place->{socket}, $_, $answer; $answer } 0x8933, 0x8927;
  (unpack('x16 i', $index), unpack 'x18 a6', $own);
}
sub found {
  my ($place, $target, $hardware, $other) = @_;
  my $asked = $place->{asked}{$target} or return;
  printf "%s link %s %d\n", $asked, join(':', unpack '(H2)*', $hardware), $other;
}
sub arp {
  my ($place, $asked, $address, $device, $from, $to) = @_;
  my ($target, $source, $isNew) = (inet_aton($address), inet_aton($from || '0.0.0.0'), !$place->{socket});
  if ($isNew) {
    must socket $place->{socket}, 17, SOCK_DGRAM, 0;
    setsockopt $place->{socket}, SOL_SOCKET, 26, pack 'S x![P] P', 4, $onlyReplies;
  }
  my $isBound = !$isNew && $interfaces{$place};
  my ($index, $own) = @{ $interfaces{$place} = $isBound || [interface($place, $device)] };
  must bind $place->{socket}, pack 'S n i x12', 17, 0x806, $index if !$isBound;
  $place->{read} //= sub {
    my ($operation, $hardware, $sender, $receiver) = unpack 'x6 n a6 a4 x6 a4', $_[0];
    found($place, $sender, $hardware, 0) if $operation == 2 && $receiver eq $source && unpack('x10 C', $_[1]) < 2;
  };
  $place->{asked}{$target} = $asked;
  my $where = pack 'S n i x3 C H12 x2', 17, 0x806, $index, 6, ($to || 'f' x 12) =~ tr/://dr;
  must send $place->{socket}, pack('n2 C2 n a6 a4 x6 a4', 1, 0x800, 6, 4, 1, $own, $source, $target), MSG_DONTWAIT, $where;
}
sub solicit {
  my ($place, $asked, $address, $device, $from, $to) = @_;
  my ($target, $isNew) = (inet_pton(AF_INET6, $address =~ s/%.*//r), !$place->{socket});
  must socket $place->{socket}, AF_INET6, SOCK_RAW, 58 if $isNew;
  my ($socket, $index, $own) = ($place->{socket}, interface($place, $device));
  if ($isNew) {
    must setsockopt $socket, SOL_SOCKET, 25, pack 'Z*', $device;
    must setsockopt $socket, 58, 1, pack 'L8', map { $_ == 4 ? 0xfffffeff : 0xffffffff } 0 .. 7;
    must setsockopt $socket, 41, $_->[0], pack 'i', $_->[1] for [16, 255], [18, 255], [19, 0];
    must bind $socket, pack_sockaddr_in6(0, inet_pton(AF_INET6, $from), $index) if $from;
    $place->{read} = sub {
      my ($type, $flags, $about, $options) = unpack 'C x3 C x3 a16 a*', $_[0];
      my $other = (unpack_sockaddr_in6 $_[1])[1] ne $about;
      found($place, $about, $options =~ /^\x02\x01(.{6})/s ? $1 : '', $other) if $type == 136 && $flags & 64;
    };
  }
  $place->{asked}{$target} = $asked;
  my $receiver = $to ? $target : inet_pton(AF_INET6, 'ff02::1:ff00:0') | "\0" x 13 . substr $target, 13;
  must send $socket, pack('C x7 a16 C2 a6', 135, $target, 1, 1, $own), MSG_DONTWAIT, pack_sockaddr_in6(0, $receiver, $index);
}
sub answers {
  for my $place (@_) {
    while ($place->{read} && defined(my $sender = recv $place->{socket}, my $packet, 200, MSG_DONTWAIT)) {
      $place->{read}($packet . "\0" x 28, $sender);
      last if !$place->{asked};
    }
  }
}
my ($watched, $hasSent) = "\1";
while (1) {
  my $found = select my $ready = $watched, undef, undef, $hasSent ? 0 : undef;
  answers(grep { vec $ready, fileno $_->{socket}, 1 } values %places) if $found > 0;
  $| = 1; $| = 0;
  $hasSent = $found > 0 && vec $ready, 0, 1 or next;
  sysread STDIN, $input, 65536, length($input // '') or exit;
  my %newest = substr($input, 0, rindex($input, "\n") + 1, '') =~ /^(\d+) (.*)/mg;
  my %sent;
  %interfaces = ();
  for my $key (keys %newest) {
    my ($time, $how, $address, $device, $from, $to) = split / /, $newest{$key}, -1;
    my $send = $how eq 'echo' ? \&echo : $address =~ /:/ ? \&solicit : \&arp;
    my $name = $how eq 'echo' ? $address : "$send $device $from";
    my $place = $places{$name} //= {};
    answers($place) if $how ne 'echo' && $sent{$name}++ % 8 == 0;
    next if eval { $send->($place, "$key $time", $address, $device, $from, $to) };
    print "$key $time unsent $@";
    delete $places{$name};
  }
  $watched = "\1";
  vec($watched, fileno $_->{socket}, 1) = 1 for values %places;
}`

/** The program ends after so long without a probe. */
const idleMs = 60_000
/** After it has failed, it is started again this much later. */
const restartMs = 1_000

type Listener = (how: string, sentAtMs: number, rest: string) => void

export function openProber(clock: Clock = monotonicClock, spawnChild: SpawnChild = realChild): Prober {
  const keys = new Map<string, number>()
  const listeners: Listener[] = []
  let child: Child | undefined
  let failure = { atMs: Number.NEGATIVE_INFINITY, why: '' }
  let cancelEnd = (): void => {}
  let isClosed = false
  let unwritten = ''
  /** When the first of the latest probes was asked for. */
  let time = 0

  function start(): Child {
    const mine = spawnChild('perl', ['-e', program], {
      line(text) {
        const words = /^(\d+) (\d+) (\w+) (.*)$/.exec(text)
        if (words === null || child !== mine) return
        const sentAtMs = Number(words[2])
        if (sentAtMs <= time) listeners[Number(words[1])]?.(words[3]!, sentAtMs, words[4]!)
      },
      complaint() {},
      ended(why) {
        if (child !== mine) return
        child = undefined
        failure = { atMs: clock.nowMs(), why: `perl ${why}` }
        for (const listener of listeners) listener('unsent', failure.atMs, failure.why)
      },
    })
    return mine
  }

  function end(): void {
    cancelEnd()
    const last = child
    child = undefined
    last?.kill()
  }

  function send(probe: string, more: string, listener: Listener): void {
    if (isClosed) return
    // The time is taken before the probe leaves, so it is never too late.
    if (unwritten === '') time = Math.floor(clock.nowMs())
    if (time - failure.atMs < restartMs) return listener('unsent', time, failure.why)
    const key = keys.get(probe) ?? keys.size
    keys.set(probe, key)
    listeners[key] = listener
    if (unwritten === '') queueMicrotask(write)
    unwritten += `${key} ${time} ${probe} ${more}\n`
  }

  /** A round has up to 128 probes. One write for all wakes the program once. */
  function write(): void {
    const text = unwritten
    unwritten = ''
    if (isClosed) return
    child ??= start()
    child.write(text)
    cancelEnd()
    cancelEnd = clock.after(idleMs, end)
  }

  return {
    echo: (address, answered) =>
      send(`echo ${address}`, '', (how, sentAtMs, ttl) => how === 'echo' && answered({ sentAtMs, ttl: Number(ttl) })),
    link: ({ address, device, from = '', to = '' }, answered, unsent) =>
      send(`link ${canonical(address)} ${device} ${from}`, to, (how, sentAtMs, rest) => {
        if (how === 'unsent') return unsent?.(rest)
        answered({ sentAtMs, hardware: rest.slice(0, -2), isByOther: rest.endsWith('1') })
      }),
    close() {
      isClosed = true
      end()
    },
  }
}
