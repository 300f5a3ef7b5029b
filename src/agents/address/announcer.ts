/**
 * Tells the other hosts on the Ethernet that this host now has an IP address, by gratuitous ARP or IPv6 neighbour advertisement.
 * Repeats these announcements, because a frame can get lost.
 */
import { ipv4Number, ipv6Words } from '../../common/addresses.ts'
import type { ShownAddress } from '../../common/hostNetwork.ts'
import { type Clock, pause } from '../../system/clock.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { type LongLived, longerAnswerMs, usualAnswerMs } from '../../system/longLived.ts'

type Place = AnnouncedAddress & { readonly key: string }

export interface AnnouncedAddress extends Pick<ShownAddress, 'family' | 'address' | 'device' | 'index'> {
  readonly mac: string
  readonly isRouter: boolean
}

export interface Announcer {
  /** Announces these addresses now, after 1, 2 and 5 s, and then each minute. */
  announce(addresses: readonly string[]): void
  /** Sends one early frame for each address, while a large batch is still being added. Call `announce` when the batch is done. */
  announceOnce(addresses: readonly string[]): void
  /** Schedules an announcement once per minute, the first in a minute. Skips addresses that already have a schedule. */
  repeat(addresses: readonly string[]): void
  forget(addresses: readonly string[]): void
  close(): void
}

export interface AnnouncerOptions {
  readonly clock: Clock
  /** `bin/probe announce` */
  readonly sender: LongLived
  /** Returns the interface that has the address now; undefined if no Ethernet interface of this host has it. */
  locate(address: string): AnnouncedAddress | undefined
  /**
   * Brings `locate` up to date; undefined: it is. During a pause of this process, a lease may have ended and another node may have taken
   * the address. A frame would then draw the clients away from that node.
   */
  refresh?(addresses: readonly string[]): Promise<unknown> | undefined
  note(text: string): void
}

const repeatsMs: readonly number[] = [1_000, 2_000, 5_000]
const minuteMs = 60_000
/** The pause before the sender is asked again, after it did not answer. */
const againMs = 100
/** `announceOnce` waits this long for more addresses, because one write for many frames is faster than many writes. */
const gatherMs = 2

/** When one address is announced again. */
interface Schedule {
  readonly sinceMs: number
  readonly repeats: number
  readonly dueMs: number
}

export function announcer(options: AnnouncerOptions): Announcer {
  const { clock } = options
  const schedules = new Map<string, Schedule>()
  let cancel = (): void => {}
  /** Addresses that `announceOnce` has still to announce. */
  const waiting = new Set<string>()
  /** Addresses that `announceOnce` has already announced. The next `announce` skips their first frame. */
  let announced = new Set<string>()
  /** The announcements that the sender has not confirmed yet. */
  const underWay = new Map<AbortController, readonly string[]>()
  let withinMs = usualAnswerMs
  let isSending = false
  let saidMissing = false
  let closed = false

  const placesOf = (keys: readonly string[]): readonly Place[] =>
    keys.flatMap(key => {
      const place = options.locate(key)
      return place === undefined ? [] : { ...place, key }
    })

  /** Sends one frame for each address in `waiting`, and repeats until no more addresses have arrived there. */
  async function sendOnce(): Promise<void> {
    isSending = true
    while (waiting.size > 0 && !closed && !options.sender.missing) {
      await pause(clock, gatherMs)
      await options.refresh?.([...waiting])
      const places = placesOf([...waiting])
      waiting.clear()
      if (places.length === 0) continue
      const announcedSoFar = announced // `announce` might replace the set during the `await` below
      const frames = places.map(firstLine)
      const answer = await options.sender.ask(`${frames.join('')}.\n`, isFullStop)
      if (!('noAnswer' in answer)) for (const { key } of places) announcedSoFar.add(key)
    }
    waiting.clear()
    isSending = false
  }

  async function send(
    addresses: readonly string[],
    announcedBefore: ReadonlySet<string> = new Set(),
    sinceMs = clock.nowMs(),
  ): Promise<void> {
    const refreshing = closed ? undefined : options.refresh?.(addresses)
    if (refreshing !== undefined) await refreshing
    if (closed) return
    const places = placesOf(addresses)
    if (places.length === 0) return
    if (options.sender.missing) return withoutPerl()
    // An IPv4 address is announced with two frames. Send the first frames of all addresses first, so that each is reachable early.
    const first = places.filter(({ key }) => !announcedBefore.has(key)).map(firstLine)
    const second = places
      .filter(({ family }) => family === 4)
      .map(one => lineOf(one, arpFrame(one.mac, one.address, 'reply')))
    const attempt = new AbortController()
    const askedMs = clock.nowMs()
    underWay.set(attempt, addresses)
    const frames = `${[...first, ...second].join('')}.\n`
    const answer = await options.sender.ask(frames, isFullStop, { withinMs, cancel: attempt.signal })
    underWay.delete(attempt)
    if (options.sender.missing) return withoutPerl()
    if ('noAnswer' in answer) {
      const isLate = answer.ended !== undefined && !attempt.signal.aborted
      if (isLate) withinMs = longerAnswerMs(withinMs)
      // A sender that ends by itself would do so again; the regular repetitions are enough then.
      if ((isLate || attempt.signal.aborted) && askedMs - sinceMs < minuteMs)
        clock.after(againMs, () => void send(addresses, new Set(), sinceMs))
      if (attempt.signal.aborted || closed) return
      return options.note(
        `service addresses were not announced to the network (${answer.noAnswer}); Tandem tries again`,
      )
    }
    if (clock.nowMs() - askedMs < usualAnswerMs) withinMs = usualAnswerMs
    for (const line of answer.lines.slice(0, -1))
      options.note(`a service address was not announced to the network (${line}); Tandem tries again`)
  }

  function withoutPerl(): void {
    if (!saidMissing) options.note(`Tandem cannot announce service addresses: ${notInstalled('perl')}`)
    saidMissing = true
  }

  function plan(): void {
    cancel()
    if (closed) return
    const dueMs = Math.min(...[...schedules.values()].map(schedule => schedule.dueMs))
    if (dueMs !== Number.POSITIVE_INFINITY) cancel = clock.after(Math.max(0, dueMs - clock.nowMs()), again)
  }

  function again(): void {
    const nowMs = clock.nowMs()
    const due = [...schedules].filter(([, { dueMs }]) => dueMs <= nowMs + 20)
    for (const [address, { sinceMs, repeats }] of due) {
      const after = repeatsMs[repeats + 1]
      schedules.set(address, {
        sinceMs,
        repeats: repeats + 1,
        dueMs: after === undefined ? nowMs + minuteMs : sinceMs + after,
      })
    }
    plan()
    void send(due.map(([address]) => address))
  }

  return {
    announce(addresses) {
      const sinceMs = clock.nowMs()
      for (const address of addresses) schedules.set(address, { sinceMs, repeats: 0, dueMs: sinceMs + repeatsMs[0]! })
      plan()
      const before = announced
      announced = new Set()
      for (const address of addresses) waiting.delete(address)
      void send(addresses, before)
    },
    announceOnce(addresses) {
      for (const address of addresses) waiting.add(address)
      if (!isSending) void sendOnce()
    },
    repeat(addresses) {
      const sinceMs = clock.nowMs()
      for (const address of addresses) {
        if (!schedules.has(address))
          schedules.set(address, { sinceMs, repeats: repeatsMs.length, dueMs: sinceMs + minuteMs })
      }
      plan()
    },
    forget(addresses) {
      for (const address of addresses) schedules.delete(address)
      // A late frame would draw the clients away from the node that has the address by then.
      const forgotten = new Set(addresses)
      for (const [attempt, sent] of underWay) if (sent.some(address => forgotten.has(address))) attempt.abort()
      plan()
    },
    close() {
      closed = true
      cancel()
      schedules.clear()
      options.sender.close()
    },
  }
}

