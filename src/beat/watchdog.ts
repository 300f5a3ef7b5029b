/**
 * Tells `bin/watchdog` at each heartbeat how long this node may hold its groups. If groups still run here after that time, that
 * program resets the host. If the whole host hangs, the program cannot feed the watchdog device, and the device resets the host.
 */
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import type { Timing } from '../common/types.ts'
import type { Heard } from '../membership/membership.ts'
import type { HoldLimit } from './lines.ts'
import { bindOrWarn } from './managerSocket.ts'

export interface LastSigns extends HoldLimit {
  /** When the manager of this node was last active. */
  readonly managerSeenAtMs: number
  /** See `ownGraceMs`. */
  readonly graceMs: number
  readonly peers?: readonly { readonly lastHeard: Pick<Heard, 'echoedSentAtMs'> | undefined }[]
}

/** The time from `sentMs` until another node may start the groups of this node, if no heartbeat sent after `sentMs` arrives. */
export function takenInMs(signs: LastSigns, timing: Timing, sentMs: number): number {
  const { managerSeenAtMs, graceMs, takenAtMs = Number.POSITIVE_INFINITY } = signs
  // If our manager hangs, the peers count our heartbeats as signs of life only for the grace. The last heartbeat that they
  // count might be sent up to a keepalive before that time is over.
  const lastSignMs = Math.min(sentMs, managerSeenAtMs + graceMs - timing.keepaliveMs)
  return Math.min(lastSignMs + timing.deadtimeMs, Math.max(takenAtMs, supportEndMs(signs))) - sentMs
}

/**
 * The earliest time at which a quorum of the nodes could declare this node dead. Like `supportedAtMs` in `src/core/votes.ts`.
 */
function supportEndMs({ peers = [], supportMs }: LastSigns): number {
  const newestFirst = peers.flatMap(({ lastHeard }) => lastHeard?.echoedSentAtMs ?? []).sort((a, b) => b - a)
  const countedMs = newestFirst[Math.floor(peers.length / 2) - 1]
  return supportMs === undefined || countedMs === undefined ? Number.NEGATIVE_INFINITY : countedMs + supportMs
}

export interface WatchdogLink {
  /** `bin/watchdog` is connected, so it has opened the device. */
  isOpen(): boolean
  /** Tells `bin/watchdog` how much longer groups may run here (see `takenInMs`). Undefined: no limit, after a clean shutdown. */
  tell(inMs: number | undefined, timing: Timing): void
  close(): void
}

/** Listens on RUN_DIR/watchdog.sock. If that fails, tandem-beat still sends heartbeats. */
export async function openWatchdogLink(runDir: string): Promise<WatchdogLink> {
  const path = join(runDir, 'watchdog.sock')
  const clients = new Set<Socket>()
  const server = createServer(socket => {
    clients.add(socket)
    socket.on('error', () => {})
    socket.on('close', () => clients.delete(socket))
    socket.resume() // otherwise 'close' is not emitted when the client ends
  })
  await bindOrWarn(server, path)
  return {
    isOpen: () => clients.size > 0,
    tell(inMs, { deadtimeMs }) {
      for (const client of clients) client.write(`${inMs === undefined ? 'left' : Math.round(inMs)} ${deadtimeMs}\n`)
    },
    close() {
      server.close()
      for (const client of clients) client.end()
    },
  }
}
