/** The bash completion for tandem, from its tree of commands. */
import type { Command, Option } from 'commander'

/** A command, and the words that the completion offers after it. */
interface Place {
  /** The command without `tandem`, such as `agent list`. */
  readonly path: string
  /** Sub-commands and options. */
  readonly words: readonly string[]
  /** Options with a value, and the possible values; undefined: any text. */
  readonly values: readonly (readonly [option: string, words: Values | undefined])[]
  /**
   * Which names to offer as the first argument. `tandem timeline` gets `groups`, because it accepts a group in place of an event.
   */
  readonly first: 'groups' | 'nodes' | undefined
}

/** What to offer as a value: fixed words, folders, or the groups or nodes of the running cluster, which `tandem names` prints. */
type Values = readonly string[] | 'folder' | 'groups' | 'nodes'

const listsOf: Readonly<Record<string, Place['first']>> = { group: 'groups', event: 'groups', node: 'nodes' }

const flagsOf = ({ short, long }: Option): readonly string[] => [short, long].filter(flag => flag !== undefined)

function valuesOf(option: Option): Place['values'] {
  if (!option.required && !option.optional) return []
  const [, value = ''] = /<(\w+)>/.exec(option.flags) ?? []
  const words = option.argChoices ?? ({ dir: 'folder', group: 'groups', node: 'nodes' } as const)[value]
  return flagsOf(option).map(flag => [flag, words] as const)
}

/** The sub-commands of a command, without those that `--help` hides. */
export const subcommands = (command: Command): readonly Command[] =>
  command
    .createHelp()
    .visibleCommands(command)
    .filter(one => one.name() !== 'help')

/**
 * Lists what the completion offers after this command and after each of its sub-commands.
 * @param shared the global options of `tandem`, which every command accepts.
 */
export function places(
  command: Command,
  path: readonly string[] = [],
  shared: readonly Option[] = [],
): readonly Place[] {
  const below = subcommands(command)
  const options = [...command.options.filter(({ hidden }) => !hidden), ...shared]
  const here: Place = {
    path: path.join(' '),
    words: [...below.map(one => one.name()), ...options.flatMap(flagsOf), '-h', '--help'],
    values: options.flatMap(valuesOf),
    first: listsOf[command.registeredArguments[0]?.name() ?? ''],
  }
  const global = path.length === 0 ? command.options : shared
  return [here, ...below.flatMap(one => places(one, [...path, one.name()], global))]
}

const quoted = (text: string): string => `'${text}'`

function valueCase([option, words]: Place['values'][number]): string {
  return `        ${quoted(option)}) ${words === undefined ? 'COMPREPLY=()' : offer(words)}; return ;;`
}

/**
 * Returns bash code that offers `words` as completions.
 * @param into options for bash's `mapfile`, which stores the completions; with `-O` it adds them to earlier ones.
 */
function offer(words: Values, into = '-t'): string {
  const source =
    words === 'folder'
      ? '-d'
      : typeof words === 'string'
        ? `-W "$(tandem names ${words} 2>/dev/null)"`
        : `-W ${quoted(words.join(' '))}`
  return `mapfile ${into} COMPREPLY < <(compgen ${source} -- "$word")`
}

const after = `-t -O \${#COMPREPLY[@]}`

const placeCase = ({ path, words, values, first }: Place): string => `    ${quoted(path)})
      case $before in
${values.map(valueCase).join('\n')}
      esac
      ${offer(words)}${first ? `\n      ${offer(first, after)}` : ''}
      ;;`

/**
 * Returns the completion script. It finds the command, such as `agent list`, in the words typed so far, and offers what can follow.
 */
export function bashCompletion(program: Command): string {
  const all = places(program)
  return `# bash completion for tandem(8)
_tandem() {
  local word=\${COMP_WORDS[COMP_CWORD]} before=\${COMP_WORDS[COMP_CWORD - 1]} path='' one
  for one in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "\${path:+$path }$one" in
      ${all
        .filter(({ path }) => path !== '')
        .map(({ path }) => quoted(path))
        .join(' | ')}) path="\${path:+$path }$one" ;;
    esac
  done
  COMPREPLY=()
  case $path in
${all.map(placeCase).join('\n')}
  esac
}
complete -F _tandem tandem
`
}
