# Prints the type and real path of each argument: the source (a path, TAG=value or empty), the mount point, and
# further devices. The third argument is the number of the remembered disk. It finds a label or UUID through the links of udev.
# findfs is only the fallback, because it reads every disk.
# A take-over waits for each module that it loads, also for those behind `glob` and `%!`.
use strict; use Cwd ();
BEGIN { unshift @INC, $ENV{TANDEM_MODULES} } use Way;
my ($ENOENT, $ENOTDIR) = (2, 20);
my ($source, $directory, $former, @devices) = @ARGV;
sub escaped { my ($text) = @_; $text =~ s/([\x00-\x20\x5c\x7f])/sprintf '\\%03o', ord $1/ge; $text }
sub number { my ($rdev) = @_; (($rdev >> 8) & 0xfff | ($rdev >> 32) & ~0xfff) . ':' . ($rdev & 0xff | ($rdev >> 12) & ~0xff & 0xffffffff) }
sub look {
  my ($path) = @_;
  my @stat = stat $path;
  return ($! == $ENOENT || $! == $ENOTDIR ? 'missing' : 'other', escaped(unlinked($path)), '-', '-', '-') unless @stat;
  my $kind = -b _ ? 'block' : -d _ ? 'directory' : 'other';
  my $filled = '-';
  if ($kind eq 'directory' && opendir my $entries, $path) {
    $filled = (grep { $_ ne '.' && $_ ne '..' && $_ ne 'lost+found' } readdir $entries) ? 'filled' : 'empty';
  }
  my $real = Cwd::realpath($path);
  my $number = $kind eq 'block' ? number($stat[6]) : '-';
  return ($kind, escaped(defined $real ? $real : $path), $number, $filled, inUse($number) ? 'used' : '-');
}
# Like realpath, for a path that is missing, or is the mount point of a dead file system.
sub unlinked {
  my ($path) = @_;
  for (1 .. 40) {
    my ($parent, $name) = $path =~ m{^(.*)/([^/]+)/*$}s or last;
    $parent = Cwd::realpath("$parent/") // last;
    $path = "$parent/$name" =~ s{^//}{/}r;
    my $to = readlink($path) // last;
    $path = $to =~ m{^/} ? $to : "$parent/$to";
  }
  $path;
}
sub blockName { (readlink("/sys/dev/block/$_[0]") // '') =~ m{([^/]+)$} ? $1 : '-' }
sub btrfsOf {
  my $name = blockName($_[0]);
  opendir my $all, '/sys/fs/btrfs' or return '';
  (grep { !/^\./ && -e "/sys/fs/btrfs/$_/devices/$name" } readdir $all)[0] // '';
}
sub inUse { my $name = blockName($_[0]); -e "/sys/fs/ext4/$name" || -e "/sys/fs/xfs/$name" || btrfsOf($_[0]) }
sub tagged {
  my ($tag, $value) = @_;
  my $name = $value;
  $name =~ s/([^A-Za-z0-9#+\-.:=\@_\x80-\xff])/sprintf '\\x%02x', ord $1/ge;
  my $link = '/dev/disk/by-' . lc($tag) . "/$name";
  return $link if -e $link;
  open my $found, '-|', 'findfs', "$tag=$value" or return "$tag=$value";
  my $line = <$found>; close $found;
  return "$tag=$value" unless defined $line;
  chomp $line; return $line;
}
sub judge {
  my ($role, $path) = @_;
  my $way = Way::walk($path, follows => 1);
  print "link $role ", escaped($way->{link}), "\n" if $way->{link} and !($role eq 'source' and $way->{is_fair});
  print "open $role\n" if $way->{is_open};
}
my $ours = '-';
judge('source', $source) if $source =~ m{^/};
judge('directory', $directory);
if ($source ne '') {
  my $path = $source =~ /^((?:PART)?(?:LABEL|UUID))=(.*)$/s ? tagged($1, $2) : $source;
  my @seen = look($path); $ours = $seen[2];
  print join(' ', 'source', @seen), "\n";
}
for my $device (@devices) {
  my $number = (look($device))[2];
  $number = $ours if btrfsOf($ours) && btrfsOf($ours) eq btrfsOf($number);
  print join(' ', 'device', escaped($device), $number), "\n";
}
print "former used\n" if $former ne '-' and inUse($former);
print join(' ', 'directory', look($directory)), "\n";
