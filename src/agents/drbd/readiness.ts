/**
 * Finds problems of a DRBD resource on this node: a copy that must not be made primary, or options of DRBD that can lose data,
 * can hang, or compete with Tandem.
 */
import { type AdviceStep, type Advised, advise, adviseIn, typed } from '../../common/advice.ts'
import { exactSpan } from '../../common/duration.ts'

import { type Advice, cannot, cannotWith, type Hindrance, might, mightWith } from '../base/results.ts'
import { whyBehind } from './behind.ts'
import { type DrbdOperation, explainFailure, readState, resourceNames, runCommand } from './commands.ts'
import { type DrbdHost, type DrbdLink, isSameHost, type Options, type ResourceConfig, readResources } from './config.ts'
import { drbdEvents } from './events.ts'
import { keepsDiskQuorum, votersOf, votesNeeded } from './quorum.ts'
import { conflictIn, standingRefusal } from './refusals.ts'
import { diskQuorumAdvice, progressOf, sayProgress } from './report.ts'
import {
  type Connection,
  copiesOf,
  type DrbdNames,
  type DrbdState,
  diskOf,
  isClient,
  isConnected,
  isEstablished,
  isStandAlone,
  isSyncTarget,
  isUp,
  lacksDiskQuorum,
  lostVolumes,
  peerDiskOf,
  primaryPeer,
  reachesAllCopies,
} from './state.ts'

type Promotable =
  | { readonly is: 'yes'; readonly note?: string }
  /** The copy cannot be made primary yet, but that may change in a moment. */
  | { readonly is: 'wait'; readonly why: string }
  | { readonly is: 'no'; readonly why: string; readonly commands?: readonly AdviceStep[] }

/**
 * Whether the copy on this node may be made primary. A start follows this rule. While the group does not run on this node, regular
 * checks use the same rule to warn that a start would fail.
 *
 * @param progress of a resync, as `sayProgress` writes it.
 */
export function mayPromote(name: string, state: DrbdState, progress = ''): Promotable {
  const disk = diskOf(state)
  const conflict = conflictIn(name, state)
  if (conflict !== undefined) return refused(`${conflict.text}. `, conflict)
  if (isClient(state))
    return {
      is: 'no',
      why: `${name} has "disk none" on this node, and Tandem makes only a node with a disk primary; keep the group on such nodes`,
    }
  switch (disk) {
    case 'UpToDate':
      return allow(name, state)
    // `Consistent`: the data are complete, but the peer might have newer data. A start may try, because DRBD itself then asks its
    // fence-peer handler, and refuses to become primary unless the handler rules that out.
    case 'Consistent':
      return primaryPeer(state) ? allow(name, state) : { is: 'yes' }
    case 'Attaching':
    case 'Negotiating':
      return { is: 'wait', why: `the disk of ${name} is ${disk}` }
    case 'Inconsistent':
    case 'Outdated':
      return isSyncTarget(state)
        ? {
            is: 'wait',
            why: `${name} is ${disk} on this node, and a resync from its peer is running${progress}: wait until "drbdadm status ${name}" says UpToDate`,
          }
        : refused(`${name} is ${disk} on this node: `, staleAdvice(name, state))
    default:
      return refused(
        `${name} has no working disk on this node (${disk}): `,
        advise({
          text: 'repair it, then type on this node',
          command: `drbdadm attach ${lostVolumes(name, state).join(' ')}`,
        }),
      )
  }
}

const refused = (before: string, { fix, commands }: Advised): Promotable => ({ is: 'no', why: before + fix, commands })

function allow(name: string, state: DrbdState): Promotable {
  if (isConnected(state) || !isStandAlone(state)) return { is: 'yes' }
  return {
    is: 'yes',
    note: `${name} is StandAlone: the peer gets no copy of new data until you type on this node: drbdadm adjust ${name}`,
  }
}

function staleAdvice(name: string, state: DrbdState): Advised {
  const disk = diskOf(state)
  const connect = standingRefusal(state)
    ? adviseIn`DRBD refuses to connect the nodes; to see why, type: ${typed('tandem status')}`
    : adviseIn`connect the nodes (type on both: ${typed(`drbdadm adjust ${name}`, 'both nodes')})`
  const force = `drbdadm primary --force ${name}`
  const isEqual = (one: Connection): boolean => peerDiskOf(one) === 'Outdated' && isEstablished(one)
  // If DRBD 9.3.3 is connected during that promotion, it replicates nothing afterwards.
  if (disk === 'Outdated' && reachesAllCopies(state) && copiesOf(state).every(isEqual))
    return adviseIn`so is the connected copy, and both have the same data; type on only one of the nodes: ${typed(`drbdadm disconnect ${name} && ${force}; drbdadm adjust ${name}`, 'one of the nodes')}`
  if (disk === 'Outdated')
    return adviseIn`the peer has newer data; ${connect}. Only if the peer is lost for good, and you accept the loss of its newest data, type on this node: ${typed(force)}`
  return adviseIn`its data are incomplete, or were never in sync with the peer; ${connect}. Only if both disks are new and empty, type on one of the nodes: ${typed(force, 'one of the nodes')}`
}

