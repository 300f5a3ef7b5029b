# A client: asks the service at the given address every 10 ms, until its standard input ends.
# Prints "ready", and then "TIME HOST" for each answer. TIME is CLOCK_MONOTONIC in ms.
use strict;
use warnings;
use Cwd ();
use Socket;

require(Cwd::abs_path(__FILE__) =~ s{[^/]+$}{../../hosts/monotonic.pl}r);

my $MSG_DONTWAIT = 0x40;
my $service      = sockaddr_in(7008, inet_aton($ARGV[0]));
socket my $socket, AF_INET, SOCK_DGRAM, 0 or die "probe: $!\n";
setsockopt $socket, SOL_SOCKET, SO_SNDBUF, 1 << 20;    # the kernel keeps questions here while no host answers its ARP requests
$| = 1;
print "ready\n";

my $ask_at = now();
while (1) {
    if (now() >= $ask_at) {
        send $socket, '?', $MSG_DONTWAIT, $service;
        $ask_at = now() + 10;
    }
    my $readable = '';
    vec($readable, $_, 1) = 1 for fileno STDIN, fileno $socket;
    my $wait = ($ask_at - now()) / 1000;
    select $readable, undef, undef, $wait > 0 ? $wait : 0;
    exit if vec $readable, fileno STDIN, 1;
    while (defined recv $socket, my $host, 64, $MSG_DONTWAIT) { printf "%.1f %s\n", now(), $host }
}
