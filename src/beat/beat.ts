/**
 * The heartbeat process. Its logic is in the pure function `beatStep`; this file adds sockets, signatures, timers and the
 * connection to the manager. The process reads no file and starts no program. It goes on sending heartbeats without a manager.
 */

import { randomBytes } from 'node:crypto'
import { fnv1a } from '../common/digest.ts'
import { isWitnessKey, keyNumberOf, witnessKeyId } from '../common/keyIds.ts'
import { inEachHello } from '../common/release05.ts'
import type { LinkName, NodeId, Report, Timing } from '../common/types.ts'
import { type BeatConfig, type BeatEffect, type BeatEvent, newBeat } from '../membership/beatState.ts'
import { beatStats, type Hearing, hearing } from '../membership/beatStats.ts'
import { type Codebook, codebook } from '../membership/codebook.ts'
import type { Datagram } from '../membership/datagram.ts'
import { ownGraceMs } from '../membership/grace.ts'
import { beatStep, nextBeatMs } from '../membership/heartbeat.ts'
import { decode, encode, keyIdOf, newRoom, type SaidSender, saidSender, saidVersions } from '../membership/packet.ts'
import type { ReportCache } from '../membership/report.ts'
import { withOwnKey } from '../membership/witness.ts'
import { newLoadLimit, startAlarm } from './eventLoop.ts'
import { isForOther, readKeys, type SigningKeys, selfTest, selfTestDatagram, signed, verified } from './keys.ts'
import { type LeaseSocket, openLeaseSocket } from './leaseSocket.ts'
import {
  type BeatSettings,
  type BeatStats,
  type FromBeat,
  fromWire,
  type HoldLimit,
  newLineQueue,
  newLines,
  refusedOf,
  type ToBeat,
} from './lines.ts'
import { lostLinkText, newLinks } from './links.ts'
import { listen } from './managerSocket.ts'
import { readLine } from './readLine.ts'
import { newRefusals, refusalText } from './refusals.ts'
import { newStrangers } from './strangers.ts'
import { newOldPeers, veiledBooks } from './veils.ts'
import { openWatchdogLink, takenInMs } from './watchdog.ts'

export interface BeatOptions {
  readonly runDir: string
  /** The process was started at real-time priority. */
  readonly realtime: boolean
  exit(code: number): void
  /** Called when settings arrive and after each later timer event, so that systemd can be told that this process does not hang. */
  onActive?(timing: Timing): void
}

/** The settings in use, and what is derived from them. */
interface Active {
  readonly settings: BeatSettings
  readonly book: Codebook
  /** By the number of the key. */
  readonly veiled: ReadonlyMap<number, Codebook>
  readonly keys: SigningKeys
  readonly reportCache: ReportCache
  /** The last datagram sent. A broadcast comes back to its sender, and is recognised by these bytes without being parsed. */
  lastSent?: KnownBytes
  /** The last signed datagram that has arrived. The other links bring the same bytes, which need no second check. */
  lastRead?: KnownBytes
}

interface KnownBytes {
  readonly bytes: Buffer
  readonly datagram: Datagram
}

interface Source extends Pick<Datagram, 'boot' | 'seq'> {
  readonly address: string
}

const unknownNode = { refused: 'unknown-node' } as const
const statsEveryMs = 5_000
const collectEveryMs = 60_000
/** Garbage collection takes about 5 ms. It starts only if nothing is due within this time. */
const idleForCollectionMs = 50
/** Before it exits, this process waits at most this long until its final heartbeats have been sent. */
const farewellMs = 300

export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6
const log = (text: string): void => void process.stderr.write(`tandem-beat: ${text}\n`)

