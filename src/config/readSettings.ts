/** Reads all configuration files. Begin here to read this folder: `readSettings` calls the other files. */

import { comparable } from '../common/addresses.ts'
import { fnv1a } from '../common/digest.ts'
import { withoutExactLease } from '../common/lease.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Group } from '../common/types.ts'
import { type AgentsIniContext, readAgentsIni } from './agentsIni.ts'
import { readAuthKeys } from './authKeys.ts'
import { reportHealthChecks, withoutIdleChecks } from './checkUse.ts'
import type { TakenAddresses } from './conflicts.ts'
import { sayFence } from './fence.ts'
import { type HaCf, readHaCf } from './haCf.ts'
import { type HaResourcesContext, readHaResources } from './haResources.ts'
import { reportHooks } from './hookUse.ts'
import type { ConfigFiles, HostFacts, SourceFile } from './inputs.ts'
import { peersOf } from './links.ts'
import { noDataWord } from './noData.ts'
import { hasUsualLimits, limitsToCompare, usualOperations } from './operations.ts'
import { checkClosed, checkWriters } from './permissions.ts'
import {
  byPlace,
  type ConfigNote,
  type ConfigProblem,
  type Diagnostics,
  listOf,
  newDiagnostics,
  type ProblemText,
  untilTooManyErrors,
  wholeFile,
} from './problem.ts'
import { reportUnprotected, withProtection } from './protection.ts'
import { checkWaysToRoot } from './rootPrograms.ts'
import { hasSecrets } from './secretFiles.ts'
import type { Keys, Settings } from './settings.ts'
import { shortNamesOf } from './shortNames.ts'
import { checkShortTimes } from './shortTimes.ts'
import { checkLineLengths } from './text.ts'
import { hiderOfFiles } from './writtenSecrets.ts'

export interface Reading {
  /** The settings; undefined if one of the problems is an error. */
  readonly settings: Settings | undefined
  /** In the order of files and lines. */
  readonly problems: readonly ConfigProblem[]
  readonly notes: readonly ConfigNote[]
}

/**
 * Parses all files, and returns the settings and all problems. It does no I/O itself: all facts about this host come from `host`.
 *
 * @param given keys to use in place of authkeys, which is not read then.
 */
export const readSettings = (files: ConfigFiles, host: HostFacts, given?: Keys): Reading =>
  readFiles(files, host, false, given)

/** Like `readSettings`, for `check`, `reload` and `push`: a doubtful line is an error. */
export const checkSettings = (files: ConfigFiles, host: HostFacts): Reading => readFiles(files, host, true)

