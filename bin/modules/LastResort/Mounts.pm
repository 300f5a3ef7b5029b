# Unmounts a file system, and kills the processes that keep it busy.
package LastResort::Mounts;
use Common;

# $unmounter: the path of bin/at-mount-point.
sub new ($class, $system, $proc, $unmounter) { bless { system => $system, proc => $proc, unmounter => $unmounter }, $class }

sub unmount ($self, $limit, $directory) {
  my $system = $self->{system};
  my $end = $system->now + $limit;
  my $signal = 'TERM';
  for (my $attempt = 1; $self->is_mounted($directory); $attempt++) {
    my $left = $end - $system->now;
    # Try umount at least three times, even after the time limit: only before the third attempt do busy processes get SIGKILL.
    return 0 if $left <= 0 and $attempt > 3; # rule: umount-is-tried-three-times
    next if $system->run_within(max(0.5, min($left, 10)), $^X, $self->{unmounter}, 'umount', '--', $directory);
    $system->signal($signal, $self->users_of($directory));
    $signal = 'KILL'; # rule: stubborn-user-is-killed
    $system->pause(0.5);
  }
  return 1;
}

# True also if the list of the mounts cannot be read.
sub is_mounted ($self, $directory) {
  my @mounts = split /\n/, $self->{system}->read_file("$self->{proc}/self/mountinfo") or return 1; # rule: unknown-is-mounted
  return grep { (my $point = (split ' ')[4]) =~ s/\\(\d{3})/chr oct $1/ge; $point eq $directory } @mounts;
}

# The processes that have an open file, their working directory or their program in this directory.
sub users_of ($self, $directory) {
  my ($system, $proc) = @$self{qw(system proc)};
  my @users;
  for my $pid (map { m{/(\d+)$} } $system->find_files("$proc/[0-9]*")) {
    next if $pid == 1 or $pid == $system->pid; # rule: init-and-self-are-spared
    my @links = (map({ "$proc/$pid/$_" } qw(cwd root exe)), $system->find_files("$proc/$pid/fd/*"));
    my @files = map { $system->read_link($_) // () } @links;
    push @users, $pid if grep { index("$_/", "$directory/") == 0 } @files; # rule: only-users-are-killed
  }
  return @users;
}

1;
