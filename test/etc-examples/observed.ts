/** A simulated cluster as Prometheus sees it: the metrics that each node writes, read every 30 seconds. */

import type { BeatStats } from '../../src/beat/lines.ts'
import type { Group, GroupName, LinkName, NodeId } from '../../src/common/types.ts'
import type { Settings } from '../../src/config/settings.ts'
import { linkStatus } from '../../src/daemon/heartbeat/linkStatus.ts'
import { type GroupHistory, newGroupHistory } from '../../src/daemon/status/groupHistory.ts'
import { statusOf } from '../../src/daemon/status/status.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'
import type { Manager, SimHost } from '../../src/forecast/hosts/types.ts'
import { beatStats } from '../../src/membership/beatStats.ts'
import type { Status } from '../../src/protocol/status.ts'
import { metricsText } from '../../src/views/metrics.ts'
import { verdictOf } from '../../src/views/verdict.ts'
import { act } from '../simulator/faults.ts'
import { SimulatedWorld } from '../simulator/world.ts'

const [alpha, beta] = ['alpha', 'beta'] as [string, string] as [NodeId, NodeId]
const resource = (name: string, address = false) => ({ name, agent: name, args: [], address })
const groups: readonly Group[] = [
  {
    name: 'web' as GroupName,
    homes: [alpha, beta],
    resources: [resource('10.0.0.9', true), resource('apache2'), { ...resource('healthy::web'), agent: 'healthy' }],
  },
  { name: 'db' as GroupName, homes: [beta, alpha], resources: [resource('mariadb')] },
]
const setting: Setting = {
  seed: 1,
  nodes: [alpha, beta],
  links: ['eth0', 'eth1'],
  // Slow heartbeats, because a scenario takes hours.
  timing: { keepaliveMs: 15_000, warntimeMs: 35_000, deadtimeMs: 60_000, initdeadMs: 80_000 },
  groups,
  slowestAgentMs: 2_000,
  autoFailback: false,
  fencing: false,
  splitPolicy: 'take',
  pings: [],
  ipfail: false,
  deadpingMs: 60_000,
}

/** What happens, in seconds after the start, in the words of `test/simulator/faults.ts`, `break power switches`, or `remark` for an error of a check on alpha. */
export type Events = readonly (readonly [atS: number, words: string])[]

export const stepS = 30

/** The series in the notation of `promtool test rules`: one value for each 30 seconds. */
export function seriesOf(events: Events, untilS: number): { readonly series: string; readonly values: string }[] {
  const world = new SimulatedWorld(setting)
  const histories = new Map<Manager, GroupHistory>()
  const historyOf = (manager: Manager): GroupHistory => {
    const history = histories.get(manager) ?? newGroupHistory()
    histories.set(manager, history)
    return history
  }
  world.onNote = () => {
    for (const { manager, localMs } of world.hosts) if (manager) historyOf(manager).look(manager.cluster, localMs)
  }
  /** What the textfile collector of each node finds. */
  const files = new Map<string, string>()
  const series = new Map<string, string[]>()
  act(world, 'start all')
  let isSwitchBroken = false
  let hasRemark = false
  for (const [atS, words] of events)
    world.at(atS * 1000, () => {
      if (words === 'break power switches') isSwitchBroken = true
      else if (words === 'remark') hasRemark = true
      else act(world, words)
    })
  for (let atS = 0; atS <= untilS; atS += 15) {
    world.run(atS * 1000)
    for (const host of world.hosts) {
      const { manager, node } = host
      if (!manager) continue
      const status = withFences(statusOfHost(host, historyOf(manager)), isSwitchBroken)
      const remark = { code: 'REMARK', node: 'alpha', severity: 'warning', text: 'data outside the disk' } as const
      files.set(node, metricsText(hasRemark ? { ...status, ...verdictOf([remark]) } : status))
    }
    if (atS % stepS === 0) scrape(world, files, series, atS / stepS)
  }
  return [...series].map(([name, values]) => ({ series: name, values: values.join(' ') }))
}

/** node_exporter answers as long as its host has power, also after the daemon has ended. */
function scrape(world: SimulatedWorld, files: ReadonlyMap<string, string>, series: Map<string, string[]>, at: number) {
  const found = new Map<string, string>()
  for (const { node, powered } of world.hosts) {
    for (const line of powered ? (files.get(node) ?? '').split('\n') : []) {
      const [, name, labels, value] = /^(\w+)\{(.*)\} (\S+)$/.exec(line) ?? []
      if (name !== undefined) found.set(`${name}{instance="${node}:9100",${labels}}`, value!)
    }
  }
  for (const name of found.keys())
    if (!series.has(name))
      series.set(
        name,
        Array.from({ length: at }, () => '_'),
      )
  for (const [name, values] of series) values.push(found.get(name) ?? 'stale')
}

/** The simulated cluster has no `fence` lines. */
function withFences(status: Status, isBroken: boolean): Status {
  const wrong = { level: 'error', code: 'FENCE', text: 'the power switch does not answer' } as const
  const fence = { switches: [], problems: isBroken ? [wrong] : [] }
  return { ...status, nodes: status.nodes.map(node => ({ ...node, fence })) }
}

function statusOfHost(host: SimHost, history: GroupHistory): Status {
  const { beat, localMs, world } = host
  const stats = beat && (beatStats(beat.state, localMs) as unknown as BeatStats)
  const links = setting.links.map(name => ({ kind: 'bcast', name: name as LinkName, device: name, port: 694 }) as const)
  return statusOf(host.manager!.cluster, {
    version: '1.0',
    clusterName: 'linux-ha',
    time: new Date(world.nowMs),
    nowMs: localMs,
    beat: { state: beat ? 'up' : 'down', realtime: true, lateMaxMs: 0, pauses: 0, refused: {} },
    links: peer => linkStatus({ links } as unknown as Settings, stats, peer),
    hearing: undefined,
    closedLinks: [],
    ears: { listening: [], refused: {}, device: 'eth0', port: 694 },
    troubles: [],
    outside: [],
    leaseS: () => undefined,
    lowestLeaseS: undefined,
    sinceMs: history.sinceMs,
    formerOwner: history.formerOwner,
    takeovers: history.takeovers,
    standing: [],
    diskWhy: undefined,
  })
}
