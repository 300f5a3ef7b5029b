/**
 * The checks and steps that a disk or a database adds to `tandem setup`. The service of this host runs during all steps but the
 * last few.
 */

import { randomUUID } from 'node:crypto'
import { serviceOf } from '../../agents/resolve.ts'
import { span } from '../../common/duration.ts'
import { allInOrder, failIf, failure } from '../../common/failure.ts'
import { servesUnheardMs } from '../../common/fenceTurn.ts'
import { usualFolders } from '../../common/folders.ts'
import { isMine } from '../../common/hostNetwork.ts'
import { isWildcard } from '../../common/listening.ts'
import { comparedIn, settingsOf } from '../../common/serviceFiles.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import { isReliable } from '../../config/watchdog.ts'
import { watchdogFacts } from '../../files/watchdogFacts.ts'
import { megabytes, type ProgressBar } from '../../system/progress.ts'
import type { SetupAnswers } from './answers.ts'
import type { Application } from './application.ts'
import { type DataAnswers, ownMountFor, whyNoMount } from './dataAnswers.ts'
import {
  accountsStep,
  awaitCopyStep,
  checkServer,
  credentialsFile,
  databaseResource,
  databaseSection,
  firstSettingsSteps,
  hasDebianPassword,
  hasRootPassword,
  inspectServer,
  newPasswords,
  ownFilesStep,
  reachStep,
  restartStep,
  type Server,
  serverUnit,
  settingsFile,
  startServerStep,
} from './database.ts'
import { hostsOf } from './databaseAccounts.ts'
import { certificateSteps } from './databaseTls.ts'
import {
  diskBootSteps,
  fileSystemStep,
  firstCopyStep,
  fullCopyStep,
  handlerStep,
  lastCopyStep,
  moveAsideStep,
  releaseStep,
  resourceStep,
  unusedScript,
} from './diskSteps.ts'
import { chooseDisks } from './disks.ts'
import { chooseResource, deviceOf, fileOf, loadModule, resourceText } from './drbdResource.ts'
import type { Storage } from './files.ts'
import { type DataFolders, findFolders, hasRoom, isWithin, nameOnDisk, ofSystem, outermost } from './folders.ts'
import { freeBindSteps } from './freeBind.ts'
import { keptIn } from './keptFolders.ts'
import type { Machine } from './machine.ts'
import { type Paths, surveyPaths } from './needs.ts'
import type { Network, Pair } from './networks.ts'
import { checkOpenFiles, sayOtherUsers } from './otherUsers.ts'
import { ownersSteps } from './owners.ts'
import { writtenAtOnce } from './ownFolders.ts'
import type { PlacedAnswers } from './placeFolders.ts'
import { whyPortIsClosed } from './probes.ts'
import type { Program } from './programs.ts'
import { mariadb, type Recipe, recipesOf, surveyServices } from './recipes.ts'
import type { Outline } from './record.ts'
import { newEnding, ownDataOn, planSecondNode, type SecondNode, type SettingsTools } from './secondNode.ts'
import { checkNoPipes, type Edit, editSteps, missingOn } from './serviceSettings.ts'
import { dependentsOf } from './services.ts'
import { shell, withTrust } from './shell.ts'
import { filesStep, isTrue, type NewFile, printedLines, type Step, script, undoneBy } from './steps.ts'
import { accountsOf, joinSurveys, type Survey } from './survey.ts'
import { timesOf } from './times.ts'
import { updateSteps } from './updates.ts'
import { compareVersions } from './versions.ts'
import { wayOfCopyStep } from './wayOfCopy.ts'

export interface DataTools extends SettingsTools {
  readonly bar: ProgressBar
  /** Whether a trial follows: by `--prove`, or unless the administrator declines it. */
  readonly trial: 'ordered' | 'offered' | 'none'
  /** For a pair that runs: the units of the group that are stopped too. */
  readonly running?: { readonly paused: readonly string[] } | undefined
}

/** The steps of a disk or a database, by their place among the usual ones. */
interface Phases {
  /** Before any package is installed. */
  readonly first: readonly Step[]
  /** When the other machine has its packages and settings, and its services are stopped. */
  readonly prepare: readonly Step[]
  /** While the service of this host is stopped. */
  readonly stopped: readonly Step[]
}

