/**
 * The heartbeat process renews the lease of the addresses, so that they answer as long as its heartbeats count. It uses the rules of
 * the core (`holdUntil`, `holdWhileSupported`), but only where they leave nothing to decide. All else needs the manager.
 *
 * A restart of this process gets a *bridge*: it announces a longer deadtime, and prolongs the lease, if any, once the peers have
 * acknowledged that. The next process announces a deadtime that covers what is left of the lease, until it has cut the lease.
 */

import { never } from '../common/duration.ts'
import {
  bridgeDeadtimeMs,
  bridgeMs,
  holdUntil,
  holdWhileAwake,
  holdWhileSupported,
  lastStopsMs,
  leaseKind,
  leaseMarginMs,
  lifetimeSeconds,
  shorterTimes,
  silentAfterMs,
  slowRestartMs,
  supportOf,
} from '../common/lease.ts'
import type { Claim, Timing } from '../common/types.ts'
import type { BeatEvent, BeatPeer, BeatStep, LeaseTerms, Renewal } from './beatState.ts'
import { graceMs, usualGraceMs } from './grace.ts'

function change({ state }: BeatStep, changes: Partial<Renewal>): void {
  state.renewal = { ...state.renewal, ...changes }
}

/** After its start, this process hears a peer that has returned within this time. */
const listeningMs = ({ keepaliveMs }: Timing): number => 2 * keepaliveMs

/** Whether the peer was shut down, or the manager has seen it silent for a deadtime and still wants the addresses. */
function isAway(
  { state, config, nowMs }: BeatStep,
  { name, lastHeard, silentSinceMs, session, candidate }: BeatPeer,
): boolean {
  const isUnheard = session === undefined && candidate === undefined
  const hasListened = nowMs - state.renewal.sinceMs >= listeningMs(config.timing)
  if (isUnheard && hasListened && state.renewal.terms?.away?.includes(name)) return true // rule: new-process-learns-who-is-away
  const signMs = Math.max(session?.newestAtMs ?? state.renewal.sinceMs, candidate?.atMs ?? never)
  if (lastHeard?.report.left && signMs <= lastHeard.atMs) return true // rule: lease-outlasts-shutdown-of-peer
  return state.managerSeenAtMs - Math.max(signMs, silentSinceMs ?? never) >= config.timing.deadtimeMs // rule: silence-needs-the-manager
}

const isUp = (claim: Claim | undefined): boolean => claim?.state === 'running' || claim?.state === 'starting'

/** After a split, only a manager can say which node keeps a group. */
function isRival(step: BeatStep, peer: BeatPeer): boolean {
  const theirs = peer.lastHeard?.report.claims
  if (theirs === undefined || isAway(step, peer)) return false
  for (const [name, claim] of step.state.report!.claims) if (isUp(claim) && isUp(theirs.get(name))) return true
  return false
}

const countedAtMs = ({ countedSentAtMs }: BeatPeer): number => countedSentAtMs ?? never

function byContact(step: BeatStep, terms: LeaseTerms, timing: Timing): number {
  const { state, config, nowMs } = step
  if (state.peers.length > 1) {
    const hasPledged = ({ lastHeard }: BeatPeer): boolean =>
      terms.hasWitness && lastHeard?.report.pledgedTo?.includes(config.self) === true
    const isLost = ({ name }: BeatPeer): boolean => terms.lost?.includes(name) === true // rule: renewal-counts-lost-nodes
    const counted = state.peers.map(peer =>
      hasPledged(peer) || isLost(peer) ? Number.POSITIVE_INFINITY : countedAtMs(peer),
    )
    return holdWhileSupported(supportOf(counted), timing, nowMs) // rule: renewal-needs-quorum
  }
  const contacts = state.peers.map(peer => ({
    heardAtMs: isAway(step, peer) ? never : nowMs,
    safeUntilMs: countedAtMs(peer) + timing.deadtimeMs, // rule: renewal-needs-acknowledgement
  }))
  return holdUntil(contacts, timing, nowMs, terms.needsPing ? state.renewal.pingedAtMs : undefined) // rule: renewal-needs-fresh-ping
}

