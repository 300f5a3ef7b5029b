/** What the manager tells systemd: that it is ready, alive, or stopping; and which units to stop after it at a shutdown. */
import { constants, existsSync, mkdirSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs'
import { uptime } from 'node:os'
import { join } from 'node:path'
import { extensionLine, notifier, type Write, watchdogLine } from '../../beat/serviceManager.ts'
import type { Timing } from '../../common/types.ts'
import { graceMs, usualGraceMs } from '../../membership/grace.ts'
import { nowMs } from '../../system/clock.ts'
import { replaceNow } from '../../system/durableFiles.ts'
import { readIfThere } from '../../system/optionalFiles.ts'
import { startProcess } from '../../system/program.ts'
import type { RunProgram } from '../../system/runner.ts'

export interface ServiceNotifier {
  /** Reports that tandemd runs and answers requests. */
  ready(): void
  /** Names the function that makes the core run, and so call `alive`. A timer calls it if the core has not run for a while. */
  watch(poke: () => void): void
  /** Called each time the core has processed all waiting events. systemd kills this process after `limitMs` without a call. */
  alive(limitMs: number): void
  /** Reports that this process is stopping. Each later call of `alive` asks systemd for more time. */
  stopping(): void
}

/**
 * While tandemd shuts down, it repeatedly asks systemd for this much more time. If it hangs and stops asking, systemd kills it.
 * This replaces the watchdog of systemd, which is off during a stop. The TimeoutStopSec of the unit has the same value.
 */
const extensionMs = 15_000

/** A new tandemd is no cure for a slow one. So systemd kills it only when a new one can just be back within the grace. */
export function hangLimitMs(timing: Timing): number {
  const wholeMs = graceMs(timing)
  // A long deadtime suggests a slow host, so the start gets half of what that adds to the grace.
  const startMs = 3_000 + Math.max(0, wholeMs - usualGraceMs) / 2
  return wholeMs - startMs
}

/** The longest time between two signs of life. systemd counts from the last one, so a hang may be shorter than the limit by this. */
const signEveryMs = (limitMs: number): number => limitMs / 16

/**
 * Creates the link to systemd. `fd` is its connected socket; if that is not a number, nothing is sent.
 *
 * @param onSign is called with each sign of life.
 */
export function openService(fd: string | undefined, write?: Write, onSign?: () => void): ServiceNotifier {
  const tell = notifier(fd, write)
  const nothing = (): void => undefined
  if (tell === undefined) return { ready: nothing, watch: nothing, alive: nothing, stopping: nothing }
  let poke: () => void = nothing
  let toldLimitMs = 0
  let toldAtMs = Number.NEGATIVE_INFINITY
  let timer: NodeJS.Timeout | undefined
  let leaves = false
  const extension = (): string => extensionLine(Math.max(extensionMs, toldLimitMs))

  return {
    ready: () => tell('READY=1'),
    watch(given) {
      poke = given
    },
    alive(limitMs) {
      const isNew = limitMs !== toldLimitMs
      if (!isNew && nowMs() - toldAtMs < signEveryMs(limitMs) / 2) return
      toldLimitMs = limitMs
      toldAtMs = nowMs()
      tell(...(isNew ? [watchdogLine(limitMs)] : []), 'WATCHDOG=1', ...(leaves ? [extension()] : []))
      onSign?.()
      clearInterval(timer)
      timer = setInterval(() => poke(), signEveryMs(limitMs)).unref()
    },
    stopping() {
      leaves = true
      tell('STOPPING=1', extension())
    },
  }
}

/**
 * Returns a function that writes the seconds since the boot into the file `alive`. The grace counts from the last sign of life, so
 * `bin/last-resort` must know for how long a tandemd had hung before it ended, whoever ended it.
 */
export function aliveFileWriter(runDir: string): () => void {
  let file: number | undefined
  return () => {
    try {
      // Kept open and overwritten in place: that needs no look at a folder, and no room in it.
      file ??= openSync(join(runDir, 'alive'), constants.O_WRONLY | constants.O_CREAT, 0o600)
      writeSync(file, `${uptime().toFixed(2).padStart(13)}\n`, 0)
    } catch {
      // The run folder is full. `bin/last-resort` then assumes the longest hang.
    }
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
  // This file exists until systemd has read the drop-in, so that the next start of tandemd repeats a failed attempt.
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
