import { describe, expect, test } from 'vitest'
import { problemOf, progressOf, reportOf, whyNoTakeOver } from '../../../src/agents/drbd/report.ts'
import { absorbLine, type DrbdState, type DrbdStates } from '../../../src/agents/drbd/state.ts'
import { type FakeDrbd, fakeHost, snapshot } from './fakeDrbd.ts'

function stateOf(more: Partial<FakeDrbd>, lines: readonly string[] = []): DrbdState {
  let states: DrbdStates = new Map()
  for (const line of [...snapshot(fakeHost(more).drbd).split('\n'), ...lines]) states = absorbLine(states, line)[0]
  return states.get('r0')!
}
const problem = (more: Partial<FakeDrbd>, lines?: readonly string[], proc?: string) =>
  problemOf('r0', stateOf(more, lines), proc)
const splits = ['call helper name:r0 peer-node-id:0 helper:split-brain']

describe('the reported problem', () => {
  test('is undefined if all is well', () => {
    expect(problem({})).toBeUndefined()
    expect(problem({ role: 'Primary' })).toBeUndefined()
  })

  test('frozen I/O', () => {
    const frozen = problem({ role: 'Primary', connection: 'Connecting' }, ['change resource name:r0 suspended:fencing'])
    expect(frozen).toMatchObject({ level: 'error', text: expect.stringContaining('I/O on r0 is frozen (fencing)') })
    expect(frozen?.fix).toContain('drbdadm resume-io r0')
  })

  test('a failed disk, and whether a peer has the data', () => {
    expect(problem({ role: 'Primary', disk: 'Diskless' })?.text).toBe(
      'the disk of r0 has failed on this node (Diskless): DRBD uses the disk of the peer instead',
    )
    expect(problem({ role: 'Primary', disk: 'Failed', connection: 'Connecting' })?.text).toContain(
      'no peer has an UpToDate',
    )
  })

  test('a disk that is gone: the node says nothing of a peer that it does not hear, and names the command for a new disk', () => {
    const state = stateOf({ disk: 'Diskless', connection: 'StandAlone' }, [])
    const found = problemOf('r0', state, undefined, { self: 'beta', other: 'alpha' })
    expect(found?.text).toMatch(/: it is not connected to its peer, and this node cannot take over$/)
    expect(found?.commands?.at(-1)).toMatchObject({ command: 'tandem node replace beta --disk DEVICE', on: 'alpha' })
    expect(problemOf('r0', state, undefined)?.fix).toContain('/etc/drbd.d')
  })

  test('no connection, seen from the primary and from the other node', () => {
    expect(problem({ role: 'Primary', connection: 'Connecting' })).toMatchObject({
      level: 'warning',
      text: 'r0 is not connected (Connecting): the peer gets no copy of new data',
      fix: expect.stringContaining('drbdadm adjust r0'),
    })
    expect(problem({ connection: 'StandAlone' })).toMatchObject({
      text: 'r0 is not connected (StandAlone): this node gets no copy of new data',
      fix: expect.stringContaining('drbdadm adjust r0'),
    })
  })

  test('a resync that has not begun gets the advice to connect anew; a running one gets none', () => {
    const source = (replication: string) => problem({ role: 'Primary', peerDisk: 'Consistent', replication })
    expect(source('WFBitMapS')?.fix).toContain('drbdadm disconnect r0; drbdadm connect r0')
    expect(source('SyncSource')?.fix).toBeUndefined()
  })

  test('a copy that is still Inconsistent after its resync gets that advice, but only from the good primary', () => {
    const fixOf = (state: Parameters<typeof problem>[0]) => problem({ replication: 'Established', ...state })?.fix
    expect(fixOf({ role: 'Primary', peerDisk: 'Inconsistent' })).toContain('drbdadm disconnect r0; drbdadm connect r0')
    expect(fixOf({ role: 'Primary', peerDisk: 'Diskless' })).toBeUndefined()
    expect(fixOf({ role: 'Primary', disk: 'Inconsistent' })).toContain('move the group to the other node')
    expect(fixOf({ role: 'Primary', disk: 'Inconsistent', replication: 'SyncTarget' })).toBeUndefined()
  })

  test('a primary that reads from a third disk is not told to disconnect', () => {
    const found = problem({ role: 'Primary', disk: 'Inconsistent', peerDisk: 'Inconsistent' }, [
      'exists connection name:r0 peer-node-id:2 conn-name:gamma connection:Connected role:Secondary',
      'exists peer-device name:r0 peer-node-id:2 conn-name:gamma volume:0 replication:Established peer-disk:UpToDate',
    ])
    expect(found?.fix).toContain('move the group')
  })

  test('a resync and its progress, on both sides', () => {
    const proc = (cs: string): string =>
      ` 0: cs:${cs} ro:x\n    ns:0\n\t[=>...] sync'ed: 33.4% (17848/20504)K\n\tfinish: 0:00:26 speed: 4,540\n`
    const source = { role: 'Primary', peerDisk: 'Inconsistent', replication: 'SyncSource' }
    expect(problem(source, [], proc('SyncSource'))?.text).toBe(
      'r0 is Inconsistent on peer (33.4 % done, 0:00:26 left): only this node has all data until r0 is UpToDate there',
    )
    const target = { disk: 'Inconsistent', replication: 'SyncTarget' }
    expect(problem(target, [], proc('SyncTarget'))?.text).toBe(
      'r0 is Inconsistent on this node (33.4 % done, 0:00:26 left): this node cannot take over until r0 is UpToDate',
    )
    expect(reportOf('r0', stateOf(target), proc('SyncTarget'))).toMatchObject({
      disk: 'Inconsistent',
      resync: { percent: 33.4, left: '0:00:26' },
      peers: [{ name: 'peer', connection: 'Connected', disk: 'UpToDate' }],
    })
  })
})

test.each([
  [{ role: 'Primary' }, [], undefined],
  [{ role: 'Primary', connection: 'Connecting' }, [], 'the other node gets no copy of new data of r0'],
  [{ role: 'Primary', peerDisk: 'Inconsistent' }, [], 'r0 is Inconsistent on the other node'],
  [{ disk: 'Outdated' }, [], 'r0 is Outdated on this node'],
  [{}, [], undefined],
  [{ connection: 'StandAlone' }, splits, 'r0 has a split brain'],
])('the reason why another node cannot take over: %j %j', (more, lines, why) =>
  expect(whyNoTakeOver('r0', stateOf(more, lines))).toBe(why),
)

test('module 8.4 shows the progress of a resync in /proc/drbd', () => {
  const text = `version: 8.4.11 (api:1/proto:86-101)
 0: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----
    ns:0 nr:2656 dw:2656 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:17848
	[=====>..............] sync'ed: 33.4% (17848/20504)K
	finish: 0:00:26 speed: 4,540 (4,540) K/sec
 1: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----
`
  const state = stateOf({ disk: 'Inconsistent', replication: 'SyncTarget' })
  expect(progressOf(state, text)).toEqual({ percent: 33.4, left: '0:00:26' })
  expect(progressOf(state, text.replace('cs:SyncTarget', 'cs:Connected'))).toBeUndefined()
})
