# Lists what holds DRBD devices open. Its arguments are their minor numbers. It reads the links in /proc/PID/fd
# but does not follow them: access to a file on a hanging device would block the program.
use strict; $| = 1;
sub escaped { my ($text) = @_; $text =~ s/([\x00-\x20\x5c\x7f])/sprintf '\\%03o', ord $1/ge; $text }
my %minors = map { $_ => 1 } @ARGV;
my %mounts;
for my $pid (sort { $a <=> $b } map { m{/(\d+)$} } glob '/proc/[0-9]*') {
  if (open my $in, '<', "/proc/$pid/mountinfo") {
    while (<$in>) {
      my @f = split ' ';
      next unless $f[2] =~ /^147:(\d+)$/ && $minors{$1};
      print "mount ", $f[4], "\n" unless $mounts{$f[4]}++;
    }
  }
  opendir my $fds, "/proc/$pid/fd" or next;
  for my $fd (grep { /^\d+$/ } readdir $fds) {
    my $path = readlink "/proc/$pid/fd/$fd"; next unless defined $path;
    next unless $path =~ m{^/dev/drbd(\d+)$} && $minors{$1};
    open my $in, '<', "/proc/$pid/comm" or next;
    my $name = <$in>; chomp $name;
    print "program ", escaped("$name ($pid)"), "\n"; last;
  }
}
for my $minor (keys %minors) { print "above ", escaped((m{([^/]+)$})[0]), "\n" for glob "/sys/block/drbd$minor/holders/*" }
if (open my $in, '<', '/proc/swaps') { while (<$in>) { print "swap $1\n" if m{^(/dev/drbd(\d+))\s} && $minors{$2} } }
print "end\n";
