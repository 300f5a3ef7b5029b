/**
 * Processes received heartbeats. An attacker can record heartbeats and send them again. So a heartbeat counts as a sign of life
 * only if it repeats (echoes) `boot`, a random number that this node chooses at each start. Other heartbeats are only answered, so
 * that their sender learns `boot`.
 */

import type { LinkName, NodeId } from '../common/types.ts'
import { type BeatPeer, type BeatStep, complain, count, type FormerStart, setPeer, tell } from './beatState.ts'
import { echoesAfter } from './beatStats.ts'
import { bootTag, type Datagram, type Echo } from './datagram.ts'
import type { Heard } from './membership.ts'
import { highestGen } from './packet.ts'
import { delayOf, forgetSeqs, noRoundTrip, type Path, pass, provedAtMs, sentAtMs } from './path.ts'
import { reply, sendHeartbeat } from './sending.ts'
import { candidateAfter, isSending, isSettled, judge } from './session.ts'
import { witnessDatagram } from './witness.ts'

export function receive(step: BeatStep, told: Datagram, link: LinkName): void {
  const { witness, timing } = step.config
  const datagram = told.from === witness ? witnessDatagram(told, timing, step.state.report) : told
  const index = step.state.peers.findIndex(peer => peer.name === datagram.from)
  const peer = step.state.peers[index]
  if (peer !== undefined) receiveFrom(step, index, peer, datagram, link)
  else if (datagram.from === step.config.self) receiveOwn(step, datagram)
  else count(step, 'unknownNode')
}

function receiveFrom(step: BeatStep, index: number, peer: BeatPeer, datagram: Datagram, link: LinkName): void {
  const { former } = peer
  if (former?.boot === datagram.boot && hasReceived(step, former.nextSeq, datagram))
    return restore(step, index, peer, former)
  const verdict = judge(step.state.boot, peer.session, datagram, step.config.timing.keepaliveMs, step.nowMs)
  switch (verdict.type) {
    case 'refused':
      if (hasLostGeneration(step, peer, datagram, verdict.echo)) {
        open(step, index, peer, datagram, link, verdict.echo)
        break
      }
      // A peer that has just started may still guess its generation. That is normal, and `tandem status` should not list it.
      count(step, !isSettled(datagram) ? 'hello' : verdict.reason === 'gen' ? 'gen' : 'sameName')
      if (isRunning(step, peer, datagram, verdict.echo) && (verdict.reason === 'gen' || isSettled(datagram))) {
        // A node that returns from a backup may repeat its generation too, but then the former process is silent.
        const areTwo = isSending(peer.session!, step.config.timing.keepaliveMs, step.nowMs)
        reportConflict(step, areTwo ? verdict.reason : 'gen', peer, datagram)
      }
      reply(step, index, datagram, peer.session?.gen)
      break
    case 'hello':
      receiveHello(step, index, peer, datagram)
      break
    case 'copy':
      if (wasReverted(step, peer, verdict.echo)) reportReverted(step, peer)
      receiveCopy(step, index, peer, datagram, link)
      break
    case 'news':
      receiveNews(step, index, peer, datagram, link, verdict.echo)
      break
    case 'open':
      // A heartbeat that acknowledges no recent heartbeat of ours might be a replay, so it does not replace the peer's session.
      if (peer.session !== undefined && !isRunning(step, peer, datagram, verdict.echo))
        receiveHello(step, index, peer, datagram) // rule: no-session-by-recording
      else open(step, index, peer, datagram, link, verdict.echo)
  }
}

function open(step: BeatStep, index: number, peer: BeatPeer, datagram: Datagram, link: LinkName, echo: Echo): void {
  receiveNews(step, index, withoutSession(step, peer), datagram, link, echo)
  // Answer at once, so that the peer learns that its first heartbeat was accepted.
  reply(step, index)
}

/**
 * Whether a peer has lost its state folder and restarted, so that its generation (count of starts) has not grown. A second machine
 * with the same name would look the same. To rule that out, the old process must have been silent for a deadtime.
 */
