/**
 * The checks and steps that a disk or a database adds to `tandem setup`. The service of this host runs during all steps but the
 * last few.
 */
import { randomUUID } from 'node:crypto'
import { span } from '../../common/duration.ts'
import { servesUnheardMs } from '../../common/fenceTurn.ts'
import { listed } from '../../common/words.ts'
import { isReliable } from '../../config/watchdog.ts'
import { watchdogFacts } from '../../files/watchdogFacts.ts'
import { megabytes, type ProgressBar } from '../../system/progress.ts'
import type { SetupAnswers } from './answers.ts'
import type { DataAnswers } from './dataAnswers.ts'
import {
  accountsStep,
  awaitCopyStep,
  credentialsFile,
  databaseResource,
  databaseSection,
  hasDebianPassword,
  lookAtServer,
  newPasswords,
  restartStep,
  serverUnit,
  settingsFile,
  whyServerIsUnfit,
} from './database.ts'
import {
  fileSystemStep,
  firstCopyStep,
  handlerStep,
  lastCopyStep,
  moveAsideStep,
  releaseStep,
  resourceStep,
  unusedScript,
} from './diskSteps.ts'
import { chooseDisks } from './disks.ts'
import { chooseResource, deviceOf, fileOf, resourceText } from './drbdResource.ts'
import type { Storage } from './files.ts'
import { findFolders, hasRoom, isWithin } from './folders.ts'
import type { Machine } from './machine.ts'
import type { Network, Pair } from './networks.ts'
import { ownersSteps } from './owners.ts'
import { whyPortIsClosed } from './probes.ts'
import type { Program } from './programs.ts'
import type { Ask } from './questions.ts'
import { mariadb, type Recipe, recipesOf, settingsOf } from './recipes.ts'
import type { Outline } from './record.ts'
import { copySettingsSteps, editSteps } from './serviceSettings.ts'
import { filesStep, type NewFile, type Problem, printedLines, type Step, script, undoneBy } from './steps.ts'
import { timesOf } from './times.ts'
import { compareVersions } from './versions.ts'

export interface DataTools {
  readonly ask: Ask
  readonly warn: (text: string) => void
  readonly bar: ProgressBar
  /** The option `--copy-config`. */
  readonly copyConfig?: string | undefined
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
  /** For the other machine. */
  readonly packages: readonly string[]
  /** After the packages, before anything else is changed. */
  readonly checks: readonly Step[]
  readonly settings: readonly Step[]
  readonly outline: Outline
  readonly mayUndo: string | undefined
  /** Says for how long the service is stopped. */
  readonly aboutStop: string
}

interface Site {
  readonly pair: Pair
  readonly answers: SetupAnswers
  readonly data: DataAnswers
  /** For the replication. */
  readonly network: Network
  readonly ending: string
  readonly tools: DataTools
}

