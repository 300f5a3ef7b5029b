# Stands in for bin/modules/Lease/Kernel.pm, in virtual time: two tables of nftables, the addresses of an interface, and child processes.
# It prints what a client sees, and each call that changes something.
package FakeKernel;
use Common;
use Socket qw(AF_UNIX SOCK_STREAM);
use Packets;

my %timer_names = (1 => 'guard', 2 => 'leased', 4 => 'maintained');

sub new ($class) {
  return bless { now => 1_000_000, coming => [], timers => {}, addresses => {}, answers => {}, faults => {}, children => [] }, $class;
}

sub now ($self) { $self->{now} }
sub note ($self, $text) { print "$self->{now} $text\n" }

# Each fault is a list of numbers, of which each call takes one.
sub fault ($self, $name) { shift @{ $self->{faults}{$name} } }

# ------------------------------------------------------------------------------------------------------------ the time

sub at ($self, $time, $work) { @{ $self->{coming} } = sort { $a->[0] <=> $b->[0] } @{ $self->{coming} }, [$time, $work] }

sub pause ($self, $ms) {
  my $end = $self->{now} + $ms;
  return $self->{now} = $end if $self->{child}; # its time runs ahead
  while (1) {
    $self->look;
    my @ends = grep { $_ > $self->{now} } values %{ $self->{timers} }, map { $_->{ends} } values %{ $self->{addresses} };
    my ($next) = sort { $a <=> $b } @ends, map { $_->[0] } @{ $self->{coming} };
    last if !defined $next || $next > $end;
    $self->{now} = max($self->{now}, $next);
    shift(@{ $self->{coming} })->[1]->() while @{ $self->{coming} } && $self->{coming}[0][0] <= $self->{now};
  }
  $self->{now} = $end;
}

# ---------------------------------------------------------------------------------------------------------- the client

sub runs ($self, $timer) { ($self->{timers}{$timer} // 0) > $self->{now} }

sub look ($self) {
  my ($addresses, $answers) = @$self{qw(addresses answers)};
  delete @$addresses{ grep { $addresses->{$_}{ends} <= $self->{now} } keys %$addresses };
  for my $name (sort keys %{ { %$addresses, %$answers } }) {
    my $class = $self->{tables} && $self->{tables}{$name};
    my $is_open = !$class || !$self->runs(1) || $self->runs(2) || $class eq 'maintained' && $self->runs(4);
    my $state = !$addresses->{$name} ? 'gone' : $is_open ? 'answers' : 'silent';
    $self->note("$state $name") if $state ne ($answers->{$name} // 'gone');
    $answers->{$name} = $state;
  }
}

# ---------------------------------------------------------------------------------------------------------- the timers

sub set_timer ($self, $ticket, $timer, $length) {
  my $name = $timer_names{$timer} // 'ticket';
  $self->note("call set_timer $name $length");
  $self->pause($_) for $self->fault("freeze-before-$name") // ();
  return if $self->fault('lose-frame');
  my $arrive = sub {
    my ($rule) = grep { $_ <= $length } @{ $self->{lengths} };
    return if !$self->{tables} || !$rule || $name ne 'ticket' && !$self->runs($ticket);
    delete @{ $self->{timers} }{ grep { !$self->runs($_) } keys %{ $self->{timers} } };
    $self->{timers}{$timer} = $self->{now} + $rule;
    $self->look;
  };
  my $delay = $self->fault("delay-$name");
  $delay ? $self->at($self->{now} + $delay, $arrive) : $arrive->();
}

sub read_timers ($self) {
  $self->note('call read_timers');
  my %left = map { $self->runs($_) ? ($_ => $self->{timers}{$_} - $self->{now}) : () } keys %{ $self->{timers} };
  return $self->{tables} && [\%left, \%left];
}

sub generation ($) { 0 }

# ------------------------------------------------------------------------------------------------------- the addresses

sub in_bytes ($name) { $name =~ s/^[^@]*/Packets::packed($&)/er }

sub addresses ($self, $wanted) {
  $self->note('call addresses');
  return (0, 0) if $self->fault('interrupt-list');
  my @names = grep { $wanted->{ in_bytes($_) } } sort keys %{ $self->{addresses} };
  return (0, 1, map { { %{ $self->{addresses}{$_} }, name => in_bytes($_), text => $_ } } @names);
}

# The call of a child may wait for a lock first.
sub change ($self, $text, $work) {
  $self->note("call $text");
  $self->pause($self->fault('wait-for-lock') // 0);
  $self->{child}{busy_until} = $self->{now};
  $self->at($self->{now}, $work);
}

sub remove_address ($self, $address) {
  return 0 if $self->fault('refuse-removal');
  $self->change("remove_address $address->{text}", sub { delete $self->{addresses}{ $address->{text} } });
  return 1;
}

# As the real kernel does, this adds an address that is not there.
sub set_lifetime ($self, $address, $seconds) {
  my $set = sub { $self->{addresses}{ $address->{text} } = { %$address, ends => $self->{now} + 1000 * $seconds } };
  $self->change("set_lifetime $address->{text} $seconds", $set);
}

# ------------------------------------------------------------------------------------------------------------ the rest

sub lock_memory ($self) { $self->note('call lock_memory') }
sub take_priority ($self, $priority) { $self->note("call take_priority $priority") if !$self->{child} }
sub lock_files_of ($, $) { 100 }
sub echo_socket ($, $is_six) { "socket $is_six" }

sub send_packet ($self, $, $packet, $) {
  $self->note('call send_packet');
  $self->{last_ping} = $packet;
}

sub child ($self, $work, $on_line, $on_end = undef) {
  push @{ $self->{children} }, my $child = bless { kernel => $self, work => $work, on_line => $on_line, on_end => $on_end }, 'FakeChild';
  return $child;
}

# The work runs anew for each line, at once, and on a clock of its own. Its answer arrives when that clock says.
package FakeChild;
use Common;

sub tell ($self, $line) {
  my $kernel = $self->{kernel};
  return $self->{is_stopped} = 1 if $kernel->fault('stop-child');
  socketpair my $ours, my $theirs, Socket::AF_UNIX, Socket::SOCK_STREAM, 0 or die "socketpair: $!\n";
  syswrite $ours, $line;
  shutdown $ours, 1;
  local @$kernel{qw(child now)} = ($self, $kernel->now);
  $self->{work}->($theirs);
  close $theirs;
  my $answer = <$ours> // return;
  $self->later($kernel->now + 1, sub { $self->{on_line}->($self, split ' ', $answer) if !$self->{is_killed} });
}

# The player calls what is in `mail` when the process is awake.
sub later ($self, $time, $work) {
  my $kernel = $self->{kernel};
  $kernel->at($time, sub { push @{ $kernel->{mail} }, $work if !$self->{is_orphan} });
}

sub is_stopped ($self) { $self->{is_stopped} }
sub hang_up ($) { }

sub kill ($self) {
  return if $self->{is_killed}++;
  $self->{kernel}->note('call kill');
  $self->later(max($self->{kernel}->now, $self->{busy_until} // 0) + 1, $self->{on_end});
}

1;