export async function startBeat({ runDir, realtime, exit, onActive }: BeatOptions): Promise<{ end(): void }> {
  let state = newBeat
  let active: Active | undefined
  let toldStatsMs = 0
  /** Where the heartbeats of each peer come from on each link. */
  const sources = new Map<NodeId, Map<LinkName, Source>>()
  let collectedMs = nowMs()
  let ending = false
  /** The witness signs with a key of its own, so it cannot check what is signed with the key of the nodes. */
  let witnessNeedsCopies = false
  /** The host that has last signed as the witness with a key of the nodes. */
  let sharesKey: NodeId | undefined
  let lineOf = newLines()
  let queue = newLineQueue()
  /** The last report from the current connection to the manager. */
  let lastReport: Report | undefined
  const refusals = newRefusals(nowMs)
  /** The senders of unreadable heartbeats in this keepalive. Each is reported once, so that a flood does not reach the manager. */
  const toldUnreadable = new Set<string>()
  const unsigned = newRoom()
  const strangers = newStrangers()
  const oldPeers = newOldPeers()
  const limitLoad = newLoadLimit()
  const links = newLinks({
    onDatagram: receive,
    onTrouble: (code, link, text) => tell({ type: 'trouble', code, link, text }),
  })
  const alarm = startAlarm(nowMs, onTimer)
  const watchdog = await openWatchdogLink(runDir)
  /**
   * How long this node may keep its groups, for `bin/watchdog`. Until the manager has sent it, `bin/watchdog` is told nothing and
   * keeps its previous deadline.
   */
  let holdLimit: HoldLimit | undefined
  let lease: LeaseSocket | undefined
  const manager = await listen(runDir, { onConnect: greetManager, onLine: take })
  lease = await openLeaseSocket(runDir, post)

  function tell(line: FromBeat): void {
    manager.tell(queue.add(line))
  }

  function post(event: BeatEvent): void {
    if (ending) return
    const [after, effects] = beatStep(state, event, nowMs())
    state = after
    for (const effect of effects) perform(effect)
    if (!ending) alarm.set(nextBeatMs(state))
  }

  function perform(effect: BeatEffect): void {
    if (effect.type === 'tell') tell(lineOf(effect.line))
    else if (effect.type === 'exit') shutDown()
    else if (effect.type !== 'send') lease?.tell(effect)
    else if (active !== undefined) send(active, effect.datagram)
  }

  function send(by: Active, datagram: Datagram): void {
    const { keys } = by
    const book = (oldPeers.needPlain(datagram) ? undefined : by.veiled.get(keys.send)) ?? by.book
    const signedWith = (id: number): Buffer => signed({ ...keys, send: id }, encode(book, id, datagram, unsigned))
    by.lastSent = { datagram, bytes: signedWith(keys.send) }
    links.send(by.lastSent.bytes)
    const copyId = witnessKeyId(keys.send)
    if (witnessNeedsCopies && copyId !== keys.send && keys.secrets.has(copyId)) links.send(signedWith(copyId))
  }

  function onTimer(): void {
    const dueMs = state.nextSendMs
    post({ type: 'timer' })
    if (active === undefined) return
    const { timing } = active.settings
    onActive?.(timing)
    if (state.nextSendMs === dueMs) return
    if (toldUnreadable.size > 0) toldUnreadable.clear()
    tellWatchdog()
    links.watch(timing.exactLease)
    collectGarbage()
    if (nowMs() - toldStatsMs >= statsEveryMs) tellStats()
  }

  function tellWatchdog(): void {
    if (ending || !watchdog.isOpen() || !active || !state.report || !holdLimit) return
    const { timing } = active.settings
    const sentMs = state.nextSendMs - timing.keepaliveMs
    const graceMs = ownGraceMs(timing)
    watchdog.tell(sentMs + takenInMs({ ...state, ...holdLimit, graceMs }, timing, sentMs) - nowMs(), timing)
  }

  /** Collects garbage once a minute, just after a heartbeat. Otherwise V8 lets the heap of a mostly idle process grow for hours. */
  function collectGarbage(): void {
    const atMs = nowMs()
    if (atMs - collectedMs < collectEveryMs || nextBeatMs(state) - atMs < idleForCollectionMs) return
    collectedMs = atMs
    globalThis.gc?.() // exists if Node.js was started with --expose-gc
  }

  /** Checks the signature of the raw bytes first. Only signed datagrams are parsed. */
  function receive(link: LinkName, datagram: Buffer, { address }: { readonly address: string }): void {
    if (active === undefined || ending) return
    if (realtime) limitLoad()
    const { lastSent, lastRead } = active
    if (lastSent?.bytes.equals(datagram)) return post({ type: 'datagram', datagram: lastSent.datagram, link })
    if (lastRead?.bytes.equals(datagram)) return accept(lastRead.datagram, link, address)
    const { book, keys, settings } = active
    const keyId = keyIdOf(datagram) ?? 0
    const isByWitnessKey = isWitnessKey(keyId)
    const sender = isByWitnessKey || settings.self === settings.witness ? saidSender(book, datagram)?.from : undefined
    if (isForOther(keys, settings, keyId, sender)) return
    // A new witness starts before the nodes list it, and they cannot know its key without its name.
    const isNewWitness = isByWitnessKey && settings.witness === undefined && keys.secrets.has(keyNumberOf(keyId))
    const bytes = isNewWitness ? unknownNode : verified(keys, datagram)
    const result = 'refused' in bytes ? bytes : decode(active.veiled.get(keyId) ?? book, bytes, active.reportCache)
    if (!('refused' in result)) {
      const isOfWitness = result.from === settings.witness
      if (!isOfWitness) oldPeers.heard(result)
      active.lastRead = { bytes: datagram, datagram: isOfWitness && isByWitnessKey ? withOwnKey(result) : result }
      witnessNeedsCopies ||= isOfWitness && isByWitnessKey
      accept(active.lastRead.datagram, link, address)
      if (!isOfWitness || !isNewest(result)) return
      if (!isByWitnessKey) witnessNeedsCopies = false
      const before = sharesKey
      sharesKey = isByWitnessKey ? undefined : result.from
      if (sharesKey !== before) tellStats()
      return
    }
    if (!('refused' in bytes)) tellUnreadable(saidSender(book, bytes))
    const hasOtherKey = result.refused === 'wrong-key' || result.refused === 'unknown-key'
    const isStranger = hasOtherKey && strangers.isStranger(active.book, active.settings.self, datagram, address)
    const mistake = refusals.count(isStranger ? 'wrong-cluster' : result.refused, address)
    if (mistake === undefined) return
    const port = active.settings.links.find(({ name }) => name === link)?.port
    const header = { keyId: keyNumberOf(keyId), version: saidVersions(datagram).version, isStranger, port }
    tell({ type: 'trouble', code: mistake, text: refusalText(mistake, address, link, header), link, source: address })
  }

  /** A recording from the time of one key must not end the copies for the witness. */
  function isNewest({ from, boot, seq }: Datagram): boolean {
    const session = state.peers.find(({ name }) => name === from)?.session
    return session?.boot === boot && session.newest === seq
  }

  function accept(datagram: Datagram, link: LinkName, address: string): void {
    strangers.heard(datagram, address)
    post({ type: 'datagram', datagram, link })
    noteSource(datagram, link, address)
  }

  function tellUnreadable(sender: SaidSender | undefined): void {
    if (!sender?.isOurCluster) return
    const { from: peer, gen } = sender
    if (toldUnreadable.has(`${peer} ${gen}`)) return
    toldUnreadable.add(`${peer} ${gen}`)
    tell({ type: 'unreadable', peer, gen, atMs: nowMs() })
  }

  /** Only a new heartbeat of the present run of a peer counts: any host could send an old one again. */
  function noteSource({ from, boot, seq }: Datagram, link: LinkName, address: string): void {
    if (state.peers.find(({ name }) => name === from)?.session?.boot !== boot) return
    if (!sources.has(from)) sources.set(from, new Map())
    const its = sources.get(from)!
    const before = its.get(link)
    if (before?.boot !== boot || seq > before.seq) its.set(link, { boot, seq, address })
  }

  function greetManager(): void {
    lineOf = newLines()
    queue = newLineQueue()
    lastReport = undefined
    const started = active && { gen: state.gen, boot: state.boot, keys: active.settings.keys }
    tell({
      type: 'hello',
      pid: process.pid,
      hasSettings: active !== undefined,
      ...started,
      realtime,
      ...inEachHello,
      watchdog: watchdog.isOpen(),
    })
    post({ type: 'attach' })
    for (const { link, open, own, where } of links.stats()) {
      if (!open && !own && where !== '')
        tell({ type: 'trouble', code: 'link-lost', link, text: lostLinkText(link, where) })
    }
  }

  function take(text: string): void {
    const line = readLine(text)
    if ('problem' in line) log(`ignored a line from tandemd: ${line.problem}`)
    else obey(line)
  }

  function obey(line: ToBeat): void {
    if (line.type === 'settings') configure(line.settings)
    else if (line.type === 'report') useReport(line)
    else if (line.type === 'stats?') tellStats(hearing(state, nowMs()))
    else if (line.type === 'alive') noteManagerAlive(line)
    else if (line.type === 'left') leaveForManager()
    else {
      if (line.type === 'end' && active !== undefined) watchdog.tell(undefined, active.settings.timing)
      post(line)
    }
  }

  function noteManagerAlive(line: Extract<ToBeat, { type: 'alive' }>): void {
    const { activeAtMs, mayBatch, skipUntilMs: untilMs, takenAtMs, supportMs } = line
    const timing = mayBatch ? active?.settings.timing : undefined
    const skip = timing && untilMs !== undefined ? { untilMs, keepaliveMs: timing.keepaliveMs } : undefined
    holdLimit = { takenAtMs, supportMs }
    manager.tell(queue.allowWaiting(timing?.warntimeMs, skip))
    post({ type: 'alive', activeAtMs })
    tellWatchdog() // at once: the manager might have extended the deadline just before `bin/watchdog` resets the host
  }

  function useReport({ report, activeAtMs }: Extract<ToBeat, { type: 'report' }>): void {
    manager.tell(queue.allowWaiting(undefined))
    const next = fromWire(report, lastReport)
    if (next === undefined) log('ignored a report from tandemd: it has only changes, and no earlier report is known')
    else post({ type: 'report', report: next, activeAtMs })
    lastReport = next
  }

  /**
   * Tells the peers that this node has stopped its groups and left the cluster. `bin/last-resort` requests this after the manager
   * has died. All later heartbeats repeat it, so a lost heartbeat does no harm.
   */
  function leaveForManager(): void {
    const { report, managerSeenAtMs } = state
    if (report === undefined) return
    const claims = new Map([...report.claims].map(([group, claim]) => [group, { ...claim, state: 'stopped' as const }]))
    post({ type: 'report', report: { ...report, leaving: true, left: true, claims }, activeAtMs: managerSeenAtMs })
  }

  function configure(settings: BeatSettings): void {
    const next = activate({ ...settings, keys: settings.keys ?? active?.settings.keys })
    if (typeof next === 'string') {
      log(next)
      return active === undefined ? exit(1) : undefined
    }
    active = next
    post({ type: 'settings', config: configOf(settings, realtime), boot: randomBytes(16).toString('hex') })
    links.configure(settings.links, settings.avoid ?? [])
    onActive?.(settings.timing)
  }

  function tellStats(heard?: Hearing): void {
    toldStatsMs = nowMs()
    if (active !== undefined) tell({ type: 'stats', stats: stats(), ...(heard && { hearing: heard }) })
  }

  function stats(): BeatStats {
    const { gen, sent, counts, peers } = beatStats(state, nowMs())
    const { longestLateMs, pauses } = counts
    const refused = refusedOf(counts, refusals.counts())
    return {
      pid: process.pid,
      gen,
      boot: state.boot,
      sent,
      longestLateMs,
      pauses,
      refused,
      peers: peers.map(peer => ({
        ...peer,
        sources: peer.paths.flatMap(({ link }) => sources.get(peer.node)?.get(link)?.address ?? []),
      })),
      links: links.stats(),
      ...(sharesKey !== undefined && sharesKey === active?.settings.witness && { isKeyShared: true }),
      watchdog: watchdog.isOpen(),
    }
  }

  /** Waits until the last heartbeats have left, at most `farewellMs`. */
  function shutDown(): void {
    ending = true
    alarm.stop()
    const limit = setTimeout(closeAll, farewellMs)
    let closed = false
    function closeAll(): void {
      if (closed) return
      closed = true
      clearTimeout(limit)
      links.close()
      manager.close()
      watchdog.close()
      if (lease === undefined) exit(0)
      else lease.close(() => exit(0))
    }
    links.idle(closeAll)
  }

  return { end: () => post({ type: 'restart' }) }
}

/** Prepares the settings for use, and tests their signing keys. Returns an error text if the settings cannot be used. */
function activate(settings: BeatSettings): Active | string {
  const book = codebook(settings.clusterName, settings.nodes, settings.groups, fnv1a)
  if (!book.indexOf.has(settings.self)) return `the settings do not list this node, ${settings.self}`
  if (settings.keys === undefined) return 'tandemd has sent no keys for signing heartbeats'
  const keys = readKeys(settings.keys, settings.witness === settings.self ? undefined : settings.witness)
  const failed = selfTest(keys, encode(book, keys.send, selfTestDatagram(settings)))
  const veiled = veiledBooks(book, keys, settings.witness === settings.self)
  return failed === undefined ? { settings, book, veiled, keys, reportCache: new Map() } : `self-test failed: ${failed}`
}

function configOf(settings: BeatSettings, realtime: boolean): BeatConfig {
  const { self, nodes, witness, timing, links, gen, genGuessed, leaseLeftMs } = settings
  return { self, nodes, witness, timing, links: links.map(link => link.name), gen, genGuessed, realtime, leaseLeftMs }
}
