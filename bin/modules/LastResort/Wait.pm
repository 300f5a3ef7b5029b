# Decides whether to wait on, to end, or to stop the groups. `look` returns the outcome, and nothing while the wait goes on.
#
#             +--  `held` lists no group, both daemons run, or tandemd stops its groups itself  -->  needless
#             |
#   waiting --+--  tandemd.service stays `failed`: systemd has given up  ------------------------->  failed
#             |
#             +--  it stays `inactive`: it was stopped during its start, or could not stop a group ->  inactive
#             |
#             +--  the time from Deadlines.pm has come  ------------------------------------------>  late
package LastResort::Wait;
use Common;
use LastResort::Deadlines;

# %parts: system, folder, processes, units, daemons, routes.
sub new ($class, %parts) {
  my $self = bless { %parts, stop_at => undef, taken_at => undef }, $class;
  $self->forget_answer;
  return $self;
}

# When the addresses must be gone, because another node may take over. undef: the others wait as long as heartbeats are sent.
sub deadline ($self) { defined $self->{taken_at} ? $self->{taken_at} - 0.5 : undef } # rule: deadline-has-a-margin

sub look ($self) {
  my ($system, $folder, $daemons) = @$self{qw(system folder daemons)};
  return 'needless' if !$folder->held->groups;
  $daemons->look_at_tandemd;
  # Ask systemd only about once a second: on a small machine each question delays the daemons that are just starting.
  $self->ask_systemd if $system->now - $self->{asked_at} >= 0.9; # rule: systemd-is-asked-seldom
  # Read the file `held` again: systemctl can take long to answer, and the daemons might have come back meanwhile.
  my $held = $folder->held;
  return 'needless' if !$held->groups; # rule: held-is-read-after-the-question
  my $beats = $daemons->look_at_beat($held->{beat});
  $daemons->ask_lease($self->{stop_at});
  # After another end, what systemd has said is out of date. And that end has started no other last resort, because this one runs.
  $self->forget_answer if $daemons->read_ends; # rule: new-end-outdates-the-answer
  @$self{qw(stop_at taken_at)} = LastResort::Deadlines::of($held, $daemons);
  return $self->{state} if $self->{is_final};
  return 'needless' if $beats and $self->{state} eq 'active'; # rule: both-daemons-must-be-back
  # Without a grace, the heartbeats alone keep the other nodes from taking over.
  return 'needless' if $beats and !$held->{grace} and $self->{state} !~ /^(inactive|)$/; # rule: beat-is-enough-without-grace
  return if !defined $self->{stop_at} or $system->now < $self->{stop_at};
  return $self->last_look($held, $beats);
}

sub forget_answer ($self) { @$self{qw(asked_at state is_final)} = (-9, '', 0) }

sub ask_systemd ($self) {
  my $units = $self->{units};
  my $state = $self->{state} = $units->state_of('tandemd.service');
  $self->{is_final} = $state =~ /^(failed|inactive)$/ && $self->stays($state);
  # The result exec-condition means that bin/may-start refused the start or could not be executed. That script never refuses
  # while this node runs resources, so its execution failed. systemd does not retry in this case, so retry here.
  if ($self->{is_final} and $state eq 'inactive' and $units->property('Result', 'tandemd.service') eq 'exec-condition') {
    $units->begin_start('tandemd.service'); # rule: failed-condition-is-retried
    $self->{is_final} = 0;
  }
  $self->{routes}->restore; # rule: routes-return-during-the-wait
  $self->{asked_at} = $self->{system}->now;
}

# Whether tandemd.service stays in this state, `failed` or `inactive`. Between two starts it is also in such a state, but only for
# a moment, or while systemd has a waiting job for the next start.
sub stays ($self, $state) {
  $self->{system}->pause(1);
  return 0 if $self->{units}->state_of('tandemd.service') ne $state; # rule: moment-between-starts-is-no-end
  return !$self->{units}->property('Job', 'tandemd.service'); # rule: waiting-job-is-no-end
}

sub last_look ($self, $held, $beats) {
  my ($units, $daemons) = @$self{qw(units daemons)};
  my $state = $units->state_of('tandemd.service');
  # The daemons may have come back during that question, or may have come back and ended again.
  if ($daemons->is_orderly and $daemons->read_ends) { # rule: last-look-sees-a-restart
    $self->forget_answer;
    return $self->look;
  }
  return 'needless' if $state eq 'active' and ($beats or $self->has_new_beat($held)); # rule: last-look-sees-the-return
  # Nothing to do if tandem-beat is back and tandemd is stopping its resources itself. If tandemd hangs, systemd kills it.
  return 'needless' if $beats and $units->property('SubState', 'tandemd.service') eq 'stop'; # rule: orderly-stop-is-left-alone
  return 'late';
}

sub has_new_beat ($self, $held) {
  return 1 if $self->{processes}->is_running($self->{folder}->held->{beat}); # rule: last-look-reads-held
  # If the run folder is full, `held` still has the pid of an earlier tandem-beat. A new one sends nothing while tandemd hangs.
  return 0 if $self->{units}->state_of('tandem-beat.service') ne 'active';
  return $self->{daemons}->may_have_outlived_beat($held); # rule: new-beat-needs-living-tandemd
}

1;
