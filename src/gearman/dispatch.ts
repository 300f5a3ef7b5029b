/** Decides where a job runs: on a worker if one answers, otherwise on this host. A check may run twice; the first result counts. */
import { randomUUID } from 'node:crypto'
import { decodeAnswer, encodeJob } from './jobText.ts'
import type { QueryJob, QueryResult } from './querySocket.ts'
import { openQueue } from './queue.ts'
import { runHere } from './runHere.ts'

interface Settings {
  readonly host: string
  readonly port: number
  readonly key: Buffer | undefined
  readonly resultQueue: string
  /** A check runs on this host if its command line contains one of these texts. */
  readonly local: readonly string[]
  /** Aborted when the bridge stops. The workers may be cut off by then, so all checks run on this host. */
  readonly stop: AbortSignal
}

const repeatWarningMs = 600_000

/** Returns the function that runs a job. That function never rejects. */
export function dispatcher({ host, port, key, resultQueue, local, stop }: Settings, log: (line: string) => void) {
  const sent = new Map<string, { program: string; resolve(result: QueryResult): void; alsoRunHere(): void }>()
  const warnedAtMs = new Map<string, number>()
  let problem: string | undefined = 'not connected yet'
  let areBusy = false

  function warn(line: string): void {
    if (performance.now() < (warnedAtMs.get(line) ?? -Infinity) + repeatWarningMs) return
    warnedAtMs.set(line, performance.now())
    log(line)
  }

  function allRunHere(): void {
    for (const check of sent.values()) check.alsoRunHere()
  }
  stop.addEventListener('abort', allRunHere)

  const submit = openQueue(host, port, resultQueue, {
    state(now, busy = false) {
      areBusy = busy
      if (areBusy) warn('all workers are busy, so new checks run on this host until the queue is empty; add workers')
      if (now === problem) return
      problem = now
      log(`${host}:${port}: ${now === undefined ? 'checks go to the workers' : `${now}; checks run on this host`}`)
      if (now !== undefined) allRunHere()
    },
    result(data) {
      const answer = decodeAnswer(data, key)
      if (answer === undefined) return warn('a result cannot be read; give all workers the key of --key-file')
      const check = sent.get(answer.id)
      if (check === undefined) return
      if (answer.hasRun) return check.resolve(answer.result)
      warn(`a worker cannot start ${check.program}, so the check runs on this host; install it on all workers`)
      check.alsoRunHere()
    },
  })

  return (job: QueryJob, cancel: AbortSignal): Promise<QueryResult> => {
    // A job of Mod-Gearman has no way to write a line break.
    const staysHere = !job.isCheck || ['\n', ...local].some(text => job.command.includes(text))
    if (staysHere || stop.aborted || areBusy || problem !== undefined) return runHere(job, cancel)
    return new Promise(resolve => {
      const [id, program] = [randomUUID(), job.command.split(' ')[0]!]
      let runsHere = false
      const alsoRunHere = (): void => {
        clearTimeout(timer)
        if (!runsHere) void runHere(job, cancel).then(resolve)
        runsHere = true
      }
      // A frozen worker looks like a slow check. After half of the time limit, a second run can still end within the limit.
      const timer = setTimeout(() => {
        const late = `no worker has answered ${program} within ${job.timeoutMs / 2000} s, so the check also runs on this host`
        warn(`${late}; look at the load and the key of the workers`)
        alsoRunHere()
      }, job.timeoutMs / 2)
      cancel.addEventListener('abort', () => {
        clearTimeout(timer)
        sent.delete(id)
      })
      sent.set(id, { program, resolve, alsoRunHere })
      submit(encodeJob(job, id, resultQueue, key))
    })
  }
}
