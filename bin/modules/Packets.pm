# IP addresses as bytes, and the packets of a ping. It loads no module, because that would double the memory of bin/probe.
package Packets;
use strict;

sub AF_INET () { 2 }   sub AF_INET6 () { 10 }
sub ECHO () { 8 }      sub ECHO_REPLY () { 0 }   sub ECHO6 () { 128 }   sub ECHO6_REPLY () { 129 }

sub packed {
  my ($text) = @_;
  return pack 'C4', split /\./, $text if $text !~ /:/;
  $text =~ s/([\d.]+\.\d+)$/sprintf '%x:%x', unpack 'n2', packed($1)/e;
  my ($head, $tail) = map { pack 'n*', map { hex } split /:/ } split(/::/, $text), '', '';
  return $head . "\0" x (16 - length $head . $tail) . $tail;
}

# A packed address as that of a socket, and back.
sub to_host {
  my ($address, $index) = @_;
  return length $address == 4 ? pack('S x2 a4 x8', AF_INET, $address) : pack 'S x6 a16 L', AF_INET6, $address, $index;
}

sub host_in { unpack length $_[0] > 16 ? 'x8 a16' : 'x4 a4', $_[0] }

sub checksum {
  my $sum = unpack '%32n*', $_[0];
  $sum = ($sum >> 16) + ($sum & 0xffff) while $sum >> 16;
  return 0xffff - $sum;
}

sub echo_request {
  my ($is_six, $id, $number, $data) = @_;
  my $packet = pack('C x3 n2', $is_six ? ECHO6 : ECHO, $id, $number) . $data;
  substr $packet, 2, 2, pack 'n', checksum($packet) if !$is_six; # for IPv6 the kernel does that
  return $packet;
}

sub reply_type { $_[0] ? ECHO6_REPLY : ECHO_REPLY }

# The number, the data and the time to live of what a raw socket has read; nothing if it is no intact reply. IPv6 gives no header.
sub echo_reply {
  my ($is_six, $packet) = @_;
  my $ttl = $is_six ? 0 : unpack 'x8 C', $packet;
  substr $packet, 0, 4 * (ord($packet) & 15), '' if !$is_six;
  return if length $packet < 8 || ord $packet != reply_type($is_six) || !$is_six && checksum($packet);
  return (unpack('x6 n a*', $packet), $ttl);
}

1;
