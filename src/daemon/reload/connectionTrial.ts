/**
 * The trial of new keys, links or a new cluster name before a reload. If they cut this node off from a live peer, each of the two
 * would soon take over the groups of the other. During the trial only the heartbeat process has the new settings. The core
 * (`step.ts`, which makes all decisions) keeps the old ones.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { leaseMs } from '../../common/lease.ts'
import type { NodeId, Timing } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { addressReleaseMs } from '../../core/assess.ts'
import { holdingTimes, obeysPings } from '../../core/changedFiles.ts'
import { nextHoldAtMs } from '../../core/heldAddresses.ts'
import type { Cluster } from '../../core/state.ts'
import { byQuorum, pingedAtMs } from '../../core/votes.ts'
import { nowMs } from '../../system/clock.ts'
import type { HeartbeatClient } from '../heartbeat/heartbeatClient.ts'

/** New keys or links are tried for at most this long, because the operator waits for the result of the reload. */
const longestTrialMs = 20_000

/**
 * How long new settings are tried: usually a warntime.
 *
 * If they cut off a peer, the two nodes must hear each other again before one of them begins to stop its groups. Regaining contact
 * takes up to three keepalives, so a short deadtime shortens the trial. But the trial lasts at least 2.5 keepalives, because a peer
 * needs up to two to answer.
 */
export const trialMs = (timing: Timing): number =>
  Math.max(2.5 * timing.keepaliveMs, Math.min(timing.warntimeMs, safeMs(timing), longestTrialMs))

const safeMs = (timing: Timing): number => timing.deadtimeMs - addressReleaseMs(timing) - 4 * timing.keepaliveMs

/**
 * Whether the core must pause during the trial, because it would stop its groups or declare a peer dead if the trial cuts it off.
 * A node of a pair needs no pause if its ping nodes answer and deadtime is long enough for the trial.
 */
export function mustPause(c: Cluster): boolean {
  const timing = holdingTimes(c)
  const lacksPing = obeysPings(c) && c.members.readMarkAtMs - pingedAtMs(c) >= timing.warntimeMs
  return byQuorum(c) || lacksPing || trialMs(timing) > safeMs(timing)
}

/**
 * Waits until each peer is either heard or dead, and then tries the new settings. Returns the peers that were up, and have lost
 * contact with this node in either direction. If there are any, the heartbeat process returns to the old settings; otherwise it
 * keeps the new ones.
 */
export async function peersLostBy(
  next: Settings,
  heartbeat: Pick<HeartbeatClient, 'tryOut' | 'restore'>,
  state: () => Cluster,
): Promise<readonly NodeId[]> {
  // A silent peer may still be alive, and the trial would not notice that the new settings cut it off.
  while (hasSilentPeer(state(), next)) await sleep(20)
  const { members } = state()
  const before = [...members.peers.values()].filter(
    ({ node, health, isReportOld }) => next.nodes.includes(node) && (health === 'up' || isReportOld),
  )
  const endMs = nowMs() + trialMsOf(state())
  const sinceMs = await heartbeat.tryOut(next, mustPause(state()))
  const lostSince = (atMs: number): readonly NodeId[] =>
    before.flatMap(({ node, hearsUs, isReportOld }) => {
      const { heartbeatAtMs, echoedSentAtMs = 0 } = state().members.traces.get(node)!
      // If a peer did not hear this node before the trial, it is enough that this node hears the peer.
      return (hearsUs || isReportOld ? echoedSentAtMs : heartbeatAtMs) > atMs ? [] : [node]
    })
  while (lostSince(sinceMs).length > 0 && nowMs() < endMs) await sleep(20)
  const gone = lostSince(sinceMs)
  if (gone.length === 0) return []
  const [silent, backMs] = [state().members, nowMs()]
  const untilMs = backMs + 3 * state().config.timing.keepaliveMs
  heartbeat.restore({ keepsPause: true })
  while (lostSince(backMs).length > 0 && nowMs() < untilMs) await sleep(20)
  heartbeat.restore()
  if (!(await anyAlive(gone, silent, state))) return peersLostBy(next, heartbeat, state)
  await untilRenewed(state, nowMs()) // the next trial may follow at once, and needs whole leases
  return gone
}

/**
 * A node that must pause may be unable to renew its leases while the trial cuts it off. They must also last for the two keepalives
 * since the last acknowledged heartbeat, and for three until the next renewal.
 */
function trialMsOf(c: Cluster): number {
  const timing = holdingTimes(c)
  if (leaseMs(timing) === 0 || !mustPause(c)) return trialMs(timing)
  return Math.max(2.5 * timing.keepaliveMs, Math.min(trialMs(timing), leaseMs(timing) - 5 * timing.keepaliveMs))
}

/** Resolves when the leases have been renewed at `sinceMs` or later, or if this node has none. Waits a warntime at most. */
async function untilRenewed(state: () => Cluster, sinceMs: number): Promise<void> {
  const untilMs = nowMs() + state().config.timing.warntimeMs
  const isOwed = (c: Cluster): boolean => Number.isFinite(nextHoldAtMs(c)) && c.heldAtMs < sinceMs
  while (isOwed(state()) && nowMs() < untilMs) await sleep(20)
}

/**
 * Whether a peer that is not dead has missed a heartbeat. The silence of a trial would add to that, and could reach deadtime. A
 * witness that is being removed must not hold that up.
 */
const hasSilentPeer = ({ config, members: { peers, traces, readMarkAtMs } }: Cluster, next: Settings): boolean =>
  [...peers.values()]
    .filter(({ node }) => node !== config.witness || next.nodes.includes(node))
    .some(
      ({ node, health, keepaliveMs }) =>
        health === 'late' || (health === 'up' && readMarkAtMs - traces.get(node)!.heartbeatAtMs > 1.5 * keepaliveMs),
    )

/**
 * Called when the old settings are back, for the peers that fell silent under the new ones. Resolves to true if one of them is
 * heard again, which shows that the new settings had cut it off. Resolves to false when all of them are dead.
 */
async function anyAlive(peers: readonly NodeId[], before: Cluster['members'], state: () => Cluster): Promise<boolean> {
  for (;;) {
    const { members } = state()
    if (peers.some(node => members.traces.get(node)!.seq !== before.traces.get(node)!.seq)) return true
    if (peers.every(node => members.peers.get(node)!.health === 'dead')) return false
    await sleep(20)
  }
}
