# `use Common` switches on strictness, warnings and signatures, and imports `min` and `max`.
package Common;
use strict;
use warnings;
use feature ();
use Exporter ();

our @EXPORT = qw(min max);

sub import {
  strict->import;
  warnings->import;
  feature->import('signatures');
  warnings->unimport('experimental::signatures');
  goto &Exporter::import;
}

sub min { $_[0] < $_[1] ? $_[0] : $_[1] }
sub max { $_[0] > $_[1] ? $_[0] : $_[1] }

1;
