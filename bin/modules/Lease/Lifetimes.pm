# Decides when the lifetimes of the addresses are renewed, and when doomed addresses are removed. Both can wait for a lock of the
# kernel, so a child does them (Worker.pm), one *job* at a time.
package Lease::Lifetimes;
use Common;
use Lease::Worker;

# $tell has the functions `removed`, which gets the doomed addresses that are gone, and `cut`: no lifetime is too long any more.
sub new ($class, $kernel, $terms, $addresses, $tell) {
  return bless {
    kernel => $kernel, terms => $terms, addresses => $addresses, tell => $tell,
    ends => { leased => 0, maintained => 0 }, # of the first lifetime of each class
    worker => undef,
    job => undef,        # when it began, its doomed addresses, whether it cuts, and whether the list has changed since
    jobs_from => 0,      # no job begins earlier
    must_cut => 0,       # the lifetimes may be too long
    is_any_missing => 0, # by the latest job
  }, $class;
}

sub ends ($self) { $self->{ends} }
sub has_job ($self) { !!$self->{job} }
sub is_job_old ($self) { $self->{job} && $self->{job}{is_old} }
sub limit_of ($self, $class) { $self->{addresses}->lease_end($class) + $self->{terms}{spare} }

sub hurry ($self) { $self->{jobs_from} = 0 }
sub set_must_cut ($self, $must_cut) { $self->{must_cut} = $must_cut }
sub forget_ends ($self) { $_ = 0 for values %{ $self->{ends} } }

# A new address has the lifetime that tandemd has given it, and a move should not wait for this process.
sub expect_new ($self, $now, $count, $are_first) {
  # Many addresses take longer to add. With the gate their lifetime is long enough for that.
  my $adding = 100 + ($self->{terms}{gate} ? min($count, 2000) : 0);
  $self->{jobs_from} = max($self->{jobs_from}, $now + $adding) if $are_first && !$self->{must_cut};
  $_ = min($_, $now + 500) for values %{ $self->{ends} }; # rule: new-address-is-renewed-soon
}

sub after_keep ($self) {
  $self->{must_cut} = 0 if !$self->{addresses}->has_kept;
  $self->{job}{is_old} = 1 if $self->{job}; # rule: old-job-is-reported
}

# The kernel may remove an address 20 ms early.
sub note_expiry ($self, $now) {
  return if $self->{terms}{gate};
  my $addresses = $self->{addresses};
  my @ends = map { $self->{ends}{$_} || $addresses->lease_end($_) } grep { $_ ne 'stopping' } $addresses->classes;
  $addresses->note_silence($_) for grep { $_ < $now + 20 } @ends; # rule: expiry-is-reported
}

sub start_worker ($self) {
  return $self->{worker} if $self->{worker};
  my $work = Lease::Worker->new(@$self{qw(kernel terms)});
  my $on_answer = sub ($, @words) { $self->finish_job($self->{kernel}->now, @words) };
  # The next one repeats the job, after a pause: it may die at once too.
  my $on_end = sub { @$self{qw(worker job must_cut jobs_from)} = (undef, undef, 1, $self->{kernel}->now + 20) };
  return $self->{worker} = $self->{kernel}->child(sub ($parent) { $work->serve($parent) }, $on_answer, $on_end);
}

sub begin_job ($self, $now) {
  $self->start_worker or return $self->{jobs_from} = $now + 100;
  my ($kept, @doomed) = ($self->{addresses}->kept, $self->{addresses}->doomed);
  my @renewed = grep { $kept->{$_} ne 'stopping' } keys %$kept; # rule: stopping-address-is-left-alone
  my @list = @doomed ? map { "$_ doomed" } @doomed : map { "$_ $kept->{$_}" } @renewed;
  $self->{job} = { began => $now, doomed => \@doomed, cuts => $self->{must_cut} && !@doomed };
  $self->{must_cut} = 0 if !@doomed;
  $self->{worker}->tell(join(' ', $self->{terms}{lifetime}, map({ $self->limit_of($_) } qw(leased maintained)), @list) . "\n");
}

sub finish_job ($self, $now, $leased_end, $maintained_end, $is_done, $missing) {
  my ($addresses, $job) = ($self->{addresses}, delete $self->{job});
  my @doomed = @{ $job->{doomed} };
  # tandemd may be about to add it, with a lifetime of only a second.
  $self->{is_any_missing} = $missing && !$self->{terms}{gate} if !@doomed; # rule: missing-address-is-awaited
  $self->note_expiry($now);
  my %ends = (leased => $leased_end, maintained => $maintained_end);
  $self->{ends}{$_} = $ends{$_} for grep { $ends{$_} && $addresses->has_kept } keys %ends;
  my $is_urgent = @doomed ? $is_done : $addresses->has_doomed;
  $self->{jobs_from} = $is_urgent ? 0 : $now + ($self->{is_any_missing} ? 250 : 100);
  $self->{tell}{cut}->() if $job->{cuts};
  $self->{tell}{removed}->(@doomed) if @doomed && $is_done; # rule: failed-removal-is-repeated
}

# A renewal is worth its cost if it adds a third to what is left.
sub is_worth_renewing ($self, $now, $class) {
  my $seconds = Lease::Worker::seconds_until($now, $self->limit_of($class), $self->{terms}{lifetime});
  return $class ne 'stopping' && $seconds >= 1 && 1000 * $seconds >= 4 / 3 * ($self->{ends}{$class} - $now);
}

sub has_open_work ($self) {
  return $self->{addresses}->has_doomed || $self->{addresses}->has_kept && ($self->{must_cut} || $self->{is_any_missing});
}

sub work ($self, $now) {
  my $is_due = $self->has_open_work || grep { $self->is_worth_renewing($now, $_) } $self->{addresses}->classes;
  $self->begin_job($now) if $is_due && !$self->{job} && $now >= $self->{jobs_from};
  my $job = $self->{job} or return;
  # A child that waits for the kernel ends only afterwards, and no other one begins before that.
  my $is_overdue = $now - $job->{began} > max(1000, 250 * $self->{terms}{lifetime});
  $self->{worker}->kill if $self->{worker}->is_stopped || $is_overdue; # rule: frozen-worker-is-replaced
}

sub due_times ($self, $now) {
  my @ends = map { $self->{ends}{$_} // () } $self->{addresses}->classes;
  my @waits = $self->{job} || $self->has_open_work ? 20 : map { max(50, ($_ - $now) / 4) } @ends;
  return map { max($self->{jobs_from}, $now + $_) } @waits;
}

1;
