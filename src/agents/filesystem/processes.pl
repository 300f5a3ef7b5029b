# Prints the processes with the given pids, those that have the device open, and of each other mount namespace one process per
# control group and origin.
use strict; $| = 1;
my ($manager, $device, @pids) = @ARGV;
my %wanted = map { $_ => 1 } @pids;
sub escaped { my ($text) = @_; $text =~ s/([\x00-\x20\x5c\x7f])/sprintf '\\%03o', ord $1/ge; $text }
sub slurp { my ($file) = @_; open my $in, '<', $file or return ''; local $/; <$in> // '' }
sub fields { slurp("/proc/$_[0]/stat") =~ /^\d+ \((.*)\) (.*)$/s ? ($1, split ' ', $2) : () }
sub origin {
  my ($pid) = @_; my $origin = 'other';
  for (1 .. 100) {
    return 'manager' if $pid == $manager;
    my @f = fields($pid); last unless @f && $f[2] > 0;
    $origin = 'script' if $f[1] ne 'D' && slurp("/proc/$pid/environ") =~ /(^|\0)(HA_CURHOST|OCF_RESOURCE_INSTANCE)=/;
    $pid = $f[2];
  }
  $origin;
}
my $own = readlink '/proc/self/ns/mnt';
my %seen;
opendir my $all, '/proc' or die "/proc: $!";
for my $pid (sort { $a <=> $b } grep { /^\d+$/ } readdir $all) {
  my @f = fields($pid) or next;
  next if $f[7] & 0x200000;
  my $space = readlink "/proc/$pid/ns/mnt" or next;
  my $opens = $device ne '' && grep { (readlink($_) // '') eq $device } glob "/proc/$pid/fd/*";
  next unless $space ne $own || $opens || $wanted{$pid};
  my @facts = ($space eq $own ? '-' : $space, (readlink("/proc/$pid/root") // '') eq '/' ? '-' : 'chrooted', origin($pid),
    $opens ? 'opens' : '-', escaped(slurp("/proc/$pid/cgroup") =~ s/^(?!0::|\d+:name=systemd:).*\n//mgr));
  print join(' ', 'process', $pid, escaped($f[0]), @facts), "\n" if !$seen{"@facts"}++ || $wanted{$pid};
}
print "end\n";
