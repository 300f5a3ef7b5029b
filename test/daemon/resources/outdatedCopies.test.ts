import { describe, expect, test } from 'vitest'
import { watchCopies } from '../../../src/agents/drbd/care.ts'
import { drbdCopies } from '../../../src/agents/drbd/copies.ts'
import { drbdFollower } from '../../../src/agents/drbd/events.ts'
import { absorbLine, type DrbdStates } from '../../../src/agents/drbd/state.ts'
import type { Claim, NodeId, Outcome } from '../../../src/common/types.ts'
import type { ClusterConfig } from '../../../src/core/events.ts'
import type { Cluster } from '../../../src/core/state.ts'
import { copiesInCluster } from '../../../src/daemon/resources/clusterView.ts'
import { bindDrbd, type FakeDrbd, fakeHost, snapshot, withEvents } from '../../agents/drbd/fakeDrbd.ts'
import { away, events, nineHost, none, type Sample } from '../../agents/drbd/nine.ts'
import { eventsIn } from '../../agents/drbd/recordings.ts'
import { fakeChildren, fakeClock } from '../../agents/fakes.ts'
import { beta, groups, newCore, web } from '../cores.ts'

/** beta works with r0, and here is its copy. Time is that of the core. */
function setUp(more: Partial<FakeDrbd> = {}, firstAnswer: Outcome = { ok: true }, config: Partial<ClusterConfig> = {}) {
  let answer = firstAnswer
  let view = (c: Cluster): Cluster => c
  let sample: string | undefined
  let quorum: string | undefined
  const core = newCore([], config)
  const { drbd } = fakeHost({ connection: 'Connecting', ...more })
  const outdated: string[] = []
  const resumed: string[] = []
  const givenUp: string[] = []
  const said: string[] = []
  const unreplicated: boolean[] = []
  const clock = fakeClock(core.nowMs())
  const end = watchCopies({
    groups,
    clock: { nowMs: () => clock.nowMs(), after: (ms, call) => clock.after(ms, call) },
    cluster: copiesInCluster(
      core.cluster().config.self,
      () => view(core.cluster()),
      event => core.post(event),
    ),
    copies(group) {
      let states: DrbdStates = new Map()
      for (const line of (sample ?? snapshot(drbd)).split('\n')) states = absorbLine(states, line)[0]
      return group !== web ? [] : drbd.isUp ? [...states] : [['r0', undefined]]
    },
    async outdate(_group, name) {
      outdated.push(name)
      if (answer.ok) drbd.disk = 'Outdated'
      return answer
    },
    async resume(name) {
      resumed.push(name)
      if (answer.ok) drbd.suspended = 'no'
      return answer
    },
    async giveUp(name) {
      givenUp.push(name)
      return answer
    },
    checkCopy: async () => ({ ok: true }),
    hasReconnected: () => false,
    isBarred: () => false,
    willReconnect: () => drbd.connection === 'StandAlone',
    unknownCopies: () => [],
    hasNoSuccessor: () => false,
    optionsOf: () => (quorum === undefined ? undefined : new Map([['options.quorum', quorum]])),
    say: text => said.push(text),
    unreplicated: is => unreplicated.push(is),
  })
  return {
    core,
    drbd,
    outdated,
    resumed,
    givenUp,
    said,
    unreplicated,
    end,
    /** Changes what the checks see of the core. */
    see(next: typeof view) {
      view = next
    },
    /** From now on, DRBD 9 is in this state, or in that of this recording. */
    show(next: Sample | string, option?: string) {
      sample = typeof next === 'string' ? eventsIn(next) : events(next)
      quorum = option
    },
    repair() {
      answer = { ok: true }
    },
    /** Each second beta says this of the group, or is silent. Both nodes use the same clock. */
    async pass(ms: number, says: 'running' | 'stopped' | undefined, more: Partial<Claim> = {}) {
      for (let passed = 0; passed < ms; passed += 1_000) {
        if (says === undefined) core.silence(1_000)
        else core.hear({ web: { state: says, ...more } })
        await clock.advance(1_000)
      }
    },
  }
}

