# Gives up the groups of this node. The order of the steps is its subject:
#
#   end tandemd  -->  end its starts  -->  stop the groups  -->  wait for its stops  -->  all stopped: tell the other nodes
#   \_______________________________________________________________________________/
#       beside these, the guard removes the service addresses at the deadline
#
# A stop that is not done by the deadline goes on until its own time limit: to kill it would leave the resource running.
package LastResort::Release;
use Common;

my %reasons = (failed => 'cannot be started again', inactive => 'were stopped', late => 'did not come back in time');

# %parts: system, folder, processes, units, network, routes, stops, and beat_socket, which is a path.
sub new ($class, %parts) { bless {%parts}, $class }

# Acts on the outcome and the deadline of Wait.pm. False if a group may still run.
sub act ($self, $outcome, $deadline) {
  return 1 if $outcome eq 'needless';
  $self->report("the daemons of Tandem $reasons{$outcome}: this node now stops its resources, so that another node can start them");
  my $is_done = $self->release($deadline);
  # The cause may have been temporary, so try to start tandemd again.
  $self->{units}->begin_start('tandemd.service') if $outcome eq 'late'; # rule: only-late-tandemd-is-started
  $self->{units}->begin_stop('tandem-lease.service') if $outcome ne 'late' and $is_done; # rule: lease-outlives-failed-stop
  return $is_done;
}

sub report ($self, $line) { $self->{system}->report($line) }

sub release ($self, $deadline) {
  my ($folder, $processes, $routes) = @$self{qw(folder processes routes)};
  my $guard = defined $deadline && $self->start_guard($deadline); # rule: addresses-go-at-the-deadline
  my @survivors = $self->end_tandemd($deadline);
  # A start that finished after the stop would leave its resource running.
  push @survivors, $processes->end_groups($processes->under_way('start')); # rule: starts-end-before-the-stops
  my $held = $folder->held;
  # Before the stops: an address may go during them, and the stop of IPsrcaddr does nothing without its address.
  $routes->restore; # rule: routes-return-before-the-stops
  $routes->forget; # rule: deleted-route-stays-deleted
  $routes->free($held); # rule: routes-outlive-the-stops
  my $left = $self->{stops}->stop_groups($deadline, $held->groups);
  # A stop that tandemd had begun may have made the same stop of this program succeed at once.
  push @survivors, $processes->survivors($held->longest_limit, $processes->under_way('stop')); # rule: stops-of-tandemd-are-awaited
  $self->{system}->cancel_timer($guard) if $guard; # rule: guard-ends-with-the-stops
  $self->report("process $_->[0] has not ended, and may still start or stop a resource") for @survivors;
  $left ||= $held->groups if @survivors; # rule: survivor-fails-all-groups
  $self->report_result($left);
  return 0 if $left; # rule: failed-stop-is-not-told
  return 1 if !$held->groups;
  $self->tell_peers($held);
  $folder->forget_stopped_groups;
  return 1;
}

sub report_result ($self, $left) {
  $self->report(
    $left ? "groups that could NOT be stopped: $left. Another node might start them too: stop them by hand now (see the lines above)"
    : $self->{folder}->untouched_lines ? 'the resources are stopped, except those of groups in maintenance'
    : 'all resources are stopped');
}

# Returns tandemd if it has not ended.
sub end_tandemd ($self, $deadline) {
  my ($system, $units, $processes) = @$self{qw(system units processes)};
  # Stop the systemd units of the daemons first, so that systemd does not restart them meanwhile. If tandemd still runs, it stops
  # the resources itself. A running tandem-beat is not stopped: it has to tell the other nodes when all resources are stopped.
  my @stopped = 'tandemd.service';
  push @stopped, 'tandem-beat.service' if !$processes->is_running($self->{folder}->held->{beat}); # rule: running-beat-is-spared
  $units->begin_stop(@stopped);
  my $patience = $system->now + (defined $deadline ? ($deadline - $system->now) / 2 : 10); # rule: tandemd-gets-half-the-time
  $system->pause(0.1) while $system->now < $patience and !$self->is_tandemd_down;
  return if $self->is_tandemd_down;
  my $pid = $units->property('MainPID', 'tandemd.service');
  my $tandemd = $pid eq '' ? ['tandemd'] : [$pid, $processes->start_of($pid)];
  # Kill the helper that systemd runs for the unit before tandemd itself. That helper might be bin/service-stop, which would stop
  # tandem-beat as soon as tandemd has ended.
  $units->order(2, 'kill', '-s', 'KILL', "--kill-who=$_", @stopped) for qw(control main); # rule: helper-is-killed-first
  return $processes->survivors(2, $tandemd); # rule: surviving-tandemd-counts
}

sub is_tandemd_down ($self) { scalar($self->{units}->state_of('tandemd.service') =~ /^(inactive|failed)$/) }

sub start_guard ($self, $deadline) {
  my $system = $self->{system};
  return $system->start_timer($system->now + 0.5, sub { $deadline - $self->time_for_removal }, sub { $self->remove_addresses });
}

# The guard begins early enough for a slow host: `ip` runs once to list the routes, twice for each, and three times for each address.
sub time_for_removal ($self) {
  my $system = $self->{system};
  my $held = $self->{folder}->held;
  my $asked_at = $system->now;
  my @routes = $self->{routes}->of_service_addresses($held);
  return ($system->now - $asked_at) * (1 + 2 * @routes + 3 * $held->addresses); # rule: slow-host-begins-earlier
}

sub remove_addresses ($self) {
  $self->report('another node may take over from now on: the service addresses are removed, and the other stops go on');
  my $held = $self->{folder}->held;
  $self->{routes}->free($held); # rule: routes-outlive-the-guard
  $self->{network}->remove_address($_) or $self->report("address $_: NOT removed") for $held->addresses;
}

# Makes tandem-beat report in each heartbeat that this node has left. Then the other nodes take over at once. Otherwise they would
# do so only after the grace time, or not at all, because this host is still alive.
sub tell_peers ($self, $held) {
  if (my @untouched = @{ $held->{untouched} }) { # rule: maintained-group-is-not-given-away
    return $self->report("groups in maintenance were not stopped: @untouched. So the other nodes are not told to take over "
        . 'the stopped groups: start tandemd here again (journalctl -u tandemd shows why it ended)');
  }
  return if !$self->{processes}->is_running($held->{beat});
  # tandem-beat closes the connection when it has read the line.
  my $error = $self->{system}->deliver($self->{beat_socket}, '{"type":"left"}', 2) // return;
  return $self->report('the other nodes are told to take over') if $error eq '';
  $self->report("the other nodes could not be told to take over ($self->{beat_socket}: $error). Check on one of them: tandem status");
}

1;
