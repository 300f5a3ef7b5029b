/** Runs one `ping` program for each address of the ping nodes in ha.cf. A reply shows that this node can reach the network. */
import { isMine } from '../../common/hostNetwork.ts'
import { pingEveryMs } from '../../common/pingRule.ts'
import type { PingNode } from '../../config/settings.ts'
import { type Clock, monotonicClock } from '../../system/clock.ts'
import { toInstall } from '../../system/installAdvice.ts'
import { longLived, realChild, type SpawnChild } from '../../system/longLived.ts'
import { activeInterfaces } from './interfaces.ts'

/** A ping node has answered a request. `atMs` is the monotonic time at which the request was sent. */
export interface PingEvent {
  readonly type: 'ping'
  readonly name: string
  readonly atMs: number
}

export interface PingReply {
  /** As written in ha.cf, where it may be a name. */
  readonly address: string
  readonly from: string
  readonly atMs: number
  readonly tookMs: number
  readonly ttl: number
}

export interface PingsOptions {
  readonly pings: readonly PingNode[]
  readonly keepaliveMs: number
  readonly post: (event: PingEvent, reply: PingReply) => void
  /** Writes a problem to the log. Called only once for the same text. */
  readonly trouble: (text: string) => void
  readonly clock?: Clock
  readonly dateMs?: () => number
  readonly spawnChild?: SpawnChild
  /** Whether this host has the address. */
  readonly isMine?: (address: string) => boolean
}

export interface PingFigures {
  readonly name: string
  readonly address: string
  readonly replies: number
  /** Lines that do not look like output of ping, and damaged replies. */
  readonly invalid: number
  /** Lines that were dropped because too many came at once. */
  readonly unread: number
}

export interface Pings {
  /**
   * Faults of the setup that prevent useful pings, such as a missing `ping` program. A ping node that is just silent is not listed.
   */
  troubles(): readonly string[]
  figures(): readonly PingFigures[]
  /** Ends all programs. */
  close(): void
}

/** At most this many output lines of one ping process are read per ping interval. */
const linesMax = 50
/** The log gets at most this many different messages about one address. */
const loggedMax = 20
/** The error output of ping may arrive this long after its exit. */
const errorDelayMs = 50
/** How often tandemd checks whether a ping reply came from this host itself. Such a reply says nothing about the network. */
const ownEveryMs = 60_000

export function openPings(options: PingsOptions): Pings {
  const children = options.pings.flatMap(({ name, addresses }) => addresses.map(one => openPing(name, one, options)))
  return {
    troubles: () => children.flatMap(child => child.trouble() ?? []),
    figures: () => children.map(child => child.figures()),
    close() {
      for (const child of children) child.close()
    },
  }
}

interface Ping {
  trouble(): string | undefined
  figures(): PingFigures
  close(): void
}

function openPing(name: string, address: string, options: PingsOptions): Ping {
  const { clock = monotonicClock, spawnChild = realChild, dateMs = Date.now, isMine = isActiveHere } = options
  const { keepaliveMs, post } = options
  const intervalMs = pingEveryMs(keepaliveMs)
  const times = sendTimes(clock.nowMs, dateMs)
  let newestMs = Number.NEGATIVE_INFINITY
  let replies = 0
  let invalid = 0
  let unread = 0
  let trouble: string | undefined
  let closed = false
  let window = { fromMs: clock.nowMs(), lines: 0 }
  let ownReadAtMs = Number.NEGATIVE_INFINITY
  const own = new Set<string>()
  const told = new Set<string>()

  function tell(text: string): void {
    trouble = `ping node ${name}: ${text}`
    if (told.has(trouble) || told.size >= loggedMax) return
    told.add(trouble)
    options.trouble(trouble)
  }

  /**
   * Whether a ping reply came from this host itself, and so says nothing about the network. An address that was once found on this
   * host counts as its own for ever: without carrier the address is no longer listed, but the host still answers pings to it.
   */
  function isOwn(from: string): boolean {
    if (clock.nowMs() - ownReadAtMs >= ownEveryMs) {
      ownReadAtMs = clock.nowMs()
      if (isMine(from)) own.add(from)
    }
    return own.has(from)
  }

  function tooMany(): boolean {
    const intervals = Math.floor((clock.nowMs() - window.fromMs) / intervalMs)
    // If this process has stood still, up to two lines wait for each interval, and the newest come last.
    if (intervals > 0) window = { fromMs: clock.nowMs(), lines: -2 * (intervals - 1) }
    window.lines += 1
    return window.lines > linesMax
  }

  function take(text: string): void {
    if (closed) return
    if (tooMany()) {
      unread += 1
      return
    }
    const line = readPingLine(text)
    if (line.type === 'invalid') invalid += 1
    if (line.type !== 'reply') return
    const atMs = times.sentAtMs(line)
    if (isOwn(line.from)) return tell(`${line.from} is an address of this host; use the address of a router instead`)
    replies += 1
    trouble = undefined
    if (atMs <= newestMs) return // a duplicate, or out of order
    newestMs = atMs
    post({ type: 'ping', name, atMs }, { address, from: line.from, atMs, tookMs: line.tookMs, ttl: line.ttl })
  }

  function readError(text: string): void {
    const [, words] = /^ping6?: (.+)/.exec(text) ?? [] // the other lines explain the usage of ping
    if (!closed && words !== undefined && !words.startsWith('Warning: ')) tell(remedy(words))
  }

  function ended(why: string): void {
    if (child.missing) return tell(`ping is not installed; type: ${toInstall('iputils-ping')}`)
    // Wait a moment before reporting the exit: the error output of ping gives a better reason, and can arrive after the exit.
    clock.after(errorDelayMs, () => {
      if (!closed && trouble === undefined) tell(`ping ${address} ${why}`)
    })
  }

  const child = longLived({
    file: 'ping',
    // With `-O`, ping prints a line even for an unanswered request. So if tandemd has died, the next write fails and ping exits.
    // `-D` adds a timestamp to each line. With `-U`, the round-trip time includes delays on this host.
    args: ['-n', '-D', '-O', '-U', '-i', String(intervalMs / 1_000), '--', address],
    clock,
    spawnChild,
    always: true,
    onLine: take,
    onComplaint: readError,
    onEnd: ended,
  })
  child.wake()

  return {
    trouble: () => trouble,
    figures: () => ({ name, address, replies, invalid, unread }),
    close() {
      closed = true
      child.close()
    },
  }
}

