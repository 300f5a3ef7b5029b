/** Sends heartbeats: composes them from the state, and limits how many are sent between the regular ones. */
import { hasShortTimes, shorterTimes } from '../common/lease.ts'
import { sharedPart, withEnds } from '../common/suspension.ts'
import type { Report } from '../common/types.ts'
import type { BeatPeer, BeatStep, News } from './beatState.ts'
import { ageMs, bootTag, type Datagram, type Echo, managerAgeMs, wire } from './datagram.ts'
import { ownGraceMs } from './grace.ts'
import { send } from './path.ts'
import { announcedDeadtimeMs } from './renewal.ts'
import { sameNodes } from './report.ts'
import { answer, type PeerSession, type SessionCandidate } from './session.ts'

/** Sends one heartbeat over all links. Has no effect before the first report of the manager. */
export function sendHeartbeat(step: BeatStep, answerTo?: NodeAnswer): void {
  const { state, config, nowMs } = step
  if (state.report === undefined) return
  if (state.news.dueMs !== Number.POSITIVE_INFINITY) state.news = { ...state.news, dueMs: Number.POSITIVE_INFINITY }
  const proves = nowMs - state.managerSeenAtMs < ownGraceMs(config.timing)
  if (!proves && hasShortTimes(config.timing) && !state.report.left) return // rule: silent-without-manager
  state.sent = send(state.sent, nowMs, proves)
  const datagram: Datagram = {
    version: wire.newest,
    reads: wire.newest,
    from: config.self,
    gen: state.gen,
    boot: state.boot,
    seq: state.sent.seq,
    managerAgeMs: managerAgeMs(state.managerSeenAtMs, nowMs),
    realtime: config.realtime,
    deadtimeMs: announcedDeadtimeMs(step),
    keepaliveMs: ownKeepaliveMs(step),
    echoes: [...echoes(state.peers, nowMs, answerTo), ...twinEcho(step)],
    report: withRemainingTimes(state.report, nowMs),
  }
  step.effects.push({ type: 'send', datagram })
}

/** While the lease follows the former times, so do the heartbeats that renew it. */
function ownKeepaliveMs({ state: { renewal }, config: { timing } }: BeatStep): number {
  return (renewal.terms === undefined ? timing : shorterTimes(timing, renewal.terms)).keepaliveMs
}

/** The time between regular heartbeats. While the times of the nodes differ, a faster peer needs its acknowledgements as fast. */
export function paceMs(step: BeatStep): number {
  let ms = ownKeepaliveMs(step)
  for (const { lastHeard: heard } of step.state.peers)
    if (heard && heard.keepaliveMs > 0 && heard.keepaliveMs < ms && step.nowMs - heard.atMs < heard.deadtimeMs)
      ms = heard.keepaliveMs
  return ms
}

/** Replaces the end times of `tandem disarm` and `tandem maintenance` by remaining times, because hosts have different clocks. */
function withRemainingTimes(report: Report, nowMs: number): Report {
  const { suspension } = report
  if (suspension === undefined) return report
  const left = (endMs: number): number => Math.max(0, Math.floor(endMs - nowMs))
  return { ...report, suspension: withEnds(sharedPart(suspension), left) }
}

/** For an answer to one peer: the echo (acknowledgement) to send to that peer in place of the usual one. */
interface NodeAnswer {
  readonly index: number
  readonly echo: Echo
}

function echoes(peers: readonly BeatPeer[], nowMs: number, answerTo: NodeAnswer | undefined): readonly Echo[] {
  const all: Echo[] = []
  for (let index = 0; index < peers.length; index += 1) {
    const echo = answerTo?.index === index ? answerTo.echo : echoOf(peers[index]!, nowMs)
    if (echo !== undefined) all.push(echo)
  }
  return all
}

/** If another machine uses the name of this node, returns an acknowledgement for it, so that it detects the conflict too. */
function twinEcho({ state: { twin }, config, nowMs }: BeatStep): readonly Echo[] {
  if (twin === undefined || nowMs - twin.atMs >= config.timing.deadtimeMs) return []
  const { boot, seq, atMs } = twin
  return [
    { peer: config.self, boot: bootTag(boot), seq, ageMs: ageMs(atMs, nowMs), counted: false, knownGen: undefined },
  ]
}

function echoOf(peer: BeatPeer, nowMs: number): Echo | undefined {
  if (peer.session !== undefined) return sessionEcho(peer, peer.session, nowMs)
  return peer.candidate && candidateEcho(peer, peer.candidate, undefined, nowMs)
}

function sessionEcho(peer: BeatPeer, { boot, newest, newestAtMs, counted }: PeerSession, nowMs: number): Echo {
  return {
    peer: peer.name,
    boot: bootTag(boot),
    seq: newest,
    ageMs: ageMs(newestAtMs, nowMs),
    counted,
    knownGen: undefined,
  }
}

function candidateEcho(peer: BeatPeer, heard: SessionCandidate, knownGen: number | undefined, nowMs: number): Echo {
  const { boot, seq, atMs } = heard
  return { peer: peer.name, boot: bootTag(boot), seq, ageMs: ageMs(atMs, nowMs), counted: false, knownGen }
}

/**
 * Answers a heartbeat of a peer with an extra heartbeat, unless that peer has reached its limit of answers per second.
 *
 * @param heard the heartbeat to acknowledge, even if it might be a replay. Undefined: the answer is a normal heartbeat.
 * @param knownGen set if the sender is refused: its generation (count of starts) must be higher than this.
 */
export function reply(step: BeatStep, index: number, heard?: Datagram, knownGen?: number): void {
  const { state, nowMs } = step
  const peer = state.peers[index]!
  const answers = state.report && answer(peer.answers, nowMs)
  if (answers === undefined) return
  const peers = state.peers.slice()
  peers[index] = { ...peer, answers }
  state.peers = peers
  const echo = heard && candidateEcho(peer, { ...heard, atMs: nowMs }, knownGen, nowMs)
  sendHeartbeat(step, echo && { index, echo })
}

/**
 * How many changes of the report per keepalive get a heartbeat of their own: enough to move a few groups. Further changes are sent
 * together after a short delay. Otherwise a node that starts a hundred groups would send two hundred heartbeats to each peer.
 */
export const newsAtOnce = 8
/** Changes of the report beyond `newsAtOnce` are held back for a keepalive divided by this number. */
const gapsPerKeepalive = 20

/** Called when the report has changed. Sets when to send a heartbeat (`dueMs`): now, or a little later after many changes. */
export function newsAt(news: News, keepaliveMs: number, nowMs: number): News {
  const { count, sinceMs, dueMs } = news
  if (nowMs - sinceMs >= keepaliveMs) return { count: 1, sinceMs: nowMs, dueMs: nowMs }
  if (count < newsAtOnce) return { count: count + 1, sinceMs, dueMs: nowMs }
  return { count, sinceMs, dueMs: Math.min(dueMs, nowMs + keepaliveMs / gapsPerKeepalive) }
}

/** Whether the report must be sent without delay: this node has shut down, or its list of dead peers has changed. */
export const isUrgent = (was: Report, now: Report): boolean => now.left !== was.left || !sameNodes(was.dead, now.dead)
