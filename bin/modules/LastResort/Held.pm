# One reading of the file `held`, in which tandemd lists the groups that run here (src/daemon/host/held.ts).
#
#   keepalive, deadtime, grace   the times of the cluster. The grace is 0 if the heartbeats count without tandemd
#   tandemd_limit, beat_limit    for how long systemd lets each daemon hang
#   restart_limit                for how long an orderly restart may take
#   beat                         the pid and the start time of tandem-beat
#   untouched                    the names of the groups in maintenance
#   groups                       each has a name and stops. A stop is a list of words, of which the first is its kind
package LastResort::Held;
use Common;

# If there is nothing to stop, the result has only empty `groups`.
sub parse ($class, $text) {
  my %held = (groups => [], untouched => []);
  for my $line (split /\n/, $text) {
    my ($key, @words) = map { s/%([0-9A-F]{2})/chr hex $1/ger } split ' ', $line;
    if ($key eq 'timing') { @held{qw(keepalive deadtime grace tandemd_limit beat_limit restart_limit)} = map { $_ / 1000 } @words }
    elsif ($key eq 'beat') { $held{beat} = \@words }
    elsif ($key eq 'untouched') { push @{ $held{untouched} }, $words[-1] }
    elsif ($key eq 'group') { push @{ $held{groups} }, group(@words) }
    else { push @{ $held{groups}[-1]{stops} }, [$key, @words] }
  }
  return bless @{ $held{groups} } ? \%held : { groups => [] }, $class;
}

# If there are secrets, further words say what to print for the group, and for each of its stops.
sub group (@words) {
  return { name => $words[1] // $words[0], calls => [@words[ 2 .. $#words ]], stops => [] }; # rule: name-has-no-secret
}

sub groups ($self) { @{ $self->{groups} } }
sub stops ($self) { map { @{ $_->{stops} } } $self->groups }
sub addresses ($self) { map { $_->[0] eq 'address' ? $_->[1] : () } $self->stops }

# The stops of all but addresses. Their second word is their time limit.
sub services ($self) { grep { $_->[0] ne 'address' } $self->stops }

sub longest_limit ($self) { (sort { $b <=> $a } 0, map { $_->[1] / 1000 } $self->services)[0] }

1;
