/** The connection of tandemd to the heartbeat process. Lines that arrive become events; settings and reports are sent. */

import {
  type BeatSettings,
  type BeatStats,
  type FromBeat,
  type HoldLimit,
  newHeard,
  type ToBeat,
  toWire,
} from '../../beat/lines.ts'
import { readFromBeat } from '../../beat/readLine.ts'
import type { Interface } from '../../common/hostNetwork.ts'
import { bridgeMs, hasAddresses } from '../../common/lease.ts'
import type { NodeId, Report } from '../../common/types.ts'
import type { Keys, Settings } from '../../config/settings.ts'
import type { Event } from '../../core/events.ts'
import { watchLinks } from '../../files/linkPlaces.ts'
import { type LeaseTerms, sameTerms } from '../../membership/beatState.ts'
import type { Hearing } from '../../membership/beatStats.ts'
import { judgeWithinMs } from '../../membership/membership.ts'
import type { LinkStatus, Status } from '../../protocol/status.ts'
import { nowMs } from '../../system/clock.ts'
import type { Journal } from '../host/journal.ts'
import { heartbeatKeys, heartbeatSettings } from '../state/settingsFor.ts'
import type { StateFile } from '../state/stateFile.ts'
import { generationAfter, type HeartbeatProcess, keepHeartbeatProcess } from './heartbeatProcess.ts'
import {
  type ClosedLink,
  closedLinks,
  type Listening,
  linkStatus,
  listeningOn,
  newHeartbeatTroubles,
  processStatus,
  sharedKeyProblems,
} from './linkStatus.ts'
import { readablePeers } from './readablePeers.ts'
import { newSkipping } from './readMarkSkipping.ts'

export interface HeartbeatClientOptions {
  readonly settings: Settings
  readonly stateFile: StateFile
  readonly journal: Journal
  /** The folder with the socket of the heartbeat process. */
  readonly runDir: string
  /** The path of the heartbeat program; undefined: the service manager (systemd) starts the heartbeat process. */
  readonly program: string | undefined
  readonly post: (event: Event) => void
  /** The keys in the present authkeys file. A heartbeat process without keys gets them if `settings` has none. */
  readonly presentKeys: Keys
  /** The deadtime that the peers know of this node, if that is saved. A running lease may be as long. */
  readonly knownDeadtimeMs?: number | undefined
  /** Called if neither the settings nor the heartbeat process have keys, so that no heartbeats can be sent. */
  readonly onNoKeys: () => void
  /** Called after each connection to the heartbeat process. `isOpen`: the program that feeds the watchdog device runs. */
  readonly onWatchdog?: (isOpen: boolean) => void
  readonly holdLimit?: () => HoldLimit
  /** See `skipUntilMs` in core/batching.ts. Asked when the core has had a read mark. */
  readonly skipUntilMs?: () => number
}

export interface HeartbeatClient {
  publish(report: Report): void
  /** Sets whether the heartbeat process may delay passing on heartbeats of peers that contain no change. */
  allowBatching(mayBatch: boolean): void
  /** See `leaseTerms` in core/heldAddresses.ts. */
  allow(terms: LeaseTerms | undefined): void
  /** The manager needs no read mark at the moment. */
  isSkipping(): boolean
  /** The pid of the heartbeat process; undefined if none is connected. */
  pid(): number | undefined
  status(): Status['beat']
  links(peer: NodeId): readonly LinkStatus[]
  /** The addresses from which the heartbeats of that peer come. */
  sources(peer: NodeId): readonly string[]
  closedLinks(): readonly ClosedLink[]
  listening(): Listening
  /** Heartbeats that arrive but are refused, because of a mistake in a configuration file. */
  troubles(): Status['problems']
  /** Which nodes the peers hear, by their last heartbeats; undefined unless `refresh` has just succeeded. */
  hearing(): Hearing | undefined
  /** Requests fresh statistics from the heartbeat process. Resolves when they have arrived, or after a short time limit. */
  refresh(): Promise<void>
  /** The interfaces have changed, so an alternative name in ha.cf may stand for another one. */
  placeLinks(interfaces: readonly Interface[]): void
  /**
   * Switches the heartbeat process to the keys, links and cluster name of these settings, as a trial. Resolves with the time at
   * which they took effect. With `pause`, the core gets each read mark late. It then renews its leases as usual, but neither
   * calls a peer dead nor concludes that it is cut off.
   */
  tryOut(next: Settings, pause: boolean): Promise<number>
  /**
   * Ends the trial that `tryOut` began: the heartbeat process gets its previous settings back. With `keepsPause`, a pause lasts until
   * the next call, so that the peers have time to be heard again.
   */
  restore(how?: { readonly keepsPause: boolean }): void
  /** Makes the heartbeat process send its last heartbeats and exit. Calls back when it has exited, or after a time limit. */
  end(then: () => void): void
  /** Disconnects; the heartbeat process goes on. */
  close(): void
}

