/**
 * Plans all that makes a machine equal to the node that serves, with the steps that `tandem setup` has for its second node. The plan
 * rests only on what the two machines have now, and each step may be repeated. So after a break, the next plan has what is left.
 */

import { mountOf } from '../../agents/filesystem/line.ts'
import { failIf, failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { settingsOf } from '../../common/serviceFiles.ts'
import type { Group } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { copyPinsSteps } from '../setup/boards.ts'
import { isDatabase } from '../setup/database.ts'
import { foldersOfServer, sortsDifferently } from '../setup/dataPlan.ts'
import { type Moved, moveAsideStep } from '../setup/diskSteps.ts'
import { measureFolders } from '../setup/folders.ts'
import { freeBindSteps } from '../setup/freeBind.ts'
import { hostsSteps, movedHostSteps } from '../setup/hosts.ts'
import type { Machine } from '../setup/machine.ts'
import { findNeeds, rightsTo, surveyPaths } from '../setup/needs.ts'
import { type Pair, sharedNetworks } from '../setup/networks.ts'
import { ownersSteps } from '../setup/owners.ts'
import type { OwnPackage } from '../setup/ownPackage.ts'
import { fencePackages } from '../setup/plan.ts'
import { planPackages } from '../setup/prepare.ts'
import { type Program, programsOn } from '../setup/programs.ts'
import { recipesOf, surveyServices, surveySites } from '../setup/recipes.ts'
import { planSettings } from '../setup/secondNode.ts'
import { checkNoPipes, copySettingsSteps, missingOn } from '../setup/serviceSettings.ts'
import { findInstalled, handOverStep, unitOfWord } from '../setup/services.ts'
import { shell } from '../setup/shell.ts'
import { askStatus } from '../setup/start.ts'
import { endless, patient, printedLines, readTexts, type Step, script, type WhyNot } from '../setup/steps.ts'
import { accountsOf, joinSurveys, type Survey, surveyUnits } from '../setup/survey.ts'
import { compareVersions } from '../setup/versions.ts'
import { inspectDatabase, whyOtherSeries, withDatabaseAt } from './database.ts'
import { namedDisks, planDisk } from './disk.ts'
import { whyNotServing, whyUnproven } from './proof.ts'
import type { Site } from './site.ts'

export interface NodePlan {
  /** Before the machine gets the files of the cluster. */
  readonly prepare: readonly Step[]
  readonly stopsDaemon: boolean
  readonly editAgentsIni: (text: string) => string
  /** When tandemd runs there. */
  readonly copy: readonly Step[]
  /** See `CopyPlan`. */
  readonly isUnsure: boolean
  readonly losses: readonly string[]
  readonly hasDisk: boolean
  /** After `prepare`: why the machine could not run the data of the other one. */
  whyOtherVersion(): Promise<WhyNot>
}

export interface Wishes {
  /** The groups that the machine may run. */
  readonly groups: readonly Group[]
  /** Those of them whose data it gets now. */
  readonly copied: readonly Group[]
  /** The package of Tandem, if it needs that. */
  readonly own: OwnPackage | undefined
}

export async function planNode(site: Site, { groups, copied, own }: Wishes): Promise<NodePlan> {
  const { pair, status, flags, ending, tools } = site
  const [here, there] = pair
  const reports = (status.drbd ?? []).filter(({ group }) => copied.some(({ name }) => name === group))
  const named = namedDisks(
    site,
    reports.map(({ resource }) => resource),
  )
  const onDisk = copied.filter(({ name }) => reports.some(({ group }) => group === name))
  const unitsOf = await findUnits(here)
  const moving = unitsOf(groups)
  if (here.architecture !== there.architecture && recipesOf(unitsOf(onDisk)).some(({ isBinary }) => isBinary))
    throw failure`${here.name} has the architecture ${here.architecture}, and ${there.name} has ${there.architecture}, so the database of one could not read the files of the other\nChoose a machine of the same kind.`
  const texts = new Map<string, string>()
  const disks = await inTurn(reports, report => planDisk(site, report, named.get(report.resource), texts))
  const databases = await inTurn(
    copied.flatMap(group => group.resources.filter(isDatabase).map(resource => ({ group, resource }))),
    ({ group, resource }) => inspectDatabase(site, group, resource),
  )
  const servers = databases.flatMap(({ server }) => server ?? [])
  if (servers.length > 0 && databases.length > 1)
    throw failure`this command prepares only one database server, and ${there.name} needs ${databases.length}\nSet them up there as on ${here.name}, each with a server_id of its own. Then type this command again.`
  const units = [...moving, ...servers.map(({ unit }) => unit)]
  for (const machine of pair)
    await checkNoPipes(machine, settingsOf(units.filter(unit => recipesOf([unit]).length > 0)))
  const asked = joinSurveys([
    ...(await inTurn(onDisk, group => surveyServices(here, unitsOf([group]), group.name))),
    await surveyUnits(here, units),
    ...servers.map(server => server.survey),
  ])
  const survey = joinSurveys([asked, await comparedFiles(site, groups, units, asked)])
  const paths = await surveyPaths(here, survey, [])
  const mounts = await inTurn(
    onDisk.flatMap(({ resources }) => resources.flatMap(resource => mountOf(resource) ?? [])),
    ({ directory }) => planMount(site, directory),
  )
  const ofDisks = mounts.flatMap(({ mount, linked }) => [mount, ...linked])
  const ofServer = servers[0] ? foldersOfServer(servers[0], paths) : []
  const needs = await findNeeds(pair, survey, paths, [...ofDisks, ...ofServer])
  const { missing } = await compareVersions(pair, units, needs.packages)
  const settings = await planSettings(pair, { survey, needs, units, moving: ofDisks, ending }, tools)
  const copies = [...disks, ...(await inTurn(databases, ({ plan }) => plan(ofServer)))]
  const ids = { uids: mounts.flatMap(({ uids }) => uids), gids: mounts.flatMap(({ gids }) => gids) }
  const owners = await ownersSteps(pair, ids, { users: survey.users, warn: tools.warn })
  const packages = [
    ...(await thoseOfRelease(site, missing)),
    ...needs.locales,
    ...(await fencePackages(there, fencesIn(site))),
  ]
  const forDisk: Program[] = disks.length > 0 ? ['drbdadm', 'mkfs.ext4'] : []
  const programs = [...(own || packages.length > 0 ? await programsOn(here) : []), ...forDisk]
  // A recommended plugin that the other node lacks would be a difference for good.
  const wanted = { own, others: [...new Set(packages)], isExact: packages.length > 0 }
  const install = await planPackages(there, wanted, programs, flags.dryRun === true)
  const aside = mounts.flatMap(({ steps }) => steps)
  const ofCopies = copies.flatMap(({ prepare }) => prepare)
  const stopsDaemon = owners.length + aside.length + ofCopies.length > 0
  const handOver = await planHandOver(there, moving, stopsDaemon || install.length > 0)
  const files = await clusterFilesSteps(site)
  const ofMoving = survey.listeners.filter(one => !one.bindsFreely && !servers.some(({ listener }) => listener === one))
  const binds = await freeBindSteps(
    there,
    ofMoving.flatMap(({ running }) => running),
  )
  const early = copies.flatMap(plan => plan.early)
  const isWhole =
    !stopsDaemon && !settings.isCopied && install.length + needs.steps.length === 0 && site.theirStatus !== undefined
  if (!isWhole) for (const warning of needs.warnings) tools.warn(warning)
  if (!isWhole && here.release !== there.release && survey.locales.length > 0) tools.warn(sortsDifferently)
  const prepare = [
    ...(stopsDaemon && there.nodes !== undefined ? [stopStep(pair, copied)] : []),
    ...owners,
    ...install,
    ...binds,
    ...early,
    ...handOver,
    ...(isWhole ? [] : settings.steps),
    ...files,
    ...(site.hasState || site.settings.fences.size === 0 ? [] : await copyPinsSteps(pair)),
    ...planHosts(pair, site.theirStatus === undefined),
    ...aside,
    ...ofCopies,
  ]
  return {
    prepare,
    stopsDaemon,
    editAgentsIni: text =>
      databases.reduce((now, { moved }) => (moved ? withDatabaseAt(now, there.name, moved) : now), text),
    copy: copies.flatMap(({ copy }) => copy),
    isUnsure: copies.some(({ isUnsure }) => isUnsure),
    losses: copies.flatMap(({ loss }) => loss ?? []),
    hasDisk: disks.length > 0,
    whyOtherVersion: async () =>
      (await whyOtherPackage(pair, unitsOf(onDisk), needs.packages)) ??
      (databases.length > 0 ? whyOtherSeries(pair) : undefined),
  }
}

/** One after the other, because each may ask a question, and the first refusal counts. */
async function inTurn<From, To>(list: readonly From[], work: (one: From) => Promise<To>): Promise<To[]> {
  const results: To[] = []
  for (const one of list) results.push(await work(one))
  return results
}

/** Returns the function that gives the units of groups, as far as the machine has them. */
async function findUnits(machine: Machine): Promise<(groups: readonly Group[]) => string[]> {
  const installed = await findInstalled(machine)
  return groups =>
    [...new Set(groups.flatMap(({ resources }) => resources))]
      .flatMap(({ name, address }) => (address ? [] : (unitOfWord(name, installed, machine) ?? [])))
      .filter((unit, at, all) => installed.units.has(unit.replace(/@.*/, '@')) && all.indexOf(unit) === at)
}

/**
 * The files that agents.ini wants equal on the nodes. The setup of release 0.5.0 has not marked those that an account has chosen. So if
 * an account can change the settings, a path that it can read counts as root's only if a file of root names it.
 */
async function comparedFiles(
  { pair: [here], settings }: Site,
  groups: readonly Group[],
  units: readonly string[],
  asked: Survey,
): Promise<Partial<Survey>> {
  const words = groups.flatMap(({ resources }) =>
    resources.flatMap(({ name }) => settings.operations.get(name)?.compare ?? []),
  )
  const named = words.flatMap(word => /^\??(\/.*)/.exec(word)?.[1] ?? [])
  const unmarked = words.filter(word => word.startsWith('/'))
  const isOpen =
    unmarked.length > 0 &&
    (await printedLines(here.remote, shell('open-settings'), [...settingsOf(units), ...named], patient)).length > 0
  if (!isOpen) return { named, ofRoot: unmarked }
  const all = joinSurveys([asked, await surveySites(here, units)])
  const [paths, readable] = [await surveyPaths(here, all, []), await rightsTo(here, accountsOf(all), unmarked)]
  return { named, ofRoot: unmarked.filter(path => paths.isOfRoot(path) || !readable.has(path)) }
}

const fencesIn = ({ settings }: Site): string[] => [...settings.fences.values()].flat(2).map(({ program }) => program)

/** The mount point and the links into it, as the node that serves has them, and the owners of the data. */
async function planMount({ pair: [here, there], ending }: Site, mount: string) {
  const links = (await printedLines(here.remote, shell('links-into'), [mount], endless))
    .map(line => line.split('\t') as [string, string])
    .filter(words => words.length === 2)
  const measured = await measureFolders(here, mount, [])
  const look = `[ -d "$1" ] && [ -z "$(ls -A "$1")" ] && ! mountpoint -q "$1" || echo "$1"; shift
while [ $# -gt 0 ]; do [ "$(readlink "$1")" = "$2" ] || echo "$1"; shift 2; done`
  const unlike = await printedLines(there.remote, look, [mount, ...links.flat()])
  const [mounted] = await printedLines(there.remote, 'findmnt -no SOURCE --mountpoint "$1" || :', [mount])
  if (mounted?.startsWith('/dev/drbd')) throw failure`${there.name} has mounted ${mounted} on ${mount}; unmount it`
  // A pair that was made by hand may have the replicated disk in /etc/fstab.
  const obstacles = `grep -qs '^[[:space:]]*/dev/drbd' /etc/fstab && ! mountpoint -q "$1" && exit\n${shell('folder-obstacles')}`
  const [obstacle] = unlike.includes(mount) ? await printedLines(there.remote, obstacles, [mount]) : []
  if (obstacle !== undefined) throw failure`on ${there.name}, ${obstacle}`
  const lacking = links.filter(([path]) => unlike.includes(path))
  const folders: Moved = {
    mount,
    linked: lacking.map(([path]) => path),
    names: lacking.map(([, target]) => target.slice(mount.length + 1)),
    bytes: measured.bytes,
  }
  const steps = unlike.length === 0 ? [] : [moveAsideStep(there, { folders, ending }, false)]
  return { ...measured, linked: links.map(([path]) => path), steps }
}

/** Another release of the system lacks the packages that have a version in their name. */
async function thoseOfRelease(
  { pair: [here, there], flags, tools }: Site,
  names: readonly string[],
): Promise<readonly string[]> {
  if (here.release === there.release || names.length === 0) return names
  const asks = {
    apt: `${flags.dryRun ? '' : `${shell('lib-apt')}apt_get update >/dev/null 2>&1 || :`}
for name; do apt-cache policy "$name" | grep -q 'Candidate: [0-9]' || echo "$name"; done`,
    dnf: 'for name; do dnf -q info "$name" >/dev/null 2>&1 || echo "$name"; done',
  }
  const lacking = await printedLines(there.remote, asks[there.installer], names, patient)
  if (lacking.length > 0)
    tools.warn(`${there.release} has no package ${listed(lacking)}, so ${there.name} does without`)
  return names.filter(name => !lacking.includes(name))
}

async function whyOtherPackage(pair: Pair, units: readonly string[], others: readonly string[]): Promise<WhyNot> {
  const { conflicts, missing } = await compareVersions(pair, units, others)
  const server = missing.find(name => /^(postgresql-(\d+|server)|(mariadb|mysql)(-community)?-server)$/.test(name))
  return conflicts[0]?.split('\n')[0] ?? (server && `${pair[1].name} lacks ${server}, which ${pair[0].name} runs`)
}

/** A unit that comes with the settings is not there yet, and nothing has started it. */
async function planHandOver(machine: Machine, units: readonly string[], isAnyway: boolean): Promise<Step[]> {
  const inUse =
    'for unit; do if systemctl -q is-active -- "$unit" || [ "$(systemctl show --value -p UnitFileState -- "$unit")" = enabled ]; then echo "$unit"; fi; done'
  const find = (): Promise<string[]> => printedLines(machine.remote, inUse, units)
  if (units.length === 0 || (!isAnyway && (await find()).length === 0)) return []
  const { node, says } = await handOverStep(machine, units)
  async function run(): Promise<void> {
    const { units: has } = await findInstalled(machine)
    const present = units.filter(unit => has.has(unit.replace(/@.*/, '@')))
    if (present.length > 0) await (await handOverStep(machine, present)).run()
  }
  return [{ node, says, run }]
}

/** What the files of the cluster name by its path, such as a password, must be there when they are checked. The machine may have its own. */
async function clusterFilesSteps({ pair, settings, ending, tools }: Site): Promise<Step[]> {
  const { configDir } = usualFolders
  const shared = ['ha.cf', 'haresources', 'agents.ini'].map(name => `${configDir}/${name}`)
  const texts = await readTexts(pair[0].remote, shared)
  const inFolder =
    texts
      .join('\n')
      .replace(/^\s*[#;].*/gm, '')
      .match(/\/etc\/ha\.d\/[\w./+@-]+/g) ?? []
  const credentials = [...settings.operations.values()].flatMap(({ own }) => own.get('credentials')?.toString() ?? [])
  const paths = await missingOn(
    pair[1],
    [...new Set([...inFolder, ...credentials])].filter(path => !shared.includes(path)),
  )
  if (paths.length === 0) return []
  return copySettingsSteps(pair, paths, { ...tools, given: 'yes', ending, accounts: [], reported: new Map() })
}

function planHosts(pair: Pair, isNew: boolean): Step[] {
  const [here, there] = pair
  const [network] = sharedNetworks(pair)
  const isKnown = new RegExp(`^[^#]*\\s${here.name.replaceAll('.', '\\.')}(\\s|$)`, 'im').test(there.hosts)
  return [
    ...(isNew && network && !isKnown ? hostsSteps(there, here.name, network[0].address) : []),
    ...movedHostSteps(there, pair),
    ...movedHostSteps(here, pair),
  ]
}

/** Until the stop, the machine could take over. So the proof counts only after it. */
const stopStep = ([here, there]: Pair, groups: readonly Group[]): Step => ({
  node: there.name,
  says: `stop tandemd, and see that ${here.name} still has every confirmed write`,
  async run() {
    const check = async (): Promise<void> => {
      const status = await askStatus(here.remote)
      if (status === undefined) throw failure`tandemd on ${here.name} does not answer`
      for (const { name } of groups) failIf(whyUnproven(status, name) ?? whyNotServing(status, name))
    }
    await check()
    await script(there.remote, 'systemctl -q disable --now tandemd; sync', [], patient)
    await check()
  },
})
