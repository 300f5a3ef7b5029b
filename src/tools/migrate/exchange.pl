# In Perl, because Node.js can take a second to start, and the other node counts that time towards its deadtime.
use Socket;
socket my $s, AF_UNIX, SOCK_STREAM, 0;
for (my $tries = $ARGV[1]; !connect $s, pack_sockaddr_un $ARGV[0]; select undef, undef, undef, 0.05) { --$tries or exit 1 }
syswrite $s, scalar <STDIN>;
print scalar <$s>
