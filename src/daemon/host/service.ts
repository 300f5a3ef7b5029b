/** What the manager tells systemd: that it is ready, alive, or stopping; and which units to stop after it at a shutdown. */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { nowMs } from '../../agents/clock.ts'
import { startProcess } from '../../agents/program.ts'
import type { RunProgram } from '../../agents/runner.ts'
import { notifier, type Write, watchdogLine, watchdogMs } from '../../beat/serviceManager.ts'

export interface Service {
  /** Reports that tandemd runs and answers requests. */
  ready(): void
  /**
   * From now on the service manager kills this process if `alive` is not called for a quarter of the deadtime. `poke` is called
   * when nothing else happens; it must run the core once, which leads to a call of `alive`.
   */
  watch(deadtimeMs: number, poke: () => void): void
  /** Called each time the core has processed all waiting events. */
  alive(): void
  /** Reports that this process is stopping. Each later call of `alive` asks systemd for more time. */
  stopping(): void
}

/**
 * systemd has no watchdog while it stops a unit. Instead, it kills a daemon that does not ask for more time before this limit is
 * over. The limit is also the TimeoutStopSec of the unit.
 */
const extensionMs = 15_000

const extensionLine = (ms: number): string => `EXTEND_TIMEOUT_USEC=${Math.round(ms * 1_000)}`

/** Creates the link to systemd. `fd` is its connected socket; if that is not a number, nothing is sent. */
export function openService(fd: string | undefined, write?: Write): Service {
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

  return {
    ready: () => tell('READY=1'),
    watch(deadtimeMs, poke) {
      const limitMs = watchdogMs(deadtimeMs)
      everyMs = limitMs / 4
      moreMs = Math.max(extensionMs, limitMs)
      tell(watchdogLine(limitMs), 'WATCHDOG=1')
      clearInterval(timer)
      timer = setInterval(() => {
        if (nowMs() - toldAtMs >= everyMs) poke()
      }, everyMs)
      timer.unref()
    },
    alive() {
      if (nowMs() - toldAtMs < everyMs) return
      toldAtMs = nowMs()
      tell('WATCHDOG=1', ...(leaves ? [extensionLine(moreMs)] : []))
    },
    stopping() {
      leaves = true
      tell('STOPPING=1', extensionLine(moreMs))
    },
  }
}

/** Starts or ends the service that feeds the watchdog device of this host. It reads the `watchdog` line of ha.cf itself. */
export function switchWatchdog(isOn: boolean): void {
  const args = ['--no-block', isOn ? 'start' : 'stop', 'tandem-watchdog.service']
  startProcess('systemctl', args, { stdio: 'ignore' }).on('error', () => undefined) // `tandem status` shows if it does not run
}

/**
 * The systemd units that this node runs as resources must not all be stopped at once at a shutdown of the host. A drop-in of tandemd's own
 * unit orders them to stop after tandemd, which first stops them itself, in the order of haresources. Their own unit files are not
 * changed. (How tandemd stops them during a shutdown: `src/agents/systemd.ts`.)
 */

export const dropInFolder = '/run/systemd/system/tandemd.service.d'
const fileName = '50-resources.conf'

export interface ShutdownOrder {
  readonly folder: string
  readonly run: RunProgram
  /** Logs why systemd may stop the units in another order at a shutdown. */
  readonly say: (text: string) => void
}

/** Writes the drop-in if it has changed, and makes systemd read it. Never rejects. */
export async function orderAtShutdown(units: readonly string[], { folder, run, say }: ShutdownOrder): Promise<void> {
  const path = join(folder, fileName)
  // Exists until systemd has read the change, so that the next start of tandemd repeats a failed attempt.
  const unread = `${path}.unread`
  const wanted = dropIn(units)
  if (wanted === textOf(path) && !existsSync(unread)) return
  try {
    mkdirSync(folder, { recursive: true, mode: 0o755 })
    writeFileSync(unread, '')
    if (wanted === undefined) rmSync(path, { force: true })
    else {
      writeFileSync(`${path}.new`, wanted, { mode: 0o644 })
      renameSync(`${path}.new`, path)
    }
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

const consequence = 'at a shutdown of this host, systemd may stop the units in haresources in the wrong order'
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

function textOf(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
  }
}
