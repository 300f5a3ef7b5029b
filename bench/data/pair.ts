/** What the benchmark needs of a pair with data and a witness. */
import type { HistoryRecord } from '../../src/protocol/record.ts'
import type { Pace } from '../../src/tools/setup/times.ts'

/** `power`, `freeze`: of the primary. `partner`: the other node loses its power. */
export const dataFaults = ['power', 'freeze', 'partner'] as const
export type DataFault = (typeof dataFaults)[number]

/** Times of the wall clock. */
export interface Round {
  readonly faultAtMs: number
  /** Of the first write that was sent after the fault. */
  readonly confirmedAtMs: number
  /** Of the node that has confirmed it. */
  readonly history: readonly HistoryRecord[]
}

export interface DataPair {
  /** Throws if a confirmed write is lost. */
  play(fault: DataFault): Promise<Round>
  close(): void
}

/** @param tree a built source tree. */
export type OpenPair = (tree: string, pace: Pace) => Promise<DataPair>

export const recordsIn = (text: string): HistoryRecord[] =>
  (text.match(/^\{.*\}$/gm) ?? []).map(line => JSON.parse(line))
