# `use Lease::Common` switches on strictness, warnings and signatures, and imports three small functions.
package Lease::Common;
use strict;
use warnings;
use feature ();
use Exporter ();

our @EXPORT = qw(min max end_of);

sub import {
  strict->import;
  warnings->import;
  feature->import('signatures');
  warnings->unimport('experimental::signatures');
  goto &Exporter::import;
}

sub min { $_[0] < $_[1] ? $_[0] : $_[1] }
sub max { $_[0] > $_[1] ? $_[0] : $_[1] }

# Of one time for each lease, that which counts for a class of addresses. In maintenance, either lease is enough.
sub end_of {
  my ($ends, $class) = @_;
  return $class eq 'maintained' ? max($ends->{leased}, $ends->{maintained}) : $ends->{leased};
}

1;