describe('a copy without replication while another node writes the data', () => {
  test('is marked as outdated, once', async () => {
    const { core, pass, outdated, said } = setUp()
    await pass(5_000, 'running')
    expect(outdated).toEqual(['r0'])
    expect(core.cluster().lastReport?.claims.get(web)?.outdated).toBe(true)
    expect(said).toEqual([
      expect.stringContaining('the DRBD copy of r0 on this node is marked as outdated, because beta writes new data'),
    ])
  })

  test('is barred at once, but marked later, if it was primary while Tandem kept it apart', async () => {
    const { core, drbd, pass, outdated } = setUp({ role: 'Primary', connection: 'StandAlone' })
    await pass(2_000, undefined)
    Object.assign(drbd, { role: 'Secondary', connection: 'Connecting' })
    await pass(5_000, 'running')
    expect([outdated, core.cluster().lastReport?.claims.get(web)?.outdated]).toEqual([[], true])
    await pass(7_000, 'running')
    expect(outdated).toEqual(['r0'])
  })

  test('is marked as outdated even if it is not up, because a start would use it', async () => {
    const { core, drbd, pass, outdated } = setUp({ isUp: false })
    const saysSo = () => core.cluster().lastReport?.claims.get(web)?.outdated
    await pass(5_000, undefined)
    expect([outdated, saysSo()]).toEqual([[], false])
    await pass(5_000, 'running')
    expect([outdated, saysSo()]).toEqual([['r0'], true])
    // Up and equal again, then taken down once more.
    Object.assign(drbd, { isUp: true, connection: 'Connected', disk: 'UpToDate' })
    await pass(2_000, 'running')
    expect(saysSo()).toBe(false)
    drbd.isUp = false
    await pass(5_000, 'running')
    expect(outdated).toEqual(['r0', 'r0'])
  })

  test('is not marked while the peer is silent: it may be dead, and this may be the only copy', async () => {
    const { drbd, pass, outdated } = setUp({ connection: 'Connected' })
    await pass(5_000, 'running')
    drbd.connection = 'Connecting'
    await pass(60_000, undefined)
    expect(outdated).toEqual([])
  })

  test.each([
    ['connected', { connection: 'Connected' }],
    ['primary', { role: 'Primary' }],
    ['not good anyway', { disk: 'Inconsistent' }],
  ])('is not marked if it is %s', async (_what, more) => {
    const { pass, outdated } = setUp(more)
    await pass(10_000, 'running')
    expect(outdated).toEqual([])
  })

  test('is not marked if the group does not run on the peer', async () => {
    const { pass, outdated } = setUp()
    await pass(10_000, 'stopped')
    expect(outdated).toEqual([])
  })

  test('that cannot be marked is logged once, and again when it happens again', async () => {
    const { drbd, pass, said } = setUp({}, { ok: false, why: 'exit code 17' })
    await pass(10_000, 'running')
    expect(said).toEqual([expect.stringContaining('cannot mark the copy on this node as outdated: exit code 17')])
    drbd.connection = 'Connected'
    await pass(1_000, 'running')
    drbd.connection = 'Connecting'
    await pass(5_000, 'running')
    expect(said).toHaveLength(2)
  })

  test('that could not be marked is tried again, because a take-over here would lose data', async () => {
    const { pass, repair, outdated, said, drbd } = setUp({}, { ok: false, why: 'exit code 17' })
    await pass(60_000, 'running')
    expect(outdated.length).toBeGreaterThan(3)
    expect(outdated.length).toBeLessThan(10)
    repair()
    await pass(15_000, 'running')
    expect(drbd.disk).toBe('Outdated')
    expect(said).toEqual([
      expect.stringContaining('cannot mark the copy'),
      expect.stringContaining('is marked as outdated'),
    ])
  })

  test('is not checked after the end', async () => {
    const { pass, outdated, end } = setUp()
    end()
    await pass(5_000, 'running')
    expect(outdated).toEqual([])
  })
})

