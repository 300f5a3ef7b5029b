# The questions and orders to systemd. Each has a time limit, because systemd may hang too.
package LastResort::Units;
use Common;

sub new ($class, $system) { bless { system => $system }, $class }

# Empty if systemd does not answer.
sub property ($self, $name, $unit) { $self->{system}->first_line(5, 'systemctl', 'show', '-p', $name, '--value', $unit) }

sub state_of ($self, $unit) { $self->property('ActiveState', $unit) || 'unknown' }

sub order ($self, $limit, @words) { $self->{system}->run_within($limit, 'systemctl', @words) }

# These two do not wait for the result.
sub begin_start ($self, @units) { $self->order(5, '--no-block', 'start', @units) }
sub begin_stop ($self, @units) { $self->order(5, '--no-block', 'stop', @units) }

# Stops a resource: a unit with its triggers and parts. Kills the processes that they leave behind (src/agents/systemd/stop.ts).
sub stop ($self, $limit, @units) {
  my $system = $self->{system};
  my @accepting = grep { /\.socket$/ and $self->property('Accept', $_) eq 'yes' } @units;
  my @connections = map { s/(\@.*)?\.socket$/\@*.service/r } @accepting;
  $self->order($limit, 'stop', @units) or return 0;
  !@connections or $self->order($limit, 'stop', @connections) or return 0; # rule: connections-are-stopped
  for my $signal (qw(TERM KILL)) {
    my @left = $self->with_processes(@units) or return 1;
    $self->order(5, 'kill', "--signal=$signal", @left); # rule: processes-of-a-unit-are-killed
    my $end = $system->now + 5;
    $system->pause(0.1) while $system->now < $end and $self->with_processes(@units);
  }
  return !$self->with_processes(@units); # rule: unit-with-processes-is-not-stopped
}

sub with_processes ($self, @units) { grep { $self->property('TasksCurrent', $_) =~ /^[1-9]\d{0,8}$/ } @units }

1;
