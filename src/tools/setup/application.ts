/**
 * The survey of an application: all that the units of a group need on their host. It asks systemd, /proc and the package manager, and
 * follows the paths that settings name. `tandem setup`, `sync`, `node add`, `node replace` and the comparison of the status use it.
 */

import { posix } from 'node:path'
import { allInOrder } from '../../common/failure.ts'
import { unitsOf } from '../../common/serviceFiles.ts'
import { type Account, accountsOn, isAdministrator, isPerson } from './accounts.ts'
import { isWithin, outermost } from './folders.ts'
import { findJobs, isGuarded, type Job } from './jobs.ts'
import type { Machine } from './machine.ts'
import { judge, lookAt, type OwnFolder } from './ownFolders.ts'
import { belongingsOf, type Installation, installationOn } from './packageGraph.ts'
import { type Mention, Places, renewed, type Scope } from './places.ts'
import { askedByRecipe, isOfRecipe, knowsItsData, surveySites } from './recipes.ts'
import { shell } from './shell.ts'
import { patient, printedLines, rowsOf, valuesOf } from './steps.ts'
import { joinSurveys, type Survey } from './survey.ts'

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
      said('runs').flatMap(path => /\/(python|ruby)[\d.]*$/.exec(path)?.[0].replace(/^/, '/usr/local/lib') ?? []),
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
      .filter(path => isData(path) || path.startsWith('/var/log/'))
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

  const accounts = isEmpty(scope) ? [] : await accountsOn(machine)
  const { checksPasswords } = belongings
  const logsIn = (one: Account): boolean => checksPasswords && isPerson(one) && one.hash !== '' && !isAdministrator(one)
  const clients = said('client', ofUnknown)
  // Such a service works with the rights of each client. Mail servers and Samba say themselves where.
  const usesHomes = said('homes', ofUnknown).length > 0 || (actsAsRoot(ofUnknown) && !units.some(hasOwnPlaces))
  const people = usesHomes ? accounts.filter(one => logsIn(one) || (isPerson(one) && clients.includes(one.name))) : []
  await places.add(
    byRoot(
      people.map(({ home }) => home),
      'state',
    ),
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
    ...[...moving, ...candidates.map(({ path }) => path)].filter(path => renewed.includes(path)),
  ])
  belongings = belongingsOf(installation, { ...uses, named }, ownUnits)

  const uids = said('process').map(line => line.split(' ') as [string, string])
  const users = accounts.filter(({ name, uid }) => web.users.includes(name) || uids.some(([, one]) => one === `${uid}`))
  const looked = await lookAt(machine, candidates, [...moving, ...leftOut])
  const folders = looked.flatMap(one => judge(one, scope, users, actsAsRoot(ofUnknown), open))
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
  const isWanted = (path: string): boolean => ![...moving, ...leftOut].some(folder => isWithin(path, folder))
  const settings = [
    ...belongings.settings,
    ...places.settings(belongings),
    ...(await addedToSites(machine, sites)),
    ...jobs.filter(isGuarded).flatMap(({ files }) => files),
  ]
  const needed = places.named(belongings).filter(({ path }) => isWanted(path))
  const ofRoot = needed.filter(({ byRoot }) => byRoot).map(({ path }) => path)
  const room = await roomFor(
    machine,
    ofUnknown.length === 0 ? [] : places.fleeting.filter(({ path }) => isWanted(path)),
  )
  const warnings = [
    ...room.warnings,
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
        ofRoot: [...ofRoot, ...room.ofRoot, ...folders.flatMap(({ path, byRoot }) => (byRoot ? path : []))],
        folders: [...folders.map(({ path }) => path), ...room.folders],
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

/** The folders for logs, caches and sockets, without which a service does not start. */
async function roomFor({ remote }: Machine, mentions: readonly Mention[]) {
  const look = async (some: readonly Mention[]): Promise<string[]> =>
    some.length === 0
      ? []
      : printedLines(remote, shell('look-at-room'), [...new Set(some.map(({ path }) => path))], patient)
  const [lines, ofRoot] = await allInOrder([look(mentions), look(mentions.filter(({ byRoot }) => byRoot))])
  const warnings = [
    ...valuesOf(lines, 'cache').map(
      path =>
        `what the service writes to ${path} stays on this host, as a cache. If it is more than that, add: --mount ${path}`,
    ),
    ...valuesOf(lines, 'log').map(
      path =>
        `the service cannot make its log ${path} anew, so the other node needs an empty file of that name, with the same owner`,
    ),
  ]
  return { folders: valuesOf(lines, 'folder'), ofRoot: valuesOf(ofRoot, 'folder'), warnings }
}

const hasOwnPlaces = (unit: string): boolean => unitsOf.mail.test(unit) || unitsOf.samba.test(unit)

const askSamba = `pdbedit -L 2>/dev/null | sed 's/:.*//; s/^/client /'
[ "$(testparm -s --section-name=homes --parameter-name='read only' 2>/dev/null)" != No ] || echo homes writable`

/** The services without a recipe that finds their data. A table adds what their settings do not name. */
async function askUnknown({ remote }: Machine, units: readonly string[]): Promise<string[]> {
  const unknown = units.filter(unit => !knowsItsData(unit))
  const scripts = [
    shell('ask-processes'),
    ...(unknown.some(unit => unitsOf.mail.test(unit)) ? [shell('ask-mail'), 'echo process mail 0'] : []),
    ...(unknown.some(unit => unitsOf.samba.test(unit)) ? [askSamba] : []),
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
