import { expect, test } from 'vitest'
import { drbdFollower, everything } from '../../../src/agents/drbd/events.ts'
import { standingRefusal } from '../../../src/agents/drbd/refusals.ts'
import { type FakeChildren, fakeChildren, fakeClock, settled } from '../fakes.ts'

const snapshot = `exists resource name:r0 role:Primary suspended:no
exists connection name:r0 peer-node-id:0 conn-name:peer connection:Connected role:Secondary
exists device name:r0 volume:0 minor:0 disk:UpToDate
exists -`

function setUp(loaded = true) {
  const clock = fakeClock()
  const children: FakeChildren = fakeChildren(() => {})
  const around = { loaded, log: '' }
  const follower = drbdFollower({
    clock,
    spawnChild: children.spawn,
    isLoaded: () => around.loaded,
    readLog: async () => around.log,
  })
  const calls: string[] = []
  const printLines = (text: string): void => {
    for (const line of text.split('\n')) children.events!.line(line)
  }
  return { clock, children, around, follower, calls, printLines }
}

test('one child follows all resources, and only followers of the changed resource are called', async () => {
  const { children, follower, calls, printLines } = setUp()
  follower.follow('r0', name => calls.push(name))
  const end = follower.follow(everything, name => calls.push(`all ${name}`))
  expect(children.starts).toBe(1)
  expect(follower.following).toBe(false)
  printLines(snapshot)
  expect(follower.following).toBe(true)
  expect(calls).toEqual(['r0', 'all r0'])
  calls.length = 0
  printLines('change device name:r0 volume:0 minor:0 disk:Failed')
  printLines('exists resource name:r1 role:Secondary suspended:no')
  expect(calls).toEqual(['r0', 'all r0', 'all r1'])
  expect(follower.states().get('r0')?.volumes.get('0')?.disk).toBe('Failed')
  end()
  calls.length = 0
  printLines('change device name:r0 volume:0 minor:0 disk:Diskless')
  expect(calls).toEqual(['r0'])
})

test('a child that ends is started again, and its events count after a complete snapshot', async () => {
  const { clock, children, follower, calls, printLines } = setUp()
  follower.follow('r0', name => calls.push(name))
  printLines(snapshot)
  printLines('call helper name:r0 peer-node-id:0 conn-name:peer helper:split-brain')
  calls.length = 0
  children.events!.ended('was killed', false)
  expect(follower.following).toBe(false)
  expect(calls).toEqual(['r0'])
  await clock.advance(1_900)
  expect(children.starts).toBe(1)
  await clock.advance(200)
  expect(children.starts).toBe(2)
  printLines('exists resource name:r0 role:Secondary suspended:no')
  expect(follower.states().get('r0')?.role).toBe('Primary')
  printLines('exists -')
  expect(follower.states().get('r0')).toMatchObject({ role: 'Secondary', splitBrain: true })
})

test('the child is started once the module is loaded', async () => {
  const { clock, children, around, follower } = setUp(false)
  follower.follow('r0', () => {})
  await clock.advance(60_000)
  expect(children.starts).toBe(0)
  around.loaded = true
  await clock.advance(2_000)
  expect(children.starts).toBe(1)
  follower.close()
  await settled()
  await clock.advance(60_000)
  expect(children.starts).toBe(1)
})

test('a split brain that is older than the child is found in the kernel log', async () => {
  const { around, follower, calls, printLines } = setUp()
  around.log = '[1.0] block drbd0: Split-Brain detected but unresolved, dropping connection!'
  follower.follow('r0', name => calls.push(name))
  printLines(snapshot)
  await settled()
  expect(follower.states().get('r0')?.splitBrain).toBe(false) // the nodes are connected
  printLines('change connection name:r0 peer-node-id:0 connection:StandAlone role:Unknown')
  await settled()
  expect(follower.states().get('r0')?.splitBrain).toBe(false) // an operator has typed disconnect
  const late = setUp()
  late.around.log = around.log
  late.follower.follow('r0', name => late.calls.push(name))
  late.printLines(snapshot.replace('connection:Connected', 'connection:StandAlone'))
  await settled()
  expect(late.follower.states().get('r0')?.splitBrain).toBe(true)
  expect(late.calls).toEqual(['r0', 'r0'])
})

test.each([
  ['block drbd0: uuid_compare()=-100 by rule 100', 'distant'],
  ['', 'split'],
])('a split brain bars the copy at once, but gets its advice only from the log: "%s"', async (log, cause) => {
  const { around, clock, follower, printLines } = setUp()
  follower.follow('r0', () => {})
  printLines(snapshot)
  around.log = log && `${log}\nblock drbd0: Split-Brain detected but unresolved, dropping connection!`
  printLines('call helper name:r0 peer-node-id:0 conn-name:peer helper:split-brain')
  printLines('change connection name:r0 peer-node-id:0 connection:StandAlone role:Unknown')
  const state = () => follower.states().get('r0')!
  expect([state().splitBrain, standingRefusal(state())]).toEqual([true, undefined])
  await clock.advance(2_000)
  expect(standingRefusal(state())?.cause).toBe(cause)
})

test('a refusal is read from the kernel log after the connection has changed, and ends with the next connection', async () => {
  const { around, clock, follower, printLines } = setUp()
  follower.follow('r0', () => {})
  printLines(snapshot)
  around.log = '[1.0] block drbd0: Unrelated data, aborting!'
  printLines('change connection name:r0 peer-node-id:0 connection:StandAlone role:Unknown')
  await clock.advance(2_000)
  expect(follower.states().get('r0')?.refusals).toEqual([{ id: '0', cause: 'unrelated' }])
  printLines('change connection name:r0 peer-node-id:0 connection:Connected role:Secondary')
  await clock.advance(2_000)
  expect(follower.states().get('r0')?.refusals).toEqual([])
})
