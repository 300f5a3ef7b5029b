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

/** How long a daemon may hang before systemd restarts it: a quarter of deadtime, so it is back before peers declare it dead. */
export const watchdogMs = (deadtimeMs: number): number => Math.max(shortestWatchdogMs, deadtimeMs / 4)

export const watchdogLine = (limitMs: number): string => `WATCHDOG_USEC=${Math.round(limitMs * 1_000)}`

/** Notifications of the heartbeat process. The service manager restarts the process if `active` is no longer called. */
export interface HeartbeatWatchdog {
  ready(): void
  /** To be called after each timer event. */
  active(timing: Pick<Timing, 'keepaliveMs' | 'deadtimeMs'>): void
}

/** Creates the notifications for systemd. For `fd` see `notifier`. */
export function newHeartbeatWatchdog(fd: string | undefined, write?: Write): HeartbeatWatchdog {
  const notify = notifier(fd, write)
  let limitMs: number | undefined
  return {
    ready: () => notify?.('READY=1'),
    active({ keepaliveMs, deadtimeMs }) {
      // `active` is called only once per keepalive, so the limit must be longer than that.
      const nextMs = Math.max(watchdogMs(deadtimeMs), 2.5 * keepaliveMs)
      notify?.(...(nextMs === limitMs ? [] : [watchdogLine(nextMs)]), 'WATCHDOG=1')
      limitMs = nextMs
    },
  }
}