interface Part extends Phases {
  readonly programs: readonly Program[]
  /** Shown in the plan. The steps write them. */
  readonly shown: readonly NewFile[]
}

export interface DataPlan extends Part {
  readonly storage: Storage
  readonly second: SecondNode
  readonly aboutDisk: readonly string[]
  /** After the packages, before anything else is changed. */
  readonly checks: readonly Step[]
  readonly settings: readonly Step[]
  readonly outline: Outline
  readonly mayUndo: string | undefined
  /** Paragraphs on the other users of the service, and on how long it is stopped. */
  readonly about: readonly string[]
}

interface Site {
  readonly pair: Pair
  readonly answers: PlacedAnswers
  readonly data: DataAnswers
  /** For the replication. */
  readonly network: Network
  readonly ending: string
  readonly tools: DataTools
}

/** What the services of this host have said. */
interface Asked {
  /** Of the services that move. */
  readonly moved: Survey
  /** The database that runs on both machines. */
  readonly server: Server | undefined
  /** Of both, and of the application. */
  readonly all: Survey
  readonly paths: Paths
}

/** A database listens there too, besides where it did before. All lie in the network of the clients. */
const neededAddresses = ({ address }: SetupAnswers): string[] => [
  ...address.network.map(one => one.address),
  address.address,
]

const isOnlyOfFirst = ([here, there]: Pair, address: string): boolean =>
  !address.startsWith('127.') && isMine(address, here.interfaces) && !isMine(address, there.interfaces)

async function askServices({ pair, answers, data }: Site): Promise<Asked> {
  const [here] = pair
  const { units } = answers.services
  const unit = data.hasDatabase ? ((await serverUnit(here)) ?? 'mariadb') : undefined
  const databases = [...units, unit ?? ''].filter(one => recipesOf([one]).some(({ ownData }) => ownData))
  const settings = settingsOf(databases)
  await allInOrder(pair.map(machine => checkNoPipes(machine, settings)))
  const needed = neededAddresses(answers)
  const moved = data.disk ? await surveyServices(here, units, answers.group, needed) : {}
  const server = unit === undefined ? undefined : await inspectServer(here, unit, data.roundFloats, needed)
  const all = joinSurveys([moved, server?.survey ?? {}, answers.application.survey])
  failIf(all.obstacles[0])
  const usual = data.disk ? recipesOf(units).flatMap(({ mount }) => mount?.[here.installer] ?? []) : []
  return {
    moved: joinSurveys([moved]),
    server,
    all,
    paths: await surveyPaths(here, all, [...usual, ...(data.disk ? [data.disk.mount, ...data.disk.more] : [])]),
  }
}

