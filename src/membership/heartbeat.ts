/**
 * The heartbeat process as a function that maps a state and an event to the next state and effects. It handles no bytes and no
 * sockets, so the simulator can run it too.
 *
 * - It sends a heartbeat at each keepalive. It sends an extra one if a peer needs an answer, or if the report (the state of this
 *   node and its groups) changes. After many changes, the extra heartbeat is delayed a little.
 * - It sends a read mark to the manager at each keepalive, and when the silence of a peer reaches warntime or deadtime. The
 *   message says that all sockets have been read. So the manager notices a dead peer as early as possible, and never too early.
 * - It renews the lease of the service addresses (renewal.ts).
 * - If a timer is late by more than a quarter of deadtime, this process was paused, and the datagrams in its sockets are old.
 */
import type { LinkName, Next, NodeId, Report, Timing } from '../common/types.ts'
import {
  type BeatConfig,
  type BeatCounts,
  type BeatEffect,
  type BeatEvent,
  type BeatPeer,
  type BeatState,
  type BeatStep,
  tell,
} from './beatState.ts'
import { memoryMs, newPath, noRoundTrip, silentFor } from './path.ts'
import { receive } from './reception.ts'
import { beginBridge, finishBridge, renew, renewalAfter, withNews } from './renewal.ts'
import { sameReport } from './report.ts'
import { isUrgent, newsAt, paceMs, sendHeartbeat } from './sending.ts'

const nothing: readonly BeatEffect[] = []
/** How often this process sends its final heartbeat before it exits. One would not be enough, because it might be lost. */
const lastHeartbeats = 3

export function beatStep(before: BeatState, event: BeatEvent, nowMs: number): Next<BeatState, BeatEffect> {
  if (event.type === 'settings') return configure(before, event.config, event.boot, nowMs)
  const { config } = before
  if (config === undefined) {
    if (event.type === 'end' || event.type === 'restart') return [before, [{ type: 'exit' }]]
    return [event.type === 'kept' ? { ...before, renewal: withNews(before.renewal, event, nowMs) } : before, nothing]
  }
  const lateMs = nowMs - nextReadMarkMs(before)
  if (event.type === 'timer' && nowMs < nextBeatMs(before)) return [before, nothing]
  const step: BeatStep = { state: { ...before }, config, effects: [], nowMs }
  if (lateMs > config.timing.deadtimeMs / 4) resume(step, lateMs)
  else if (event.type === 'timer' && lateMs >= 0) readMark(step, lateMs, false)
  if (event.type === 'timer' && nowMs >= step.state.news.dueMs) sendHeartbeat(step)
  handle(step, event)
  step.state.nextSendMs = Math.min(step.state.nextSendMs, nowMs + paceMs(step))
  if (finishBridge(step)) leave(step)
  else renew(step)
  return [step.state, step.effects]
}

/** When the next `timer` event is due; infinity before the first settings. */
export const nextBeatMs = (state: BeatState): number => Math.min(nextReadMarkMs(state), state.news.dueMs)

function nextReadMarkMs(state: BeatState): number {
  let next = state.nextSendMs
  for (const peer of state.peers) if (peer.readMarkAtMs < next) next = peer.readMarkAtMs
  return next
}

function handle(step: BeatStep, event: Exclude<BeatEvent, { type: 'settings' }>): void {
  const { state } = step
  if (event.type === 'alive' || event.type === 'report') state.managerSeenAtMs = event.activeAtMs
  if (event.type === 'datagram') receive(step, event.datagram, event.link)
  else if (event.type === 'report') useReport(step, event.report)
  else if (event.type === 'attach') informManager(step)
  else if (event.type === 'restart' && beginBridge(step)) sendHeartbeat(step)
  else if (event.type === 'end' || event.type === 'restart') leave(step)
  else if (event.type === 'terms' || event.type === 'kept' || event.type === 'pinged')
    state.renewal = withNews(state.renewal, event, step.nowMs)
}

function useReport(step: BeatStep, report: Report): void {
  const { state } = step
  const before = state.report
  if (before !== undefined && sameReport(before, report)) return
  state.report = report
  state.news = newsAt(state.news, step.config.timing.keepaliveMs, step.nowMs)
  if (before === undefined || isUrgent(before, report) || state.news.dueMs <= step.nowMs) sendHeartbeat(step)
}

function leave(step: BeatStep): void {
  for (let time = 0; time < lastHeartbeats; time += 1) sendHeartbeat(step)
  step.effects.push({ type: 'exit' })
}

/**
 * Reports to a new manager which links are up, and the latest heartbeat of each peer. From the arrival times the manager sees which
 * peers have died, and need not wait initdead for them. If the previous manager had announced the shutdown of this node, the stored
 * heartbeats are not passed on: the other nodes have taken over its groups since.
 */
function informManager(step: BeatStep): void {
  const saidGoodbye = step.state.report?.left === true
  for (const peer of step.state.peers) {
    for (const path of peer.paths) if (path.up) tell(step, { type: 'link', peer: peer.name, link: path.link, up: true })
    const last = peer.lastHeard
    if (saidGoodbye || last === undefined || isOld(step.state, last.atMs)) continue // rule: recall-only-valid-heartbeats
    const died = step.nowMs - last.atMs >= step.config.timing.deadtimeMs && !last.report.left
    tell(step, { type: 'heard', heard: died ? { ...last, report: withoutRunningGroups(last.report) } : last })
  }
  tell(step, { type: 'readMark', atMs: step.nowMs, lateMs: 0 }) // rule: recall-ends-with-tick
}

