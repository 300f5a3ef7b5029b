#!/usr/bin/perl
# Runs bin/last-resort on FakeSystem.pm, once for each script. `perl -I FOLDER` names the folder with the modules. A line `.` ends a
# script. The other lines are calls of `set` and `on`, with tabs between the words, and `\n` for the end of a line.
BEGIN { push @INC, __FILE__ =~ s{[^/]*$}{.}r }
use Common;
use FakeSystem;

my $system;
$INC{'LastResort/System.pm'} = __FILE__;
sub LastResort::System::new ($) { $system }

# Before the program can find the modules beside itself.
require(s{.*/}{LastResort/}r) for glob "$INC[0]/LastResort/*.pm";

sub play ($script) {
  alarm 60;
  $system = FakeSystem->new;
  for (split /\n/, $script) {
    my ($step, @words) = map { s/\\n/\n/gr } split /\t/, $_, -1 or next;
    $system->$step(@words);
  }
  do './bin/last-resort';
  die $@ || "the program has not exited: $!\n";
}

END {
  if ($system) {
    $system->note("exit $?");
    $system->note("route $_") for $system->routes;
    $system->note("held $_") for split /\n/, $system->read_file('/run/tandem/held');
    print join '', @{ $system->{notes} }, ".\n";
    $? = 0;
  }
}

delete @ENV{qw(TANDEM_RUN_DIR TANDEM_BEAT_DIR TANDEM_PROC)};
for my $script (split /^\.\n/m, do { local $/; <STDIN> }) {
  my $pid = fork // die "fork: $!\n";
  play($script) if !$pid;
  waitpid $pid, 0;
  die "a script has ended with the status $?\n" if $?;
}
