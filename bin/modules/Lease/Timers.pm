# Sets the timers of the nftables tables (src/agents/address/gateRules.ts), so that they never end later than wanted.
#
# A timer counts from the arrival of its frame, which a frozen sender could delay for any time. So a renewal first takes a *ticket*,
# a short timer. Its other frames count only while the ticket runs, and their lengths count from its end.
package Lease::Timers;
use Common;

my %numbers = (guard => 1, leased => 2, maintained => 4); # tickets have higher ones
my ($first_ticket, $longest_ticket) = (8, 400);

# A rule takes its longest length that is not longer than the one in the frame.
use constant { SHORTEST => 25, LONGEST => 0x7fffffff };

sub new ($class, $kernel, $ticket_length = SHORTEST) {
  return bless { kernel => $kernel, ticket => $first_ticket + int rand 60000, ticket_length => $ticket_length }, $class;
}

sub ticket_length ($self) { $self->{ticket_length} }

# A *reading* has, for each of the two tables, the time that each running timer has left. These functions take a timer's name or number.
sub least ($reading, $timer) { min(map { $_->{ $numbers{$timer} // $timer } // 0 } @$reading) }
sub most ($reading, $timer) { max(map { $_->{ $numbers{$timer} // $timer } // 0 } @$reading) }

# Whether a table drops the packets of that class of addresses.
sub is_shut ($reading, $class) {
  return grep { !$_->{ $numbers{leased} } && $_->{ $numbers{guard} } && !($class eq 'maintained' && $_->{ $numbers{$class} }) } @$reading;
}

# Reads the timers until all of these run: a busy kernel handles a frame after the call that has sent it. undef: they never did.
sub reading_with ($self, @timers) {
  for my $wait (0, 2, 10) {
    $self->{kernel}->pause($wait) if $wait;
    my $reading = $self->{kernel}->read_timers // die "missing\n";
    return $reading if !grep { !least($reading, $_) } @timers;
  }
  return undef;
}

# Sends the frames of a renewal, and returns their timers.
sub send_frames ($self, $ends, $ticket_end) {
  my %lengths = map { $numbers{$_} => $_ eq 'guard' ? $ends->{$_} : $ends->{$_} - $ticket_end } keys %$ends; # rule: length-counts-from-end-of-ticket
  # The guard comes last: in new tables it would drop the packets until the lease is set.
  my @timers = grep { $lengths{$_} >= SHORTEST } sort { $b <=> $a } keys %lengths; # rule: guard-comes-last
  $self->{kernel}->set_timer($self->{ticket}, $_, $lengths{$_}) for @timers;
  return @timers;
}

# Lets the leases end at these times, and gives the guard that length. Returns when the frames were sent, and the readings before
# and after that. Dies with the reason if that fails.
sub renew ($self, %ends) {
  my $kernel = $self->{kernel};
  for my $is_last (0, 0, 1) {
    my $ticket = $self->{ticket} = $self->{ticket} == 0xffff ? $first_ticket : $self->{ticket} + 1; # rule: each-attempt-has-its-ticket
    my ($began, $length) = ($kernel->now, $self->{ticket_length});
    $kernel->set_timer($ticket, $ticket, $length);
    my $before = $self->reading_with($ticket);
    my $is_late = $before || $kernel->now - $began > $length;
    if ($before) {
      my @timers = $self->send_frames(\%ends, $kernel->now + most($before, $ticket));
      my $sent = $kernel->now;
      my $after = $self->reading_with($ticket, @timers); # rule: ticket-outlasts-the-frames
      $self->{ticket_length} = max(SHORTEST, $length / 2) if $after && $sent - $began < $length / 4;
      return ($sent, $before, $after) if $after;
    }
    die $is_late ? "its renewals reach the kernel too late\n" : "its frames on lo do not reach its rules\n" if $is_last;
    $self->{ticket_length} = min(2 * $length, $longest_ticket) if $is_late; # rule: slow-kernel-gets-longer-ticket
  }
}

1;
