# Which addresses this process keeps, and until when. It does nothing itself. An address is named ADDRESS@INTERFACE-INDEX.
#
#                  `keep` names it              its lease is over, or `end`             it has left its interface
#   unknown  -------------------------->  kept  ---------------------------->  doomed  --------------------------->  unknown
#            <--------------------------                                         ^
#                  `keep` lacks it                                               | that lease is over before a `keep` comes
#                                                                            inherited from an earlier process
#
# A kept address has a class: `leased`, `maintained` (it may have a longer lease), or `stopping` (its lifetime is left alone).
# A doomed address is also *ended* until tandemd has been told. Until then no `keep` counts for it: another node may have taken it.
package Lease::Addresses;
use Common;
use Exporter 'import';

our @EXPORT_OK = qw(end_of);

sub new ($class, $terms) {
  return bless {
    terms => $terms,
    until => { leased => 0, maintained => 0 },
    kept => {}, classes => [], doomed => {}, inherited => [], inherited_until => 0,
    # The news for tandemd. `silent` has the classes whose packets the gate has dropped.
    ended => {}, ended_at => 0, silent => {}, silent_at => 0, reopened_at => 0,
  }, $class;
}

# Of one time for each lease, that which counts for a class of addresses. In maintenance, either lease is enough.
sub end_of ($ends, $class) {
  return $class eq 'maintained' ? max($ends->{leased}, $ends->{maintained}) : $ends->{leased};
}

sub kept ($self) { $self->{kept} }
sub doomed ($self) { keys %{ $self->{doomed} } }
sub ended ($self) { keys %{ $self->{ended} } }
sub classes ($self) { @{ $self->{classes} } }
sub leases ($self) { $self->{until} }
sub has_kept ($self) { !!@{ $self->{classes} } }
sub has_doomed ($self) { !!%{ $self->{doomed} } }
sub has_any ($self) { $self->has_kept || $self->has_doomed || @{ $self->{inherited} } }
sub lease_end ($self, $class) { end_of($self->{until}, $class) }

sub use_kept ($self, %kept) {
  my %is_used = map { $_ => 1 } values %kept;
  @$self{qw(kept classes)} = (\%kept, [sort keys %is_used]);
}

sub inherit ($self, $leases, $until, @names) { @$self{qw(until inherited_until inherited)} = ($leases, $until, \@names) }

sub doom ($self, @names) { $self->{doomed}{$_} = $self->{ended}{$_} = 1 for @names }

sub forget_doomed ($self, @names) { delete @{ $self->{doomed} }{@names} }

sub removal_at ($self, $class) { end_of($self->{until}, $class) + $self->{terms}{late} }

# Dooms the addresses whose lease is over. True if kept ones were among them.
sub end_leases ($self, $now) {
  $self->doom(splice @{ $self->{inherited} }) if @{ $self->{inherited} } && $now >= $self->{inherited_until}; # rule: inherited-address-ends
  my @over = grep { $now >= $self->removal_at($_) } @{ $self->{classes} } or return 0;
  my ($kept, %is_over) = ($self->{kept}, map { $_ => 1 } @over);
  $self->{ended_at} = $self->lease_end($over[0]);
  $self->doom(grep { $is_over{ $kept->{$_} } } keys %$kept); # rule: address-goes-with-its-lease
  $self->use_kept(map { $self->{doomed}{$_} ? () : ($_ => $kept->{$_}) } keys %$kept);
  return 1;
}

sub due_times ($self) { (map({ $self->removal_at($_) } $self->classes), @{ $self->{inherited} } ? $self->{inherited_until} : ()) }

sub allowed ($self, $now, $until) {
  return min($until, $now + $self->{terms}{most}); # rule: lease-has-longest-length
}

sub obey_terms ($self, $now) { $_ = $self->allowed($now, $_) for values %{ $self->{until} } }

# For tandemd. Only the lease of the groups in maintenance may get shorter.
sub renew ($self, $now, $leased, $maintained) {
  my $until = $self->{until};
  $until->{leased} = max($until->{leased}, $self->allowed($now, $leased)); # rule: manager-cuts-no-lease
  $until->{maintained} = $self->allowed($now, $maintained);
}

# For tandem-beat. True if the lease has been set.
sub extend ($self, $now, $until, $may_cut) {
  return 0 if !$self->has_kept; # rule: beat-extends-only-kept-addresses
  my $allowed = $self->allowed($now, $until);
  return 0 if !$may_cut && $allowed <= $self->{until}{leased}; # rule: only-cut-shortens
  $self->{until}{leased} = $allowed;
  return 1;
}

# Keeps these addresses, and no others. True if one of them is new, or has another class in which it is renewed.
sub keep ($self, %new) {
  $self->{ended}{$_} = 1 for grep { $new{$_} } $self->doomed; # rule: doomed-address-stays-ended
  delete @new{ keys %{ $self->{ended} } }; # rule: ended-address-gets-no-lease
  my $has_new = grep { ($self->{kept}{$_} // '') ne $new{$_} && $new{$_} ne 'stopping' } keys %new;
  $self->{until}{leased} = 0 if !%new; # rule: next-address-inherits-no-lease
  $self->use_kept(%new);
  $self->{inherited} = [];
  return $has_new;
}

# A timer of the kernel ran out before it was renewed.
sub note_silence ($self, $since) { $self->{silent_at} ||= $since }

sub note_reopening ($self, $class, $at) { ($self->{silent}{$class}, $self->{reopened_at}) = (1, $at) }

sub take_news ($self) {
  my %news = %$self{qw(ended ended_at silent silent_at reopened_at)};
  @$self{qw(ended ended_at silent silent_at)} = ({}, 0, {}, 0);
  return \%news;
}

1;