describe('a copy that DRBD has frozen until its peer is fenced', () => {
  const frozen = { role: 'Primary', suspended: 'fencing' }
  const fencing = { fencing: true }

  test.each([
    ['module 8.4', {}],
    ['module 9, which names the peer', { peerName: 'beta.example.com' }],
  ])('is resumed once the peer is off, and DRBD has not done it itself: %s', async (_what, more) => {
    const { core, pass, resumed, said } = setUp({ ...frozen, ...more }, undefined, fencing)
    await pass(3_000, 'stopped')
    await pass(60_000, undefined)
    expect(resumed).toEqual([])
    core.post({ type: 'fenced', node: beta })
    await pass(4_000, undefined)
    expect(resumed).toEqual([])
    await pass(60_000, undefined)
    expect(resumed).toEqual(['r0'])
    expect(said).toEqual([
      'DRBD had frozen r0 until its peer was fenced; the peer is off now, so programs can write again',
    ])
  })

  test.each([
    ['an operator has frozen it too, and resume-io would end that', { suspended: 'user,fencing' }],
    ['it waits for another peer', { peerName: 'gamma' }],
  ])('stays frozen if %s', async (_what, more) => {
    const { core, pass, resumed } = setUp({ ...frozen, ...more }, undefined, fencing)
    await pass(3_000, 'stopped')
    await pass(20_000, undefined)
    core.post({ type: 'fenced', node: beta })
    await pass(20_000, undefined)
    expect(resumed).toEqual([])
  })

  test('is tried again if that failed, and the failure is logged once', async () => {
    const { core, pass, repair, resumed, said } = setUp(frozen, { ok: false, why: 'exit code 10' }, fencing)
    await pass(3_000, 'stopped')
    await pass(20_000, undefined)
    core.post({ type: 'fenced', node: beta })
    await pass(40_000, undefined)
    expect(said).toEqual(['DRBD keeps r0 frozen, although its peer is off: exit code 10'])
    repair()
    await pass(20_000, undefined)
    expect(resumed).toHaveLength(5)
    expect(said).toHaveLength(2)
  })
})

test('a resource of `drbddisk` without names still counts after it was taken down', () => {
  const children = fakeChildren(() => {})
  const clock = fakeClock()
  const drbd = drbdFollower({ clock, spawnChild: children.spawn, isLoaded: () => true, readLog: async () => '' })
  const copies = drbdCopies(new Map([[web, [bindDrbd([])]]]), withEvents(fakeHost().host, drbd))
  for (const line of [...snapshot(fakeHost().drbd).trim().split('\n'), 'exists -']) children.events!.line(line)
  expect(copies.copies(web)).toEqual([['r0', expect.objectContaining({ role: 'Secondary' })]])
  children.events!.line('destroy resource name:r0')
  expect(copies.copies(web)).toEqual([['r0', undefined]])
})

describe('the nodes do not hear each other, and a witness hears both', () => {
  test.each([
    [{ role: 'Primary' }, true],
    [{ role: 'Primary', connection: 'Connected' }, false],
    [{ role: 'Secondary' }, false],
  ] as const)('%o is reported as unreplicated: %s', async (drbd, is) => {
    const { pass, unreplicated } = setUp(drbd)
    await pass(1_000, 'stopped')
    expect(new Set(unreplicated)).toEqual(new Set([is]))
  })

  test('the copy here is marked as outdated as soon as the witness lets the owner go on alone', async () => {
    const { pass, see, outdated } = setUp()
    const gamma = 'gamma' as NodeId
    const withWitness = (pledgedTo: readonly NodeId[]) => (c: Cluster) => {
      const peer = c.members.peers.get(beta)!
      const witness = { ...peer, node: gamma, report: { ...peer.report!, pledgedTo } }
      const group = c.groups.get(web)!
      return {
        ...c,
        config: { ...c.config, witness: gamma },
        groups: new Map(c.groups).set(web, { ...group, assignment: { ...group.assignment, owner: beta } }),
        members: {
          ...c.members,
          peers: new Map(c.members.peers).set(gamma, witness),
          traces: new Map(c.members.traces).set(gamma, c.members.traces.get(beta)!),
        },
      }
    }
    await pass(1_000, 'stopped')
    see(withWitness([]))
    await pass(15_000, undefined)
    expect(outdated).toEqual([])
    see(withWitness([beta]))
    await pass(1_000, undefined)
    expect(outdated).toEqual(['r0'])
  })
})