/** Until when the addresses may answer. */
function allowedUntilMs(step: BeatStep): number {
  const { state, config, nowMs } = step
  const { terms } = state.renewal
  if (terms === undefined || state.report === undefined || state.report.left) return never
  if (nowMs - state.managerSeenAtMs >= usualGraceMs) return never // rule: renewal-ends-with-grace
  if (state.peers.some(peer => isRival(step, peer))) return never // rule: rival-needs-the-manager
  const timing = shorterTimes(config.timing, terms) // rule: renewal-uses-known-times
  // If the address still answered the first probe of the peer, the take-over would come later than after a crash.
  const lastMs = state.managerSeenAtMs + graceMs(timing) + silentAfterMs(timing) - timing.keepaliveMs // rule: lease-ends-before-probes
  return Math.min(byContact(step, terms, timing), lastMs)
}

/** What is left of the lease, if that is more than the times of this node allow; otherwise 0. */
function longLeaseMs({ state, config, nowMs }: BeatStep): number {
  const leftMs = state.renewal.endsMs - nowMs
  return leftMs > holdWhileAwake(config.timing, 0) && leaseKind(config.timing) !== 'none' ? leftMs : 0
}

/** A renewer that lives speaks to the manager or to this process within this time. */
const renewerSilentMs = 2_500

/**
 * Only the manager and the renewer can remove an address. If both are silent, a flush of the firewall would leave it to its lifetime.
 * Returns the deadtime that outlasts that lifetime; 0: none is needed.
 */
function unguardedDeadtimeMs({ state, config: { timing }, nowMs }: BeatStep): number {
  const { renewal, managerSeenAtMs, pause } = state
  const goneMs = Math.max(managerSeenAtMs, renewal.heardAtMs, pause?.wokeAtMs ?? never) + renewerSilentMs
  if (!timing.exactLease || !renewal.isKept || nowMs < goneMs) return 0 // rule: silent-renewer-prolongs-deadtime
  const seconds = lifetimeSeconds(timing)
  const lastCountedMs = Math.min(nowMs, managerSeenAtMs + graceMs(timing)) // rule: lifetime-counts-from-end-of-grace
  return 1_000 * Math.ceil((goneMs + 1_000 * seconds + leaseMarginMs(seconds) - lastCountedMs) / 1_000)
}

/** The deadtime for the next heartbeat. No peer takes over after a shorter silence, so it must outlast the lease. */
export function announcedDeadtimeMs(step: BeatStep): number {
  const { timing } = step.config
  const seconds = Math.ceil(longLeaseMs(step) / 1_000)
  const coveringMs = seconds === 0 ? 0 : 1_000 * seconds + leaseMarginMs(seconds) // rule: deadtime-covers-long-lease
  const { bridge, terms } = step.state.renewal
  const stoppedMs = terms?.hasServices ? slowRestartMs + lastStopsMs + timing.keepaliveMs : 0 // rule: bridge-leaves-time-to-stop
  const bridgingMs = bridge === undefined ? 0 : Math.max(bridgeDeadtimeMs(timing), stoppedMs)
  return Math.max(timing.deadtimeMs, coveringMs, bridgingMs, unguardedDeadtimeMs(step))
}

/** Called after each event. A renewal is worth its cost if it adds a fifth to what is left. */
export function renew(step: BeatStep): void {
  const { state, config, nowMs, effects } = step
  const { isKept, terms, toldMs, askedAtMs } = state.renewal
  if (!isKept || terms === undefined) return
  const fullMs = holdWhileAwake(config.timing, 0)
  const isDue = (untilMs: number): boolean => untilMs > nowMs && 5 * (untilMs - toldMs) > toldMs - nowMs
  if (!isDue(nowMs + fullMs) && state.renewal.bridge === undefined) return
  const untilMs = allowedUntilMs(step)
  if (isDue(untilMs)) {
    const cuts = state.renewal.bridge === undefined && longLeaseMs(step) > 0 && untilMs - nowMs > 0.6 * fullMs
    change(step, { toldMs: untilMs })
    effects.push({ type: 'lease', untilMs, cuts })
  } else if (terms.needsPing && nowMs - askedAtMs >= config.timing.keepaliveMs / 2) {
    if (state.peers.length !== 1 || !isAway(step, state.peers[0]!)) return
    change(step, { askedAtMs: nowMs })
    effects.push({ type: 'ping' })
  }
}

