/**
 * Finds problems of a DRBD resource on this node: a copy that must not be made primary, or options of DRBD that can lose data,
 * can hang, or compete with Tandem.
 */
import { type Advice, cannot, type Hindrance, might } from '../results.ts'
import { type DrbdOperation, explainFailure, readState, resourceNames, runCommand } from './commands.ts'
import { progressOf, sayProgress } from './report.ts'
import {
  connectionsOf,
  type DrbdNames,
  type DrbdState,
  diskOf,
  isConnected,
  isStandAlone,
  isSyncTarget,
  isUp,
  primaryPeer,
} from './state.ts'

type Promotable =
  | { readonly is: 'yes'; readonly note?: string }
  /** The copy cannot be made primary yet, but that may change in a moment. */
  | { readonly is: 'wait'; readonly why: string }
  | { readonly is: 'no'; readonly why: string }

/**
 * Whether the copy on this node may be made primary. A start follows this rule. While the group does not run on this node, regular
 * checks use the same rule to warn that a start would fail.
 *
 * @param split there is an unresolved split brain.
 * @param progress of a resync, as `sayProgress` writes it.
 */
export function mayPromote(name: string, state: DrbdState, split: boolean, progress = ''): Promotable {
  const disk = diskOf(state)
  if (split) return { is: 'no', why: `${name} has a split brain: both nodes have changed it. ${splitBrainFix(name)}` }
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
        : { is: 'no', why: `${name} is ${disk} on this node: ${staleFix(name, disk)}` }
    default:
      return {
        is: 'no',
        why: `${name} has no working disk on this node (${disk}): repair it, then type on this node: drbdadm attach ${name}`,
      }
  }
}

function allow(name: string, state: DrbdState): Promotable {
  if (isConnected(state) || !isStandAlone(state)) return { is: 'yes' }
  return {
    is: 'yes',
    note: `${name} is StandAlone: the peer gets no copy of new data until you type on this node: drbdadm connect ${name}`,
  }
}

function staleFix(name: string, disk: string): string {
  const connect = `connect the nodes (type on both: drbdadm connect ${name})`
  if (disk === 'Outdated')
    return `the peer has newer data; ${connect}. Only if the peer is lost for good, and you accept the loss of its newest data, type on this node: drbdadm primary --force ${name}`
  return `its data are incomplete, or were never in sync with the peer; ${connect}. Only if both disks are new and empty, type on one of the nodes: drbdadm primary --force ${name}`
}

const splitBrainFix = (name: string): string =>
  `Choose the node that loses its changes and type there: drbdadm secondary ${name}; drbdadm disconnect ${name}; drbdadm connect --discard-my-data ${name}; then on the other node: drbdadm connect ${name}`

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
  const { drbd } = operation.host
  const heard = drbd.following ? drbd.states().get(name) : undefined
  if (isUp(heard)) return readinessIn(operation, name, heard)
  const seen = drbd.following ? { state: undefined } : await readState(operation, name)
  if ('unknown' in seen) return [might(seen.unknown)]
  if (seen.state !== undefined) return readinessIn(operation, name, seen.state)
  const ran = await runCommand(operation, 'drbdadm', ['sh-dev', name])
  if (!ran.ok) return [cannot(explainFailure(ran, name))]
  return [might(`${name} is down on this node, which gets no copy of new data; type on this node: drbdadm up ${name}`)]
}

function readinessIn({ host }: DrbdOperation, name: string, state: DrbdState): readonly Hindrance[] {
  const progress = sayProgress(progressOf(state, host.read('/proc/drbd')))
  const promotable = mayPromote(name, state, state.splitBrain, progress)
  if (promotable.is === 'no') return [cannot(promotable.why)]
  if (promotable.is === 'wait') return [might(promotable.why)]
  if (isConnected(state)) return []
  const words = connectionsOf(state).map(one => one.state)
  return [
    might(
      `${name} is not connected (${words.join(', ') || 'StandAlone'}), so this node gets no copy of new data; for details, type on both nodes: drbdadm status ${name}`,
    ),
  ]
}

