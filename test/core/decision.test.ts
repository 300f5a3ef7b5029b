import { describe, expect, test } from 'vitest'
import type { Assignment, Claim, GroupName, LinkName, NodeId, Report } from '../../src/common/types.ts'
import { decisionOf } from '../../src/core/decision.ts'
import type { ClusterConfig, Effect, Event } from '../../src/core/events.ts'
import type { Decision, Note } from '../../src/core/note.ts'
import { type Cluster, nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import { plainClaim, quiet } from '../membership/beat-world.ts'
import { alpha, beta, pair } from './config.ts'

const gamma = 'gamma' as NodeId
const web = 'web' as GroupName
const home: Assignment = { owner: alpha, epoch: { counter: 0, minter: alpha }, by: 'policy', because: 'home' }

/** The core of beta, in a cluster of three nodes with one group that is at home on alpha. */
function newCore(config: Partial<ClusterConfig> = {}) {
  let nowMs = 100_000
  let seq = 0
  let job = 0
  const notes: Note[] = []
  const fullConfig: ClusterConfig = {
    ...pair,
    self: beta,
    nodes: [alpha, beta, gamma],
    groups: [
      { name: web, homes: [alpha, beta, gamma], resources: [{ name: 'web', agent: 'web', args: [], address: false }] },
    ],
    ...config,
  }
  let cluster: Cluster = boot(fullConfig, nothingSaved, nowMs)
  const post = (event: Event): void => {
    const [after, effects] = step(cluster, event, nowMs)
    cluster = after
    for (const effect of effects) perform(effect)
  }
  const perform = (effect: Effect): void => {
    if (effect.type === 'note') notes.push(effect.note)
    if (effect.type === 'save') post({ type: 'saved', saved: effect.saved })
    if (effect.type !== 'run') return
    job = effect.job.id
    post({ type: 'done', job, outcome: { ok: true, ...(effect.job.op === 'probe' ? { statuses: ['stopped'] } : {}) } })
  }
  const hear = (from: NodeId, claim: Partial<Claim> = {}, more: Partial<Report> = {}): void => {
    const ours = cluster.groups.get(web)!.assignment
    const said: Claim = {
      assignment: ours,
      state: ours.owner === from ? 'running' : 'stopped',
      ...plainClaim,
      ...claim,
    }
    const report: Report = {
      ...quiet,
      nodes: cluster.config.nodes,
      claims: new Map([[web, said]]),
      ...more,
    }
    const heard = { from, gen: 1, boot: `${from}1`, seq: ++seq, atMs: nowMs, link: 'bcast eth0' as LinkName }
    post({
      type: 'heard',
      heard: {
        ...heard,
        echoedSentAtMs: nowMs - 5,
        managerAgeMs: 0,
        saidAtMs: nowMs,
        deadtimeMs: 0,
        keepaliveMs: 0,
        realtime: true,
        report,
      },
    })
  }
  return {
    groups: fullConfig.groups,
    cluster: () => cluster,
    notes,
    post,
    hear,
    /** Advances the time by some seconds. In each second these nodes are heard. */
    pass(seconds: number, heard: readonly NodeId[], more: Partial<Record<string, Partial<Report>>> = {}) {
      for (let i = 0; i < seconds; i++) {
        nowMs += 1_000
        for (const node of heard) hear(node, {}, more[node] ?? {})
        post({ type: 'readMark', atMs: nowMs, lateMs: 0 })
      }
    },
    /** The decision of the only move so far. */
    decision(): Decision {
      const found = notes.flatMap(note =>
        note.code === 'assigned'
          ? [note.decision]
          : note.code === 'ordered'
            ? note.moves.map(move => move.decision)
            : [],
      )
      expect(found).toHaveLength(1)
      return found[0]!
    },
  }
}

describe('a decision contains the known facts and the rejected alternatives', () => {
  test('after the death of the owner', () => {
    const node = newCore()
    node.pass(5, [alpha, gamma])
    node.pass(11, [gamma], { gamma: { dead: new Set([alpha]) } })
    const { event, rule, settings, inputs, rejected, toldBy } = node.decision()
    expect([event, rule, toldBy]).toEqual(['web/1.beta', 'owner-dead', undefined])
    expect(settings).toEqual({ deadtimeMs: 10_000, autoFailback: false, fencing: false, splitPolicy: 'take' })
    expect(inputs).toEqual([
      {
        node: alpha,
        health: 'dead',
        silentMs: 10_000,
        votes: 2,
        claim: 'running',
        remarks: ['its groups may be taken'],
        silence: 'free',
      },
      { node: beta, here: true, claim: 'stopped' },
      { node: gamma, health: 'up', silentMs: 0, claim: 'stopped' },
    ])
    expect(rejected).toEqual([
      { choice: 'stay', node: alpha, why: 'alpha died: silent for 10 s, deadtime is 10 s' },
      { choice: 'go', node: gamma, why: 'gamma could take it, but comes after beta in haresources' },
    ])
  })

  test.each([
    ['has-pledge', 'exempt'],
    ['pledged-no-start', 'promised'],
  ] as const)('with the silence %s as the word that the history has for it: %s', (silence, word) => {
    const node = newCore()
    node.pass(5, [alpha, gamma])
    node.pass(11, [gamma])
    const c = node.cluster()
    const silent = { ...c, standing: { ...c.standing, silences: new Map([[alpha, silence]]) } }
    expect(decisionOf(silent, node.groups[0]!, home, gamma).inputs[0]).toMatchObject({ node: alpha, silence: word })
  })

  test.each([
    [{ unready: true }, {}, 'gamma could not start it'],
    [{}, { lowMemory: true }, 'gamma has almost no free memory'],
  ])('with the reason for which an earlier node of haresources is passed over: %o %o', (claim, flags, why) => {
    const [group] = newCore().groups
    const node = newCore({ groups: [{ ...group!, homes: [alpha, gamma, beta] }] })
    node.pass(5, [alpha, gamma])
    for (let second = 0; second < 11; second++) {
      node.hear(gamma, claim, { dead: new Set([alpha]), ...flags })
      node.pass(1, [])
    }
    expect(node.decision().rejected[1]).toEqual({ choice: 'go', node: gamma, why })
  })

  test('if no other node is alive or able', () => {
    const alone = newCore({ nodes: [alpha, beta], pings: ['gateway'] })
    alone.post({ type: 'ping', name: 'gateway', atMs: 119_500 })
    alone.pass(21, [])
    expect(alone.decision().rejected).toEqual([
      { choice: 'stay', node: alpha, why: 'alpha died: silent for 20 s, initdead is 20 s' },
      { choice: 'go', node: gamma, why: 'gamma is not a node of this cluster' },
    ])
    expect(alone.decision().inputs[1]).toMatchObject({ here: true, pingMs: 500 })
    const withStandby = newCore()
    withStandby.pass(5, [alpha, gamma])
    withStandby.pass(11, [gamma], { gamma: { standby: true, dead: new Set([alpha]) } })
    expect(withStandby.decision().rejected[1]).toEqual({ choice: 'go', node: gamma, why: 'gamma is in standby' })
    expect(withStandby.decision().inputs[2]).toMatchObject({ node: gamma, remarks: ['is in standby'] })
  })

  test('after an order', () => {
    const node = newCore()
    node.pass(3, [alpha, gamma])
    node.post({ type: 'order', id: 1, order: { verb: 'takeover', scope: 'all' } })
    expect(node.decision()).toMatchObject({
      event: 'web/1.beta',
      rule: 'takeover',
      rejected: [
        { choice: 'stay', node: alpha, why: 'an operator ordered a takeover on beta' },
        { choice: 'go', node: gamma, why: 'gamma could take it, but an operator moved it to beta' },
      ],
    })
  })

  test('if another node decided: the name of that node, and the facts that are known here', () => {
    const node = newCore()
    node.pass(3, [alpha, gamma])
    const assignment: Assignment = { ...home, owner: gamma, epoch: { counter: 4, minter: gamma }, because: 'takeover' }
    node.hear(gamma, { assignment, state: 'starting' })
    expect(node.decision()).toMatchObject({ event: 'web/4.gamma', rule: 'takeover', toldBy: gamma, rejected: [] })
    expect(node.decision().inputs[2]).toMatchObject({ node: gamma, claim: 'starting' })
  })

  test('orders that move nothing cause no decision', () => {
    const node = newCore()
    node.pass(5, [alpha, gamma])
    node.post({ type: 'order', id: 1, order: { verb: 'unstandby' } })
    expect(node.notes.filter(({ code }) => code === 'assigned')).toEqual([])
    expect(node.notes.find(({ code }) => code === 'ordered')).toMatchObject({ moves: [] })
  })
})
