# A socket that carries lines of words, to another process or to a child. Only `tell_whole` waits for the other side, which may be frozen.
package Lease::Connection;
use Common;
use Errno;
use Socket qw(AF_UNIX SOCK_STREAM SOL_SOCKET SO_PEERCRED MSG_DONTWAIT);
use Linux;

use constant { WNOHANG => 1, WUNTRACED => 2 };

my %open; # by file number
my @not_for_children;

# $on_line gets the connection and the words of a line.
sub new ($class, $socket, $on_line, $on_end = undef) {
  return $open{ fileno $socket } = bless { socket => $socket, on_line => $on_line, on_end => $on_end, in => '', out => '' }, $class;
}

sub tell ($self, $text) {
  $self->{out} .= $text;
  my $sent = send $self->{socket}, $self->{out}, MSG_DONTWAIT;
  substr $self->{out}, 0, $sent // ($! == Errno::EAGAIN ? 0 : length $self->{out}), '';
}

sub tell_whole ($self, $text) { (syswrite($self->{socket}, $text) // 0) == length $text }

sub is_open ($self) { defined fileno $self->{socket} }

sub hang_up ($self) {
  return if !$self->is_open;
  delete $open{ fileno $self->{socket} };
  close $self->{socket};
  $self->{on_end}->() if $self->{on_end};
}

sub read_lines ($self) {
  sysread $self->{socket}, $self->{in}, 65536, length $self->{in} or return $self->hang_up;
  while (my $length = 1 + index $self->{in}, "\n") { $self->{on_line}->($self, split ' ', substr $self->{in}, 0, $length, '') }
  $self->hang_up if max(length $self->{in}, length $self->{out}) > 8e6;
}

# Waits at most that many milliseconds, or for ever with undef, and serves the connections. Returns the other sockets that can be read.
sub serve_all ($wait, @others) {
  my ($readable, $writable) = ('', '');
  vec($readable, $_, 1) = 1 for keys %open, map { fileno $_ } @others;
  vec($writable, $_, 1) = 1 for grep { length $open{$_}{out} } keys %open;
  select($readable, $writable, undef, $wait && $wait / 1000) > 0 or return;
  $open{$_}->tell('') for grep { vec $writable, $_, 1 } keys %open;
  my @ready = @open{ grep { vec $readable, $_, 1 } keys %open }; # a copy: one line can end another connection
  $_->is_open and $_->read_lines for @ready;
  return grep { vec $readable, fileno $_, 1 } @others;
}

# The process at the other end.
sub pid ($self) { $self->{child} // unpack 'i', getsockopt $self->{socket}, SOL_SOCKET, SO_PEERCRED }

# -------------------------------------------------------------------------------------------------------------- children

sub hide_from_children (@handles) { push @not_for_children, @handles }

# Runs the work in a child process, and gives it its end of the socket. undef: the host has no room for that.
# The child dies with this process: an orphan could add an address again that has been stopped since.
sub to_child ($class, $work, @handlers) {
  socketpair my $ours, my $theirs, AF_UNIX, SOCK_STREAM, 0 or return undef;
  my $pid = fork // return undef;
  if ($pid) {
    my $self = $class->new($ours, @handlers);
    $self->{child} = $pid;
    return $self;
  }
  $SIG{TERM} = 'DEFAULT';
  Linux::die_with_parent();
  close $_ for $ours, @not_for_children, map { $_->{socket} } values %open;
  $work->($theirs);
  exit 0;
}

sub is_stopped ($self) { waitpid($self->{child}, WNOHANG | WUNTRACED) > 0 }
sub kill ($self) { CORE::kill 'KILL', $self->{child} }

sub wait_for_end ($self) {
  $self->hang_up;
  waitpid $self->{child}, 0;
}

1;
