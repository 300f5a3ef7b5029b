/** Simulates the heartbeat links, with loss, delay, duplicates, replayed datagrams, and cuts in one or both directions. */
import { between, chance, type Random, randomFor, whole } from './random.ts'

export interface NetworkConditions {
  /** Fractions of the datagrams that are lost, and that arrive twice. */
  readonly loss: number
  readonly duplicate: number
  /** Probability that sending a datagram also causes a replay of an old, recorded one. */
  readonly replay: number
  readonly delayMs: readonly [number, number]
  /** Fraction of the datagrams that take much longer, as behind a full queue. */
  readonly slow: number
  readonly slowMs: readonly [number, number]
}

export const normalConditions: NetworkConditions = {
  loss: 0,
  duplicate: 0,
  replay: 0,
  delayMs: [0.2, 2],
  slow: 0,
  slowMs: [0, 0],
}

const recordedMax = 200

/** `Datagram` can be any type, because the network does not read the content. */
export class Network<Datagram> {
  conditions: NetworkConditions = normalConditions
  readonly counts = { lost: 0, duplicated: 0, replayed: 0, slowed: 0, cut: 0 }
  /** The directions that are cut, as `from>to/link`. */
  readonly cuts = new Set<string>()
  private readonly recorded: { readonly to: string; readonly datagram: Datagram }[] = []
  private readonly random: Random
  readonly links: readonly string[]
  private readonly after: (delayMs: number, run: () => void) => void
  private readonly arrive: (to: string, link: string, datagram: Datagram) => void

  constructor(
    seed: number,
    links: readonly string[],
    after: (delayMs: number, run: () => void) => void,
    arrive: (to: string, link: string, datagram: Datagram) => void,
  ) {
    this.random = randomFor(seed, 'network')
    this.links = links
    this.after = after
    this.arrive = arrive
  }

  /** Sends a datagram on every link. */
  send(from: string, to: string, datagram: Datagram): void {
    this.record(to, datagram)
    for (const link of this.links) this.transmit(from, to, link, datagram)
  }

  private transmit(from: string, to: string, link: string, datagram: Datagram): void {
    const { conditions, random, counts } = this
    if (this.isCut(from, to, link)) {
      counts.cut++
      return
    }
    if (conditions.replay > 0 && chance(random, conditions.replay)) this.replay(from, to, link)
    if (conditions.loss > 0 && chance(random, conditions.loss)) {
      counts.lost++
      return
    }
    this.carry(from, to, link, datagram)
    if (conditions.duplicate > 0 && chance(random, conditions.duplicate)) {
      counts.duplicated++
      this.carry(from, to, link, datagram)
    }
  }

  private carry(from: string, to: string, link: string, datagram: Datagram): void {
    const { conditions, random } = this
    const slow = conditions.slow > 0 && chance(random, conditions.slow)
    if (slow) this.counts.slowed++
    const [low, high] = slow ? conditions.slowMs : conditions.delayMs
    this.after(between(random, low, high), () => {
      if (!this.isCut(from, to, link)) this.arrive(to, link, datagram)
    })
  }

  /** Simulates an attacker who sends a recorded datagram again, sometimes to another node. */
  private replay(from: string, to: string, link: string): void {
    const old = this.recorded[whole(this.random, 0, this.recorded.length - 1)]
    if (old === undefined) return
    this.counts.replayed++
    this.carry(from, this.random() < 0.9 ? old.to : to, link, old.datagram)
  }

  /** Keeps a random sample of the sent datagrams, from which `replay` picks. */
  private record(to: string, datagram: Datagram): void {
    if (this.recorded.length < recordedMax) this.recorded.push({ to, datagram })
    else if (this.random() < 0.3) this.recorded[whole(this.random, 0, recordedMax - 1)] = { to, datagram }
  }

  isCut(from: string, to: string, link: string): boolean {
    return this.cuts.size > 0 && this.cuts.has(`${from}>${to}/${link}`)
  }

  /** Cuts or restores one direction, on one link or on all. */
  cut(from: string, to: string, link: string | undefined, on: boolean): void {
    for (const one of link === undefined ? this.links : [link]) {
      const key = `${from}>${to}/${one}`
      if (on) this.cuts.add(key)
      else this.cuts.delete(key)
    }
  }
}