/** Plans, and changes nothing. */
export async function planData(
  pair: Pair,
  answers: PlacedAnswers,
  data: DataAnswers,
  links: readonly Network[],
  tools: DataTools,
): Promise<DataPlan> {
  const [here, there] = pair
  const { services, group, address } = answers
  const ending = newEnding()
  // A cable between the machines is better than the network of the clients.
  const site = { pair, answers, data, network: links.at(-1)!, ending, tools }
  const asked = await askServices(site)
  const { server, paths } = asked
  const disk = data.disk && (await planDisk(site, data.disk, asked))
  const database = server && (await planDatabase(site, server, paths, disk?.moving ?? []))
  const moving = disk?.moving ?? []
  const units = [...services.units, ...(server ? [server.unit] : [])]
  const recipes = [...(disk ? recipesOf(services.units) : []), ...(database ? [mariadb] : [])]
  await checkEmpty(pair, recipes, data.erased)
  const { application, compared } = answers
  const second = await planSecondNode(
    pair,
    {
      ...{ application, survey: asked.all, paths, group, units, ending, hasNoData: false },
      moving: [...moving, ...answers.present, ...keptIn(services.words)],
      ownData: database?.folders ?? [],
      leftOut: comparedIn(compared).leftOut,
    },
    tools,
  )
  failIf(second.conflicts[0])
  const { needs } = second
  const changes = disk ? await planChanges(site, asked.moved, disk.folders) : []
  const listening = await allInOrder(
    asked.all.listeners.map(async one => ({ ...one, list: await one.widened(one.running, neededAddresses(answers)) })),
  )
  for (const { title, list } of listening)
    for (const own of list.filter(one => isOnlyOfFirst(pair, one) && !neededAddresses(answers).includes(one)))
      tools.warn(
        `${title} listens on ${own}, which does not move. To let its clients reach ${pair[1].name} in that network, type later: tandem close --listen ADDRESS`,
      )
  const unbound = listening.flatMap(({ bindsFreely, list }) => (bindsFreely ? [] : list))
  const binds = await allInOrder(pair.toReversed().map(machine => freeBindSteps(machine, unbound)))
  const others = await sayOtherUsers(pair, {
    units,
    programs: recipes.flatMap(({ programs }) => programs ?? []),
    folders: moving,
    address: address.address,
    travelling: application.jobs.map(({ name }) => name),
    packaged: [...application.installation.packages.values()].flatMap(({ files }) => files),
    letsRootWrite: server !== undefined && !server.variables.has('super_read_only'),
  })
  const dependents = await dependentsOf(here.remote, services.units)
  for (const warning of [...asked.all.warnings, ...needs.warnings]) tools.warn(warning)
  const parts: readonly Part[] = [disk, database].filter(part => part !== undefined)
  const all = <Key extends keyof Part>(key: Key) => parts.flatMap(part => part[key] as readonly Part[Key][number][])
  // The database is first. If it refuses a promotion, no storage has been used, so the group may return to the other node by itself.
  const resources = [...(database?.resources ?? []), ...(disk?.resources ?? [])]
  const check: Step = {
    node: there.name,
    says: `see that it has the versions of ${here.name}, and no data that would be lost`,
    async run() {
      const { conflicts, warnings } = await compareVersions(pair, units)
      failIf(conflicts[0])
      for (const warning of warnings) tools.warn(warning)
      for (const machine of data.disk?.devices.length ? pair : []) await loadModule(machine)
      await checkEmpty(pair, recipes, data.erased)
    },
  }
  const restartMs = 5_000 + 25 * (await startOfProgramMs(here)) + (database ? 5_000 : 0)
  const stopped =
    listed([...(tools.running?.paused ?? []), ...services.units, ...(database ? ['the database'] : [])]) ||
    disk!.folders.mount
  const sections = sectionsFor(site, asked.moved, [...compared, ...second.compared], database?.section)
  const hasLogins = recipes.includes(mariadb)
  return {
    programs: all('programs'),
    shown: all('shown'),
    first: all('first'),
    prepare: [...(database?.prepare ?? []), ...(disk?.prepare ?? [])],
    stopped: all('stopped'),
    storage: { resources, section: sections.text, files: [...sections.files, ...(database?.files ?? [])] },
    second,
    aboutDisk: disk?.about ?? [],
    checks: [check, ...(tools.running ? [] : pair.map(guardStep).reverse()), ...(database?.checks ?? [])],
    settings: [...binds.flat(), ...second.steps, ...changes],
    outline: {
      group,
      address: address.address,
      units: [...services.units],
      hasSwitches: data.hasSwitches,
      ...(dependents.length > 0 && { dependents }),
      ...(hasLogins && {
        hasDebianPassword: await hasDebianPassword(here),
        hasRootPassword: await hasRootPassword(here),
      }),
      ...(disk && { disk: disk.outline }),
      ...(server && { database: { port: server.port, unit: server.unit, roundFloats: data.roundFloats } }),
    },
    mayUndo: disk?.mayUndo,
    about: [
      ...others,
      ...listening.map(({ title, list }) =>
        list.some(isWildcard)
          ? `As before, ${title} will listen in each network.`
          : `On both machines, ${title} will listen only on ${listed(list)}. That shuts out no client of ${here.name}.`,
      ),
      ...(database?.about ?? []),
      `Clients cannot use ${stopped} for about ${roughly(restartMs + (disk?.copyMs ?? 0))}, plus the time that a restart usually takes. The long copies run before and after that pause.`,
      sayTrial(there.name, tools, restartMs),
    ],
  }
}

const roughly = (ms: number): string => span(Math.ceil(ms / 5_000) * 5)

