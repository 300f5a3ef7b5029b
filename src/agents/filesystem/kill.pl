# Arguments: a signal, and processes as PID:START-TIME. A pid that another process has got meanwhile is spared.
use strict;
my ($signal, @processes) = @ARGV;
for (@processes) {
  my ($pid, $time) = split /:/;
  open my $in, '<', "/proc/$pid/stat" or next;
  my $stat = <$in>;
  my @f = defined $stat && $stat =~ /^\d+ \(.*\) (.*)$/s ? split(' ', $1) : next;
  kill $signal, $pid if $f[19] eq $time;
}
print "signalled\n";
