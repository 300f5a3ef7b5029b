# Prints one line for each file, with tabs between: `program` or `module`, the path, the path without links, the state, and the
# numbers of services, hosts and contacts that use the program, or the file that loads the module.
#
# The commands come from objects.cache, in which the core has resolved all templates. A program is the first word of a command or
# of a part of a pipeline, or the word after a wrapper such as sudo. Only absolute paths count. The resource files may contain
# passwords, so the program prints nothing else of a command.
# includes.pl is appended to it.
use strict; use Cwd 'abs_path';
my ($config, $only_modules) = @ARGV;
sub settings { my $file = open_as_owner($_[0]) or return; map { /^\s*+([\w\$]++)\s*+=\s*+(.*\S|)/ ? [$1, $2] : () } <$file> }
my @main = main_settings($config);
sub all { grep { $_->[0] eq $_[0] } @main }
sub paths { map { absolute($_) } all(@_) }
sub report {
  my ($kind, $path, $must_run, @users) = @_;
  my $state = !-f $path ? 'missing' : $must_run && !((stat _)[2] & 0111) ? 'not-executable' : 'present';
  print join("\t", $kind, $path, abs_path($path) // $path, $state, @users), "\n";
}
report('module', absolute($_, $_->[1] =~ /^(\S*)/), 0, $_->[3]) for all('broker_module');
my %macro = map { @$_ } map { settings($_) } paths('resource_file');
my (%line, %uses, %must_run, %users, $kind, $name, @named);
if (!$only_modules and my $cache = open_as_owner((paths('object_cache_file'))[-1] // '')) {
  while (<$cache>) {
    if (/^define (\w+)/) { ($kind, @named) = ($1) }
    elsif (/^\s*command_name\s+(.*)/) { $name = $1 }
    elsif (/^\s*command_line\s+(.*)/) { $line{$name} = $1 }
    elsif (/^\s*(?:check_command|event_handler)\s+([^!\n]+)/) { push @named, $1 }
    elsif (/^\s*\w+_notification_commands\s+(.*)/) { push @named, map { s/!.*//r } split /,/, $1 }
    elsif (/^\s*\}/ and @named) { $uses{join "\n", $kind, @named}++ }
  }
}
sub programs_of {
  my $text = $_[0] =~ s/(\$USER\d+\$)/$macro{$1} \/\/ $1/ger;
  $text =~ s/\\.|'([^']*)'|"((?:\\.|[^"\\])*)"/my $in = $1 \/\/ $2; $in =~ m{^[\w\/.+-]+$} ? $in : '_'/ge;
  my @found;
  for my $part (split /[|&;]+/, $text) {
    my ($is_next, $is_script) = (1, 0);
    for my $word (grep { !/^\w+=/ } split ' ', $part) {
      my $is_path = $word =~ m{^/[^\$]+$};
      if ($is_path) { push @found, $word; $must_run{$word} ||= !$is_script }
      if ($word =~ m{(^|/)(perl|python[\d.]*|php|ruby|sh|bash)$}) { $is_script = 1 }
      elsif ($word !~ m{(^|/)(sudo|env|nice|timeout|negate)$}) { last if $is_next or $is_path or $word =~ m{/|^[<>]} }
      $is_next = 0;
    }
  }
  return @found;
}
for my $use (keys %uses) {
  my ($kind, @commands) = split /\n/, $use;
  my %own = map { $_ => 1 } map { programs_of($line{$_} // '') } @commands;
  $users{$_}{$kind} += $uses{$use} for keys %own;
}
for my $path (sort keys %users) { report('program', $path, $must_run{$path}, map { $users{$path}{$_} // 0 } qw(service host contact)) }
print "end\n";
