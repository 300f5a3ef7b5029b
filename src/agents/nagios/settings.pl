# Prints the given settings of a file and of those that it includes. Their paths become absolute.
# includes.pl is appended to it.
use strict; our @files_read;
my ($config, @names) = @ARGV;
my %is_wanted = map { $_ => 1 } @names;
open_as_owner($config) or die "$config: $!\n";
my @all = main_settings($config);
my %last = map { $_->[0] => $_ } grep { $is_wanted{$_->[0]} } @all or die "it has no settings of the daemon\n";
my @lines = map { "$_->[0]=" . ($_->[0] =~ /_(file|socket)$/ && $_->[1] ne '' ? absolute($_) : $_->[1]) } values %last;
# Whoever edits the settings, such as a web editor, can have the daemon run any command. So that account gains nothing here.
my ($user) = map { $_->[1] } grep { $_->[0] =~ /^(nagios|icinga)_user$/ } reverse @all;
my $owner = $last{status_file} && (stat(absolute($last{status_file}) =~ s{[^/]*$}{}r))[4];
push @lines, "account $user" if $> and $owner and $user =~ /^(nagios|naemon|icinga)$/ and $owner == getpwnam $user;
my $text = join '', map { "$_\n" } @lines, map { "read $_" } @files_read;
# The manager reads only the end of a long output, and a name could begin a line of its own.
die "its settings are too long, or the name of a file has a line break\n" if length $text > 60000 or grep { /\n/ } @lines, @files_read;
print $text;
