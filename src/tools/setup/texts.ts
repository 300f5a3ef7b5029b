/** The text of ha.cf, haresources and agents.ini as `tandem setup` writes them. Benchmarks and tests use it too. Does no I/O. */
import { sayDuration as say } from '../../common/duration.ts'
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
  readonly check?: { readonly resource: string; readonly text: string } | undefined
  readonly pace: Pace
}

export interface Texts {
  readonly haCf: string
  readonly haResources: string
  /** Undefined without a check. */
  readonly agentsIni: string | undefined
}

export function textsFor(wishes: Wishes): Texts {
  const { nodes, group, resources, check, pace } = wishes
  const words = [nodes[0], `name=${group}`, ...(pace === 'withoutData' ? ['data=none'] : []), ...resources]
  return { haCf: haCfFor(wishes), haResources: `${words.join(' ')}\n`, agentsIni: check && agentsIni(check) }
}

interface ClusterWishes extends Pick<Wishes, 'nodes' | 'links' | 'ping' | 'fences' | 'protection' | 'pace'> {
  /** Interfaces for heartbeats, where the addresses of the nodes are not known. */
  readonly broadcasts?: readonly string[]
  readonly autoFailback?: boolean
  readonly failbackDelayMs?: number | undefined
}

export function haCfFor(wishes: ClusterWishes): string {
  const { nodes, links, broadcasts = [], ping, fences = [], pace, autoFailback, failbackDelayMs } = wishes
  const { keepaliveMs, warntimeMs, deadtimeMs } = timesOf[pace]
  // A node ignores the line with its own address. So each line names the interface of the node that sends to that address.
  const ucast = (network: Wishes['links'][number]): string[][] =>
    network.map((to, at) => [`ucast ${network[1 - at]!.device} ${to.address}`, `heartbeats to ${nodes[at]}`])
  const { witness, watchdog, personDecides } = wishes.protection ?? {}
  const isUnguarded = ping === undefined && fences.length === 0 && witness === undefined
  const split = personDecides
    ? ['split_policy wait', 'if the network fails, the services stay where they are']
    : ['split_policy take', 'if the network fails, BOTH nodes run the services']
  const lines = [
    [`node ${nodes.join(' ')}`],
    ...(witness ? [[`witness ${witness.name}`, 'votes on which node is dead']] : []),
    [
      `keepalive ${write(keepaliveMs)}`,
      `a heartbeat ${keepaliveMs === 1_000 ? 'each second' : `every ${say(keepaliveMs)}`}`,
    ],
    [`warntime ${write(warntimeMs)}`, `silent for ${say(warntimeMs)}: a warning`],
    [`deadtime ${write(deadtimeMs)}`, `silent for ${say(deadtimeMs)}: the other node takes over`],
    ['initdead 60', 'the same after a boot'],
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
    ...(personDecides ? [['unfenced_takeover no', 'a person decides on each take-over from a silent node']] : []),
    ...(watchdog === undefined ? [] : [[`watchdog ${watchdog}`, 'resets a node that hangs']]),
    ...fences.map((device, at) => [`fence ${nodes[at]} ${device}`]),
  ]
  return lines.map(([line = '', why]) => (why === undefined ? `${line}\n` : `${line.padEnd(27)} # ${why}\n`)).join('')
}

/** Only `healthy::` is asked twice a second, and only if that starts no process. Other resources keep their usual interval. */
function agentsIni({ resource, text }: NonNullable<Wishes['check']>): string {
  const interval = /^command/i.test(text) ? '1s' : '500ms'
  const often = resource.startsWith('healthy::') ? [`monitor_interval = ${interval}`] : []
  return `${[`[${resource}]`, `check = ${text}`, ...often, 'fall = 2'].join('\n')}\n`
}