type ReadMark = Extract<Event, { type: 'readMark' }>

/** How long tandemd waits for the heartbeat process to send its last heartbeats and exit. */
const endLimitMs = 1_000
const refreshLimitMs = 300
/** How long the data about which node hears which are valid. They contain ages of heartbeats, so they are soon outdated. */
const hearingLastsMs = 300
/** How long a new heartbeat process must wait at most for tandemd to save its generation (count of starts) to disk. */
const generationLimitMs = 1_000
/** Invalid lines from the heartbeat process are logged at most once in this time. */
const refusalEveryMs = 60_000

export function openHeartbeatClient(options: HeartbeatClientOptions): HeartbeatClient {
  const { settings, stateFile, journal, post } = options
  let report: Report | undefined
  /** The last report that was sent over this connection. */
  let told: Report | undefined
  let hello: Extract<FromBeat, { type: 'hello' }> | undefined
  let stats: BeatStats | undefined
  let heard: { readonly hearing: Hearing; readonly atMs: number } | undefined
  let ready = false
  /** True while a reload tries new keys or links: only the heartbeat process has the new settings. */
  let trial: { readonly pause: boolean } | undefined
  let isBatching = false
  const skipping = newSkipping(nowMs)
  let heardOf = newHeard()
  let readMark: ReadMark | undefined
  let refusedAtMs = Number.NEGATIVE_INFINITY
  let readMarkAtMs = Number.NEGATIVE_INFINITY
  let ended: (() => void) | undefined
  /** The keys in use. If authkeys has errors when a new heartbeat process starts, that process gets these keys. */
  let keysInUse = heartbeatKeys(options.presentKeys)
  let inForce: BeatSettings | undefined
  let terms: LeaseTerms | undefined
  const troubles = newHeartbeatTroubles(nowMs, is => post({ type: 'wrong-key', is }))
  const readable = readablePeers(stateFile)
  const linkWatch = watchLinks((was, links) => {
    if (!ready || trial || inForce?.links !== was) return
    inForce = { ...inForce, links }
    send({ type: 'settings', settings: inForce })
  })
  const awaitingStats: (() => void)[] = []

  let settingsAtMs = nowMs()

  function send(line: ToBeat): void {
    if (line.type === 'settings') settingsAtMs = nowMs()
    connection.send(line)
  }

  /**
   * Sends the settings. A new heartbeat process gets a new generation (count of starts), which is saved first. A heartbeat
   * process that outlived the previous tandemd keeps its generation.
   */
  async function onHello(line: Extract<FromBeat, { type: 'hello' }>): Promise<void> {
    hello = line
    if (line.watchdog !== undefined) options.onWatchdog?.(line.watchdog)
    const fresh = !line.hasSettings
    keysInUse = line.keys ?? keysInUse
    const hasKeys = settings.keys.secrets.size > 0 || keysInUse !== undefined
    if (!hasKeys) return options.onNoKeys()
    let guessed = false
    if (fresh) {
      guessed = stateFile.guessed && stateFile.kept.generation === 0
      const generation = generationAfter(stateFile.kept.generation)
      // Do not wait long for a disk that hangs: the heartbeat process sends nothing until it has settings, and the peers would
      // declare this node dead.
      await stateFile.save({ generation }, generationLimitMs).catch((error: Error) => {
        guessed = true
        journal.say(
          'CRIT',
          `the generation (count of starts) cannot be saved (${error.message}): check the disk; heartbeats start anyway`,
        )
      })
      if (hello !== line) return // the connection was lost meanwhile; the next process sends its own hello
      journal.say('info', `Heartbeat generation: ${stateFile.kept.generation}`)
    } else if (line.gen !== undefined && line.gen > stateFile.kept.generation) saveGeneration(line.gen)
    const all = heartbeatSettings(settings, Math.max(1, line.gen ?? stateFile.kept.generation), guessed)
    const deadtimeMs = Math.max(settings.timing.deadtimeMs, options.knownDeadtimeMs ?? 0)
    inForce = {
      ...all,
      ...(hasAddresses(settings) && { leaseLeftMs: Math.max(bridgeMs, deadtimeMs) }),
      keys: all.keys ?? keysInUse,
    }
    send({ type: 'settings', settings: inForce })
    ready = true
    tellTerms()
    if (report !== undefined) publish(report)
  }

  function tellTerms(): void {
    if (ready) send({ type: 'terms', terms })
  }

  /** A look at the interfaces can wait for a lock of the kernel for longer than an exact lease, so working links are left alone. */
  const maySkipLook = ({ links }: BeatStats): boolean =>
    settings.timing.exactLease === true && links.some(({ open }) => open) && links.every(({ open, own }) => open || own)

  function saveGeneration(generation: number): void {
    void stateFile.save({ generation }).catch(() => undefined) // a disk error is reported when the core next saves its state
  }

  /**
   * A read mark says that the heartbeat process has read all its sockets, and lets tandemd declare silent peers dead. So the
   * latest one is held back until the lines that arrived with it are processed: they might show that a peer is alive.
   */
  function takeReadMark(line: ReadMark): void {
    if (nowMs() - line.atMs + line.lateMs > judgeWithinMs(settings.timing)) skipping.delay()
    readMarkAtMs = line.atMs
    if (readMark === undefined) queueMicrotask(passReadMark)
    else postReadMark(readMark)
    readMark = { type: 'readMark', atMs: line.atMs, lateMs: line.lateMs }
  }

  function passReadMark(): void {
    const last = readMark
    readMark = undefined
    if (last === undefined) return
    postReadMark(last)
    // After the core, which gets its read marks in the same way.
    setImmediate(() => tellAlive(isBatching && !trial))
  }

  function postReadMark(one: ReadMark): void {
    if (trial?.pause) setTimeout(() => post(one), 1.2 * judgeWithinMs(settings.timing))
    else post(one)
  }

  function tellAlive(mayBatch: boolean): void {
    if (!mayBatch) skipping.stir()
    const skipUntilMs = skipping.begin(options.skipUntilMs?.() ?? 0)
    send({ type: 'alive', activeAtMs: nowMs(), mayBatch, skipUntilMs, ...options.holdLimit?.() })
  }

  function take(value: unknown): void {
    const line = readFromBeat(value)
    if ('problem' in line) return refuse(line.problem)
    switch (line.type) {
      case 'hello':
        heardOf = newHeard()
        told = undefined
        void onHello(line)
        return
      case 'gen':
        return saveGeneration(line.gen)
      case 'heard': {
        if (!line.heard.sameReport) skipping.stir()
        readMarkAtMs = line.heard.readMarkAtMs ?? readMarkAtMs
        const heard = heardOf(line.heard)
        if (heard !== undefined) readable.heard(heard.from, heard.gen)
        return heard && post({ type: 'heard', heard })
      }
      case 'unreadable':
        if (!readable.isRecording(line.peer, line.gen)) post({ type: 'unreadable', peer: line.peer, atMs: line.atMs })
        return
      case 'link':
      case 'unproven':
      case 'twin':
        return post(line)
      case 'readMark':
        return takeReadMark(line)
      case 'stats':
        stats = line.stats
        troubles.count(line.stats.refused)
        if (inForce && !trial && !maySkipLook(stats)) linkWatch.see(inForce.links, stats.links)
        if (line.hearing === undefined) return
        heard = { hearing: line.hearing, atMs: nowMs() }
        for (const tell of awaitingStats.splice(0)) tell()
        return
      case 'trouble':
        troubles.note(line)
        return journal.say('WARN', line.text)
      default:
        line satisfies never
    }
  }

  /** Logs an invalid message of the heartbeat process, at most once a minute, so that such messages cannot fill the log. */
  function refuse(problem: string): void {
    if (nowMs() - refusedAtMs < refusalEveryMs) return
    refusedAtMs = nowMs()
    journal.say(
      'ERROR',
      `ignored an invalid message of the heartbeat process: ${problem}; type: systemctl restart tandem-beat`,
    )
  }

  const connection: HeartbeatProcess = keepHeartbeatProcess(options.runDir, options.program, settings.realtime, {
    onLine: take,
    onLost(why) {
      ready = false
      hello = undefined
      if (ended !== undefined) return ended()
      journal.say('ERROR', `${why}; tandemd will connect to it again`)
    },
    say: (level, text) => {
      if (ended === undefined) journal.say(level, text)
    },
  })

  function publish(next: Report): void {
    report = next
    skipping.stir()
    if (!ready) return
    send({ type: 'report', report: toWire(next, told), activeAtMs: nowMs() })
    told = next
  }

  function restore({ keepsPause } = { keepsPause: false }): void {
    if (!keepsPause) trial = undefined
    if (inForce !== undefined) send({ type: 'settings', settings: inForce })
  }

  const refresh = (): Promise<void> =>
    new Promise(resolve => {
      if (!ready) return resolve()
      awaitingStats.push(resolve)
      setTimeout(resolve, refreshLimitMs)
      send({ type: 'stats?' })
    })

  return {
    publish,
    allowBatching(mayBatch) {
      if (isBatching && !mayBatch && ready) tellAlive(false)
      isBatching = mayBatch
    },
    allow(next) {
      if (sameTerms(terms, next)) return
      terms = next
      tellTerms()
    },
    isSkipping: () => nowMs() < skipping.untilMs() + settings.timing.keepaliveMs,
    pid: () => hello?.pid,
    status: () => processStatus(settings, ready, hello, stats),
    links: peer => linkStatus(settings, stats, peer),
    sources: peer => stats?.peers.find(({ node }) => node === peer)?.sources ?? [],
    listening: () => ({
      ...listeningOn(settings, stats),
      forMs: nowMs() - settingsAtMs,
      isBehind: nowMs() - Math.max(readMarkAtMs, skipping.untilMs()) > 2 * settings.timing.keepaliveMs,
    }),
    closedLinks: () => closedLinks(stats),
    troubles: () => [...troubles.problems(), ...sharedKeyProblems(settings, stats)],
    hearing: () => (heard !== undefined && nowMs() - heard.atMs < hearingLastsMs ? heard.hearing : undefined),
    refresh,
    placeLinks: interfaces => inForce && linkWatch.place(inForce.links, interfaces),
    async tryOut(next, pause) {
      trial = { pause }
      if (ready) tellAlive(false)
      const { clusterName, links, keys } = heartbeatSettings(next, 0, false)
      if (inForce !== undefined) send({ type: 'settings', settings: { ...inForce, clusterName, links, keys } })
      await refresh()
      return nowMs()
    },
    restore,
    end(then) {
      let called = false
      ended = () => {
        if (called) return
        called = true
        connection.close()
        then()
      }
      if (!connection.connected()) {
        connection.endUnconnected() // tandemd was stopped before the heartbeat process had finished starting
        return ended()
      }
      send({ type: 'end' })
      setTimeout(ended, endLimitMs)
    },
    close() {
      // Undo an unfinished trial of new keys: the next tandemd may reuse the keys of the heartbeat process, so they must work.
      if (trial) restore()
      inForce = undefined // `linkWatch` may still answer
      connection.close()
    },
  }
}
