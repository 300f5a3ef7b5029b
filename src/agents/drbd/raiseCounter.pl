# Arguments: the mount point, the minor of DRBD, and the least new number. Prints the offset of the block in the device, or 0.
use strict; use Fcntl qw(:DEFAULT O_DSYNC O_NOFOLLOW);
my ($folder, $device, $count) = @ARGV;
my $name = '.tandem-counter';
chdir $folder or die "$folder: $!\n";
my ($dev, $above) = map { (stat)[0] } '.', '..';
$dev != $above && join(':', $dev >> 8 & 0xfff, $dev & 0xff | $dev >> 12 & 0xfff00) eq $device or die "$folder: not mounted\n";
# The folder may belong to another account, which can put anything under that name.
my $flags = O_RDWR | O_DSYNC | O_NOFOLLOW | O_NONBLOCK;
my ($file, $text);
my $isOurs = lstat $name && -f _ && sysopen($file, $name, $flags)
  && join(' ', (stat $file)[0, 3, 4, 7]) eq "$dev 1 $> 4096" && sysread($file, $text, 64) && $text =~ /^tandem-counter (\d{1,15})\n/;
$count = $1 + 1 if $isOurs && $1 >= $count;
if (!$isOurs) {
  unlink $name;
  sysopen $file, $name, $flags | O_CREAT | O_EXCL or print "offset 0\n" and exit;
  chmod 0644, $file;
}
sysseek $file, 0, 0;
syswrite($file, pack 'A4096', "tandem-counter $count\nBy this file, Tandem notices that a disk was restored.\n") == 4096 or die "$name: $!\n";
# FS_IOC_FIEMAP for one extent. Numbers of 64 bits are taken as two halves, because Perl may lack that type.
my @quad = unpack('S', "\1\0") == 1 ? (0, 1) : (1, 0);
my $map = pack 'x8 L2 L4 x56', (1, 0)[@quad], 0, 0, 1, 0;
ioctl $file, 0xC020660B, $map or die "$name: $!\n";
my ($low, $high) = (unpack 'x40 L2', $map)[@quad];
printf "offset %.0f\n", $high * 2**32 + $low;
