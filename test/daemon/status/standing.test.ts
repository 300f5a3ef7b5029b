/** What status tells of ping nodes, isolation, and peers that are silent and may live. */
import { describe, expect, test } from 'vitest'
import { standingAtStart } from '../../../src/core/assess.ts'
import { hostNotProbed } from '../../../src/core/silence.ts'
import { type Cluster, type Inquiry, initialAssignment, neverAsked, withGroup } from '../../../src/core/state.ts'
import { pingStatus, standingProblems } from '../../../src/daemon/status/standing.ts'
import { groupStatus } from '../../../src/views/groupStatus.ts'
import { beta, db, groups, newCore, web } from '../cores.ts'

const core = newCore()
const nowMs = core.nowMs()
const with_ = (change: Partial<Cluster>, pings: readonly string[] = []): Cluster => {
  const c = core.cluster()
  return { ...c, config: { ...c.config, splitPolicy: 'ask', pings }, ...change }
}
const atStart = standingAtStart(core.cluster().config, core.cluster().known, nowMs)
const texts = (c: Cluster) => standingProblems(c, nowMs).map(({ code, text }) => `${code}: ${text}`)

describe('ping nodes', () => {
  const c = with_(
    {
      outside: {
        noCarrier: new Map(),
        pings: new Map([
          ['gw', nowMs - 500],
          ['far', nowMs - 12_340],
        ]),
        inquiries: new Map(),
        wrongKey: false,
      },
    },
    ['gw', 'far', 'never'],
  )

  test('are up if they have answered within warntime', () => {
    expect(pingStatus(c, nowMs)).toEqual([
      { name: 'gw', state: 'up', lastS: 0.5 },
      { name: 'far', state: 'dead', lastS: 12.3 },
      { name: 'never', state: 'unseen' },
    ])
  })

  test('are a problem if they do not answer', () => {
    expect(texts(c)).toEqual([
      'PING: ping node far has not answered for 12.3 s',
      'PING: ping node never has not answered yet',
    ])
  })
})

describe('differences between the nodes', () => {
  const told = (said: Parameters<typeof core.hear>[1], noCarrier = false): readonly string[] => {
    const fresh = newCore()
    fresh.hear({ [web]: { noCarrier } }, said)
    const c = fresh.cluster()
    const config = { ...c.config, pings: ['gw', 'far'] }
    return standingProblems({ ...c, config }, nowMs).flatMap(({ level, code, text }) =>
      code === 'PING' ? [] : [`${level} ${code}: ${text}`],
    )
  }

  test('in reachable ping nodes are shown with the numbers of all nodes', () => {
    expect(told({ pings: 2 })).toEqual(['warning PINGS: alpha reaches 0 of 2 ping nodes, beta reaches 2'])
    expect(told({ pings: 0 })).toEqual([])
    expect(told({ pings: 2, configDigest: 9 })).toEqual([])
  })

  test('in carrier are shown with the groups that they concern', () => {
    expect(told({}, true)).toEqual(['warning CARRIER: beta has no carrier on an interface with addresses of web'])
  })
})

test('isolation of this node is shown first', () => {
  expect(texts(with_({ standing: { ...atStart, isolated: 'alone' } }))).toEqual([
    'ISOLATED: this node reaches neither its peer nor a ping node; repair the network of this node',
  ])
})

test('a silent peer is shown with the consequence, unless there is none', () => {
  const inquiry = { by: '10.0.0.2 answered ping' } as Inquiry
  const silent = (silence: 'answers' | 'free') =>
    with_({
      standing: { ...atStart, silences: new Map([[beta, silence]]) },
      outside: { pings: new Map(), noCarrier: new Map(), inquiries: new Map([[beta, inquiry]]), wrongKey: false },
    })
  expect(texts(silent('answers'))).toEqual([
    'SILENT: beta is silent, but it is alive: 10.0.0.2 answered ping; check the heartbeat links, whether tandemd runs on that node, and whether it has the same authkeys as this one',
  ])
  expect(texts(silent('free'))).toEqual([])
})

