/** Surveys the groups of a running cluster on the node that has them, and plans to give their application to another machine. */

import { mountOf } from '../../agents/filesystem/line.ts'
import { comparedIn, settingsOf } from '../../common/serviceFiles.ts'
import type { Group } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { compareWordsOf, movingFoldersOf, unitsFor } from '../../files/inventory.ts'
import { type Application, surveyApplication } from '../setup/application.ts'
import { isDatabase, serverUnit } from '../setup/database.ts'
import { keptIn, makeRoomStep, uncopiedOn } from '../setup/keptFolders.ts'
import type { Machine } from '../setup/machine.ts'
import { askServer } from '../setup/mariadb.ts'
import { rightsTo, surveyPaths } from '../setup/needs.ts'
import type { Pair } from '../setup/networks.ts'
import { planPackages } from '../setup/prepare.ts'
import { surveyServices, surveySites } from '../setup/recipes.ts'
import { planSecondNode, type SecondNode, type SettingsTools, type Surveyed } from '../setup/secondNode.ts'
import { findInstalled, handOverStep, unitOfWord } from '../setup/services.ts'
import { shell } from '../setup/shell.ts'
import { endless, patient, printedLines, type Step } from '../setup/steps.ts'
import { accountsOf, joinSurveys, type Survey } from '../setup/survey.ts'
import { type Disk, updateSteps } from '../setup/updates.ts'

/** Returns the function that gives the units of groups, as far as the machine has them. */
export async function findUnits(machine: Machine): Promise<(groups: readonly Group[]) => string[]> {
  const installed = await findInstalled(machine)
  return groups =>
    [...new Set(groups.flatMap(({ resources }) => resources))]
      .flatMap(({ name, address }) => (address ? [] : (unitOfWord(name, installed, machine) ?? [])))
      .filter((unit, at, all) => installed.units.has(unit.replace(/@.*/, '@')) && all.indexOf(unit) === at)
}

/** The links that lead into the mount point, each with its name on the disk. */
export async function linksInto({ remote }: Machine, mount: string): Promise<Disk['links']> {
  const lines = await printedLines(remote, shell('links-into'), [mount], endless)
  return lines
    .map(line => line.split('\t'))
    .flatMap(([path = '', target, more]) =>
      target && more === undefined ? [[path, target.slice(mount.length + 1)] as const] : [],
    )
}

export async function disksOf(here: Machine, { resources }: Group, units: readonly string[]): Promise<Disk[]> {
  const disks: Disk[] = []
  for (const { directory } of resources.flatMap(resource => mountOf(resource) ?? []))
    disks.push({ mount: directory, units, links: await linksInto(here, directory) })
  return disks
}

export interface GroupSurvey {
  readonly group: Group
  /** Those that move, and the database server that runs on both nodes. */
  readonly units: readonly string[]
  readonly movingUnits: readonly string[]
  readonly disks: readonly Disk[]
  readonly kept: readonly string[]
  readonly application: Application
  /** Of the key `compare`. */
  readonly words: readonly string[]
  /** What the recipes have said. */
  readonly asked: Survey
}

/** What the recipes find out about the data of a group that serves on this machine. */
export async function askRecipes(here: Machine, group: Group): Promise<Survey> {
  const units = group.resources.some(mountOf) ? (await findUnits(here))([group]) : []
  const unit = group.resources.some(isDatabase) ? await serverUnit(here) : undefined
  const ofServer = unit === undefined ? {} : (await askServer(here, unit)).survey
  return joinSurveys([await surveyServices(here, units, group.name), ofServer])
}

export async function surveyGroup(
  here: Machine,
  settings: Settings,
  group: Group,
  asked: Survey,
): Promise<GroupSurvey> {
  const movingUnits = (await findUnits(here))([group])
  const server = group.resources.some(isDatabase) ? await serverUnit(here) : undefined
  const isOff = (unit: string): boolean =>
    group.resources.some(
      one => unitsFor(one).includes(unit) && settings.operations.get(one.name)?.compare?.includes('off'),
    )
  const units = [...movingUnits, ...(server ? [server] : [])].filter(unit => !isOff(unit))
  const disks = await disksOf(here, group, movingUnits)
  const written = compareWordsOf(settings, group)
  const unsure = await unsureWords(here, written, units, asked)
  const words = written.map(word => (unsure.includes(word) ? `?${word}` : word))
  const application = await surveyApplication(here, { ...comparedIn(words), units, moving: movingFoldersOf(group) })
  const kept = keptIn(group.resources.map(({ name }) => name))
  return { group, units, movingUnits, disks, kept, words, asked, application }
}

