/** The cores of three nodes that hear each other at once. A state is a value, so a test can try several events on the same one. */

import type { Group, GroupName, LinkName, NodeId, Report } from '../../src/common/types.ts'
import type { ClusterConfig, Effect, Event } from '../../src/core/events.ts'
import { type Cluster, nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import { alpha, beta, pair } from './config.ts'

export const gamma = 'gamma' as NodeId
export const nodes = [alpha, beta, gamma]
export const web = 'web' as GroupName

const resource = (name: string) => ({ name, agent: name.split(':')[0]!, args: [], address: false })
export const line: Group = { name: web, homes: nodes, resources: ['web', 'healthy::web'].map(resource) }

export interface Trio {
  readonly nowMs: number
  /** The living nodes. */
  readonly cores: Readonly<Record<string, Cluster>>
  /** What each node has asked for, but for saves and jobs, which succeed at once. */
  readonly effects: readonly (Effect & { readonly on: NodeId })[]
  /** Changes the reports of a node on their way. */
  readonly onWire?: (report: Report, from: NodeId) => Report
}

export function post(trio: Trio, on: NodeId, event: Event): Trio {
  const [after, effects] = step(trio.cores[on]!, event, trio.nowMs)
  let next: Trio = { ...trio, cores: { ...trio.cores, [on]: after } }
  for (const effect of effects) {
    if (effect.type === 'save') next = post(next, on, { type: 'saved', saved: effect.saved })
    else if (effect.type === 'run') {
      const statuses = line.resources.map(() => 'stopped' as const)
      next = post(next, on, { type: 'done', job: effect.job.id, outcome: { ok: true, statuses } })
    } else if (effect.type === 'note' || effect.type === 'answer')
      next = { ...next, effects: [...next.effects, { ...effect, on }] }
  }
  return next
}

/** In each of these seconds, every living node hears the others. */
export function pass(trio: Trio, seconds: number): Trio {
  const nowMs = trio.nowMs + 1_000
  const living = Object.keys(trio.cores) as NodeId[]
  let next = { ...trio, nowMs }
  for (const to of living) {
    for (const from of living.filter(one => one !== to)) {
      const said = trio.cores[from]!.lastReport!
      const heard = {
        ...{ from, gen: 1, boot: from, seq: nowMs / 1_000, atMs: nowMs, link: 'bcast eth0' as LinkName },
        ...{ echoedSentAtMs: nowMs - 5, managerAgeMs: 0, saidAtMs: nowMs, deadtimeMs: 0, keepaliveMs: 0 },
        ...{ realtime: true, report: trio.onWire?.(said, from) ?? said },
      }
      next = post(next, to, { type: 'heard', heard })
    }
    next = post(next, to, { type: 'readMark', atMs: nowMs, lateMs: 0 })
  }
  return seconds > 1 ? pass(next, seconds - 1) : next
}

export const crash = ({ cores, ...trio }: Trio, node: NodeId): Trio => ({
  ...trio,
  cores: Object.fromEntries(Object.entries(cores).filter(([name]) => name !== node)),
})

/** web runs on alpha, whose checks pass. The other nodes have no verdict of their checks yet. */
export function startedTrio(more: Partial<ClusterConfig> = {}): Trio {
  const nowMs = 100_000
  const timing = { keepaliveMs: 1_000, warntimeMs: 2_000, deadtimeMs: 4_000, initdeadMs: 8_000 }
  const coreOf = (self: NodeId) => boot({ ...pair, self, nodes, timing, groups: [line], ...more }, nothingSaved, nowMs)
  let trio: Trio = { nowMs, cores: Object.fromEntries(nodes.map(node => [node, coreOf(node)])), effects: [] }
  for (const node of nodes) trio = post(trio, node, { type: 'tick' })
  return { ...pass(post(trio, alpha, { type: 'health', group: web, why: undefined }), 12), effects: [] }
}
