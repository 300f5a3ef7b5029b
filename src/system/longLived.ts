/** Child processes that run as long as the manager, such as `ip -batch` and `ip monitor`. */

import { atDeadline, type Clock } from './clock.ts'
import { notInstalled } from './installAdvice.ts'
import { lineSplitter } from './lines.ts'
import { signalGroup } from './processes.ts'
import { fixedEnvironment, startProcess } from './program.ts'

export interface Child {
  write(text: string): void
  endInput?(): void
  /** Sends SIGKILL to the child and its process group. Input that the child has not read yet is lost. */
  kill(): void
}

export interface ChildEvents {
  /** A line of standard output. */
  line(text: string): void
  /** A line of standard error. */
  complaint(text: string): void
  /** Called once, when the child has ended or could not be started. `missing`: the program is not installed. */
  ended(why: string, missing: boolean): void
}

export type SpawnChild = (file: string, args: readonly string[], events: ChildEvents) => Child

export interface ChildAnswer {
  readonly lines: readonly string[]
  /** Lines of standard error. More may arrive shortly after the answer. */
  readonly complaints: readonly string[]
}

export interface NoAnswer {
  /** Why the child process did not answer. */
  readonly noAnswer: string
  /**
   * Set if the child was killed for being late; resolves when it has ended. Until then it may still carry out a command: a process
   * that waits for a lock of the kernel dies only after its system call.
   */
  readonly ended?: Promise<void>
}

interface Patience {
  /** Replaces `answerWithinMs` for this question. */
  readonly withinMs?: number
  /** When this signal is aborted, the question is not sent, or the child that has it is killed. */
  readonly cancel?: AbortSignal
}

export interface LongLived {
  /** Sends the text to the child, and collects its output until `isLast` returns true for a line. Concurrent calls are queued. */
  ask(text: string, isLast: (line: string) => boolean, patience?: Patience): Promise<ChildAnswer | NoAnswer>
  /** Starts the child if it is not running. */
  wake(): void
  /** Ends the child, as if it had ended by itself. */
  replace(why: string): void
  readonly missing: boolean
  close(): void
}

export interface LongLivedOptions {
  readonly file: string
  readonly args: readonly string[]
  readonly clock: Clock
  readonly spawnChild?: SpawnChild
  /** A child that does not answer in time is killed, and the next question starts a new one. */
  readonly answerWithinMs?: number
  /** Restart the child after this many lines of commands. `ip -batch` of iproute2 6.1 keeps 4 KiB for each change. */
  readonly replaceAfter?: number
  /** Called for each line that arrives while no question waits for its answer. */
  readonly onLine?: (line: string) => void
  /** True: restart the child as soon as it ends. Otherwise the next call of `ask` restarts it. */
  readonly always?: boolean
  readonly onEnd?: (why: string) => void
}

export const usualAnswerMs = 200
const longestAnswerMs = 15_000

/** The time limit after a child has missed this one. A program that is slow every time would never meet a fixed limit. */
export const longerAnswerMs = (missedMs: number): number => Math.min(longestAnswerMs, 4 * missedMs)

/** Limits restarts of the child: this many without delay, and after that one per second. */
const burst = 5
const refillMs = 1_000

interface Question {
  readonly isLast: (line: string) => boolean
  readonly lines: string[]
  readonly complaints: string[]
  readonly settle: (answer: ChildAnswer | NoAnswer) => void
}

