/** The socket on which the daemon answers requests about one kept folder. It exists only for folders in this node's haresources. */
import { rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { signalGroup } from '../../system/processes.ts'
import { parseJson } from '../../system/storedFile.ts'
import { type Kept, socketName } from './folder.ts'
import type { Transfer } from './receiver.ts'
import { type KeepAnswer, NodeRequest, OperatorRequest } from './requests.ts'

/** Returns undefined if it has begun the transfer, which then uses the connection. */
export type Respond = (request: NodeRequest | OperatorRequest, transfer: Transfer) => Promise<KeepAnswer | undefined>

const longestLine = 4_096

/**
 * A request is one line: `peer PID JSON` from bin/keep-receive, or `operator PID JSON` from `tandem keep`. Only root can reach the
 * socket. Returns a function that closes it.
 */
export function serveRequests(kept: Kept, respond: Respond): () => void {
  const path = kept.host.sinceBoot.path(socketName(kept))
  const server = createServer(socket => {
    let text = ''
    socket.setEncoding('utf8').on('error', () => socket.destroy())
    socket.on('data', function read(chunk: string) {
      text += chunk
      if (text.length > longestLine) return void socket.destroy()
      if (!text.endsWith('\n')) return
      socket.off('data', read)
      void answer(text, socket, respond).then(found => found && socket.end(`${JSON.stringify(found)}\n`))
    })
  })
  server.on('error', error => kept.host.note(`${kept.resource}: this node cannot receive copies: ${error.message}`))
  rmSync(path, { force: true })
  server.listen(path).unref()
  return () => void server.close()
}

async function answer(line: string, socket: Socket, respond: Respond): Promise<KeepAnswer | undefined> {
  const [, origin, pid, json] = /^(peer|operator) (\d+) (.*)\n$/.exec(line) ?? []
  const request = origin === 'operator' ? parseJson(OperatorRequest, json) : parseJson(NodeRequest, json)
  if (request === undefined) return { why: 'unknown request; this key can only deliver copies of kept folders' }
  return respond(request, transferOn(socket, Number(pid))).catch((error: Error) => ({ why: error.message }))
}

/** rsync and its children inherit the connection, so it closes when the last of them has ended. They are one process group. */
function transferOn(socket: Socket, pid: number): Transfer {
  const closed = new Promise<void>(resolve => socket.once('close', () => resolve()))
  return {
    begin: config => void socket.write(`rsync ${config}\n`),
    end() {
      if (!socket.closed && pid > 1) signalGroup(pid, 'SIGKILL')
      return closed
    },
  }
}
