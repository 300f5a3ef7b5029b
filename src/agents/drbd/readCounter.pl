# Arguments: the disk and the offset. DRBD writes past the page cache of the disk, so this reads past it too.
use strict; use Fcntl qw(:DEFAULT O_DIRECT);
my ($disk, $offset) = @ARGV;
sysopen my $file, $disk, O_RDONLY | O_DIRECT or die "$disk: $!\n";
my $buffer = "\0" x 16384;
vec($buffer, 0, 8) = 0;
my $aligned = -unpack('L!', pack 'P', $buffer) % 4096;
my $within = $offset % 4096;
sysseek $file, $offset - $within, 0 and sysread($file, $buffer, 4096, $aligned) == 4096 or die "$disk: $!\n";
print substr($buffer, $aligned + $within, 64) =~ /^tandem-counter (\d{1,15})\n/ ? "count $1\n" : "count 0\n";
