/**
 * The survey of an application: all that the units of a group need on their host. It asks systemd, /proc and the package manager, and
 * follows the paths that settings name. `tandem setup`, `sync`, `node add`, `node replace` and the comparison of the status use it.
 */

import { posix } from 'node:path'
import { allInOrder } from '../../common/failure.ts'
import { type Compared, isOfHost, unitsOf } from '../../common/serviceFiles.ts'
import { isPrintable } from '../../common/untrustedText.ts'
import { type Account, accountsOn, isAdministrator, isPerson } from './accounts.ts'
import { isWithin, ofSystem, outermost } from './folders.ts'
import { findJobs, type Job } from './jobs.ts'
import type { Machine } from './machine.ts'
import { isObeyed, networkTypes, ofEachHost, type Paths, surveyPaths } from './needs.ts'
import { type Belongings, belongingsOf, type Installation, installationOn } from './packageGraph.ts'
import { askedByRecipe, isOfRecipe, knowsItsData, surveySites } from './recipes.ts'
import { shell } from './shell.ts'
import { endless, patient, printedLines, rowsOf, valuesOf } from './steps.ts'
import { joinSurveys, type Survey } from './survey.ts'

export interface OwnFolder {
  readonly path: string
  /** No account but root has chosen it. */
  readonly byRoot: boolean
  /** Only deployments change it, or the renewal of a certificate. Otherwise clients can write to it. */
  readonly isDeployed: boolean
  /** A process has a file there open for writing, so a copy of it would be torn. */
  readonly isOpen: boolean
  /** It has a site or a program. */
  readonly isCode: boolean
  /** It has at most one first page. */
  readonly isBare: boolean
  readonly files: number
  readonly bytes: number
}

export interface Application {
  readonly survey: Survey
  readonly installation: Installation
  readonly packages: readonly string[]
  /** Of these and all that they need. */
  readonly versions: ReadonlyMap<string, string>
  /** Files and folders that root has named, and that the nodes need alike: settings, units, jobs and single programs. */
  readonly settings: readonly string[]
  readonly folders: readonly OwnFolder[]
  readonly jobs: readonly Job[]
  readonly accounts: readonly Account[]
  readonly checksPasswords: boolean
  /** Other units of the same software that write to its folders, so that they must move with it. */
  readonly companions: readonly string[]
}

export interface Scope extends Compared {
  /** Without `.service`. */
  readonly units: readonly string[]
  /** The folders that come with the group: those on its disks, and the kept ones. */
  readonly moving: readonly string[]
}

/** A path, and whether root has chosen it. */
interface Mention {
  readonly path: string
  readonly byRoot: boolean
  /** code: a program, or a folder that is served. state: the service may write there. */
  readonly as?: 'code' | 'state'
}

/** Each host has its own, or can do without. */
const fleeting =
  /^\/(dev|proc|sys|run|tmp|boot|root|var\/(run|lock|tmp|log|cache|backups|lib\/(apt|dnf|dpkg|rpm|systemd|tandem|sss|ucf|misc|php|nginx|apache2|httpd|haproxy)))(\/|$)/
const containers = /^\/(srv|opt|mnt|media|var\/(opt|local)|usr\/local(\/(s?bin|lib|share|etc|libexec))?)$/
/** The folder of one application, or of one account. */
const topFolder =
  /^\/(var\/(lib(\/private)?|spool|www|opt|local)|home\/[^/]+|usr\/local\/(lib|share|etc|libexec|s?bin)|usr\/(local|lib|share|s?bin)|[^/]+)\/[^/]+/
/** A program renews the certificates in these folders. */
export const renewed = ['/etc/letsencrypt', '/var/lib/dehydrated']

const isEmpty = ({ units, added }: Scope): boolean => units.length + added.length === 0