describe('DRBD 9', () => {
  const lost = { ...none, ...away }

  test.each<[string, Sample['peers'], readonly string[]]>([
    ['only a host without a disk', { beta: away, gamma: none }, ['r0']],
    ['only another secondary', { beta: away, gamma: {} }, ['r0']],
    ['the writer, but not the third disk', { beta: { role: 'Primary' }, gamma: away }, []],
    ['the node of the group before its promotion', { beta: {}, gamma: away }, []],
  ])('a copy that reaches %s', async (_what, peers, marked) => {
    const { show, pass, outdated } = setUp()
    show({ role: 'Secondary', peers })
    await pass(5_000, 'running')
    expect(outdated).toEqual(marked)
  })

  test('a copy that has the quorum stays usable, unless the primary says that it still writes', async () => {
    const { show, see, pass, outdated } = setUp()
    show({ role: 'Secondary', peers: { beta: away, gamma: none } }, 'majority')
    await pass(10_000, 'running')
    expect(outdated).toEqual([])
    see(c => {
      const peer = c.members.peers.get(beta)!
      const peers = new Map(c.members.peers).set(beta, { ...peer, report: { ...peer.report!, unreplicated: true } })
      return { ...c, members: { ...c.members, peers } }
    })
    await pass(1_000, 'running')
    expect(outdated).toEqual(['r0'])
  })

  test('a copy without the quorum is marked at once', async () => {
    const { show, pass, outdated } = setUp()
    show('three-no-quorum-secondary', 'majority')
    await pass(5_000, 'running')
    expect(outdated).toEqual(['r0'])
  })

  test('a primary without the quorum does not say that it writes alone', async () => {
    const { show, pass, unreplicated } = setUp()
    show('three-no-quorum-suspend-io')
    await pass(1_000, 'stopped')
    expect(new Set(unreplicated)).toEqual(new Set([false]))
  })

  test.each<[string, Sample['peers'], boolean]>([
    ['a host without a disk', { beta: away, gamma: none }, true],
    ['a disk that cannot take over', { beta: away, backup: {} }, true],
    ['the other node', { beta: {}, gamma: lost }, false],
  ])('a primary that reaches only %s', async (_what, peers, is) => {
    const { show, pass, unreplicated } = setUp()
    show({ peers })
    await pass(1_000, 'stopped')
    expect(new Set(unreplicated)).toEqual(new Set([is]))
  })

  test.each<[string, Sample, boolean, boolean]>([
    ['a host without a disk', { peers: { beta: {}, gamma: lost } }, false, true],
    ['such a host and a node that may be alive', { peers: { beta: away, gamma: lost } }, false, false],
    ['such a host and a fenced node', { peers: { beta: away, gamma: lost } }, true, true],
    [
      'a fenced node and an outdated one',
      { peers: { beta: away, gamma: { ...away, disks: ['Outdated'] } } },
      true,
      true,
    ],
    ['a host whose disk had failed', { peers: { beta: {}, gamma: { ...away, disks: ['Diskless'] } } }, false, false],
    ['the quorum too', { suspended: 'fencing,quorum', peers: { beta: away, gamma: lost } }, true, false],
  ])('writes that are frozen for %s', async (_what, sample, isFenced, isResumed) => {
    const { core, show, pass, resumed } = setUp({}, undefined, { fencing: true })
    show({ suspended: 'fencing', ...sample })
    await pass(3_000, 'stopped')
    await pass(20_000, undefined)
    if (isFenced) core.post({ type: 'fenced', node: beta })
    await pass(7_000, undefined)
    expect(resumed.length > 0).toBe(isResumed)
  })

  test('without the third host a take-over depends on the option quorum, and a move does not', async () => {
    const { host, drbd, clock } = nineHost({ peers: { beta: {}, gamma: lost } })
    const copies = drbdCopies(new Map([[web, [bindDrbd()]]]), host, groups)
    for (const [quorum, why] of [
      ['majority', expect.stringContaining('would lose its quorum')],
      ['off', undefined],
    ]) {
      drbd.answers.set('drbdadm dump', () => ({ code: 0, output: `resource r0 { options { quorum ${quorum}; } }` }))
      await clock.advance(60_000)
      copies.lacking(web)
      await clock.advance(100)
      expect([copies.lacking(web), copies.whyNoMove(web, beta)]).toEqual([why, undefined])
    }
  })

  test('a move to the one of three disks that is behind is refused', () => {
    const { host } = nineHost({ peers: { beta: { disks: ['Inconsistent'] }, gamma: {} } })
    const copies = drbdCopies(new Map([[web, [bindDrbd()]]]), host)
    expect(copies.whyNoMove(web, beta)).toContain('Inconsistent')
    expect(copies.whyNoMove(web, 'gamma' as NodeId)).toBeUndefined()
  })
})

