/** What the manager tells systemd: that it is ready, alive, or stopping; and which units to stop after it at a shutdown. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { notifier, type Write, watchdogLine, watchdogMs } from '../../beat/serviceManager.ts'
import { nowMs } from '../../system/clock.ts'
import { replaceNow } from '../../system/durableFiles.ts'
import { readIfThere } from '../../system/optionalFiles.ts'
import { startProcess } from '../../system/program.ts'
import type { RunProgram } from '../../system/runner.ts'

export interface Service {
  /** Reports that tandemd runs and answers requests. */
  ready(): void
  /**
   * From now on systemd kills this process if `alive` is not called for a quarter of the deadtime. If `alive` has not been called
   * for a while, a timer calls `poke`. That function must make the event loop of tandemd run, which then calls `alive`.
   *
   * A new tandemd is no cure for a slow one. So after this call, and after each delay of the timer, the limit is `patientMs`, until
   * the timer has been punctual for half a deadtime.
   */
  watch(deadtimeMs: number, poke: () => void): void
  /** Called each time the core has processed all waiting events. */
  alive(): void
  /** Reports that this process is stopping. Each later call of `alive` asks systemd for more time. */
  stopping(): void
}

/**
 * While tandemd shuts down, it repeatedly asks systemd for this much more time. If it hangs and stops asking, systemd kills it.
 * This replaces the watchdog of systemd, which is off during a stop. The TimeoutStopSec of the unit has the same value.
 */
const extensionMs = 15_000

const extensionLine = (ms: number): string => `EXTEND_TIMEOUT_USEC=${Math.round(ms * 1_000)}`

/** As long as the peers wait for a manager that is not active (`managerGraceMs`). `bin/last-resort` then has a deadtime left. */
const patientMs = (deadtimeMs: number): number =>
  Math.max(watchdogMs(deadtimeMs), Math.min(Math.max(deadtimeMs, 5_000), 60_000))

/** The timer runs four times in the usual limit, so this is half a deadtime. */
const punctualRuns = 8

/**
 * Creates the link to systemd. `fd` is its connected socket; if that is not a number, nothing is sent.
 *
 * @param onPatient is called before the longer limit begins, and after it has ended.
 */
export function openService(fd: string | undefined, write?: Write, onPatient?: (is: boolean) => void): Service {
  const tell = notifier(fd, write)
  if (tell === undefined) {
    const nothing = (): void => undefined
    return { ready: nothing, watch: nothing, alive: nothing, stopping: nothing }
  }
  let moreMs = extensionMs
  let everyMs = Number.POSITIVE_INFINITY
  let toldAtMs = Number.NEGATIVE_INFINITY
  let timer: NodeJS.Timeout | undefined
  let leaves = false
  let limitMs = 0
  /** How often the timer must still be punctual; infinity while the usual limit applies. */
  let runsLeft = Number.POSITIVE_INFINITY

  return {
    ready: () => tell('READY=1'),
    watch(deadtimeMs, poke) {
      limitMs = watchdogMs(deadtimeMs)
      everyMs = limitMs / 4
      moreMs = Math.max(extensionMs, limitMs)
      let ranAtMs = nowMs()
      const bePatient = (): void => {
        runsLeft = punctualRuns
        onPatient?.(true)
        tell(watchdogLine(patientMs(deadtimeMs)), 'WATCHDOG=1')
      }
      bePatient()
      clearInterval(timer)
      timer = setInterval(() => {
        const isLate = nowMs() - ranAtMs > 2 * everyMs
        ranAtMs = nowMs()
        if (isLate) bePatient()
        else runsLeft -= 1
        if (nowMs() - toldAtMs >= everyMs) poke()
      }, everyMs)
      timer.unref()
    },
    alive() {
      if (nowMs() - toldAtMs < everyMs) return
      toldAtMs = nowMs()
      const isPunctual = runsLeft <= 0
      tell(...(isPunctual ? [watchdogLine(limitMs)] : []), 'WATCHDOG=1', ...(leaves ? [extensionLine(moreMs)] : []))
      if (!isPunctual) return
      runsLeft = Number.POSITIVE_INFINITY
      onPatient?.(false)
    },
    stopping() {
      leaves = true
      tell('STOPPING=1', extensionLine(moreMs))
    },
  }
}

/** The file `slow` tells `bin/last-resort` that a tandemd which systemd kills now has hung for the longer time. */
export function markPatience(runDir: string, is: boolean): void {
  try {
    if (is) writeFileSync(join(runDir, 'slow'), '')
    else rmSync(join(runDir, 'slow'), { force: true })
  } catch {
    // The run folder is full. The addresses expire in time all the same.
  }
}

/** Starts or ends the service that feeds the watchdog device of this host. It reads the `watchdog` line of ha.cf itself. */
export function switchWatchdog(isOn: boolean): void {
  const args = ['--no-block', isOn ? 'start' : 'stop', 'tandem-watchdog.service']
  startProcess('systemctl', args, { stdio: 'ignore' }).on('error', () => undefined) // `tandem status` shows if it does not run
}

/**
 * At a shutdown of the host, systemd would stop all units that are resources at once. They must stop in the order that haresources
 * defines. So a drop-in file for tandemd.service makes systemd stop tandemd first, and tandemd stops these units itself (see
 * `src/agents/systemd/systemd.ts`). Their own unit files are not changed.
 */

export const dropInFolder = '/run/systemd/system/tandemd.service.d'
const fileName = '50-resources.conf'

export interface ShutdownOrder {
  readonly folder: string
  readonly run: RunProgram
  /** Logs a failure to write or load the drop-in file. */
  readonly say: (text: string) => void
}

/** Writes the drop-in if it has changed, and makes systemd read it. Never rejects. */
export async function orderAtShutdown(units: readonly string[], { folder, run, say }: ShutdownOrder): Promise<void> {
  const path = join(folder, fileName)
  // This marker file exists until systemd has read the drop-in, so that the next start of tandemd repeats a failed attempt.
  const unread = `${path}.unread`
  const wanted = dropIn(units)
  if (wanted === readIfThere(path) && !existsSync(unread)) return
  try {
    mkdirSync(folder, { recursive: true, mode: 0o755 })
    writeFileSync(unread, '')
    if (wanted === undefined) rmSync(path, { force: true })
    else replaceNow(path, wanted, 0o644)
    const words = { resource: 'tandemd', action: 'daemon-reload', file: 'systemctl', args: ['daemon-reload'] }
    const ran = await run({ ...words, timeoutMs: reloadLimitMs })
    if (ran.ok) rmSync(unread, { force: true })
    else say(`systemctl daemon-reload failed: ${consequence}; type: systemctl daemon-reload`)
  } catch (error) {
    say(
      `${path} cannot be written (${(error as Error).message}): ${consequence}; make the file writable, then type: tandem reload`,
    )
  }
}

const consequence = 'at a shutdown of this host, systemd might stop the units in haresources in the wrong order'
/** Time limit of `systemctl daemon-reload`, in which systemd reads all its units again. */
const reloadLimitMs = 60_000

function dropIn(units: readonly string[]): string | undefined {
  if (units.length === 0) return undefined
  return [
    '# Written by tandemd: at a shutdown, systemd stops tandemd before these units, so that tandemd can stop them in order.',
    '[Unit]',
    ...[...new Set(units)].sort().map(unit => `After=${unit}`),
    '',
  ].join('\n')
}
