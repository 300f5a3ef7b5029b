/** A node whose lease keeps lapsing gives up the lease only if the group has nowhere to go. */
import { expect, test } from 'vitest'
import type { LinkName, Report } from '../../src/common/types.ts'
import { groupWithoutUseOfLease, mostLapses } from '../../src/core/silentAddresses.ts'
import { alpha, beta, type Core, newCore, web } from '../daemon/cores.ts'
import { pair } from './config.ts'

/** One more heartbeat with the same report. It acknowledges one of ours that has this age. */
function hearAgain(core: Core, echoAgeMs: number): void {
  const { peers, traces } = core.cluster().members
  const { gen, boot, report, deadtimeMs, keepaliveMs, realtime } = peers.get(beta)!
  const atMs = core.nowMs()
  const times = { atMs, saidAtMs: atMs, echoedSentAtMs: atMs - echoAgeMs, managerAgeMs: 0, deadtimeMs, keepaliveMs }
  const seq = traces.get(beta)!.seq + 1
  core.post({
    type: 'heard',
    heard: { from: beta, gen, boot, seq, link: 'bcast eth0' as LinkName, realtime, report: report!, ...times },
  })
}

/** @param unheardMs how long before the last lapse the peer has not heard this node. */
function afterLapses(report: Partial<Report>, unheardMs = 0) {
  const core = newCore([], { timing: { ...pair.timing, deadtimeMs: 6_000, exactLease: true } })
  for (let lapse = 0; lapse < mostLapses; lapse++) {
    core.post({ type: 'lapsed', group: web, is: false })
    for (let second = 0; second < 11; second++) {
      core.obey()
      core.hear({}, lapse === 0 ? {} : report)
    }
    for (let ms = 500; lapse === mostLapses - 1 && ms <= unheardMs; ms += 500) {
      core.silence(500)
      hearAgain(core, ms + 10)
    }
    core.post({ type: 'lapsed', group: web, is: true, isExpired: true })
  }
  return core
}

const resultOf = ({ cluster }: Core) => ({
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

test('the group moves with the first heartbeat that acknowledges one from after the stall, and the lease stays until then', () => {
  const core = afterLapses({}, 4_000)
  expect(resultOf(core)).toEqual({ owner: alpha, withoutLease: undefined })
  hearAgain(core, 10)
  expect(resultOf(core)).toEqual({ owner: beta, withoutLease: undefined })
})
