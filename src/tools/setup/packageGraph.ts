/** Which of the installed packages belong to a group, and which settings and folders come with them. */
import { isOfHost } from '../../common/serviceFiles.ts'
import type { Machine } from './machine.ts'
import { shell } from './shell.ts'
import { patient, printedLines, rowsOf } from './steps.ts'

export interface Package {
  readonly name: string
  readonly version: string
  readonly source: string
  readonly isLibrary: boolean
  /** Each system has it. */
  readonly isEssential: boolean
  readonly isImportant: boolean
  /** Each entry has the names of which one will do. */
  readonly needs: readonly (readonly string[])[]
  readonly recommends: readonly (readonly string[])[]
  readonly provides: readonly string[]
  /** See list-packages.sh. */
  readonly files: readonly string[]
}

export interface Installation {
  readonly packages: ReadonlyMap<string, Package>
  /** Those that an administrator has asked for. */
  readonly manual: readonly string[]
  /** The services that run, each with `.service`. */
  readonly active: readonly string[]
}

const namesIn = (field = ''): string[][] =>
  field
    .split(',')
    .filter(entry => entry.trim() !== '')
    .map(entry => entry.split('|').map(name => name.trim().replace(/ .*|:any$|:any .*/, '')))

export function readInstallation(lines: readonly string[]): Installation {
  const files = Map.groupBy(rowsOf(lines, 'file'), ([name]) => name)
  const packages = rowsOf(lines, 'package').map(
    ([name = '', version = '', source = '', section = '', priority = '', needs, recommends, provides]): Package => ({
      name,
      version,
      source: source.replace(/-[^-]+-[^-]+\.src\.rpm$/, ''),
      isLibrary: section === '' ? /^lib|-libs?$/.test(name) : /(^|\/)(old)?libs$/.test(section),
      isEssential: /^yes|required$/.test(priority),
      isImportant: priority.endsWith('important'),
      needs: namesIn(needs),
      recommends: namesIn(recommends),
      provides: namesIn(provides).flat(),
      files: (files.get(name) ?? []).map(([, path = '']) => path),
    }),
  )
  return {
    packages: new Map(packages.map(one => [one.name, one])),
    manual: rowsOf(lines, 'manual').flat(),
    active: rowsOf(lines, 'active').flat(),
  }
}

export const installationOn = async ({ remote }: Machine): Promise<Installation> =>
  readInstallation(await printedLines(remote, shell('list-packages'), [], patient))

/** With all that they need, these make the system. A group needs them too, but has no part in their settings. */
const ofSystem =
  /^(systemd(-.*)?|openssh-.*|sudo|tandem|cron(ie)?|dbus|apt|dnf|bash|coreutils|filesystem|openssl|ca-certificates)$/

/** Many packages put a file into these folders, for a program that is the host's own. */
const sharedSettings =
  /^\/etc\/(ssl|pki|ca-certificates|logcheck|logrotate\.d|cron\..*|apparmor\.d|insserv.*|rsyslog\.d|ppp|resolvconf|bash_completion\.d|sv|runit|X11|xdg|emacs.*|java-.*|profile\.d|update-motd\.d|default|sysconfig|tmpfiles\.d|sysctl\.d)$/

/** How a group has come to use a package. */
export interface Uses {
  /** It has a unit or a program of the group. */
  readonly main: readonly string[]
  /** It has a folder that the group serves. */
  readonly served: readonly string[]
  /** A process has loaded one of its files. */
  readonly loaded: readonly string[]
  /** The settings name one of its files. */
  readonly named: readonly string[]
}

export interface Belongings {
  /** The main ones first, and without the libraries, which come by themselves. */
  readonly packages: readonly string[]
  /** Of these and all that they need. */
  readonly versions: ReadonlyMap<string, string>
  readonly settings: readonly string[]
  /** Those of `settings` that the programs of the group read themselves. */
  readonly mainSettings: readonly string[]
  /** The folders of those programs in /var. */
  readonly folders: readonly string[]
  /** The other services of the same software that run here. */
  readonly siblings: readonly string[]
  /** Its clients may log in with the password of an account. */
  readonly checksPasswords: boolean
  /** The file or folder in /etc that counts as a whole for this path; undefined if the path is not the group's. */
  settingOf(path: string): string | undefined
  /** Whether the package belongs to a service that runs here, and is none of the group. */
  isForeign(name: string): boolean
}

const unitsIn = ({ files }: Package): string[] =>
  files.flatMap(path => /\/system\/([^/]+\.service)$/.exec(path)?.[1] ?? [])

/** `php8.4` and `nodejs` have modules such as php-redis and node-express. */
const stemOf = (source: string): string => /^[a-z]+/.exec(source)?.[0].replace(/js$/, '') ?? source