/** Finds reasons why the DRBD resources could not start on this node. Takes their state from DRBD's events, if available. */
export async function drbdReadiness(operation: DrbdOperation, wanted: DrbdNames): Promise<readonly Hindrance[]> {
  const found = [...(await moduleReadiness(operation))]
  if (found.some(({ level }) => level === 'error')) return found
  const names = await resourceNames(operation, wanted)
  if ('unknown' in names) return [...found, cannot(names.unknown)]
  for (const name of names) found.push(...(await readinessOf(operation, name)))
  return found
}

async function moduleReadiness(operation: DrbdOperation): Promise<readonly Hindrance[]> {
  if (operation.host.exists('/proc/drbd')) return []
  const ran = await runCommand(operation, 'modprobe', ['-n', 'drbd'])
  return ran.ok
    ? [might('the kernel module drbd is not loaded; Tandem loads it when the group starts')]
    : [cannot(`cannot load the kernel module drbd: ${explainFailure(ran, 'drbd')}; install it for this kernel`)]
}

async function readinessOf(operation: DrbdOperation, name: string): Promise<readonly Hindrance[]> {
  const drbd = operation.host.use(drbdEvents)
  const heard = drbd.following ? drbd.states().get(name) : undefined
  if (isUp(heard)) return readinessIn(operation, name, heard)
  const seen = drbd.following ? { state: undefined } : await readState(operation, name)
  if ('unknown' in seen) return [might(seen.unknown)]
  if (seen.state !== undefined) return readinessIn(operation, name, seen.state)
  const behind = whyBehind(operation.host, name, undefined)
  if (behind !== undefined) return [cannotWith(behind.text, behind)]
  const ran = await runCommand(operation, 'drbdadm', ['sh-dev', name])
  if (!ran.ok) return [cannot(explainFailure(ran, name))]
  return [
    mightWith(
      `${name} is down on this node, which gets no copy of new data`,
      advise({ text: 'type on this node', command: `drbdadm up ${name}` }),
    ),
  ]
}

function readinessIn({ host }: DrbdOperation, name: string, state: DrbdState): readonly Hindrance[] {
  const progress = sayProgress(progressOf(state, host.read('/proc/drbd')))
  const promotable = mayPromote(name, state, progress)
  if (promotable.is === 'no')
    return [{ ...cannot(promotable.why), ...(promotable.commands && { commands: promotable.commands }) }]
  const behind = whyBehind(host, name, state)
  if (behind !== undefined) return [cannotWith(behind.text, behind)]
  if (lacksDiskQuorum(state)) return [cannotWith(`${name} has no quorum on this node`, diskQuorumAdvice(name, state))]
  if (promotable.is === 'wait') return [might(promotable.why)]
  if (isConnected(state)) return []
  const words = copiesOf(state).map(one => one.state)
  return [
    mightWith(
      `${name} is not connected (${words.join(', ') || 'StandAlone'}), so this node gets no copy of new data`,
      advise({ text: 'for details, type on both nodes', command: `drbdadm status ${name}`, on: 'both nodes' }),
    ),
  ]
}

export interface Circumstances {
  /** The deadtime in ha.cf; undefined if it is not valid. */
  readonly deadtimeMs: number | undefined
  /** True if the kernel module of DRBD is version 9. */
  readonly isNine: boolean
  /** True if nothing in ha.cf prevents two writers after a network split; see `BindContext`. */
  readonly isUnfenced: boolean
  readonly hasClusterQuorum: boolean
  /** The pair has power switches. */
  readonly hasSwitches?: boolean
  readonly personDecides?: boolean
  /** The nodes that may run the group. */
  readonly homes?: readonly string[] | undefined
}

/** A connection with the options that apply to it. A resource that lists no connections has one. */
interface Judged extends DrbdLink {
  readonly options: Options
  /** Both ends have a disk, as far as the configuration shows. */
  readonly copies: boolean
  /** For messages: the connection, if it sets one of these options itself; else nothing. */
  place(...keys: readonly string[]): string
  /** For messages: the section in which to correct these options. */
  section(...keys: readonly string[]): string
}

