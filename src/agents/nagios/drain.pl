# For all three steps: `drain`, `resume-running` and `resume-stopped`. Its last line of output is the result.
use strict; use Fcntl; use Socket; use IO::Handle; $| = 1;
my ($step, $within, $state, $pipe, @sockets) = @ARGV;
my ($drain_file, $manager) = ("$state.drain", getppid);
my %command = (service => 'EXECUTING_SVC_CHECKS', host => 'EXECUTING_HOST_CHECKS');
my $checks_bit = 2; # in modified_*_attributes: the saved switch overrides the main configuration file
$SIG{ALRM} = sub { die "the daemon does not react within $within s\n" };
$SIG{PIPE} = 'IGNORE';
sub pause { select undef, undef, undef, $_[0] }
sub beginning { open my $file, '<', $_[0] or return ''; sysread $file, my $text, 4096; $text }
sub setting { $_[0] =~ /^$_[1]=(\d+)$/m ? $1 : undef }
sub switch { setting($_[0], "active_$_[1]_checks_enabled") }
sub sync_folder { open my $folder, '<', $state =~ s{[^/]*$}{}r or die "$state: $!\n"; $folder->sync }
sub paused { beginning($drain_file) =~ /^(service|host) checks were on, modified=(\d+)$/mg }

# Sends commands and a save. Returns the beginning of the first new state file for which the condition holds.
sub obey {
  my ($condition, @commands) = @_;
  alarm $within;
  open my $old, '<', $state; # while it is open, no new file can get its inode number
  sysopen my $out, $pipe, O_WRONLY | O_NONBLOCK or die "$pipe: $!\n";
  -p $out or die "$pipe is not a pipe\n";
  pause(0.01) until syswrite $out, join '', map { '[' . time . "] $_\n" } @commands, 'SAVE_STATE_INFORMATION';
  for (;; pause(0.005)) {
    next if (stat $state)[1] == (stat $old)[1];
    my $saved = beginning($state);
    if (defined switch($saved, 'host') and $condition->($saved)) { alarm 0; return $saved }
  }
}

sub set_checks {
  my ($on, @kinds) = @_;
  obey(sub { !grep { switch($_[0], $_) != $on } @kinds }, map { ($on ? 'START_' : 'STOP_') . $command{$_} } @kinds);
}

# If an external worker such as tandem-gearman dies, Nagios adds its open jobs to the counts of its own workers for ever. A worker
# that sleeps and has no child runs no job, whatever its count says: a new job would have woken it.
sub is_idle {
  my ($pid) = @_;
  beginning("/proc/$pid/stat") =~ /^$pid \((?:nagios|naemon)[^)]*\) S / or return 0;
  open my $children, '<', "/proc/$pid/task/$pid/children" or return 0;
  eof $children;
}

# The number of checks and notifications that run, or undef if no daemon listens.
sub jobs {
  my ($path) = grep { -S $_ } @sockets or return undef;
  alarm $within;
  socket my $query, AF_UNIX, SOCK_STREAM, 0 or die "socket: $!\n";
  if (!connect $query, pack_sockaddr_un($path)) { alarm 0; return undef }
  syswrite $query, "#wproc wpstats\0"; # with '#', the daemon closes the connection after its answer
  my $answer = do { local $/; <$query> };
  alarm 0;
  my $sum = 0;
  while ($answer =~ /pid=(\d+);jobs_running=(\d+)/g) { my ($pid, $count) = ($1, $2); $sum += $count if $count and !is_idle($pid) }
  $sum;
}

sub drain {
  if (!defined jobs()) {
    sysopen my $out, $pipe, O_WRONLY | O_NONBLOCK or return 'no daemon';
    die "the daemon has no query socket at $sockets[0]; write query_socket=$sockets[0] in its main configuration file\n";
  }
  my $saved = obey(sub { 1 });
  my @on = grep { switch($saved, $_) } sort keys %command;
  # Append: the file of an interrupted drain names checks that are off now.
  sysopen my $file, $drain_file, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK, 0644 or die "$drain_file: $!\n";
  print $file "$_ checks were on, modified=", setting($saved, "modified_$_" . '_attributes') + 0, "\n" for @on;
  $file->flush and $file->sync or die "$drain_file: $!\n";
  sync_folder();
  set_checks(0, @on);
  print "waiting\n";
  for (my $idle = 0; $idle < 4; pause(0.03)) {
    return resume_running() if getppid != $manager; # the manager has died, so no stop follows
    $idle = jobs() ? 0 : $idle + 1;
  }
  'drained';
}

sub resume_running {
  return 'not paused' if !-e $drain_file;
  my %paused = paused();
  set_checks(1, keys %paused);
  sync_folder();
  forget();
}

# Changes digits in place, so this also works on a full disk.
sub resume_stopped {
  return 'not paused' if !-e $drain_file;
  return forget() if !-e $state;
  my %paused = paused();
  sysopen my $file, $state, O_RDWR | O_NOFOLLOW or die "$state: $!\n";
  sysread $file, my $text, 4096;
  for my $kind (keys %paused) {
    $text =~ s/^active_$kind\_checks_enabled=\K0$/1/m;
    next if $paused{$kind} & $checks_bit;
    $text =~ s/^modified_$kind\_attributes=\K(\d+)$/sprintf '%0*d', length $1, $1 & ~$checks_bit/me;
  }
  sysseek $file, 0, 0 and syswrite $file, $text and $file->sync or die "$state: $!\n";
  forget();
}

sub forget { unlink $drain_file or !-e $drain_file or die "$drain_file: $!\n"; sync_folder(); 'resumed' }

my %steps = (drain => \&drain, 'resume-running' => \&resume_running, 'resume-stopped' => \&resume_stopped);
print $steps{$step}->(), "\n";
