/**
 * Carries the addresses over a restart or a reload, which can take longer than an exact lease. This node announces a longer deadtime
 * in its heartbeats. When the peers have acknowledged that, the addresses get a lifetime that fits it. To the next manager this looks
 * like a change of ha.cf to a shorter deadtime: it cuts the leases before the peers learn of it.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { bridgingTimes } from '../../common/lease.ts'
import type { Timing } from '../../common/types.ts'
import type { Known } from '../../core/events.ts'
import { bridgedUntilMs, holdsAddress } from '../../core/heldAddresses.ts'
import type { Cluster } from '../../core/state.ts'
import { nowMs } from '../../system/clock.ts'
import type { HeartbeatClient } from '../heartbeat/heartbeatClient.ts'
import type { LocalResources } from '../resources/localResources.ts'

export interface Bridging {
  isNeeded(): boolean
  /** Announces the longer deadtime, and waits for the peers, but for less than the present deadtime. */
  begin(): Promise<void>
  /** Announces the times of ha.cf again, unless `finish` has relied on the longer ones. */
  cancel(): Promise<void>
  /** Gives the addresses their longer lifetime. The node must end next. Resolves to what the peers know; undefined: nothing new. */
  finish(): Promise<Bridged | undefined>
}

export interface Bridged {
  readonly timing: Timing
  /** For the state with which the next manager starts. */
  readonly known: Known
}

export function bridging(
  heartbeat: Pick<HeartbeatClient, 'announce'>,
  leases: Pick<LocalResources['leases'], 'bridge'>,
  state: () => Cluster,
): Bridging {
  const { timing } = state().config
  const longer = bridgingTimes(timing)
  let isBegun = false
  let isFinal = false
  let toldAtMs: number | undefined
  const isNeeded = (): boolean => timing.exactLease === true && holdsAddress(state())
  const untilMs = (): number | undefined =>
    toldAtMs === undefined ? undefined : bridgedUntilMs(state(), longer, toldAtMs, nowMs())

  async function cancel(): Promise<void> {
    if (!isBegun || isFinal) return
    isBegun = false
    toldAtMs = undefined
    await heartbeat.announce(timing)
  }

  return {
    isNeeded,
    async begin() {
      if (!isNeeded()) return
      isBegun = true
      const atMs = await heartbeat.announce(longer)
      if (!isBegun) return // a reload that was refused meanwhile has taken it back
      toldAtMs = atMs
      const limitMs = nowMs() + timing.deadtimeMs / 2 + timing.keepaliveMs
      while (toldAtMs !== undefined && untilMs() === undefined && nowMs() < limitMs) await sleep(10)
      if (untilMs() === undefined) await cancel()
    },
    cancel,
    async finish() {
      const goneByMs = untilMs()
      if (goneByMs === undefined) return void (await cancel())
      isFinal = true
      await leases.bridge(goneByMs)
      const { warntimeMs, deadtimeMs } = longer
      return { timing: longer, known: { ...state().known, warntimeMs, deadtimeMs } }
    },
  }
}
