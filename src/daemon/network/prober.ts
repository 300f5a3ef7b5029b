/** Sends all probes, through `bin/probe`: pings, ARP requests and neighbour solicitations. Replaces that program if it ends or hangs. */

import { never } from '../../common/duration.ts'
import { canonical } from '../../common/hostNetwork.ts'
import { type Clock, monotonicClock, ownTime } from '../../system/clock.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { type Child, longerAnswerMs, realChild, type SpawnChild } from '../../system/longLived.ts'
import { ownProgram } from '../../system/program.ts'

export interface EchoProbe {
  readonly how: 'echo'
  readonly address: string
  /** By default the routing table chooses the interface. */
  readonly device?: string | undefined
  readonly hops?: number | undefined
  /** For IPv4 with a device: the request goes straight to the address, whatever the routing table says. */
  readonly to?: 'neighbour'
}

/** ARP for IPv4, neighbour discovery for IPv6. */
export interface LinkProbe {
  readonly how: 'link'
  readonly address: string
  readonly device: string
  /** The source address for ARP. By default 0.0.0.0, which the proxy ARP of Linux does not answer. */
  readonly from?: string | undefined
  /** Asks only one host: for IPv4 the one with this hardware address, for IPv6 the one that the kernel knows. By default all. */
  readonly to?: string | undefined
}

export interface Reply {
  /** A link answer does not say which request it belongs to. This is the last one that was sent before it arrived. */
  readonly sentAtMs: number
  /** Of an echo. The hop limit is 0 for IPv6. */
  readonly tookMs: number
  readonly ttl: number
  /** Of a link answer. Empty if a neighbour advertisement names none. */
  readonly hardware: string
  /** The advertisement has another source than the address that was asked for, as that of a proxy has. */
  readonly isByOther: boolean
}

export interface ProbeListener {
  answered(reply: Reply): void
  unsent?(why: string): void
  /** After the last pause of a series, when all answers are read. `why`: most of its requests could not be sent. */
  over?(why: string | undefined): void
}

export interface ProbePace {
  /** By default the series has no end. */
  readonly count?: number
  readonly everyMs: number
}

export interface Prober {
  /** Sends one request. The listener gets all answers until the same probe is sent again with another listener. */
  once(probe: EchoProbe | LinkProbe, listener: ProbeListener): void
  /** Sends a series of requests, which goes on while this process is delayed. Returns a function that ends it. */
  repeat(probe: EchoProbe | LinkProbe, pace: ProbePace, listener: ProbeListener): () => void
  close(): void
}

/** The program ends after so long without a probe. */
const idleMs = 60_000
/** If it fails again and again, it is started this often. */
const restartMs = 1_000
/** After so long without a line, it is asked whether it still works. */
const quietMs = 500
/** The time for its answer, which doubles each time that it is missed. A busy host may need seconds more to start the program. */
const firstPatienceMs = 600
const startMs = 2_000

interface Order {
  readonly line: string
  readonly listener: ProbeListener
  readonly pace?: ProbePace
  why?: string
  /** It has been given to a program that has failed. */
  isRepeated?: boolean
  cancelCheck?(): void
}

const wordsOf = (probe: EchoProbe | LinkProbe): string =>
  [probe.how, canonical(probe.address), probe.device, probe.how === 'echo' ? probe.hops : probe.from].join(' ')

