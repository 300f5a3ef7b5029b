/** Decides from the reports of both nodes whether Heartbeat can be replaced without an outage, and in which order. Does no I/O. */
import { exactSpan } from '../../common/duration.ts'
import { listed } from '../../common/words.ts'
import { advice } from './advice.ts'
import type { GroupReport } from './localGroups.ts'
import type { FilesReport, NodeReport, RunningReport } from './nodeReport.ts'

/** A node with no errors in its files. */
export type Node = NodeReport & { readonly files: FilesReport }
type Running = Node & { readonly running: RunningReport }

export interface HeartbeatPlan {
  /** Heartbeat ends on this node first. */
  readonly first: string
  readonly second: string
  /** Only if both nodes run groups: the time in which Heartbeat must end on both. */
  readonly graceMs?: number
  readonly groups: readonly { readonly name: string; readonly on: string; readonly resources: readonly string[] }[]
  /** The groups for which the administrator must choose; see takeoverChoice.ts. */
  readonly unprotected: readonly string[]
  readonly warnings: readonly string[]
}

/** If both nodes run groups, two orders must cross the network in half of the grace time. */
const leastGraceMs = 1_500

/** Returns the plan, or the reasons against the change. Each reason says what to do. */
export function planFor(here: Node, there: Node): HeartbeatPlan | { readonly refusals: readonly string[] } {
  const general = [...differences(here, there), ...withoutHeartbeat(here, there), ...withoutHeartbeat(there, here)]
  if (general.length > 0 || !isRunning(here) || !isRunning(there)) return { refusals: general }
  const nodes = [here, there]
  const holders = here.running.groups.map(({ name }) => holderOf(name, nodes))
  const groups = here.running.groups.map(({ name, resources }, at) => ({
    name,
    on: holders[at]?.files.self ?? '',
    resources: resources.map(resource => resource.name),
  }))
  const bothRunGroups = nodes.every(node => holders.includes(node))
  const graceMs = Math.min(here.running.graceMs, there.running.graceMs)
  const refusals = [
    ...nodes.flatMap(nodeRefusals),
    ...here.running.groups.flatMap(group => groupRefusals(group, nodes)),
    ...(bothRunGroups && graceMs < leastGraceMs
      ? [
          `both nodes run groups, so Heartbeat must end on both within ${exactSpan(graceMs)}, and that is too short; write "deadtime 5" in ha.cf on both nodes, then type on both: /etc/init.d/heartbeat reload`,
        ]
      : []),
  ]
  if (refusals.length > 0) return { refusals }
  const [first, second] = holders.includes(here) && !bothRunGroups ? [there, here] : [here, there]
  return {
    first: first.files.self,
    second: second.files.self,
    ...(bothRunGroups && { graceMs }),
    groups,
    unprotected: [...new Set(nodes.flatMap(({ files }) => files.unprotected))],
    warnings: [...new Set(nodes.flatMap(warningsOf))],
  }
}

const isRunning = (node: Node): node is Running => node.running !== undefined

function differences(here: Node, there: Node): readonly string[] {
  const [a, b] = [here.files, there.files]
  return Object.keys(a.digests)
    .filter(file => a.digests[file] !== b.digests[file])
    .map(file => `/etc/ha.d/${file} differs between ${a.self} and ${b.self}; copy the correct file to the other node`)
}

function withoutHeartbeat(node: Node, other: Node): readonly string[] {
  const { self } = node.files
  const { startHeartbeat, startTandem, stopTandem } = advice(node.hasSystemd)
  if (node.manager === 'Tandem' && other.manager === 'Heartbeat')
    return [
      `${self} runs Tandem and ${other.files.self} runs Heartbeat, so each may start all groups; type on ${self}: ${stopTandem}; then type there: ${startHeartbeat}`,
    ]
  if (node.manager !== 'none') return []
  return other.manager === 'Heartbeat'
    ? [`Heartbeat does not run on ${self}; type there: ${startHeartbeat}`]
    : [`neither Heartbeat nor Tandem runs on ${self}; to start Tandem, type there: ${startTandem}`]
}

