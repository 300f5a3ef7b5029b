/** The tables of the case `harm`, and its limits. */
import { cell, spread } from '../../test/hosts/stats.ts'
import { leastGapMs } from './gaps.ts'
import type { Round } from './rounds.ts'
import type { Limit } from './troubles.ts'

type Played = readonly Round[]

export interface Result {
  readonly name: string
  readonly what: string
  readonly limit: Limit
  readonly seconds?: number | undefined
  readonly pairs: Readonly<Record<string, Played>>
}

const most = { takeoverMs: 20_000, toCrash: 1.2 }

function totalOf(rounds: Played) {
  const sum = (key: 'lostMs' | 'drops' | 'moves' | 'twoHoldersMs'): number =>
    rounds.reduce((all, one) => all + one[key], 0)
  const takeovers = rounds.flatMap(({ takeover }) => takeover ?? [])
  return {
    longestGapMs: Math.max(0, ...rounds.map(one => one.longestGapMs)),
    lostMs: sum('lostMs'),
    drops: sum('drops'),
    moves: sum('moves'),
    failures: rounds.flatMap(({ failure }) => failure ?? []),
    twoHoldersMs: sum('twoHoldersMs'),
    outage: takeovers.length > 0 ? spread(takeovers.map(one => one.outageMs)) : undefined,
    afterMs: Math.max(0, ...takeovers.map(one => one.afterMs)),
  }
}

/** The median outage, divided by that of the crashes of the same pair. */
function toCrash(results: readonly Result[], pair: string, played: Played): number | undefined {
  const crashes = results.find(({ name }) => name === 'crash')?.pairs[pair]
  const [outage, ofCrash] = [totalOf(played).outage, crashes && totalOf(crashes).outage]
  return outage && ofCrash && outage.median / ofCrash.median
}

function missesOf(results: readonly Result[], { limit, pairs }: Result, pair: string): string[] {
  const played = pairs[pair]!
  const { longestGapMs, lostMs, drops, moves, twoHoldersMs, afterMs, failures } = totalOf(played)
  const byKeepalived = pairs['keepalived'] ? totalOf(pairs['keepalived']).lostMs : 0
  const ratio = toCrash(results, pair, played)
  const moved = moves > 0 && `moves: ${moves}`
  const gap = lostMs > 0 && `a gap of ${longestGapMs} ms`
  const byLimit: Record<Limit, (string | false)[]> = {
    noGap: [gap, moved],
    noDrop: [gap, drops > 0 && `drops: ${drops}`, moved],
    asKeepalived: [lostMs > byKeepalived && `${lostMs} ms lost, and ${byKeepalived} by keepalived`, moved],
    takeover: [
      afterMs > most.takeoverMs && `the other host served after ${afterMs} ms; at most ${most.takeoverMs}`,
      ratio === undefined
        ? 'no outage to compare with that of a crash'
        : ratio > most.toCrash && `the outage is ${ratio.toFixed(2)} times that of a crash; at most ${most.toCrash}`,
    ],
    none: [],
  }
  const always = [...new Set(failures), twoHoldersMs > 0 && `two holders for ${twoHoldersMs} ms`]
  return [...always, ...byLimit[limit]].filter(miss => miss !== false)
}

const row = (cells: readonly (string | number)[]): string => `| ${cells.join(' | ')} |`

function table(title: string, results: readonly Result[], columns: string[], cells: CellsOf): string[] {
  if (results.length === 0) return []
  const head = ['trouble', 'pair', 'rounds', ...columns, 'two holders, ms']
  const rows = results.flatMap(({ what, pairs }) =>
    Object.entries(pairs).map(([pair, played], at) => {
      const { failures, twoHoldersMs } = totalOf(played)
      const rounds = `${played.length}${failures.length > 0 ? `, ${failures.length} failed` : ''}`
      return row([at === 0 ? what : '', pair, rounds, ...cells(pair, played), twoHoldersMs || '–'])
    }),
  )
  return [title, '', row(head), `|${'---|'.repeat(head.length)}`, ...rows, '']
}

type CellsOf = (pair: string, played: Played) => (string | number)[]

/** @param judged the pairs to which the limits apply. */
export function harmReport(results: readonly Result[], judged: readonly string[]) {
  const failures = results.flatMap(result =>
    judged
      .filter(pair => pair in result.pairs)
      .flatMap(pair => missesOf(results, result, pair).map(miss => `${result.what}, ${pair}: ${miss}`)),
  )
  const isForGood = ({ limit }: Result): boolean => limit === 'takeover' || limit === 'none'
  const lines = [
    ...table(
      `What a client lost. Lost: the sum of all gaps of ${leastGapMs} ms or more that a fixed address of the host did not have.`,
      results.filter(one => !isForGood(one)),
      ['longest gap, ms', 'lost, ms', 'drops', 'moves'],
      (_, played) => {
        const { longestGapMs, lostMs, drops, moves } = totalOf(played)
        return [longestGapMs, lostMs, drops, moves]
      },
    ),
    ...table(
      'Take-overs. Outage: median [min..max].',
      results.filter(isForGood),
      ['outage, ms', 'to a crash', 'latest answer of the other host, ms'],
      (pair, played) => {
        const { outage, afterMs } = totalOf(played)
        return outage ? [cell(outage), toCrash(results, pair, played)?.toFixed(2) ?? '–', afterMs] : ['–', '–', '–']
      },
    ),
    ...failures.map(one => `FAILED ${one}`),
  ]
  return { text: lines.join('\n').trimEnd(), failures }
}
