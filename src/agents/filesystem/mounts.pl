# Any account can make a mount namespace, and choose all files in it. So nothing is run or loaded after it is entered.
use strict; use Fcntl;
BEGIN { unshift @INC, $ENV{TANDEM_MODULES} } use Linux;
Linux::find_calls();
opendir my $proc, '/proc' or die "/proc: $!\n";
sysopen my $space, $ARGV[0], O_RDONLY | O_NONBLOCK or die "$ARGV[0]: $!\n";
Linux::enter_mount_namespace($space) and chdir $proc and open my $mounts, '<', 'self/mountinfo' or die "$ARGV[0]: $!\n";
print <$mounts>;