function nodeRefusals({ files, running }: Running): readonly string[] {
  const { peerStatus, isMoving, lacksPingNode, watchdog } = running
  const rules: readonly (readonly [boolean, string])[] = [
    [
      peerStatus !== 'active',
      `Heartbeat does not hear the other node (its status is "${peerStatus || 'unknown'}"); check the links in ha.cf, or wait until Heartbeat has started`,
    ],
    [isMoving, 'Heartbeat is moving resources; wait until "cl_status rscstatus" no longer prints "transition"'],
    [
      lacksPingNode,
      'no ping node answers, so Tandem would give up the service addresses; correct the ping lines of ha.cf, and check that the program ping is installed',
    ],
    [
      watchdog?.cannotStop === true,
      `the watchdog ${watchdog?.device} cannot be switched off, so it would reset the host; write "options DRIVER nowayout=0" in /etc/modprobe.d/watchdog.conf, and reboot`,
    ],
  ]
  const texts = [...rules.flatMap(([applies, text]) => (applies ? text : [])), ...files.unreadableLines]
  return [...texts, ...findingsOf(running, 'error')].map(text => `${files.self}: ${text}`)
}

const findingsOf = ({ groups }: RunningReport, level: 'error' | 'warning'): readonly string[] =>
  groups
    .flatMap(({ resources }) => resources)
    .flatMap(({ name, findings }) => findings.filter(one => one.level === level).map(({ text }) => `${name}: ${text}`))

const resourcesOf = (group: string, { running }: Running) =>
  running.groups.find(({ name }) => name === group)?.resources ?? []
const runningOn = (group: string, node: Running) =>
  resourcesOf(group, node).filter(({ status }) => status === 'running')

/** The node on which most resources of the group run; undefined if none runs. */
const holderOf = (group: string, nodes: readonly Running[]): Running | undefined =>
  nodes
    .filter(node => runningOn(group, node).length > 0)
    .toSorted((a, b) => runningOn(group, b).length - runningOn(group, a).length)[0]

/** Tandem adopts a group without any start or stop only if all of it runs on one node, and nothing of it on the other. */
function groupRefusals({ name: group, home }: GroupReport, nodes: readonly Running[]): readonly string[] {
  const holder = holderOf(group, nodes)
  if (holder === undefined)
    return [`the group ${group} runs on no node; start it with Heartbeat, or remove its line from haresources`]
  const other = nodes.find(node => node !== holder)!
  const [on, off] = [holder.files.self, other.files.self]
  const orScript = (remedy: string | undefined): string => (remedy === undefined ? '' : `, or ${remedy}`)
  return [
    ...resourcesOf(group, holder)
      .filter(({ status }) => status !== 'running')
      .map(
        ({ name, remedy }) =>
          `${on} runs the group ${group}, but ${name} does not report that it runs, so Tandem would start it; start it${orScript(remedy)}`,
      ),
    ...runningOn(group, other).map(
      ({ name, remedy }) =>
        `${on} runs the group ${group}, but ${name} runs on ${off} too; stop it on ${off}${orScript(remedy)}`,
    ),
    ...(holder.files.autoFailback && on !== home
      ? [
          `the group ${group} runs on ${on}, and with auto_failback Tandem would move it to ${home} at once; write "auto_failback off" in ha.cf on both nodes, or first type on ${home}: /usr/share/heartbeat/hb_takeover local`,
        ]
      : []),
  ]
}

function warningsOf({ files, running, hasSystemd, checked }: Running): readonly string[] {
  const { self, respawn, watchdog, ownDirectives } = files
  const rules: readonly (readonly [boolean, string])[] = [
    [
      !hasSystemd,
      'without systemd, nothing starts tandemd at boot or after a crash; later add this line to /etc/inittab: td:2345:respawn:/usr/sbin/tandemd',
    ],
    [
      running.watchdog !== undefined && (!hasSystemd || watchdog === undefined),
      `${self}: the watchdog will be switched off, because Tandem uses it only with systemd and a watchdog line in ha.cf`,
    ],
    [
      respawn.length > 0,
      `the programs of respawn lines end with Heartbeat, and tandemd starts them again: ${listed(respawn)}`,
    ],
    [
      ownDirectives.length > 0,
      `Heartbeat does not know ${listed(ownDirectives)} in ha.cf; if it must start again, such lines become comments`,
    ],
  ]
  return [
    ...rules.flatMap(([applies, text]) => (applies ? text : [])),
    // The choice of the administrator ends HA163.
    ...[...checked.matchAll(/^(\S+): warning\[(?!HA163)\w+\]: (.+)$/gm)].map(([, place, text]) => `${place}: ${text}`),
    ...findingsOf(running, 'warning').map(text => `${self}: ${text}`),
  ]
}
