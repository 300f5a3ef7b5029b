#!/usr/bin/perl
# Plays scripts against the rules of bin/lease and FakeKernel.pm. `perl -I FOLDER` names the folder with the modules. A line `.` ends a
# script. `%steps` has the other lines; in them, `+N` means N milliseconds from now.
BEGIN { unshift @INC, __FILE__ =~ s{[^/]*$}{.}r }
use Common;
use Lease::Renewer;
use FakeKernel;

package Listener {
  use Common;
  sub tell ($self, $text) { $self->{kernel}->note("$self->{name} $_") for split /\n/, $text }
  sub pid ($) { 1 }
}

my ($kernel, $renewer, $list);

sub listener ($name) { bless { kernel => $kernel, name => $name }, 'Listener' }

sub end_process () {
  $_->{is_orphan} = 1 for @{ $kernel->{children} };
  ($renewer, $kernel->{mail}) = (undef, []);
}

# As the loop of bin/lease.
sub run_for ($ms) {
  my $end = $kernel->now + $ms;
  return $kernel->pause($ms) if !$renewer;
  for (my $rounds = 0;; $rounds++) {
    die "the process never rests\n" if $rounds > 1000 + $ms;
    $_->() for splice @{ $kernel->{mail} //= [] };
    $renewer->work;
    return if $kernel->now >= $end;
    my ($next) = sort { $a <=> $b } $end, $renewer->due_times($kernel->now), map { $_->[0] } @{ $kernel->{coming} };
    $kernel->pause(max(0, int($next - $kernel->now + 0.999))) if !@{ $kernel->{mail} };
  }
}

sub reply ($from, $change = '') {
  my $packet = $kernel->{last_ping};
  substr $packet, -1, 1, chr(1 ^ ord substr $packet, -1) if $change eq 'other-nonce';
  substr $packet, 0, 4, "\0" x 4;
  substr $packet, 2, 2, pack 'n', Packets::checksum($packet);
  $renewer->read_ping(Packets::to_host(Packets::packed($from)), "\x45" . "\0" x 19 . $packet);
}

sub start ($orders = '') {
  end_process();
  seek $list, 0, 0;
  $renewer = Lease::Renewer->new($kernel, $list);
  $renewer->obey(undef, split ' ') for split /\n/, $orders;
  $renewer->use_beat(listener('beat'));
}

my %steps = (
  start => \&start,
  'hand-over' => sub {
    run_for(1) while $renewer->has_job;
    start($renewer->standing_orders);
  },
  kill => \&end_process,
  wait => \&run_for,
  freeze => sub ($ms) { $kernel->pause($ms) },
  tandemd => sub (@words) { $renewer->obey(listener('tandemd'), @words) if $renewer },
  beat => sub (@words) { $renewer->hear(@words) if $renewer },
  reply => \&reply,
  lengths => sub (@lengths) { $kernel->{lengths} = \@lengths },
  tables => sub (%classes) { $kernel->{tables} = \%classes },
  timer => sub ($number, $end) { $kernel->{timers}{$number} = $end },
  flush => sub { @$kernel{qw(tables timers)} = (undef, {}) },
  add => sub ($name, $seconds, $prefix = 24, $is_deprecated = 1) {
    $kernel->{addresses}{$name} = { prefix => $prefix, is_deprecated => $is_deprecated, ends => $kernel->now + 1000 * $seconds };
  },
  delete => sub ($name) { delete $kernel->{addresses}{$name} },
  fault => sub ($name, @numbers) { $kernel->{faults}{$name} = \@numbers },
  mark => sub ($name) { $kernel->note("mark $name") },
);

alarm 300;
while (my $line = <STDIN>) {
  if (!$kernel) {
    $kernel = FakeKernel->new;
    open $list, '+>', undef or die "no temporary file: $!\n";
  }
  my ($word, @more) = map { s/^\+(\d+)$/$kernel->now + $1/er } split ' ', $line or next;
  if ($word eq '.') {
    print ".\n";
    ($kernel, $renewer) = ();
    next;
  }
  ($steps{$word} // die "unknown step: $line")->(@more);
  $kernel->look;
}
