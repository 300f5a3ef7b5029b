# The end on the other machine. It listens on the heartbeat port, and sends to ours until it has heard us, or for 6 s. Both ends
# send from another port, because a firewall would otherwise let in the packets of the other end as replies.
# Its exit codes are named in probes.ts.
use IO::Socket::IP; my ($own, $other, $port, $token) = @ARGV;
my $in = IO::Socket::IP->new(Proto => "udp", LocalHost => $own, LocalPort => $port) or do { warn "$!\n"; exit 4 };
my $out = IO::Socket::IP->new(Proto => "udp", LocalHost => $own, PeerHost => $other, PeerPort => $port) or die "$!\n";
my $heard = 0;
for my $round (1 .. 30) {
  $out->send($token);
  select undef, undef, undef, 0.2;
  while (defined $in->recv(my $got, 99, Socket::MSG_DONTWAIT())) { $heard = 1 if $got eq $token }
  last if $heard && $round >= 5;
}
exit($heard ? 0 : 3)
