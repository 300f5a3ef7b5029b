/** The times and numbers in the heartbeats of a witness. test/core/witness.test.ts has its reports. */
import { expect, test } from 'vitest'
import type { NodeId } from '../../src/common/types.ts'
import { newBeat } from '../../src/membership/beatState.ts'
import { bootTag, type Datagram } from '../../src/membership/datagram.ts'
import { beatStep, nextBeatMs } from '../../src/membership/heartbeat.ts'
import { highestGen } from '../../src/membership/packet.ts'
import { withOwnKey } from '../../src/membership/witness.ts'
import { eth0, quiet, timing } from './beat-world.ts'

const [alpha, beta, gamma] = ['alpha', 'beta', 'gamma'] as NodeId[] as [NodeId, NodeId, NodeId]
const boot = 'a'.repeat(32)
const echo = { peer: alpha, boot: bootTag(boot), seq: 1, ageMs: 0, counted: false, knownGen: undefined }
const plain: Datagram = {
  ...{ version: 3, reads: 3, from: gamma, gen: 1, boot: 'c'.repeat(32), seq: 1, managerAgeMs: 0, realtime: false },
  ...{ deadtimeMs: timing.deadtimeMs, keepaliveMs: timing.keepaliveMs, echoes: [echo], report: quiet },
}

/** The heartbeat process of alpha, which has lost its state folder, after such a heartbeat. */
function after(said: Partial<Datagram>) {
  const nodes = [alpha, beta, gamma]
  const config = {
    self: alpha,
    nodes,
    witness: gamma,
    timing,
    links: [eth0],
    gen: 1,
    genGuessed: true,
    realtime: false,
  }
  const [set] = beatStep(newBeat, { type: 'settings', config, boot }, 0)
  const [sending] = beatStep(set, { type: 'report', report: quiet, activeAtMs: 0 }, 0)
  return beatStep(sending, { type: 'datagram', datagram: { ...plain, ...said }, link: eth0 }, 1)[0]
}

test('a node can make its peers send faster, and the witness cannot', () => {
  expect([beta, gamma].map(from => nextBeatMs(after({ from, keepaliveMs: 1 })))).toEqual([2, timing.keepaliveMs])
})

test('the witness cannot announce a silence of more than a minute', () => {
  const { lastHeard } = after({ deadtimeMs: 2 ** 40, keepaliveMs: 2 ** 39 }).peers[1]!
  expect(lastHeard).toMatchObject({ deadtimeMs: 60_000, keepaliveMs: 60_000 })
})

test('the witness can raise a guessed count of starts, but not to its end', () => {
  expect([7, highestGen - 1].map(knownGen => after({ echoes: [{ ...echo, knownGen }] }).gen)).toEqual([8, 1])
})

test('the witness cannot shorten the grace, nor silence or make peer requests', () => {
  const { report } = after({ report: { ...quiet, peerRequest: '{}' } }).peers[1]!.lastHeard!
  expect(report).toMatchObject({ longGrace: true, readsPeerRequests: true, peerRequest: undefined })
})

test('a witness with a key of its own cannot make the nodes drop their records', () => {
  const { lastHeard } = after(withOwnKey({ ...plain, report: { ...plain.report, keepsRecords: false } })).peers[1]!
  expect(lastHeard!.report.keepsRecords).toBe(true)
})