/** @param units those of the group, with `.service`. */
export function belongingsOf({ packages, active }: Installation, uses: Uses, units: readonly string[]): Belongings {
  const all = [...packages.values()]
  const providers = Map.groupBy(
    all.flatMap(one => [one.name, ...one.provides].map(name => ({ name, one }))),
    ({ name }) => name,
  )
  const known = (names: readonly string[]): Package[] => names.flatMap(name => packages.get(name) ?? [])
  const candidates = (names: readonly string[]): Package[] =>
    names.flatMap(name => providers.get(name)?.map(({ one }) => one) ?? [])

  /** Of several packages that would do, one that is there anyway counts. */
  function withNeeds(some: Iterable<Package>, besides: ReadonlySet<Package> = new Set(), chosen?: Set<Package>) {
    const found = new Set(some)
    for (const { needs } of found)
      for (const options of needs.map(candidates)) {
        if (options[0] === undefined || options.some(one => found.has(one) || besides.has(one))) continue
        const taken = options.find(one => unitsIn(one).length === 0) ?? options[0]
        found.add(taken)
        if (options.length > 1) chosen?.add(taken)
      }
    return found
  }

  const system = withNeeds(all.filter(one => one.isEssential || one.isImportant || ofSystem.test(one.name)))
  const isOrdinary = (one: Package): boolean => !one.isLibrary && !one.isEssential && !ofSystem.test(one.name)
  const isPlain = (one: Package): boolean => isOrdinary(one) && unitsIn(one).length === 0
  const loaded = known(uses.loaded).filter(isPlain)
  // A module such as that of Apache for Python runs an interpreter, which has modules of its own.
  const interpreters = loaded
    .filter(({ source }) => !known(uses.main).some(one => one.source === source))
    .flatMap(({ needs }) => needs.flatMap(names => candidates(names).slice(0, 1)))
    .filter(one => isPlain(one) && /^(python|php|perl$|ruby|lua)/.test(one.name))
  const served = known(uses.served).filter(one => isPlain(one) && !system.has(one))
  const main = new Set([...served, ...known(uses.main), ...loaded, ...interpreters])
  const sources = new Set([...main].map(({ source }) => source))
  const running = new Set(active.filter(unit => !units.includes(unit)).map(unit => unit.replace(/@.*/, '@.service')))
  const runsOther = (one: Package): boolean => unitsIn(one).some(unit => running.has(unit))
  const foreign = new Set(all.filter(runsOther).map(({ source }) => source)).difference(sources)
  const isForeign = (one: Package): boolean => foreign.has(one.source) && !one.isLibrary

  const named = known(uses.named).filter(one => isOrdinary(one) && !isForeign(one))
  const chosen = new Set<Package>()
  const core = withNeeds([...main, ...named], system, chosen).union(system)
  const bringsNoService = (one: Package): boolean =>
    core.has(one) ||
    withNeeds([one], core)
      .values()
      .every(other => unitsIn(other).length === 0)
  const family = new Set(all.filter(one => sources.has(one.source) && isOrdinary(one) && bringsNoService(one)))
  const isModule = (one: Package): boolean =>
    one.needs.flatMap(candidates).some(other => family.has(other) && one.name.includes(stemOf(other.source)))
  const recommended = [...main].flatMap(({ recommends }) => recommends.flatMap(names => candidates(names).slice(0, 1)))
  const extras = [...all.filter(isModule), ...recommended].filter(one => !isForeign(one) && bringsNoService(one))
  const own = new Set(
    [...main, ...named, ...family, ...extras, ...chosen].filter(
      one => isOrdinary(one) && (main.has(one) || !system.has(one)),
    ),
  )
  const needed = withNeeds(own, system).difference(system)

  const filesOf = (some: Iterable<Package>): string[] => [...some].flatMap(({ files }) => files)
  const taken = new Set(filesOf([...system, ...all.filter(one => isForeign(one) && runsOther(one))]))
  function settingOf(path: string): string | undefined {
    const top = /^\/etc\/[^/]+/.exec(path)?.[0]
    if (top === undefined || isOfHost(path) || taken.has(path) || sharedSettings.test(path)) return undefined
    return taken.has(top) || sharedSettings.test(top) ? path : top
  }
  const settingsIn = (some: Iterable<Package>): string[] => [
    ...new Set(
      filesOf([...some].filter(one => !isForeign(one)))
        .filter(
          path =>
            /^\/etc\/(default|sysconfig)\/[^/]+$/.test(path) ||
            !sharedSettings.test(/^\/etc\/[^/]+/.exec(path)?.[0] ?? ''),
        )
        .flatMap(path => settingOf(path) ?? []),
    ),
  ]
  return {
    packages: [...own].map(({ name }) => name),
    versions: new Map(
      needed
        .union(own)
        .values()
        .map(({ name, version }) => [name, version]),
    ),
    settings: settingsIn(main.union(needed).difference(system)),
    mainSettings: settingsIn(main.union(family).difference(system)),
    folders: [...new Set(filesOf(main.union(family)))].filter(path => path.startsWith('/var/') && !taken.has(path)),
    siblings: all
      .filter(one => sources.has(one.source) && isOrdinary(one))
      .flatMap(unitsIn)
      .filter(unit => running.has(unit) && !unit.includes('@')),
    checksPasswords: filesOf(known(uses.main).filter(isOrdinary)).some(path => path.startsWith('/etc/pam.d/')),
    settingOf,
    isForeign: name => known([name]).some(isForeign),
  }
}
