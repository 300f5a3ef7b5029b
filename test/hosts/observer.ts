/** Starts observer.pl, reads its records, and calculates outages and overlaps from them. */
import type { Host } from './host.ts'
import { endInput, type Place, startReady } from './place.ts'
import { nowMs, run } from './shell.ts'

/** An answer to a probe of the client. `question`, `askedMs`: number and time of the probe. `index`: its address, from 0. */
export interface ProbeAnswer {
  readonly atMs: number
  readonly host: string
  readonly question: number
  readonly askedMs: number
  readonly index?: number
}

/** An address was added to a host (`held: true`) or removed from it. */
export interface Holding {
  readonly atMs: number
  readonly host: string
  readonly address: string
  readonly held: boolean
}

/** A heartbeat left the switch in the direction of the host `to`. */
export interface Beat {
  readonly atMs: number
  readonly from: string
  readonly to: string
  /** Length of the UDP payload. */
  readonly bytes: number
}

/** The client received a gratuitous ARP frame from the host. */
export interface Announcement {
  readonly atMs: number
  readonly host: string
  readonly address: string
}

/** A host answered the ARP request with the number `question` for the service address. */
export interface WhoHas {
  readonly host: string
  readonly question: number
}

export interface Observer {
  readonly answers: ProbeAnswer[]
  readonly holdings: Holding[]
  readonly beats: Beat[]
  readonly whoHas: WhoHas[]
  readonly announcements: Announcement[]
  /** The hosts on which the address is configured now. */
  holders(address: string): string[]
  /** The client sends a probe to the address every `everyMs`; 0 stops it. Several addresses are separated by commas. */
  probe(everyMs: number, address: string): void
  /** Deletes the records, except the latest heartbeats. `holders` still works. */
  forget(): void
  close(): Promise<void>
}

/** A node that shares a network namespace with others. The observer recognizes it by the source address of its heartbeats. */
export interface SimulatedNode {
  readonly name: string
  readonly address: string
}

/** Receives every line of observer.pl, for `--record`. */
export type Recorder = (line: string) => void

export async function startObserver(
  script: string,
  client: Place,
  lan: Place,
  hosts: readonly Host[],
  heartbeatPort: number,
  record: Recorder,
  simulatedNodes: readonly SimulatedNode[] = [],
): Promise<Observer> {
  const hostArgs = hosts.map(host => [host.name, host.place.netns, host.mac, host.port].join())
  const nodeArgs = simulatedNodes.map(({ name, address }) => `${name}@${address}`)
  const argv = ['perl', script, client.netns, lan.netns, String(heartbeatPort), ...hostArgs, ...nodeArgs]
  const started = await startReady([...(await realtime()), ...argv])
  const answers: ProbeAnswer[] = []
  const holdings: Holding[] = []
  const beats: Beat[] = []
  const whoHas: WhoHas[] = []
  const announcements: Announcement[] = []
  const held = new Map<string, Set<string>>()

  started.lines.on('line', line => {
    record(line)
    const [kind, at, host = '', third = '', fourth = '', fifth = ''] = line.split(' ')
    const atMs = Number(at)
    if (kind === 'R') {
      answers.push({ atMs, host, question: Number(third), askedMs: Number(fourth), index: Number(fifth) })
    }
    if (kind === 'H') beats.push({ atMs, from: host, to: third, bytes: Number(fourth) })
    if (kind === 'G') announcements.push({ atMs, host, address: third })
    if (kind === 'W') whoHas.push({ host, question: Number(third) })
    if (kind === 'A') {
      const on = held.get(fourth) ?? new Set()
      held.set(fourth, on)
      if (on.has(host) === (third === 'add')) return // a lease was renewed: no change
      third === 'add' ? on.add(host) : on.delete(host)
      holdings.push({ atMs, host, address: fourth, held: third === 'add' })
    }
  })
  return {
    answers,
    holdings,
    beats,
    whoHas,
    announcements,
    holders: address => [...(held.get(address) ?? [])],
    probe: (everyMs, address) => void started.process.stdin?.write(`probe ${everyMs} ${address}\n`),
    forget() {
      for (const list of [answers, holdings, whoHas, announcements]) list.length = 0
      beats.splice(0, Math.max(0, beats.length - 50)) // the next measurement needs the last heartbeat before the fault
    },
    close: () => endInput(started.process),
  }
}