const net = (options: Options, key: string): string | undefined => options.get(`net.${key}`)
const switchedOn = (value: string | undefined): boolean => value !== undefined && value !== 'no'
const sayHosts = (hosts: readonly DrbdHost[]): string => hosts.map(({ names }) => names[0]).join(' and ')

function judged(name: string, options: Options, link: DrbdLink): Judged {
  const isOwn = (keys: readonly string[]): boolean => keys.some(key => link.own.has(key))
  const between = link.hosts.length > 0 ? `the connection between ${sayHosts(link.hosts)}` : 'one of its connections'
  return {
    ...link,
    options: new Map([...options, ...link.own]),
    copies: !link.hosts.some(({ isDiskless }) => isDiskless),
    place: (...keys) => (isOwn(keys) ? ` in ${between}` : ''),
    section: (...keys) => `the net section of ${isOwn(keys) ? 'that connection' : name}`,
  }
}

type LinkRule = (name: string, link: Judged, around: Circumstances) => Advice | undefined

const linkRules: readonly LinkRule[] = [
  (name, { options, copies, place, section }) => {
    const protocol = net(options, 'protocol') ?? options.get('protocol') ?? 'C'
    return protocol === 'C' || !copies
      ? undefined
      : might(
          `${name} has protocol ${protocol}${place('net.protocol')}: a take-over may lose data that was already acknowledged; write "protocol C;" in ${section('net.protocol')}`,
        )
  },
  (name, { options, place }) =>
    switchedOn(net(options, 'allow-two-primaries'))
      ? cannot(
          `${name} has allow-two-primaries${place('net.allow-two-primaries')}: two nodes that write at the same time destroy a file system such as ext4; remove that line`,
        )
      : undefined,
  (name, link) => discards(name, link, 'after-sb-0pri', ['disconnect', 'discard-zero-changes']),
  (name, link) => discards(name, link, 'after-sb-1pri', ['disconnect', 'consensus']),
  (name, link) => discards(name, link, 'after-sb-2pri', ['disconnect']),
  (name, { options, copies, place }) =>
    copies && options.get('disk.bitmap') === 'no'
      ? might(
          `${name} has "bitmap no"${place('disk.bitmap')}: DRBD takes a peer with a disk for one without, and keeps no copy there; remove that line`,
        )
      : undefined,
  fencing,
  outsider,
  detection,
]

/** See `checkCopy` in start.ts. */
function freezeWithoutDiskQuorum(name: string, options: Options, { isNine }: Circumstances): readonly Hindrance[] {
  const hasDiskQuorum = isNine && (options.get('options.quorum') ?? 'off') !== 'off'
  if (!hasDiskQuorum || options.get('options.on-no-quorum') === 'io-error') return []
  return [
    might(
      `${name} freezes without the quorum, and DRBD 9.3.3 can fail to copy the writes that waited, so that the other copy needs a full resync; write "on-no-quorum io-error;" in the options section of ${name}`,
    ),
  ]
}

function ownPromotion(name: string, options: Options, { isNine }: Circumstances): readonly Hindrance[] {
  const found: Hindrance[] = []
  if (options.has('startup.become-primary-on'))
    found.push(
      might(
        `${name} has become-primary-on: the boot script makes it primary without asking the cluster; remove that line`,
      ),
    )
  if (isNine && options.get('options.auto-promote') !== 'no')
    found.push(
      might(
        `${name} has auto-promote: any program that opens its device makes it primary; write "auto-promote no;" in the options section of ${name}`,
      ),
    )
  return found
}

/**
 * Warns if this option lets DRBD discard data after a split brain.
 * @param safe values that never discard data without a decision of the operator.
 */
function discards(name: string, link: Judged, key: string, safe: readonly string[]): Hindrance | undefined {
  const value = net(link.options, key)
  return value === undefined || safe.includes(value)
    ? undefined
    : might(
        `${name} has ${key} ${value}${link.place(`net.${key}`)}: after a split brain DRBD discards the changes of one node without asking; write "${key} ${safe.at(-1)};" in ${link.section(`net.${key}`)}`,
      )
}

/** Fence-peer handlers of other cluster managers. */
const foreign = /\b(drbd-peer-outdater|crm-fence-peer\S*|stonith_admin-fence-peer\S*|rhcs_fence|outdate-peer\S*)/
const ours = 'handlers { fence-peer "/usr/bin/tandem-drbd-fence"; }'

