import { expect, test } from 'vitest'
import type { LinkName, NodeId } from '../../src/common/types.ts'
import { alpha, beta, newCore } from '../daemon/cores.ts'

test('the witness exempts a node with unreplicated data at the heartbeat that calls the other node dead', () => {
  const gamma = 'gamma' as NodeId
  const nodes = [alpha, beta, gamma]
  const core = newCore([], { nodes, witness: alpha, groups: [] })
  for (let times = 0; times < 2; times++) core.hear({}, { nodes, unreplicated: true })
  expect([...core.cluster().exempt.keys()]).toEqual([])
  const { report, boot, gen, deadtimeMs, keepaliveMs, realtime } = core.cluster().members.peers.get(beta)!
  const atMs = core.nowMs()
  const times = { atMs, saidAtMs: atMs, echoedSentAtMs: atMs, managerAgeMs: 0, deadtimeMs, keepaliveMs }
  const heard = { from: beta, boot, gen, seq: 9, link: 'eth0' as LinkName, realtime, ...times }
  core.post({ type: 'heard', heard: { ...heard, report: { ...report!, dead: new Set([gamma]) } } })
  expect([...core.cluster().exempt.keys()]).toEqual([beta])
})