test('a node that waits for a person does not say that it waits for deadtime', () => {
  const disk = { name: 'drbddisk::r0', agent: 'drbddisk', args: ['r0'], address: false }
  const withData = groups.map(group => ({ ...group, resources: [disk] }))
  const near = newCore([], { unfencedTakeover: false, splitPolicy: 'take', groups: withData })
  near.post({ type: 'tick' })
  near.obey()
  near.hear({ db: { state: 'running' } })
  near.obey()
  near.silence(180_000)
  expect(texts(near.cluster())).toEqual([
    'SILENT: beta is silent, and "unfenced_takeover no" forbids an automatic take-over of groups with data',
  ])
})

test('a peer that cannot be checked is not called alive', () => {
  const inquiry: Inquiry = { ...neverAsked, outcome: 'alive', by: hostNotProbed }
  const c = with_({
    standing: { ...atStart, silences: new Map([[beta, 'answers']]) },
    outside: { ...core.cluster().outside, inquiries: new Map([[beta, inquiry]]) },
  })
  expect(texts(c)).toEqual([expect.stringContaining('beta is silent, but its host may be alive: no service')])
})

test('a duplicate address is shown with what to do', () => {
  expect(texts(withGroup(with_({}), groups[0]!.name, { hasDuplicate: true }))).toEqual([
    `DUPLICATE: another host also uses an address of ${groups[0]!.name}, which runs here: stop ${groups[0]!.name} on one of the two hosts, then repair the heartbeat links between them`,
  ])
})

test('a group that may still run on a silent peer is unknown, not stopped; a check that no group needs is not shown', () => {
  const near = newCore()
  near.post({ type: 'tick' })
  near.obey()
  near.hear({ db: { state: 'running' } })
  near.obey()
  near.silence(11_000)
  const c = near.cluster()
  const seen = (silence: 'answers' | 'free' | 'asking'): Cluster => ({
    ...c,
    config: { ...c.config, splitPolicy: 'ask', pings: [] },
    standing: { ...atStart, silences: new Map([[beta, silence]]) },
  })
  const around = {
    nowMs: near.nowMs(),
    leaseS: () => undefined,
    sinceMs: () => undefined,
    formerOwner: () => undefined,
  }
  const owned = { ...groups[1]!, homes: groups[1]!.homes }
  const back = (cluster: Cluster): Cluster => ({
    ...cluster,
    groups: new Map(cluster.groups).set(owned.name, {
      ...cluster.groups.get(owned.name)!,
      assignment: initialAssignment(owned),
      run: { ...cluster.groups.get(owned.name)!.run, up: 0, live: 0, job: undefined },
    }),
  })
  expect(groupStatus(back(seen('answers')), owned, around)).toMatchObject({
    state: 'unknown',
    ifDies: 'db might still run on beta, from which no heartbeats arrive',
  })
  expect(groupStatus(back(seen('free')), owned, around).state).toBe('stopped')
  const idle = { ...seen('asking'), disk: { ...c.disk, saved: { ...c.disk.saved, newestData: [web, db] } } }
  const all = {
    ...idle,
    groups: new Map([...idle.groups].map(([name, state]) => [name, { ...state, run: { ...state.run, up: 9 } }])),
  }
  expect(standingProblems(all, near.nowMs())).toEqual([])
})

test('a ping node is judged when the core judges it: the answers since then may still wait', () => {
  const core = newCore([], { pings: ['router'] })
  const { warntimeMs } = core.cluster().config.timing
  core.hear()
  core.post({ type: 'ping', name: 'router', atMs: core.nowMs() - warntimeMs + 100 })
  const stateAfter = (ms: number): string => pingStatus(core.cluster(), core.nowMs() + ms)[0]!.state
  expect([300, warntimeMs].map(stateAfter)).toEqual(['up', 'dead'])
  core.hear()
  expect(stateAfter(0)).toBe('dead')
})
