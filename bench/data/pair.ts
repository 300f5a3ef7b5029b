/** What the benchmark needs of a pair with data. */
import type { HistoryRecord } from '../../src/protocol/record.ts'
import type { Pace } from '../../src/tools/setup/times.ts'
import type { Guards } from '../../test/lab/setupFiles.ts'

/** `power`, `freeze`: of the primary. `partner`: the other node loses its power. */
export const dataFaults = ['power', 'freeze', 'partner'] as const
export type DataFault = (typeof dataFaults)[number]

export const protections = {
  witness: { hasWitness: true, hasBoards: false },
  boards: { hasWitness: false, hasBoards: true },
  both: { hasWitness: true, hasBoards: true },
} as const satisfies Record<string, Guards>

export interface TandemPlayer {
  readonly name: string
  /** A built source tree. */
  readonly tree: string
  readonly pace: Pace
  /** `proved`: the turn that `tandem setup --prove` writes. */
  readonly fenceTurnS?: number | 'proved' | undefined
}

export interface PacemakerPlayer {
  readonly name: string
  /** Undefined: the default of corosync. */
  readonly tokenMs?: number
}

export type Player = TandemPlayer | PacemakerPlayer

/** The end of a phase. */
export interface Mark {
  readonly phase: string
  readonly atMs: number
}

/** Times of the wall clock. */
export interface Round {
  readonly faultAtMs: number
  /** Of the first write that was sent after the fault. */
  readonly confirmedAtMs: number
  /** From the log of the node that has confirmed it. */
  readonly marks: readonly Mark[]
}

/** Throws if a confirmed write is lost. */
export type Play = (fault: DataFault) => Promise<Round>

export interface DataPair {
  /** Gives the hosts to this player, with the data that they had at first. */
  handTo(player: Player, guards: Guards): Promise<Play>
  close(): void
}

const phaseOfCode: Readonly<Record<string, string>> = { 'node-dead': 'silence', fenced: 'fencing' }

/** @param text lines of Tandem's history */
export const marksInHistory = (text: string): Mark[] =>
  (text.match(/^\{.*\}$/gm) ?? []).flatMap(line => {
    const { time, code, job } = JSON.parse(line) as HistoryRecord
    const phase = job?.op === 'start' && job.ok ? job.resources[0]!.split('::')[0] : phaseOfCode[code]
    return phase === undefined ? [] : { phase, atMs: Date.parse(time) }
  })
