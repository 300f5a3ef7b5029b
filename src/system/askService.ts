/** Asks a service once, as a client would. */
import { connect, isIPv6 } from 'node:net'

export interface ServiceQuestion {
  readonly host: string
  readonly port: number
  /** For HTTP. Missing: the connection is the answer. */
  readonly path?: string
  /** The name of the site; default: `host`. */
  readonly site?: string | undefined
}

const limitMs = 1_000

export const urlOf = ({ host, port, path }: ServiceQuestion): string =>
  `http://${isIPv6(host) ? `[${host}]` : host}${port === 80 ? '' : `:${port}`}${path}`

/** Resolves with the status of HTTP, with 0 for a connection, and with undefined without an answer. */
export const askService = (question: ServiceQuestion): Promise<number | undefined> =>
  new Promise(resolve => {
    const { host, port, path, site = isIPv6(host) ? `[${host}]` : host } = question
    const socket = connect({ host, port, timeout: limitMs })
    const end = (answer?: number): void => {
      socket.destroy()
      resolve(answer)
    }
    socket.on('connect', () =>
      path === undefined ? end(0) : socket.write(`GET ${path} HTTP/1.1\r\nHost: ${site}\r\nConnection: close\r\n\r\n`),
    )
    socket.once('data', bytes =>
      end(Number(/^HTTP\/\S+ (\d{3})/.exec(bytes.toString('latin1', 0, 20))?.[1]) || undefined),
    )
    for (const event of ['timeout', 'error', 'end']) socket.on(event, () => end())
  })
