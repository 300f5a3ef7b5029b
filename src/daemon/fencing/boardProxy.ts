/**
 * Lets a fence program reach only the board whose certificate is pinned. The programs cannot check a pin, and a check before their
 * connection would prove nothing about it. So they get an HTTPS proxy on loopback, which passes nothing on until the board is known.
 */
import type { X509Certificate } from 'node:crypto'
import { once, setMaxListeners } from 'node:events'
import { existsSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import type { SecureContext } from 'node:tls'
import { unlessThrows } from '../../common/unlessThrows.ts'
import type { FenceDevice } from '../../config/settings.ts'
import {
  acceptsAny,
  type Board,
  boardAt,
  boardOf,
  hostOf,
  type Met,
  meetBoard,
  pin,
  pinnedAt,
  pinPath,
  sayBoard,
} from '../../files/boards.ts'
import { certificatesIn, newCertificate, newPrivateKey } from '../../system/certificates.ts'
import { readText } from '../../system/optionalFiles.ts'

export interface BoardProxy extends Disposable {
  readonly env: Readonly<Record<string, string>>
  /** Why the program has not reached its board. */
  failure(): { readonly text: string; readonly isStranger: boolean } | undefined
}

class Stranger extends Error {}

/** Returns the function that opens a proxy for one run of a program; undefined if that program checks the certificate itself, or uses none. */
export function boardProxies(
  stateDir: string,
  say: (text: string) => void,
): (device: FenceDevice) => Promise<BoardProxy | undefined> {
  /** A full disk must not keep a node from fencing. */
  const unsaved = new Map<string, X509Certificate>()
  let ownCertificate: SecureContext | undefined

  async function pinFirst(board: Board, certificate: X509Certificate): Promise<void> {
    const path = pinPath(stateDir, board)
    unsaved.set(path, certificate)
    say(
      `the power switch ${sayBoard(board)} must show this certificate from now on: SHA-256 ${certificate.fingerprint256}`,
    )
    await pin(stateDir, board, certificate).then(
      () => unsaved.delete(path),
      (error: Error) => say(`${path} cannot be written: ${error.message}`),
    )
  }

  async function reach(board: Board, mayPin: boolean, signal: AbortSignal): Promise<Met['socket']> {
    const path = pinPath(stateDir, board)
    const met = await meetBoard(board, signal, false)
    const known = unsaved.get(path) ?? unlessThrows(() => certificatesIn(readText(path))[0])
    const isFirst = mayPin && known === undefined && !existsSync(path)
    if (isFirst) void pinFirst(board, met.certificate)
    if (isFirst || known?.raw.equals(met.certificate.raw)) return met.socket
    met.socket.destroy()
    const again = await meetBoard(board, signal, true)
    if (again.isVouched) return again.socket
    again.socket.destroy()
    throw new Stranger(`${sayBoard(board)} shows another certificate than before, so it has not got the password`)
  }

  function asServer(socket: Socket): Socket {
    const tls = process.getBuiltinModule('node:tls')
    const key = ownCertificate ? '' : newPrivateKey()
    ownCertificate ??= tls.createSecureContext({ key, cert: newCertificate(key, ['localhost']) })
    return new tls.TLSSocket(socket, { isServer: true, secureContext: ownCertificate })
  }

  return async device => {
    const host = hostOf(device)
    if (host === undefined) return undefined
    if (!acceptsAny(device) && (boardOf(device) === undefined || pinnedAt(stateDir, host).length === 0))
      return undefined
    const ended = new AbortController()
    setMaxListeners(0, ended.signal)
    let failure: ReturnType<BoardProxy['failure']>
    async function serve(client: Socket): Promise<void> {
      const [request] = (await once(client, 'data', { signal: ended.signal })) as [Buffer]
      const [, named = '', port = ''] = /^CONNECT (\S+):(\d+) /.exec(request.toString('latin1')) ?? []
      const board = boardAt(named, Number(port))
      if (board.host !== host) return void client.destroy()
      client.pause()
      const toBoard = await reach(board, acceptsAny(device), ended.signal).catch((error: Error) => {
        const isStranger = error instanceof Stranger
        failure ??= {
          text: isStranger ? error.message : `no connection to ${sayBoard(board)}: ${error.message}`,
          isStranger,
        }
        throw error
      })
      client.write('HTTP/1.0 200 OK\r\n\r\n')
      const plain = asServer(client).on('error', () => toBoard.destroy())
      plain.pipe(toBoard.on('error', () => plain.destroy())).pipe(plain)
    }
    const server = createServer(client => {
      ended.signal.addEventListener('abort', () => client.destroy(), { once: true })
      serve(client.on('error', () => {})).catch(() => client.destroy())
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return {
      env: { https_proxy: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
      failure: () => failure,
      [Symbol.dispose]() {
        server.close()
        ended.abort()
      },
    }
  }
}