/** The options of a DRBD resource, such as `net.protocol`, with unquoted values. The extra key `hosts` has its number of hosts. */
type Options = ReadonlyMap<string, string>

/**
 * Reads the output of `drbdadm dump all`: the options of each resource by its name, with those of `common` as defaults. Blocks
 * of hosts and volumes are skipped, as they hold no options of the resource.
 */
export function readConfig(dump: string): ReadonlyMap<string, Options> {
  const common = new Map<string, string>()
  const resources = new Map<string, Map<string, string>>()
  const path: string[] = []
  let hosts = 0
  for (const line of dump.split('\n').map(text => text.trim())) {
    if (line.startsWith('#')) continue
    if (path.length === 0) hosts = 0
    if (path.length === 1 && /^(on|floating)\s/.test(line)) keep([path[0]!, ''], `hosts ${++hosts};`)
    if (line.endsWith('{')) path.push(line.slice(0, -1).trim())
    else if (line === '}') path.pop()
    else if (path.length === 2 && !/\s/.test(path[1]!)) keep(path as [string, string], line)
    else if (path.length === 1) keep([path[0]!, ''], line)
  }
  return new Map([...resources].map(([name, own]) => [name, new Map([...common, ...own])]))

  function keep([block, section]: readonly [string, string], line: string): void {
    const [, key = '', value = ''] = /^(\S+?)(?:\s+(.*?))?;/.exec(line) ?? []
    const name = /^resource\s+(\S+)$/.exec(block)?.[1]
    if (name !== undefined && !resources.has(name)) resources.set(name, new Map())
    const into = block === 'common' ? common : name === undefined ? undefined : resources.get(name)
    if (key !== '') into?.set(section === '' ? key : `${section}.${key}`, value.replace(/^"(.*)"$/, '$1'))
  }
}

export interface Circumstances {
  /** The deadtime in ha.cf; undefined if it is not valid. */
  readonly deadtimeMs: number | undefined
  /** True if the kernel module of DRBD is version 9. */
  readonly isNine: boolean
  /** True if nothing in ha.cf prevents two writers after a network split; see `BindContext`. */
  readonly isUnfenced: boolean
  readonly hasMajority: boolean
}

type Rule = (name: string, options: Options, around: Circumstances) => Advice | undefined

const net = (options: Options, key: string): string | undefined => options.get(`net.${key}`)
const switchedOn = (value: string | undefined): boolean => value !== undefined && value !== 'no'

const rules: readonly Rule[] = [
  (name, options) => {
    const protocol = net(options, 'protocol') ?? options.get('protocol') ?? 'C'
    return protocol === 'C'
      ? undefined
      : might(
          `${name} has protocol ${protocol}: a take-over may lose data that was already acknowledged; write "protocol C;" in the net section of ${name}`,
        )
  },
  (name, options) =>
    switchedOn(net(options, 'allow-two-primaries'))
      ? cannot(
          `${name} has allow-two-primaries: two nodes that write at the same time destroy a file system such as ext4; remove that line`,
        )
      : undefined,
  (name, options) => discards(name, options, 'after-sb-0pri', ['disconnect', 'discard-zero-changes']),
  (name, options) => discards(name, options, 'after-sb-1pri', ['disconnect', 'consensus']),
  (name, options) => discards(name, options, 'after-sb-2pri', ['disconnect']),
  fencing,
  protection,
  (name, options) =>
    options.has('startup.become-primary-on')
      ? might(
          `${name} has become-primary-on: the boot script makes it primary without asking the cluster; remove that line`,
        )
      : undefined,
  (name, options, { isNine }) =>
    isNine && options.get('options.auto-promote') !== 'no'
      ? might(
          `${name} has auto-promote: any program that opens its device makes it primary; write "auto-promote no;" in the options section of ${name}`,
        )
      : undefined,
  detection,
]

