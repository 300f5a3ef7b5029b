/** The order `move GROUP --to NODE`: to which nodes a group can move, and why other nodes are refused. */

import { describe, expect, test } from 'vitest'
import type { Claim, GroupName, LinkName, NodeId, Report } from '../../src/common/types.ts'
import type { ClusterConfig, Effect, Event, Order, OrderAnswer } from '../../src/core/events.ts'
import { type Cluster, nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import { plainClaim, quiet } from '../membership/beat-world.ts'
import { alpha, beta, pair } from './config.ts'

const [gamma, delta] = ['gamma', 'delta'] as [string, string] as [NodeId, NodeId]
const web = 'IPaddr2::10.0.0.9' as GroupName
const resources = [{ name: 'web', agent: 'web', args: [], address: false }]
const config: ClusterConfig = {
  ...pair,
  nodes: [alpha, beta, delta, gamma],
  groups: [{ name: web, homes: [alpha, beta, delta], resources }],
}

/** The core of alpha, which runs the group, or of another node. It has heard all other nodes. */
function newCore(self = alpha) {
  let nowMs = 100_000
  let seq = 0
  const answers: OrderAnswer[] = []
  let cluster: Cluster = boot({ ...config, self }, { ...nothingSaved, epochCeiling: 16 }, nowMs)
  const perform = (effect: Effect): void => {
    if (effect.type === 'save') post({ type: 'saved', saved: effect.saved })
    if (effect.type === 'answer') answers.push(effect.answer)
    if (effect.type !== 'run') return
    const statuses = effect.job.op === 'probe' ? { statuses: ['stopped'] as const } : {}
    post({ type: 'done', job: effect.job.id, outcome: { ok: true, ...statuses } })
  }
  const post = (event: Event): void => {
    const [after, effects] = step(cluster, event, nowMs)
    cluster = after
    effects.forEach(perform)
  }
  const hear = (from: NodeId, claim: Partial<Claim> = {}, more: Partial<Report> = {}, echoes = true): void => {
    nowMs += 100
    const { assignment } = cluster.groups.get(web)!
    const state = assignment.owner === from ? 'running' : 'stopped'
    const report: Report = {
      ...quiet,
      claims: new Map([
        [
          web,
          {
            assignment,
            state,
            ...plainClaim,
            ...claim,
          },
        ],
      ]),
      ...more,
    }
    const heard = {
      from,
      gen: 1,
      boot: `${from}${echoes ? 1 : 2}`,
      seq: ++seq,
      atMs: nowMs,
      link: 'bcast eth0' as LinkName,
    }
    const echo = {
      echoedSentAtMs: echoes ? nowMs - 10 : undefined,
      managerAgeMs: 0,
      saidAtMs: nowMs,
      deadtimeMs: 0,
      keepaliveMs: 0,
      realtime: true,
    }
    post({ type: 'heard', heard: { ...heard, ...echo, report } })
    post({ type: 'readMark', atMs: nowMs, lateMs: 0 })
  }
  const order = (order: Partial<Extract<Order, { verb: 'move' }>>): OrderAnswer => {
    post({ type: 'order', id: 1, order: { verb: 'move', group: web, to: beta, ...order } })
    return answers.at(-1)!
  }
  const why = (given: Partial<Extract<Order, { verb: 'move' }>>): string => {
    const answer = order(given)
    return answer.ok ? 'nothing' : answer.why
  }
  post({ type: 'tick' })
  for (const node of config.nodes) if (node !== self) hear(node)
  return { post, answers, hear, order, why, assignment: () => cluster.groups.get(web)!.assignment }
}

test('the group moves to that node, and stays there', () => {
  const { order, assignment } = newCore()
  expect(order({})).toEqual({ ok: true, groups: [web] })
  expect(assignment()).toEqual({ owner: beta, epoch: { counter: 17, minter: alpha }, by: 'operator', because: 'moved' })
})

test('a move to the current owner creates one new epoch, so that the group stays there', () => {
  const { order, assignment } = newCore()
  expect(order({ to: alpha })).toMatchObject({ ok: true, groups: [], text: expect.stringContaining('already') })
  const held = assignment()
  expect(held).toMatchObject({ owner: alpha, by: 'operator', because: 'moved' })
  order({ to: alpha })
  expect(assignment()).toBe(held)
})

test('a takeover of all groups leaves those alone that the node may not run', () => {
  const { post, answers, assignment } = newCore(gamma)
  post({ type: 'order', id: 1, order: { verb: 'takeover', scope: 'all' } })
  expect(answers.at(-1)).toEqual({ ok: true, groups: [] })
  expect(assignment().owner).toBe(alpha)
})

describe('a wrong name', () => {
  test('of a group is answered with a similar name, or with all names', () => {
    const { why } = newCore()
    expect(why({ group: 'IPaddr2::10.0.0.8' as GroupName })).toBe(`no group IPaddr2::10.0.0.8; did you mean ${web}?`)
    expect(why({ group: 'mail' as GroupName })).toBe(`no group mail; haresources has ${web}`)
  })

  test('of a node is answered in the same way', () => {
    const { why } = newCore()
    expect(why({ to: 'btea' as NodeId })).toBe('no node btea; did you mean beta?')
    expect(why({ to: 'mail' as NodeId })).toBe('no node mail; ha.cf lists alpha, beta, delta, gamma')
  })

  test('of a node that may not run the group is answered with the allowed nodes and the line that allows it', () => {
    expect(newCore().why({ to: gamma })).toBe(
      `only alpha, beta and delta may run ${web}; to allow gamma too, write "spare gamma" in ha.cf on all nodes, then type on each: tandem reload`,
    )
  })
})

describe('a node that cannot take the group is refused with the reason', () => {
  test.each([
    ['is in standby; type there: tandem unstandby', {}, { standby: true }],
    ['is shutting down', {}, { leaving: true }],
    ['cannot write its state folder; repair that first', {}, { unwritable: true }],
    [`failed to run it; repair the cause, then type on beta: tandem clear ${web}`, { failed: true }, {}],
    ['does not list this group in its haresources', {}, { claims: new Map() }],
  ] as const)('%s', (reason, claim, report) => {
    const { hear, why } = newCore()
    hear(beta, claim, report)
    expect(why({})).toBe(`beta ${reason}`)
  })

  test('does not hear this node, and so would not learn of the move', () => {
    const { hear, why } = newCore()
    hear(beta, {}, {}, false) // a new start, which has not received a heartbeat of this node
    expect(why({})).toBe('beta does not hear this node; give the order on beta')
  })

  test('a group that is blocked on any node cannot move at all', () => {
    const { hear, why } = newCore()
    hear(delta, { state: 'blocked' })
    expect(why({})).toContain(`${web} is blocked: a stop failed on delta; make sure that it is stopped there`)
  })

  test('this node is refused for the same reasons', () => {
    const { order, why, post } = newCore()
    order({})
    post({ type: 'order', id: 2, order: { verb: 'standby' } })
    expect(why({ to: alpha })).toBe('alpha is in standby; type there: tandem unstandby')
    post({ type: 'order', id: 2, order: { verb: 'unstandby' } })
    post({ type: 'not-saved', why: 'ENOSPC' })
    expect(why({ to: alpha })).toBe('alpha cannot write its state folder; repair that first')
  })
})
