/**
 * Plans all that makes a machine equal to the node that serves, with the steps that `tandem setup` has for its second node. The plan
 * rests only on what the two machines have now, and each step may be repeated. So after a break, the next plan has what is left.
 */

import { failIf, failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { settingsOf } from '../../common/serviceFiles.ts'
import type { Group } from '../../common/types.ts'
import { copyPinsSteps } from '../setup/boards.ts'
import { isDatabase } from '../setup/database.ts'
import { foldersOfServer, sortsDifferently } from '../setup/dataPlan.ts'
import { type Moved, moveAsideStep } from '../setup/diskSteps.ts'
import { measureFolders } from '../setup/folders.ts'
import { freeBindSteps } from '../setup/freeBind.ts'
import { hostsSteps, movedHostSteps } from '../setup/hosts.ts'
import { keysStep } from '../setup/keptFolders.ts'
import { surveyPaths } from '../setup/needs.ts'
import { type Pair, sharedNetworks } from '../setup/networks.ts'
import { ownersSteps } from '../setup/owners.ts'
import type { OwnPackage } from '../setup/ownPackage.ts'
import { fencePackages } from '../setup/plan.ts'
import { planPackages } from '../setup/prepare.ts'
import { type Program, programsOn } from '../setup/programs.ts'
import { recipesOf, surveyServices } from '../setup/recipes.ts'
import { checkNoPipes, missingOn, planCopy } from '../setup/serviceSettings.ts'
import { shell } from '../setup/shell.ts'
import { askStatus } from '../setup/start.ts'
import { patient, printedLines, readTexts, type Step, script, type WhyNot } from '../setup/steps.ts'
import { joinSurveys } from '../setup/survey.ts'
import { type Disk, updateSteps } from '../setup/updates.ts'
import { compareVersions } from '../setup/versions.ts'
import { findUnits, planGroup, planHandOver, surveyGroup } from './application.ts'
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
  /** When it has the files of the cluster. */
  readonly keys: readonly Step[]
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
  const serverOf = (group: Group) =>
    copied.includes(group) && group.resources.some(isDatabase) ? servers[0] : undefined
  const surveyed = await inTurn(groups, async group => {
    const ofRecipes = onDisk.includes(group) ? await surveyServices(here, unitsOf([group]), group.name) : {}
    return surveyGroup(here, site.settings, group, joinSurveys([ofRecipes, serverOf(group)?.survey ?? {}]))
  })
  const ofCopied = surveyed.filter(({ group }) => onDisk.includes(group)).flatMap(({ disks }) => disks)
  const mounts = await inTurn(ofCopied, disk => planMount(site, disk))
  const ofServer = servers[0]
    ? foldersOfServer(servers[0], await surveyPaths(here, joinSurveys([servers[0].survey]), []))
    : []
  const seconds = await inTurn(surveyed, one => {
    // A server that stays as it is keeps the settings that each server has for itself.
    const update = one.group.resources.some(isDatabase) && serverOf(one.group) === undefined ? 'overwrite' : undefined
    return planGroup(pair, one, { ending, update }, { ...tools, isDryRun: flags.dryRun })
  })
  const survey = joinSurveys(surveyed.flatMap(({ asked, application }) => [asked, application.survey]))
  const needed = seconds.flatMap(({ needs }) => needs.packages)
  const copies = [...disks, ...(await inTurn(databases, ({ plan }) => plan(ofServer)))]
  const ids = { uids: mounts.flatMap(({ uids }) => uids), gids: mounts.flatMap(({ gids }) => gids) }
  const owners = await ownersSteps(pair, ids, {
    users: [...survey.users, ...surveyed.flatMap(({ application }) => application.accounts.map(({ name }) => name))],
    warn: tools.warn,
  })
  const packages = [...seconds.flatMap(second => second.packages), ...(await fencePackages(there, fencesIn(site)))]
  const hasKept = surveyed.some(({ kept }) => kept.length > 0)
  const forDisk: Program[] = [
    ...(disks.length > 0 ? (['drbdadm', 'mkfs.ext4'] as const) : []),
    ...(hasKept ? (['rsync'] as const) : []),
  ]
  const programs = [...(own || packages.length > 0 ? await programsOn(here) : []), ...forDisk]
  const origin = {
    versions: new Map(seconds.flatMap(second => [...second.origin.versions])),
    sources: seconds.flatMap(second => second.origin.sources),
  }
  // A recommended plugin that the other node lacks would be a difference for good.
  const wanted = { own, others: [...new Set(packages)], isExact: packages.length > 0, origin }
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
    !stopsDaemon && !seconds.some(({ changes }) => changes) && install.length === 0 && site.theirStatus !== undefined
  if (!isWhole) for (const warning of seconds.flatMap(({ needs }) => needs.warnings)) tools.warn(warning)
  if (!isWhole && here.release !== there.release && survey.locales.length > 0) tools.warn(sortsDifferently)
  const prepare = [
    ...(stopsDaemon && there.nodes !== undefined ? [stopStep(pair, copied)] : []),
    ...owners,
    ...install,
    ...binds,
    ...early,
    ...handOver,
    ...(isWhole ? [] : seconds.flatMap(({ steps }) => steps)),
    ...files,
    ...(site.hasState || site.settings.fences.size === 0 ? [] : await copyPinsSteps(pair)),
    ...planHosts(pair, site.theirStatus === undefined),
    ...aside,
    ...(isWhole ? [] : await updateSteps(pair, ofCopied)),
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
    keys: hasKept && site.theirStatus === undefined ? keysStep(pair) : [],
    whyOtherVersion: async () =>
      (await whyOtherPackage(pair, unitsOf(onDisk), needed)) ??
      (databases.length > 0 ? whyOtherSeries(pair) : undefined),
  }
}

/** One after the other, because each may ask a question, and the first refusal counts. */
async function inTurn<From, To>(list: readonly From[], work: (one: From) => Promise<To>): Promise<To[]> {
  const results: To[] = []
  for (const one of list) results.push(await work(one))
  return results
}

const fencesIn = ({ settings }: Site): string[] => [...settings.fences.values()].flat(2).map(({ program }) => program)

/** The mount point and the links into it, as the node that serves has them, and the owners of the data. */
async function planMount({ pair: [here, there], ending }: Site, { mount, links: named }: Disk) {
  const links = named.map(([path, name]) => [path, `${mount}/${name}`] as const)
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
  return { ...measured, steps }
}

async function whyOtherPackage(pair: Pair, units: readonly string[], others: readonly string[]): Promise<WhyNot> {
  const { conflicts, missing } = await compareVersions(pair, units, others)
  const server = missing.find(name => /^(postgresql-(\d+|server)|(mariadb|mysql)(-community)?-server)$/.test(name))
  return conflicts[0]?.split('\n')[0] ?? (server && `${pair[1].name} lacks ${server}, which ${pair[0].name} runs`)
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
  return [...(await planCopy(pair, paths, { ...tools, given: 'yes', ending, accounts: [], reported: new Map() })).steps]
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
