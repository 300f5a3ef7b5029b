# Obeys the lines of tandemd and tandem-beat, and lets each part do what is due. It uses the machine only through `kernel`.
package Lease::Renewer;
use Common;
use Lease::Addresses qw(end_of);
use Lease::Gate;
use Lease::Lifetimes;
use Lease::List;
use Lease::Memory;
use Lease::Pings;

my $protocol = 1;

sub new ($class, $kernel, $list_file) {
  my $terms = {
    gate => 0,     # nftables ends the lease
    lifetime => 0, # the longest one, in seconds
    spare => 0,    # by how much a lifetime may outlast the lease
    late => 0,     # how long after its lease an address is removed
    most => 0,     # the longest lease; 0: tandemd has given no terms yet
    realtime => 0, # lock memory, and take priority
  };
  my $addresses = Lease::Addresses->new($terms);
  my $self = bless {
    kernel => $kernel, terms => $terms, addresses => $addresses,
    gate => Lease::Gate->new($kernel, $terms, $addresses),
    list => Lease::List->new($kernel, $list_file),
    memory => Lease::Memory->new($kernel, $terms),
    pings => Lease::Pings->new($kernel, $terms),
    beat => undef, is_beat_behind => 0, has_order => 0,
    looked_at => 0, # when tandemd last asked
  }, $class;
  my %tell = (cut => sub { $self->{is_beat_behind} = 1 }, removed => sub (@names) { $self->note_removal(@names) });
  $self->{lifetimes} = Lease::Lifetimes->new($kernel, $terms, $addresses, \%tell);
  $self->inherit($kernel->now);
  return $self;
}

sub addresses ($self) { $self->{addresses} }
sub beat ($self) { $self->{beat} }
sub ping_sockets ($self) { $self->{pings}->sockets }
sub has_job ($self) { $self->{lifetimes}->has_job }
sub finish ($self) { $self->{list}->finish }

# The lease of an earlier process goes on as long as the kernel shows it. Without tables its end is unknown, and a tandemd that runs
# gives its order within a second.
sub inherit ($self, $now) {
  my $leases = $self->{gate}->inherit($now);
  $self->{addresses}->inherit($leases, $self->{gate}->is_guarded ? max(values %$leases) : $now + 1000, $self->{list}->names);
}

# The lines of tandemd that bring a new process into the state of this one.
sub standing_orders ($self) {
  return '' if !$self->{has_order};
  my $addresses = $self->{addresses};
  my @lines = (
    ['terms', %{ $self->{terms} }],
    ['pings', $self->{pings}->texts],
    ['end', $addresses->doomed], # rule: successor-removes-doomed-addresses
    ['end', $addresses->ended], # rule: successor-reports-ended-addresses
    ['renew', @{ $addresses->leases }{qw(leased maintained)}], # rule: successor-gets-the-lease
    ['keep', %{ $addresses->kept }], # rule: successor-keeps-the-addresses
  );
  return join '', map { "@$_\n" } @lines;
}

# A copy of a process has neither its children nor its locked memory.
sub after_fork ($self) {
  $self->{memory} = Lease::Memory->new(@$self{qw(kernel terms)});
  $self->use_terms($self->{kernel}->now) if $self->{terms}{most};
}

# ---------------------------------------------------------------------------------------------------------- the work

sub write_list ($self) {
  my $addresses = $self->{addresses};
  $self->{list}->write($self->{terms}{gate} ? (keys %{ $addresses->kept }, $addresses->doomed) : ()); # rule: list-has-all-addresses
}

sub note_kept ($self) {
  $self->{is_beat_behind} = 1;
  return if $self->{addresses}->has_kept;
  $self->{gate}->forget_timers(qw(leased maintained));
  $self->{lifetimes}->forget_ends;
}

sub note_removal ($self, @names) {
  $self->{addresses}->forget_doomed(@names);
  $self->write_list;
  $self->{gate}->renew_soon;
}

# Comes before anything that prolongs a lease.
sub end_leases ($self, $now) {
  $self->{addresses}->end_leases($now) or return;
  $self->{gate}->forget_timers('leased');
  $self->{lifetimes}->hurry;
  $self->note_kept;
}

