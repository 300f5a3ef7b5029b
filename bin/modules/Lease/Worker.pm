# The child that changes the addresses in the kernel: it renews their lifetimes, and removes the doomed ones.
#
# A job is a line: the longest lifetime, when the lifetimes of the two classes must end, and each address with its class or `doomed`.
# Its answer: when the first lifetime of each class ends, whether the job is done, and how many addresses were not there.
package Lease::Worker;
use Common;
use Packets;

sub new ($class, $kernel, $terms) { bless { kernel => $kernel, terms => $terms, packed => {}, prefixes => {} }, $class }

sub seconds_until ($now, $limit, $longest) { min($longest, int(($limit - $now) / 1000)) }

sub serve ($self, $parent) {
  my ($kernel, $is_realtime, $locked_for) = ($self->{kernel}, $self->{terms}{realtime}, 0);
  $kernel->take_priority($is_realtime ? 19 : 0);
  $kernel->lock_memory if $is_realtime;
  while (my $line = <$parent>) {
    my ($longest, $leased, $maintained, %classes) = split ' ', $line;
    my @answer = $self->do_job($longest, { leased => $leased, maintained => $maintained }, \%classes);
    syswrite $parent, "@answer\n";
    next if !$is_realtime || keys %classes <= $locked_for;
    $locked_for = keys %classes;
    $kernel->lock_memory;
  }
}

# The same classes, under the names that the kernel uses.
sub in_bytes ($self, $classes) {
  my $packed = $self->{packed};
  %$packed = () if keys %$packed > 2 * keys %$classes;
  return map { ($packed->{$_} //= s/^[^@]*/Packets::packed($&)/er) => $classes->{$_} } keys %$classes;
}

# Tandem's addresses are deprecated. One stays Tandem's if another program changes that; one with another mask may be the host's.
sub is_ours ($self, $address) {
  my ($name, $prefix) = @$address{qw(name prefix)};
  $self->{prefixes}{$name} = $prefix if $address->{is_deprecated};
  return $prefix == ($self->{prefixes}{$name} // -1); # rule: address-of-the-host-is-left-alone
}

# Only what is there is changed: the kernel would add an address again that another program has removed.
sub do_job ($self, $longest, $limits, $classes) {
  my %class_of = $self->in_bytes($classes);
  my ($has_failed, $is_whole, @present) = $self->{kernel}->addresses(\%class_of);
  my %missing = %class_of;
  my %ends = (leased => 0, maintained => 0);
  for my $address (grep { $self->is_ours($_) } @present) {
    my $class = $class_of{ $address->{name} };
    delete $missing{ $address->{name} };
    if ($class eq 'doomed') {
      $has_failed = 1 if !$self->{kernel}->remove_address($address);
    } elsif (my $end = $self->renew($address, $limits->{$class}, $longest)) {
      $ends{$class} = min($ends{$class} || $end, $end);
    }
  }
  delete @{ $self->{prefixes} }{ keys %missing } if $is_whole;
  return (@ends{qw(leased maintained)}, $has_failed || !$is_whole ? 0 : 1, scalar keys %missing); # rule: partial-list-is-not-done
}

# Returns when the new lifetime ends at the earliest; 0: less than a second is left.
sub renew ($self, $address, $limit, $longest) {
  my $kernel = $self->{kernel};
  while (1) {
    my $began = $kernel->now;
    my $seconds = seconds_until($began, $limit, $longest); # rule: lifetime-ends-with-lease
    return 0 if $seconds < 1;
    $kernel->set_lifetime($address, $seconds);
    my $is_too_long = $kernel->now + 1000 * $seconds > $limit + 200; # rule: late-lifetime-is-corrected
    return $began + 1000 * $seconds if !$is_too_long;
  }
}

1;