function sayTrial(other: string, { trial, running }: Pick<DataTools, 'trial' | 'running'>, restartMs: number): string {
  if (trial === 'none')
    return `The service is not tried on ${other}${running ? '' : ', because of --yes without --prove'}.`
  return `At the end${trial === 'offered' ? ', unless you decline it' : ''}, the service is tried: it moves to ${other} and back, while a test client writes. That takes about ${roughly(2 * restartMs + 10_000)}, and clients lose the service twice, each time for as long as a restart takes.`
}

/**
 * The sections of agents.ini, and the scripts of their checks. Those lie in resource.d, because `tandem push` and `tandem node replace`
 * copy that folder, and only call the check in the package. A check is patient, because its failure restarts the service.
 */
function sectionsFor({ answers }: Site, survey: Survey, paths: readonly string[], ofDatabase: string | undefined) {
  const { words, units } = answers.services
  const wordOf = (unit: string): string | undefined => words.find(word => serviceOf(word) === unit)
  const own = survey.checks.flatMap(one => {
    const word = wordOf(one.unit)
    return word === undefined || word === answers.check?.resource ? [] : { ...one, word }
  })
  const pathOf = (name: string): string => `${usualFolders.configDir}/resource.d/${name}`
  const sections = new Map(
    own.map(({ word, script, args }) => [
      word,
      [`[${word}]`, `check = command ${[pathOf(script), ...args].join(' ')}`, 'check_timeout = 20s', 'fall = 3'].join(
        '\n',
      ),
    ]),
  )
  if (ofDatabase !== undefined) sections.set(databaseResource, ofDatabase.trimEnd())
  const owner =
    [...sections.keys()].at(0) ??
    units.map(wordOf).find(word => word !== answers.check?.resource) ??
    answers.address.word
  if (paths.length > 0) sections.set(owner, `${sections.get(owner) ?? `[${owner}]`}\ncompare = ${paths.join(' ')}`)
  const files = [...new Map(own.map(one => [one.script, one.variables]))].map(([name, variables]): NewFile => {
    const all = Object.entries({ address: answers.address.address, ...variables, check: name })
    const head = all.map(([key, value]) => `${key}=${shellWord(value)}\n`).join('')
    return { path: pathOf(name), text: `#!/bin/sh -e\n${head}${shell('call-check')}`, mode: '755' }
  })
  return { text: [...sections.values()].map(text => `${text}\n`).join('\n') || undefined, files }
}

/** Most of the pause is spent in starting programs, which some hosts do twenty times faster than others. */
async function startOfProgramMs({ remote }: Machine): Promise<number> {
  const beganMs = performance.now()
  await remote.run(['tandem', '--version'])
  return performance.now() - beganMs
}

/** A tandemd that started now, at a boot or by hand, would run the service on an unfinished copy. */
const guardStep = ({ remote, name }: Machine): Step => ({
  node: name,
  says: 'keep tandemd from starting until the data are ready',
  run: () => script(remote, 'systemctl -q mask tandemd; sync'),
  ...undoneBy(remote, 'systemctl -q unmask tandemd'),
})

async function checkEmpty([here, there]: Pair, recipes: readonly Recipe[], erased: readonly string[]): Promise<void> {
  const word = `${there.name}=databases`
  const found = erased.includes(word) ? [] : await ownDataOn(there, recipes)
  if (found.length > 0)
    throw failure`${there.name} has databases of its own: ${listed(found.slice(0, 5))}\nThe data of ${here.name} would take their place. If the data to keep are on ${there.name}, type this command there. To give them up, add the option: --erase ${word}`
}

/** A file in the `moving` folders goes to the disk, so only this host has it. */
async function planEdits({ pair, ending }: Site, edits: readonly Edit[], moving: readonly string[]): Promise<Step[]> {
  const planned = await allInOrder(
    edits.map(async edit => {
      const [real = ''] = await printedLines(pair[0].remote, 'realpath -m -- "$1"', edit.files.slice(0, 1))
      const isMoving = moving.some(folder => isWithin(real, folder))
      return editSteps(isMoving ? [pair[0]] : pair.toReversed(), pair[0], edit, ending)
    }),
  )
  return planned.flat()
}

