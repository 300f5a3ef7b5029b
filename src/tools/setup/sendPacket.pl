# Sends one packet to the discard port of an address.
use IO::Socket::IP;
IO::Socket::IP->new(Proto => "udp", PeerHost => $ARGV[0], PeerPort => 9)->send(".");
