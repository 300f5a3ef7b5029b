# Which processes run. A process is a list of its pid and its start time, because the kernel reuses a pid.
package LastResort::Processes;
use Common;

sub new ($class, $system, $folder, $proc) { bless { system => $system, folder => $folder, proc => $proc }, $class }

# When the process started, in hundredths of a second since the boot of the host. Empty if it has ended.
sub start_of ($self, $pid) {
  my ($state, @fields) = split ' ', (split /\) /, $self->{system}->read_file("$self->{proc}/$pid/stat"))[-1] // '';
  return ($state // 'Z') eq 'Z' ? '' : $fields[18] // ''; # rule: zombie-has-ended
}

# The pid `tandemd` stands for a tandemd whose pid systemd does not tell.
sub is_running ($self, $process) {
  return 0 if !$process;
  my ($pid, $start) = @$process;
  return $self->{folder}->may_have_tandemd if $pid eq 'tandemd'; # rule: socket-shows-tandemd
  my $running = $self->start_of($pid);
  return $running && $running eq $start; # rule: reused-pid-is-another-process
}

sub running ($self, @processes) { grep { $self->is_running($_) } @processes }

# The processes of tandemd that carry out this action, `start` or `stop`. They continue after the end of tandemd.
sub under_way ($self, $action) { $self->running($self->{folder}->agents($action)) }

# Waits for the end of the processes. Returns those that still run after the limit.
sub survivors ($self, $limit, @processes) {
  my $system = $self->{system};
  my $end = $system->now + $limit;
  $system->pause(0.05) while $system->now < $end and $self->running(@processes);
  return $self->running(@processes);
}

# Ends the process groups that these processes lead. Returns the processes that did not end.
sub end_groups ($self, @leaders) {
  my @groups = map { -$_->[0] } @leaders;
  $self->{system}->signal('TERM', @groups);
  $self->survivors(1, @leaders);
  $self->{system}->signal('KILL', @groups); # rule: stubborn-start-is-killed
  return $self->survivors(5, @leaders);
}

1;