/** The steps that change the settings of the services for the disk, and ask them whether their next start will follow. */
async function planChanges(
  site: Site,
  { edits, files, readBack }: Survey,
  { mount, linked }: { readonly mount: string; readonly linked: readonly string[] },
): Promise<Step[]> {
  const { pair } = site
  const filesNow = (): NewFile[] => files.map(file => file(mount, linked.map(nameOnDisk)))
  const writes = await allInOrder(
    (files.length === 0 ? [] : pair.toReversed()).map(machine => filesStep(machine, filesNow)),
  )
  const edited = await planEdits(site, edits, [mount, ...linked])
  const ask: Step = {
    node: pair[0].name,
    says: 'ask the service whether its next start will have these settings',
    run: async () => void (await allInOrder(readBack.map(check => check()))),
  }
  return [...writes, ...edited, ...(readBack.length > 0 ? [ask] : [])]
}

export const sortsDifferently =
  'two releases may sort texts differently, which spoils the indexes of a database at a move'

/** The usual speed of the last copy, in bytes a millisecond. */
const copySpeed = 50_000

/** A folder that has another owner, such as /var/log, has other files too. And no word of a service moves a folder of root. */
const belongsTo = (users: readonly string[], path: string, { folders }: Paths): boolean =>
  !ofSystem.test(path) && folders.some(folder => folder.path === path && accountsOf({ users }).includes(folder.owner))

/** The usual folder of a service may be a link, or unused. Then the disk goes where the data are. */
function mountFor(
  typed: string,
  recipes: readonly Recipe[],
  installer: Machine['installer'],
  { moved, paths }: Asked,
): string {
  const recipe = recipes.find(({ mount }) => mount?.[installer] === typed)
  if (recipe === undefined) return typed
  const [main] = moved.data.map(paths.real)
  const real = paths.real(typed)
  const chosen = recipe.folders === undefined && main !== undefined && !isWithin(main, real) ? main : real
  const isNamed = chosen === real || belongsTo(moved.users, chosen, paths)
  return isNamed && whyNoMount(chosen) === undefined ? chosen : typed
}

/** The other folders of a disk would lie in its mount point. So that must be root's, and no client may see it. */
const isPlain = (path: string, { folders }: Paths): boolean =>
  path.startsWith('/var/lib/') && folders.some(one => one.path === path && one.owner === 'root')

const isInUse = (path: string, { folders }: Application, paths: Paths): boolean =>
  !isPlain(path, paths) && folders.some(one => isWithin(one.path, path) || isWithin(path, one.path))

type WantedDisk = NonNullable<DataAnswers['disk']>

