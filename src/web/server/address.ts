/** The address on which the server of the web page listens. */
import { isIP } from 'node:net'

/** The same as in debian/tandem-page.socket. */
export const usualAddress = '127.0.0.1:8694'

export interface ListenAddress {
  readonly host: string
  readonly port: number
}

/** Reads `PORT`, `ADDRESS:PORT` or `[ADDRESS]:PORT`; undefined for any other text. A port alone is a port of 127.0.0.1. */
export function parseAddress(text: string): ListenAddress | undefined {
  const [, six, four, port] = /^(?:\[(.+)\]:|([\d.]+|localhost):)?(\d{1,5})$/.exec(text) ?? []
  const host = six ?? (four === undefined || four === 'localhost' ? '127.0.0.1' : four)
  return Number(port) <= 65_535 && isIP(host) !== 0 ? { host, port: Number(port) } : undefined
}