const policyOf = (options: Options): string => net(options, 'fencing') ?? options.get('disk.fencing') ?? 'dont-care'

export const callsTandem = (options: Options): boolean =>
  /^(\S*\/)?tandem-drbd-fence( [^;|&]*)?$/.test(options.get('handlers.fence-peer') ?? '')

/** The end of the connection that may not run the group, if the other end may. */
function outsiderOf({ hosts }: DrbdLink, { homes = [] }: Circumstances): DrbdHost | undefined {
  const others = hosts.filter(({ names }) => !names.some(name => homes.some(home => isSameHost(name, home))))
  return hosts.length === 2 && others.length === 1 ? others[0] : undefined
}

function outsider(name: string, link: Judged, around: Circumstances): Hindrance | undefined {
  const host = outsiderOf(link, around)?.names[0]
  if (host === undefined || !link.copies || policyOf(link.options) === 'dont-care' || !callsTandem(link.options))
    return undefined
  return might(
    `${name} has a disk on ${host}, which may not run the group: without a connection to ${host}, tandem-drbd-fence cannot tell DRBD that this copy is outdated, so ${name} may freeze or not start; write "fencing dont-care;" in the net section of each connection to ${host}`,
  )
}

/** The pairs of hosts that have no connection, and need one: in DRBD 9 a node counts only the peers that it reaches itself. */
function gapsOf({ hosts, links }: Layout): readonly (readonly DrbdHost[])[] {
  if (links.length === 0 || links.some(link => link.hosts.length < 2)) return []
  return hosts
    .flatMap((host, nth) => hosts.slice(nth + 1).map(other => [host, other]))
    .filter(pair => pair.some(({ isDiskless }) => !isDiskless))
    .filter(pair => !links.some(link => pair.every(host => link.hosts.includes(host))))
}

/**
 * Checks whether DRBD itself keeps two nodes from writing after a network split. Its fence-peer handler alone is not enough: the
 * handler only asks Tandem, and without a third vote (a witness or a third node) Tandem on each node might declare the other dead.
 */
function protection(
  name: string,
  options: Options,
  around: Circumstances,
  { hosts: known }: Layout,
  links: readonly Judged[],
): Advice | undefined {
  const quorum = options.get('options.quorum') ?? 'off'
  const hosts = Number(options.get('hosts') ?? 2)
  const { diskless } = votersOf(known)
  const all = { disks: hosts - diskless, diskless }
  const hasDiskQuorum = around.isNine && votesNeeded(quorum, all.disks) > all.disks / 2
  if (hasDiskQuorum && !keepsDiskQuorum(quorum, all, { ...all, disks: all.disks - 1 }))
    return might(
      `${name} has quorum ${quorum} with ${hosts} nodes, so it stops writing when one node dies; give it at least three nodes, two of them with a disk, and write "quorum majority;" in the options section of ${name}`,
    )
  const betweenWriters = links.filter(link => link.copies && outsiderOf(link, around) === undefined)
  const asksTandem =
    callsTandem(options) &&
    betweenWriters.length > 0 &&
    betweenWriters.every(link => policyOf(link.options) === 'resource-and-stonith')
  const guesses = callsTandem(options) && !around.hasClusterQuorum && !around.hasSwitches
  if (hasDiskQuorum && guesses && betweenWriters.some(link => policyOf(link.options) !== 'dont-care'))
    return might(
      `${name} has a quorum and the handler tandem-drbd-fence, but ha.cf has no witness and no "fence" lines: the handler may call a silent node dead, and DRBD then needs no quorum, so both nodes might write; remove "fencing" from ${name}, or add a witness to ha.cf`,
    )
  if (hasDiskQuorum || (asksTandem && around.hasClusterQuorum)) {
    const how = hasDiskQuorum ? `a quorum of its ${hosts} nodes` : 'resource-and-stonith with tandem-drbd-fence'
    return { level: 'note', text: `DRBD protects the data on ${name} against two writers, by ${how}` }
  }
  if (around.hasSwitches && !asksTandem)
    return might(
      `when ${name} loses its connection, the primary confirms writes that the other node lacks, and they are lost if it is switched off then; add "fencing resource-and-stonith" to ${name}, and: ${ours}`,
    )
  if (!around.isUnfenced) return undefined
  const missing = [
    ...(around.hasClusterQuorum ? [] : ['a witness to ha.cf']),
    ...(asksTandem ? [] : [`"fencing resource-and-stonith" with the handler tandem-drbd-fence to ${name}`]),
  ]
  return might(
    `nothing protects ${name} against two writers, so only an operator takes it from a silent node. Write "fence" lines in ha.cf. Or add ${missing.join(', and ')}. Or, if DRBD 9 has a third node, write "quorum majority;" in the options section of ${name}. Then type on each node: tandem reload`,
  )
}