/** Which folders move to the disk, and where that is mounted. */
async function planFolders({ pair, answers, tools }: Site, wanted: WantedDisk, asked: Asked) {
  const [here, there] = pair
  const { moved, paths } = asked
  const recipes = recipesOf(answers.services.units)
  const first = mountFor(wanted.mount, recipes, here.installer, asked)
  if (first !== wanted.mount)
    tools.warn(`the data are in ${first}, so that folder moves to the disk, and not ${wanted.mount}`)
  const real = outermost(moved.data.map(paths.real))
  const usual = recipes.flatMap(({ folders = [] }) => folders).map(paths.real)
  const reported = real.filter(path => belongsTo(moved.users, path, paths) && !usual.includes(path))
  const written = answers.application.folders.filter(
    ({ path, isDeployed }) => !isDeployed && ![...usual, ...answers.kept].some(folder => isWithin(path, folder)),
  )
  const further = [...wanted.more, ...written.map(({ path }) => path)].filter(path => !isWithin(path, first))
  const [unknown] = wanted.more.length === 0 ? [] : await missingOn(here, wanted.more)
  if (unknown !== undefined) throw failure`--mount ${unknown}: ${here.name} has no such folder`
  const hasLinks = [...further, ...usual, ...reported].some(
    path => !isWithin(path, first) && paths.folders.some(one => one.path === path),
  )
  const isTaken =
    isInUse(first, answers.application, paths) ||
    (further.length > 0 && paths.folders.some(({ path }) => path === first))
  const mount = wanted.used ?? (hasLinks && isTaken ? freeMountFor(here, answers) : first)
  const isUsed = wanted.used !== undefined
  const copied = outermost([first, ...further, ...usual, ...reported]).filter(
    path => !isWithin(path, mount) && paths.folders.some(one => one.path === path),
  )
  if (isUsed && copied.length > 0 && !(await isTrue(here.remote, withTrust('roots_alone "$1/"'), [mount])))
    throw failure`${listed(copied)} cannot go to the disk of ${answers.group}: that is mounted on ${mount}, where the account of a service could replace it\nName another, empty disk with --disk DEVICE. Or, if a crash may lose the last seconds, add: --keep ${copied[0]}`
  const found = await findFolders(
    pair,
    mount,
    {
      moving: [first, ...further, ...usual, ...reported],
      reported: [...reported, ...written.flatMap(({ path, byRoot }) => (byRoot ? [] : path))].filter(
        path => path !== wanted.mount,
      ),
      ofRoot: recipes.flatMap(({ ofRoot }) => ofRoot ?? []),
      inside: [...real, ...moved.served].filter(path => !answers.present.some(folder => isWithin(path, folder))),
      isUsed,
    },
    tools.warn,
  )
  const folders = { ...found, isUsed }
  const moving = [folders.mount, ...folders.linked]
  const [confined] = moved.profiles
  const renamed = folders.linked.find(path => real.some(data => isWithin(data, path)))
  if (
    confined !== undefined &&
    renamed !== undefined &&
    !recipes.some(recipe => recipe.mount?.[here.installer] === mount)
  )
    throw failure`AppArmor confines the service by the profile ${confined}, which goes by real paths, and ${renamed} would become a link into ${mount}\nLeave out --mount, or move ${renamed} below ${mount} and allow that in the profile.`
  if (here.release !== there.release && moved.locales.length > 0) tools.warn(sortsDifferently)
  const { units } = answers.services
  const originals = isUsed ? folders.linked : moving
  const stopping = [...units, ...(tools.running?.paused ?? [])]
  const unused = originals.length === 0 ? [] : [await checkOpenFiles(here, stopping, originals, tools.warn)]
  const users = answers.application.accounts.map(({ name }) => name)
  const owners = await ownersSteps(pair, folders, { users: [...moved.users, ...users], warn: tools.warn })
  const links = folders.linked.map(path => [path, nameOnDisk(path)] as const)
  const forUpdates = await updateSteps(pair, [{ mount, units, links, hasMore: isUsed }])
  const afterCopy = [
    ...recipes.flatMap(({ afterCopy }) => afterCopy ?? []),
    ...writtenAtOnce(
      stopping,
      stopping.length > units.length ? originals.map(path => ({ path, isOpen: false })) : written,
      folders,
      real,
    ),
  ]
  const copyMs = 5 * folders.scanMs + folders.busyBytes / copySpeed
  return { folders, moving, first: owners, beforeStop: [...forUpdates, ...unused], afterCopy, copyMs }
}

/** A group may have such a disk already. */
function freeMountFor({ configuration }: Machine, { group }: SetupAnswers): string {
  const usual = ownMountFor(group)
  const count = configuration.split(`::${usual}`).length
  return count === 1 ? usual : `${usual}${count}`
}

async function planUsedDisk(site: Site, wanted: WantedDisk, asked: Asked): Promise<DiskPart> {
  const { pair, ending, tools } = site
  const [here, there] = pair
  const { beforeStop, afterCopy, ...placed } = await planFolders(site, wanted, asked)
  const { folders } = placed
  const { mount, linked } = folders
  const [free] = await printedLines(here.remote, 'df -B1 --output=avail "$1" | tail -n 1', [mount])
  // The group must go on writing there.
  if (1.25 * folders.bytes + folders.mostBusyBytes > Number(free))
    throw failure`the disk in ${mount} has too little room: ${megabytes(Number(free))} are free, for ${megabytes(folders.bytes)} in ${listed(linked)}\nMake it larger, or name a new one with --disk.`
  const disk = { folders, ending }
  const ifAny = <T>(...all: T[]): T[] => (linked.length === 0 ? [] : all)
  return {
    ...placed,
    resources: [],
    programs: ['rsync'],
    shown: [],
    about: ifAny(
      `${listed(linked)} ${linked.length > 1 ? 'move' : 'moves'} to the disk in ${mount}. Links lead there from the old places.`,
    ),
    prepare: [...ifAny(moveAsideStep(there, disk, false), firstCopyStep(here, disk, tools.bar)), ...beforeStop],
    stopped: ifAny(lastCopyStep(here, disk, afterCopy), moveAsideStep(here, disk, true)),
    mayUndo: undefined,
    outline: { resource: '', mount, bytes: 0, kept: linked.map(path => path + ending), copies: linked.map(nameOnDisk) },
  }
}

