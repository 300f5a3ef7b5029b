# Lists what uses a mount. Arguments: the pid of the manager, the devices as major:minor, the mount point. It
# reads the links in /proc without following them, so that it does not touch the mount. It reads memory maps last, because that can
# block if a process hangs. An open file counts only if its mount id belongs to one of the devices: a file that the mount hides has
# a path below the mount point too. For the same reason a socket counts only if its file is visible, which is looked at last.
use strict; $| = 1;
my ($manager, $devices, $directory) = @ARGV;
my $most = 150; # the rest is found in the next search
my %wanted = map { $_ => 1 } split /,/, $devices;
sub escaped { my ($text) = @_; $text =~ s/([\x00-\x20\x5c\x7f])/sprintf '\\%03o', ord $1/ge; $text }
sub inside { my ($path) = @_; defined $path && ($path eq $directory || index($path, "$directory/") == 0) }
sub slurp { my ($file) = @_; open my $in, '<', $file or return ''; local $/; my $text = <$in>; defined $text ? $text : '' }
sub fields { slurp("/proc/$_[0]/stat") =~ /^\d+ \((.*)\) (.*)$/s ? ($1, split ' ', $2) : () }
sub ancestors {
  my ($pid) = @_; my @line;
  while (@line < 100) { my @f = fields($pid); last unless @f && $f[2] > 0; $pid = $f[2]; push @line, $pid }
  join ',', @line;
}
my %space;
sub space {
  my ($pid) = @_;
  my $name = readlink "/proc/$pid/ns/mnt"; return undef unless defined $name;
  my $isWhole = (readlink("/proc/$pid/root") // '') eq '/'; # chroot hides mounts
  return $space{$name} if $space{$name} && ($space{$name}{isWhole} || !$isWhole);
  my (%mounts, $has);
  for (split /\n/, slurp("/proc/$pid/mountinfo")) {
    next unless /^(\d+) \d+ (\d+:\d+) /; $mounts{$1} = $2; $has = 1 if $wanted{$2};
  }
  return $space{$name} = { mounts => \%mounts, has => $has, pid => $pid, isWhole => $isWhole };
}
sub found {
  my ($pid, $how, $path) = @_;
  my @f = fields($pid) or return;
  my $uid = slurp("/proc/$pid/status") =~ /^Uid:\s+\d+\s+(\d+)/m ? $1 : -1;
  print join(' ', 'user', $pid, $f[20], $uid, escaped($f[0]), ancestors($pid), $how, escaped(substr $path, 0, 100)), "\n";
  $most--;
}
my $own = readlink '/proc/self/ns/mnt';
opendir my $proc, '/proc' or die "/proc: $!";
my (@rest, %sockets, %bound);
for (split /\n/, slurp('/proc/net/unix')) { $sockets{"socket:[$1]"} = $2 if /^(?:\S+ +){6}(\d+) (.*)$/ && inside("$2") }
for my $pid (sort { $a <=> $b } grep { /^\d+$/ } readdir $proc) {
  next if $pid == $$;
  last if $most <= 0;
  my @f = fields($pid) or next;
  next if $f[7] & 0x200000;
  my $space = space($pid);
  # A container may have another directory of the same name. It can still have been given an open file.
  my $isApart = $space && $space->{isWhole} && !$space->{has};
  my $hit;
  for my $link ($isApart ? () : ('cwd', 'root', 'exe')) {
    my $path = readlink "/proc/$pid/$link";
    if (inside($path)) { found($pid, $link, $path); $hit = 1; last }
  }
  next if $hit;
  if (opendir my $fds, "/proc/$pid/fd") {
    for my $fd (sort { $a <=> $b } grep { /^\d+$/ } readdir $fds) {
      my $path = readlink "/proc/$pid/fd/$fd";
      $bound{$pid} = $sockets{$path} if defined $path && $sockets{$path};
      next unless inside($path);
      if ($space && slurp("/proc/$pid/fdinfo/$fd") =~ /^mnt_id:\s*(\d+)/m) {
        my $device = $space->{mounts}{$1};
        next if defined $device && !$wanted{$device};
      }
      found($pid, "fd$fd", $path); $hit = 1; last;
    }
  }
  push @rest, $pid unless $hit || $isApart || $f[1] eq 'D';
}
print join(' ', 'manager', ancestors($manager)), "\n";
for (split /\n/, slurp('/proc/swaps')) { my ($file) = /^(\S+)/; $file =~ s/\\([0-7]{3})/chr oct $1/ge; print 'kernel ', escaped("swap on $file"), "\n" if inside($file) }
for my $loop (glob '/sys/block/loop*/loop/backing_file') {
  my $file = slurp($loop); chomp $file; my ($name) = $loop =~ m{/block/(\w+)/};
  print 'kernel ', escaped("/dev/$name, a loop device on $file"), "\n" if inside($file);
}
for (split /\n/, slurp('/proc/fs/nfsd/exports')) {
  my ($path) = /^(\S+)/; print 'kernel ', escaped("an NFS export of $path"), "\n" if inside($path);
}
for my $name (sort keys %space) {
  my $one = $space{$name};
  next if $name eq $own || !$one->{has};
  my @f = fields($one->{pid}) or next;
  print join(' ', 'namespace', $one->{pid}, escaped($f[0])), "\n";
}
for my $pid ($most > 0 ? @rest : ()) {
  open my $maps, '<', "/proc/$pid/maps" or next;
  while (my $line = <$maps>) {
    chomp $line;
    my $path = (split ' ', $line, 6)[5];
    if (inside($path)) { found($pid, 'map', $path); last }
  }
}
for my $pid (grep { $bound{$_} } @rest) { found($pid, 'socket', $bound{$pid}) if -S $bound{$pid} }
print "end\n";
