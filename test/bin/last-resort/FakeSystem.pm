# Stands in for bin/modules/LastResort/System.pm, in virtual time. It notes each call that changes something.
#
# The host is a table of facts, each with its history. So the children can run one after the other, each with its own clock.
#
#   /PATH, link /PATH          the text of a file, the target of a link
#   UNIT PROPERTY              what systemd shows
#   address DEVICE ADDRESS/N   an address. With it go the routes that have it as their source
#   route TEXT, device NAME    a route, an interface
#   takes START, fails START   for the commands that begin so: their milliseconds, and that they fail
#   listens /PATH              a socket. The value is how long its process takes to hang up
#   lease                      the end of the lease, `hangs`, or `says TEXT`
#   no room                    fork fails
package FakeSystem;
use Common;

my $zero = 1_000_000; # the clock at the start, in milliseconds
my $longest = 200_000;

sub new ($class) { bless { ms => 0, pid => 99, last_pid => 100, facts => {}, triggers => [], children => {}, notes => [] }, $class }

# ----------------------------------------------------------------------------------------------------- facts and time

sub set ($self, $ms, $key, $value = undef) {
  my $history = $self->{facts}{$key} //= [];
  splice @$history, scalar(grep { $_->[0] <= $ms } @$history), 0, [$ms, $value];
}

