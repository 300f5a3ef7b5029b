/** Measures with ping what tandemd will find: the gaps of a ping node, and those between the hosts. */
import { subnetOf } from '../../common/hostNetwork.ts'
import { hasPassedNoRouter, pingRetryMs } from '../../common/pingRule.ts'
import { graceMs } from '../../daemon/network/pingAnswers.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { resultIfReached } from './steps.ts'
import { timingOf } from './times.ts'

/** As quickly as tandemd repeats a probe at the shortest times. So single losses count as little as they will then. */
const everyMs = Math.round(pingRetryMs(timingOf('addresses')))
/** A ping node that answers all probes of the short trial needs no long one. */
const [short, long] = [25, 150]

interface Trial {
  readonly isComplete: boolean
  readonly gapMs: number
  readonly longestGapMs: number
  readonly tripMs: number
  readonly hasPassedNoRouter: boolean
}

/** A reply in the output of `ping -n -D -U`. Other words after `ms` mark a duplicate, a damaged reply or a wrong sender. */
const replyLine = /^\[([\d.]+)\] \d+ bytes from \S+: icmp_seq=\d+ (?:ident=\d+ )?ttl=(\d+) time=([\d.]+) ms$/gm

/** Reads the output of ping for so many probes; undefined: it has no answer. */
export function readTrial(output: string, count: number): Trial | undefined {
  const replies = [...output.matchAll(replyLine)].map(([, printed, ttl, took]) => ({
    printedAtMs: Number(printed) * 1_000,
    ttl: Number(ttl),
    tookMs: Number(took),
  }))
  const sent = replies.map(({ printedAtMs, tookMs }) => printedAtMs - tookMs)
  if (replies.length === 0) return undefined
  const gaps = replies.slice(1).map(({ printedAtMs }, at) => printedAtMs - sent[at]!)
  const restMs = count * everyMs - (sent.at(-1)! - sent[0]!)
  const [longestMs = 0, secondMs = 0] = [...gaps, restMs].sort((a, b) => b - a)
  const trips = replies.map(({ tookMs }) => tookMs).sort((a, b) => a - b)
  return {
    isComplete: replies.length >= count,
    // One long gap may be a pause of this machine, unless it has taken most of the time.
    gapMs: longestMs > (count * everyMs) / 2 ? longestMs : secondMs,
    longestGapMs: longestMs,
    tripMs: trips[trips.length >> 1]!,
    hasPassedNoRouter: replies.every(({ ttl }) => hasPassedNoRouter(ttl)),
  }
}

/** @param mayBeMute a firewall may drop all pings. The long trial would then only cost time. */
async function trialFrom({ remote }: Machine, address: string, mayBeMute = false): Promise<Trial | undefined> {
  const tryWith = async (count: number): Promise<Trial | undefined> => {
    const pace = ['-i', String(everyMs / 1_000), '-c', String(count), '-W', '2']
    return readTrial((await resultIfReached(remote, ['ping', '-n', '-D', '-U', ...pace, '--', address])).stdout, count)
  }
  const first = await tryWith(short)
  return (first?.isComplete ?? mayBeMute) ? first : ((await tryWith(long)) ?? first)
}

/** The longest gap between the answers of these hosts, pauses of the machines included; undefined: one does not answer ping. */
export async function gapBetween(
  paths: readonly (readonly [from: Machine, address: string])[],
): Promise<number | undefined> {
  const trials = await Promise.all(paths.map(([machine, address]) => trialFrom(machine, address, true)))
  return trials.includes(undefined) ? undefined : Math.max(...trials.map(trial => trial!.longestGapMs))
}

async function gapFrom(machine: Machine, address: string, mayFill: boolean): Promise<number> {
  const { interfaces } = machine
  const trial = await trialFrom(machine, address)
  if (trial === undefined) return 0
  const isNeighbour = trial.hasPassedNoRouter && subnetOf({ address }, { interfaces, routes: [] }) !== undefined
  return mayFill && isNeighbour && trial.gapMs < graceMs / 2 ? trial.tripMs + everyMs : trial.gapMs
}

/**
 * The gap between its answers, from the machine for which it is longer; 0 if no machine could measure it. Beside an IPv6 service
 * address, tandemd lets no ARP fill the gaps (`mayCountLink`).
 */
export async function pingGapMs(pair: Pair, address: string, service: string): Promise<number> {
  const mayFill = address.includes(':') || !service.includes(':')
  const gaps: number[] = []
  // One after the other, because a router may limit its answers to all hosts together.
  for (const machine of pair) gaps.push(await gapFrom(machine, address, mayFill))
  return Math.max(...gaps)
}
