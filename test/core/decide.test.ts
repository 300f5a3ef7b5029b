import { describe, expect, test } from 'vitest'
import type { Group } from '../../src/common/types.ts'
import { mayBatch } from '../../src/core/batching.ts'
import type { ClusterConfig, Event } from '../../src/core/events.ts'
import { type Cluster, nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import { quiet } from '../membership/beat-world.ts'
import { pair } from './config.ts'

const nodes = ['alpha', 'beta', 'gamma'] as (typeof pair.nodes)[number][]
const resource = { name: 'web', agent: 'web', args: [], address: false }
const group = { name: 'web', homes: nodes, resources: [resource] } as unknown as Group
const saved = { ...nothingSaved, epochCeiling: 16 }

/** Three nodes without groups. This node hears the others, and they accept its heartbeats. */
function threeNodes(config: ClusterConfig = { ...pair, nodes, groups: [] }): {
  cluster: Cluster
  post(event: Event): void
  pass(speak?: boolean): void
} {
  let nowMs = 100_000
  let seq = 0
  const world = {
    cluster: boot(config, saved, nowMs),
    post(event: Event): void {
      world.cluster = step(world.cluster, event, nowMs)[0]
    },
    pass(speak = true): void {
      nowMs += config.timing.keepaliveMs
      seq += 1
      for (const from of speak ? config.nodes.slice(1) : []) {
        const heard = {
          from,
          gen: 1,
          boot: from,
          seq,
          atMs: nowMs,
          managerAgeMs: 0,
          saidAtMs: nowMs,
          deadtimeMs: 0,
          keepaliveMs: 0,
          realtime: true,
          report: quiet,
        }
        world.post({ type: 'heard', heard: { ...heard, link: 'bcast eth0' as never, echoedSentAtMs: nowMs - 1 } })
      }
      world.post({ type: 'readMark', atMs: nowMs, lateMs: 0 })
    },
  }
  return world
}

describe('mayBatch', () => {
  test('is true if every node is up and accepts the heartbeats of this node', () => {
    const world = threeNodes()
    expect(mayBatch(world.cluster)).toBe(false)
    world.pass()
    expect(mayBatch(world.cluster)).toBe(true)
  })

  test('is false if a node is silent', () => {
    const world = threeNodes()
    world.pass()
    for (let turn = 0; turn < 4; turn += 1) world.pass(false)
    expect([...world.cluster.members.peers.values()].map(({ health }) => health)).toEqual(['late', 'late'])
    expect(mayBatch(world.cluster)).toBe(false)
  })

  test('is always false with two nodes whose addresses have a lifetime', () => {
    const world = threeNodes({ ...pair, nodes: nodes.slice(0, 2), groups: [] })
    world.pass()
    expect(mayBatch(world.cluster)).toBe(false)
  })

  test('is always false with short leases, because they depend on every echo', () => {
    const timing = { ...pair.timing, keepaliveMs: 1_000, warntimeMs: 3_000, deadtimeMs: 6_700 }
    const world = threeNodes({ ...pair, nodes, groups: [], timing })
    world.pass()
    expect(mayBatch(world.cluster)).toBe(false)
  })

  test('is false while a job is running', () => {
    const world = threeNodes({ ...pair, nodes, groups: [group] })
    world.pass()
    expect([...world.cluster.groups.values()].some(({ run }) => run.job?.op === 'probe')).toBe(true)
    expect(mayBatch(world.cluster)).toBe(false)
  })
})