const isFullStop = (line: string): boolean => line === '.'

const lineOf = ({ index }: AnnouncedAddress, frame: string): string => `${index} ${frame}\n`

function firstLine(place: AnnouncedAddress): string {
  const { family, mac, address, isRouter } = place
  return lineOf(place, family === 4 ? arpFrame(mac, address, 'request') : advertisementFrame(mac, address, isRouter))
}

const broadcast = 'ffffffffffff'

/**
 * Gratuitous ARP (RFC 826, RFC 5227 section 3), as a request and as a reply: some network stacks learn from only one of them.
 * @param mac as in `52:54:00:12:34:56`
 */
export function arpFrame(mac: string, address: string, form: 'request' | 'reply'): string {
  const hardware = mac.replaceAll(':', '')
  const protocol = ipv4Number(address).toString(16).padStart(8, '0')
  const operation = form === 'request' ? 1 : 2
  const target = form === 'request' ? '000000000000' : hardware
  return `${broadcast}${hardware}0806000108000604000${operation}${hardware}${protocol}${target}${protocol}`
}

/** Unsolicited neighbour advertisement to all nodes, override flag set (RFC 4861 sections 4.4 and 7.2.6). */
export function advertisementFrame(mac: string, address: string, isRouter: boolean): string {
  const hardware = macBytes(mac)
  const source = ipv6Bytes(address)
  const allNodes = ipv6Bytes('ff02::1')
  const body = (checksum: number): readonly number[] => [
    ...[136, 0, ...bytesOf(checksum, 2)],
    ...[isRouter ? 0xa0 : 0x20, 0, 0, 0],
    ...source,
    ...[2, 1, ...hardware],
  ]
  const length = bytesOf(body(0).length, 4)
  const checksum = onesComplement([...source, ...allNodes, ...length, 0, 0, 0, 58, ...body(0)])
  const ipv6 = [0x60, 0, 0, 0, ...length.slice(2), 58, 255, ...source, ...allNodes]
  return hex([0x33, 0x33, 0, 0, 0, 1, ...hardware, 0x86, 0xdd, ...ipv6, ...body(checksum)])
}

const macBytes = (mac: string): readonly number[] => mac.split(':').map(part => Number.parseInt(part, 16))

function bytesOf(number: number, length: number): readonly number[] {
  return Array.from({ length }, (_, i) => (number >>> (8 * (length - 1 - i))) & 255)
}

/** The internet checksum (RFC 1071) of an even number of bytes. */
export function onesComplement(bytes: readonly number[]): number {
  let sum = 0
  for (let i = 0; i < bytes.length; i += 2) sum += (bytes[i]! << 8) | (bytes[i + 1] ?? 0)
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16)
  return ~sum & 0xffff
}

const hex = (bytes: readonly number[]): string => Buffer.from(bytes).toString('hex')

const ipv6Bytes = (address: string): readonly number[] => (ipv6Words(address) ?? []).flatMap(word => bytesOf(word, 2))
