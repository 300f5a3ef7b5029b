/** Installs Debian packages on a node with apt. */
import type { Remote } from '../remote/remote.ts'
import { list } from '../terminal.ts'
import type { OwnPackage } from './ownPackage.ts'
import { type Problem, type Step, script } from './steps.ts'

export interface Wanted {
  /** The package of Tandem, unless the node has this version already. */
  readonly own: OwnPackage | undefined
  /** Names of packages from the Debian archive. */
  readonly others: readonly string[]
}

const aptMs = 30 * 60_000
const aptGet = 'DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=120'

/** The lists of a new machine are often empty or old. `mayUpdate` allows fetching them after a failure. */
function apt(
  remote: Remote,
  { own, others }: Wanted,
  options: readonly string[],
  mayUpdate: boolean,
): Promise<Problem> {
  const receive = `dir=$(mktemp -d); trap 'rm -r "$dir"' EXIT; chmod 755 "$dir"; cat >"$dir/tandem.deb"; set -- "$@" "$dir/tandem.deb"`
  const install = `${aptGet} --no-remove --allow-downgrades install "$@" </dev/null`
  const first = mayUpdate ? `${install} 2>/dev/null && exit; ${aptGet} update >/dev/null 2>&1 || true` : ''
  // apt prints the unmet dependencies on stdout.
  const last = `said=$(${install} 2>&1) || { echo "$said" | grep -E '^E: |Depends: |^dpkg: ' | head -5 >&2; exit 1; }`
  const input = own === undefined ? {} : { input: own.content }
  return script(remote, [own ? receive : '', first, last].join('\n'), [...options, ...others], {
    ...input,
    timeoutMs: aptMs,
  })
}

/**
 * Lets apt check that the node can get the packages. Returns the step that installs them, no step if nothing is wanted, or the
 * problem. The undo removes the packages that were added; it does not bring back older versions.
 */
export async function installSteps(remote: Remote, wanted: Wanted, isDryRun: boolean): Promise<Step[] | string> {
  const { own, others } = wanted
  const names = [...(own ? [`tandem ${own.version}`] : []), ...others]
  if (names.length === 0) return []
  const problem = await apt(remote, wanted, ['--simulate'], !isDryRun)
  if (problem !== undefined) {
    const advice = /Depends: nodejs \(>=/.test(problem)
      ? `Install Node.js 20.19 or newer on ${remote.name}; Debian 13 has it, Debian 12 does not.`
      : `Check its package sources; type on ${remote.name}: apt-get update`
    return `apt cannot install ${list(names)} on ${remote.name}:\n${problem}\n${advice}`
  }
  let before: ReadonlyMap<string, string> | undefined
  const run = async (): Promise<Problem> => {
    before = await packageStates(remote)
    return before === undefined ? 'dpkg cannot list the installed packages' : apt(remote, wanted, [], true)
  }
  const undo = async (): Promise<Problem> => before && removeAdded(remote, before)
  return [{ node: remote.name, says: `install ${list(names)} with apt`, run, undo }]
}

/** The packages that dpkg knows, each with its state, such as `installed` or `config-files`. */
async function packageStates(remote: Remote): Promise<ReadonlyMap<string, string> | undefined> {
  const { code, stdout } = await remote.run(['dpkg-query', '-W', '-f', `\${binary:Package} \${db:Status-Status}\n`])
  const states = [...stdout.matchAll(/^(\S+) (?!not-installed)(\S+)$/gm)]
  return code === 0 ? new Map(states.map(([, name = '', state = '']) => [name, state])) : undefined
}

async function removeAdded(remote: Remote, before: ReadonlyMap<string, string>): Promise<Problem> {
  const now = await packageStates(remote)
  if (now === undefined) return 'dpkg cannot list the installed packages'
  const added = [...now.keys()].filter(name => !before.has(name))
  // These had left their settings behind when they were removed earlier. A purge would delete them.
  const returned = [...now.keys()].filter(name => before.get(name) === 'config-files')
  const remove = (verb: string, names: readonly string[]): Promise<Problem> | undefined =>
    names.length === 0 ? undefined : script(remote, `${aptGet} ${verb} "$@"`, names, { timeoutMs: aptMs })
  return (await remove('remove', returned)) ?? (await remove('purge', added))
}
