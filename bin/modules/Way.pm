# Walks along a path, one name at a time, and finds out who could have redirected it. Each step begins at the open folder of the
# step before, so an account that renames or links something meanwhile cannot make the walk leave the way that it has judged.
package Way;
use strict;
use Fcntl qw(O_DIRECTORY O_NOFOLLOW);

sub O_PATH () { 010000000 }   sub ENOENT () { 2 }   sub MOST_LINKS () { 40 }

# As in src/config/permissions.ts: the members of root and staff can become root anyway.
my %is_trusted = (0 => 1, 50 => 1);

sub through { '/proc/self/fd/' . fileno $_[0] }

# Returns a handle that only names the entry, so a pipe does not block and a device is not opened; then its mode, owner and group.
sub hold {
  my ($path) = @_;
  my $handle;
  # With O_DIRECTORY, an automounter mounts the folder.
  sysopen $handle, $path, O_PATH | O_NOFOLLOW | O_DIRECTORY or sysopen $handle, $path, O_PATH | O_NOFOLLOW or return;
  my @facts = (stat $handle)[2, 4, 5];
  return @facts ? ($handle, @facts) : ();
}

# The group that may write to an entry of root; -1: more accounts than one group; undef: only root.
sub writers {
  my ($handle, $mode, $gid) = @_;
  return -1 if $mode & 002;
  return undef if !($mode & 020);
  return $gid if !$is_trusted{$gid};
  # With an access control list, the bits of the group show the most that the list allows to anyone.
  open my $ls, '-|', 'ls', '-ldL', "/proc/$$/fd/" . fileno $handle or return -1;
  return <$ls> =~ /^\S{10}\+/ ? -1 : undef;
}

# In a folder of an account, the name of a link may belong to another link by now.
sub target_of_held {
  require Linux;
  Linux::find_calls();
  return Linux::read_link($_[0]);
}

# In its own folder, an account can rename a link of root. That changes one of the two times that are equal in a new link.
sub is_as_made {
  open my $stat, '-|', 'stat', '-Lc', "%y\n%z", "/proc/$$/fd/" . fileno $_[0] or return 0;
  my ($made, $changed) = <$stat>;
  return $made && $made eq $changed;
}

# Options: `make` creates the missing folders. `follows` goes on at a link of an account; otherwise the walk ends there.
# The result has:
#   path     where the walk has ended, without links, and with the names that were left
#   handle   of the entry at that path, with its `uid`; missing if the walk has not reached it, and then `error` or `link` says why
#   link     the path of the first link of an account: one that root does not own, or that an account may have moved
#   is_fair  whether such links lead to files of an account, which their owner can reach without them
#   owner    [UID, GID] of the last entry, up to that link, that root does not own
#   group    as `writers` says about the first entry that others than its owner can change
#   is_open  whether an account can put something else at the path
sub walk {
  my ($path, %options) = @_;
  my (%way, @held, @names, $links, $linker);
  my @rest = (undef, split m{/}, $path);    # undef stands for the root folder
  while (@rest) {
    my $name = shift @rest;
    if (!defined $name) { @held = @names = () }
    elsif ($name eq '' or $name eq '.') { next }
    elsif ($name eq '..') { pop @held, pop @names if @names; next }
    my $folder = $held[-1];
    my $place = $folder ? through($folder->{handle}) . "/$name" : '/';
    my ($handle, $mode, $uid, $gid) = hold($place);
    if (!$handle and $options{make} and $! == ENOENT and (mkdir $place or -e $place)) { ($handle, $mode, $uid, $gid) = hold($place) }
    $way{error} = $! if !$handle;
    # In a sticky folder, such as /tmp, nobody else can replace an entry of root.
    if ($folder and defined $folder->{writers} and !($folder->{mode} & 01000 and $handle and !$uid)) { $way{group} //= $folder->{writers} }
    $way{is_open} ||= $folder && ($folder->{uid} || defined $way{group});
    $way{owner} = [$uid, $gid] if $uid and !$way{link};
    my $is_link = $handle && ($mode & 0170000) == 0120000;
    my $is_foreign = $is_link && ($uid || $way{is_open} && !is_as_made($handle));
    if ($is_foreign) {
      $way{link} //= join '/', '', @names, $name;
      $linker = $uid && ($linker // $uid) == $uid ? $uid : -1;
    }
    $way{error} = 'Too many levels of symbolic links' if $is_link and ++$links > MOST_LINKS;
    return { %way, path => join '/', '', @names, $name, grep { length } @rest } if $way{error} or $is_foreign and !$options{follows};
    if ($is_link) {
      my $target = ($way{is_open} ? target_of_held($handle) : readlink $place) // die "$path: $!\n";
      unshift @rest, $target =~ m{^/} ? undef : (), split m{/}, $target;
      next;
    }
    push @held, { handle => $handle, mode => $mode, uid => $uid, writers => writers($handle, $mode, $gid) };
    push @names, $name if $folder;
  }
  my ($handle, $uid, $writers) = @{ $held[-1] }{qw(handle uid writers)};
  my @closed = grep { !($_->{mode} & 001) and $_->{uid} != $linker } @held[0 .. $#held - 1];
  $way{is_fair} = $way{link} && ($uid == $linker || !@closed && grep { $_->{uid} } @held);
  return { %way, path => '/' . join('/', @names), handle => $handle, uid => $uid, group => $way{group} // $writers };
}

1;
