# All that the other modules ask of the machine. It decides nothing. The tests replace it by test/bin/last-resort/FakeSystem.pm.
package LastResort::System;
use Common;
use Fcntl ();
use POSIX qw(:fcntl_h :sys_wait_h ECONNREFUSED ENOENT setsid);
use Socket qw(:DEFAULT MSG_NOSIGNAL);

sub O_PATH : prototype() { 010000000 }

sub new ($class) { bless {}, $class }

# Seconds since the boot of the host. perl-base has no more precise clock that ignores changes of the system time.
sub now ($self) { (split ' ', $self->read_file('/proc/uptime'))[0] }

sub pause ($, $seconds) { select undef, undef, undef, $seconds }

sub report ($, $line) { print "$line\n" }

sub wait_for_input ($handle, $limit) {
  vec(my $ready = '', fileno $handle, 1) = 1;
  return scalar select $ready, undef, undef, $limit;
}

# ------------------------------------------------------------------------------------------------------------- files

sub read_file ($, $path) {
  open my $file, '<', $path or return '';
  local $/;
  return <$file> // '';
}

sub write_file ($, $path, $text) {
  open my $file, '>', $path or return;
  print $file $text;
}

sub remove_file ($, $path) { unlink $path }
sub has_file ($, $path) { -e $path }
sub find_files ($, $pattern) { glob $pattern }
sub read_link ($, $path) { readlink $path }

# --------------------------------------------------------------------------------------------------------- processes

sub pid ($) { $$ }

sub signal ($, $name, @pids) { kill $name, @pids }

# Like fork, but retries until $end: if the host is out of memory or processes, fork works again when other processes have ended.
sub fork_until ($self, $end) {
  while (1) {
    my $pid = fork;
    return $pid if defined $pid or $self->now >= $end;
    $self->pause(0.1);
  }
}

# Calls $work in a child, which succeeds if $work returns true. Returns its pid, or undef if no child could be started until $end.
sub start_child ($self, $end, $work) {
  my $pid = $self->fork_until($end) // return undef;
  return $pid || POSIX::_exit($work->() ? 0 : 1);
}

# Returns how many of them have failed.
sub wait_for_children ($, @pids) {
  my ($failed, %working) = (0, map { $_ => 1 } @pids);
  while (%working) {
    my $pid = waitpid -1, 0;
    last if $pid < 0;
    $failed++ if delete $working{$pid} and $?;
  }
  return $failed;
}

# Starts a child that calls $work at the time which $when returns there. Returns a handle for `cancel_timer`, or undef.
sub start_timer ($self, $end, $when, $work) {
  pipe my $reader, my $writer or return undef;
  my $child = sub {
    close $writer;
    $work->() if wait_for_input($reader, max(0, $when->() - $self->now)) <= 0;
    return 1;
  };
  return $self->start_child($end, $child) && $writer;
}

sub cancel_timer ($, $timer) { close $timer }

# ---------------------------------------------------------------------------------------------------------- programs

sub run_within ($self, $limit, @command) { $self->run_with(undef, $limit, @command) }

# Runs a program. Returns true if its exit code is 0. After the time limit it is killed with all processes of its group.
# $env: its whole environment. undef: that of this process.
sub run_with ($self, $env, $limit, @command) {
  my $pid = $self->fork_until($self->now + $limit) // return 0;
  if (!$pid) {
    setsid();
    chdir '/';
    umask 022;
    open STDIN, '<', '/dev/null';
    %ENV = %$env if $env;
    exec { $command[0] } @command or POSIX::_exit(127);
  }
  my $end = $self->now + $limit;
  while (1) {
    my $is_late = $self->now >= $end; # read first: this process may be paused, and the program may have ended meanwhile
    return $? == 0 if waitpid($pid, WNOHANG) == $pid;
    last if $is_late;
    $self->pause(0.02);
  }
  kill 'TERM', -$pid;
  $self->pause(0.2);
  kill 'KILL', -$pid;
  waitpid $pid, WNOHANG;
  return 0;
}

# The first line that a program prints. Empty if it prints nothing within the limit.
sub first_line ($, $limit, @command) {
  my $pid = open my $output, '-|', @command or return '';
  if (!wait_for_input($output, $limit)) {
    kill 'KILL', $pid;
    return '';
  }
  chomp(my $line = <$output> // '');
  return $line;
}

# All that a program prints, and whether its exit code is 0.
sub output_of ($, @command) {
  open my $output, '-|', @command or return ('', 0);
  local $/;
  my $text = <$output> // '';
  return ($text, close $output);
}

# ----------------------------------------------------------------------------------------------------------- sockets

# Sends a line, and returns what has arrived within the limit.
sub ask ($, $path, $line, $limit) {
  socket my $socket, AF_UNIX, SOCK_STREAM, 0 or return '';
  fcntl $socket, F_SETFL, O_NONBLOCK;
  connect $socket, pack_sockaddr_un($path) and send $socket, "$line\n", MSG_NOSIGNAL or return '';
  wait_for_input($socket, $limit);
  sysread $socket, my $answer, 64 or return '';
  return $answer;
}

# False only if it is certain that no process listens there.
sub may_listen ($, $path) {
  socket my $socket, AF_UNIX, SOCK_STREAM, 0 or return 1;
  fcntl $socket, F_SETFL, O_NONBLOCK;
  return connect($socket, pack_sockaddr_un($path)) || $! != ENOENT && $! != ECONNREFUSED;
}

# Sends a line, and waits until the other side hangs up. Returns the error, or '' after success. undef: this process got no socket.
# The folder may belong to another account, so no link is followed.
sub deliver ($self, $path, $line, $limit) {
  socket my $socket, AF_UNIX, SOCK_STREAM, 0 or return undef;
  sysopen my $name, $path, O_PATH | Fcntl::O_NOFOLLOW() or return "$!";
  connect $socket, pack_sockaddr_un('/proc/self/fd/' . fileno $name) and syswrite $socket, "$line\n" or return "$!";
  shutdown $socket, 1;
  my $end = $self->now + $limit;
  while ($self->now < $end) {
    last if wait_for_input($socket, 0.2) and !sysread $socket, my $answer, 65536;
  }
  return '';
}

1;
