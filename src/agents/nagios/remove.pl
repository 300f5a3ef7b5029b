# Removes a regular file that lies where the command pipe belongs.
my ($command) = @ARGV;
if (lstat $command and -f _) { unlink $command or die "$command: $!\n"; print "removed\n" } else { print "fine\n" }