function fencing(name: string, { options, place }: Judged): Hindrance | undefined {
  const policy = policyOf(options)
  const program = options.get('handlers.fence-peer')
  const found = program === undefined ? undefined : foreign.exec(program)?.[1]
  if (found !== undefined)
    return cannot(
      `${name} has the fence-peer handler ${found}, which is for another cluster manager; replace it by: ${ours}`,
    )
  if (policy === 'dont-care' || program !== undefined) return undefined
  const effect = policy === 'resource-and-stonith' ? 'its I/O freezes' : 'it cannot be made primary'
  return cannot(
    `${name} has fencing ${policy}${place('net.fencing')} and no fence-peer handler, so ${effect} without its peer; add to its configuration: ${ours}`,
  )
}

function detection(name: string, link: Judged, around: Circumstances): Hindrance | undefined {
  const { deadtimeMs, hasSwitches, personDecides, homes } = around
  // There deadPeer.ts ends the connection.
  const isPair = homes?.length === 2 && link.options.get('hosts') === '2'
  if (personDecides || (isPair && (hasSwitches || policyOf(link.options) === 'resource-and-stonith'))) return undefined
  const keys = ['net.ping-int', 'net.ping-timeout', 'net.timeout']
  const timeoutMs = peerTimeoutMs(key => net(link.options, key))
  if (deadtimeMs === undefined || !(timeoutMs > deadtimeMs)) return undefined
  return might(
    `${name} can take ${exactSpan(timeoutMs)} to notice a dead peer${link.place(...keys)}, longer than deadtime (${exactSpan(deadtimeMs)}). This delays a take-over; write "ping-int 2; timeout 20;" in ${link.section(...keys)}`,
  )
}

/**
 * How long DRBD may take to notice that its peer is dead: one ping interval, one unanswered ping, one unacknowledged packet.
 * @param option the options as configured: ping-int in seconds, the others in tenths of a second. Undefined: DRBD's default.
 */
export function peerTimeoutMs(option: (key: 'ping-int' | 'ping-timeout' | 'timeout') => string | undefined): number {
  const intervalMs = Number(option('ping-int') ?? 10) * 1_000
  return intervalMs + (Number(option('ping-timeout') ?? 5) + Number(option('timeout') ?? 60)) * 100
}

type Layout = Omit<ResourceConfig, 'options'>

function judgedLinks(name: string, options: Options, { links }: Layout): readonly Judged[] {
  const written = links.length > 0 ? links : [{ hosts: [], own: new Map<string, string>() }]
  return written.map(link => judged(name, options, link))
}

/** Whether DRBD keeps two nodes from writing in a cluster without `fence` lines. If not, the group waits for an operator. */
export function isProtected(
  name: string,
  { options, ...layout }: ResourceConfig,
  cluster: Pick<Circumstances, 'isNine' | 'hasClusterQuorum' | 'homes'>,
): boolean {
  const around = { ...cluster, deadtimeMs: undefined, isUnfenced: true }
  return protection(name, options, around, layout, judgedLinks(name, options, layout))?.level === 'note'
}

/** What `tandem check --live` says about the configuration of a resource. */
export function adviceFor(
  name: string,
  options: Options,
  around: Circumstances,
  layout: Layout = { hosts: [], links: [] },
): readonly Advice[] {
  const links = judgedLinks(name, options, layout)
  const found = [
    ...linkRules.flatMap(rule => links.flatMap(link => rule(name, link, around) ?? [])),
    ...gapsOf(layout).map(pair =>
      might(
        `${name} has no connection between ${sayHosts(pair)}, so a take-over may lack the data or the quorum; add a connection section for them, or list all hosts in connection-mesh`,
      ),
    ),
    ...[protection(name, options, around, layout, links) ?? []].flat(),
    ...freezeWithoutDiskQuorum(name, options, around),
    ...ownPromotion(name, options, around),
  ]
  // An option of the resource applies to each connection, and is told once.
  return [...new Map(found.map(advice => [advice.text, advice])).values()]
}

/** The options of each resource in the output of `drbdadm dump`. */
export function readConfig(
  dump: string,
  readFile?: (path: string) => string | undefined,
): ReadonlyMap<string, Options> {
  return new Map([...readResources(dump, readFile)].map(([name, { options }]) => [name, options]))
}