export function openProber(clock: Clock = monotonicClock, spawnChild: SpawnChild = realChild): Prober {
  const keys = new Map<string, number>()
  const singles = new Map<number, Order>()
  const series = new Map<number, Order>()
  let lastKey = 0
  let child: Child | undefined
  let failure = { atMs: never, restartAtMs: never, why: '' }
  /** Since when the program has had orders, and has printed nothing. */
  let unheardSinceMs: number | undefined
  let hasStarted = false
  let isDue = false
  let patienceMs = firstPatienceMs
  let cancelPatience: (() => void) | undefined
  let cancelNext = (): void => {}
  let unwritten = ''
  let isClosed = false

  function take(text: string): void {
    unheardSinceMs = undefined
    hasStarted = true
    stopWaiting()
    const [, key, time, what, rest = ''] = /^(\d+) (\d+) (\w+) (.*)$/.exec(text) ?? []
    const order = series.get(Number(key)) ?? singles.get(Number(key))
    if (order === undefined) return
    const [first = '', second] = rest.split(' ')
    const reply = { sentAtMs: Number(time), tookMs: 0, ttl: 0, hardware: '', isByOther: false }
    if (what === 'echo') order.listener.answered({ ...reply, ttl: Number(first), tookMs: Number(second) })
    else if (what === 'link') order.listener.answered({ ...reply, hardware: first, isByOther: second === '1' })
    else if (what === 'over') end(Number(key), 2 * Number(first) > order.pace!.count! ? undefined : order.why)
    else if (what === 'unsent') {
      order.why = rest
      order.listener.unsent?.(rest)
    }
  }

  function end(key: number, why: string | undefined): void {
    const order = series.get(key)
    series.delete(key)
    order?.cancelCheck?.()
    order?.listener.over?.(why)
  }

  function start(): Child {
    hasStarted = false
    let complaint: string | undefined
    const mine = spawnChild('perl', [ownProgram('probe'), 'ask'], {
      line: text => void (child === mine && take(text)),
      complaint(text) {
        complaint ??= text
      },
      ended(why, isMissing) {
        if (child === mine) fail(isMissing ? notInstalled('perl') : (complaint ?? `the program for probes ${why}`))
      },
    })
    return mine
  }

  function stopWaiting(): void {
    cancelPatience?.()
    cancelPatience = undefined
  }

  function stop(): void {
    stopWaiting()
    cancelNext()
    const last = child
    child = undefined
    unheardSinceMs = undefined
    last?.kill()
  }

  /** A series that has an end is given to one more program. */
  function fail(why: string): void {
    stop()
    const atMs = clock.nowMs()
    failure = { atMs, restartAtMs: atMs - failure.atMs < 2 * restartMs ? atMs + restartMs : atMs, why }
    for (const { listener } of [...singles.values(), ...series.values()]) listener.unsent?.(why)
    for (const [key, order] of [...series]) {
      if (order.isRepeated && order.pace!.count !== undefined) end(key, why)
      order.isRepeated = true
    }
    unwritten = ''
    if (series.size > 0) writeSoon('')
  }

  function check(): void {
    if (cancelPatience !== undefined || child === undefined) return
    child.write('hello\n')
    cancelPatience = ownTime(clock).after(patienceMs + (hasStarted ? 0 : startMs), () => {
      patienceMs = longerAnswerMs(patienceMs / 2)
      fail('the program for probes does not answer')
    })
  }

  function writeSoon(line: string): void {
    unwritten += line
    if (!isDue) queueMicrotask(write)
    isDue = true
  }

  /** A round has up to 128 probes. One write for all wakes the program once. */
  function write(): void {
    isDue = false
    cancelNext()
    if (isClosed) return
    const waitMs = failure.restartAtMs - clock.nowMs()
    if (waitMs > 0) {
      cancelNext = clock.after(waitMs, write)
      return
    }
    const all = child === undefined ? [...series.values()].map(({ line }) => line).join('') : ''
    child ??= start()
    child.write(all + unwritten)
    unwritten = ''
    unheardSinceMs ??= clock.nowMs()
    if (clock.nowMs() - unheardSinceMs >= quietMs) check()
    cancelNext = clock.after(idleMs, () => series.size === 0 && stop())
  }

  return {
    once(probe, listener) {
      if (isClosed) return
      if (clock.nowMs() < failure.restartAtMs) return listener.unsent?.(failure.why)
      const words = wordsOf(probe)
      const key = keys.get(words) ?? ++lastKey
      const line = `${key} 1 0 ${words} ${probe.to ?? ''}\n`
      keys.set(words, key)
      singles.set(key, { line, listener })
      writeSoon(line)
    },
    repeat(probe, pace, listener) {
      if (isClosed) return () => {}
      const { count, everyMs } = pace
      const key = ++lastKey
      const order: Order = { line: `${key} ${count ?? 0} ${Math.ceil(everyMs)} ${wordsOf(probe)} \n`, listener, pace }
      const checkLater = (): void => {
        order.cancelCheck = clock.after((count! + 1) * everyMs, () => {
          check()
          checkLater()
        })
      }
      if (count !== undefined) checkLater()
      series.set(key, order)
      writeSoon(child === undefined ? '' : order.line) // a new program gets all series
      return () => {
        order.cancelCheck?.()
        if (series.delete(key) && child !== undefined) writeSoon(`${key}\n`)
      }
    },
    close() {
      isClosed = true
      stop()
      for (const { cancelCheck } of series.values()) cancelCheck?.()
      series.clear()
      singles.clear()
    },
  }
}