interface DiskPart extends Part {
  readonly resources: readonly string[]
  readonly about: readonly string[]
  readonly folders: DataFolders
  readonly moving: readonly string[]
  readonly copyMs: number
  readonly mayUndo: string | undefined
  readonly outline: NonNullable<Outline['disk']>
}

async function planDisk(site: Site, wanted: WantedDisk, asked: Asked): Promise<DiskPart> {
  const { pair, answers, data, network, ending, tools } = site
  const [here, there] = pair
  const { moved } = asked
  if (here.architecture !== there.architecture && recipesOf(answers.services.units).some(({ isBinary }) => isBinary))
    throw failure`${here.name} has the architecture ${here.architecture}, and ${there.name} has ${there.architecture}, so the database of one could not read the files of the other\nChoose two machines of one kind.`
  if (wanted.used !== undefined) return planUsedDisk(site, wanted, asked)
  const disks = await chooseDisks(pair, wanted.devices, data.erased)
  const { beforeStop, afterCopy, ...placed } = await planFolders(site, wanted, asked)
  const { folders, moving } = placed
  const { mount } = folders
  if (!hasRoom(disks[0].bytes, folders))
    throw failure`${disks[0].device} has too little room: ${megabytes(disks[0].bytes)}, for ${megabytes(folders.bytes)} in ${listed(moving)}\nThe file system needs a sixth of the disk, and the copy needs room for a file of ${megabytes(folders.mostBusyBytes)} once more. Name larger disks.`
  const resource = await chooseResource(
    pair,
    network,
    disks.map(({ path }) => path),
  )
  failIf(await whyPortIsClosed(pair, network, resource.port, 'DRBD'))
  for (const port of tools.trial === 'none' ? [] : moved.ports) {
    const barred = await whyPortIsClosed(pair, answers.address.network, port, 'the client of the test move')
    if (tools.trial === 'ordered') failIf(barred)
    if (barred !== undefined) tools.warn(barred.replace('\n', '. '))
  }
  const disk = { resource, folders, ending, uuid: randomUUID() }
  // A pair that runs has its own way to boot.
  const booting = tools.running && /\bdrbddisk\b/.test(here.configuration) ? [] : [there, here]
  const unitSteps = await allInOrder(booting.map(({ remote }) => diskBootSteps(remote, [], failIf)))
  // The handler is safe only if a power switch or a witness says which node is dead.
  const asksTandem = !data.personDecides
  const handler = (machine: Machine): Step[] => (asksTandem ? [handlerStep(machine, disk)] : [])
  return {
    ...placed,
    resources: [`drbddisk::${resource.name}`, `Filesystem::${deviceOf(resource)}::${folders.mount}::ext4`],
    programs: ['drbdadm', 'rsync', 'mkfs.ext4'] as const,
    shown: [{ path: fileOf(resource), text: resourceText({ ...resource, secret: '***' }, asksTandem), mode: '644' }],
    about: [
      `${listed(outermost(moving.filter(path => !path.startsWith(ownMountFor(answers.group)))))} ${folders.linked.length > 0 ? 'move' : 'moves'} to ${disks[0].device}, which is formatted on both machines, and mounted on ${mount}.${folders.linked.length > 0 ? ' Links lead there from the old places.' : ''}`,
    ],
    prepare: [
      ...unitSteps.flat(),
      moveAsideStep(there, disk, false),
      resourceStep(there, disks[1], disk),
      resourceStep(here, disks[0], disk),
      fileSystemStep(here, disks[0], disk),
      firstCopyStep(here, disk, tools.bar),
      ...(tools.running ? [fullCopyStep(pair, disk, disks[0].bytes, tools.bar)] : []),
      ...handler(there),
      ...beforeStop,
    ],
    stopped: [
      lastCopyStep(here, disk, afterCopy),
      releaseStep(here, disk),
      ...handler(here),
      moveAsideStep(here, disk, true),
    ],
    mayUndo: unusedScript(disks[0], disk),
    outline: {
      resource: resource.name,
      mount: folders.mount,
      bytes: disks[0].bytes,
      kept: moving.map(path => path + ending),
    },
  }
}

