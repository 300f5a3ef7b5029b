# getent(1) has one exit code for an unknown name and for a silent name server. So has the C library if `myhostname` follows `dns`
# in nsswitch.conf, but then the time tells them apart. The alarm also ends a program whose parent was killed.
use Socket qw(:addrinfo SOCK_STREAM);
alarm 35; # by default, the C library asks up to three name servers twice, and waits 5 s for each
my $began = (POSIX::times())[0];
my ($error, @found) = getaddrinfo(<STDIN> =~ s/\n//r, "", { socktype => SOCK_STREAM });
my $is_late = (POSIX::times())[0] - $began >= $ARGV[0] * POSIX::sysconf(POSIX::_SC_CLK_TCK());
print "unknown\n" if $error && $error != EAI_AGAIN && $error != EAI_SYSTEM && !$is_late;
print +(getnameinfo($_->{addr}, NI_NUMERICHOST, NIx_NOSERV))[1], "\n" for @found;
