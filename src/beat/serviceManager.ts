/**
 * Messages to the service manager, see sd_notify(3), over the socket that `bin/notify` has connected. Node.js cannot open such a
 * socket, and a helper program for each message could not start on an overloaded host, where the watchdog matters most.
 */
import { writeSync } from 'node:fs'
import type { Timing } from '../common/types.ts'

export type Write = (fd: number, text: string) => void

/** The shortest limit for the watchdog of systemd. With a shorter one, systemd would kill a healthy process on a busy host. */
const shortestWatchdogMs = 1_000

/**
 * Returns a function that sends its arguments to the service manager, as the lines of one message. Undefined if `fd` is not a
 * number: there is no service manager to notify.
 */
export function notifier(
  fd: string | undefined,
  write: Write = writeSync,
): ((...lines: readonly string[]) => void) | undefined {
  const socket = Number(fd || Number.NaN)
  if (!Number.isInteger(socket)) return undefined
  return (...lines) => {
    try {
      write(socket, lines.join('\n'))
    } catch {
      // The service manager is busy. Losing this message is harmless, because another one follows soon.
    }
  }
}

/**
 * After a pause of the whole host, systemd may run before this process does. So its watchdog sends SIGTERM, and kills only this much
 * later (TimeoutAbortSec). A process that does not hang then restarts with a bridge.
 */
const wakingMs = 300

/**
 * How long the heartbeat process may hang before systemd kills it. The new one should be there before the peers declare this node
 * dead, so the limit is a quarter of the deadtime. But with a short deadtime, no restart fits into what a pause of the host has left of
 * it. So up to 3 s, the limit outlasts a pause of half a deadtime. Signs of life come only once per keepalive.
 */
export function watchdogMs({ keepaliveMs, deadtimeMs }: Pick<Timing, 'keepaliveMs' | 'deadtimeMs'>): number {
  const afterPauseMs = Math.min(deadtimeMs / 2 + keepaliveMs + wakingMs, 3_000)
  return Math.max(shortestWatchdogMs + wakingMs, deadtimeMs / 4, 2.5 * keepaliveMs, afterPauseMs)
}

export const watchdogLine = (limitMs: number): string => `WATCHDOG_USEC=${Math.round(limitMs * 1_000)}`
export const extensionLine = (ms: number): string => `EXTEND_TIMEOUT_USEC=${Math.round(ms * 1_000)}`

/** The TimeoutStopSec of the unit. */
const stopLimitMs = 5_000

/** Notifications of the heartbeat process. The service manager restarts the process if `active` is no longer called. */
export interface HeartbeatWatchdog {
  ready(): void
  /** Asks for the time that a bridge needs. */
  ending(): void
  /** To be called with new settings, and after each timer event. */
  active(timing: Pick<Timing, 'keepaliveMs' | 'deadtimeMs'>): void
}

/** Creates the notifications for systemd. For `fd` see `notifier`. */
export function newHeartbeatWatchdog(fd: string | undefined, write?: Write): HeartbeatWatchdog {
  const notify = notifier(fd, write)
  let limitMs: number | undefined
  return {
    ready: () => notify?.('READY=1'),
    ending: () => notify?.(extensionLine(stopLimitMs)),
    active(timing) {
      const nextMs = watchdogMs(timing) - wakingMs
      notify?.(...(nextMs === limitMs ? [] : [watchdogLine(nextMs)]), 'WATCHDOG=1')
      limitMs = nextMs
    },
  }
}