/** The real paths of its data, the datadir first. */
export function foldersOfServer({ machine, survey, user }: Server, paths: Paths): string[] {
  const [datadir = '', ...others] = survey.data.map(paths.real)
  if (user !== 'root' && !belongsTo([user], datadir, paths))
    throw failure`the database server of ${machine.name} names ${datadir} as its datadir, but that is not a folder of its own that belongs to ${user}\nGive that folder to ${user}, or move the data to one.`
  const isApart = (path: string): boolean => !isWithin(path, datadir) && !isWithin(datadir, path)
  return [datadir, ...outermost(others.filter(path => isApart(path) && belongsTo([user], path, paths)))]
}

async function planDatabase(site: Site, server: Server, paths: Paths, moving: readonly string[]) {
  const { pair, answers, data, ending } = site
  const [here, there] = pair
  if (
    data.disk &&
    !data.hasSwitches &&
    data.witness !== undefined &&
    !isReliable(data.watchdog, { watchdog: watchdogFacts })
  )
    throw failure`beside a disk, a witness protects a database only together with a hardware watchdog on real servers, and ${data.watchdog} on ${here.name} is none that Tandem can use\nLoad the driver of the hardware, such as iTCO_wdt. Or choose power switches with --fence, or --person-decides.`
  const folders = foldersOfServer(server, paths)
  if (folders.some(path => moving.some(folder => isWithin(path, folder))))
    throw failure`--mount ${moving[0]}: with --database, each node keeps its own copy of the databases; name another folder`
  const theirUnit = await serverUnit(there)
  if (theirUnit !== undefined && theirUnit !== server.unit)
    throw failure`${here.name} has the database server ${server.unit}, but ${there.name} has ${theirUnit}; install the same on both`
  const runsThere = await isTrue(there.remote, 'systemctl -q is-active "$1"', [server.unit])
  // The clients use this network too, so a cable that fails does not stop the replication.
  const { network } = answers.address
  if (runsThere) await checkServer(there)
  const hosts = await hostsOf(
    pair,
    network.map(({ address }) => address),
  )
  const certificate = server.getsCertificate ? await certificateSteps(pair, server, neededAddresses(answers)) : []
  failIf(await whyPortIsClosed(pair, network, server.port, 'the database'))
  const passwords = newPasswords()
  const places = network.map(
    ({ address, family }, at) => `${pair[at]!.name}=${family === 6 ? `[${address}]` : address}`,
  )
  const { deadtimeMs } = timesOf.usual // the longest one that setup writes
  const servesMs = data.hasSwitches ? servesUnheardMs(deadtimeMs) : deadtimeMs
  const includes = await planEdits(site, server.include, [])
  const first = (machine: Machine, at: number): Step[] => [
    ...firstSettingsSteps(machine, server, at),
    ...includes.filter(({ node }) => node === machine.name),
  ]
  return {
    resources: [databaseResource],
    programs: [],
    shown: [settingsFile(server, 0)],
    first: [],
    checks: [startServerStep(there, server, runsThere)],
    prepare: [
      ...certificate,
      ...first(there, 1),
      ownFilesStep(there, server, folders, ending),
      accountsStep(there, server, passwords, hosts),
      restartStep(there, server, 1),
      wayOfCopyStep(pair, server.version, data.roundFloats, site.tools.warn),
      awaitCopyStep(there, server, data.erased.includes(`${there.name}=databases`)),
      accountsStep(here, server, passwords, hosts),
    ],
    stopped: [...first(here, 0), restartStep(here, server, 0), reachStep(pair, server, network[0].address)],
    folders,
    section: databaseSection(server, places, servesMs),
    files: [credentialsFile(passwords, server)],
    about: [
      server.getsCertificate
        ? `The servers get one new certificate, and check it at each login of Tandem.${server.variables.has('super_read_only') ? ' It takes the place of the one that MySQL has made, so a client that checks ca.pem needs the new one.' : ''}`
        : 'The servers keep their own certificate. The replication is encrypted, but does not check it, so that it may be renewed or expire.',
    ],
  }
}