/**
 * Warns if this option lets DRBD discard data after a split brain.
 * @param safe values that never discard data without a decision of the operator.
 */
function discards(name: string, options: Options, key: string, safe: readonly string[]): Hindrance | undefined {
  const value = net(options, key)
  return value === undefined || safe.includes(value)
    ? undefined
    : might(
        `${name} has ${key} ${value}: after a split brain DRBD discards the changes of one node without asking; write "${key} ${safe.at(-1)};" in the net section of ${name}`,
      )
}

/** Fence-peer handlers of other cluster managers. */
const foreign = /\b(drbd-peer-outdater|crm-fence-peer\S*|stonith_admin-fence-peer\S*|rhcs_fence|outdate-peer\S*)/
const ours = 'handlers { fence-peer "/usr/bin/tandem-drbd-fence"; }'

const policyOf = (options: Options): string => options.get('disk.fencing') ?? net(options, 'fencing') ?? 'dont-care'

/**
 * Checks whether DRBD itself keeps two nodes from writing after a network split. Its fence-peer handler alone is not enough: the
 * handler only asks Tandem, and without a third vote (a witness or a third node) Tandem on each node might declare the other dead.
 */
function protection(name: string, options: Options, around: Circumstances): Advice | undefined {
  const quorum = options.get('options.quorum') ?? 'off'
  const hosts = Number(options.get('hosts') ?? 2)
  const hasQuorum = around.isNine && (quorum === 'majority' || quorum === 'all' || Number(quorum) > hosts / 2)
  if (hasQuorum && (hosts < 3 || quorum === 'all' || Number(quorum) >= hosts))
    return might(
      `${name} has quorum ${quorum} with ${hosts} nodes, so it stops writing when one node dies; give it at least three nodes, and write "quorum majority;" in the options section of ${name}`,
    )
  const handler = options.get('handlers.fence-peer') ?? ''
  const asksTandem =
    policyOf(options) === 'resource-and-stonith' && /^(\S*\/)?tandem-drbd-fence( [^;|&]*)?$/.test(handler)
  if (hasQuorum || (asksTandem && around.hasMajority)) {
    const how = hasQuorum ? `a quorum of its ${hosts} nodes` : 'resource-and-stonith with tandem-drbd-fence'
    return { level: 'note', text: `DRBD protects the data on ${name} against two writers, by ${how}` }
  }
  if (!around.isUnfenced) return undefined
  const missing = [
    ...(around.hasMajority ? [] : ['a witness to ha.cf']),
    ...(asksTandem ? [] : [`"fencing resource-and-stonith" with the handler tandem-drbd-fence to ${name}`]),
  ]
  return might(
    `nothing protects ${name} if both nodes run, but do not hear each other: both might write to it, and later the changes of one node are lost. Write "fence" lines or "unfenced_takeover no" in ha.cf. Or add ${missing.join(', and ')}. Or, if DRBD 9 has a third node, write "quorum majority;" in the options section of ${name}`,
  )
}

function fencing(name: string, options: Options): Hindrance | undefined {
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
    `${name} has fencing ${policy} and no fence-peer handler, so ${effect} without its peer; add to its configuration: ${ours}`,
  )
}

function detection(name: string, options: Options, { deadtimeMs }: Circumstances): Hindrance | undefined {
  const timeoutMs = peerTimeoutMs(key => net(options, key))
  if (deadtimeMs === undefined || !(timeoutMs > deadtimeMs)) return undefined
  return might(
    `${name} can take ${timeoutMs / 1_000} s to notice a dead peer, longer than deadtime (${deadtimeMs / 1_000} s). This delays a take-over; write "ping-int 2; timeout 20;" in the net section of ${name}`,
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

export const adviceFor = (name: string, options: Options, around: Circumstances): readonly Advice[] =>
  rules.flatMap(rule => rule(name, options, around) ?? [])