function readFiles(files: ConfigFiles, host: HostFacts, isStrict: boolean, given?: Keys): Reading {
  const hide = hiderOfFiles(files)
  const diagnostics = {
    haCf: newDiagnostics(files.haCf.name, isStrict, hide),
    haResources: newDiagnostics(files.haResources.name, isStrict, hide),
    authKeys: newDiagnostics(files.authKeys.name, isStrict),
    agentsIni: newDiagnostics(files.agentsIni?.name ?? 'agents.ini', isStrict, hide),
  }
  const check = <T>(file: keyof typeof diagnostics, read: (of: Diagnostics) => T): T | undefined =>
    untilTooManyErrors(diagnostics[file], () => read(diagnostics[file]))
  const haCf = check('haCf', of => (isThere(files.haCf, newHaCf, of) ? readHaCf(files.haCf.text, host, of) : undefined))
  const isWitness = haCf !== undefined && haCf.self === haCf.witness // a witness needs neither haresources nor agents.ini
  const forGroups: HaResourcesContext = {
    nodes: haCf?.nodes.filter(node => node !== haCf.witness) ?? [],
    spares: haCf?.spares ?? [],
    host,
    self: haCf?.self,
    taken: takenBy(haCf, host),
    autoFailback: haCf?.autoFailback === true,
  }
  const groups =
    check('haResources', of =>
      !isWitness && isThere(files.haResources, newHaResources, of)
        ? readHaResources(files.haResources.text, forGroups, of)
        : [],
    ) ?? []
  const keys = given ?? check('authKeys', of => readKeys(files.authKeys, haCf, of))
  const agentsIni = isWitness ? undefined : files.agentsIni
  if (agentsIni?.unreadable) reportUnreadable(agentsIni, diagnostics.agentsIni)
  if (agentsIni?.deadLink) diagnostics.agentsIni.doubt('HA009', wholeFile, deadLink(agentsIni))
  const homesOf = new Map(groups.flatMap(({ resources, homes }) => resources.map(one => [one, homes] as const)))
  const forOperations: AgentsIniContext = {
    resources: [...homesOf.keys()],
    complete: files.haResources.text !== undefined && diagnostics.haResources.problems.every(isWarning),
    agentKeys: agent => host.agentKeys?.(agent) ?? [],
    programs: { ...host, mayRun: resource => haCf !== undefined && homesOf.get(resource)!.includes(haCf.self) },
    cluster: haCf && { ...host, self: haCf.self, nodes: haCf.nodes, groups, peers: otherNodes(haCf) },
    doubtsAbout: (resource, own) =>
      haCf && homesOf.get(resource)!.includes(haCf.self) ? host.doubtsAbout?.(resource, own) : undefined,
    settingsProblem(resource, own) {
      const homes = homesOf.get(resource)!
      if (!haCf || !homes.includes(haCf.self)) return undefined
      // Check the settings for all nodes that can run the resource, so that this node also reports a mistake that affects
      // another.
      const problems = [haCf.self, ...homes].map(node => host.settingsProblem?.(resource, own, node))
      return problems.find(text => text !== undefined)
    },
  }
  const operations = check('agentsIni', of =>
    checkLineLengths(agentsIni?.text ?? '', of) ? readAgentsIni(agentsIni, forOperations, of) : undefined,
  )
  if (operations && diagnostics.agentsIni.problems.every(isWarning)) {
    const here = groups.filter(({ homes }) => haCf === undefined || homes.includes(haCf.self))
    check('haResources', of => reportHealthChecks(files.haResources.text ?? '', here, operations, of))
    check('haResources', of => reportHooks(files.haResources.text ?? '', here, operations, of))
  }
  const described = operations ? withDatabaseFacts(groups, operations, host) : groups
  const whole = haCf === undefined ? described : withProtection(haCf, described, host)
  check('haCf', of => reportUnprotected(whole, of))
  if (haCf !== undefined) check('haCf', of => checkShortTimes(haCf, whole, of))
  const reported = new Set<string>()
  check('haCf', of => checkWriters(files.haCf.owned, reported, of))
  check('haResources', of => checkWriters(files.haResources.owned, reported, of))
  check('haResources', of => checkWriters(host.scriptFolder, reported, of))
  // `checkKeyFile` has checked authkeys. Skip agents.ini too if its permissions or owner were reported already (HA411, HA412).
  if (diagnostics.agentsIni.problems.every(({ code }) => code !== 'HA411' && code !== 'HA412'))
    check('agentsIni', of => checkWriters(agentsIni?.owned, reported, of))
  for (const [key, name, file] of [
    ['haCf', 'ha.cf', files.haCf],
    ['haResources', 'haresources', files.haResources],
    ['agentsIni', 'agents.ini', agentsIni],
  ] as const)
    if (file && diagnostics[key].problems.every(isWarning))
      check(key, of => checkClosed(file, file.mode !== undefined && hasSecrets(name, file.text ?? ''), of))
  if (haCf && operations)
    check('haCf', () => checkWaysToRoot({ ...haCf, groups, operations }, files, host, diagnostics))
  const all = [diagnostics.haCf, diagnostics.haResources, diagnostics.authKeys, diagnostics.agentsIni]
  const problems = all.flatMap(listOf)
  const notes = all.flatMap(one => one.notes.sort(byPlace))
  const failed = !problems.every(isWarning)
  if (failed || !haCf || !keys || !operations) return { settings: undefined, problems, notes }
  return { settings: settle(haCf, whole, keys, operations), problems, notes }
}

