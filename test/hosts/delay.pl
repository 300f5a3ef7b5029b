#!/usr/bin/perl
# Passes all frames between two interfaces, and delays those from the second one. Not every kernel has netem.
#
#   delay.pl NEAR FAR MS
#
# It ends at the end of standard input.
use strict;
use warnings;
use Cwd ();
use Socket qw(SOCK_RAW MSG_DONTWAIT);

require(Cwd::abs_path(__FILE__) =~ s{[^/]+$}{monotonic.pl}r);

my ($AF_PACKET, $SIOCGIFINDEX, $ALL, $OUTGOING) = (17, 0x8933, 3, 4);
my ($near, $far) = map {
    socket my $socket, $AF_PACKET, SOCK_RAW, 0 or die "socket: $!\n";
    ioctl $socket, $SIOCGIFINDEX, my $request = pack 'Z16 x24', $_ or die "$_: $!\n";
    bind $socket, pack 'S n i x12', $AF_PACKET, $ALL, unpack 'x16 i', $request or die "bind: $!\n";
    $socket;
} @ARGV[0, 1];

sub frames {
    my @frames;
    while (defined(my $from = recv $_[0], my $frame, 2000, MSG_DONTWAIT)) {
        push @frames, $frame if unpack('x10 C', $from) != $OUTGOING;
    }
    return @frames;
}

$| = 1;
print "ready\n";
my @waiting;
while (1) {
    my $ready = '';
    vec($ready, fileno $_, 1) = 1 for \*STDIN, $near, $far;
    my $wait = @waiting ? ($waiting[0][0] - now()) / 1000 : undef;
    exit if select($ready, undef, undef, defined $wait && $wait < 0 ? 0 : $wait) > 0 && vec $ready, 0, 1;
    send $far, $_, 0 for frames($near);
    push @waiting, map { [now() + $ARGV[2], $_] } frames($far);
    send $near, shift(@waiting)->[1], 0 while @waiting && $waiting[0][0] <= now();
}