export async function surveyApplication(machine: Machine, scope: Scope): Promise<Application> {
  const { remote } = machine
  const { units, added, leftOut, moving } = scope
  const known = units.filter(knowsItsData)
  const [web, ofKnown, ofUnknown] = await allInOrder([
    surveySites(machine, units),
    known.length === 0 ? [] : printedLines(remote, shell('ask-processes'), known, patient),
    askUnknown(machine, units),
  ])
  const installation = isEmpty(scope) ? { packages: new Map(), manual: [], active: [] } : await installationOn(machine)
  const said = (key: string, lines: readonly string[] = [...ofKnown, ...ofUnknown]): string[] => valuesOf(lines, key)
  const owners = ownersOn(machine)
  const ownUnits = said('process').map(line => line.split(' ')[0]!.replace(/(\.service)?$/, '.service'))
  const programs = [...said('program'), ...said('runs')]
  const sites = web.sites.filter(path => web.ofRoot.includes(path))
  const uses = {
    main: [...(await owners([...said('unit'), ...programs])), ...added.filter(word => !word.startsWith('/'))],
    served: await owners(sites.filter(path => !/^\/usr\/share\/(doc|javascript)$/.test(path))),
    loaded: await owners(said('loads')),
  }
  let belongings = belongingsOf(installation, { ...uses, named: [] }, ownUnits)

  const byRoot = (paths: readonly string[], as?: Mention['as']): Mention[] =>
    paths.map(path => ({ path, byRoot: true, ...(as && { as }) }))
  const isData = (path: string): boolean => !/\.(log|pid|lock)$|\/logs?\//.test(path)
  const open = [...said('root-writes', ofUnknown), ...said('writes', ofUnknown)].filter(isData)
  const places = new Places(machine, scope)
  await places.add([
    ...byRoot([...said('unit'), ...said('text'), ...said('argument', ofUnknown)]),
    ...byRoot([...said('program'), ...sites], 'code'),
    // What pip or gem has installed.
    ...byRoot(
      said('runs').map(path => `/usr/local/lib/${posix.basename(path)}`),
      'code',
    ),
    ...byRoot(
      [...said('state', ofUnknown), ...said('home', ofUnknown), ...said('root-writes', ofUnknown).filter(isData)],
      'state',
    ),
    ...byRoot(ofUnknown.length === 0 ? [] : belongings.folders.filter(path => !isOfRecipe(path))),
    ...byRoot(
      added.filter(word => word.startsWith('/')),
      'code',
    ),
    ...byRoot(web.named.filter(path => web.ofRoot.includes(path))),
    ...said('writes', ofUnknown)
      .filter(isData)
      .map(path => ({ path, byRoot: false })),
  ])
  await places.follow(
    4,
    belongings.mainSettings.filter(path => !askedByRecipe.test(path)),
  )
  // A unit names a program, the program its settings, and these name the data.
  for (let round = 0; round < 3; round++)
    await places.follow(
      2,
      places.texts(belongings).filter(path => !askedByRecipe.test(path)),
    )

  const candidates = places.folders(web)
  const jobs = await findJobs(machine, installation, units, [
    ...sites,
    ...moving,
    ...candidates.map(({ path }) => path),
  ])
  const ofJobs = jobs.flatMap(({ files }) => files)
  await places.add(byRoot(ofJobs))
  await places.follow(1, ofJobs, 'files')
  const named = await owners([
    ...places.files(),
    ...candidates.map(({ path }) => path).filter(path => renewed.includes(path)),
  ])
  belongings = belongingsOf(installation, { ...uses, named }, ownUnits)

  const accounts = isEmpty(scope) ? [] : await accountsOn(machine)
  const uids = said('process').map(line => line.split(' ') as [string, string])
  const users = accounts.filter(({ name, uid }) => web.users.includes(name) || uids.some(([, one]) => one === `${uid}`))
  const looked = await lookAt(machine, candidates, [...moving, ...leftOut])
  const folders = looked.flatMap(one => judge(one, scope, users, actsAsRoot(ofUnknown), open))
  const { checksPasswords } = belongings
  const onDisks = checksPasswords
    ? await lookAt(
        machine,
        moving.map(path => ({ path })),
        [],
        3,
      )
    : []
  const owning = [...looked.filter(({ path }) => folders.some(one => one.path === path)), ...onDisks].flatMap(
    ({ owners }) => owners,
  )
  const logsIn = (one: Account): boolean => checksPasswords && isPerson(one) && one.hash !== '' && !isAdministrator(one)
  const clients = said('client', ofUnknown)
  const isWanted = (path: string): boolean => ![...moving, ...leftOut].some(folder => isWithin(path, folder))
  const settings = [...belongings.settings, ...places.settings(belongings), ...(await addedToSites(machine, sites))]
  const needed = places.named(belongings).filter(({ path }) => isWanted(path))
  const ofRoot = needed.filter(({ byRoot }) => byRoot).map(({ path }) => path)
  const warnings = [
    ...said('login', ofUnknown).map(
      home =>
        `${home} has mail, but also keys for ssh, so it stays on this host. Move that mail to /var/mail or another folder`,
    ),
    ...places
      .chosenSites(web)
      .map(
        path =>
          `the site in ${path} is not copied, because another account than root can choose that folder. To copy it, name it with --with`,
      ),
  ]
  return {
    survey: joinSurveys([
      web,
      {
        named: needed.map(({ path }) => path),
        ofRoot: [...ofRoot, ...folders.flatMap(({ path, byRoot }) => (byRoot ? path : []))],
        folders: folders.map(({ path }) => path),
        users: users.filter(({ uid }) => uid !== 0 && ofUnknown.length > 0).map(({ name }) => name),
        warnings,
      },
    ]),
    installation,
    packages: belongings.packages.filter(name => !leftOut.includes(name)),
    versions: belongings.versions,
    settings: outermost(settings)
      .filter(path => isWanted(path) && !folders.some(one => isWithin(path, one.path)))
      .sort(),
    folders,
    jobs: jobs.filter(({ files }) => files.every(isWanted)),
    accounts: accounts.filter(
      one =>
        one.uid !== 0 &&
        !leftOut.includes(one.name) &&
        (users.includes(one) || owning.includes(`${one.uid}`) || clients.includes(one.name) || logsIn(one)),
    ),
    checksPasswords,
    companions: await companionsOf(machine, belongings.siblings, folders),
  }
}