/** The command prefix that gives a program realtime priority, below that of tandem-beat. Empty if this is not allowed. */
export async function realtime(): Promise<string[]> {
  const prefix = ['chrt', '-f', '10']
  return await run([...prefix, 'true']).then(
    () => prefix,
    () => [],
  )
}

export interface Gap {
  readonly fromMs: number
  readonly ms: number
  readonly before: string
  readonly after: string
}

/** Shorter gaps are normal between two probes. */
const minGapMs = 20

/**
 * The longest time between two consecutive answers, if it ended after `sinceMs`. `ms` is 0 if it is shorter than 20 ms.
 * If no probe was lost in the gap, the observer sent the next probe too late. Then the gap counts only from that probe.
 */
export function longestGap(answers: readonly ProbeAnswer[], sinceMs: number): Gap {
  let longest: Gap = { fromMs: sinceMs, ms: 0, before: '', after: '' }
  for (let i = 1; i < answers.length; i++) {
    const before = answers[i - 1]!
    const after = answers[i]!
    const fromMs = after.question === before.question + 1 ? Math.max(before.atMs, after.askedMs) : before.atMs
    const ms = after.atMs - fromMs
    if (after.atMs < sinceMs || ms < minGapMs || ms <= longest.ms) continue
    longest = { fromMs, ms, before: before.host, after: after.host }
  }
  return longest
}

/** True if the last `quietMs` have no gap of 80 ms or more between answers, and all answers are from the host `by`, if given. */
export function steady(answers: readonly ProbeAnswer[], quietMs: number, by?: string): boolean {
  const now = nowMs()
  const recent = answers.slice(-1000).filter(answer => answer.atMs > now - quietMs)
  const times = [now - quietMs, ...recent.map(answer => answer.atMs), now]
  return (
    times.every((time, i) => i === 0 || time - times[i - 1]! < 80) &&
    (by === undefined || recent.every(answer => answer.host === by))
  )
}

/** A period in which a host is disconnected. */
export interface Cut {
  readonly host: string
  readonly fromMs: number
  toMs: number
}

/**
 * How long, in ms, the address was on more than one host between `fromMs` and `toMs`. Disconnected hosts do not count.
 * @param first the hosts that had the address at `fromMs`
 */
export function overlapMs(
  first: readonly string[],
  holdings: readonly Holding[],
  cuts: readonly Cut[],
  fromMs: number,
  toMs: number,
): number {
  const changeTimes = [...holdings.map(change => change.atMs), ...cuts.flatMap(cut => [cut.fromMs, cut.toMs])]
  const times = [fromMs, ...changeTimes.filter(time => time > fromMs && time < toMs).sort((a, b) => a - b), toMs]
  const held = new Set(first)
  let next = 0
  let total = 0
  for (let i = 1; i < times.length; i++) {
    const from = times[i - 1]!
    const to = times[i]!
    while (next < holdings.length && holdings[next]!.atMs <= from) {
      const change = holdings[next++]!
      change.held ? held.add(change.host) : held.delete(change.host)
    }
    const isCutOff = (host: string) => cuts.some(cut => cut.host === host && cut.fromMs <= from && cut.toMs >= to)
    if ([...held].filter(host => !isCutOff(host)).length > 1) total += to - from
  }
  return total
}

/** The number of ARP requests that more than one host answered. */
export function answeredByTwo(whoHas: readonly WhoHas[]): number {
  const answered = new Map<number, Set<string>>()
  for (const { host, question } of whoHas) answered.set(question, (answered.get(question) ?? new Set()).add(host))
  return [...answered.values()].filter(hosts => hosts.size > 1).length
}
