/** What the services need outside their data, by their own word: packages, files, folders, groups and locales. Gives them to the other machine. */

import { allInOrder, failIf, failure } from '../../common/failure.ts'
import { isOfHost } from '../../common/serviceFiles.ts'
import { isPrintable } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { planBoot } from './bootFolders.ts'
import { apparmorSteps, planSelinux } from './confinement.ts'
import { type Folder, isWithin, outermost } from './folders.ts'
import { clientHostsSteps } from './hosts.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { missingOn, type Right } from './serviceSettings.ts'
import { shell } from './shell.ts'
import { patient, printedLines, rowsOf, type Step, script, valuesOf } from './steps.ts'
import { accountsOf, type Survey } from './survey.ts'

interface File {
  readonly path: string
  readonly bytes: number
  readonly isLink: boolean
  readonly from: string | undefined
}

/** What this host has at the paths of a survey. */
export interface Paths {
  real(path: string): string
  /** Whether no account but root has chosen the way to this file, link or folder. */
  isOfRoot(path: string): boolean
  /** The outer ones first. */
  readonly folders: readonly Folder[]
  /** Files and links, each with its package if it has one. */
  readonly files: readonly File[]
}

/** @param more folders that root names. */
export async function surveyPaths({ remote }: Machine, survey: Survey, more: readonly string[]): Promise<Paths> {
  const isOfKernel = (path: string): boolean => /^\/(dev(?!\/shm\/)|proc|sys)(\/|$)/.test(path)
  const namedByRoot = new Set([...survey.ofRoot, ...more])
  const asked = (kind: string, paths: readonly string[]): string[] =>
    paths
      .filter(path => path.startsWith('/') && !isOfKernel(path) && isPrintable(path) && !path.includes('\t'))
      .map(path => `${kind} ${namedByRoot.has(path) ? 'root' : 'service'} ${path}\n`)
  const { named, trees, folders, data } = survey
  const input = [
    ...asked('named', named),
    ...asked('tree', trees),
    ...asked('folder', [...folders, ...data, ...more]),
  ].join('')
  const lines = input === '' ? [] : await printedLines(remote, shell('look-at-paths'), [], { ...patient, input })
  const rows = (kind: string): string[][] => rowsOf(lines, kind)
  const [reals, packages] = ['real', 'package'].map(kind => new Map(rows(kind) as [string, string][]))
  const ofRoot = new Set(rows('root').flat())
  return {
    isOfRoot: path => ofRoot.has(path),
    real: path => reals!.get(path) ?? path,
    folders: rows('folder').map(([path = '', mode = '', owner = '', group = '', type = '']) => ({
      path,
      mode,
      owner,
      group,
      type,
    })),
    files: [...rows('file'), ...rows('link')].map(([path = '', bytes]) => ({
      path,
      bytes: Number(bytes ?? 0),
      isLink: bytes === undefined,
      from: packages!.get(path),
    })),
  }
}

export interface Needs {
  /** Those of this host. */
  readonly packages: readonly string[]
  /** The packages for the missing locales, which this host need not have. */
  readonly locales: readonly string[]
  /** Files and links to copy, besides the usual settings. */
  readonly files: readonly string[]
  /** Those of them that an account may have chosen. */
  readonly reported: ReadonlyMap<string, Right>
  /** On the other machine, after its packages and before its settings. */
  readonly steps: readonly Step[]
  /** After its settings. */
  readonly check: readonly Step[]
  /** The same, also if no settings are copied. */
  readonly sameData: readonly Step[]
  readonly warnings: readonly string[]
}

/** A larger file is no setting, key or extension. */
const mostBytes = 30 * 2 ** 20
/** Debian makes this certificate for each host. It travels only if a file of root names it, as a setting of the application. */
const ofEachHost = /\/ssl-cert-snakeoil\.\w+$/
/** The links of the system, and what packages and the services themselves write. */
const notCopied = /^\/((s?bin|lib\w*|var\/(run|lock))$|(dev|run|tmp|var\/(tmp|log))\/)/