/** The services without a recipe that finds their data. A table adds what their settings do not name. */
async function askUnknown({ remote }: Machine, units: readonly string[]): Promise<string[]> {
  const unknown = units.filter(unit => !knowsItsData(unit))
  const scripts = [
    shell('ask-processes'),
    ...(unknown.some(unit => unitsOf.mail.test(unit)) ? [shell('ask-mail'), 'echo process mail 0'] : []),
    ...(unknown.some(unit => unitsOf.samba.test(unit)) ? [`pdbedit -L 2>/dev/null | sed 's/:.*//; s/^/client /'`] : []),
  ]
  return unknown.length === 0 ? [] : printedLines(remote, scripts.join('\n'), unknown, patient)
}

/** Such a service can write anywhere, or takes on the accounts of its clients. */
function actsAsRoot(lines: readonly string[]): boolean {
  const processes = valuesOf(lines, 'process').map(line => line.split(' '))
  return Map.groupBy(processes, ([unit]) => unit)
    .values()
    .some(ofUnit => ofUnit.every(([, uid]) => uid === '0'))
}

/** Returns the function that gives the packages which have one of some paths. */
const ownersOn =
  ({ remote }: Machine) =>
  async (paths: readonly string[]): Promise<string[]> => {
    if (paths.length === 0) return []
    const lines = await printedLines(remote, shell('packages-of'), [], { ...patient, input: `${paths.join('\n')}\n` })
    return [...new Set(rowsOf(lines, 'package').map(([, name = '']) => name))]
  }

/** What an administrator has added to a site that a package has brought, such as a plugin. */
async function addedToSites({ remote }: Machine, sites: readonly string[]): Promise<string[]> {
  const ofPackages = sites.filter(path => /^\/usr\/share\/(?!doc$|javascript$)/.test(path))
  if (ofPackages.length === 0) return []
  const find = `find "$@" -maxdepth 4 -name __pycache__ -prune -o ! -name '*.before-tandem-*' -print 2>/dev/null || :`
  const found = await printedLines(remote, find, ofPackages, patient)
  const lines = await printedLines(remote, shell('packages-of'), [], { ...patient, input: `${found.join('\n')}\n` })
  const packaged = new Set(rowsOf(lines, 'package').map(([path]) => path))
  return found.filter(path => !packaged.has(path) && packaged.has(posix.dirname(path)))
}

interface Candidate {
  readonly path: string
  readonly isOfAccount?: boolean
  readonly as?: Mention['as']
}

/** The paths that have been mentioned so far, and what lies there. */
class Places {
  private readonly found: (Mention & { readonly real: string; readonly paths: Paths })[] = []
  private readonly read = new Set<string>()
  private readonly machine: Machine
  private readonly scope: Scope

  constructor(machine: Machine, scope: Scope) {
    this.machine = machine
    this.scope = scope
  }