export function longLived(options: LongLivedOptions): LongLived {
  const { file, args, clock, answerWithinMs = usualAnswerMs, spawnChild = realChild } = options
  let child: Child | undefined
  let question: Question | undefined
  let queue: Promise<unknown> = Promise.resolve()
  let missing = false
  let closed = false
  let commands = 0
  let startsLeft = burst
  let refilledAtMs = clock.nowMs()
  let cancelRestart = (): void => {}
  /** For each child that was killed for being late: what to call when it has ended. */
  const dying = new Map<Child, () => void>()

  function refill(): void {
    const gained = Math.floor((clock.nowMs() - refilledAtMs) / refillMs)
    startsLeft = Math.min(burst, startsLeft + gained)
    refilledAtMs += gained * refillMs
  }

  function mayStart(): boolean {
    refill()
    if (startsLeft < 1) return false
    startsLeft -= 1
    return true
  }

  function start(): Child | undefined {
    if (child || closed || missing || !mayStart()) return child
    const mine: Child = spawnChild(file, args, {
      line(text) {
        if (child !== mine) return
        if (!question) return options.onLine?.(text)
        question.lines.push(text)
        if (question.isLast(text)) question.settle({ lines: question.lines, complaints: question.complaints })
      },
      complaint(text) {
        if (child === mine) question?.complaints.push(text)
      },
      ended(why, notThere) {
        dying.get(mine)?.()
        dying.delete(mine)
        if (child !== mine) return
        child = undefined
        missing ||= notThere
        ended(why)
      },
    })
    child = mine
    commands = 0
    return mine
  }

  /**
   * Restarts the child after `replaceAfter` commands. Called right after an answer, so that the next `ask` finds a running child.
   */
  function replaceOld(asked: string): void {
    if (options.replaceAfter === undefined) return
    commands += asked.trimEnd().split('\n').length
    if (commands < options.replaceAfter) return
    refill()
    if (startsLeft < burst - 1) return // the others are for a child that fails
    const old = child
    child = undefined
    old?.kill()
    start()
  }

  function ended(why: string, late: Pick<NoAnswer, 'ended'> = {}): void {
    question?.settle({ noAnswer: `${file} ${why}`, ...late })
    if (closed) return
    options.onEnd?.(why)
    if (!options.always || missing) return
    cancelRestart()
    cancelRestart = clock.after(startsLeft > 0 ? 0 : refillMs, () => wake())
  }

  function wake(): void {
    if (!start() && options.always && !closed && !missing) cancelRestart = clock.after(refillMs, () => wake())
  }

  function put(
    text: string,
    isLast: (line: string) => boolean,
    { withinMs = answerWithinMs, cancel: signal }: Patience,
  ): Promise<ChildAnswer | NoAnswer> {
    if (signal?.aborted) return Promise.resolve({ noAnswer: `${file} was not asked` })
    const writer = start()
    if (!writer) {
      const why = closed
        ? 'was stopped, because Tandem is exiting'
        : `ended ${burst} times in a row, and is started again in a second`
      return Promise.resolve({ noAnswer: missing && !closed ? notInstalled(file) : `${file} ${why}` })
    }
    return new Promise(resolve => {
      let cancel = (): void => {}
      question = {
        isLast,
        lines: [],
        complaints: [],
        settle(answer) {
          cancel()
          question = undefined
          resolve(answer)
          if (!('noAnswer' in answer)) replaceOld(text)
        },
      }
      const mine = question
      const giveUp = (why: string): void => {
        if (question !== mine) return
        child = undefined
        const gone = new Promise<void>(resolve => void dying.set(writer, resolve))
        writer.kill()
        ended(why, { ended: gone })
      }
      signal?.addEventListener('abort', () => giveUp('was no longer needed, killed'))
      // Not in `ownTime`: the lifetime that `ip` gives an address is computed from the end of this limit.
      cancel = atDeadline(clock, withinMs, () => giveUp(`did not answer within ${withinMs} ms, killed`))
      writer.write(text)
    })
  }

  return {
    ask(text, isLast, patience = {}) {
      const answer = queue.then(() => put(text, isLast, patience))
      queue = answer
      return answer
    },
    wake,
    replace(why) {
      const old = child
      child = undefined
      old?.kill()
      if (old !== undefined) ended(why)
    },
    get missing() {
      return missing
    },
    close() {
      closed = true
      cancelRestart()
      const last = child
      child = undefined
      last?.kill()
      question?.settle({ noAnswer: `${file} was stopped, because Tandem is exiting` })
    },
  }
}

/** Asks a child with a time limit that grows while the child misses it. `moreMs` is added to the limit of one question. */
export function patiently(child: LongLived, clock: Clock, isLast: (line: string) => boolean) {
  let withinMs = usualAnswerMs
  return async (text: string, moreMs = 0): Promise<ChildAnswer | NoAnswer> => {
    const sentMs = clock.nowMs()
    const answer = await child.ask(text, isLast, { withinMs: withinMs + moreMs })
    if (!('noAnswer' in answer)) withinMs = clock.nowMs() - sentMs < usualAnswerMs / 4 ? usualAnswerMs : withinMs
    else if (answer.ended !== undefined) withinMs = Math.min(longerAnswerMs(withinMs), 3_000)
    return answer
  }
}

/** A child is killed if it prints a line with more characters than this. No valid answer is that long. */
const longestLine = 16 * 1024 * 1024

export const realChild: SpawnChild = (file, args, events) => {
  // The child is detached, so that Ctrl-C in the manager's terminal does not reach it. It ends when its standard input is closed.
  const child = startProcess(file, args, { stdio: 'pipe', cwd: '/', env: fixedEnvironment(), detached: true })
  let over = false
  const end = (why: string, missing = false): void => {
    if (over) return
    over = true
    events.ended(why, missing)
  }
  const kill = (): void => {
    // The program may be a script, whose children would carry out the commands later.
    if (!over && child.pid !== undefined && !signalGroup(child.pid, 'SIGKILL')) child.kill('SIGKILL')
  }
  if (child.stdout) splitLines(child.stdout, events.line, kill)
  if (child.stderr) splitLines(child.stderr, events.complaint, kill)
  child.stdin?.on('error', kill)
  child.on('error', (error: NodeJS.ErrnoException) => end(error.message, error.code === 'ENOENT'))
  child.on('exit', (code, signal) => end(signal ? `was killed by ${signal}` : `ended with exit code ${code}`))
  return { write: text => void child.stdin?.write(text), endInput: () => void child.stdin?.destroy(), kill }
}

export function splitLines(stream: NodeJS.ReadableStream, line: (text: string) => void, tooLong: () => void): void {
  stream.setEncoding('utf8')
  stream.on('error', () => {})
  stream.on('data', lineSplitter(longestLine, line, tooLong))
}
