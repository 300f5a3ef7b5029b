/** The pair that `tandem add` extends: whether it can be extended now, and which of the options it still lacks. */
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { mountOf } from '../../agents/filesystem/line.ts'
import { failIf, failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { unitsOf as usualUnits } from '../../common/serviceFiles.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { nodesWithGroups } from '../../config/nodes.ts'
import { closestWord } from '../../config/problem.ts'
import type { Settings } from '../../config/settings.ts'
import { readPresent } from '../../files/configuration.ts'
import { compareWordsOf } from '../../files/inventory.ts'
import { type FileSet, readShared, textOf } from '../../files/sharedFiles.ts'
import { hasData } from '../../resources/safetyClass.ts'
import { isPatching } from '../../views/verdict.ts'
import { findUnits } from '../replace/application.ts'
import type { Present } from '../setup/answers.ts'
import { ownMountFor, type Protection } from '../setup/dataAnswers.ts'
import { isDatabase } from '../setup/database.ts'
import { replicatedDisksOf } from '../setup/diskSteps.ts'
import { isWithin } from '../setup/folders.ts'
import { keptIn } from '../setup/keptFolders.ts'
import type { Machine } from '../setup/machine.ts'
import { type Pair, readServiceAddress } from '../setup/networks.ts'
import { isService } from '../setup/services.ts'
import type { Logins, SetupFlags } from '../setup/session.ts'
import { isSettled, whyUnsettled } from '../setup/start.ts'
import { printedLines, readTexts } from '../setup/steps.ts'
import { holderOf } from '../setup/trial.ts'
import { isStorage } from './editFiles.ts'

const { configDir } = usualFolders

export interface RunningPair {
  readonly pair: Pair
  readonly settings: Settings
  readonly files: FileSet
  /** Undefined: a new one. */
  readonly group: Group | undefined
  /** Those of that group. */
  readonly units: readonly string[]
  readonly present: Present
  /** Without what the group has already. */
  readonly flags: SetupFlags & { readonly name: string }
}

export function settingsHere(): Settings {
  const { settings } = readPresent(configDir, undefined)
  if (settings === undefined) throw failure`the files in ${configDir} have errors\nTo see them, type: tandem check`
  return settings
}

/** For the plan, the service addresses are no addresses of the host. */
function withoutServiceAddresses(machine: Machine, { groups }: Settings): Machine {
  const moving = groups.flatMap(serviceAddresses).map(({ address }) => address)
  const interfaces = machine.interfaces.map(one => ({
    ...one,
    addresses: one.addresses.filter(({ address }) => !moving.includes(address)),
  }))
  return { ...machine, interfaces }
}

function chooseGroup({ groups }: Settings, { name, address }: SetupFlags): Group | undefined {
  const names: string[] = groups.map(one => one.name)
  if (name === undefined && groups.length === 1) return groups[0]
  if (name === undefined)
    throw failure`the pair has the groups ${listed(names)}; add --name with one of them, or with the name of a new group`
  const group = groups.find(one => one.name === name)
  const meant = closestWord(name, names)
  const alike = group ? undefined : names.find(one => one.toLowerCase() === name.toLowerCase())
  if (alike !== undefined)
    throw failure`there is no group "${name}"; did you mean ${alike}? A new group needs another name`
  if (group === undefined && address === undefined)
    throw failure`there is no group "${name}"; ${meant ? `did you mean ${meant}? For` : 'for'} a new group, add --address ADDRESS`
  return group
}

function protectionOf(
  { fences, witness, watchdog, unfencedTakeover }: Settings,
  flags: SetupFlags,
): Protection | undefined {
  const present = { hasSwitches: fences.size > 0, witness, watchdog, personDecides: unfencedTakeover === false }
  if (!present.hasSwitches && witness === undefined && !present.personDecides) return undefined
  const lacking = [
    flags.witness !== undefined && witness === undefined && '--witness',
    flags.fence.some(word => word !== 'none') && !present.hasSwitches && '--fence',
    flags.personDecides && !present.personDecides && '--person-decides',
    flags.watchdog !== undefined && flags.watchdog !== watchdog && '--watchdog',
  ].find(Boolean)
  if (lacking)
    throw failure`the data of this pair have a protection, so leave out ${lacking}\nTo change it, edit ha.cf and type "tandem push", or type: tandem node add HOST --witness`
  return present
}

/** The mount point of the disk of the group that lies on this device. */
async function mountOnDevice({ remote, name }: Machine, group: Group, typed: readonly string[]) {
  const device = typed.length === 1 ? typed[0] : typed.find(word => word.startsWith(`${name}=`))?.split('=')[1]
  const find = `want=$(realpath -m -- "$1"); shift
for one; do [ "$(realpath -m -- "$(drbdadm sh-ll-dev "$one")")" != "$want" ] || drbdadm sh-dev "$one"; done 2>/dev/null || :`
  const found = device === undefined ? [] : await printedLines(remote, find, [device, ...replicatedDisksOf([group])])
  return group.resources.flatMap(one => (found.includes(one.args[0] ?? '') && mountOf(one)?.directory) || [])[0]
}

async function whatIsLeft(
  here: Machine,
  settings: Settings,
  group: Group,
  units: readonly string[],
  flags: SetupFlags,
) {
  const words = group.resources.map(({ name }) => name)
  const mounts = group.resources.flatMap(one => mountOf(one)?.directory ?? [])
  const real = await printedLines(here.remote, 'for path; do realpath -m -- "$path"; done', flags.mount ?? [])
  const mount = (flags.mount ?? []).filter((_, at) => !mounts.some(folder => isWithin(real[at]!, folder)))
  const service = flags.service
    .flatMap(text => text.split(/[\s,]+/))
    .filter(word => !['', 'none', ...words, ...units].includes(word.replace(/\.service$/, '')))
  const named = await mountOnDevice(here, group, flags.disk ?? [])
  const disk = named === undefined ? (flags.disk ?? []) : []
  const usedMount = named ?? mounts.find(path => path === ownMountFor(group.name)) ?? mounts[0]
  const compared = compareWordsOf(settings, group)
  const [agentsIni = ''] = await readTexts(here.remote, [`${configDir}/agents.ini`])
  const { address, check, database, ...others } = flags
  const hasAddress = serviceAddresses(group).some(one => one.address === address?.replace(/\/.*/, '').toLowerCase())
  return {
    ...others,
    ...{ service, mount, disk },
    ...(address !== undefined && !hasAddress && { address }),
    ...(check !== undefined && (service.length > 0 || !agentsIni.includes(check)) && { check }),
    database: database === true && !group.resources.some(isDatabase),
    usedMount: disk.length === 0 && service.length + mount.length > 0 ? usedMount : undefined,
    keep: (flags.keep ?? []).filter(path => !keptIn(words).includes(path.replace(/(.)\/+$/, '$1'))),
    with: (flags.with ?? []).filter(word => !compared.includes(word)),
    without: (flags.without ?? []).filter(word => !compared.includes(`!${word}`)),
  }
}

/** Its `healthy::`, its web server, or its last service. */
function toCheck({ resources }: Group, units: readonly string[]): string | undefined {
  const words = resources.map(({ name }) => name)
  const services = resources.flatMap(one => (one.address || isStorage(one) || !isService(one.name) ? [] : one.name))
  const web = services.findLast(word => units.includes(word) && usualUnits.web.test(word))
  return words.find(word => word.startsWith('healthy::')) ?? web ?? services.at(-1)
}

export const addsSomething = (flags: SetupFlags): boolean =>
  [flags.service, flags.mount, flags.disk, flags.keep, flags.with, flags.without].some(some => some?.length) ||
  flags.database === true ||
  flags.address !== undefined ||
  (flags.check ?? 'none') !== 'none'

export async function meetPair(host: Machine, typed: SetupFlags, logins: Logins): Promise<RunningPair> {
  if (host.nodes === undefined) throw failure`${host.name} is in no cluster; to make a pair, type: tandem setup NODE`
  const settings = settingsHere()
  const nodes = nodesWithGroups(settings)
  if (settings.self === settings.witness)
    throw failure`this host is the witness; type the command on ${nodes.join(' or ')}`
  if (nodes.length !== 2)
    throw failure`this command is for a pair, but ${listed(nodes)} can run groups\nEdit haresources, and type "tandem push" and "tandem sync".`
  const other = nodes.find(node => node !== settings.self)!
  const machines = [host, await logins.meet(other)] as const
  for (const [at, { name }] of machines.entries())
    if (name !== [settings.self, other][at])
      throw failure`ha.cf calls ${name} by another name; this command needs the host names there`
  const pair = machines.map(machine => withoutServiceAddresses(machine, settings)) as unknown as Pair
  const [here, there] = pair
  const [own, theirs] = await Promise.all(pair.map(({ remote }) => readTexts(remote, [`${configDir}/agents.ini`])))
  if (here.configuration !== there.configuration || own![0] !== theirs![0])
    throw failure`the files in ${configDir} differ on ${there.name}, and this command writes the same on both nodes\nOn the node with the right files, type: ${own![0] === theirs![0] ? 'tandem push' : 'tandem push agents.ini'}`
  if (here.version !== there.version)
    throw failure`${there.name} has another version of Tandem; first finish the upgrade, as with: tandem patch`
  const group = chooseGroup(settings, typed)
  const unitsOf = await findUnits(here)
  const units = group ? unitsOf([group]) : []
  const flags = group ? await whatIsLeft(here, settings, group, units, typed) : typed
  for (const one of settings.groups) {
    const taken = flags.service.find(word =>
      [...unitsOf([one]), ...one.resources.map(({ name }) => name)].includes(word),
    )
    if (taken !== undefined) throw failure`${taken} belongs to the group ${one.name} already`
    if (serviceAddresses(one).some(({ address }) => address === flags.address?.split('/')[0]))
      throw failure`the group ${one.name} has the address ${flags.address} already; name an unused one`
    if (flags.database && one.resources.some(isDatabase)) throw failure`the group ${one.name} has the database already`
  }
  if (addsSomething(flags) || flags.prove) {
    failIf(await whyUnsettled(here.remote, status => isSettled(status) && !isPatching(status.causes)))
    if (group && (await holderOf(here.remote, group.name)) !== here.name)
      throw failure`${group.name} runs on ${there.name}, and the command needs it on the node with the new service\nType it there, or first type: tandem move ${shellWord(group.name)} --to ${here.name}`
  }
  const mayHaveData =
    group && (hasData(group) || (!group.noData && group.resources.some(one => !one.address && isService(one.name))))
  if (mayHaveData && /^n/i.test(flags.data ?? '') && addsSomething(flags))
    throw failure`--data none is said of a whole group, but ${group.name} may have data\nLeave a folder out with --without FOLDER, or make a new group with --name and --address.`
  const [address] = group ? group.resources.filter(one => one.address) : []
  const [parsed] = group ? serviceAddresses(group) : []
  return {
    ...{ pair, settings, group, units, files: readShared(configDir) },
    flags: { ...flags, name: group?.name ?? typed.name!, ...(mayHaveData && { data: 'yes' }) },
    present: {
      address: address && parsed && { ...readServiceAddress(parsed.address, pair), word: address.name },
      ping: settings.pings[0]?.name,
      protection: protectionOf(settings, typed),
      checked: group && toCheck(group, units),
    },
  }
}

export const textIn = ({ files }: RunningPair, name: string): string => textOf(files[name])