/** Returns the plan, or the problem. It changes nothing. */
export async function planData(
  pair: Pair,
  answers: SetupAnswers,
  data: DataAnswers,
  links: readonly Network[],
  tools: DataTools,
): Promise<DataPlan | string> {
  const { services, group, address } = answers
  const ending = `.before-tandem-${new Date().toISOString().slice(0, 19).replace(/[-:]/g, '')}`
  // A cable between the machines is better than the network of the clients.
  const site = { pair, answers, data, network: links.at(-1)!, ending, tools }
  const disk = data.disk && (await planDisk(site, data.disk))
  if (typeof disk === 'string') return disk
  const database = data.hasDatabase ? await planDatabase(site) : undefined
  if (typeof database === 'string') return database
  const units = [...services.units, ...(database ? [database.server.unit] : [])]
  const versions = await compareVersions(pair, units)
  if (typeof versions === 'string') return versions
  const recipes = [...(disk ? recipesOf(services.units) : []), ...(database ? [mariadb] : [])]
  const ownData = await whyNotEmpty(site, recipes)
  if (ownData !== undefined) return ownData
  const settings = await planSettings(site, units, disk?.moving ?? [])
  if (typeof settings === 'string') return settings
  const parts: readonly Part[] = [disk, database].filter(part => part !== undefined)
  const all = <Key extends keyof Part>(key: Key) => parts.flatMap(part => part[key] as readonly Part[Key][number][])
  // The database is first. If it refuses a promotion, no storage has been used, so the group may return to the other node by itself.
  const resources = [...(database?.resources ?? []), ...(disk?.resources ?? [])]
  const check: Step = {
    node: pair[1].name,
    says: `see that it has the versions of ${pair[0].name}, and no data that would be lost`,
    async run() {
      const now = await compareVersions(pair, units)
      if (typeof now === 'string') return now
      for (const warning of now.warnings) tools.warn(warning)
      // Secure Boot can refuse a module. That must be known before a disk is erased.
      for (const { remote, name } of disk ? pair : []) {
        const problem = await script(remote, 'modprobe drbd')
        if (problem !== undefined) return `${name} cannot load the module drbd: ${problem}`
      }
      return whyNotEmpty(site, recipes)
    },
  }
  const stopMs = 5_000 + 25 * (await startOfProgramMs(pair[0])) + (disk?.copyMs ?? 0) + (database ? 5_000 : 0)
  const stopped = listed([...services.units, ...(database ? ['the database'] : [])]) || data.disk!.mount
  return {
    programs: all('programs'),
    shown: all('shown'),
    first: all('first'),
    prepare: [...(database?.prepare ?? []), ...(disk?.prepare ?? [])],
    stopped: all('stopped'),
    storage: { resources, section: database?.section, files: database?.files ?? [] },
    packages: versions.missing,
    checks: [check, ...pair.map(guardStep).reverse()],
    settings,
    outline: {
      group,
      address: address.address,
      units: [...services.units],
      hasSwitches: data.hasSwitches,
      ...(recipes.includes(mariadb) && { hasDebianPassword: await hasDebianPassword(pair[0]) }),
      ...(disk && { disk: disk.outline }),
      ...(database && {
        database: { port: database.server.port, unit: database.server.unit, roundFloats: data.roundFloats },
      }),
    },
    mayUndo: disk?.mayUndo,
    aboutStop: `Clients cannot use ${stopped} for about ${span(Math.ceil(stopMs / 5_000) * 5)}, plus the time that a restart usually takes. The long copies run before and after that pause.`,
  }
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

async function whyNotEmpty({ pair: [here, there], data }: Site, recipes: readonly Recipe[]): Promise<Problem> {
  const word = `${there.name}=databases`
  if (data.erased.includes(word)) return undefined
  const found = await printedLines(there.remote, recipes.map(({ ownData = ':' }) => `(${ownData})`).join('\n'))
  if (typeof found === 'string') return found
  if (found.length === 0) return undefined
  return `${there.name} has databases of its own: ${listed(found.slice(0, 5))}\nThe data of ${here.name} would take their place. If the data to keep are on ${there.name}, type this command there. To give them up, add the option: --erase ${word}`
}

/** Settings in the `moving` folders go to the disk, so they need no copy. */
async function planSettings(site: Site, units: readonly string[], moving: readonly string[]): Promise<Step[] | string> {
  const { pair, answers, data, ending, tools } = site
  const paths = settingsOf(units).filter(
    path => !moving.some(folder => isWithin(path, folder) || isWithin(folder, path)),
  )
  const planned = [await copySettingsSteps(pair, paths, { ...tools, given: tools.copyConfig, ending })]
  const machines = pair.toReversed()
  for (const { edits = [], files } of data.disk ? recipesOf(answers.services.units) : []) {
    for (const edit of edits) {
      const isMoving = moving.some(folder => isWithin(edit.files.split(' ')[0]!, folder))
      planned.push(await editSteps(isMoving ? [pair[0]] : machines, pair[0], edit, ending))
    }
    for (const machine of files ? machines : []) {
      const step = await filesStep(machine, () => files!(data.disk!.mount, answers.group))
      planned.push(typeof step === 'string' ? step : [step])
    }
  }
  return planned.find(one => typeof one === 'string') ?? (planned as Step[][]).flat()
}

/** The usual speed of the last copy, in bytes a millisecond. */
const copySpeed = 50_000

async function planDisk(
  { pair, answers, data, network, ending, tools }: Site,
  wanted: NonNullable<DataAnswers['disk']>,
) {
  const [here, there] = pair
  const disks = await chooseDisks(pair, wanted.devices, data.erased)
  if (typeof disks === 'string') return disks
  const recipes = recipesOf(answers.services.units)
  const folders = await findFolders(pair, wanted.mount, recipes, tools.warn)
  if (typeof folders === 'string') return folders
  const moving = [folders.mount, ...folders.linked]
  if (!hasRoom(disks[0].bytes, folders))
    return `${disks[0].device} has too little room: ${megabytes(disks[0].bytes)}, for ${megabytes(folders.bytes)} in ${listed(moving)}\nThe file system needs a sixth of the disk, and the copy needs room for a file of ${megabytes(folders.mostBusyBytes)} once more. Name larger disks.`
  const first = await ownersSteps(pair, folders)
  if (typeof first === 'string') return first
  const resource = await chooseResource(
    pair,
    network,
    disks.map(({ path }) => path),
  )
  if (typeof resource === 'string') return resource
  const closed = await whyPortIsClosed(pair, network, resource.port, 'DRBD')
  if (closed !== undefined) return closed
  const disk = { resource, folders, ending, uuid: randomUUID() }
  // The handler is safe only if a power switch or a witness says which node is dead.
  const asksTandem = !data.personDecides
  const handler = (machine: Machine): Step[] => (asksTandem ? [handlerStep(machine, disk)] : [])
  return {
    resources: [`drbddisk::${resource.name}`, `Filesystem::${deviceOf(resource)}::${folders.mount}::ext4`],
    programs: ['drbdadm', 'rsync', 'mkfs.ext4'] as const,
    shown: [{ path: fileOf(resource), text: resourceText(resource, asksTandem), mode: '644' }],
    first,
    prepare: [
      moveAsideStep(there, disk, false),
      resourceStep(there, disks[1], disk),
      resourceStep(here, disks[0], disk),
      fileSystemStep(here, disks[0], disk),
      firstCopyStep(here, disk, tools.bar),
      ...handler(there),
    ],
    stopped: [
      lastCopyStep(here, disk, recipes),
      releaseStep(here, disk),
      ...handler(here),
      moveAsideStep(here, disk, true),
    ],
    moving,
    copyMs: 5 * folders.scanMs + folders.busyBytes / copySpeed,
    mayUndo: unusedScript(here, disks[0], disk),
    outline: {
      resource: resource.name,
      mount: folders.mount,
      bytes: disks[0].bytes,
      kept: moving.map(path => path + ending),
    },
  }
}

async function planDatabase({ pair, answers, data }: Site) {
  const [here, there] = pair
  if (!data.hasSwitches && data.witness !== undefined && !isReliable(data.watchdog, { watchdog: watchdogFacts }))
    return `a witness protects a database only together with a hardware watchdog on real servers, and ${data.watchdog} on ${here.name} is none that Tandem can use\nLoad the driver of the hardware, such as iTCO_wdt. Or choose power switches with --fence, or --person-decides.`
  const server = await lookAtServer(here, (await serverUnit(here)) ?? 'mariadb', data.roundFloats)
  if (typeof server === 'string') return server
  if (data.disk && isWithin('/var/lib/mysql', data.disk.mount))
    return `--mount ${data.disk.mount}: with --database, each node keeps its own copy of the databases; name another folder`
  const theirUnit = await serverUnit(there)
  if (theirUnit !== undefined && theirUnit !== server.unit)
    return `${here.name} has the database server ${server.unit}, but ${there.name} has ${theirUnit}; install the same on both`
  const runsThere = (await there.remote.run(['systemctl', '-q', 'is-active', server.unit])).code === 0
  // The clients use this network too, so a cable that fails does not stop the replication.
  const { network } = answers.address
  const problem =
    (runsThere ? await whyServerIsUnfit(there) : undefined) ??
    (await whyPortIsClosed(pair, network, server.port, 'the database'))
  if (problem !== undefined) return problem
  const passwords = newPasswords()
  const places = network.map(
    ({ address, family }, at) => `${pair[at]!.name}=${family === 6 ? `[${address}]` : address}`,
  )
  const { deadtimeMs } = timesOf.usual
  const servesMs = data.hasSwitches ? servesUnheardMs(deadtimeMs) : deadtimeMs
  const start: Step = {
    node: there.name,
    says: `start ${server.unit}`,
    run: async () =>
      (await script(there.remote, 'systemctl start "$1"', [server.unit], { timeoutMs: 900_000 })) ??
      whyServerIsUnfit(there),
  }
  return {
    resources: [databaseResource],
    programs: [],
    shown: [settingsFile(server, 0)],
    first: [],
    prepare: [
      ...(runsThere ? [] : [start]),
      accountsStep(there, server, passwords),
      restartStep(there, server, 1),
      awaitCopyStep(there, server, data.erased.includes(`${there.name}=databases`)),
      accountsStep(here, server, passwords),
    ],
    stopped: [restartStep(here, server, 0)],
    server,
    section: databaseSection(server, places, servesMs),
    files: [credentialsFile(passwords)],
  }
}