sub renew_gate ($self, $now) {
  my $was_well = !$self->{gate}->trouble;
  $self->{gate}->renew($now);
  # Without tandemd, tandem-beat must hear that this process lives (`unguardedDeadtimeMs` in src/membership/renewal.ts).
  $self->{is_beat_behind} ||= $self->{kernel}->now - $self->{looked_at} > 1200; # rule: beat-hears-that-renewer-lives
  $self->{is_beat_behind} ||= $was_well != !$self->{gate}->trouble;
}

# If all of Tandem died now, no address would answer after this time.
sub last_answer ($self) {
  my $ends = $self->{terms}{gate} && !$self->{gate}->trouble ? $self->{gate}->timer_ends : $self->{lifetimes}->ends;
  return max($self->{addresses}->lease_end('leased'), $ends->{leased}); # rule: beat-hears-the-real-end
}

sub work ($self) {
  my $now = $self->{kernel}->now;
  $self->end_leases($now);
  if (grep { $now >= $_ } $self->{gate}->due_times) {
    $self->renew_gate($now);
    $now = $self->{kernel}->now;
  }
  $self->{lifetimes}->work($now);
  $self->{pings}->work($now);
  $self->tell_beat($self->{addresses}->has_kept ? 'kept ' . $self->last_answer : 'idle') if $self->{is_beat_behind} && $self->{has_order};
  $self->{is_beat_behind} = 0;
}

# When `work` is due again, at the earliest.
sub due_times ($self, $now) {
  return ($self->{addresses}->due_times, $self->{gate}->due_times, $self->{lifetimes}->due_times($now), $self->{pings}->due_times($now));
}

# ------------------------------------------------------------------------------- tandem-beat (src/beat/leaseSocket.ts)

# undef: it has hung up.
sub use_beat ($self, $beat) {
  $self->{beat} = $beat or return;
  $self->{is_beat_behind} = 1;
  $self->{memory}->hold_files_of($beat->pid);
}

sub tell_beat ($self, $line) { $self->{beat}->tell("$line\n") if $self->{beat} }

sub extend ($self, $now, $until, $may_cut) {
  $self->end_leases($now); # rule: late-extension-revives-nothing
  $self->{addresses}->extend($now, $until, $may_cut) or return;
  $self->{gate}->renew_soon;
  return if !$may_cut;
  $self->{lifetimes}->set_must_cut(!$self->{terms}{gate}); # rule: cut-shortens-lifetimes
  $self->{is_beat_behind} = 1;
}

my %news = (
  until => sub ($self, $now, $until) { $self->extend($now, $until, 0) },
  cut => sub ($self, $now, $until) { $self->extend($now, $until, 1) },
  ping => sub ($self, $now, $) { $self->{pings}->ask($now) },
);

# tandem-beat reads from the network, so its lines are checked.
sub hear ($self, $word = '', $time = 0, @) {
  $news{$word}->($self, $self->{kernel}->now, $time) if $news{$word} && $time =~ /^\d{1,15}$/;
}

sub read_ping ($self, $from, $packet) { $self->tell_beat("pinged $_") for $self->{pings}->answered($self->{kernel}->now, $from, $packet) }

# ---------------------------------------------------------------------------- tandemd (src/agents/address/renewer.ts)

sub use_terms ($self, $now, %terms) {
  @{ $self->{terms} }{ keys %terms } = values %terms;
  $self->{addresses}->obey_terms($now);
  $self->{memory}->obey_terms;
  $self->{memory}->hold_files_of($self->{beat}->pid) if $self->{beat};
  # The children start now, not during a move.
  $self->{lifetimes}->start_worker;
  $self->{list}->start_writer if $self->{terms}{gate};
  $self->{gate}->renew_soon;
  $self->{lifetimes}->set_must_cut(1); # rule: new-terms-cut-lifetimes
  $self->{lifetimes}->hurry;
}