sub get ($self, $key) {
  for (reverse @{ $self->{facts}{$key} // [] }) { return $_->[1] if $_->[0] <= $self->{ms} }
  return undef;
}

sub change ($self, $key, $value = undef) { $self->set($self->{ms}, $key, $value) }

# The rest of the keys that begin so.
sub all ($self, $start) {
  return map { substr $_, length $start } sort grep { index($_, $start) == 0 && defined $self->get($_) } keys %{ $self->{facts} };
}

# $ms after each note that begins so, the fact changes.
sub on ($self, $start, $ms, @fact) { push @{ $self->{triggers} }, [$start, $ms, @fact] }

sub note ($self, $text) {
  push @{ $self->{notes} }, "$self->{ms} $text\n";
  for (grep { index($text, $_->[0]) == 0 } @{ $self->{triggers} }) {
    my (undef, $ms, @fact) = @$_;
    $self->set($self->{ms} + $ms, @fact);
  }
}

sub now ($self) { ($zero + $self->{ms}) / 1000 }

sub pause ($self, $seconds) {
  $self->{ms} += int(1000 * $seconds + 0.5);
  if ($self->{timer} and $self->{timer}{ms} <= $self->{ms}) {
    my $timer = delete $self->{timer};
    local $self->{ms} = $timer->{ms};
    $timer->{work}->();
  }
  exit 9 if $self->{ms} > $longest;
}

sub report ($self, $line) { $self->note("say $line") }

# ------------------------------------------------------------------------------------------------------------- files

sub read_file ($self, $path) { $self->get($path) // '' }
sub has_file ($self, $path) { defined $self->get($path) }
sub read_link ($self, $path) { $self->get("link $path") }

sub write_file ($self, $path, $text) {
  $self->note("write $path");
  $self->change($path, $text);
}

sub remove_file ($self, $path) {
  return 0 if !$self->has_file($path);
  $self->change($path);
  return 1;
}

sub find_files ($self, $pattern) {
  my $wanted = $pattern =~ s/\./\\./gr =~ s{\*}{[^/]*}gr;
  my %found = map { "/$_" =~ m{^($wanted)(?:/|$)} ? ($1 => 1) : () } $self->all('/'), $self->all('link /');
  return sort keys %found;
}

# --------------------------------------------------------------------------------------------------------- processes

sub pid ($self) { $self->{pid} }

sub signal ($self, $name, @pids) { $self->note("signal $name $_") for @pids }

sub has_room ($self, $end) {
  $self->pause(0.1) while $self->get('no room') and $self->now < $end;
  return !$self->get('no room');
}

sub start_child ($self, $end, $work) {
  return undef if !$self->has_room($end);
  local @$self{qw(ms pid)} = ($self->{ms}, ++$self->{last_pid});
  $self->{children}{ $self->{pid} } = { has_failed => !$work->(), ms => $self->{ms} + 0 };
  return $self->{last_pid};
}

sub wait_for_children ($self, @pids) {
  my @children = @{ $self->{children} }{@pids};
  $self->pause(max(0, $_->{ms} - $self->{ms}) / 1000) for @children;
  return scalar grep { $_->{has_failed} } @children;
}

sub start_timer ($self, $end, $when, $work) {
  return undef if !$self->has_room($end);
  local $self->{ms} = $self->{ms};
  my $ms = int(1000 * $when->() - $zero + 0.5);
  return $self->{timer} = { ms => max($ms, $self->{ms}), work => $work };
}

sub cancel_timer ($self, $) { delete $self->{timer} }

# ---------------------------------------------------------------------------------------------------------- programs

# Of the facts `KIND START`, that with the longest start of this command.
sub about ($self, $kind, $command) {
  my ($start) = reverse grep { index($command, $_) == 0 } $self->all("$kind ");
  return defined $start ? $self->get("$kind $start") : undef;
}

# Lets the time of a command pass. True if it succeeds.
sub takes_its_time ($self, $limit, $command) {
  my $seconds = ($self->about('takes', $command) // 10) / 1000;
  $self->pause(min($seconds, $limit));
  $self->note("killed $command") if $seconds > $limit;
  return $seconds <= $limit && !$self->about('fails', $command);
}

sub run_within ($self, $limit, @command) { $self->run_with(undef, $limit, @command) }

sub run_with ($self, $env, $limit, @command) {
  my $command = "@command" =~ s{^\Q$^X\E \S*/}{}r;
  $self->note("run $command");
  $self->note(join ' ', 'env', map { "$_=$env->{$_}" } sort keys %$env) if $env;
  $self->takes_its_time($limit, $command) or return 0;
  $self->delete_address($2, $1) if $command =~ /^ip addr del (\S+) dev (\S+)$/;
  return 0 if $command =~ /^ip -4 route \w+ (.*)/ && !$self->set_route("$1");
  $self->note("done $command");
  return 1;
}

sub first_line ($self, $limit, @command) {
  my ($property, $unit) = "@command" =~ /^systemctl show -p (\w+) --value (\S+)$/ or die "unknown command: @command\n";
  $self->note("ask $unit $property");
  my $value = $self->get("$unit $property") // ''; # it may be out of date when it arrives
  return $self->takes_its_time($limit, "@command") ? $value : '';
}

sub output_of ($self, @command) {
  $self->note("list @command");
  return ('', 0) if !$self->takes_its_time(9**9, "@command");
  my ($device) = "@command" =~ / dev (\S+)/;
  return ('', 0) if $device && !$self->get("device $device");
  my @lines = "@command" eq 'ip -o -4 route show table all' ? map { "$_ " } $self->routes, 'local 127.0.0.1 dev lo table local'
    : "@command" eq 'ip -o -4 link show' ? map { "2: $_: <UP> mtu 1500" } $self->all('device ')
    : "@command" =~ /^ip -o (?:-4 )?addr show (?:dev \S+ )?to (\S+)$/ ? $self->address_lines($device, "$1")
    : die "unknown command: @command\n";
  return (join('', map { "$_\n" } @lines), 1);
}

# $wanted: an address, or a subnet of the length 24.
sub address_lines ($self, $device, $wanted) {
  my $start = $wanted =~ m{^(.*\.)0/24$} ? $1 : "$wanted/";
  my @found = grep { $_->[0] eq ($device // $_->[0]) && index($_->[1], $start) == 0 } map { [split] } $self->all('address ');
  return map { "2: $_->[0]    " . ($_->[1] =~ /:/ ? 'inet6' : 'inet') . " $_->[1] scope global" } @found;
}

sub delete_address ($self, @place) {
  my $place = "@place";
  $self->change("address $place");
  $self->note("gone $place");
}

sub routes ($self) {
  my %is_there = map { m{ (\S+)/} ? ($1 => 1) : () } $self->all('address ');
  return grep { !/ src (\S+)/ || $is_there{$1} } $self->all('route ');
}

sub set_route ($self, $route) {
  return 0 if $route =~ / via / && !grep { /^[\d.\/]+ dev / } $self->routes; # the gateway is unreachable
  my ($target) = split ' ', $route;
  $self->change("route $target $_") for $self->all("route $target ");
  $self->change("route $route", 1);
  return 1;
}

# ----------------------------------------------------------------------------------------------------------- sockets

sub ask ($self, $path, $line, $limit) {
  die "unknown question: $path $line\n" if "$path $line" ne '/run/tandem/lease.sock left';
  my $lease = $self->get('lease') // return '';
  $self->pause($limit) if $lease eq 'hangs';
  return $lease eq 'hangs' ? '' : $lease =~ /^says (.*)/s ? $1 : max(0, $lease - $self->{ms}) . "\n";
}

sub may_listen ($self, $path) { defined $self->get("listens $path") }

sub deliver ($self, $path, $line, $limit) {
  my $ms = $self->get("listens $path") // return 'Connection refused';
  $self->note("sent $line");
  $self->pause(min($ms / 1000, $limit));
  return '';
}

1;