type News = Extract<BeatEvent, { type: 'terms' | 'kept' | 'pinged' }>

export function withNews(before: Renewal, news: News, nowMs: number): Renewal {
  if (news.type === 'terms') return { ...before, terms: news.terms }
  if (news.type === 'pinged') return { ...before, pingedAtMs: Math.max(before.pingedAtMs, news.atMs) }
  const isKept = news.endsMs !== undefined
  return {
    ...before,
    isKnown: true,
    isKept,
    endsMs: news.endsMs ?? never,
    heardAtMs: nowMs,
    toldMs: before.isKept ? before.toldMs : never,
  }
}

/** New times may be shorter than the lease that the former ones have given. */
export function renewalAfter(before: Renewal, was: Timing | undefined, leftMs: number, nowMs: number): Renewal {
  if (was === undefined) return { ...before, sinceMs: nowMs, endsMs: before.isKnown ? before.endsMs : nowMs + leftMs }
  const endsMs = before.isKept ? Math.max(before.endsMs, holdWhileAwake(was, nowMs)) : before.endsMs // rule: old-lease-is-announced
  return { ...before, endsMs, toldMs: never }
}

/** systemd waits 5 s for the end of this process. */
const longestBridgeWaitMs = 3_000

/** Whether the peers would miss this node: they may switch it off, or take its services. */
const isAtWork = ({ state, nowMs }: BeatStep): boolean =>
  state.report?.left === false && nowMs - state.managerSeenAtMs < usualGraceMs

/** Begins a bridge. False: this process has no use for one. */
export function beginBridge(step: BeatStep): boolean {
  const { state, config, nowMs } = step
  const { keepaliveMs, deadtimeMs } = config.timing
  if (deadtimeMs >= bridgeDeadtimeMs(config.timing)) return false
  // This process may have begun so recently that no peer has answered yet. The former bridge leaves time to wait for that.
  const isNew = nowMs - state.renewal.sinceMs < listeningMs(config.timing)
  const mayPing = state.renewal.terms?.needsPing === true && state.peers.some(peer => isAway(step, peer))
  const mayAnswer = isNew || mayPing || allowedUntilMs(step) > nowMs
  const answerMs = deadtimeMs / 2 + keepaliveMs
  const forLeaseMs = Math.max(mayAnswer ? answerMs : 0, longLeaseMs(step) / 4)
  const waitMs = state.renewal.isKept ? forLeaseMs : isAtWork(step) ? answerMs : 0 // rule: bridge-without-lease
  if (waitMs === 0) return false
  const limitMs = nowMs + Math.min(waitMs, longestBridgeWaitMs)
  change(step, { bridge: state.renewal.bridge ?? { firstSeq: state.sent.seq + 1, limitMs } })
  return true
}

/** Prolongs the lease if the peers know the longer deadtime. True: this process should end now, with or without that. */
export function finishBridge(step: BeatStep): boolean {
  const { state, config, nowMs } = step
  const { bridge } = state.renewal
  if (bridge === undefined) return false
  const knows = (peer: BeatPeer): boolean => peer.countedSeq >= bridge.firstSeq || isAway(step, peer) // rule: bridge-needs-acknowledgement
  const isKnown = state.peers.every(knows)
  if (isKnown && !state.renewal.isKept) return true
  const allowedMs = isKnown ? allowedUntilMs(step) : never
  if (allowedMs > nowMs) {
    // A peer that is away has acknowledged nothing. If it starts now, it waits for initdead.
    const waitsMs = state.peers.some(peer => isAway(step, peer)) ? config.timing.initdeadMs : Number.POSITIVE_INFINITY // rule: bridge-ends-before-initdead
    const longerMs = Math.min(bridgeDeadtimeMs(config.timing), waitsMs) - config.timing.deadtimeMs
    step.effects.push({ type: 'lease', untilMs: Math.min(allowedMs + longerMs, nowMs + bridgeMs), cuts: false })
    return true
  }
  if (nowMs < bridge.limitMs) return false
  change(step, { bridge: undefined })
  return true
}
