/** The text of ha.cf, haresources and agents.ini as `tandem setup` writes them. Benchmarks and tests use it too. Does no I/O. */
import { exactSpan as say } from '../../common/duration.ts'
import { writeDuration as write } from '../../config/values.ts'
import { type Pace, timesOf } from './times.ts'

export interface ProtectionLines {
  /** `device` is the interface of the nodes that leads to its address. */
  readonly witness?: { readonly name: string; readonly device: string; readonly address: string } | undefined
  readonly watchdog?: string | undefined
  readonly personDecides?: boolean | undefined
}

export interface Wishes {
  /** The first one is the home of the group. */
  readonly nodes: readonly string[]
  /** For each network of heartbeats, the interface and the address of each node. */
  readonly links: readonly (readonly { readonly device: string; readonly address: string }[])[]
  readonly ping?: string | undefined
  /** For each node, its fence line after its name. */
  readonly fences?: readonly string[]
  /** What protects the data, besides fence lines. */
  readonly protection?: ProtectionLines | undefined
  readonly group: string
  /** As haresources has them, in the order of their start. */
  readonly resources: readonly string[]
  /** A health check for one of the resources, such as `healthy::proxy`. */
  readonly check?: { readonly resource: string; readonly text: string; readonly anyStatus?: true } | undefined
  /** Files and folders that the nodes compare, besides the usual settings. */
  readonly compare?: { readonly resource: string; readonly paths: readonly string[] }
  readonly pace: Pace
  /** No group has data. With a ping node, a node that boots alone then need not wait long. */
  readonly hasNoData?: boolean
  /** What the operator has said about the services. Missing: the group has none. */
  readonly services?: 'free of data' | 'may have data'
}

export interface Texts {
  readonly haCf: string
  readonly haResources: string
  /** Undefined if it would be empty. */
  readonly agentsIni: string | undefined
}

export function textsFor(wishes: Wishes): Texts {
  const { nodes, group, resources, pace, services } = wishes
  const words = [
    nodes[0],
    `name=${group}`,
    ...(pace === 'withoutData' || services === 'free of data' ? ['data=none'] : []),
    ...resources,
  ]
  return { haCf: haCfFor(wishes), haResources: `${words.join(' ')}\n`, agentsIni: agentsIni(wishes) }
}

interface ClusterWishes
  extends Pick<Wishes, 'nodes' | 'links' | 'ping' | 'fences' | 'protection' | 'pace' | 'hasNoData' | 'services'> {
  /** Interfaces for heartbeats, where the addresses of the nodes are not known. */
  readonly broadcasts?: readonly string[]
  readonly autoFailback?: boolean
  readonly failbackDelayMs?: number | undefined
}

type Line = readonly [line: string, why?: string]

export const textOfLines = (lines: readonly (Line | readonly string[])[]): string =>
  lines.map(([line = '', why]) => (why === undefined ? `${line}\n` : `${line.padEnd(27)} # ${why}\n`)).join('')

export function timeLines(pace: Pace): Line[] {
  const { keepaliveMs, warntimeMs, deadtimeMs } = timesOf[pace]
  return [
    [
      `keepalive ${write(keepaliveMs)}`,
      `a heartbeat ${keepaliveMs === 1_000 ? 'each second' : `every ${say(keepaliveMs)}`}`,
    ],
    [`warntime ${write(warntimeMs)}`, `silent for ${say(warntimeMs)}: a warning`],
    [`deadtime ${write(deadtimeMs)}`, `silent for ${say(deadtimeMs)}: the other node takes over`],
  ]
}

export const waitingLine: Line = ['split_policy wait', 'if the network fails, the services stay where they are']

/** Without those of a witness. */
export const protectionLines = ({
  nodes,
  fences = [],
  protection,
}: Pick<Wishes, 'nodes' | 'fences' | 'protection'>): Line[] => [
  ...(protection?.personDecides
    ? [['unfenced_takeover no', 'a person decides on each take-over from a silent node'] as const]
    : []),
  ...(protection?.watchdog === undefined
    ? []
    : [[`watchdog ${protection.watchdog}`, 'resets a node that hangs'] as const]),
  ...fences.map((device, at): Line => [`fence ${nodes[at]} ${device}`]),
]

export function haCfFor(wishes: ClusterWishes): string {
  const { nodes, links, broadcasts = [], ping, fences = [], pace, autoFailback, failbackDelayMs } = wishes
  // A node ignores the line with its own address. So each line names the interface of the node that sends to that address.
  const ucast = (network: Wishes['links'][number]): string[][] =>
    network.map((to, at) => [`ucast ${network[1 - at]!.device} ${to.address}`, `heartbeats to ${nodes[at]}`])
  const { witness, personDecides } = wishes.protection ?? {}
  const isUnguarded = ping === undefined && fences.length === 0 && witness === undefined
  const split =
    personDecides || wishes.services === 'may have data'
      ? waitingLine
      : ['split_policy take', 'if the network fails, BOTH nodes run the services']
  const lines = [
    [`node ${nodes.join(' ')}`],
    ...(witness ? [[`witness ${witness.name}`, 'votes on which node is dead']] : []),
    ...timeLines(pace),
    ['initdead 60', 'the same after a boot'],
    ...(wishes.hasNoData && ping !== undefined && !witness
      ? [['lone_start on', 'but sooner, if the ping node answers']]
      : []),
    autoFailback
      ? ['auto_failback on', 'after a repair the services return to their home']
      : ['auto_failback off', 'after a repair the services stay where they are'],
    ...(failbackDelayMs === undefined
      ? []
      : [[`failback_delay ${write(failbackDelayMs)}`, 'but not sooner than this']]),
    ...links.flatMap(ucast),
    ...(witness ? [[`ucast ${witness.device} ${witness.address}`, `heartbeats to ${witness.name}`]] : []),
    ...broadcasts.map(device => [`bcast ${device}`, 'heartbeats to all hosts on this network']),
    ...(ping === undefined ? [] : [[`ping ${ping}`, 'shows a node whether it is cut off']]),
    ...(isUnguarded ? [split] : []),
    ...protectionLines(wishes),
  ]
  return textOfLines(lines)
}

export function agentsIni({ check, compare }: Pick<Wishes, 'check' | 'compare'>): string | undefined {
  const sections = new Map(check && [[check.resource, checkLines(check)]])
  if (compare)
    sections.set(compare.resource, [...(sections.get(compare.resource) ?? []), `compare = ${compare.paths.join(' ')}`])
  return [...sections].map(([resource, lines]) => `[${resource}]\n${lines.join('\n')}\n`).join('\n') || undefined
}

/** Only `healthy::` is asked twice a second, and only if that starts no process. Other resources keep their usual interval. */
function checkLines({ resource, text, anyStatus }: NonNullable<Wishes['check']>): readonly string[] {
  const interval = /^command/i.test(text) ? '1s' : '500ms'
  const often = resource.startsWith('healthy::') ? [`monitor_interval = ${interval}`] : []
  return [`check = ${text}`, ...(anyStatus ? ['check_status = 2xx,3xx,4xx,5xx'] : []), ...often, 'fall = 2']
}