function hasLostGeneration(step: BeatStep, peer: BeatPeer, datagram: Datagram, echo: Echo | undefined): echo is Echo {
  return isSilent(step, peer) && isRunning(step, peer, datagram, echo)
}

/** Whether this node has accepted no heartbeat of the peer as a sign of life for a deadtime. */
function isSilent({ config, nowMs }: BeatStep, { silentSinceMs, session }: BeatPeer): boolean {
  return nowMs - (silentSinceMs ?? session?.newestAtMs ?? nowMs) >= config.timing.deadtimeMs
}

/**
 * Whether the peer is a virtual machine that was reverted to a snapshot with its memory. Such a peer uses old sequence numbers
 * again, like a replay, but acknowledges recent heartbeats of this node.
 */
const wasReverted = (step: BeatStep, peer: BeatPeer, echo: Echo): boolean =>
  isSilent(step, peer) && echo.seq > peer.trip.receivedSeq

function reportReverted(step: BeatStep, { name }: BeatPeer): void {
  const text = `${name} repeats the numbers of earlier heartbeats, so its heartbeats do not count: it is probably a virtual machine that was reverted to a snapshot; type on ${name}: systemctl restart tandem-beat`
  complain(step, 'reverted', name, text)
}

/** Whether the sender has received the heartbeat `sinceSeq` of this node, or a later one. */
const hasReceived = ({ state }: BeatStep, sinceSeq: number, { echoes }: Datagram): boolean =>
  echoes.some(({ boot, seq }) => boot === bootTag(state.boot) && seq >= sinceSeq)

/**
 * Handles a peer that seemed to have restarted, although its old process is still sending. The "restart" was a second machine with
 * the same name, so switch back to the old process.
 */
function restore(step: BeatStep, index: number, peer: BeatPeer, { boot, gen, lastSeq }: FormerStart): void {
  const session = { boot, gen, newest: lastSeq, newestAtMs: step.nowMs, counted: false }
  reportConflict(step, 'same-name', { ...peer, session }, peer.session ?? session)
  setPeer(step, index, { ...withoutSession(step, peer), session, former: undefined })
  reply(step, index)
}

function receiveHello(step: BeatStep, index: number, peer: BeatPeer, datagram: Datagram): void {
  count(step, 'hello')
  // We know this process of the peer, but its heartbeat acknowledges none of ours. Answer with a normal heartbeat, which it can
  // acknowledge.
  const { session } = peer
  if (datagram.boot === session?.boot) {
    // The peer may listen to another machine with our name. Its answers to us are rationed, and their gaps are no death.
    if (datagram.seq > (session.newestWithoutEcho ?? session.newest)) {
      setPeer(step, index, { ...peer, session: { ...session, newestWithoutEcho: datagram.seq } })
      tellUnproven(step, datagram)
    }
    reply(step, index)
    return
  }
  const candidate = candidateAfter(peer.candidate, datagram, step.nowMs)
  const isNewest = candidate.boot === datagram.boot
  const continues = candidate !== peer.candidate && candidate.boot === peer.candidate?.boot
  if (continues) {
    tellUnproven(step, datagram)
    if ((session?.newestAtMs ?? 0) > peer.candidate!.atMs) reportConflict(step, 'same-name', peer, datagram)
  }
  const { warntimeMs } = step.config.timing
  const lastEchoes = isNewest ? echoesAfter(peer.lastEchoes, datagram, false, warntimeMs, step.nowMs) : peer.lastEchoes
  setPeer(step, index, { ...peer, candidate, lastEchoes })
  reply(step, index, datagram)
}

const tellUnproven = (step: BeatStep, { from, report }: Datagram): void =>
  tell(step, { type: 'unproven', peer: from, atMs: step.nowMs, nodes: report.nodes })

/** Forgets what this node knew about the old heartbeat process of a peer that has restarted. */
function withoutSession({ state }: BeatStep, peer: BeatPeer): BeatPeer {
  const { boot = '', gen = 0, newest: lastSeq = 0 } = peer.session ?? {}
  const former = boot === '' ? undefined : { boot, gen, lastSeq, nextSeq: state.sent.seq + 1 }
  const nothing = { candidate: undefined, trip: noRoundTrip, countedSeq: 0, countedSentAtMs: undefined }
  return { ...peer, ...nothing, former, paths: peer.paths.map(forgetSeqs) }
}

