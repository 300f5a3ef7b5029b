/**
 * Carries the addresses over a reload, or a restart of tandemd or tandem-beat, which can take longer than an exact lease. This node
 * announces a longer deadtime in its heartbeats. When the peers have acknowledged that, the addresses get a lifetime that fits it.
 * Afterwards the node goes on announcing it until the addresses have their exact lease again.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { bridgingTimes, leaseMs } from '../../common/lease.ts'
import type { Timing } from '../../common/types.ts'
import type { Known } from '../../core/events.ts'
import { bridgedUntilMs, heldUntilMs, holdsAddress } from '../../core/heldAddresses.ts'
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
  /** Gives the addresses their longer lifetime. Resolves to what the peers know, for the next node; undefined: nothing new. */
  finish(): Promise<Known | undefined>
}

export function openBridging(
  heartbeat: Pick<HeartbeatClient, 'announce' | 'leasesFit' | 'onRestart'>,
  resources: Pick<LocalResources, 'leases' | 'shortenLeases'>,
  state: () => Cluster,
): Bridging {
  const { config, known } = state()
  const { timing } = config
  // With `exactLease`, the heartbeats still end if no manager comes back.
  const announced = ({ warntimeMs, deadtimeMs }: Pick<Timing, 'warntimeMs' | 'deadtimeMs'>): Timing => ({
    ...timing,
    warntimeMs,
    deadtimeMs,
  })
  const longer = announced(bridgingTimes(timing))
  let phase: 'usual' | 'begun' | 'bridged' = 'usual'
  let toldAtMs: number | undefined
  let resumed = Promise.resolve()

  const isNeeded = (): boolean => timing.exactLease === true && holdsAddress(state())
  const untilMs = (): number | undefined =>
    toldAtMs === undefined ? undefined : bridgedUntilMs(state(), longer, toldAtMs, nowMs())

  async function resume(leasesFit: Promise<void> | undefined): Promise<void> {
    phase = 'usual'
    toldAtMs = undefined
    await leasesFit
    await heartbeat.announce(timing)
  }

  async function begin(): Promise<void> {
    await resumed
    if (!isNeeded() || phase === 'bridged') return
    phase = 'begun'
    const atMs = await heartbeat.announce(longer)
    if (phase !== 'begun') return // a reload that was refused meanwhile has taken it back
    toldAtMs = atMs
    const limitMs = nowMs() + timing.deadtimeMs / 2 + timing.keepaliveMs
    while (toldAtMs !== undefined && untilMs() === undefined && nowMs() < limitMs) await sleep(10)
    if (untilMs() === undefined) await cancel()
  }

  const cancel = async (): Promise<void> => (phase === 'begun' ? resume(undefined) : undefined)

  async function finish(): Promise<Known | undefined> {
    const goneByMs = phase === 'begun' ? untilMs() : undefined
    if (goneByMs !== undefined) {
      phase = 'bridged'
      await resources.leases.bridge(goneByMs)
    }
    await cancel()
    const { warntimeMs, deadtimeMs } = longer
    return phase === 'bridged' ? { ...state().known, warntimeMs, deadtimeMs } : undefined
  }

  /** What the former heartbeat process has left of a lease may look ample, but ends soon if the new one is slow to begin. */
  async function untilLeaseIsNew(): Promise<void> {
    const sinceMs = nowMs()
    const isNew = (): boolean => heldUntilMs(state()) > sinceMs + leaseMs(timing) + timing.keepaliveMs
    while (!isNew() && nowMs() < sinceMs + longer.deadtimeMs / 4) await sleep(10)
  }

  if (timing.exactLease && known.deadtimeMs > timing.deadtimeMs) {
    void heartbeat.announce(announced(known))
    resumed = resume(heartbeat.leasesFit)
  }
  heartbeat.onRestart({
    before: () => begin().then(finish),
    after() {
      if (phase === 'bridged')
        resumed = resume(untilLeaseIsNew().then(() => resources.shortenLeases(longer.deadtimeMs)))
    },
  })
  return { isNeeded, begin, cancel, finish }
}