  async add(mentions: readonly Mention[], only?: 'files'): Promise<void> {
    const isNew = (one: Mention): boolean =>
      isPrintable(one.path) &&
      !fleeting.test(one.path) &&
      !this.found.some(({ path, byRoot, as }) => path === one.path && (byRoot || !one.byRoot) && (as || !one.as))
    const fresh = mentions.filter(isNew)
    const named = fresh.map(({ path }) => path)
    const ofRoot = fresh.filter(({ byRoot }) => byRoot).map(({ path }) => path)
    const paths = await surveyPaths(this.machine, joinSurveys([{ named, ofRoot }]), [])
    for (const one of fresh) {
      const real = paths.real(one.path)
      const exists = [...paths.files, ...(only ? [] : paths.folders)].some(({ path }) => path === real)
      if (exists && !fleeting.test(real))
        this.found.push({ ...one, byRoot: one.byRoot && paths.isOfRoot(real), real, paths })
    }
  }

  /** Adds what the text of these files and folders names. */
  async follow(depth: number, paths: readonly string[], only?: 'files'): Promise<void> {
    const unread = [...new Set(paths)].filter(path => !this.read.has(path))
    if (unread.length === 0) return
    for (const path of unread) this.read.add(path)
    const lines = await printedLines(this.machine.remote, shell('named-in'), [`${depth}`, ...unread], patient)
    const mentions = ['root', 'service'].flatMap(key =>
      valuesOf(lines, key).map(path => ({ path, byRoot: key === 'root' })),
    )
    await this.add(
      mentions.filter(({ path }) => !isOfHost(path) && !isOfRecipe(path)),
      only,
    )
  }

  private fileOf({ real, paths }: (typeof this.found)[number]) {
    return paths.files.find(({ path }) => path === real)
  }

  files(): string[] {
    return this.found.filter(one => one.byRoot && this.fileOf(one)).map(({ real }) => real)
  }

  /** The text that no package has brought: own units, settings, programs and sites. */
  texts(belongings: Belongings): string[] {
    const own = this.found.filter(one => one.byRoot && this.fileOf(one)?.from === undefined)
    return own.flatMap(one => {
      if (one.real.startsWith('/etc/'))
        return renewed.some(path => isWithin(one.real, path))
          ? []
          : (belongings.settingOf(one.real) ?? (this.fileOf(one) ? one.real : []))
      const folder = one.as === 'code' || this.fileOf(one) ? topFolder.exec(one.real)?.[0] : undefined
      return folder === undefined || one.as === 'state' || /^\/usr\/(?!local\/)/.test(folder) ? [] : [folder, one.real]
    })
  }

  /** The single files whose packages, folders and rights `needs.ts` looks after. */
  named(belongings: Belongings): Mention[] {
    return this.found.filter(one => {
      const file = this.fileOf(one)
      if (file === undefined || isOfHost(one.real) || belongings.isForeign(file.from ?? '')) return false
      return one.real.startsWith('/etc/')
        ? belongings.settingOf(one.real) !== undefined
        : file.from !== undefined && one.byRoot
    })
  }

  settings(belongings: Belongings): string[] {
    return this.found.flatMap(one => {
      const { real, path, byRoot } = one
      const file = this.fileOf(one)
      if (!byRoot || ofEachHost.test(real) || renewed.some(folder => isWithin(real, folder))) return []
      if (/^\/etc\/systemd\/system\/./.test(real)) return real
      if (real.startsWith('/etc/')) {
        const isAdded = this.scope.added.includes(path) && !isOfHost(real)
        const setting = belongings.settingOf(real)
        // Postfix reads its tables from the files that postmap makes of them.
        const tables = setting === real && file ? [`${real}.db`].filter(() => real.endsWith('/aliases')) : []
        return isAdded ? real : setting === undefined ? [] : [setting, ...tables]
      }
      const isAlone = topFolder.exec(real)?.[0] === real && !/^\/var\/(?!www\/)/.test(real)
      return file !== undefined && file.from === undefined && isAlone && one.as !== 'state' && !isObeyed(real)
        ? real
        : []
    })
  }

