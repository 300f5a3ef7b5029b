#!/usr/bin/perl
# Asks each host separately whether it answers for a service address. It sends frames to the hardware address of the host, so no
# cache of a client can hide a second holder. It does not use any code of Tandem, and needs only perl-base.
#
#   holders.pl DEVICE EVERY-MS OWN-MAC OWN-IPV4 OWN-IPV6 SERVICE-IPV4 SERVICE-IPV6 HOST-MAC...
#
# Prints a line for each round: when it began (ms of CLOCK_MONOTONIC), how long the asking took, and for each host the number of its
# answers to a ping over IPv4, a ping over IPv6, ARP and neighbour discovery. It ends at the end of standard input.
use strict;
use warnings;
use Cwd ();
use Socket qw(AF_INET6 SOCK_RAW MSG_DONTWAIT inet_aton inet_pton);

require(Cwd::abs_path(__FILE__) =~ s{[^/]+$}{monotonic.pl}r);

my ($AF_PACKET, $SIOCGIFINDEX, $ALL, $IPV4, $IPV6, $ARP) = (17, 0x8933, 3, 0x0800, 0x86dd, 0x0806);
my ($device, $every, @words) = @ARGV;
my ($own_mac, @macs) = map { pack 'H12', tr/://dr } @words[0, 5 .. $#words];
my ($own4, $service4) = map { inet_aton $_ } @words[1, 3];
my ($own6, $service6) = map { inet_pton AF_INET6, $_ } @words[2, 4];
my %place_of = map { $macs[$_] => 4 * $_ } 0 .. $#macs;
my $ECHO = pack 'n n', 0x7a6d, 1;    # tells these pings from those of others

# Fills in the checksum, which is at $offset of $data and also covers $before.
sub summed {
    my ($data, $offset, $before) = @_;
    my $sum = unpack '%32n*', ($before // '') . $data;
    $sum = ($sum & 0xffff) + ($sum >> 16) while $sum >> 16;
    substr $data, $offset, 2, pack 'n', ~$sum & 0xffff;
    return $data;
}

sub icmp6 {
    my ($type, $body) = @_;
    my $message = pack('C x3', $type) . $body;
    return pack('n N n C C', $IPV6, 6 << 28, length $message, 58, 255) . $own6 . $service6
        . summed($message, 2, $own6 . $service6 . pack 'N N', length $message, 58);
}

my @questions = (
    pack('n', $IPV4) . summed(pack('C x n x4 C C x2', 0x45, 28, 64, 1) . $own4 . $service4, 10) . summed("\x08\0\0\0$ECHO", 2),
    icmp6(128, $ECHO),
    pack('n n n C C n', $ARP, 1, $IPV4, 6, 4, 1) . $own_mac . $own4 . "\0" x 6 . $service4,
    icmp6(135, "\0\0\0\0$service6\x01\x01$own_mac"),
);
my @frames = map { my $mac = $_; map { $mac . $own_mac . $_ } @questions } @macs;

# The index of the question that this frame answers.
sub answered {
    my ($type, $packet) = unpack 'x12 n a*', $_[0];
    return 0 if $type == $IPV4 and $packet =~ /^.{9}\x01..\Q$service4$own4\E\0...\Q$ECHO\E/s;
    return 1 if $type == $IPV6 and $packet =~ /^.{6}\x3a.\Q$service6$own6\E\x81...\Q$ECHO\E/s;
    return 2 if $type == $ARP and $packet =~ /^.{6}\0\x02.{6}\Q$service4\E.{6}\Q$own4\E/s;
    return 3 if $type == $IPV6 and $packet =~ /^.{6}\x3a.{17}\Q$own6\E\x88.{7}\Q$service6\E/s;
    return;
}

socket my $socket, $AF_PACKET, SOCK_RAW, 0 or die "holders: packet socket: $!\n";
my $request = pack 'a16 i x20', $device, 0;
ioctl $socket, $SIOCGIFINDEX, $request or die "holders: $device: $!\n";
bind $socket, pack('S n i x12', $AF_PACKET, $ALL, unpack 'x16 i', $request) or die "holders: bind to $device: $!\n";
# Only frames to the own hardware address: other traffic must not fill the buffer while this process waits for a processor.
my $filter = join '', map { pack 'S C C L', @$_ } [0x30, 0, 0, 0xfffff004], [0x15, 0, 1, 0], [0x06, 0, 0, 128], [0x06, 0, 0, 0];
setsockopt $socket, 1, 26, pack 'S x![P] P', 4, $filter or die "holders: filter: $!\n";
setsockopt $socket, 1, 33, pack 'i', 8 << 20;    # SO_RCVBUFFORCE

syswrite STDOUT, "ready\n";
while (1) {
    my $began = now();
    defined send $socket, $_, 0 or die "holders: send: $!\n" for @frames;
    my $took = now() - $began;
    exit if select my $input = "\x01", undef, undef, $every / 1000;
    my @counts = (0) x @frames;
    while (defined recv $socket, my $frame, 128, MSG_DONTWAIT) {
        my ($place, $way) = ($place_of{ substr $frame, 6, 6 }, answered $frame);
        $counts[$place + $way]++ if defined $place and defined $way;
    }
    syswrite STDOUT, sprintf "%.1f %.1f @counts\n", $began, $took;
}
