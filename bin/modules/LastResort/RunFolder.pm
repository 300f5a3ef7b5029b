# The files and sockets that tandemd, tandem-lease and bin/ended have in the run folder. Only root can write there.
package LastResort::RunFolder;
use Common;
use LastResort::Held;

sub new ($class, $system, $path) { bless { system => $system, path => $path }, $class }

sub text_of ($self, $name) { $self->{system}->read_file("$self->{path}/$name") }

# Read anew at each call: a tandemd that has come back changes the file.
sub held ($self) { LastResort::Held->parse($self->text_of('held')) }

sub untouched_lines ($self) { grep { /^untouched / } split /^/, $self->text_of('held') }

# The groups in maintenance stay in the file, because they still run.
sub forget_stopped_groups ($self) {
  my @lines = $self->untouched_lines;
  return $self->{system}->write_file("$self->{path}/held", join '', @lines) if @lines; # rule: maintained-groups-stay-held
  $self->{system}->remove_file("$self->{path}/held");
}

# bin/ended creates one of these files at each end of a daemon. Removes them, and returns their names.
sub take_ends ($self) { grep { $self->{system}->remove_file("$self->{path}/$_") } qw(restarted paused crashed hung) }

# When tandemd has last noted that it is active; 0 if it has not.
sub alive_at ($self) { $self->text_of('alive') =~ /^ *(\d+\.\d+)$/ ? $1 : 0 }

# The processes that tandemd has started for this action, `start` or `stop` (src/system/runner.ts). They may have ended.
sub agents ($self, $action) {
  my $system = $self->{system};
  my @agents = map { [split ' ', $system->read_file($_)] } $system->find_files("$self->{path}/agents/*.running");
  return grep { ($_->[2] // '') eq $action } @agents; # rule: only-starts-are-killed
}

# The socket is open also while tandemd hangs.
sub may_have_tandemd ($self) { $self->{system}->may_listen("$self->{path}/control.sock") }

# The time until which the lease of the addresses runs, and no other node takes over. 0 if tandem-lease does not answer.
sub lease_end ($self, $limit) {
  my $asked_at = $self->{system}->now;
  my $answer = $self->{system}->ask("$self->{path}/lease.sock", 'left', $limit);
  return $answer =~ /^([1-9]\d*)\n/ ? $asked_at + $1 / 1000 : 0; # rule: half-an-answer-is-no-lease
}

1;