  /** The folders outside /etc and the packages. One that an account has chosen counts only if it is that account's own. */
  folders(web: Survey): Candidate[] {
    const found = this.found.flatMap((one): Candidate | [] => {
      const { real, paths, byRoot } = one
      const certificates = renewed.find(folder => isWithin(real, folder))
      if (certificates !== undefined) return byRoot ? { path: certificates, as: 'code' } : []
      const file = this.fileOf(one)
      if (/^\/(etc|usr(?!\/local\/))\//.test(real) || file?.from !== undefined) return []
      const top = topFolder.exec(real)?.[0] ?? real
      const isWidened = file !== undefined || web.sites.includes(one.path) || /^\/var\/(lib|spool)\//.test(real)
      const ofAccount = paths.folders.find(({ path, owner }) => owner !== 'root' && isWithin(real, path))?.path
      const path = byRoot ? (isWidened ? top : real) : ofAccount
      const folder = paths.folders.find(other => other.path === path)
      if (path === undefined || folder === undefined || networkTypes.test(folder.type)) return []
      if (
        ofSystem.test(path) ||
        containers.test(path) ||
        (path === '/var/www' && one.as === undefined) ||
        isObeyed(`${path}/`)
      )
        return []
      if (!byRoot)
        return path.startsWith('/home/') && path.split('/').length === 3 ? [] : { path, as: 'state', isOfAccount: true }
      const isProgram = file !== undefined && /^\/(opt|usr\/local)\//.test(real)
      return { path, as: one.as ?? (isProgram ? 'code' : undefined) }
    })
    const { moving, leftOut } = this.scope
    return outermost(found.map(({ path }) => path))
      .filter(path => ![...moving, ...leftOut].some(folder => isWithin(path, folder)))
      .map(path => {
        const kinds = found.filter(one => isWithin(one.path, path)).map(({ as }) => as)
        const isOfAccount = found.every(one => one.path !== path || one.isOfAccount)
        return { path, isOfAccount, as: kinds.includes('state') ? 'state' : kinds.find(Boolean) }
      })
  }

  /** The sites that a file of an account names. */
  chosenSites({ sites, ofRoot }: Survey): string[] {
    const behindLinks = this.found.filter(({ path, byRoot }) => sites.includes(path) && !byRoot).map(({ path }) => path)
    return [...sites.filter(path => !ofRoot.includes(path)), ...behindLinks].filter(
      path => !this.scope.added.includes(path),
    )
  }
}

interface Looked extends Candidate {
  readonly owners: readonly string[]
  readonly writers: readonly string[]
  /** The groups that may write there; `*` stands for all. */
  readonly shared: readonly string[]
  readonly size: readonly number[]
}

async function lookAt(
  { remote }: Machine,
  folders: readonly Candidate[],
  leftOut: readonly string[],
  depth = 64,
): Promise<Looked[]> {
  if (folders.length === 0) return []
  const args = [`${depth}`, leftOut.join('\n'), ...folders.map(({ path }) => path)]
  const lines = await printedLines(remote, shell('look-at-folders'), args, endless)
  return folders.map(folder => {
    const of = (key: string): string[] =>
      rowsOf(lines, key).flatMap(([path, ...values]) => (path === folder.path ? values : []))
    return { ...folder, owners: of('owner'), writers: of('writer'), shared: of('shared'), size: of('size').map(Number) }
  })
}

/** Empty for a folder that the group can do without, such as one in which a package keeps its own notes. */
function judge(
  { path, as, isOfAccount, writers, shared, size: [files = 0, bytes = 0, pages = 0] }: Looked,
  { units, added }: Scope,
  users: readonly Account[],
  isRoot: boolean,
  open: readonly string[],
): OwnFolder[] {
  const isOpen = open.some(file => isWithin(file, path))
  const isInVar = /^\/var\/(lib|spool)\//.test(path)
  const mayWrite =
    writers.some(uid => isRoot || !isPerson({ uid: Number(uid) }) || users.some(user => `${user.uid}` === uid)) ||
    shared.some(
      gid => isRoot || gid === '*' || users.some(user => user.uid !== 0 && user.gids.includes(Number(gid))),
    ) ||
    (isRoot && as === undefined && !isInVar)
  const onlyReads = units.every(unit => unitsOf.reading.test(unit)) || added.includes(path) || renewed.includes(path)
  const isDeployed = !isOpen && (onlyReads || (as !== 'state' && !mayWrite))
  if (isDeployed && as !== 'code' && isInVar) return []
  return [{ path, byRoot: !isOfAccount, isDeployed, isOpen, isCode: as === 'code', isBare: pages === 0, files, bytes }]
}

async function companionsOf(
  { remote }: Machine,
  siblings: readonly string[],
  folders: readonly OwnFolder[],
): Promise<string[]> {
  const found: string[] = []
  for (const unit of folders.some(({ isDeployed }) => !isDeployed) ? siblings : []) {
    const lines = await printedLines(remote, shell('ask-processes'), [unit], patient)
    const files = ['writes', 'root-writes'].flatMap(key => valuesOf(lines, key))
    if (files.some(file => folders.some(({ path }) => isWithin(file, path)))) found.push(unit.replace(/\.service$/, ''))
  }
  return found
}
