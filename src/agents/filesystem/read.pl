# Looks at the mount point. With a second argument it also lists the directory, and reads the first block of that device, bypassing
# all caches. Such a read needs a buffer that begins at a multiple of the block size.
use strict; use Fcntl qw(O_RDONLY O_DIRECT); $| = 1;
my ($directory, $device) = @ARGV;
open my $in, '<', "/proc/$$/stat"; my $stat = <$in>; print "process $$ ", (split ' ', $stat =~ s/^.*\) //sr)[19], "\n";
stat $directory or do { print 'error ', $! + 0, "\n"; die "$directory: $!\n" };
exit unless defined $device;
opendir my $entries, $directory or die "$directory: $!\n";
readdir $entries; closedir $entries;
exit if $device eq '';
my $block = 65536;
my $buffer = ''; vec($buffer, 3 * $block, 8) = 0;
my $offset = $block - unpack('L!', pack 'P', $buffer) % $block;
sysopen my $disk, $device, O_RDONLY | O_DIRECT or die "$device: $!\n";
defined sysread $disk, $buffer, $block, $offset or die "$device: $!\n";
