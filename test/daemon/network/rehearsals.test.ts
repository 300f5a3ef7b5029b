import { beforeEach, describe, expect, test } from 'vitest'
import type { NodeId } from '../../../src/common/types.ts'
import { type Rehearsals, startRehearsals } from '../../../src/daemon/network/rehearsals.ts'
import type { Rehearsal } from '../../../src/daemon/network/rehearse.ts'
import { nothingKnown } from '../../../src/daemon/network/silentPeer.ts'
import type { Membership, Peer } from '../../../src/membership/membership.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'

const beta = 'beta' as NodeId
const good: Rehearsal = { knowledge: { ...nothingKnown, across: ['10.1.0.2'] }, verdict: {} }
const bad: Rehearsal = { knowledge: nothingKnown, verdict: { takesOnlyAddresses: 'no address' } }

let clock: FakeClock
let pages: Map<string, string>
let found: Rehearsal
let runs: number
let isUnplugged: boolean
let rehearsals: Rehearsals

function open(): void {
  rehearsals = startRehearsals({
    peer: beta,
    clock,
    async rehearse() {
      runs += 1
      return found
    },
    notes: { read: name => pages.get(name), write: async (name, text) => void pages.set(name, text) },
    mustBeSeen: () => true,
    lacksCarrier: () => isUnplugged,
    say() {},
    onVerdict() {},
  })
}

function see(health: Peer['health'], state = 'stopped', heardAtMs = clock.nowMs(), noCarrier = false): void {
  const peer = { health, boot: 'a', report: { claims: new Map([['web', { state, noCarrier }]]) } }
  const members = { peers: new Map([[beta, peer]]), traces: new Map([[beta, { heardAtMs }]]) }
  rehearsals.look(members as unknown as Membership)
}

beforeEach(async () => {
  clock = fakeClock()
  pages = new Map()
  found = good
  runs = 0
  isUnplugged = false
  open()
  expect(rehearsals.verdict()).toBeUndefined()
  see('up')
  await clock.advance(1)
})

test('a node rehearses when the peer comes up, when a group starts there, and every four minutes', async () => {
  expect([runs, rehearsals.verdict()]).toEqual([1, {}])
  see('up', 'running')
  await clock.advance(1_000)
  expect(runs).toBe(2)
  await clock.advance(600_000)
  expect(runs).toBe(4)
})

test('a verdict does not hold for a group of addresses until a rehearsal has seen it run on the peer', async () => {
  see('up', 'running')
  expect(rehearsals.verdict()).toBeUndefined()
  await clock.advance(1_000)
  see('up', 'stopped')
  see('up', 'running')
  expect(rehearsals.verdict()).toEqual({})
})

test('many changes of the interfaces cause one rehearsal in ten seconds', async () => {
  for (let second = 0; second < 60; second += 1) {
    rehearsals.changed()
    await clock.advance(1_000)
  }
  expect(runs).toBe(7)
})

test('a bad result counts when it has come twice and the peer still lives, and ends soon after its cause', async () => {
  found = bad
  await clock.advance(241_000)
  expect([runs, rehearsals.verdict()]).toEqual([3, {}])
  see('up')
  expect(rehearsals.verdict()).toEqual(bad.verdict)
  found = good
  await clock.advance(10_000)
  expect(rehearsals.verdict()).toEqual({})
})

test('a peer that dies during a rehearsal does not spoil what is known of it', async () => {
  const heardAtMs = clock.nowMs()
  found = bad
  await clock.advance(241_000)
  see('up', 'stopped', heardAtMs)
  see('dead', 'stopped', heardAtMs)
  await clock.advance(60_000)
  expect([rehearsals.verdict(), rehearsals.knowledge()]).toEqual([{}, good.knowledge])
})

describe('that the peer answers ARP', () => {
  async function rehearseWith(answersArp: boolean, noCarrier = false): Promise<boolean | undefined> {
    found = { ...good, knowledge: { ...good.knowledge, answersArp } }
    see('up', 'stopped', clock.nowMs(), noCarrier)
    rehearsals.changed()
    await clock.advance(11_000)
    see('up', 'stopped', clock.nowMs(), noCarrier)
    return rehearsals.knowledge().answersArp
  }
  beforeEach(async () => void (await rehearseWith(true)))

  test.each(['this node', 'the peer'])('stays known while %s has lost a cable', async who => {
    isUnplugged = who === 'this node'
    expect(await rehearseWith(false, who === 'the peer')).toBe(true)
  })

  test('is found out again soon after it had ended', async () => {
    expect(await rehearseWith(false)).toBe(false)
    found = { ...good, knowledge: { ...good.knowledge, answersArp: true } }
    await clock.advance(10_000)
    expect(rehearsals.knowledge().answersArp).toBe(true)
  })
})

test('the next tandemd begins with the last result, unless that is damaged', () => {
  open()
  expect([rehearsals.verdict(), rehearsals.knowledge()]).toEqual([{}, good.knowledge])
  pages.set('rehearsal', '{"knowledge":')
  open()
  expect(rehearsals.verdict()).toBeUndefined()
})
