/** Gives another machine an application: its packages, accounts, settings, folders and jobs. Setup, sync, node add and node replace plan with this. */

import { mostBytes, mostEntries } from '../../agents/keep/scan.ts'
import { isOlder, keysIn, settingsOf } from '../../common/serviceFiles.ts'
import { listed } from '../../common/words.ts'
import { ownInstaller } from '../../system/installAdvice.ts'
import { megabytes } from '../../system/progress.ts'
import { planAccounts } from './accounts.ts'
import type { Application } from './application.ts'
import { isWithin, outermost } from './folders.ts'
import type { Origin } from './install.ts'
import { planJobs } from './jobs.ts'
import type { Machine } from './machine.ts'
import { findNeeds, type Needs, type Paths } from './needs.ts'
import type { Pair } from './networks.ts'
import type { OwnFolder } from './ownFolders.ts'
import { installationOn } from './packageGraph.ts'
import { planOrigin } from './packageOrigin.ts'
import type { Ask } from './questions.ts'
import type { Recipe } from './recipes.ts'
import { changedSinceAlike, planCopy } from './serviceSettings.ts'
import { shell } from './shell.ts'
import { printedLines, type Step } from './steps.ts'
import { accountsOf, type Survey } from './survey.ts'
import { compareVersions } from './versions.ts'

/** What is moved aside gets this ending. The cron of the RHEL family would obey a file without the `~`. */
export const newEnding = (): string =>
  `.before-tandem-${new Date().toISOString().slice(0, 19).replace(/[-:]/g, '')}${ownInstaller() === 'dnf' ? '~' : ''}`

/** What users have stored in the databases of these recipes. */
export const ownDataOn = ({ remote }: Machine, recipes: readonly Recipe[]): Promise<string[]> =>
  printedLines(remote, recipes.map(({ ownData }) => (ownData ? `(${shell(ownData)})` : ':')).join('\n'))

export interface SettingsTools {
  readonly ask: Ask
  readonly warn: (text: string) => void
  /** The option `--copy-config`. */
  readonly copyConfig?: string | undefined
  readonly isDryRun?: boolean | undefined
}

export interface Surveyed {
  readonly application: Application
  /** That of the application, with what recipes have added. */
  readonly survey: Survey
  readonly paths: Paths
  readonly group: string
  readonly units: readonly string[]
  /** The folders on the replicated disk, and the kept ones. */
  readonly moving: readonly string[]
  /** The folders in which each node has its own copy of a database. */
  readonly ownData?: readonly string[]
  readonly leftOut: readonly string[]
  readonly hasNoData: boolean
  readonly ending: string
  /** For a node of a running pair. Its own settings of a database stay. `careful`: so does what was changed only there. */
  readonly update?: 'careful' | 'overwrite' | undefined
}

export interface SecondNode {
  /** Those that it lacks, or has in an older version. */
  readonly packages: readonly string[]
  readonly origin: Origin
  /** Why a version that it has could not take the data. */
  readonly conflicts: readonly string[]
  /** After the packages. */
  readonly steps: readonly Step[]
  /** Whether these steps change anything. */
  readonly changes: boolean
  /** The files and folders that they replace or add. */
  readonly copied: readonly string[]
  /** The files in those that differ. */
  readonly differing: readonly string[]
  /** What was changed only there, and stays. */
  readonly held: readonly string[]
  readonly accounts: readonly string[]
  /** All files and folders that it has like this host afterwards. */
  readonly covered: readonly string[]
  /** For `compare` in agents.ini: the files that only a recipe finds, or that an account has chosen. */
  readonly compared: readonly string[]
  readonly needs: Needs
}

const isSmall = ({ files, bytes }: OwnFolder): boolean => files <= mostEntries && bytes <= mostBytes

/** The folders that the nodes compare, and that a copy makes equal. What a service writes counts too, if nothing else replicates it. */
export const copiedFolders = ({ folders }: Application, hasNoData: boolean): OwnFolder[] =>
  folders.filter(one => isSmall(one) && one.byRoot && !one.isOpen && (one.isDeployed || one.isCode || !hasNoData))

