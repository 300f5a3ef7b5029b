/**
 * The programs and broker modules that a core needs, and whether this host has them. `nagios -v` checks neither. Without a check
 * program the core runs, but the checks of that program fail. Without a broker module it ends at once.
 */
import { printable } from '../../common/untrustedText.ts'
import type { BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { runPerl } from '../base/perl.ts'
import { cannot, type Hindrance, type NeededProgram } from '../base/results.ts'
import { mainSettings } from './includes.ts'

/**
 * Prints one line for each file, with tabs between: `program` or `module`, the path, the path without links, the state, and the
 * numbers of services, hosts and contacts that use the program, or the file that loads the module.
 *
 * The commands come from objects.cache, in which the core has resolved all templates. A program is the first word of a command or
 * of a part of a pipeline, or the word after a wrapper such as sudo. Only absolute paths count. The resource files may contain
 * passwords, so the program prints nothing else of a command.
 */
const listProgram = String.raw`
use strict; use Cwd 'abs_path'; ${mainSettings}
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
`

/**
 * The files that the core with this main configuration file needs. None if the file cannot be read here, and only the modules if
 * objects.cache cannot.
 * @param movingFolders files in these folders are left out, because they move with the group
 */
export async function neededPrograms(
  host: Host,
  { resource, movingFolders = [] }: Pick<BindContext, 'resource' | 'movingFolders'>,
  config: string,
  which: 'all' | 'modules' = 'all',
): Promise<readonly NeededProgram[]> {
  const args = [config, which === 'modules' ? '1' : '']
  const { output } = await runPerl(host, { resource, action: 'monitor' }, listProgram, args)
  return output.split('\n').flatMap(line => {
    const [kind, path = '', realPath = '', state, ...counts] = line.split('\t')
    if (state !== 'present' && state !== 'missing' && state !== 'not-executable') return []
    if (movingFolders.some(folder => `${realPath}/`.startsWith(folder.replace(/\/*$/, '/')))) return []
    const isModule = kind === 'module'
    const use = isModule ? `${counts[0] ?? config} loads it as a broker module` : usedBy(counts.map(Number))
    return [{ path: printable(path), state, use: printable(use), preventsStart: isModule }]
  })
}

/** For example `14 services and 1 host use it`. */
function usedBy(counts: readonly number[]): string {
  const users = ['service', 'host', 'contact'].flatMap((kind, i) =>
    counts[i] ? [`${counts[i]} ${kind}${counts[i] === 1 ? '' : 's'}`] : [],
  )
  return `${users.join(', ').replace(/, (?!.*,)/, ' and ')} ${counts.reduce((sum, count) => sum + count, 0) === 1 ? 'uses' : 'use'} it`
}

/** If a whole package of plugins is missing, only this many programs get a line of their own. */
const mostLines = 5

/** A missing module is an error. A missing program is a warning: a core with some failing checks is better than no core. */
export function lackingPrograms(needed: readonly NeededProgram[]): readonly Hindrance[] {
  const lacking = needed.filter(({ state }) => state !== 'present')
  const programs = lacking.filter(({ preventsStart }) => !preventsStart)
  const others = programs.slice(mostLines).map(({ path }) => path.replace(/.*\//, ''))
  const warnings = [
    ...programs.slice(0, mostLines).map(sentence),
    ...(others.length > 0 ? [`more programs are missing or not executable: ${others.join(', ')}`] : []),
  ]
  return [
    ...lacking.filter(({ preventsStart }) => preventsStart).map(module => cannot(sentence(module))),
    ...warnings.map(text => ({ level: 'warning', text, startsAnyway: true }) as const),
  ]
}

const sentence = ({ path, state, use }: NeededProgram): string =>
  state === 'missing'
    ? `${path} is not installed; ${use}; install it on this node`
    : `${path} is not executable; ${use}; correct its mode with chmod`
