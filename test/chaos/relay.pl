#!/usr/bin/perl
# A network switch with faults, for kernels without netem. It forwards Ethernet frames between interfaces of its network
# namespace. Each direction can have its own loss, delay and duplicates. Needs only perl-base.
#
#   relay.pl SEED PORT,PORT... [PORT,PORT...]      the interfaces of each network; each argument is a separate network
#
# Commands on standard input: "rule FROM TO LOSS MIN-MS MAX-MS DUPLICATE UDP", for frames that come in at the interface FROM and go
# out at TO. LOSS and DUPLICATE are probabilities from 0 to 1. The delay is random, from MIN-MS to MAX-MS, so frames can change their
# order. UDP is 0 for all frames, or a port: then the rule applies only to IPv4 datagrams to this port. Frames without a rule are
# forwarded at once. The reply to each command is "done". The relay ends at the end of standard input.
use strict;
use warnings;
use Cwd ();
use Socket;
require(Cwd::abs_path(__FILE__) =~ s{test/chaos/[^/]+$}{test/hosts/monotonic.pl}r);

my ($AF_PACKET, $ETH_P_ALL, $SIOCGIFINDEX, $SOL_PACKET, $PACKET_VNET_HDR) = (17, 3, 0x8933, 263, 15);
my ($OUTGOING, $MSG_DONTWAIT, $FRAME) = (4, 0x40, 70_000);

sub port {
    my ($device) = @_;
    socket my $socket, $AF_PACKET, SOCK_RAW, 0 or die "relay: packet socket: $!\n";
    my $request = pack 'a16 i x20', $device, 0;
    ioctl $socket, $SIOCGIFINDEX, $request or die "relay: $device: $!\n";
    # Receive and send each frame with a vnet header. It tells the kernel if the checksum is missing, which is usual on veth interfaces.
    setsockopt $socket, $SOL_PACKET, $PACKET_VNET_HDR, pack 'i', 1 or die "relay: vnet header: $!\n";
    bind $socket, pack('S n i S C C a8', $AF_PACKET, $ETH_P_ALL, (unpack 'x16 i', $request), 0, 0, 0, '')
        or die "relay: bind to $device: $!\n";
    return $socket;
}

my ($seed, @networks) = @ARGV;
srand $seed;
my (%socket, %others, %rule, @delayed);
for (map { [split /,/] } @networks) {
    my @ports = @$_;
    $socket{$_} = port($_) for @ports;
    for my $port (@ports) { $others{$port} = [grep { $_ ne $port } @ports] }
}

# The destination port of an IPv4 UDP datagram, or -1 for other frames. The frame starts after a vnet header of 10 bytes.
sub udp_port {
    my ($type, $length, $protocol) = unpack 'x22 n C x8 C', $_[0];
    return -1 if ($type // 0) != 0x0800 || ($protocol // 0) != 17;
    return unpack('x' . (24 + 4 * ($length & 15) + 2) . ' n', $_[0]);
}

sub forward {
    my ($frame, $from, $to) = @_;
    my ($loss, $min_delay, $max_delay, $duplicate, $udp) = @{ $rule{"$from $to"} || [0, 0, 0, 0, 0] };
    ($loss, $min_delay, $max_delay, $duplicate) = (0, 0, 0, 0) if $udp && udp_port($frame) != $udp;
    for (1 .. (rand() < $duplicate ? 2 : 1)) {
        next if rand() < $loss;
        my $delay = $min_delay + rand() * ($max_delay - $min_delay);
        if ($delay) { push @delayed, [now() + $delay, $to, $frame] }
        else { send $socket{$to}, $frame, $MSG_DONTWAIT }
    }
}

sub receive {
    my ($from) = @_;
    while (defined(my $sender = recv $socket{$from}, my $frame, $FRAME, $MSG_DONTWAIT)) {
        next if unpack('x10 C', $sender) == $OUTGOING;
        forward($frame, $from, $_) for @{ $others{$from} };
    }
}

sub execute {
    my ($command) = @_;
    my ($name, $from, $to, @values) = split / /, $command;
    $rule{"$from $to"} = \@values if $name eq 'rule';
    syswrite STDOUT, "done\n";
}

my $input = '';
syswrite STDOUT, "ready\n";
while (1) {
    my $readable = '';
    vec($readable, fileno $_, 1) = 1 for values %socket, \*STDIN;
    @delayed = sort { $a->[0] <=> $b->[0] } @delayed;
    my $wait = @delayed ? ($delayed[0][0] - now()) / 1000 : undef;
    my $ready = select $readable, undef, undef, defined $wait && $wait < 0 ? 0 : $wait;
    while (@delayed && $delayed[0][0] <= now()) { my (undef, $to, $frame) = @{ shift @delayed }; send $socket{$to}, $frame, $MSG_DONTWAIT }
    next if $ready < 1;
    for my $port (keys %socket) { receive($port) if vec $readable, fileno $socket{$port}, 1 }
    next unless vec $readable, fileno STDIN, 1;
    sysread STDIN, $input, 4096, length $input or exit 0;
    execute($1) while $input =~ s/^(.*)\n//;
}
