/** A new manager renews leases as early as possible. */

import { expect, test } from 'vitest'
import type { GroupName, LinkName } from '../../src/common/types.ts'
import type { Effect, Event } from '../../src/core/events.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import { quiet } from '../membership/beat-world.ts'
import { alpha, beta, pair } from './config.ts'

test('a restarted manager renews adopted leases at the first heartbeat, and not after a third of the lease', () => {
  const timing = { keepaliveMs: 500, warntimeMs: 1_500, deadtimeMs: 5_000, initdeadMs: 10_000 }
  const resources = [{ name: '10.0.0.1', agent: 'IPaddr2', args: [], address: true }]
  const groups = [{ name: 'web' as GroupName, homes: [alpha, beta], resources }]
  const config = { ...pair, timing, groups }
  let nowMs = 100_000
  let cluster = boot(config, { ...nothingSaved, epochCeiling: 16 }, nowMs)
  const post = (event: Event): readonly Effect[] => {
    const [after, asked] = step(cluster, event, nowMs)
    cluster = after
    return asked
  }
  const holds = (asked: readonly Effect[]) => asked.filter(effect => effect.type === 'hold')

  const [probe] = post({ type: 'tick' }).flatMap(effect => (effect.type === 'run' ? [effect.job] : []))
  nowMs += 100
  expect(holds(post({ type: 'done', job: probe!.id, outcome: { ok: true, statuses: ['running'] } }))).toEqual([])
  nowMs += 20
  const times = {
    atMs: nowMs - 200,
    saidAtMs: nowMs - 200,
    echoedSentAtMs: nowMs - 300,
    managerAgeMs: 0,
    deadtimeMs: 0,
    keepaliveMs: 0,
  }
  const heard = { from: beta, gen: 3, boot: 'b', seq: 1, link: 'bcast eth0' as LinkName, realtime: true, report: quiet }
  const [renewal] = holds(post({ type: 'heard', heard: { ...heard, ...times } }))
  expect(renewal).toMatchObject({ type: 'hold' })
  expect(renewal!.type === 'hold' && renewal!.untilMs).toBeGreaterThan(nowMs + 1_000)
})
