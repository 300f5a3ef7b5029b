import { describe, expect, test } from 'vitest'
import type { Assignment, Claim, GroupName, LinkName, Report } from '../../src/common/types.ts'
import { carrierWaitMs, pingWaitMs, updateConnectivity } from '../../src/core/connectivity.ts'
import type { ClusterConfig, Effect, Event } from '../../src/core/events.ts'
import type { Note } from '../../src/core/note.ts'
import { type Cluster, nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import { plainClaim, quiet } from '../membership/beat-world.ts'
import { alpha, beta, pair } from './config.ts'

const web = 'web' as GroupName
const bare: Report = { ...quiet, pings: 2 }

/** The core of alpha, which runs web, with two ping nodes and a deadping of 4 s. It hears beta every second. */
function newCore(config: Partial<ClusterConfig> = {}) {
  let nowMs = 100_000
  let seq = 0
  const notes: Note[] = []
  const reports: Report[] = []
  const resources = [{ name: '10.0.0.9', agent: 'IPaddr2', args: [], address: true }]
  const groups = [{ name: web, homes: [alpha, beta], resources }]
  const ipfail = { pings: ['gateway', 'switch'], deadpingMs: 4_000, ipfail: true }
  const saved = { ...nothingSaved, epochCeiling: 16 }
  let cluster: Cluster = boot({ ...pair, groups, ...ipfail, ...config }, saved, nowMs)
  const perform = (effect: Effect): void => {
    if (effect.type === 'note') notes.push(effect.note)
    if (effect.type === 'publish') reports.push(effect.report)
    if (effect.type === 'save') post({ type: 'saved', saved: effect.saved })
    if (effect.type !== 'run') return
    const { id, op } = effect.job
    post({ type: 'done', job: id, outcome: { ok: true, ...(op === 'probe' ? { statuses: ['stopped'] } : {}) } })
  }
  function post(event: Event): void {
    const [after, effects] = step(cluster, event, nowMs)
    cluster = after
    for (const effect of effects) perform(effect)
  }
  const core = {
    post,
    cluster: () => cluster,
    reports: () => reports.at(-1)!,
    claim: () => reports.at(-1)!.claims.get(web)!,
    moves: () => notes.flatMap(note => (note.code === 'assigned' ? [[note.now.owner, note.now.because] as const] : [])),
    decision: () => notes.flatMap(note => (note.code === 'assigned' ? [note.decision] : [])).at(-1)!,
    /** `lagMs` is the age of the newest heartbeat of alpha that beta has received. */
    pass(seconds: number, answering: readonly string[], more: Partial<Report> = {}, noCarrier = false, lagMs = 5) {
      for (let i = 0; i < seconds; i++) {
        nowMs += 1_000
        for (const name of answering) post({ type: 'ping', name, atMs: nowMs })
        const { assignment } = cluster.groups.get(web)!
        const claim: Claim = {
          assignment,
          state: assignment.owner === beta ? 'running' : 'stopped',
          ...plainClaim,
          noCarrier,
        }
        const report: Report = { ...bare, claims: new Map([[web, claim]]), ...more }
        const from = { from: beta, gen: 1, boot: 'b', seq: ++seq, atMs: nowMs, link: 'bcast eth0' as LinkName }
        const state = {
          echoedSentAtMs: nowMs - lagMs,
          saidAtMs: nowMs - lagMs,
          deadtimeMs: 0,
          keepaliveMs: 0,
          managerAgeMs: 0,
          realtime: true,
          report,
        }
        post({ type: 'heard', heard: { ...from, ...state } })
        post({ type: 'readMark', atMs: nowMs, lateMs: 0 })
      }
    },
    /** beta reports an order that gives web to `owner`. */
    ordered(owner: Assignment['owner'], counter: number) {
      const assignment: Assignment = { owner, epoch: { counter, minter: beta }, by: 'operator', because: 'takeover' }
      const claim: Claim = {
        assignment,
        state: 'stopped',
        ...plainClaim,
      }
      const from = { from: beta, gen: 1, boot: 'b', seq: ++seq, atMs: nowMs, link: 'bcast eth0' as LinkName }
      const state = {
        echoedSentAtMs: nowMs - 5,
        saidAtMs: nowMs - 5,
        deadtimeMs: 0,
        keepaliveMs: 0,
        managerAgeMs: 0,
        realtime: true,
      }
      post({ type: 'heard', heard: { ...from, ...state, report: { ...bare, claims: new Map([[web, claim]]) } } })
    },
  }
  post({ type: 'tick' })
  core.pass(2, ['gateway', 'switch'])
  return core
}
const both = ['gateway', 'switch']

describe('ping nodes', () => {
  test('are reported to the other nodes while they answer, and count as lost after deadping', () => {
    const core = newCore()
    expect(core.reports().pings).toBe(2)
    core.pass(3, ['switch'])
    expect(core.reports().pings).toBe(2)
    core.pass(1, ['switch'])
    expect(core.reports().pings).toBe(1)
    core.pass(1, both)
    expect(core.reports().pings).toBe(2)
  })

  test('an owner that reaches fewer hands over after three keepalives, if the other node still reports more', () => {
    const core = newCore()
    core.pass(4 + 3, ['switch'])
    expect(core.moves()).toEqual([])
    core.pass(1, ['switch'])
    expect(core.moves()).toEqual([[beta, 'ping-lost']])
    expect(core.decision()).toMatchObject({
      rule: 'ping-lost',
      inputs: [
        { node: alpha, here: true, pings: 1 },
        { node: beta, health: 'up', pings: 2 },
      ],
      rejected: [{ choice: 'stay', node: alpha, why: 'alpha reached fewer ping nodes than beta' }],
    })
  })

  test('the wait is longer if the heartbeats of this node reach the other one late', () => {
    const core = newCore()
    core.pass(2, both, {}, false, 2_005)
    core.pass(4 + 3 + 2, ['switch'], {}, false, 2_005)
    expect(core.moves()).toEqual([])
    core.pass(1, ['switch'], {}, false, 2_005)
    expect(core.moves()).toEqual([[beta, 'ping-lost']])
  })

  test('a ping node that the other node loses a little later causes no move', () => {
    const core = newCore()
    core.pass(4 + 2, ['switch'])
    core.pass(30, ['switch'], { pings: 1 })
    core.pass(30, [], { pings: 0 })
    expect(core.moves()).toEqual([])
  })

  test('are compared only with ipfail, and only if both nodes have the same settings', () => {
    const without = newCore({ ipfail: false })
    without.pass(30, [])
    expect(without.reports().pings).toBe(0)
    expect(without.moves()).toEqual([])
    const differing = newCore()
    differing.pass(30, [], { configDigest: 9 })
    expect(differing.moves()).toEqual([])
  })

  test('a group that an operator moved stays until the connectivity changes', () => {
    const core = newCore()
    core.ordered(beta, 1)
    core.pass(20, ['switch'])
    core.ordered(alpha, 2)
    core.pass(20, ['switch'])
    expect(core.moves().at(-1)).toEqual([alpha, 'takeover'])
    core.pass(5, both)
    core.pass(20, ['switch'])
    expect(core.moves().at(-1)).toEqual([beta, 'ping-lost'])
  })

  test('a group does not move to a node in standby', () => {
    const core = newCore()
    core.pass(30, [], { standby: true })
    expect(core.moves()).toEqual([])
    core.pass(1, [])
    expect(core.moves()).toEqual([[beta, 'ping-lost']])
  })
})

describe('carrier', () => {
  const cable = (up: boolean): Event => ({ type: 'carrier', device: 'eth1', up, groups: [web] })

  test('its loss is reported at once, and moves the group after three seconds, with or without ipfail', () => {
    const core = newCore({ ipfail: false, pings: [] })
    expect(core.claim().noCarrier).toBe(false)
    core.post(cable(false))
    expect(core.claim().noCarrier).toBe(true)
    core.pass(3, [])
    expect(core.moves()).toEqual([])
    core.pass(1, [])
    expect(core.moves()).toEqual([[beta, 'carrier-lost']])
    expect(core.decision().inputs[0]).toMatchObject({
      node: alpha,
      remarks: ['has no carrier on an interface with addresses of the group'],
    })
    expect(core.decision().rejected[0]!.why).toBe('alpha had no carrier for its addresses')
    core.post(cable(true))
    expect(core.claim().noCarrier).toBe(false)
  })

  test('its loss on both nodes moves nothing', () => {
    const core = newCore()
    core.post(cable(false))
    core.pass(30, both, {}, true)
    expect(core.moves()).toEqual([])
  })

  test('its loss concerns only groups that use the interface, and every interface of a group counts', () => {
    const core = newCore()
    core.post({ type: 'carrier', device: 'eth2', up: false, groups: ['db' as GroupName] })
    core.pass(9, both)
    expect([core.claim().noCarrier, core.moves()]).toEqual([false, []])
    core.post(cable(false))
    core.post({ type: 'carrier', device: 'eth3', up: false, groups: [web] })
    core.post(cable(true))
    expect(core.claim().noCarrier).toBe(true)
  })

  test('is more important than ping nodes', () => {
    const core = newCore()
    core.post(cable(false))
    core.pass(9, both, { pings: 0 })
    expect(core.moves()).toEqual([[beta, 'carrier-lost']])
  })
})

test('while the connectivity does not differ, its state stays the same object', () => {
  const core = newCore()
  core.pass(9, both)
  const before = core.cluster()
  core.pass(20, both)
  expect(core.cluster().connectivity).toBe(before.connectivity)
  expect(before.connectivity.differences.size).toBe(0)
  expect(updateConnectivity(before, before, 0)).toBe(before)
})

test('the wait grows with the keepalive, and has a minimum for ping nodes and for ports that renegotiate', () => {
  const timing = { ...pair.timing, keepaliveMs: 100 }
  expect([pingWaitMs(timing), pingWaitMs(pair.timing)]).toEqual([500, 3_000])
  expect([carrierWaitMs(timing), carrierWaitMs({ ...timing, keepaliveMs: 2_000 })]).toEqual([3_000, 6_000])
})
