/** Writes the nftables tables of the exact lease (gateRules.ts), and finds out when they must be written again. */
import type { Timing } from '../../common/types.ts'
import type { Clock } from '../../system/clock.ts'
import { type LongLived, type NoAnswer, patiently } from '../../system/longLived.ts'
import { buildLine, type Classes, errorIn, lengthsMs, removalLine } from './gateRules.ts'
import type { RenewerState } from './renewer.ts'

export interface Gate {
  /**
   * Without classes, deletes the tables. Resolves to false if the kernel had them like this already.
   * @param areThere whether the renewer has found tables.
   */
  write(classes: Classes, areThere: boolean): Promise<boolean | NoAnswer>
  /** Like `write`. The tables change nothing for an address that is not on this host. Calls `undo` if no `write` follows soon. */
  prepare(classes: Classes, undo: () => void): Promise<unknown>
  /** Judges by the latest renewal whether another program has changed the tables. */
  suspect(state: Pick<RenewerState, 'gateTrouble' | 'generation'>): void
  isSuspect(): boolean
  close(): void
}

export interface GateOptions {
  readonly clock: Clock
  readonly timing: Timing
  /** The child process `nft -i`, with its complaints on standard output. */
  readonly nft: LongLived
  note(text: string): void
}

interface Transaction {
  readonly line: string
  readonly result: Promise<NoAnswer | undefined>
  /** When it succeeded; undefined while it is under way. */
  atMs?: number
  /** That of the first renewal after it. */
  generation?: number
  /** No renewal has followed at once, so `generation` may include transactions of other programs. */
  wasAhead?: boolean
  isSuspect?: boolean
}

/** `nft` prints nothing after a change. This command changes nothing and prints one line. */
const endLine = 'describe ip version\n'
/** What a transaction may take on a busy host. No renewal waits for it, and a new `nft` would be slower still. */
const transactionMs = 800
/** A planned move first stops the services of the group on the other node. */
const preparedForMs = 30_000
/** After a transaction of another program, the rules are written again: it may have flushed a chain that no frame passes. */
const repairEveryMs = 10_000

export function openGate({ clock, timing, nft, note }: GateOptions): Gate {
  const ask = patiently(nft, clock, line => line.includes('payload expression'))
  let latest: Transaction | undefined
  let cancelUndo = (): void => {}

  async function transact(line: string): Promise<NoAnswer | undefined> {
    const answer = await ask(line + endLine, transactionMs)
    if ('noAnswer' in answer) return answer
    const error = errorIn(answer.lines.join('\n'))
    return error === undefined ? undefined : { noAnswer: `nft: ${error}` }
  }

  async function write(classes: Classes, areThere: boolean): Promise<boolean | NoAnswer> {
    cancelUndo()
    if (classes.size === 0 && latest === undefined && !areThere) return false
    const line = classes.size === 0 ? removalLine : buildLine(classes, lengthsMs(timing))
    if (latest?.line !== line || latest.isSuspect) latest = { line, result: transact(line) }
    const mine = latest
    const isNews = mine.atMs === undefined
    const failure = await mine.result
    if (failure !== undefined) mine.isSuspect = true
    else mine.atMs ??= clock.nowMs()
    return failure ?? isNews
  }

  return {
    write,
    prepare(classes, undo) {
      const written = write(classes, true)
      if (latest !== undefined) latest.wasAhead = true
      cancelUndo = clock.after(preparedForMs, undo)
      return written
    },
    suspect({ gateTrouble, generation }) {
      if (latest?.atMs === undefined || latest.isSuspect || latest.line === removalLine) return
      // The renewer may have looked just before the transaction, so only tables that it has seen can have been removed.
      if (gateTrouble === 'missing' && latest.generation !== undefined)
        note('another program has removed the nftables tables of the exact lease; Tandem makes them again')
      if (gateTrouble === '') latest.generation ??= generation
      const isChanged = generation !== latest.generation
      const isDue = (isChanged || latest.wasAhead === true) && clock.nowMs() - latest.atMs >= repairEveryMs
      latest.isSuspect = gateTrouble === 'missing' || (isChanged && gateTrouble !== '') || isDue
    },
    isSuspect: () => latest?.isSuspect === true,
    close() {
      cancelUndo()
      nft.close()
    },
  }
}
