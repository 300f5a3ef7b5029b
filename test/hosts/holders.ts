/** Which hosts answer for a service address, and in which ways: runs holders.pl at the switch, and reads its rounds. */
import { join } from 'node:path'
import { endInput, inNetwork, type Place, startReady } from './place.ts'
import { nowMs, patienceMs, run, until } from './shell.ts'

export const ways = ['IPv4', 'IPv6', 'ARP', 'neighbour discovery'] as const
type Way = (typeof ways)[number]

export const service = { ipv4: '10.77.0.100', ipv6: 'fd77::100' }
const own = { mac: '02:00:00:77:00:fe', ipv4: '10.77.0.254', ipv6: 'fd77::fe' }
const everyMs = 5

export interface Round {
  readonly atMs: number
  /** The hosts were asked at the same moment. If the observer was interrupted, the address may have moved meanwhile. */
  readonly isAtOnce: boolean
  /** By host, the number of answers in each of `ways`. An answer that the kernel has delayed counts in a later round. */
  readonly answers: Readonly<Record<string, readonly number[]>>
}

export interface Holders {
  /** The rounds from that time until now. */
  since(fromMs: number): Promise<Round[]>
  /** Waits for a round in which this host answers in all these ways, and no other host answers. Returns its time. */
  untilOnly(host: string, asked?: readonly Way[], limitMs?: number): Promise<number>
  close(): Promise<void>
}

export const holdersIn = ({ answers }: Round): string[] =>
  Object.keys(answers).filter(host => answers[host]!.some(Boolean))

export const withTwoHolders = (rounds: readonly Round[]): Round[] =>
  rounds.filter(round => round.isAtOnce && holdersIn(round).length > 1)

export const answersOf = (rounds: readonly Round[], host: string, way: Way): number =>
  rounds.reduce((sum, { answers }) => sum + answers[host]![ways.indexOf(way)]!, 0)

/**
 * The questions to this host that got no answer. It ignores the rounds without answers at the very end, for up to 2 rounds: the kernel
 * may not have sent these answers yet.
 */
export function unanswered(rounds: readonly Round[], host: string, asked: readonly Way[] = ways): number {
  const isComplete = (round: Round): boolean => asked.every(way => answersOf([round], host, way) > 0)
  const counted = rounds.slice(0, Math.max(rounds.length - 2, rounds.findLastIndex(isComplete) + 1))
  return asked.reduce((sum, way) => sum + Math.max(0, counted.length - answersOf(counted, host, way)), 0)
}

/** The times of day at which this host did not answer, to find them in its log. */
export function silences(rounds: readonly Round[], host: string): string[] {
  const isSilent = (round?: Round): boolean => round !== undefined && answersOf([round], host, 'IPv4') === 0
  const clock = ({ atMs }: Round): string => new Date(Date.now() - nowMs() + atMs).toISOString().slice(11, 23)
  const firsts = rounds.filter((round, at) => isSilent(round) && !isSilent(rounds[at - 1]))
  const lasts = rounds.filter((round, at) => isSilent(round) && !isSilent(rounds[at + 1]))
  return firsts.map((first, at) => `${clock(first)} to ${clock(lasts[at]!)}`)
}

/** Gives the switch `br0` the addresses 10.77.0.254 and fd77::fe, and asks from there. @param macs of eth0, by host. */
export async function watchHolders(
  lan: Place,
  macs: Readonly<Record<string, string>>,
  script = join(import.meta.dirname, 'holders.pl'),
): Promise<Holders> {
  const addresses = [`${own.ipv4}/24 dev br0`, `${own.ipv6}/64 dev br0 nodad`].map(one => `addr replace ${one}\n`)
  await run(inNetwork(lan, ['ip', '-batch', '-']), `link set br0 address ${own.mac}\n${addresses.join('')}`)
  const words = ['br0', String(everyMs), ...Object.values(own), ...Object.values(service), ...Object.values(macs)]
  const observer = await startReady(inNetwork(lan, ['perl', script, ...words]))
  const rounds: Round[] = []
  observer.lines.on('line', line => {
    const [atMs = 0, tookMs = 0, ...counts] = line.split(' ').map(Number)
    const answers = Object.fromEntries(Object.keys(macs).map(host => [host, counts.splice(0, ways.length)]))
    rounds.push({ atMs, isAtOnce: tookMs < everyMs, answers })
  })
  const from = (ms: number): Round[] => rounds.slice(rounds.findLastIndex(({ atMs }) => atMs < ms) + 1)
  return {
    async since(fromMs) {
      const askedMs = nowMs()
      await until('a round of the observer', patienceMs, () => from(askedMs).length > 0)
      return from(fromMs)
    },
    async untilOnly(host, asked = ways, limitMs = patienceMs) {
      const askedMs = nowMs()
      const find = (): Round | undefined =>
        from(askedMs).find(
          round => holdersIn(round).join() === host && asked.every(way => answersOf([round], host, way) > 0),
        )
      await until(`only ${host} answers for the address`, limitMs, () => find() !== undefined).catch(error => {
        throw new Error(
          `${error.message}; the last answers (${ways.join(', ')}): ${JSON.stringify(rounds.at(-1)?.answers)}`,
        )
      })
      return find()!.atMs
    },
    close: () => endInput(observer.process),
  }
}