sub renew ($self, $now, $leased = 0, $maintained = 0, @) {
  return if !$self->{terms}{most};
  $self->end_leases($now); # rule: late-renewal-revives-nothing
  my $was_maintained = $self->{addresses}->leases->{maintained};
  $self->{addresses}->renew($now, $leased, $maintained);
  $self->{gate}->renew_soon if $self->{addresses}->leases->{maintained} > $was_maintained || $self->{gate}->is_worth_renewing($now);
}

sub keep ($self, $now, %classes) {
  return if !$self->{terms}{most}; # rule: no-order-before-terms
  $self->end_leases($now);
  my $addresses = $self->{addresses};
  my ($are_first, $has_new) = (!$addresses->has_kept, $addresses->keep(%classes));
  my $count = keys %{ $addresses->kept };
  $self->{lifetimes}->expect_new($now, $count, $are_first) if $has_new;
  $self->note_kept;
  $self->write_list;
  $self->{$_}->after_keep for qw(gate lifetimes);
  $self->{memory}->grow_to($count);
  $self->{has_order} = 1;
}

# Until when the addresses of that class surely answer.
sub answers_until ($self, $class) {
  my $lease_end = $self->{addresses}->lease_end($class);
  return min($lease_end, end_of($self->{lifetimes}->ends, $class) || $lease_end) if !$self->{terms}{gate};
  return $self->{gate}->trouble eq 'missing' ? $lease_end : min($lease_end, end_of($self->{gate}->timer_ends, $class));
}

sub quoted ($text) { '"' . ($text =~ tr/ !#-[]-~/ /cr) . '"' }
sub list_of (@texts) { '[' . join(',', map { quoted($_) } @texts) . ']' }
sub truth ($is = 0) { $is ? 'true' : 'false' }

# `RenewerState`, in JSON.
sub report ($self, $now, @kept) {
  my ($addresses, $gate) = @$self{qw(addresses gate)};
  $self->{looked_at} = $now;
  $self->work;
  $self->{lifetimes}->note_expiry($self->{kernel}->now);
  my $news = $addresses->take_news;
  my @state = (
    protocol => $protocol, hasOrder => truth($self->{has_order}), untilMs => $addresses->lease_end('leased'),
    leasedMs => $self->answers_until('leased'), maintainedMs => $self->answers_until('maintained'),
    gateTrouble => quoted($gate->trouble), generation => $self->{kernel}->generation, isGuarded => truth($gate->is_guarded),
    isRenewing => truth($self->{lifetimes}->is_job_old), isRemoving => truth($addresses->has_doomed),
    ended => list_of(keys %{ $news->{ended} }), endedAtMs => $news->{ended_at},
    silentAtMs => $news->{silent_at}, reopenedAtMs => $news->{reopened_at}, silentClasses => list_of(keys %{ $news->{silent} }),
    lockedKiB => $self->{memory}->kib, whyUnlocked => quoted($self->{memory}->why_not),
    kept => list_of(@kept), maintained => list_of(grep { ($addresses->kept->{$_} // '') eq 'maintained' } @kept),
  );
  return sprintf '{' . '"%s":%s,' x (@state / 2 - 1) . '"%s":%s}', @state;
}

# For bin/last-resort.
sub time_left ($self, $now) {
  return $self->{addresses}->has_kept || !$self->{has_order} ? max(0, $self->{addresses}->lease_end('leased') - $now) : 0;
}

my %orders = (
  terms => \&use_terms,
  pings => sub ($self, $, @nodes) { $self->{pings}->use_nodes(@nodes) },
  renew => \&renew, # the ends of the two leases
  keep => \&keep,   # all addresses to keep, each with its class
  end => sub ($self, $, @names) { $self->{addresses}->doom(@names) },
  again => sub ($self, @) { $self->{gate}->renew_soon },
);

my %questions = (
  look => sub ($self, $now) { $self->report($now) },
  hello => sub ($self, $now) { $self->report($now, keys %{ $self->{addresses}->kept }) },
  left => \&time_left,
);

sub obey ($self, $client, $word = '', @more) {
  my $now = $self->{kernel}->now;
  $orders{$word}->($self, $now, @more) if $orders{$word};
  $client->tell($questions{$word}->($self, $now) . "\n") if $questions{$word};
}

1;
