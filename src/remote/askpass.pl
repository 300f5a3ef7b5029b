#!/usr/bin/env perl
use Socket;
socket my $s, AF_UNIX, SOCK_STREAM, 0;
connect $s, pack_sockaddr_un "$0.socket" or exit 1;
syswrite $s, join "\0", getppid, $ENV{SSH_ASKPASS_PROMPT}, $ARGV[0];
shutdown $s, 1;
print scalar <$s> // exit 1;
