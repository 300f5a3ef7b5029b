# Checks the status file, the command file and the query socket. The socket comes last, because the program
# ends if the daemon does not answer there.
use strict; use Fcntl; use Socket; $| = 1; $SIG{PIPE} = 'IGNORE';
my ($status, $command, $within, @sockets) = @ARGV;
my ($socket) = grep { -S $_ } @sockets;
my @file = stat $status;
print @file ? 'status ' . (time - $file[9]) . "\n" : "status $!\n";
if ($command ne '') {
  if (!lstat $command) { print $!{EACCES} ? "command denied\n" : "command missing\n" }
  elsif (!-p _) { print "command file\n" }
  elsif (sysopen my $pipe, $command, O_WRONLY | O_NONBLOCK) { print "command read\n" }
  else { print $!{EACCES} ? "command denied\n" : "command unread\n" }
}
if (defined $socket) {
  print "socket $socket\n";
  local $SIG{ALRM} = sub { print "echo silent\n"; exit };
  alarm $within;
  socket my $query, AF_UNIX, SOCK_STREAM, 0 or die "socket: $!\n";
  if (!connect $query, pack_sockaddr_un($socket)) { print "echo $!\n"; exit }
  syswrite $query, "\@echo tandem\0";
  sysread $query, my $answer, 64;
  print $answer =~ /^tandem/ ? "echo heard\n" : $answer =~ /^503/ ? "echo full\n" : "echo cut\n";
}
