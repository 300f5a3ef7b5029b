/**
 * The ping nodes of ha.cf. Each address gets steady pings (`pings.ts`), and more probes when an answer is overdue.
 * This file tells the core the answers that count (`pingAnswers.ts`), and judges their gaps (`pingGaps.ts`).
 */
import { isIP } from 'node:net'
import * as v from 'valibot'
import { tenths } from '../../common/duration.ts'
import { hasPassedNoRouter, pingEveryMs, pingLimitMs, pingRetryMs } from '../../common/pingRule.ts'
import type { Timing } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Event } from '../../core/events.ts'
import { monotonicClock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import { parseJson } from '../../system/storedFile.ts'
import { graceMs, nextProbe, noAnswers, type PingAnswers, skips, withEcho, withLinkAnswer } from './pingAnswers.ts'
import { isPoor, noGaps, type PingGaps, usualGapMs, withGap } from './pingGaps.ts'
import { openPings, type PingsOptions } from './pings.ts'
import type { LinkProbe, Reply } from './prober.ts'

type OnLink = Pick<LinkProbe, 'device' | 'from'>

export interface PingNodesOptions extends Omit<PingsOptions, 'keepaliveMs' | 'onEcho'> {
  readonly timing: Timing
  readonly post: (event: Extract<Event, { type: 'ping' }>) => void
  /** Where the address can be asked by ARP or neighbour discovery; undefined: it is behind a router. */
  readonly linkTo: (address: string) => OnLink | undefined
  /** Whether such answers may count for this address; see `PingFacts`. */
  readonly mayFill: (address: string) => boolean
  /** When the last heartbeat of a peer arrived. */
  readonly heardAtMs: () => number
  /** They survive a reload and a restart of tandemd. */
  readonly notes: Pick<TextFiles, 'read' | 'write'>
  /** Called when `whyTooPoor` or `isOnTrial` begins or ends. */
  readonly onVerdict: () => void
}

export interface PingNodes {
  troubles(): readonly string[]
  /** Why the ping nodes, taken together, would not do while the peer is silent; undefined: they would. */
  whyTooPoor(): string | undefined
  /** They have begun to answer, but not yet for so long that a limit of one echo a second would have shown. */
  isOnTrial(): boolean
  /** Their longest gap that has come again and again. */
  gapMs(): number
  /** Their addresses, as far as they are known and not those of this host. */
  addresses(): readonly string[]
  close(): void
}

/** Besides the steady pings, at most this many rounds are sent at once, and then one for each `refillMs`. */
const burst = 40
const refillMs = 80
/** How long the way to a ping node is remembered. That to a neighbour is missing only for a while, as without carrier. */
const wayLastsMs = { usual: 5_000, missing: 200 }
/** After so many requests without an answer, the ping node may have another hardware address. */
const mostMissed = 12
/** Times that allow longer gaps than this need no trial. */
const longestTrialMs = 1_500
const page = 'pings'

export function openPingNodes(options: PingNodesOptions): PingNodes {
  const { timing, post, prober, notes, heardAtMs, onVerdict, clock = monotonicClock } = options
  const limitMs = pingLimitMs(timing)
  const retryMs = pingRetryMs(timing)
  const beganMs = clock.nowMs()
  const names = options.pings.map(({ name }) => name)
  const outline = `${limitMs} ${names}`
  const noted = names.length > 0 ? readNote(notes.read(page)) : {}
  const isPeerSilent = (): boolean => clock.nowMs() - heardAtMs() >= timing.warntimeMs
  /** Gaps around this time say nothing about the ping node: this process was late, or heartbeats began or ended. */
  let disturbedAtMs = Number.NEGATIVE_INFINITY
  let wasPeerSilent = true
  /** Of all ping nodes together: the newest answer, and the gaps. */
  let newestMs = Number.NEGATIVE_INFINITY
  let gaps: PingGaps = noted.poor?.outline === outline ? { ...noted.poor.gaps, poorUntilMs: beganMs + 10_000 } : noGaps
  let why: string | undefined
  let isTried = limitMs > longestTrialMs || noted.tried === outline
  /** Since when they have answered without a gap that is too long. */
  let steadySinceMs = Number.POSITIVE_INFINITY
  let hasFilled = noted.poor?.outline === outline
  let cancelVerdict = (): void => {}
  let isClosed = false
  let written = JSON.stringify(noted)

  function writeNote(): void {
    const skipping = Object.fromEntries(addresses.flatMap(one => one.skipping()))
    const text = JSON.stringify({
      skipping,
      ...(isTried && { tried: outline }),
      ...(why !== undefined && { poor: { outline, gaps } }),
    } satisfies Note)
    if (text !== written) notes.write(page, `${text}\n`).catch(() => undefined) // the next tandemd learns it again
    written = text
  }

  const poorText = (): string =>
    `the answers of the ping node${names.length > 1 ? 's' : ''} ${listed(names)} have gaps of ${tenths(usualGapMs(gaps) / 1_000)}, and these times allow ${tenths(limitMs / 1_000)}; in ha.cf, write a ping node on the network of this host, or the times that "tandem timing" names`

  function judge(): void {
    cancelVerdict()
    const is = isPoor(gaps, clock.nowMs())
    if (is) cancelVerdict = clock.after(gaps.poorUntilMs - clock.nowMs() + 1, judge)
    if (is === (why !== undefined)) return
    why = is ? poorText() : undefined
    if (why !== undefined) options.trouble(why)
    writeNote()
    onVerdict()
  }

  function lookAtPeer(): void {
    if (isPeerSilent() === wasPeerSilent) return
    wasPeerSilent = !wasPeerSilent
    disturbedAtMs = clock.nowMs()
  }

  function goOnWithTrial(atMs: number, gapMs: number): void {
    const isFirst = !Number.isFinite(steadySinceMs)
    if (gapMs >= limitMs) steadySinceMs = atMs
    isTried = atMs - steadySinceMs >= limitMs
    if (isTried) writeNote()
    if (isTried || isFirst) onVerdict()
  }

  function count(name: string, atMs: number, arrivedAtMs: number): void {
    if (!isTried && atMs > newestMs) goOnWithTrial(atMs, arrivedAtMs - newestMs)
    post({ type: 'ping', name, atMs })
    if (atMs <= newestMs) return
    lookAtPeer()
    const before = gaps
    if (newestMs > disturbedAtMs) gaps = withGap(gaps, arrivedAtMs - newestMs, limitMs, clock.nowMs())
    newestMs = atMs
    if (gaps.poorUntilMs > before.poorUntilMs) judge()
  }

  /** On a busy host the prober needs seconds for its first answer. The gaps until then say nothing about the later ones. */
  function beginFilling(): void {
    hasFilled = true
    disturbedAtMs = clock.nowMs()
    gaps = noGaps
    judge()
  }

  function openAddress(name: string, given: string) {
    const before = noted.skipping?.[given]
    /** That of a name is known from its first echo. */
    let address = isIP(given) === 0 ? before : given
    let answers: PingAnswers =
      before === undefined ? noAnswers : { ...noAnswers, skippedAtMs: beganMs, isNeighbour: true }
    const trustedUntilMs = before === undefined ? Number.NEGATIVE_INFINITY : beganMs + graceMs
    /** Only the answer to a request for the ping node alone counts: a switch may answer a broadcast from its cache. */
    let known: { readonly hardware: string; readonly sinceMs: number; missed: number } | undefined
    let way: { readonly atMs: number; readonly link: OnLink | undefined } | undefined
    let isOwn = address !== undefined && options.isMine(address)
    let sentAtMs = beganMs
    let refilledAtMs = Number.NEGATIVE_INFINITY
    let dueAtMs = Number.POSITIVE_INFINITY
    let echoArrivedAtMs = Number.NEGATIVE_INFINITY
    let cancel = (): void => {}
    let isSkipping = before !== undefined

    function take(next: PingAnswers, arrivedAtMs: number): void {
      noteLateness()
      const isNewer = next.atMs > answers.atMs
      answers = next
      if (isNewer) count(name, next.atMs, arrivedAtMs)
      if (isSkipping !== (next.isNeighbour && skips(next, arrivedAtMs))) {
        isSkipping = !isSkipping
        writeNote()
      }
      plan()
    }

    function echoed({ sentAtMs, tookMs, ttl }: Reply): void {
      if (isClosed) return
      echoArrivedAtMs = sentAtMs + tookMs
      const isNeighbour = address!.includes(':') || hasPassedNoRouter(ttl)
      take(withEcho(answers, { sentAtMs, tookMs, isNeighbour }, timing), sentAtMs + tookMs)
    }

    function answered({ sentAtMs, hardware, isByOther }: Reply): void {
      const nowMs = clock.nowMs()
      if (isByOther || isClosed) return
      known ??= { hardware, sinceMs: nowMs, missed: 0 }
      if (sentAtMs - answers.tripMs <= known.sinceMs || (hardware !== '' && hardware !== known.hardware)) return
      known.missed = 0
      const situation = { timing, heardAtMs: heardAtMs(), mayFill: options.mayFill(address!), trustedUntilMs }
      const filled = withLinkAnswer(answers, sentAtMs, situation)
      if (!hasFilled && filled.atMs > answers.atMs) beginFilling()
      take(filled, nowMs)
    }

    function next(): ReturnType<typeof nextProbe> {
      const { atMs, needsEcho } = nextProbe(
        { ...answers, atMs: Math.max(answers.atMs, firstMs) },
        sentAtMs,
        timing,
        isPeerSilent(),
      )
      return { atMs: Math.max(atMs, refilledAtMs - (burst - 1) * refillMs), needsEcho }
    }

    function plan(): void {
      cancel()
      dueAtMs = next().atMs
      cancel = clock.after(Math.max(1, Math.ceil(dueAtMs - clock.nowMs())), probe)
    }

    function probe(): void {
      const nowMs = clock.nowMs()
      noteLateness()
      lookAtPeer()
      const { needsEcho } = next()
      sentAtMs = Math.max(nowMs, dueAtMs)
      refilledAtMs = Math.max(refilledAtMs, nowMs) + refillMs
      const lastsMs = wayLastsMs[answers.isNeighbour && way?.link === undefined ? 'missing' : 'usual']
      if (address !== undefined && (way === undefined || nowMs - way.atMs >= lastsMs)) {
        isOwn = options.isMine(address)
        way = { atMs: nowMs, link: options.linkTo(address) }
      }
      if (address !== undefined && !isOwn) send(address, way?.link, needsEcho)
      plan()
    }

    function noteLateness(): void {
      if (clock.nowMs() - dueAtMs > 2 * retryMs) disturbedAtMs = clock.nowMs()
    }

    function send(address: string, link: OnLink | undefined, needsEcho: boolean): void {
      if (needsEcho || link === undefined) prober.once({ how: 'echo', address }, { answered: echoed })
      // A ping node that is only slow sends a stream of echoes, which has no gap to fill.
      if (needsEcho && clock.nowMs() - echoArrivedAtMs < refillMs) return
      if (known !== undefined && ++known.missed > mostMissed) known = undefined
      if (link !== undefined)
        prober.once({ how: 'link', ...link, address, to: known && (known.hardware || 'one') }, { answered })
    }

    // The steady pings need a moment to start. But they may get no answer for a second from a router that skips echoes.
    const firstMs = beganMs + (isSkipping ? -limitMs : pingEveryMs(timing.keepaliveMs))
    plan()
    return {
      name,
      given,
      address: (): string[] => (address === undefined || isOwn ? [] : [address]),
      skipping: (): [string, string][] => (isSkipping && address !== undefined ? [[given, address]] : []),
      replied(from: string, reply: Reply): void {
        if (isIP(given) === 0 && from !== address) {
          address = from
          way = undefined
        }
        echoed(reply)
      },
      close(): void {
        cancel()
      },
    }
  }

  const addresses = options.pings.flatMap(({ name, addresses }) => addresses.map(one => openAddress(name, one)))
  const pings = openPings({
    ...options,
    keepaliveMs: timing.keepaliveMs,
    onEcho: ({ name, given, address }, reply) =>
      addresses.find(one => one.name === name && one.given === given)!.replied(address, reply),
  })
  if (isPoor(gaps, beganMs)) {
    why = poorText()
    judge()
  }
  return {
    troubles: pings.troubles,
    whyTooPoor: () => why,
    isOnTrial: () => !isTried && why === undefined && Number.isFinite(steadySinceMs),
    gapMs: () => usualGapMs(gaps),
    addresses: () => addresses.flatMap(one => one.address()),
    close() {
      isClosed = true
      cancelVerdict()
      pings.close()
      for (const one of addresses) one.close()
    },
  }
}

type Note = v.InferOutput<typeof note>

const numbers = v.array(v.number())
const note = v.object({
  /** The ping nodes that skip echoes: their addresses, by what ha.cf says. */
  skipping: v.exactOptional(v.record(v.string(), v.string())),
  tried: v.exactOptional(v.string()),
  poor: v.exactOptional(
    v.object({
      outline: v.string(),
      gaps: v.object({ tooLongAtMs: v.pipe(numbers, v.readonly()), longestMs: v.pipe(numbers, v.readonly()) }),
    }),
  ),
})

const readNote = (text: string | undefined): Note => parseJson(note, text) ?? { skipping: {} }