const readKeys = (file: SourceFile, haCf: HaCf | undefined, diagnostics: Diagnostics): Keys | undefined =>
  isThere(file, newKeys(file.name), diagnostics)
    ? readAuthKeys(
        file,
        haCf?.allowInsecureAuth ?? false,
        diagnostics,
        haCf !== undefined && haCf.self !== haCf.witness,
      )
    : undefined

const isWarning = ({ level }: ConfigProblem): boolean => level === 'warning'

type OperationsByResource = Settings['operations']

function settle(haCf: HaCf, groups: readonly Group[], keys: Keys, operations: OperationsByResource): Settings {
  const { allowInsecureAuth: _, ...ofHaCf } = haCf
  const shortNames = shortNamesOf(operations)
  const hasAddress = groups.some(({ resources }) => resources.some(({ address }) => address))
  const timing = hasAddress ? haCf.timing : withoutExactLease(haCf.timing)
  const rest = { ...ofHaCf, timing, logging: { ...haCf.logging, ...(shortNames.size > 0 && { shortNames }) } }
  const digests = { configDigest: configDigest(haCf, operations), groupsDigest: groupsDigest(haCf, groups, operations) }
  if (haCf.self === haCf.witness) return { ...rest, fences: new Map(), groups, operations, keys, ...digests }
  const { fencesFailedStop: _stop, ...unfenced } = { ...haCf, fences: new Map() }
  return {
    ...rest,
    ...(haCf.witness && haCf.fences.size > 0 && { witnessDigest: configDigest(unfenced, operations) }),
    groups: groups.map(group => withLimits(withoutIdleChecks(group, operations), operations)),
    operations,
    keys,
    ...digests,
  }
}

/** How a database replicates stands in agents.ini. */
const withDatabaseFacts = (groups: readonly Group[], operations: OperationsByResource, host: HostFacts): Group[] =>
  groups.map(group => ({
    ...group,
    resources: group.resources.map(one =>
      one.facts?.isDatabase ? { ...one, facts: host.factsOf!(one, operations.get(one.name)) } : one,
    ),
  }))

/** Adds retries, failover_limit and forget_after to each resource for which agents.ini changes one of them. */
const withLimits = (group: Group, operations: OperationsByResource): Group => ({
  ...group,
  resources: group.resources.map(resource => {
    const { retries, failoverLimit, forgetAfterMs, isLimitWritten } = operations.get(resource.name) ?? usualOperations
    const failureLimits = { retries, failoverLimit, forgetAfterMs, ...(isLimitWritten && { isLimitWritten }) }
    return hasUsualLimits(failureLimits) && !isLimitWritten ? resource : { ...resource, failureLimits }
  }),
})

const otherNodes = ({ links }: HaCf): ReadonlySet<string> => peersOf(links.filter(({ own }) => !own))

/** Collects the addresses of nodes and ping nodes from ha.cf. They must not be used as service addresses. */
const takenBy = (haCf: HaCf | undefined, { addressFacts }: HostFacts): TakenAddresses => ({
  peers: peersOf(haCf?.links ?? []),
  pings: new Set(haCf?.pings.flatMap(({ addresses }) => addresses.map(comparable)) ?? []),
  heartbeats: new Set(haCf?.links.filter(({ own }) => !own).map(({ device }) => device)),
  ...(addressFacts && { factsOf: (address: string) => addressFacts(address, haCf?.nodes ?? []) }),
})

/**
 * A hash of the settings that must be equal on all nodes. Nodes compare it, also if they run different versions of Tandem. So do
 * not change the order of the words.
 */