function remedy(text: string): string {
  if (/not known|name resolution|No address associated|unknown host/i.test(text))
    return `${text}; in ha.cf, write the address of this ping node instead of its name`
  if (/invalid option|unrecognized option/i.test(text))
    return `Tandem cannot use the installed ping program (${text}); type: ${toInstall('iputils-ping')}`
  return text
}

const isActiveHere = (address: string): boolean => isMine(address, activeInterfaces())

/** What a line of the output of `ping -n -D -O -U` says. */
export type PingLine =
  | {
      readonly type: 'reply'
      readonly from: string
      readonly ttl: number
      /** When ping read the reply, by the wall clock. */
      readonly printedAtMs: number
      /** The time from sending the request until ping read the reply. Because of `-U`, it includes delays on this host. */
      readonly tookMs: number
    }
  /** Normal lines other than replies: headings, requests without an answer, errors of routers, the summary. */
  | { readonly type: 'other' }
  /** Not a line that the ping of iputils prints, or a damaged reply. */
  | { readonly type: 'invalid' }

/** Matches a valid reply, also a duplicate (`DUP!`). Other words after `ms` mark a damaged reply or a wrong sender. */
const reply =
  /^\[(\d{1,12}\.\d{1,6})\] \d+ bytes from (\S+): icmp_seq=\d+ (?:ident=\d+ )?ttl=(\d+) time=(\d{1,9}(?:\.\d+)?) ms(?: \(DUP!\))?$/
const other =
  /^(?:PING |--- |rtt |pipe \d|\d+ packets transmitted|$)|no answer yet for icmp_seq=\d+$|^(?:\[[\d.]+\] )?From \S+:? icmp_seq=/

/** A line about a reply is never longer than this. */
const longestLine = 300

export function readPingLine(line: string): PingLine {
  if (line.length > longestLine) return { type: 'invalid' }
  const [, printed, from, ttl, took] = reply.exec(line) ?? []
  if (printed === undefined || from === undefined || took === undefined) {
    return { type: other.test(line) ? 'other' : 'invalid' }
  }
  return { type: 'reply', from, ttl: Number(ttl), printedAtMs: Number(printed) * 1_000, tookMs: Number(took) }
}

/** Date.now() is rounded down to a millisecond. */
const dateStepMs = 1

/** Converts the wall clock times that ping prints to the monotonic clock. */
export interface SendTimes {
  /**
   * Estimates when the request was sent. The result may be too early, but never too late, even if the line is read late or ping
   * itself was paused. Otherwise an old reply would look fresh.
   */
  sentAtMs(reply: { readonly printedAtMs: number; readonly tookMs: number }): number
}

/** Creates a converter from the wall-clock times that ping prints to the monotonic clock. `dateMs` reads the wall clock. */
export function sendTimes(nowMs: () => number, dateMs: () => number): SendTimes {
  const offset = (): number => dateMs() + dateStepMs - nowMs()
  let offsetBeforeMs = offset()
  return {
    sentAtMs({ printedAtMs, tookMs }) {
      const offsetMs = offset()
      // If the wall clock has jumped, it is unknown whether ping printed the line before or after the jump. Use the offset that
      // gives the earlier time, so that an old reply never looks fresh.
      const readMs = printedAtMs - Math.max(offsetMs, offsetBeforeMs)
      offsetBeforeMs = offsetMs
      return Math.min(readMs, nowMs()) - tookMs
    },
  }
}