describe('a frozen primary', () => {
  const moved = {
    assignment: { owner: beta, epoch: { counter: 5, minter: beta }, by: 'policy', because: 'owner-dead' },
  } as const

  test.each(['three-no-quorum-and-fencing', 'three-no-quorum-suspend-io'])(
    '%s gives way to a node with the quorum, once that node would have noticed a loss of its own',
    async name => {
      const { show, pass, givenUp } = setUp()
      show(name, 'majority')
      await pass(16_000, 'stopped')
      expect(givenUp).toEqual([])
      await pass(4_000, 'stopped')
      expect(givenUp).toEqual(['r0'])
    },
  )

  test.each<[string, string, 'stopped' | undefined, Partial<Claim>]>([
    ['the other node has no quorum either', 'three-no-quorum-suspend-io', 'stopped', { noSuccessor: true }],
    ['its copy is outdated', 'three-no-quorum-suspend-io', 'stopped', { outdated: true }],
    ['it could not start the group', 'three-no-quorum-suspend-io', 'stopped', { unready: true }],
    ['the group has failed there', 'three-no-quorum-suspend-io', 'stopped', { failed: true }],
    ['it is silent', 'three-no-quorum-suspend-io', undefined, {}],
    ['it only waits for its handler', 'two-frozen-by-fencing', 'stopped', {}],
    ['the other node has been given the group, but waits for the stop here', 'two-frozen-by-fencing', 'stopped', moved],
  ])('keeps its writes if %s', async (_what, name, says, claim) => {
    const { show, pass, givenUp } = setUp()
    await pass(1_000, 'stopped')
    show(name, 'majority')
    await pass(60_000, says, claim)
    expect(givenUp).toEqual([])
  })

  test.each([
    { verb: 'disarm', forMs: 1_800_000, reason: 'switch' },
    { verb: 'maintenance-on', group: web, forMs: 1_800_000, reason: 'repair' },
  ] as const)('keeps its writes after tandem $verb', async order => {
    const { core, show, pass, givenUp } = setUp()
    await pass(2_000, 'stopped')
    core.obey()
    core.order(order)
    show('three-no-quorum-suspend-io', 'majority')
    await pass(60_000, 'stopped')
    expect(givenUp).toEqual([])
  })

  test('gives way at once to a node that has replaced it, tries again after a failure, and logs that once', async () => {
    const { show, pass, givenUp, said } = setUp({}, { ok: false, why: 'exit code 10' })
    show('two-frozen-by-fencing')
    await pass(1_000, 'running', moved)
    expect(givenUp).toEqual(['r0'])
    await pass(12_000, 'running', moved)
    expect(givenUp).toEqual(['r0', 'r0'])
    expect(said).toEqual(['DRBD keeps r0 frozen, so web cannot stop on this node: exit code 10'])
  })
})