function configDigest(haCf: HaCf, operations: OperationsByResource): number {
  const { keepaliveMs, warntimeMs, deadtimeMs, initdeadMs } = haCf.timing
  const words = [
    ...[keepaliveMs, warntimeMs, deadtimeMs, initdeadMs, haCf.autoFailback ? 'on' : 'off', haCf.splitPolicy],
    ...['deadping', haCf.deadpingMs, 'ping', ...haCf.pings.map(({ name }) => comparable(name)).sort()],
    ...['spare', ...haCf.spares, haCf.ipfail ? 'ipfail' : ''],
  ]
  // The failure limits of agents.ini add nothing if they have their defaults, so the hash matches that of versions without them. A
  // witness has no agents.ini, so in a cluster with a witness these limits go into `groupsDigest` instead.
  const limits = haCf.witness ? ['witness', haCf.witness] : limitsToCompare(operations)
  // The passwords in fence lines are left out, because the hash could help an attacker to guess them.
  const fences = [...haCf.fences].flatMap(([node, ways]) => ways.map(way => `fence ${sayFence(node, way)}`))
  if (haCf.fencesFailedStop) fences.push('failed_stop fence')
  const data = haCf.unfencedTakeover === undefined ? [] : [`unfenced_takeover ${haCf.unfencedTakeover}`]
  const delay = haCf.failbackDelayMs === undefined ? [] : [`failback_delay ${haCf.failbackDelayMs}`]
  return fnv1a([...words, ...(limits.length > 0 ? ['agents', ...limits] : []), ...fences, ...data, ...delay].join(' '))
}

/** A hash of all groups, by which nodes compare haresources. The order of the groups does not matter. */
function groupsDigest({ witness }: HaCf, groups: readonly Group[], operations: OperationsByResource): number {
  const lines = groups.map(({ homes, name, resources, noData }) => {
    const given = name === resources[0]!.name ? [] : [`name=${name}`]
    // The word goes first: an older node reads it as a resource, and must not arrive at the same hash.
    return [
      ...(noData ? [noDataWord] : []),
      homes.join(','),
      ...given,
      ...resources.map(resource => resource.name),
    ].join(' ')
  })
  return fnv1a([...lines.sort(), ...(witness ? limitsToCompare(operations) : [])].join('\n'))
}

function isThere(file: SourceFile, fix: string, diagnostics: Diagnostics): file is SourceFile & { text: string } {
  if (file.text !== undefined) return checkLineLengths(file.text, diagnostics)
  if (file.unreadable) reportUnreadable(file, diagnostics)
  else if (file.deadLink) diagnostics.error('HA009', wholeFile, deadLink(file))
  else
    diagnostics.error('HA001', wholeFile, {
      text: 'the file does not exist',
      why: 'Tandem cannot start without it',
      fix,
    })
  return false
}

const deadLink = ({ name, deadLink }: SourceFile): ProblemText => ({
  text: `the file cannot be read: ${deadLink}`,
  why: 'none of its settings take effect',
  fix: `restore the target of the link, or remove the link: rm ${shellWord(name)}`,
})

const reportUnreadable = ({ unreadable: why = '', fix }: SourceFile, diagnostics: Diagnostics): void =>
  diagnostics.error('HA002', wholeFile, {
    text: fix ? 'the encoding of the file cannot be read' : 'the file cannot be read',
    why,
    fix: fix ?? (why === 'permission denied' ? 'run the command as root' : 'replace it by a correct file'),
  })

const newHaCf = 'copy the example /usr/share/doc/tandem/examples/ha.cf, and adapt it'
const newHaResources = 'write a line with a node and resources, such as: alpha 10.0.0.100/24/eth0 apache2'
const newKeys = (name: string): string =>
  `run: tandem key new | install -m 600 /dev/stdin ${shellWord(name)}; and copy the file to the other nodes`
