/** Helpers for all parts of the testbed: time, waiting, programs, signals. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { statOf } from './processes.ts'

/** CLOCK_MONOTONIC in ms. The observer and Tandem use the same clock. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}

export function sleep(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}

/**
 * The limit of a wait that tests no guaranteed time. It leaves room for a busy machine, and is still shorter than the 30 s after which
 * the daemon repeats checks by itself, so a missed event fails the wait.
 */
export const patienceMs = 20_000

/** Waits until the condition is true. After `limitMs` it throws an error with the text `what`. */
export async function until(
  what: string,
  limitMs: number,
  condition: () => boolean | Promise<boolean>,
  everyMs = 20,
): Promise<void> {
  const end = nowMs() + limitMs
  while (!(await condition())) {
    if (nowMs() > end) throw new Error(`timed out after ${(limitMs / 1000).toFixed(1)} s, waiting for: ${what}`)
    await sleep(everyMs)
  }
}

/** Of a longer time between two answers only this much counts, because the host may have stood still. */
const longestStepMs = 500

/**
 * Returns when something has worked for `ms`, and has then answered once more, so that the timers that were due have run. A host that
 * stands still does not get there, as it would with a sleep. For daemons, use `outlast` of nodeTestbed.ts.
 * @param ask puts a question, and returns the time of the answer, or undefined if none came
 */
export async function whileAnswering(who: string, ms: number, ask: () => Promise<number | undefined>): Promise<void> {
  let workedMs = 0
  let lastMs: number | undefined
  const isPast = async (): Promise<boolean> => {
    const atMs = await ask()
    if (atMs === undefined) return false
    if (lastMs !== undefined && workedMs >= ms) return true
    workedMs += Math.max(0, Math.min(longestStepMs, atMs - (lastMs ?? atMs)))
    lastMs = atMs
    return false
  }
  await until(`${who} to work for ${ms} ms`, 3 * ms + patienceMs, isPast, 100)
}

/** Runs a program until it ends. Returns its standard output. If it fails, the error contains the command and its output. */
export function run(argv: readonly string[], input = '', limitMs = 20_000): Promise<string> {
  const [file = '', ...args] = argv
  return new Promise((resolve, reject) => {
    const child = execFile(file, args, { timeout: limitMs, killSignal: 'SIGKILL' }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout)
      else reject(new Error(`${argv.join(' ')}: ${stderr.trim() || stdout.trim() || error.message}`))
    })
    child.stdin?.on('error', () => {}) // the program ended without reading its input; its exit code is enough
    child.stdin?.end(input)
  })
}

/** The text of a file, or undefined if it cannot be read. */
export function peek(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
  }
}

/** Sends a signal to one process. Does nothing if the process has ended. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** Sends SIGCONT to a process and to its parent, because nsenter stops itself when its child is stopped. */
export function wake(pid: number): void {
  const parent = statOf(pid)?.parent ?? 0
  signal(pid, 'SIGCONT')
  if (parent > 1) signal(parent, 'SIGCONT')
}
