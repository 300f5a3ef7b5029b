# Asks the ping nodes, but only while a peer is away. Then the lease needs their answers, also if tandemd cannot ask.
package Lease::Pings;
use Common;
use Packets;
use Socket qw(AI_NUMERICHOST SOCK_RAW getaddrinfo);

my $unused_after = 10_000;

sub new ($class, $kernel, $terms) {
  return bless {
    kernel => $kernel, terms => $terms,
    texts => [], nodes => [], # the latter as addresses of sockets
    sockets => {}, # by whether they are for IPv6
    nonce => pack('N2', rand 2**32, rand 2**32),
    unanswered => {}, sent_at => 0, trip => 0,
  }, $class;
}

sub is_six ($node) { length $node > 16 ? 1 : 0 }

sub use_nodes ($self, @texts) {
  $self->{texts} = \@texts;
  $self->{nodes} = [map { $_->{addr} } map { (getaddrinfo $_, '', { flags => AI_NUMERICHOST, socktype => SOCK_RAW })[1] // () } @texts];
}

sub texts ($self) { @{ $self->{texts} } }
sub sockets ($self) { values %{ $self->{sockets} } }

sub ask ($self, $now) {
  return if $now - $self->{sent_at} < max(5, min($self->{trip} / 2, 150)); # haste does not help a slow ping node
  my ($number, $unanswered) = ($now & 0xffff, $self->{unanswered});
  delete @$unanswered{ grep { $unanswered->{$_} < $now - $self->{terms}{most} } keys %$unanswered };
  $self->{sent_at} = $unanswered->{$number} = $now;
  for my $node (@{ $self->{nodes} }) {
    my $is_six = is_six($node);
    my $socket = $self->{sockets}{$is_six} // $self->{kernel}->echo_socket($is_six) // next;
    $self->{sockets}{$is_six} = $socket;
    $self->{kernel}->send_packet($socket, Packets::echo_request($is_six, $$ & 0xffff, $number, $self->{nonce}), $node);
  }
}

# Returns when the ping was sent that this packet answers; nothing: it answers none.
sub answered ($self, $now, $from, $packet) {
  my ($number, $nonce) = Packets::echo_reply(is_six($from), $packet) or return;
  return if $nonce ne $self->{nonce}; # rule: reply-repeats-the-nonce
  return if !grep { Packets::host_in($_) eq Packets::host_in($from) } @{ $self->{nodes} }; # rule: reply-is-from-ping-node
  my $sent = delete $self->{unanswered}{$number} // return;
  $self->{trip} = $now - $sent;
  return $sent; # rule: ping-counts-from-its-sending
}

sub work ($self, $now) { $self->{sockets} = {} if $self->sockets && $now - $self->{sent_at} > $unused_after }

sub due_times ($self, $now) { $self->sockets ? $now + $unused_after : () }

1;