function receiveNews(
  step: BeatStep,
  index: number,
  peer: BeatPeer,
  datagram: Datagram,
  link: LinkName,
  echo: Echo,
): void {
  const { state, config, nowMs } = step
  const { boot, gen, seq } = datagram
  const { trip, mayBePause } = delayOf(peer.trip, echo, state.sent, config.timing, nowMs)
  const stale = isStale(step, trip.receivedSeq)
  const counted = trip.lateSinceMs === undefined && !stale
  const session = { boot, gen, newest: seq, newestAtMs: nowMs, counted }
  if (!counted) {
    count(step, 'stale')
    setPeer(step, index, { ...peer, session, trip })
    if (mayBePause && !stale) tellUnproven(step, datagram)
  } else {
    const sentMs = echo.counted && echo.seq > peer.countedSeq ? provedAtMs(state.sent, echo.seq) : undefined // rule: lease-needs-echo-of-manager
    const countedSeq = sentMs === undefined ? peer.countedSeq : echo.seq
    const countedSentAtMs = sentMs ?? peer.countedSentAtMs
    const heard = heardOf(datagram, link, nowMs, trip.delayMs, countedSentAtMs)
    setPeer(step, index, {
      ...peer,
      session,
      trip,
      countedSeq,
      countedSentAtMs,
      silentSinceMs: nowMs,
      readMarkAtMs: nowMs + config.timing.warntimeMs,
      paths: updatePaths(step, peer, seq, link),
      lastHeard: heard,
      lastEchoes: echoesAfter(peer.lastEchoes, datagram, true, config.timing.warntimeMs, nowMs),
    })
    tell(step, { type: 'heard', heard })
    // A peer that has stood still has little left of its lease, and needs the acknowledgement to renew it.
    const wasStill =
      seq === (peer.session?.newest ?? 0) + 1 && nowMs - (peer.silentSinceMs ?? nowMs) > datagram.deadtimeMs / 3
    if (wasStill) reply(step, index) // rule: pause-is-acknowledged-at-once
    // A peer that restarts prolongs its lease only after this answer, and systemd may kill it before the next keepalive.
    const asksForTime = datagram.deadtimeMs > (peer.lastHeard?.deadtimeMs ?? Number.POSITIVE_INFINITY)
    if (asksForTime && !wasStill) reply(step, index) // rule: bridge-is-acknowledged-at-once
  }
  if (echo.counted) state.trusted = true
  if (echo.knownGen !== undefined) learnGen(step, peer.name, echo.knownGen)
}

function heardOf(
  d: Datagram,
  link: LinkName,
  atMs: number,
  delayMs: number,
  echoedSentAtMs: number | undefined,
): Heard {
  const { from, gen, boot, seq, managerAgeMs, realtime, deadtimeMs, keepaliveMs, report } = d
  const saidAtMs = atMs - delayMs - managerAgeMs
  return {
    from,
    gen,
    boot,
    seq,
    atMs,
    saidAtMs,
    link,
    echoedSentAtMs,
    managerAgeMs,
    realtime,
    deadtimeMs,
    keepaliveMs,
    report,
  }
}

function receiveCopy(step: BeatStep, index: number, peer: BeatPeer, { seq }: Datagram, link: LinkName): void {
  if (isStale(step, peer.trip.receivedSeq)) return
  setPeer(step, index, { ...peer, paths: updatePaths(step, peer, seq, link) })
}

/**
 * Whether a heartbeat might have waited in a socket during a pause of this process. That is ruled out if the peer acknowledges a
 * heartbeat that this node sent after the pause, or if the pause ended a warntime ago: by then all old ones have been read.
 */
function isStale({ state, config, nowMs }: BeatStep, receivedSeq: number): boolean {
  if (state.pause === undefined || receivedSeq >= state.pause.freshSeq) return false
  return nowMs - state.pause.wokeAtMs < config.timing.warntimeMs // rule: drop-datagrams-queued-in-pause
}