/** The system obeys a file in these places by itself, whatever the service does. */
const obeyed =
  /^\/(boot|root|var\/(spool\/cron|lib\/(apt|dnf|dpkg|rpm|systemd|tandem)))\/|\/\.ssh\/|^\/etc\/[^/]+\.d\/.*\.res$|^\/etc\/(ld\.so\.|rc[.\d]|(ana)?cron|sudoers|nologin|(apparmor\.d|apt|default|dnf|ha\.d|init\.d|netplan|network|NetworkManager|security|selinux|ssh|sysconfig)\/)|^\/(etc|(usr\/(local\/)?)?lib)\/(systemd|udev|(binfmt|exports|logrotate|modprobe|modules-load|pam|profile|sysctl|sysusers|tmpfiles|yum\.repos)\.d)\//

export const isObeyed = (path: string): boolean => obeyed.test(path)

function isCopied({ path, isLink, from }: File): boolean {
  // The administrator may have replaced a folder of a package, or one for logs, by a link.
  if (isLink && /^\/var\/(lib|log|spool|cache)\/./.test(path)) return true
  const isOwn = from === undefined || path.startsWith('/etc/')
  return isOwn && !notCopied.test(path) && !isOfHost(path) && !ofEachHost.test(path)
}

export const networkTypes = /^(nfs|cifs|smb|ceph|fuse)/

/** @param moving the folders that go to the replicated disk, or that each node has for its own data. */
export async function findNeeds(pair: Pair, survey: Survey, paths: Paths, moving: readonly string[]): Promise<Needs> {
  const [here, there] = pair
  const stays = ({ path }: { readonly path: string }): boolean => !moving.some(folder => isWithin(path, folder))
  const all = paths.files.filter(stays)
  const accounts = accountsOf(survey)
  const unsure = [...all, ...paths.folders.filter(stays)].flatMap(({ path }) => (paths.isOfRoot(path) ? [] : path))
  const rights = await rightsTo(here, accounts, unsure)
  const isAllowed = ({ path }: { readonly path: string }): boolean => paths.isOfRoot(path) || rights.has(path)
  const wanted = all.filter(isCopied).filter(isAllowed)
  const held = wanted.filter(({ path }) => isObeyed(path) && !paths.isOfRoot(path))
  const own = wanted.filter(file => !held.includes(file))
  const unread = all.filter(file => isCopied(file) && !isAllowed(file) && survey.named.includes(file.path))
  const large = own.find(({ bytes }) => bytes > mostBytes)
  if (large && (await missingOn(there, [large.path])).length > 0)
    throw failure`the service needs ${large.path}, which is in no package and too large to be copied with the settings\nCopy it to ${there.name}.`
  const folders = paths.folders.filter(stays).filter(isAllowed)
  const folderPaths = folders.map(({ path }) => path)
  const missing = folders.length === 0 ? [] : await missingOn(there, folderPaths)
  const lacking = folders.filter(({ path }) => missing.includes(path))
  const shared = lacking.find(({ type }) => networkTypes.test(type))
  if (shared)
    throw failure`the service uses ${shared.path}, which ${here.name} mounts from a file server, and which ${there.name} lacks\nMount it on ${there.name} too.`
  const locales = await planLocales(pair, survey.locales)
  const filePaths = all.filter(isAllowed).map(({ path }) => path)
  const boot = await planBoot(pair, survey, folders, filePaths)
  const selinux = await planSelinux(pair, survey.domains, [...moving, ...folderPaths, ...filePaths])
  const files = [...own.filter(({ bytes }) => bytes <= mostBytes).map(({ path }) => path), ...boot.files]
  // A link to the data leads nowhere yet, and systemd makes the folders below /run at the start of a service.
  const access = await planAccess(pair, survey.users, [
    ...files.filter(path => stays({ path: paths.real(path) })),
    ...folderPaths.filter(path => !path.startsWith('/run/')),
  ])
  const unlike = await allInOrder(survey.alike.map(fact => whyNotAlike(pair, fact)))
  failIf(unlike.filter((_, at) => survey.alike[at]!.isObstacle).flat()[0])
  const certificate = all.some(({ path }) => ofEachHost.test(path)) ? ['ssl-cert'] : []
  return {
    packages: [
      ...new Set([...all.filter(isAllowed).flatMap(({ from }) => from ?? []), ...certificate, ...selinux.packages]),
    ],
    locales: locales.packages,
    files,
    reported: new Map(
      files.flatMap(path => (paths.isOfRoot(path) ? [] : [[path, rights.get(path) ?? 'add'] as const])),
    ),
    warnings: [
      ...unlike.flat(),
      ...boot.warnings,
      ...selinux.warnings,
      ...held.map(
        ({ path }) =>
          `only the service names ${path}, which the system itself would obey, so it is not copied; if ${there.name} needs it, copy it yourself`,
      ),
      ...unread.map(
        ({ path }) =>
          `the service names ${path}, which ${listed(accounts)} cannot read, so that is no reason to copy it`,
      ),
    ],
    steps: [
      ...clientHostsSteps(pair, survey.clientNames),
      ...locales.steps,
      ...access.steps,
      ...selinux.steps,
      ...(lacking.length === 0 ? [] : [foldersStep(there, lacking, accounts, rights)]),
      ...boot.steps,
    ],
    check: [...apparmorSteps(there, files), ...access.check],
    sameData: survey.data.length === 0 ? [] : [sameDataStep(pair, survey.data, paths, moving)],
  }
}