/**
 * The last report of a dead node, without the groups that it ran: other nodes may have taken them over. Groups that it failed to
 * stop stay in the report.
 */
const withoutRunningGroups = (report: Report): Report => ({
  ...report,
  claims: new Map([...report.claims].filter(([, claim]) => claim.state === 'blocked')),
})

/** Heartbeats from before a pause of this process may be outdated. A new manager does not get them, and waits for new ones. */
const isOld = ({ pause }: BeatState, heardAtMs: number): boolean => pause !== undefined && heardAtMs < pause.wokeAtMs

/**
 * Called after a pause of this process: reports the pause to the manager, and sends a heartbeat. Stores the number of that
 * heartbeat, because a heartbeat of a peer that acknowledges it cannot have waited in a socket during the pause.
 */
function resume(step: BeatStep, lateMs: number): void {
  step.state.pause = { wokeAtMs: step.nowMs, freshSeq: step.state.sent.seq + 1 }
  readMark(step, lateMs, true)
  if (step.state.sent.seq < step.state.pause.freshSeq) sendHeartbeat(step)
}

function readMark(step: BeatStep, lateMs: number, paused: boolean): void {
  const { state, config, nowMs } = step
  const { keepaliveMs } = config.timing
  state.counts = withDelay(state.counts, lateMs, paused, nowMs)
  if (nowMs >= state.nextSendMs) {
    // Stay on the fixed schedule: after a delay, send only one heartbeat for all that were missed, and do not shift later ones.
    const everyMs = paceMs(step)
    state.nextSendMs += everyMs * (Math.floor((nowMs - state.nextSendMs) / everyMs) + 1)
    sendHeartbeat(step)
    reportSilentLinks(step)
  }
  tell(step, { type: 'readMark', atMs: nowMs, lateMs })
  const delayMs = paused ? Number.POSITIVE_INFINITY : lateMs > keepaliveMs ? lateMs : 0
  if (delayMs > 0 || state.peers.some(peer => peer.readMarkAtMs <= nowMs)) {
    state.peers = state.peers.map(peer => withNextReadMark(peer, delayMs, config.timing, nowMs))
  }
}

/** Adds a delay of this process to the statistics. Resets them when the longest recorded delay is an hour old (`memoryMs`). */
function withDelay(before: BeatCounts, lateMs: number, paused: boolean, nowMs: number): BeatCounts {
  const isOld = nowMs - before.longestLateAtMs >= memoryMs
  const pauses = (isOld ? 0 : before.pauses) + (paused ? 1 : 0)
  if (isOld || lateMs > before.longestLateMs)
    return { ...before, pauses, longestLateMs: lateMs, longestLateAtMs: nowMs }
  return pauses === before.pauses ? before : { ...before, pauses }
}

/** Computes when the silence of the peer reaches warntime or deadtime. A delay of this process does not count as silence. */
function withNextReadMark(peer: BeatPeer, delayMs: number, timing: Timing, nowMs: number): BeatPeer {
  if (peer.silentSinceMs === undefined) return peer
  const silentSinceMs = Math.min(nowMs, peer.silentSinceMs + delayMs)
  const { warntimeMs, deadtimeMs } = timing
  const next = [warntimeMs, deadtimeMs].map(ms => silentSinceMs + ms).find(atMs => atMs > nowMs)
  return { ...peer, silentSinceMs, readMarkAtMs: next ?? Number.POSITIVE_INFINITY }
}

function reportSilentLinks(step: BeatStep): void {
  const { state, config, nowMs } = step
  const { deadtimeMs } = config.timing
  for (let index = 0; index < state.peers.length; index += 1) {
    const peer = state.peers[index]!
    if (!peer.paths.some(path => silentFor(path, deadtimeMs, nowMs))) continue
    const paths = peer.paths.map(path => {
      if (!silentFor(path, deadtimeMs, nowMs)) return path
      tell(step, { type: 'link', peer: peer.name, link: path.link, up: false })
      return { ...path, up: false }
    })
    const peers = state.peers.slice()
    peers[index] = { ...peer, paths }
    state.peers = peers
  }
}

function configure(before: BeatState, config: BeatConfig, boot: string, nowMs: number): Next<BeatState, BeatEffect> {
  const known = new Map(before.peers.map(peer => [peer.name, peer]))
  const others = config.nodes.filter(node => node !== config.self)
  const peers = others.map(node => withLinks(known.get(node) ?? newPeer(node), config.links))
  const first = before.config === undefined
  const nextSendMs = Math.min(before.nextSendMs, nowMs + config.timing.keepaliveMs)
  const start = first ? { boot, gen: config.gen } : {}
  const renewal = renewalAfter(before.renewal, before.config?.timing, config.leaseLeftMs ?? 0, nowMs)
  return [{ ...before, ...start, config, peers, nextSendMs, renewal }, nothing]
}

function newPeer(name: NodeId): BeatPeer {
  return {
    name,
    session: undefined,
    former: undefined,
    candidate: undefined,
    trip: noRoundTrip,
    countedSeq: 0,
    countedSentAtMs: undefined,
    silentSinceMs: undefined,
    readMarkAtMs: Number.POSITIVE_INFINITY,
    answers: { sinceMs: Number.NEGATIVE_INFINITY, count: 0 },
    paths: [],
    lastHeard: undefined,
    lastEchoes: undefined,
  }
}

function withLinks(peer: BeatPeer, links: readonly LinkName[]): BeatPeer {
  return { ...peer, paths: links.map(link => peer.paths.find(path => path.link === link) ?? newPath(link)) }
}
