/** The socket on which `bin/lease` learns how long the addresses may answer. The rules are in membership/renewal.ts. */
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import type { BeatEffect, BeatEvent } from '../membership/beatState.ts'
import { bindOrWarn, receive } from './managerSocket.ts'

export interface LeaseSocket {
  tell(effect: Extract<BeatEffect, { type: 'lease' | 'ping' }>): void
  /** Calls `done` when a renewer has read the last lease, or when it is too late for that. */
  close(done: () => void): void
}

/** How long the end of this process waits for a renewer that is being replaced. */
const deliveryLimitMs = 1_000

function eventOf(line: string): BeatEvent | undefined {
  const [word, number] = line.split(' ')
  const atMs = Number(number)
  if (word === 'idle') return { type: 'kept', endsMs: undefined }
  if (!Number.isFinite(atMs)) return undefined
  return word === 'kept' ? { type: 'kept', endsMs: atMs } : word === 'pinged' ? { type: 'pinged', atMs } : undefined
}

/** Listens on RUN_DIR/renewal.sock. If that fails, heartbeats go on, and only the manager renews the lease. */
export async function openLeaseSocket(runDir: string, post: (event: BeatEvent) => void): Promise<LeaseSocket> {
  const path = join(runDir, 'renewal.sock')
  let renewer: Socket | undefined
  let lastUntilMs: number | undefined
  function onLine(line: string): void {
    const event = eventOf(line)
    if (event !== undefined) post(event)
  }
  const server = createServer(socket => {
    renewer?.destroy()
    renewer = socket
    receive(socket, { onLine })
  })
  await bindOrWarn(server, path)
  return {
    tell(effect) {
      if (effect.type === 'lease') lastUntilMs = Math.floor(effect.untilMs)
      // If lines pile up, the renewer is frozen, and the manager replaces it.
      if (!renewer?.writable || renewer.writableLength > 0) return
      if (effect.type === 'ping') renewer.write('ping\n')
      else renewer.write(`${effect.cuts ? 'cut' : 'until'} ${lastUntilMs}\n`)
    },
    close(done) {
      const finish = (): void => {
        clearTimeout(limit)
        server.close()
        done()
      }
      const limit = setTimeout(finish, deliveryLimitMs)
      if (lastUntilMs === undefined) return finish()
      // A renewer closes its end when it has read everything. If it ends before that, the socket gets an error.
      const deliver = (socket: Socket): void =>
        void socket.end(`until ${lastUntilMs}\n`).on('close', hasFailed => hasFailed || socket !== renewer || finish())
      server.on('connection', deliver)
      if (renewer?.writable) deliver(renewer)
    },
  }
}
