/** Pings each address of the ping nodes in ha.cf steadily. A reply shows that this node can reach the network. */
import { isIP } from 'node:net'
import { pingEveryMs } from '../../common/pingRule.ts'
import type { PingNode } from '../../config/settings.ts'
import { type Clock, monotonicClock } from '../../system/clock.ts'
import { addressesOf } from '../../system/hostNames.ts'
import type { Prober, Reply } from './prober.ts'

export interface PingsOptions {
  readonly pings: readonly PingNode[]
  readonly keepaliveMs: number
  readonly prober: Prober
  /** `given`: the address as written in ha.cf, where it may be a name. */
  readonly onEcho: (of: Readonly<Record<'name' | 'given' | 'address', string>>, reply: Reply) => void
  /** Writes a problem to the log. Called only once for the same text. */
  readonly trouble: (text: string) => void
  /** Whether this host has the address. */
  readonly isMine: (address: string) => boolean
  readonly clock?: Clock
  readonly lookUp?: typeof addressesOf
}

export interface Pings {
  /** Faults of this host that prevent useful pings, such as a missing route. A ping node that is just silent is not listed. */
  troubles(): readonly string[]
  close(): void
}

/** The log gets at most this many different messages about one address. */
const loggedMax = 20
/** How often to see whether the replies come from this host itself, and so say nothing about the network. */
const ownEveryMs = 10_000
const lookUpAgainMs = 1_000

export function openPings(options: PingsOptions): Pings {
  const all = options.pings.flatMap(({ name, addresses }) => addresses.map(given => openPing(name, given, options)))
  return {
    troubles: () => all.flatMap(one => one.troubles()),
    close() {
      for (const one of all) one.close()
    },
  }
}

function openPing(name: string, given: string, options: PingsOptions): Pings {
  const { prober, isMine, clock = monotonicClock, lookUp = addressesOf } = options
  const isName = isIP(given) === 0
  let attempts = 0
  let isClosed = false
  const told = new Set<string>()
  let trouble: string | undefined
  let own = { atMs: Number.NEGATIVE_INFINITY, is: false }
  let cancel = (): void => {}

  function tell(text: string): void {
    trouble = `ping node ${name}: ${text}`
    if (told.has(trouble) || told.size >= loggedMax) return
    told.add(trouble)
    options.trouble(trouble)
  }

  function ping(address: string): void {
    function answered(reply: Reply): void {
      if (clock.nowMs() - own.atMs >= ownEveryMs) own = { atMs: clock.nowMs(), is: isMine(address) }
      if (own.is) return tell(`${address} is an address of this host; use the address of a router instead`)
      trouble = undefined
      options.onEcho({ name, given, address }, reply)
    }
    function unsent(why: string): void {
      tell(`cannot ping ${address}: ${why}`)
      if (isName) lookUpAgain() // this host may reach another address of the name
    }
    cancel = prober.repeat(
      { how: 'echo', address },
      { everyMs: pingEveryMs(options.keepaliveMs) },
      { answered, unsent },
    )
  }

  function lookUpAgain(): void {
    cancel()
    cancel = clock.after(lookUpAgainMs, () => void pingName())
  }

  async function pingName(): Promise<void> {
    const found = await lookUp(given)
    if (isClosed) return
    if (typeof found !== 'string') return ping(found[attempts++ % found.length]!)
    const why = found === 'ENOTFOUND' ? 'the name is not known' : 'no name server answers'
    tell(`${given}: ${why}; in ha.cf, write the address of this ping node instead of its name`)
    lookUpAgain()
  }

  if (isName) void pingName()
  else ping(given)
  return {
    troubles: () => (trouble === undefined ? [] : [trouble]),
    close() {
      isClosed = true
      cancel()
    },
  }
}