/** Only the paths that one of the accounts can read or find on this host get a right. */
export async function rightsTo(
  { remote }: Machine,
  accounts: readonly string[],
  paths: readonly string[],
): Promise<ReadonlyMap<string, Right>> {
  const input = paths.map(path => `${path}\n`).join('')
  const lines = input === '' ? [] : await printedLines(remote, shell('may-see'), accounts, { ...patient, input })
  const chosen = new Set(valuesOf(lines, 'adds'))
  return new Map(valuesOf(lines, 'sees').map(path => [path, chosen.has(path) ? 'own' : 'add']))
}

async function whyNotAlike(pair: Pair, { script: text, warning }: Survey['alike'][number]): Promise<string[]> {
  const [own = [], theirs = []] = await allInOrder(pair.map(({ remote }) => printedLines(remote, text)))
  const line = own.find(one => !theirs.includes(one))
  return line === undefined ? [] : [warning(line, pair[1].name)]
}

/** Otherwise the service would start there on other data, such as the empty database of its package. */
function sameDataStep([here, there]: Pair, data: readonly string[], { real }: Paths, moving: readonly string[]): Step {
  // The links within the data come with the data.
  const ways = outermost(data)
  return {
    node: there.name,
    says: `see that the paths of the data lead to the same folders as on ${here.name}`,
    async run() {
      const theirs = await printedLines(there.remote, 'realpath -m -- "$@"', ways)
      const isMoving = (path: string): boolean => moving.some(folder => isWithin(path, folder))
      const at = ways.findIndex((path, nth) => theirs[nth] !== real(path) && !isMoving(theirs[nth] ?? ''))
      if (at >= 0)
        throw failure`${ways[at]} leads to ${real(ways[at]!)} on ${here.name}, but to ${theirs[at]} on ${there.name}; make the symbolic links equal`
    },
  }
}

