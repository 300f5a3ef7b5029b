# The file with the addresses that the next process must remove if this one dies: after a flush of the firewall, no timer ends their
# lease. Only its first line counts. A child writes it, because the disk may hang.
package Lease::List;
use Common;

# $file is open for reading and writing, or undef.
sub new ($class, $kernel, $file) {
  chomp(my $text = $file && <$file> // '');
  return bless { kernel => $kernel, file => $file, text => $text, writer => undef }, $class;
}

sub names ($self) { grep { /^[\da-f.:]+@\d+$/ } split ' ', $self->{text} }

sub start_writer ($self) {
  my ($kernel, $file) = @$self{qw(kernel file)};
  my $write = sub ($parent) {
    $kernel->take_priority(0);
    while (my $line = <$parent>) {
      sysseek $file, 0, 0;
      syswrite $file, $line;
    }
  };
  return $self->{writer} //= $file && $kernel->child($write, sub { }, sub { @$self{qw(writer text)} = (undef, '?') });
}

sub write ($self, @names) {
  my $text = join ' ', sort @names;
  return if $text eq $self->{text} || !$self->start_writer;
  $self->{text} = $text;
  $self->{writer}->tell("$text\n");
}

# The child would die with this process, before its last line.
sub finish ($self) { $self->{writer}->wait_for_end if $self->{writer} }

1;
