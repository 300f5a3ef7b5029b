/** Keeps one connection to Nagios for each check program, through reloads and restarts of Nagios. */
import { stat } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { recheck } from './lostChecks.ts'
import type { NagiosConfig } from './nagiosConfig.ts'
import { type QueryJob, type QueryResult, type Registration, register } from './querySocket.ts'

/** A stop waits this long for a moment without open jobs. A program that is used all the time has no such moment. */
export const stopWithinMs = 10_000
const lookEveryMs = 500
const nowS = (): number => Math.floor(Date.now() / 1000)

interface Surroundings {
  run(job: QueryJob, cancel: AbortSignal): Promise<QueryResult>
  log(line: string): void
  readonly stop: AbortSignal
}

/** Serves Nagios until `stop` is aborted and all connections are closed. */
export async function serve(nagios: NagiosConfig, { run, log, stop }: Surroundings): Promise<void> {
  const connections = new Map<string, Registration>()
  let [programs, objectsVersion, lastReport] = [new Set<string>(), '', '']
  /** When checks may have been lost. The previous bridge may have been killed, so each start counts. */
  let loss: { readonly atS: number; statusMs?: number } | undefined = { atS: nowS() }

  function report(line: string): void {
    if (line !== lastReport) log(line)
    lastReport = line
  }
  const wait = (error: Error): void => report(`waiting for Nagios: ${error.message}`)

  async function connect(): Promise<void> {
    const { mtimeMs, size } = await stat(nagios.objectsFile)
    if (`${mtimeMs} ${size}` !== objectsVersion) [programs, objectsVersion] = [nagios.programs(), `${mtimeMs} ${size}`]
    if (programs.size === 0) report(`${nagios.objectsFile} names no check program that workers can run`)
    for (const [program, connection] of connections) if (!programs.has(program)) connection.closeWhenIdle()
    for (const program of programs) {
      if (connections.has(program)) continue
      const connection = register(nagios.querySocket, program, {
        run,
        registered: () => report(`connected to ${nagios.querySocket}; check programs: ${programs.size}`),
        closed({ unanswered, error }) {
          connections.delete(program)
          if (error !== undefined) wait(error)
          if (unanswered > 0 && (stop.aborted || !programs.has(program))) loss = { atS: nowS() }
        },
      })
      connections.set(program, connection)
    }
  }

  /** Reads status.dat at once, for speed, and again when Nagios has written it after the loss, because only that one is complete. */
  async function repeatLostChecks(): Promise<void> {
    const current = loss
    if (current === undefined) return
    const { mtimeMs } = await stat(nagios.statusFile)
    if (mtimeMs === current.statusMs) return
    const count = await recheck(nagios, current.atS)
    if (count > 0) log(`checks that were due and are scheduled again: ${count}`)
    current.statusMs = mtimeMs
    if (mtimeMs >= (current.atS + 1) * 1000 && loss === current) loss = undefined
  }

  while (!stop.aborted) {
    await connect().catch(wait)
    // While Nagios is down, `connect` has reported that. The next round tries again.
    await repeatLostChecks().catch(error => /^(ENOENT|ENXIO)$/.test(error.code) || wait(error))
    await sleep(lookEveryMs, undefined, { signal: stop }).catch(() => undefined)
  }

  const giveUpAtMs = performance.now() + stopWithinMs
  for (const connection of connections.values()) connection.closeWhenIdle()
  while (connections.size > 0 && performance.now() < giveUpAtMs) await sleep(20)
  for (const connection of connections.values()) connection.close()
  while (connections.size > 0 && performance.now() < giveUpAtMs + 1_000) await sleep(20)
  if (connections.size > 0) loss = { atS: nowS() }
  await repeatLostChecks().catch(() => undefined) // A Nagios that is down schedules all checks at its start.
}