function foldersStep(
  { remote, name }: Machine,
  folders: readonly Folder[],
  accounts: readonly string[],
  rights: ReadonlyMap<string, Right>,
): Step {
  const args = folders.flatMap(({ path, mode, owner, group }) => [path, mode, owner, group, rights.get(path) ?? 'all'])
  // Packages make most of these.
  const own = outermost(folders.map(({ path }) => path)).filter(path => !/^\/(usr\/(lib|share)|run|etc)\//.test(path))
  return {
    node: name,
    says: `make the folders of the service that are still missing${own.length === 0 ? '' : `, such as ${listed(own)}`}`,
    run: () => script(remote, shell('make-folders'), [accounts.join(' '), ...args]),
  }
}

/** The C library takes de_DE.UTF-8 and de_DE.utf8 for the same. */
const sameLocale = (name: string): string => name.replace(/\.[^@]*/, set => `.${set.toLowerCase().replace(/\W/g, '')}`)

async function planLocales([here, there]: Pair, wanted: readonly string[]) {
  const names = [
    ...new Map(wanted.filter(name => !/^(C(\..*)?|POSIX|)$/.test(name)).map(name => [sameLocale(name), name])).values(),
  ]
  const lackedBy = async ({ remote }: Machine): Promise<string[]> => {
    const has = names.length === 0 ? [] : await printedLines(remote, 'locale -a')
    return names.filter(name => !/^[\w.@-]+$/.test(name) || !has.map(sameLocale).includes(sameLocale(name)))
  }
  const [unknown] = await lackedBy(here)
  if (unknown !== undefined)
    throw failure`the service uses the locale ${unknown}, which ${here.name} does not have any more, so it would not start again\nInstall that locale.`
  const missing = await lackedBy(there)
  if (missing.length === 0) return { packages: [], steps: [] }
  const lines = await printedLines(
    here.remote,
    'for name; do echo "$name $(LC_ALL=$name locale charmap)"; done',
    missing,
  )
  const isDebian = there.installer === 'apt'
  // locale-gen knows a character set only by its official name.
  const official = lines.map(line => line.replace(/^([^.\s]+)\.[^@\s]*(\S*) (\S+)$/, '$1.$3$2 $3'))
  const step: Step = {
    node: there.name,
    says: `add the ${missing.length > 1 ? 'locales' : 'locale'} ${listed(missing)}`,
    async run() {
      if (isDebian) await script(there.remote, shell('add-locales'), official, patient)
      const [still] = await lackedBy(there)
      if (still) throw failure`${there.name} still lacks a locale: ${still}`
    },
  }
  return {
    packages: isDebian ? ['locales'] : missing.map(name => `glibc-langpack-${name.split(/[_.]/)[0]}`),
    steps: [step],
  }
}

/** The user of a service may read its key through a group. */
async function planAccess([here, there]: Pair, users: readonly string[], paths: readonly string[]) {
  const [steps, allowed] = [[] as Step[], new Map<string, readonly string[]>()]
  const mayUse = ({ remote }: Machine, user: string): Promise<string[]> =>
    printedLines(remote, shell('may-use'), [user, ...paths])
  const groupsOn = ({ remote }: Machine, user: string): Promise<string[]> =>
    printedLines(remote, `id -Gn -- "$1" | tr ' ' '\\n'`, [user])
  for (const user of users.filter(name => name !== 'root')) {
    const [own, theirs] = await allInOrder([groupsOn(here, user), groupsOn(there, user)])
    if (own.length === 0) continue // systemd makes the user at each start
    allowed.set(user, await mayUse(here, user))
    const groups = own.slice(1).filter(group => !theirs.includes(group))
    const add = 'user=$1; shift; for group; do groupadd --system -f "$group"; usermod -aG "$group" "$user"; done'
    if (groups.length > 0)
      steps.push({
        node: there.name,
        says: `add ${user} to the ${groups.length > 1 ? 'groups' : 'group'} ${listed(groups)}`,
        run: () => script(there.remote, add, [user, ...groups]),
      })
  }
  async function run(): Promise<void> {
    for (const [user, uses] of allowed) {
      const theirs = await mayUse(there, user)
      const [, how, path] = /^(.) (.*)/.exec(uses.find(line => !theirs.includes(line)) ?? '') ?? []
      if (path !== undefined)
        throw failure`${user} may ${how === 'w' ? 'write to' : 'read'} ${path} on ${here.name}, but not on ${there.name}; make them equal`
    }
  }
  const says = `see that ${listed([...allowed.keys()])} can use the same files and folders as on ${here.name}`
  return { steps, check: allowed.size === 0 ? [] : [{ node: there.name, says, run }] }
}
