import { describe, expect, test } from 'vitest'
import type { Group, NodeFlag, Report } from '../../../src/common/types.ts'
import type { ClusterConfig } from '../../../src/core/events.ts'
import { type FenceFacts, outlookOf } from '../../../src/core/takeover.ts'
import { fenceFactsOf } from '../../../src/daemon/status/fenceFacts.ts'
import { cutWarningOf, rehearsalFlags } from '../../../src/daemon/status/outlook.ts'
import type { FenceStatus } from '../../../src/protocol/status.ts'
import { alpha, beta, type Core, groups, newCore } from '../cores.ts'

const [web, db] = groups as [Group, Group]
const fences: FenceFacts = { works: () => true, tookMs: (_, step) => (step === 'ask' ? 1_000 : 4_000) }
const asking = { splitPolicy: 'ask', pings: ['gw'] } as const

/** web runs here on alpha, and db on beta. Both nodes report these flags. */
function coreWith(config: Partial<ClusterConfig>, flags: readonly NodeFlag[] = [], more: Partial<Report> = {}): Core {
  const core = newCore([], config)
  const { splitPolicy, fencing } = core.cluster().config
  const report = {
    splitPolicy,
    fences: fencing,
    pings: 1,
    ...Object.fromEntries(flags.map(flag => [flag, true])),
    ...more,
  }
  core.post({ type: 'flags', flags })
  for (let round = 0; round < 2; round += 1) {
    core.obey()
    core.post({ type: 'ping', name: 'gw', atMs: core.nowMs() })
    core.hear({}, report)
  }
  return core
}

const outlooks = (core: Core, facts = fences) => [
  outlookOf(core.cluster(), web, alpha, beta, facts),
  outlookOf(core.cluster(), db, beta, alpha, facts),
]

test('after a good rehearsal, the take-over is promised in both directions', () => {
  expect(outlooks(coreWith(asking))).toEqual([{ afterS: 10 }, { afterS: 10 }])
})

test.each(['noTakeover', 'takesOnlyAddresses'] as const)('%s withdraws the promise, and says where to look', flag => {
  expect(outlooks(coreWith(asking, [flag]))).toEqual([
    { why: 'beta could not check that alpha is dead; to see what to do, type on beta: tandem status' },
    { why: 'alpha could not check that beta is dead' },
  ])
})

test('a group of addresses is promised without the address of the peer, and later if it leaves its home', () => {
  const addresses = { ...web, resources: [{ name: '10.0.0.9', agent: 'IPaddr2', args: ['10.0.0.9'], address: true }] }
  const c = coreWith(asking, ['takesOnlyAddresses']).cluster()
  expect(outlookOf(c, addresses, beta, alpha, fences)).toEqual({ afterS: 10 })
  expect(outlookOf(c, addresses, alpha, beta, fences)).toEqual({ afterS: 13 })
})

test('nothing is promised before the rehearsal, or for a node that reaches no ping node', () => {
  expect(outlooks(coreWith(asking, ['rehearsing']))[0]).toEqual({ why: 'beta has not rehearsed the take-over yet' })
  expect(outlooks(coreWith(asking, [], { pings: 0 }))[0]).toEqual({ why: 'beta reaches no ping node' })
})

test('a ping node that is too poor is named, also with fence lines', () => {
  const core = coreWith({ ...asking, fencing: true }, ['noTakeover', 'poorPings'])
  expect(outlooks(core)[1]).toEqual({ why: 'the ping node of alpha answers too seldom for these times' })
})

test('what ha.cf leaves to an operator is not promised, and is no fault', () => {
  const left = { why: expect.stringContaining('leaves that to an operator'), isChosen: true }
  expect(outlooks(coreWith({ splitPolicy: 'wait' }))).toEqual([left, left])
  const disk = { ...web, resources: [{ name: 'fs', agent: 'Filesystem', args: [], address: false }] }
  const c = coreWith({ unfencedTakeover: false }).cluster()
  expect([disk, web].map(group => outlookOf(c, group, alpha, beta, fences))).toEqual([left, { afterS: 10 }])
})

describe('with fencing', () => {
  test('the time includes the power switch, and the turn of the node that fences second', () => {
    const remark = ' (with fencing; 11 s or less if the power switch finds it off)'
    expect(outlooks(coreWith({ fencing: true }))).toEqual([
      { afterS: 45, remark },
      { afterS: 15, remark },
    ])
  })

  test('a management board is asked before deadtime', () => {
    expect(outlooks(coreWith({ fencing: true }), { ...fences, isBoard: () => true })[0]!.remark).toContain(
      '3 s or less',
    )
  })

  test('with a witness, the answer of a board counts only after deadtime', () => {
    const witness = 'gamma' as typeof alpha
    const nodes = [alpha, beta, witness]
    const c = coreWith({ fencing: true, nodes, witness }, [], { nodes }).cluster()
    const peers = new Map(c.members.peers).set(witness, { ...c.members.peers.get(beta)!, node: witness })
    const boards = { ...fences, isBoard: () => true }
    expect(outlookOf({ ...c, members: { ...c.members, peers } }, db, beta, alpha, boards).remark).toContain(
      '; 11 s or less',
    )
  })

  test('after a reload, the last test stands for the same fence lines until the next one is over', () => {
    const pages = new Map<string, string>()
    const notes = {
      read: (name: string) => pages.get(name),
      write: async (name: string, text: string) => void pages.set(name, text),
    }
    const works = (line: string, test: Partial<FenceStatus> = {}): boolean | undefined => {
      const fence = { switches: [{ line }], problems: [], ...test }
      return fenceFactsOf({ tookMs: () => undefined, withTest: node => ({ ...node, fence }) }, notes).works(beta)
    }
    const failed = { askedS: 0, problems: [{ level: 'error', code: 'FENCE', text: 'no answer' }] } as const
    expect([works('a'), works('a', { askedS: 0 }), works('a'), works('b')]).toEqual([undefined, true, true, undefined])
    expect([works('a', failed), works('a')]).toEqual([false, undefined])
  })

  test('the test of the power switch is the rehearsal', () => {
    const c = coreWith({ fencing: true }).cluster()
    const flags = [undefined, false, true].map(works => rehearsalFlags(c, {}, { ...fences, works: () => works }))
    expect(flags).toEqual([['rehearsing'], ['noTakeover'], []])
    expect(outlooks(coreWith({ fencing: true }, ['noTakeover']))[0]!.why).toContain(
      'power switch of alpha does not work',
    )
  })
})

test('a cut of the heartbeats is warned of if the waiting node would not notice that its peer lives', () => {
  const warning = (core: Core): string | undefined => cutWarningOf(core.cluster(), web, [alpha])
  expect(warning(coreWith({ splitPolicy: 'take' }))).toContain('write "ping ADDRESS"')
  expect(warning(coreWith(asking, ['missesPeer']))).toContain('alpha does not answer the probes of beta')
  for (const safe of [asking, { splitPolicy: 'wait' }, { fencing: true }] as const)
    expect(warning(coreWith(safe))).toBeUndefined()
})
