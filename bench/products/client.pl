#!/usr/bin/perl
# The client of the comparison: fetches the page of demo-web from the address in its argument, with a new connection each time.
# For each page it prints the time (ms of CLOCK_MONOTONIC) and the host that sent it. It ends at the end of standard input.
use strict;
use warnings;
use Cwd ();
use IO::Select;
use IO::Socket::INET;

require(Cwd::abs_path(__FILE__) =~ s{[^/]+$}{../../test/hosts/monotonic.pl}r);

my ($address) = @ARGV;
# The kernel repeats a lost SYN only after a second, so the client gives up long before that and tries again.
my ($PAUSE, $CONNECT_LIMIT, $PAGE_LIMIT) = (0.005, 0.005, 0.25);

sub fetch {
    my $socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => 80, Timeout => $CONNECT_LIMIT) or return;
    syswrite $socket, "GET / HTTP/1.0\r\n\r\n";
    my $page = '';
    while (IO::Select->new($socket)->can_read($PAGE_LIMIT) && sysread $socket, $page, 4096, length $page) {
        return $1 if $page =~ /hello from (\S+)\n/;
    }
    return;
}

$SIG{PIPE} = 'IGNORE';
$| = 1;
print "ready\n";
until (IO::Select->new(\*STDIN)->can_read($PAUSE)) {
    my $host = fetch();
    printf "%.3f %s\n", now(), $host if defined $host;
}
