# With the term `realtime`: the priority of this process, and the locks on its memory and on the program files of tandem-beat.
# Node.js cannot lock its memory, but the pages of a file stay for all processes if one has locked them. A child, the *holder*, does.
package Lease::Memory;
use Common;

sub new ($class, $kernel, $terms) {
  return bless { kernel => $kernel, terms => $terms, holder => undef, held_for => 0, kib => 0, why_not => '', locked_for => 0 }, $class;
}

sub kib ($self) { $self->{kib} }
sub why_not ($self) { $self->{why_not} }

sub lock_own ($self) { !$self->{terms}{realtime} || $self->{kernel}->lock_memory }

sub obey_terms ($self) {
  $self->{kernel}->take_priority($self->{terms}{realtime} ? 20 : 0);
  $self->lock_own or $self->{why_not} = "$!";
  return if $self->{terms}{realtime};
  $self->replace_holder(undef);
  @$self{qw(held_for kib)} = (0, 0);
}

# More addresses take more memory.
sub grow_to ($self, $count) {
  return if $count <= $self->{locked_for} + 20;
  $self->{locked_for} = $count;
  $self->lock_own;
}

sub hold_files_of ($self, $pid) {
  return if !$self->{terms}{realtime} || !$pid || $pid == $self->{held_for};
  $self->{held_for} = $pid;
  my $kernel = $self->{kernel};
  my $hold = sub ($parent) {
    $kernel->take_priority(0);
    my $kib = eval { $kernel->lock_files_of($pid) };
    syswrite $parent, $kib ? "$kib\n" : "0 $@";
    sysread $parent, my $nothing, 1 if $kib;
  };
  $kernel->child($hold, sub ($holder, $kib, @why) {
    @$self{qw(kib why_not)} = ($kib, "@why");
    $self->replace_holder($holder);
  });
}

sub replace_holder ($self, $next) {
  $self->{holder}->hang_up if $self->{holder};
  $self->{holder} = $next;
}

1;