export async function planSecondNode(pair: Pair, surveyed: Surveyed, tools: SettingsTools): Promise<SecondNode> {
  const [, there] = pair
  const { application, survey, paths, group, units, moving, ownData = [], leftOut, ending, update } = surveyed
  const needs = await findNeeds(pair, survey, paths, [...moving, ...ownData, ...leftOut, ...(update ? ['/run'] : [])])
  const versions = await compareVersions(pair, units, needs.packages)
  const theirs = application.packages.length === 0 ? undefined : (await installationOn(there)).packages
  const lacks = (name: string): boolean => {
    const [own, other] = [application.versions.get(name)!, theirs!.get(name)?.version]
    return other === undefined || isOlder(other, own)
  }
  const lacking = [...new Set([...application.packages.filter(lacks), ...versions.missing])].filter(
    name => !leftOut.includes(name),
  )
  const { packages, origin } = await planOrigin(pair, lacking, application.versions, { ...tools, ending })

  const stays = (path: string): boolean => ![...moving, ...ownData, ...leftOut].some(folder => isWithin(path, folder))
  for (const { path, files, bytes } of application.folders.filter(one => stays(one.path) && !isSmall(one)))
    tools.warn(
      `${path} is neither copied nor compared, because it has ${files} files with ${megabytes(bytes)}. Put it on a disk, or keep it equal on ${there.name} yourself`,
    )
  const jobs = await planJobs(pair, application.jobs, group, ending)
  const folders = copiedFolders(application, surveyed.hasNoData).map(({ path }) => path)
  const usual = outermost([...settingsOf(units), ...application.settings, ...folders, ...jobs.files]).filter(stays)
  const further = needs.files.filter(file => stays(file) && !usual.some(path => isWithin(file, path)))
  const copy = await planCopy(pair, [...usual, ...further], {
    ...tools,
    given: tools.copyConfig,
    ending,
    accounts: accountsOf(survey),
    reported: new Map([...needs.reported].filter(([path]) => further.includes(path))),
    leftOut: [...moving, ...leftOut, ...folders.flatMap(keysIn)].filter(path => path.startsWith('/')),
    replicates: ownData.length > 0,
    changing: jobs.files,
    update,
  })
  const hasNewPassword =
    update === 'careful' && application.checksPasswords && (await changedSinceAlike(there, ['/etc/shadow'])).length > 0
  const replaces = update !== undefined && !hasNewPassword
  const accounts = await planAccounts(pair, application.accounts, application.checksPasswords, replaces)
  const passwords = accounts.otherPasswords
  if (update === undefined && passwords.length > 0)
    tools.warn(
      `${listed(passwords)} would need another password on ${there.name}; to make it equal, type later: tandem sync --overwrite`,
    )
  const isCopied = copy.steps.length > 0
  const steps = [
    ...accounts.steps,
    ...needs.steps,
    ...(isCopied ? [...jobs.guards, ...copy.steps, ...needs.check] : []),
    ...jobs.timers,
  ]
  return {
    packages: [...packages, ...needs.locales],
    origin,
    conflicts: versions.conflicts,
    steps: [...steps, ...needs.sameData],
    changes: steps.length > 0,
    copied: copy.copied,
    differing: copy.differing,
    held: [...copy.held, ...(update ? passwords.map(name => `the password of ${name}`) : [])],
    accounts: accounts.missing,
    covered: [...usual, ...further, ...moving, ...ownData, ...leftOut],
    compared: comparable(further, needs, survey),
    needs,
  }
}

/** Blanks separate the paths of `compare`. The many files of a server that is in no package would make the line unreadable. */
function comparable(paths: readonly string[], { reported }: Needs, { named }: Survey): readonly string[] {
  const plain = paths.filter(path => /^[\w./+@-]+$/.test(path))
  const isMain = (path: string): boolean => path.startsWith('/etc/') || named.includes(path)
  return (plain.length > 20 ? plain.filter(isMain) : plain).map(path => (reported.has(path) ? `?${path}` : path))
}
