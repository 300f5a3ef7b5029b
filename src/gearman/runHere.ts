/** Runs a job of Nagios on this host, as Nagios' own workers do. */
import { constants } from 'node:os'
import { setImmediate as nextRound } from 'node:timers/promises'
import { signalGroup } from '../system/processes.ts'
import { startProcess } from '../system/program.ts'
import { fieldsOf, mostOutputLength, type QueryJob, type QueryResult } from './querySocket.ts'

/** A program that the command left in the background may keep the output open. Wait this long for the rest of the output. */
const afterExitMs = 1_000

let lastStart: Promise<void> = Promise.resolve()

/** The time limit starts with the command. At the limit, or on `cancel`, the whole process group is killed. Never rejects. */
export function runHere(job: QueryJob, cancel: AbortSignal): Promise<QueryResult> {
  // `spawn` blocks until the child runs. With one start in each round of the event loop, results still pass during a burst.
  lastStart = lastStart.then(() => nextRound())
  return lastStart
    .then(() => run(job, cancel))
    .catch((error: Error) => ({
      waitStatus: 3 << 8,
      stdout: `UNKNOWN: tandem-gearman cannot start the check: ${error.message}`,
      stderr: '',
    }))
}

const run = (job: QueryJob, cancel: AbortSignal): Promise<QueryResult> =>
  new Promise((resolve, reject) => {
    cancel.throwIfAborted()
    const env = { ...process.env, ...fieldsOf(job.environment.split('\n')) }
    const child = startProcess('/bin/sh', ['-c', job.command], {
      detached: true,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    child.on('error', reject)
    if (child.pid === undefined) return
    const output = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const)
      child[name]?.setEncoding('utf8').on('data', (text: string) => {
        if (output[name].length < mostOutputLength) output[name] += text
      })

    const finish = (isTimedOut: boolean): void => {
      const { exitCode, signalCode } = child
      clearTimeout(timer)
      if (exitCode === null && signalCode === null) signalGroup(child.pid!, 'SIGKILL')
      child.stdout?.destroy()
      child.stderr?.destroy()
      const waitStatus = exitCode === null ? constants.signals[signalCode ?? 'SIGKILL'] : exitCode << 8
      resolve({ ...output, waitStatus, isTimedOut })
    }
    let timer = setTimeout(finish, job.timeoutMs, true)
    cancel.addEventListener('abort', () => finish(false))
    child.on('close', () => finish(false))
    child.on('exit', () => {
      clearTimeout(timer)
      timer = setTimeout(finish, afterExitMs, false)
    })
  })
