#!/usr/bin/perl
# A stand-in for drbdadm and drbdsetup of DRBD 8.4. The two hosts share one disk, so the copies are always equal. Only a primary has
# the device. The folder /stand-in, which both hosts see, has the numbers of that disk, and the role of each host that is up.
# A copy that is made anew beside a primary is Inconsistent and apart, until it is connected.
use strict;
use warnings;
$| = 1;

sub text { open my $in, '<', "/stand-in/$_[0]" or return ''; local $/; <$in> =~ s/\s+$//r }
chomp(my $self = `uname -n`);
my $peer = $self eq 'alpha' ? 'beta' : 'alpha';
sub become { open my $out, '>', "/stand-in/$self.new" or die $!; print $out $_[0]; close $out; rename "/stand-in/$self.new", "/stand-in/$self" }

sub is_empty { -e "/stand-in/$_[0].empty" }

sub state_as {
  my ($verb, $own, $other) = ($_[0], text($self), is_empty($peer) ? '' : text($peer));
  return '' unless $own;
  my $id = 'name:r0 peer-node-id:0 conn-name:peer';
  my ($link, $disk) = $other ? ("Connected role:$other", 'Established peer-disk:UpToDate') : ('Connecting role:Unknown', 'Off peer-disk:DUnknown');
  ($link, $disk) = ('StandAlone role:Unknown', 'Off peer-disk:DUnknown') if is_empty($self);
  my $own_disk = is_empty($self) ? 'Inconsistent' : 'UpToDate';
  "$verb resource name:r0 role:$own suspended:no\n$verb connection $id connection:$link\n"
    . "$verb device name:r0 volume:0 minor:0 disk:$own_disk\n$verb peer-device $id volume:0 replication:$disk resync-suspended:no\n";
}

my ($verb) = grep { !/^-/ } @ARGV;
if ($verb eq 'events2') {
  print state_as('exists'), "exists -\n";
  exit if grep { $_ eq '--now' } @ARGV;
  for (my $last = state_as('change'); ; select undef, undef, undef, 0.1) {
    my $now = state_as('change');
    print $now || "destroy resource name:r0\n" if $now ne $last;
    $last = $now;
  }
}
exec '/usr/sbin/drbdadm', @ARGV if $verb =~ /^(dump|sh-)/;
unlink "/stand-in/$self.empty" if $verb =~ /^(up|adjust|connect)$/;
if ($verb =~ /^(up|adjust|attach)$/) { become('Secondary') unless text($self) }
elsif ($verb eq 'create-md') { open my $out, '>', "/stand-in/$self.empty" or die $! if text($peer) eq 'Primary' }
elsif ($verb eq 'get-gi') { print "0000000000000004:0000000000000000:0000000000000000:0000000000000000:0:0:0:0:0:0:0\n" if is_empty($self) }
elsif ($verb eq 'down') { unlink "/stand-in/$self", '/dev/drbd0' }
elsif ($verb eq 'role') { print text($self) || 'Unconfigured', '/', text($peer) || 'Unknown', "\n" }
elsif ($verb eq 'cstate') { print text($peer) ? "Connected\n" : "WFConnection\n" }
elsif ($verb eq 'primary') {
  if (text($peer) eq 'Primary') { print STDERR "0: State change failed: (-1) Multiple primaries not allowed by config\n"; exit 11 }
  -e '/dev/drbd0' or system('mknod', '/dev/drbd0', 'b', split ' ', text('device')) == 0 or exit 20;
  become('Primary');
} elsif ($verb eq 'secondary') {
  if (`findmnt -n /dev/drbd0`) { print STDERR "0: State change failed: (-12) Device is held open by someone\n"; exit 11 }
  unlink '/dev/drbd0';
  become('Secondary');
}
