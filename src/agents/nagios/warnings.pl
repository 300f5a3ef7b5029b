# Prints `untold NAME` for each notification command without told. It reads the object cache if one is
# given, otherwise the files that the main configuration file names.
# includes.pl is appended to it.
use strict; use Cwd 'abs_path';
my ($main, $cache) = @ARGV;
my (%line, %notifies, %uses, %seen);
sub read_objects {
  my ($path) = @_;
  return if $seen{abs_path($path) // $path}++;
  Account::become_owner_of($path);
  if (opendir my $folder, $path) {
    read_objects($_) for grep { -d or /\.cfg$/ } map { "$path/$_" } grep { !/^\./ } readdir $folder;
    return;
  }
  my $file = open_as_owner($path) or return;
  my ($type, %value);
  while (<$file>) {
    while (s/\\\r?\n// and !eof $file) { $_ .= <$file> }
    s/(?<!\\);.*// if $path ne $cache;
    if (/^\s*define\s+(\w+)/) {
      ($type, %value) = ($1);
      last if $type eq 'host' and $path eq $cache; # in the cache, commands and contacts come before the many hosts
    } elsif (/^\s*(\w+)\s+(.*\S)/) {
      $value{$1} = $2;
    } elsif (/^\s*\}/ and $type eq 'command') {
      $line{$value{command_name}} = $value{command_line};
    } elsif (/^\s*\}/ and $type eq 'contact') {
      $uses{$_} = 1 for split /\s*,\s*/, $value{use};
      my $template = $value{register} eq '0' ? $value{name} : '';
      push @{$notifies{$template}}, map { split /\s*,\s*/, s/^\+//r } @value{qw(host_notification_commands service_notification_commands)};
    }
  }
}
my @main = main_settings($main); # also for the cache: these files have chosen it
if ($cache ne '') { read_objects($cache) }
else { read_objects(absolute($_)) for grep { $_->[0] =~ /^cfg_(file|dir)$/ } @main }
my %used = map { s/!.*//r => 1 } map { @{$notifies{$_} // []} } '', keys %uses;
print "untold $_\n" for grep { defined $line{$_} and $line{$_} !~ m{/told(\s|$)} } sort keys %used;
print "end\n";
