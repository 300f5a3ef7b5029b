/** A node whose lease keeps lapsing gives up the lease only if the group has nowhere to go. */
import { expect, test } from 'vitest'
import type { Report } from '../../src/common/types.ts'
import { groupWithoutUseOfLease, mostLapses } from '../../src/core/silentAddresses.ts'
import { alpha, beta, newCore, web } from '../daemon/cores.ts'
import { pair } from './config.ts'

function afterLapses(report: Partial<Report>) {
  const core = newCore([], { timing: { ...pair.timing, exactLease: true } })
  for (let lapse = 0; lapse < mostLapses; lapse++) {
    core.post({ type: 'lapsed', group: web, is: false })
    for (let second = 0; second < 11; second++) {
      core.obey()
      core.hear({}, lapse === 0 ? {} : report)
    }
    core.post({ type: 'lapsed', group: web, is: true, isExpired: true })
  }
  return core
}

const resultOf = ({ cluster }: ReturnType<typeof newCore>) => ({
  owner: cluster().groups.get(web)!.assignment.owner,
  withoutLease: groupWithoutUseOfLease(cluster()),
})

test('beside a node in standby, the group stays and is served without a lease', () => {
  expect(resultOf(afterLapses({ standby: true }))).toEqual({ owner: alpha, withoutLease: web })
})

test('the lease stays in the step that gives the group away', () => {
  expect(resultOf(afterLapses({}))).toEqual({ owner: beta, withoutLease: undefined })
})

test('the lease stays while the peer, which has missed this node, still starts nothing', () => {
  const core = afterLapses({ startsNothing: true })
  expect(resultOf(core)).toEqual({ owner: alpha, withoutLease: undefined })
  core.hear()
  expect(resultOf(core)).toEqual({ owner: beta, withoutLease: undefined })
})

test('the lease stays until the peer has acknowledged a heartbeat from after the stall, as a move needs', () => {
  const c = afterLapses({ standby: true }).cluster()
  const echoedSentAtMs = c.members.beatAtMs - c.config.timing.deadtimeMs / 2 - 1
  const traces = new Map([[beta, { ...c.members.traces.get(beta)!, echoedSentAtMs }]])
  expect(groupWithoutUseOfLease({ ...c, members: { ...c.members, traces } })).toBeUndefined()
})
