# The exact lease: decides when the timers of the nftables tables are set, and to what. While the timer `guard` runs, the tables drop
# the packets of an address whose own timer has run out.
package Lease::Gate;
use Common;
use Lease::Addresses qw(end_of);
use Lease::Timers;

sub new ($class, $kernel, $terms, $addresses) {
  return bless {
    kernel => $kernel, terms => $terms, addresses => $addresses, timers => Lease::Timers->new($kernel),
    trouble => 'missing', # why the latest renewal has failed; empty: it has not
    due => 0,
    set_for => 0,         # the end of the lease at the latest renewal
    timer_ends => { leased => 0, maintained => 0 },
    is_guarded => 0, must_unguard => 0,
  }, $class;
}

sub trouble ($self) { $self->{trouble} }
sub is_guarded ($self) { $self->{is_guarded} }
sub timer_ends ($self) { $self->{timer_ends} }

# Returns the ends of the leases of an earlier process, as the kernel shows them. A timer of days comes from a saved ruleset.
sub inherit ($self, $now) {
  my $reading = eval { $self->{kernel}->read_timers } or return { leased => 0, maintained => 0 };
  my %left = map { $_ => Lease::Timers::least($reading, $_) } qw(guard leased maintained);
  $_ = 0 for grep { $_ >= 86_400_000 } values %left; # rule: saved-timer-is-no-lease
  @$self{qw(trouble is_guarded due)} = ('', $left{guard}, $now + 1000);
  return { map { $_ => $left{$_} && $now + $left{$_} } qw(leased maintained) };
}

sub renew_soon ($self) { $self->{due} = 0 }

# A renewal is worth its cost if it adds a fifth to what is left.
sub is_worth_renewing ($self, $now) { 5 * ($self->{addresses}->lease_end('leased') - $self->{set_for}) > $self->{set_for} - $now }

# Without addresses the guard is ended, so that one that needs no lease any more does not wait for `nft`.
sub after_keep ($self) { @$self{qw(due must_unguard)} = (0, $self->{is_guarded}) }

sub forget_timers ($self, @leases) { $self->{timer_ends}{$_} = 0 for @leases }

# When the next renewal is due; nothing: none is needed. Tables that tandemd has not yet removed must not silence anything, so they
# are renewed without the term `gate` too.
sub due_times ($self) {
  my $has_addresses = $self->{addresses}->has_kept || $self->{addresses}->has_doomed;
  my $has_work = $has_addresses ? $self->{terms}{gate} || $self->{trouble} ne 'missing' : $self->{must_unguard}; # rule: left-tables-are-renewed
  return $has_work ? $self->{due} : ();
}

# The timers are those of all addresses, so they must not open one that is doomed.
sub wanted_timers ($self) {
  my $addresses = $self->{addresses};
  return (guard => Lease::Timers::LONGEST) if $addresses->has_doomed; # rule: no-timer-beside-doomed-address
  return (%{ $addresses->leases }, guard => Lease::Timers::LONGEST) if $addresses->has_kept;
  return (guard => Lease::Timers::SHORTEST); # rule: guard-ends-without-addresses
}

sub renew ($self, $now) {
  my $addresses = $self->{addresses};
  @$self{qw(set_for must_unguard)} = ($addresses->lease_end('leased'), 0);
  my ($at, $before, $after) = eval { $self->{timers}->renew($self->wanted_timers) };
  $self->{trouble} = $after ? '' : $@ =~ s/\n//r;
  if ($after) {
    $self->{is_guarded} = $addresses->has_kept || $addresses->has_doomed;
    $self->note_lapses($at, $before, $after);
    $self->{due} = $now + 1000;
    $self->note_timer($_, $at, Lease::Timers::least($after, $_)) for $addresses->has_kept ? qw(leased maintained) : ();
  } elsif ($self->{trouble} eq 'missing') {
    @$self{qw(is_guarded due)} = (0, $now + 1000);
  } else {
    $self->{due} = $addresses->has_kept ? $self->{kernel}->now + 100 : $now + 1000; # rule: failed-renewal-is-repeated-soon
  }
}

# A timer ends a little before its lease. That is a lapse only if the gate opens again.
sub note_lapses ($self, $at, $before, $after) {
  for my $class ($self->{addresses}->classes) {
    next if !Lease::Timers::is_shut($before, $class) || Lease::Timers::is_shut($after, $class);
    my $ended = end_of($self->{timer_ends}, $class) or next;
    $self->{addresses}->note_silence(min($ended, $at)); # rule: lapse-is-reported
    $self->{addresses}->note_reopening($class, $at);
  }
}

sub note_timer ($self, $lease, $at, $left) {
  my ($addresses, $ends) = @$self{qw(addresses timer_ends)};
  my $is_used = grep { $_ eq $lease } $addresses->classes;
  $ends->{$lease} = $left ? $at + $left : $is_used ? min($ends->{$lease}, $at) : 0;
  # The rules have few long lengths, so a timer can be much shorter than its lease.
  my $is_short = $left && $addresses->leases->{$lease} - $ends->{$lease} > $self->{timers}->ticket_length + 100;
  $self->{due} = min($self->{due}, $at + $left / 2) if $is_short; # rule: short-timer-is-renewed-early
}

1;
