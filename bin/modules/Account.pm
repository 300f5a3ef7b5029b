# Gives up the rights of root. Work on a path that an account can change is done as that account: whatever it has put there, the
# work then reaches only what the account could reach by itself.
package Account;
use strict;
use Way;

sub NOBODY () { 65534 }

# The groups of a user, the main one first. id(1) also asks a directory server.
sub groups_of {
  open my $id, '-|', 'id', '-G', '--', $_[0] or die "id: $!\n";
  my @groups = split ' ', <$id>;
  return @groups ? @groups : die "the groups of the user $_[0] are not known\n";
}

sub become {
  my ($uid, @groups) = @_;
  my ($name, $home) = (getpwuid $uid)[0, 7];
  @ENV{qw(USER LOGNAME HOME)} = ($name // $uid, $name // $uid, $home // '/nonexistent');
  return if $uid == $>;
  $) = "$groups[0] @groups";
  $( = $groups[0];
  ($<, $>) = ($uid, $uid);
  $< == $uid && $> == $uid && $( == $groups[0] && $) == $groups[0] or die "cannot become the user $ENV{USER}: $!\n";
}

sub become_user {
  my ($name) = @_;
  my $uid = ($name =~ /^\d+$/ ? getpwuid $name : getpwnam $name)[2] // die "there is no user $name\n";
  become($uid, groups_of($name));
}

# Becomes the owner of the first of these paths that an account owns, or stays root if only root can change them all. A path that is
# written in a file must come after that file: whoever can change the file must not be able to choose another account.
sub become_owner_of {
  return if $>;
  my ($group, $is_open);
  for my $path (@_) {
    my $way = Way::walk($path);
    if ($way->{owner}) {
      my ($uid, $gid) = @{ $way->{owner} };
      my @groups = defined getpwuid($uid) ? groups_of($uid) : $gid || NOBODY; # the user of a container has no name here
      return become($uid, @groups) if !defined $group or grep { $_ == $group } @groups;
    }
    # A missing file has named none of the later paths.
    $way->{handle} || $way->{link} ? ($group //= $way->{group}) : ($is_open ||= defined $way->{group});
  }
  become(NOBODY, ($group // -1) < 0 ? NOBODY : $group) if defined $group or $is_open;
}

1;
