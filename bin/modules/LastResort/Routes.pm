# Keeps the host reachable. With an IPv4 address, the kernel deletes all routes that have it as their source. After IPsrcaddr, those
# are the default route and the route of the subnet.
package LastResort::Routes;
use Common;

# Notes the routes at once, because a lease may end while this program waits.
sub new ($class, $system, $folder, $network) {
  my $self = bless { system => $system, folder => $folder, network => $network }, $class;
  $self->{noted} = [$self->of_service_addresses($folder->held)];
  return $self;
}

# The routes with a service address as their source. Routes to a gateway come last, because they need the others.
sub of_service_addresses ($self, $held) {
  my %is_service = map { $_ => 1 } $held->addresses or return;
  my @found = grep { !/^(local|broadcast) / and / src (\S+)/ and $is_service{$1} } $self->{network}->routes;
  return (grep({ !/ via / } @found), grep { / via / } @found); # rule: gateway-comes-last
}

# What tells a route from all others.
sub key_of ($route) { join ' ', $route =~ /^(\S+)/, $route =~ / (table \S+|metric \d+)/g }

# Gives the present routes another source.
sub free ($self, $held) { $self->repair('replace', $_) for $self->of_service_addresses($held) }

# Adds the noted routes that the kernel has deleted when a lease ended. Each is added only once.
sub restore ($self) {
  my @noted = @{ $self->{noted} } or return;
  my %is_there = map { key_of($_) => 1 } $self->{network}->routes or return;
  $self->repair('add', $_) for grep { !$is_there{ key_of($_) } } @noted;
  $self->{noted} = [grep { $is_there{ key_of($_) } } @noted];
}

sub forget ($self) { $self->{noted} = [] }

# Sets the route without its service address. The route of a subnet gets the address that the host has there.
sub repair ($self, $verb, $route) {
  my $network = $self->{network};
  $route =~ s/ src \S+//;
  my @words = grep { !/^(linkdown|dead|offload|rt_offload|trap|rt_trap|\\)$/ } split ' ', $route;
  if (my ($subnet, $device) = $route =~ /^([\d.\/]+) dev (\S+)/) {
    my %is_service = map { $_ => 1 } $self->{folder}->held->addresses;
    my ($own) = grep { !$is_service{$_} } $network->addresses_in($device, $subnet); # rule: new-source-is-no-service-address
    # The subnet may exist here only because of the service address.
    return if !$own and $route =~ / proto kernel/; # rule: subnet-goes-with-its-only-address
    push @words, 'src', $own if $own;
  }
  $self->{system}->report($network->set_route($verb, @words)
    ? "route repaired: @words"
    : "route NOT repaired, so this host may be unreachable; type: ip route $verb @words");
}

1;
