# All that the other modules ask of the machine. It decides nothing. The tests replace it by test/bin/renewer/FakeKernel.pm.
package Lease::Kernel;
use Common;
use Errno;
use Fcntl qw(O_RDONLY O_NONBLOCK);
use Socket qw(AF_INET AF_INET6 SOCK_RAW MSG_DONTWAIT);
use Lease::Connection;
use Linux;
use Packets;

# Numbers of Linux for which perl-base has no names.
use constant { AF_NETLINK => 16, AF_PACKET => 17, NETLINK_ROUTE => 0, NETLINK_NETFILTER => 12, SOL_RAW => 255, ICMP => 1, ICMPV6 => 58 };
use constant { NEW_ADDRESS => 20, DELETE_ADDRESS => 21, GET_ADDRESSES => 22, GET_ELEMENTS => 0xa0d, DEPRECATED => 0x20 };
use constant { CONFIRM => 0x5, REPLACE => 0x105, DUMP => 0x301, INTERRUPTED => 0x10 };

# The tables of a trial have another name, and take only the frames with their number.
sub new ($class, $table = 'tandem', $trial = 0) {
  Linux::find_calls();
  my @requests = map { pack('C x3', $_) . attribute(1, "$table\0") . attribute(2, "leases\0") } 1, 3; # inet and arp
  return bless { timer_requests => \@requests, trial => $trial, generation => 0 }, $class;
}

BEGIN { *now = \&Linux::now }
sub pause ($, $ms) { select undef, undef, undef, $ms / 1000 }
sub child ($, @arguments) { Lease::Connection->to_child(@arguments) }
sub lock_memory ($) { Linux::lock_memory() }
sub take_priority ($, $priority) { Linux::take_priority($priority) }

# ----------------------------------------------------------------------------------------------------------- netlink

sub netlink ($protocol) {
  socket my $socket, AF_NETLINK, SOCK_RAW, $protocol or die "no netlink socket: $!\n";
  return $socket;
}

# Sends a request. Returns the error number, whether the answer is whole, and the bodies of its messages.
sub ask ($self, $protocol, $type, $flags, $body) {
  my $socket = $self->{netlink}[$protocol] //= netlink($protocol);
  send $socket, pack('L S S x8', 16 + length $body, $type, $flags) . $body, 0, pack 'S x10', AF_NETLINK or return 0 + $!;
  my ($is_whole, @bodies) = 1;
  while (defined recv $socket, my $bytes, 32768, 0) {
    for (my $at = 0; $at < length $bytes;) {
      my ($length, $kind, $reply_flags) = unpack 'L S S', substr $bytes, $at, 8;
      $is_whole = 0 if $reply_flags & INTERRUPTED; # the list has changed meanwhile
      return (-unpack('l', substr $bytes, $at + 16, 4), $is_whole, @bodies) if $kind < 4; # an error, or the end
      push @bodies, substr $bytes, $at + 16, $length - 16;
      $at += ($length + 3) & ~3;
    }
  }
  die "tandem-lease: netlink: $!\n";
}

# For `unpack`: the type of each attribute, and that attribute with its head of four bytes. The type is the lower byte of its field;
# the other one has flags. A loop in Perl would cost more than the kernel needs for its answer.
my $attributes = '(@' . (unpack('C', pack 'S', 1) ? 2 : 3) . ' C @0 S @0 /a x!4)*';

sub attribute ($type, $value) { pack 'S S a* x!4', 4 + length $value, $type, $value }

# ------------------------------------------------------------------------------------------------ the timers of nftables

# The key of a timer reads the same in both byte orders, because versions of nft differ in converting it.
use constant KEY => 'n v';

# Tables share no set, and the family `arp` sees only ARP. So each frame is sent as IPv4 and as ARP.
my @heads = map { pack 'x12 n H56', @$_ } [0x0800, '4500002c0000000001fdbad37f0000017f000001'], [0x0806, '010008000604'];

# A frame on `lo` needs no lock of the kernel.
sub set_timer ($self, $ticket, $timer, $length) {
  $self->{frames} //= do {
    socket my $socket, AF_PACKET, SOCK_RAW, 0 or die "no packet socket: $!\n";
    $socket;
  };
  my $body = pack 'N (' . KEY . ')2 N', $self->{trial}, $ticket, $ticket, $timer, $timer, $length;
  send $self->{frames}, $_ . $body, MSG_DONTWAIT, pack 'S n i x12', AF_PACKET, 0, 1 or die "cannot send on lo: $!\n" for @heads;
}

