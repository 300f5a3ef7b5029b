# Opens the device exclusively. The kernel refuses this while the device is mounted, in any mount namespace.
use Fcntl qw(O_RDONLY O_EXCL);
sysopen(my $device, $ARGV[0], O_RDONLY | O_EXCL) ? print "free\n" : print 'error ', $! + 0, " $!\n";
