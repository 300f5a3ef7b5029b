/** DRBD refuses a connection: the cause in the kernel log, and what both nodes advise. */
import { describe, expect, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import { disputeOf, tellDispute } from '../../../src/agents/drbd/disputes.ts'
import { drbdEvents } from '../../../src/agents/drbd/events.ts'
import { refusalsInLog } from '../../../src/agents/drbd/refusals.ts'
import { withRefusals } from '../../../src/agents/drbd/state.ts'
import { bindDrbd, type FakeDrbd, fakeHost, snapshot, whyOf } from './fakeDrbd.ts'
import { statesAfter } from './recordings.ts'

const apart = { connection: 'StandAlone' }
const stateOf = (more: Partial<FakeDrbd>) => statesAfter(snapshot(fakeHost(more).drbd)).get('r0')!
const causesIn = (log: string, more: Partial<FakeDrbd> = apart): string[] =>
  refusalsInLog(log, 'r0', stateOf(more)).map(({ cause }) => cause)

const split = 'block drbd0: Split-Brain detected but unresolved, dropping connection!'
const unrelated = 'block drbd0: Unrelated data, aborting!'
const isPrimary = 'block drbd0: I shall become SyncTarget, but I am primary!'

const refusals: readonly (readonly [line: string, cause: string])[] = [
  [split, 'split'],
  ['drbd r0/0 drbd0 beta: Split-Brain detected during attach but unresolved, dropping connection!', 'split'],
  ['drbd r0/0 drbd0 beta: Want full sync but cannot decide direction, dropping connection!', 'split'],
  [unrelated, 'unrelated'],
  ['drbd r0/0 drbd0 beta: Failed to fully determine sync strategy, dropping connection!', 'unrelated'],
  ['block drbd0: To resolve this both sides have to support at least protocol 100', 'unrelated'],
  ["block drbd0: The peer's disk size is too small! (49072 < 65456 sectors)", 'size'],
  ["drbd r0/0 drbd0 beta: Peer's size larger than my maximum capacity (49072 < 65456 sectors)", 'size'],
  [isPrimary, 'primary'],
  ['block drbd0: Can only connect to data with current UUID=5F0C0E0C7A3B11D2', 'primary'],
  ['block drbd0: I shall become SyncSource, but I am inconsistent!', 'incomplete'],
  ['drbd r0: incompatible discard-my-data settings', 'discard'],
  ['drbd r0: incompatible protocol settings', 'protocol'],
  ['drbd r0 beta: incompatible after-sb-1pri settings', 'after-sb-1pri'],
  ['drbd r0: incompatible allow-two-primaries settings', 'allow-two-primaries'],
  ['drbd r0: incompatible data-integrity-alg settings', 'data-integrity-alg'],
  ['drbd r0/0 drbd0: Different csums-alg settings. me="md5" peer=""', 'csums-alg'],
  ['drbd r0: peer data-integrity-alg sha3-512 not supported', 'algorithm'],
  ['drbd r0: Authentication of peer failed', 'secret'],
  ['drbd r0 beta: Peer presented a node_id of 0 instead of 1', 'node-id'],
  ['drbd r0 beta: incompatible DRBD dialects: I support 118-124, peer supports 86-101', 'version'],
]

describe('the kernel log', () => {
  test.each(refusals)('%s: %s', (line, cause) => {
    expect(causesIn(`[1.0] ${line}`)).toEqual([cause])
    expect(causesIn(`[1.0] ${line}`, { connection: 'Connecting', peerName: 'beta' })).toEqual([cause])
  })

  test.each([
    ['a resync has followed', `${split}\nblock drbd0: conn( WFReportParams -> WFBitMapS )`],
    ['a connection without a resync has followed', `${unrelated}\nblock drbd0: conn( WFReportParams -> Connected )`],
    ['DRBD has solved it', 'block drbd0: Split-Brain detected, 1 primaries, automatically solved.'],
    ['it is of another device', split.replace('drbd0', 'drbd1')],
    ['it is of another resource', 'drbd r01: incompatible protocol settings'],
    [
      'it is of another peer',
      'drbd r0 gamma: incompatible protocol settings\ndrbd r0/0 drbd0 gamma: Unrelated data, aborting!',
    ],
  ])('has no refusal if %s', (_what, log) =>
    expect(causesIn(log, { connection: 'Connecting', peerName: 'beta' })).toEqual([]),
  )

  test.each([
    ['another device has connected since', `${split}\nblock drbd1: conn( WFReportParams -> WFBitMapS )`],
    ['an earlier one was solved', `block drbd0: Split-Brain detected, manually solved. Sync from this node\n${split}`],
  ])('has a split brain although %s', (_what, log) => expect(causesIn(log)).toEqual(['split']))
})

/** What alpha, whose DRBD has logged that, and beta, whose DRBD has logged nothing, show. */
function shown(log: string, keeper?: string, ofAlpha: Partial<FakeDrbd> = { role: 'Primary' }) {
  const told = new Map<string, string | undefined>()
  return ['alpha', 'beta'].map(self => {
    const plain = stateOf({ ...apart, ...(self === 'alpha' && ofAlpha) })
    const state = withRefusals(plain, refusalsInLog(self === 'alpha' ? log : '', 'r0', plain))
    const notices = { post: (_: string, text?: string) => told.set(self, text), of: (node: string) => told.get(node) }
    const host = { ...fakeHost().host, cluster: { notices } } as unknown as Host
    host.use(drbdEvents).states = () => new Map([['r0', state]])
    tellDispute(host, 'r0')
    return disputeOf(host, 'r0', state, { self, homes: ['alpha', 'beta'], keeper })
  })
}

describe('the advice', () => {
  test.each(refusals)('is the same on both nodes, and more than drbdadm adjust: %s', line => {
    for (const keeper of ['alpha', 'beta', undefined]) {
      const [alpha, beta] = shown(line, keeper)
      expect(alpha?.fix).toMatch(/.{30}.*(drbdadm|tandem node replace) /)
      expect(beta).toEqual(alpha)
    }
  })

  const discard = 'drbdadm disconnect r0; drbdadm connect --discard-my-data r0'
  test.each([
    [
      split,
      'SPLIT-BRAIN',
      discard,
      [
        { command: discard, on: 'alpha' },
        { command: 'drbdadm adjust r0', on: 'beta' },
      ],
    ],
    [
      unrelated,
      'DRBD',
      'drbdadm down r0 && drbdadm create-md --force r0 && drbdadm up r0',
      [{ command: 'tandem node replace alpha --accept-data-loss --reason WHY', on: 'beta' }],
    ],
  ])('overwrites a copy only if the other one is certain to stay: %s', (line, code, command, commands) => {
    expect(shown(line, 'beta', {})[0]).toMatchObject({
      level: 'error',
      code,
      fix: expect.stringContaining('give up all that only alpha has'),
      commands,
    })
    for (const keeper of [undefined, 'gamma'])
      expect(shown(line, keeper)[0]?.commands?.[0]).toMatchObject({ command, on: 'the node that loses its data' })
  })

  test('copies all data if DRBD 8.4 has no bitmap for a split brain', () => {
    const commandAfter = (result: string) =>
      shown(`block drbd0: uuid_compare()=${result}\n${split}`, 'alpha')[1]?.commands?.[0]?.command
    expect(commandAfter('-100 by rule 100')).toContain('tandem node replace beta')
    expect(commandAfter('100 by rule 90')).toContain('--discard-my-data')
  })

  test('is about the latest refusal, because an earlier cure would not get that far', () =>
    expect(shown(`${split}\ndrbd r0: Authentication of peer failed`)[0]?.text).toContain('shared-secret'))

  test.each([
    ['is a secondary by now', {}],
    ['is frozen, and has to give way', { role: 'Primary', suspended: 'fencing' }],
  ])('does not ask to stop a primary that %s', (_what, state) =>
    expect(shown(isPrimary, 'beta', state)).toEqual([undefined, undefined]),
  )
})

describe('a start on a copy that DRBD calls unrelated', () => {
  function start(more: Partial<FakeDrbd>, isPeerLost = false) {
    const fake = fakeHost({ ...apart, log: unrelated, ...more })
    const cluster = { isAlive: () => false, isLost: () => isPeerLost }
    const bound = bindDrbd(['r0'], { homes: ['alpha', 'beta'] as never })
    return fake.finish(bound.start({ ...fake.host, cluster } as unknown as Host)).then(whyOf)
  }

  test('is refused', async () => expect(await start({})).toMatch(/no common history.*create-md/))
  test('succeeds on the copy that has outdated the other', async () =>
    expect(await start({ peerDisk: 'Outdated' })).toBe('it succeeded'))
  test('succeeds if an operator has declared the other node lost', async () =>
    expect(await start({}, true)).toBe('it succeeded'))
})
