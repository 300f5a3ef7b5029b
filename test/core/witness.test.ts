/** A witness says what only a node may say. test/integration/node-false-witness.test.ts does that with real daemons. */
import { expect, test } from 'vitest'
import { type NodeId, nodeFlags, type Report } from '../../src/common/types.ts'
import type { Order } from '../../src/core/events.ts'
import { whyRefused } from '../../src/core/newFiles.ts'
import { obstacles } from '../../src/core/starting.ts'
import { step } from '../../src/core/step.ts'
import { unconfirmed } from '../../src/core/suspension.ts'
import { highestCounter } from '../../src/membership/claims.ts'
import { alpha, beta } from './config.ts'
import { gamma, type Host, threeHosts, web } from './threeHosts.ts'

const claimOn = ({ c }: Host) => c.lastReport!.claims.get(web)!
const ownerOn = ({ c }: Host) => c.groups.get(web)!.assignment.owner
const epoch = (counter: number, minter: NodeId = beta) => ({ counter, minter })

/** What would keep beta from a start after alpha has given the group to it, with the witness saying that. */
function afterMove(lie: (hosts: ReturnType<typeof threeHosts>) => Partial<Report>) {
  const hosts = threeHosts()
  const { primary, secondary, witness, talk } = hosts
  secondary.post({ type: 'unready', group: web, is: false })
  talk(primary, secondary)
  for (const host of [primary, secondary]) host.hear(witness, lie(hosts))
  primary.post({ type: 'order', id: 1, order: { verb: 'move', group: web, to: beta } })
  talk(primary, secondary)
  return [claimOn(primary).state, claimOn(secondary).state]
}

const claiming = (host: Host, more: object): Partial<Report> => ({
  claims: new Map([[web, { ...claimOn(host), ...more }]]),
})

test.each<[string, (host: Host) => Partial<Report>]>([
  ['a stop order', host => claiming(host, { state: 'stopped', stopOrders: 1 })],
  [
    'a move',
    host =>
      claiming(host, { state: 'stopped', assignment: { ...claimOn(host).assignment, owner: beta, epoch: epoch(99) } }),
  ],
  [
    'a suspension',
    () => ({ suspension: { epoch: epoch(9, gamma), disarmedEndMs: 9e6, maintainedEndMs: 9e6, groups: [web] } }),
  ],
  [
    'a record that it has made itself',
    ({ c }) => ({
      records: c.lastReport!.records!.map(one => ({
        ...one,
        highestBallot: epoch(9, gamma),
        ballot: epoch(9, gamma),
        only: beta,
      })),
    }),
  ],
  [
    'a record for itself',
    ({ c }) => ({
      records: c.lastReport!.records!.map(one => ({ ...one, highestBallot: epoch(9), ballot: epoch(9), only: gamma })),
    }),
  ],
  [
    'a ballot that leaves no room',
    ({ c }) => ({ records: c.lastReport!.records!.map(one => ({ ...one, highestBallot: epoch(2 ** 47) })) }),
  ],
])('a node does not take %s from the witness', (_, lie) => {
  const { primary, witness } = threeHosts()
  const before = primary.c
  primary.hear(witness, lie(primary))
  expect([claimOn(primary).state, ownerOn(primary), primary.c.suspension]).toEqual(['running', alpha, undefined])
  expect(primary.c.records).toEqual(before.records)
})

test.each<[string, (host: Host) => Partial<Report>]>([
  ['that it runs the group', host => claiming(host, { state: 'running' })],
  ['that its stop has failed', host => claiming(host, { state: 'blocked' })],
  ['that it has the newest data', host => claiming(host, { state: 'stopped', newest: true })],
  ['that a fourth node may run the group', () => ({ nodes: ['#00000001' as NodeId, alpha, beta, gamma] })],
  ...nodeFlags.flatMap(flag =>
    [true, false].map((is): [string, () => Partial<Report>] => [`${flag}: ${is}`, () => ({ [flag]: is })]),
  ),
])('a move goes through although the witness says %s', (_, lie) => {
  expect(afterMove(({ secondary }) => lie(secondary))).toEqual(['stopped', 'running'])
})

test('a count of the witness cannot carry that of a node beyond what a heartbeat holds', () => {
  const { primary, witness } = threeHosts()
  // As after an order that accepts a loss: the next count of the witness is taken as it is.
  primary.c = {
    ...primary.c,
    counters: { self: alpha, list: primary.c.counters!.list.filter(({ node }) => node !== gamma) },
  }
  primary.hear(witness, { counters: [{ node: alpha, count: highestCounter }] })
  expect(Math.max(...primary.c.counters!.list.map(({ count }) => count))).toBeLessThan(highestCounter)
})

test('a witness that never acknowledges a new manager holds up its starts for a deadtime only', () => {
  const { primary, secondary, witness, group, restarted, pass, clock } = threeHosts()
  const again = restarted(primary)
  const isHeldUp = (seconds: number): boolean => {
    for (let second = 0; second < seconds; second++) {
      pass(1, again, secondary)
      const atMs = clock.nowMs
      const times = {
        atMs,
        saidAtMs: atMs,
        echoedSentAtMs: undefined,
        managerAgeMs: 0,
        deadtimeMs: 0,
        keepaliveMs: 1e3,
      }
      const sender = { from: gamma, gen: 1, boot: 'boot 1', seq: atMs, realtime: true, link: 'eth0' as never }
      again.post({ type: 'heard', heard: { ...sender, ...times, report: witness.c.lastReport! } })
    }
    return obstacles(again.c, group).some(({ node }) => node === gamma)
  }
  expect([isHeldUp(8), isHeldUp(3), claimOn(again).state]).toEqual([true, false, 'running'])
})

test.each<Order>([
  { verb: 'disarm', forMs: 600_000 },
  { verb: 'arm', accept: 'two-holders', reason: 'why' },
  { verb: 'maintenance-on', forMs: 600_000 },
  { verb: 'maintenance-off' },
  { verb: 'takeover', scope: 'all', accept: 'lost-nodes', reason: 'why' },
  { verb: 'fence-confirm', node: beta, reason: 'why' },
  { verb: 'stop', group: web },
])('the witness refuses the order $verb, and says where to type it', order => {
  const { witness, clock } = threeHosts()
  const [, effects] = step(witness.c, { type: 'order', id: 1, order }, clock.nowMs)
  const why = 'this node is the witness: it votes and runs no groups; give the order on alpha or beta'
  expect(effects).toContainEqual({ type: 'answer', id: 1, answer: { ok: false, why } })
})

test('an order to disarm needs no confirmation of the witness', () => {
  const { primary, secondary, talk } = threeHosts()
  primary.post({ type: 'order', id: 1, order: { verb: 'disarm', forMs: 600_000 } })
  talk(primary, secondary)
  expect([primary.c.standing.disarmed, unconfirmed(primary.c)]).toEqual([true, []])
})

test('a witness that seems late cannot prevent its removal from ha.cf', () => {
  const { primary, secondary, pass, group, clock } = threeHosts()
  pass(4, primary, secondary)
  expect(primary.c.members.peers.get(gamma)!.health).toBe('late')
  expect(whyRefused(primary.c, { self: alpha, nodes: [alpha, beta], groups: [group] }, clock.nowMs)).toBeUndefined()
})

test('a node that may run groups is not taken for the witness, because its groups would no longer be seen', () => {
  const { secondary, group, clock } = threeHosts()
  const next = { self: beta, nodes: [alpha, beta, gamma], witness: alpha, groups: [group] }
  expect(whyRefused(secondary.c, next, clock.nowMs)).toMatch(/alpha still runs as a node.*tandem push/)
})