/**
 * The paths in `compare` that an account may have chosen, which the setup of release 0.5.0 has not marked. If
 * an account can change the settings, a path that it can read counts as root's only if a file of root names it.
 */
async function unsureWords(
  here: Machine,
  words: readonly string[],
  units: readonly string[],
  asked: Survey,
): Promise<string[]> {
  const named = words.flatMap(word => /^\??(\/.*)/.exec(word)?.[1] ?? [])
  const unmarked = words.filter(word => word.startsWith('/'))
  if (unmarked.length === 0) return []
  if ((await printedLines(here.remote, shell('open-settings'), [...settingsOf(units), ...named], patient)).length === 0)
    return []
  const all = joinSurveys([asked, await surveySites(here, units)])
  const [paths, readable] = [await surveyPaths(here, all, []), await rightsTo(here, accountsOf(all), unmarked)]
  return unmarked.filter(path => !paths.isOfRoot(path) && readable.has(path))
}

export type GroupWishes = Pick<Surveyed, 'ending' | 'update'>

export async function planGroup(
  pair: Pair,
  { group, units, disks, kept, words, asked, application }: GroupSurvey,
  { ending, update }: GroupWishes,
  tools: SettingsTools,
): Promise<SecondNode> {
  const [here, there] = pair
  const chosen = words.flatMap(word => (word.startsWith('?') ? word.slice(1) : []))
  const survey = joinSurveys([asked, application.survey, { named: chosen }])
  const paths = await surveyPaths(here, survey, [])
  const moving = [...kept, ...disks.flatMap(({ mount, links }) => [mount, ...links.map(([path]) => path)])]
  const { leftOut } = comparedIn(words)
  const surveyed = { application, survey, paths, group: group.name, units, moving, leftOut, ending, update }
  const second = await planSecondNode(
    pair,
    {
      ...surveyed,
      ownData: group.resources.some(isDatabase) ? asked.data.map(paths.real) : [],
      hasNoData: group.noData === true,
    },
    tools,
  )
  const lacking = second.packages.length === 0 ? [] : await uncopiedOn(there, kept)
  const room = lacking.length === 0 ? [] : [makeRoomStep(there, lacking, ending)]
  return { ...second, steps: [...second.steps, ...room] }
}

/** A unit that comes with the settings is not there yet, and nothing has started it. */
export async function planHandOver(machine: Machine, units: readonly string[], isAnyway: boolean): Promise<Step[]> {
  const inUse =
    'for unit; do if systemctl -q is-active -- "$unit" || [ "$(systemctl show --value -p UnitFileState -- "$unit")" = enabled ]; then echo "$unit"; fi; done'
  if (units.length === 0 || (!isAnyway && (await printedLines(machine.remote, inUse, units)).length === 0)) return []
  const { node, says } = await handOverStep(machine, units)
  return [{ node, says, run: async () => (await handOverStep(machine, units)).run() }]
}

export interface Update {
  readonly second: SecondNode
  readonly steps: readonly Step[]
}

/** For a machine whose tandemd may be running: it stops and restarts nothing. */
export async function planUpdate(
  pair: Pair,
  surveyed: GroupSurvey,
  wishes: GroupWishes,
  tools: SettingsTools,
): Promise<Update> {
  const [, there] = pair
  const second = await planGroup(pair, surveyed, wishes, tools)
  const wanted = { own: undefined, others: second.packages, origin: second.origin, isExact: true, isQuiet: true }
  const install = await planPackages(there, wanted, surveyed.kept.length > 0 ? ['rsync'] : [], tools.isDryRun === true)
  const disable: Step = {
    node: there.name,
    says: 'see that no boot starts the services of the group',
    run: async () =>
      void (await printedLines(
        there.remote,
        'for unit; do systemctl -q disable -- "$unit" 2>/dev/null || :; done',
        surveyed.movingUnits,
        patient,
      )),
  }
  const steps = [
    ...(await updateSteps(pair, surveyed.disks)),
    ...install,
    ...(install.length > 0 && surveyed.movingUnits.length > 0 ? [disable] : []),
    ...(second.changes || install.length > 0 ? second.steps : []),
  ]
  return { second, steps }
}
