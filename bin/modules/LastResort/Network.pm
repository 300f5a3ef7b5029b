# The calls of `ip`: reads addresses and routes, removes an address, and sets a route.
package LastResort::Network;
use Common;

sub new ($class, $system) { bless { system => $system }, $class }

sub list ($self, @words) { ($self->{system}->output_of('ip', '-o', '-4', @words))[0] }

# The IPv4 routes of all tables. None if `ip` has failed.
sub routes ($self) { split /\n/, $self->list(qw(route show table all)) }

sub set_route ($self, $verb, @words) { $self->{system}->run_within(10, 'ip', '-4', 'route', $verb, @words) }

sub addresses_in ($self, $device, $subnet) { $self->list('addr', 'show', 'dev', $device, 'to', $subnet) =~ / inet ([\d.]+)/g }

# True if the address is gone. A link-local address is named ADDRESS%INTERFACE, and counts only on that interface.
sub remove_address ($self, $name) {
  my $system = $self->{system};
  my ($address, $scope) = split /%/, $name, 2;
  for (1 .. 3) { # rule: removal-is-repeated
    my $places = $self->places_of($address, $scope) or next;
    return 1 if !@$places;
    for my $place (@$places) {
      my ($device, $prefix) = @$place;
      # Without promote_secondaries, the kernel may also remove other addresses of the same subnet, even the host's own one.
      $system->write_file("/proc/sys/net/ipv4/conf/$device/promote_secondaries", '1') if $address !~ /:/; # rule: other-addresses-stay
      $system->run_within(10, 'ip', 'addr', 'del', "$address/$prefix", 'dev', $device);
    }
  }
  my $places = $self->places_of($address, $scope);
  return $places && !@$places; # rule: removal-is-checked
}

# The interfaces that have this address, each with the length of the prefix. undef: `ip` has failed, so any interface may have it.
sub places_of ($self, $address, $scope) {
  my @device = defined $scope ? ('dev', $scope) : (); # rule: link-local-address-has-one-interface
  my $links = @device ? $self->list('link', 'show') : '';
  return [] if $links and $links !~ /(?:^\d+:|altname) \Q$scope\E[:\@\s\\]/m; # rule: address-goes-with-its-interface
  my ($text, $is_whole) = $self->{system}->output_of('ip', '-o', 'addr', 'show', @device, 'to', $address);
  return undef if !$is_whole; # rule: failed-list-is-not-empty
  my $longest = $address =~ /:/ ? 128 : 32;
  return [map { /^\d+: (\S+?)(?:@\S+)?\s+inet6? [^\/\s]+(?:\/(\d+))?/ ? [$1, $2 // $longest] : () } split /\n/, $text];
}

1;