# For each table, the time that each running timer has left. undef if a table is missing.
sub read_timers ($self) {
  my @reading;
  for my $request (@{ $self->{timer_requests} }) {
    my ($errno, undef, @bodies) = $self->ask(NETLINK_NETFILTER, GET_ELEMENTS, DUMP, $request);
    return undef if $errno == Errno::ENOENT;
    die "the kernel does not show the timers (errno $errno)\n" if $errno;
    my %left;
    for (@bodies) {
      ($self->{generation}, my %set) = unpack "x2 n $attributes";
      for (unpack 'x4 (S @0 /a)*', $set{3} // next) {
        my %element = unpack "x4 $attributes";
        $left{ unpack 'x8 n', $element{1} } = unpack 'x8 N', $element{5} if $element{5};
      }
    }
    push @reading, \%left;
  }
  return \@reading;
}

# Changes with each transaction of nftables. As of the latest reading.
sub generation ($self) { $self->{generation} }

# --------------------------------------------------------------------------------------------------------- addresses

# Whether the request has failed, whether the list is whole, and those addresses whose name, BYTES@INTERFACE-INDEX, is in %$wanted.
sub addresses ($self, $wanted) {
  my %is_used = map { s/.*@//sr => 1 } keys %$wanted;
  my ($errno, $is_whole, @bodies) = $self->ask(NETLINK_ROUTE, GET_ADDRESSES, DUMP, pack 'x8');
  my @found;
  for (@bodies) {
    my ($prefix, $flags, $index) = unpack 'x C C x L';
    next if !$is_used{$index};
    my %has = unpack "x8 $attributes";
    my $name = substr($has{2} // $has{1}, 4) . "\@$index";
    next if !$wanted->{$name};
    my $body = substr($_, 0, 8) . pack '(a* x!4)*', map { $has{$_} // () } 1 .. 4, 8, 9;
    push @found, { name => $name, prefix => $prefix, is_deprecated => $flags & DEPRECATED, body => $body };
  }
  return ($errno, $is_whole, @found);
}

# True if the address is gone.
sub remove_address ($self, $address) {
  my ($errno) = $self->ask(NETLINK_ROUTE, DELETE_ADDRESS, CONFIRM, $address->{body});
  return !$errno || $errno == Errno::EADDRNOTAVAIL || $errno == Errno::ENODEV;
}

sub set_lifetime ($self, $address, $seconds) {
  $self->ask(NETLINK_ROUTE, NEW_ADDRESS, REPLACE, $address->{body} . attribute(6, pack 'L4', 0, $seconds, 0, 0));
}

# ------------------------------------------------------------------------------------------------- pings, and memory

# Without its filter, the socket would wake this process for each ICMP packet that anybody sends to this host.
sub echo_socket ($, $is_six) {
  my ($family, $protocol, $level, $words) = $is_six ? (AF_INET6, ICMPV6, ICMPV6, 8) : (AF_INET, ICMP, SOL_RAW, 1);
  my $reply = Packets::reply_type($is_six);
  socket my $socket, $family, SOCK_RAW, $protocol or return undef;
  setsockopt $socket, $level, 1, pack 'L*', map { 0xffffffff ^ ($_ == $reply >> 5) << $reply % 32 } 0 .. $words - 1;
  return $socket;
}

sub send_packet ($, $socket, $packet, $to) { send $socket, $packet, MSG_DONTWAIT, $to }

# Maps the files of that process into this one, and locks them. Returns their size in KiB, or dies with the reason.
sub lock_files_of ($, $pid) {
  open my $maps, '<', "/proc/$pid/maps" or die "/proc/$pid/maps: $!\n";
  my $bytes = 0;
  no warnings 'portable';
  for (<$maps>) {
    my ($from, $to, $offset, $path) = m{^(\w+)-(\w+) r... (\w+) \S+ \d+ +(/.*)} or next;
    -f $path and sysopen my $file, $path, O_RDONLY | O_NONBLOCK or next; # an upgrade may have replaced it
    next if readlink('/proc/self/fd/' . fileno $file) ne $path; # the account of that process has put a link there
    my $length = min(hex($to) - hex($from), (-s $file) - hex $offset);
    next if $length <= 0;
    ($bytes += $length) < 2**28 or die "its files have more than 256 MiB\n";
    Linux::map_file($file, hex $offset, $length) or die "$path: $!\n";
  }
  Linux::lock_memory() or die "$!\n";
  return int $bytes / 1024;
}

1;
