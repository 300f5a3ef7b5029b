/** The socket on which `bin/lease` learns how long the addresses may answer. The rules are in membership/renewal.ts. */
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import type { BeatEffect, BeatEvent } from '../membership/beatState.ts'
import { bindOrWarn, receive } from './managerSocket.ts'

export interface LeaseSocket {
  tell(effect: Extract<BeatEffect, { type: 'lease' | 'ping' }>): void
  close(): void
}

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
      // If lines pile up, the renewer is frozen, and the manager replaces it.
      if (!renewer?.writable || renewer.writableLength > 0) return
      if (effect.type === 'ping') renewer.write('ping\n')
      else renewer.write(`${effect.cuts ? 'cut' : 'until'} ${Math.floor(effect.untilMs)}\n`)
    },
    close() {
      server.close()
      renewer?.end()
    },
  }
}
