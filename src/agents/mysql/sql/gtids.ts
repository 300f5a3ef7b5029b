/**
 * Sets of transactions, written as GTIDs (global transaction ids). MariaDB numbers transactions per domain and server: `0-1-206`
 * is domain 0, server 1, number 206. MySQL writes intervals per server: `UUID:1-5:7`. This file stores both forms as intervals per
 * server, so that the same code can compare them.
 */
import type { Flavour } from './statements.ts'

/** First and last number, both included. */
type Interval = readonly [number, number]
/** Transaction numbers by `domain-server` (MariaDB) or UUID (MySQL). Intervals are sorted and do not touch; no entry is empty. */
export type Gtids = ReadonlyMap<string, readonly Interval[]>

/** Parses a list of GTIDs, and ignores all other words. */
export function parseGtids(flavour: Flavour, text: string): Gtids {
  const words = text.split(',').map(word => word.trim())
  return collect(words.flatMap(word => (flavour === 'MariaDB' ? parseMariadbWord(word) : parseMysqlWord(word))))
}

type Entry = readonly [string, Interval]

function parseMariadbWord(word: string): Entry[] {
  const [, domain, server, number] = /^(\d+)-(\d+)-(\d+)$/.exec(word) ?? []
  return number === undefined ? [] : [[`${domain}-${server}`, [1, Number(number)]]]
}

/** Parses `UUID:1-5:7`. Since MySQL 8.3, a tag can follow the UUID (`UUID:tag:1-5`); the key of the entry is then `UUID:tag`. */
function parseMysqlWord(word: string): Entry[] {
  const [uuid = '', ...parts] = word.toLowerCase().split(':')
  let name = uuid
  return parts.flatMap((part): Entry[] => {
    const [, first, last] = /^(\d+)(?:-(\d+))?$/.exec(part.trim()) ?? []
    if (first !== undefined) return [[name, [Number(first), Number(last ?? first)]]]
    name = `${uuid}:${part.trim()}`
    return []
  })
}

function collect(entries: readonly Entry[]): Gtids {
  const names = [...new Set(entries.map(([name]) => name))]
  return new Map(
    names.map(name => [name, join(entries.flatMap(([one, interval]) => (one === name ? [interval] : [])))]),
  )
}

function join(intervals: readonly Interval[]): Interval[] {
  const joined: Interval[] = []
  for (const [first, last] of intervals.toSorted((a, b) => a[0] - b[0])) {
    const before = joined.at(-1)
    if (before && first <= before[1] + 1) joined[joined.length - 1] = [before[0], Math.max(before[1], last)]
    else joined.push([first, last])
  }
  return joined
}

export const union = (...all: readonly Gtids[]): Gtids =>
  collect(all.flatMap(gtids => [...gtids].flatMap(([name, intervals]) => intervals.map((one): Entry => [name, one]))))

/** The transactions of `all` that are not in `known`. */
export function subtract(all: Gtids, known: Gtids): Gtids {
  const rest = [...all].flatMap(([name, intervals]) =>
    intervals.flatMap(interval => cut(interval, known.get(name) ?? [])).map((part): Entry => [name, part]),
  )
  return collect(rest)
}

function cut(interval: Interval, known: readonly Interval[]): Interval[] {
  return known.reduce<Interval[]>(
    (rest, [from, to]) =>
      rest.flatMap(([first, last]) =>
        [[first, Math.min(last, from - 1)] as const, [Math.max(first, to + 1), last] as const].filter(
          ([a, b]) => a <= b,
        ),
      ),
    [interval],
  )
}

export const includesAll = (gtids: Gtids, wanted: Gtids): boolean => subtract(wanted, gtids).size === 0

/**
 * Formats GTIDs as text. MySQL gets ranges of transaction numbers. MariaDB gets only the highest number of each server: its
 * servers share one sequence of numbers, so a range would include transactions of other servers.
 */
export function formatGtids(flavour: Flavour, gtids: Gtids): string {
  const words = [...gtids].map(([name, intervals]) =>
    flavour === 'MariaDB'
      ? `${name}-${intervals.at(-1)![1]}`
      : [name, ...intervals.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`))].join(':'),
  )
  return words.sort().join(',')
}

/**
 * The value of MariaDB's `gtid_binlog_state` for a database that was just copied: the last transaction of each server. The newest
 * transaction of a domain must come last: MariaDB takes it as the position of the server, and replicas continue there.
 *
 * @param state `gtid_binlog_state` of the source before the copy.
 * @param applied `gtid_slave_pos` after the copy: the newest transaction of each domain.
 */
export function binlogState(state: string, applied: string): string {
  const last = new Map<string, string>()
  for (const word of `${state},${applied}`.split(',').map(one => one.trim())) {
    const server = word.slice(0, word.lastIndexOf('-'))
    last.delete(server) // a Map keeps the order of insertion: this makes `set` put the server last
    if (word !== '') last.set(server, word)
  }
  return [...last.values()].join(',')
}

/**
 * Whether `position` is at or after `target`. For MariaDB, compares the highest number in each GTID domain, and ignores server IDs.
 */
export function hasReached(flavour: Flavour, position: string, target: string): boolean {
  if (flavour === 'MySQL') return includesAll(parseGtids(flavour, position), parseGtids(flavour, target))
  const [here, there] = [numbersByDomain(position), numbersByDomain(target)]
  return [...there].every(([domain, number]) => (here.get(domain) ?? 0) >= number)
}

export function isSamePosition(flavour: Flavour, one: string, other: string): boolean {
  const [a, b] = [parseGtids(flavour, one), parseGtids(flavour, other)]
  return includesAll(a, b) && includesAll(b, a)
}

/** MariaDB: the highest number in each GTID domain. */
export function numbersByDomain(text: string): Map<string, number> {
  const highest = new Map<string, number>()
  for (const word of text.split(',')) {
    const [, domain = '', number] = /^(\d+)-\d+-(\d+)$/.exec(word.trim()) ?? []
    if (number !== undefined) highest.set(domain, Math.max(highest.get(domain) ?? 0, Number(number)))
  }
  return highest
}

/** Whether `server` (a server ID or UUID) wrote the transactions that a `Gtids` map stores under the key `name`. */
export const isWrittenBy = (flavour: Flavour, name: string, server: string): boolean =>
  flavour === 'MariaDB' ? name.endsWith(`-${server}`) : name === server || name.startsWith(`${server}:`)
