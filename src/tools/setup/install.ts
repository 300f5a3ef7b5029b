/** Installs packages on a node with apt or dnf. */

import { attempt, caught, Failure, failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import type { Installer } from '../../common/packages.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import type { Remote } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import { nameWithVersion, type OwnPackage, roomyFolder } from './ownPackage.ts'
import { hasState } from './record.ts'
import { shell } from './shell.ts'
import { printedLines, type Step, undoneBy, withArgs } from './steps.ts'

/** Where the packages of an application come from. */
export interface Origin {
  /** The versions that another host has. They are preferred, but nothing is downgraded for them. */
  readonly versions: ReadonlyMap<string, string>
  /** They add repositories. Until they have run, nobody knows whether the packages can be had. */
  readonly sources: readonly Step[]
}

export interface Wanted {
  readonly origin?: Origin | undefined
  /** No service is started or restarted. */
  readonly isQuiet?: boolean
  /** The package of Tandem, unless the node has this version already. */
  readonly own: OwnPackage | undefined
  /** Names of packages from the repositories of the node. dnf also takes the path of a program. */
  readonly others: readonly string[]
  /** Without the packages that these recommend. */
  readonly isExact?: boolean
}

interface Tool {
  /** Finds out whether the node can get the packages, and installs nothing. Returns the names of all that it would get. */
  readonly check: (remote: Remote, wanted: Wanted, isDryRun: boolean) => Promise<string[]>
  /** What to do about a failure of `check`. */
  readonly advise: (why: string, node: string) => string
  /** Notes what is installed now. Returns the function that gives a script to remove what was added since. */
  readonly remember: (remote: Remote) => Promise<() => Promise<string>>
  readonly install: (remote: Remote, wanted: Wanted) => Promise<unknown>
}

const installMs = 30 * 60_000

/**
 * Checks that the node can get the packages. Returns the step that installs them, or none if nothing is wanted.
 * The undo removes the packages that were added; it does not bring back older versions.
 */
export async function installSteps({ remote, installer }: Machine, wanted: Wanted, isDryRun: boolean): Promise<Step[]> {
  const { own, others } = wanted
  const names = [...(own ? [`tandem ${own.version}`] : []), ...others]
  if (names.length === 0) return []
  const tool = tools[installer]
  const sources = wanted.origin?.sources ?? []
  const all = sources.length > 0 ? [] : await attempt(tool.check(remote, wanted, isDryRun))
  if (all instanceof Failure)
    throw failure`${installer} cannot install ${listed(names)} on ${remote.name}:\n${all.message}\n${tool.advise(all.message, remote.name)}`
  const more = [...new Set(all)].filter(name => name !== 'tandem' && !others.includes(name)).sort()
  const shown = names.length > 12 ? [...names.slice(0, 8), `${names.length - 8} more packages`] : names
  const remarks = [
    ...(shown === names ? [] : [`those are ${listed(names.slice(8))}`]),
    ...(more.length > 0 ? [`that also installs or upgrades ${listed(more)}`] : []),
    ...(own?.lacksRepository
      ? [`apt on ${remote.name} knows no repository with Tandem, so it will get no updates; add yours there too`]
      : []),
  ]
  // Only the names of what this step has added. Until a later undo, the administrator may install more.
  let removeAdded = ':'
  const run = async (): Promise<void> => {
    const remembered = await tool.remember(remote)
    const failed = await caught(tool.install(remote, wanted))
    removeAdded = await remembered()
    if (failed) throw failed
  }
  return [
    ...sources,
    {
      node: remote.name,
      says: `install ${listed(shown)} with ${installer}`,
      details: remarks.length === 0 ? undefined : `(${remarks.join('; ')})`,
      run,
      ...undoneBy(remote, () => removeAdded),
    },
  ]
}

/** Runs a script whose arguments are the options, the names of the packages, and a file with the package of Tandem. */
function withPackages(
  remote: Remote,
  { own, others }: Wanted,
  installer: Installer,
  text: string,
  options: readonly string[],
): Promise<string[]> {
  const file = `"$dir/tandem.${installer === 'apt' ? 'deb' : 'rpm'}"`
  const receive = `dir=$(mktemp -d -p ${roomyFolder}); trap 'rm -r "$dir"' EXIT; chmod 755 "$dir"; cat >${file}; set -- "$@" ${file}`
  const byName = own && !own.content ? [nameWithVersion(installer, own.version)] : []
  return printedLines(remote, `${own?.content ? receive : ''}\n${text}`, [...options, ...others, ...byName], {
    ...(own?.content && { input: own.content() }),
    timeoutMs: installMs,
  })
}

const lacksNode = (node: string, kind: string): string =>
  `Install Node.js 26 on ${node}, or give --package the usual package, which includes it; "npm run ${kind}" builds one.`

/** The table of dnf has a row for each package. A long name has a line to itself. */
const namesBy = (pattern: RegExp) => (lines: string[]) => lines.flatMap(line => pattern.exec(line)?.[1] ?? [])

const tools: Readonly<Record<Installer, Tool>> = {
  apt: {
    check: (remote, wanted, isDryRun) =>
      apt(remote, wanted, ['--simulate'], !isDryRun).then(namesBy(/^Inst ([^\s:]+)/)),
    advise: (why, node) =>
      /Depends: nodejs/.test(why)
        ? lacksNode(node, 'deb')
        : `Check its package sources; type on ${node}: apt-get update`,
    async remember(remote) {
      const before = await packageStates(remote)
      if (before === undefined) throw failure`dpkg cannot list the installed packages`
      return () => removeAddedDebs(remote, before)
    },
    install: (remote, wanted) => apt(remote, wanted, [], true),
  },
  dnf: {
    check: (remote, wanted) => dnf(remote, wanted, '--assumeno').then(namesBy(/^ (\w\S*)(?: +\w+ +\d\S*-\S+ |$)/)),
    advise(why, node) {
      if (/nodejs >=/.test(why)) return lacksNode(node, 'rpm')
      const where = 'Some fence programs are in the repository HighAvailability, and Nagios is in EPEL.'
      return `${/fence_|nagios/.test(why) ? `${where}\n` : ''}Check its repositories; type on ${node}: dnf repolist --all`
    },
    async remember(remote) {
      const before = await installedRpms(remote)
      const hadState = await hasState(remote, usualFolders.stateDir)
      if (before === undefined) throw failure`rpm cannot list the installed packages`
      return () => removeAddedRpms(remote, before, hadState)
    },
    install: (remote, wanted) => dnf(remote, wanted, '--assumeyes'),
  },
}

/** The lists of a new machine are often empty or old. `mayUpdate` allows fetching them after a failure. */
function apt(remote: Remote, wanted: Wanted, options: readonly string[], mayUpdate: boolean): Promise<string[]> {
  const exact = wanted.isExact ? ' --no-install-recommends' : ''
  const install = `apt_get --no-remove --allow-downgrades${exact} \${pins:+-o Dir::Etc::Preferences="$pins"} install "$@"`
  const pins = [...(wanted.origin?.versions ?? [])].map(([name, version]) => `${name}=${version}`)
  const before = pins.length === 0 ? '' : `pin ${pins.map(shellWord).join(' ')}\n`
  const quiet = wanted.isQuiet && options.length === 0 ? 'start_no_service\n' : ''
  const first = mayUpdate ? `${install} 2>/dev/null && exit; apt_get update >/dev/null 2>&1 || true` : ''
  // apt prints the unmet dependencies on stdout.
  const last = `said=$(${install} 2>&1) || { echo "$said" | grep -E '^E: |Depends: |^dpkg: ' | head -5 >&2; exit 1; }; printf '%s\\n' "$said"`
  const received = wanted.own?.content ? 'scrap "$dir"\n' : ''
  return withPackages(
    remote,
    wanted,
    'apt',
    `${shell('lib-apt')}${received}${before}${quiet}${first}\n${last}`,
    options,
  )
}

/** The packages that dpkg knows, each with its state, such as `installed` or `config-files`. */
async function packageStates(remote: Remote): Promise<ReadonlyMap<string, string> | undefined> {
  const { code, stdout } = await remote.run(['dpkg-query', '-W', '-f', `\${binary:Package} \${db:Status-Status}\n`])
  const states = [...stdout.matchAll(/^(\S+) (?!not-installed)(\S+)$/gm)]
  return code === 0 ? new Map(states.map(([, name = '', state = '']) => [name, state])) : undefined
}

async function removeAddedDebs(remote: Remote, before: ReadonlyMap<string, string>): Promise<string> {
  const now = (await packageStates(remote)) ?? before
  const added = [...now.keys()].filter(name => !before.has(name))
  // These had left their settings behind when they were removed earlier. A purge would delete them.
  const returned = [...now.keys()].filter(name => before.get(name) === 'config-files')
  const remove = (verb: string, names: readonly string[]): string =>
    names.length === 0 ? ':' : withArgs(`apt_get ${verb} "$@"`, names)
  return `${shell('lib-apt')}${remove('remove', returned)}\n${remove('purge', added)}`
}

/** With --assumeno, dnf fails even if it has found all packages. It then says that the operation was aborted. */
function dnf(remote: Remote, wanted: Wanted, answer: '--assumeno' | '--assumeyes'): Promise<string[]> {
  const pins = wanted.others.flatMap(name => {
    const version = wanted.origin?.versions.get(name)
    return version === undefined ? [] : shellWord(`${name} ${name}-${version}`)
  })
  const pinned = `offers=$(dnf -q repoquery --qf '%{name} %{name}-%{version}-%{release}\\n' ${wanted.others.map(shellWord).join(' ')} 2>/dev/null | grep -xF${pins.map(pin => ` -e ${pin}`).join('')} || :)
for word; do
  exact=$(printf '%s\\n' "$offers" | awk -v name="$word" '$1 == name { print $2; exit }'); shift; set -- "$@" "\${exact:-$word}"
done\n`
  const text = `${pins.length === 0 ? '' : pinned}said=$(dnf install "$@" 2>&1 </dev/null) && exit
case "$1 $said" in '--assumeno '*'Operation aborted'*) printf '%s\\n' "$said"; exit 0 ;; esac
why=$(printf '%s\\n' "$said" | grep -E '^(Error: .|No match|Failed|Package .* not signed)|^ +(- |file |installing )' | head -5)
printf '%s\\n' "\${why:-$said}" >&2; exit 1`
  return withPackages(remote, wanted, 'dnf', text, [answer])
}

/** As NAME.ARCHITECTURE. The keys of repositories have no architecture, and are left out. */
async function installedRpms(remote: Remote): Promise<ReadonlySet<string> | undefined> {
  const { code, stdout } = await remote.run(['rpm', '-qa', '--qf', '%{NAME}.%{ARCH}\n'])
  return code === 0 ? new Set(stdout.match(/^\S+\.\w+$/gm)) : undefined
}

async function removeAddedRpms(remote: Remote, before: ReadonlySet<string>, hadState: boolean): Promise<string> {
  const now = (await installedRpms(remote)) ?? before
  const added = [...now].filter(name => !before.has(name))
  if (added.length === 0) return ':'
  // dnf would also remove older packages that now need one of these. rpm refuses that.
  const remove =
    '! rpm -q "$1" >/dev/null || { rpm -e --test "$@"; dnf remove -q --assumeyes --setopt=clean_requirements_on_remove=0 "$@"; }'
  // An RPM has no purge, and the next setup must not find the state of this one.
  const isNew = !hadState && added.some(name => name.startsWith('tandem.'))
  const purge = isNew ? `rm -rf ${usualFolders.stateDir} ${usualFolders.runDir}` : ''
  return withArgs(`${remove}\n${purge}`, added)
}
