# What is known about the two daemons: how they have ended, when tandemd was last active, and since when tandem-beat is gone.
#
#                          its process has ended
#   tandem-beat:  runs  --------------------------->  gone: `at` is when it was last seen, `lease_end` what tandem-lease has said
#                       <---------------------------
#                       `held` names one that runs
#
#                      `restarted`, `paused`               `crashed`, `hung`
#   the ends:  none  ------------------------->  orderly  ------------------->  failed, for good (also directly from none)
#
# While the ends are orderly, each new daemon gets its full time. After a failure, new signs of life do not count: a daemon that
# crashes again and again must not put off the stop for ever.
package LastResort::Daemons;
use Common;

sub new ($class, $system, $folder, $processes) {
  # On a busy host, Perl needs a while to come here. In a container, the start of a process may be told by a clock that is ahead.
  my $now = $system->now;
  my $start = $processes->start_of($system->pid);
  my $began = $start ? min($now, $start / 100) : $now; # rule: time-counts-from-own-start
  my $self = bless {
    system => $system, folder => $folder, processes => $processes,
    ends => {}, beat => undef, gone => undef, beat_seen_at => $began, looked_at => $began,
  }, $class;
  $self->read_ends;
  $self->{active_at} = $self->active_before($began);
  return $self;
}

sub active_at ($self) { $self->{active_at} }
sub gone ($self) { $self->{gone} }
sub has_ended ($self, $how) { $self->{ends}{$how} }

sub is_orderly ($self) {
  return 0 if $self->has_ended('crashed') || $self->has_ended('hung'); # rule: failure-is-not-forgotten
  return $self->has_ended('restarted') || $self->has_ended('paused');
}

# True if a daemon has ended since the last call.
sub read_ends ($self) {
  my @new = $self->{folder}->take_ends;
  $self->{ends}{$_} = 1 for @new;
  return scalar @new;
}

# When tandemd was last active. If it has not noted that, it may have hung for as long as systemd allows.
sub active_before ($self, $began) {
  my $folder = $self->{folder};
  my $held = $folder->held;
  return $began if !$held->groups;
  return $folder->alive_at || $began - $held->{tandemd_limit}; # rule: longest-hang-is-assumed
}

# The grace begins anew with each tandemd.
sub look_at_tandemd ($self) {
  return if !$self->is_orderly; # rule: crashes-put-off-nothing
  $self->{active_at} = max($self->{active_at}, $self->{folder}->alive_at); # rule: restart-renews-the-grace
}

# $beat: the process that the file `held` names. True if it runs.
sub look_at_beat ($self, $beat) {
  my $runs = $self->{processes}->is_running($beat);
  # A further tandem-beat may have come and gone since the last look.
  my $is_new = $beat && $self->{beat} && $beat->[0] != $self->{beat}[0];
  @$self{qw(beat_seen_at gone)} = ($self->{looked_at}, undef) if $is_new && $self->is_orderly; # rule: unseen-beat-counts
  @$self{qw(looked_at beat)} = ($self->{system}->now, $beat);
  $self->{beat_seen_at} = $self->{looked_at} if $runs; # rule: beat-is-gone-since-last-seen
  $self->{gone} = $runs ? undef : $self->{gone} // { at => $self->{beat_seen_at}, lease_end => 0 };
  return $runs;
}

# Asked at each look: tandem-lease may not have had its last renewal yet, or may just be restarting.
# $stop_at: when the stops must begin, if that is known. They do not wait for a tandem-lease that hangs.
sub ask_lease ($self, $stop_at) {
  my $gone = $self->{gone} or return;
  my $limit = defined $stop_at ? max(0.02, min(0.2, $stop_at - $self->{system}->now)) : 0.2; # rule: hanging-lease-delays-nothing
  $gone->{lease_end} = max($gone->{lease_end}, $self->{folder}->lease_end($limit)); # rule: known-lease-stays-known
}

# Whether tandemd has been active since the end of tandem-beat. True also if it notes no such times.
sub may_have_outlived_beat ($self, $held) {
  my $folder = $self->{folder};
  return !$held->{tandemd_limit} || !$folder->alive_at || $folder->alive_at > $self->{gone}{at};
}

1;
