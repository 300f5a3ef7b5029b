# Computes when the stops must begin, and when another node may take over. It has no state, and reads neither a clock nor a file.
#
# The other nodes take over a deadtime after the last heartbeat of this node. If only tandemd has ended, the heartbeats count until
# the end of the grace (src/membership/grace.ts).
package LastResort::Deadlines;
use Common;

# Returns the two times, or nothing if they never come.
sub of ($held, $daemons) {
  my ($gone, $active_at) = ($daemons->gone, $daemons->active_at);
  return if !$gone and !$held->{grace};
  # Addresses with a lease fall silent in time by themselves. All else needs time to stop.
  my $needs_time = !$held->{grace} || $held->services; # rule: only-leased-addresses-need-no-time
  my $grace_end = $held->{grace} ? $active_at + $held->{grace} : 9**9**9;
  # tandem-beat may have seen tandemd for the last time a quarter of the deadtime before tandemd was last active.
  my $heard_at = $grace_end - $held->{deadtime} / 4; # rule: grace-may-begin-earlier
  $heard_at = min($heard_at, $gone->{at} - silence_before_end($held, $daemons)) if $gone; # rule: heartbeats-end-with-beat
  my $taken_at = $heard_at - $held->{keepalive} + $held->{deadtime}; # rule: last-heartbeat-is-a-keepalive-old
  return without_beat($held, $daemons, $taken_at, $needs_time) if $gone;
  return (min($grace_end, $taken_at - ($needs_time ? 2 : 0)), $taken_at); # rule: services-get-time-to-stop
}

sub silence_before_end ($held, $daemons) {
  return $daemons->has_ended('hung') || $daemons->has_ended('paused') ? $held->{beat_limit} : 0; # rule: hanging-beat-was-silent
}

sub without_beat ($held, $daemons, $taken_at, $needs_time) {
  my ($gone_at, $lease_end) = @{ $daemons->gone }{qw(at lease_end)};
  my $is_announced = $lease_end > $taken_at + $held->{keepalive}; # rule: slow-restart-needs-long-lease
  $taken_at = max($taken_at, $lease_end); # rule: no-take-over-during-lease
  my $wait = ($taken_at - $gone_at) * ($needs_time ? 0.4 : 1); # rule: services-get-most-of-the-time
  # No new tandem-beat is there in less than 0.4 s, and after 15 s none is likely to come. After a hang it may be too late to wait.
  my $shortest = $daemons->has_ended('hung') && $wait < 0 ? 0.1 : 0.4; # rule: no-wait-after-long-hang
  my $stop_at = $gone_at + max($shortest, min($wait, 15)); # rule: wait-for-beat-has-bounds
  # While nothing has failed, a restart may be slow. The other nodes then wait much longer than the lease lasts.
  my $restart_end = min($taken_at - 2, $gone_at + $held->{restart_limit}); # rule: slow-restart-has-bounds
  $stop_at = max($stop_at, $restart_end) if $is_announced and $daemons->is_orderly; # rule: only-orderly-restart-may-be-slow
  return ($stop_at, $taken_at);
}

1;