function updatePaths(step: BeatStep, peer: BeatPeer, seq: number, link: LinkName): readonly Path[] {
  const at = peer.paths.findIndex(path => path.link === link)
  const path = peer.paths[at]
  if (path === undefined) return peer.paths
  const updated = pass(path, seq, step.nowMs)
  if (updated.up && !path.up) tell(step, { type: 'link', peer: peer.name, link, up: true })
  const paths = peer.paths.slice()
  paths[at] = updated
  return paths
}

/**
 * Processes a heartbeat with the name of this node. It might be our own that came back, or an old one that an attacker sends again.
 * But if it acknowledges a heartbeat of this process, another machine with the same name is running now. Of the two machines, the
 * one that has sent fewer heartbeats started later, and must not run groups.
 */
function receiveOwn(step: BeatStep, datagram: Datagram): void {
  const { state, config, nowMs } = step
  const { boot, gen, seq, echoes } = datagram
  count(step, boot === state.boot ? 'own' : 'ownName')
  if (boot === state.boot) return
  state.twin = candidateAfter(state.twin, datagram, nowMs)
  if (!echoes.some(echo => echo.peer === config.self && echo.boot === bootTag(state.boot))) return
  const isOlder = seq > state.sent.seq || (seq === state.sent.seq && boot < state.boot)
  if (isOlder) tell(step, { type: 'twin', atMs: nowMs })
  const here = isOlder ? '; this machine started later, so it runs no groups' : ''
  const text = `another machine has the node name ${config.self} too (count of starts: ${gen} there, ${state.gen} here)${here}: shut down one of the two machines, or give it another name and an empty state folder`
  complain(step, 'same-name', config.self, text)
}

/** Whether a new process of the peer sent this heartbeat just now: unlike a replay, it acknowledges a recent one of ours. */
function isRunning(
  { state, config, nowMs }: BeatStep,
  peer: BeatPeer,
  { boot }: Datagram,
  echo: Echo | undefined,
): boolean {
  if (echo === undefined || boot === peer.former?.boot || boot === peer.session?.boot) return false
  const sentMs = sentAtMs(state.sent, echo.seq)
  return sentMs !== undefined && nowMs - sentMs < config.timing.deadtimeMs
}

const fromTo = (was: number | undefined, now: number): string =>
  was === now ? `is ${now}, as at its last start` : `was ${was} and is now ${now}`

function reportConflict(
  step: BeatStep,
  reason: 'gen' | 'same-name',
  { name, session }: BeatPeer,
  { gen }: Pick<Datagram, 'gen'>,
): void {
  const text =
    reason === 'same-name'
      ? `two machines have the node name ${name} (counts of starts: ${session?.gen} and ${gen}). The one that appeared later is ignored: shut that one down, or give it another name`
      : `${name} is refused because its generation (count of starts) ${fromTo(session?.gen, gen)}: its state folder is an old copy, or another machine has the same name. If this message repeats, shut down the other machine`
  complain(step, reason === 'same-name' ? 'same-name' : 'gen-refused', name, text)
}

/**
 * Called when a peer refuses this node, because it demands a generation (count of starts) higher than `knownGen`. If this node has
 * only guessed its generation, it now uses a higher one. Otherwise it reports the problem.
 */
function learnGen(step: BeatStep, peer: NodeId, knownGen: number): void {
  const { state, config } = step
  if (state.gen > knownGen) return
  if (state.gen === knownGen && state.raised) return // the peer refused a heartbeat sent before `gen` was raised
  if (config.genGuessed && !state.raised && !state.trusted && knownGen < highestGen) {
    state.gen = knownGen + 1
    state.raised = true
    tell(step, { type: 'gen', gen: state.gen })
    sendHeartbeat(step)
    return
  }
  const text = `${peer} refuses this node, because the generation (count of starts) of ${config.self} ${fromTo(knownGen, state.gen)}: the state folder is an old copy, or another machine has the same name. If this message repeats, shut down the other machine`
  complain(step, 'gen-refused', peer, text)
}
