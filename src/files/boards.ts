/** The pinned certificates of power switches: one PEM file for each address and port, in the state folder. */
import type { X509Certificate } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { isIP } from 'node:net'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { unlessThrows } from '../common/unlessThrows.ts'
import { printable } from '../common/untrustedText.ts'
import type { FenceDevice } from '../config/settings.ts'
import { writeDurably } from '../system/durableFiles.ts'
import { lookUp } from '../system/hostNames.ts'

export interface Board {
  readonly host: string
  readonly port: number
}

const bare = (host: string): string => host.toLowerCase().replace(/^\[|\]$/g, '')

export const boardAt = (host: string, port: number): Board => ({ host: bare(host), port })

export const sayBoard = ({ host, port }: Board): string => (port === 443 ? host : `${host} port ${port}`)

/** Undefined if the line names no address that could be the name of a file. */
export function hostOf({ parameters }: FenceDevice): string | undefined {
  const host = bare(parameters.get('ip') ?? parameters.get('ipaddr') ?? '')
  return /^[\w:][\w.:%-]*$/.test(host) ? host : undefined
}

/** As fence-agents read a switch. */
export const acceptsAny = ({ parameters }: FenceDevice): boolean =>
  /^(1|yes|on|true)$/i.test(parameters.get('ssl_insecure') ?? '')

/** The board of a line whose program is known to speak HTTPS. */
export function boardOf(device: FenceDevice): Board | undefined {
  const host = hostOf(device)
  const port = device.parameters.get('ipport') ?? (/(^|\/)fence_redfish$/.test(device.program) ? '443' : undefined)
  const isSecure = acceptsAny(device) || device.program.endsWith('fence_redfish')
  return host !== undefined && port !== undefined && isSecure ? { host, port: Number(port) } : undefined
}

export const boardsFolder = (stateDir: string): string => join(stateDir, 'boards')

export const pinPath = (stateDir: string, { host, port }: Board): string =>
  join(boardsFolder(stateDir), `${host}_${port}.pem`)

export const pinnedAt = (stateDir: string, host: string): Board[] =>
  (unlessThrows(() => readdirSync(boardsFolder(stateDir))) ?? []).flatMap(name => {
    const [, found, port] = /^(.+)_(\d+)\.pem$/.exec(name) ?? []
    return found === host ? { host, port: Number(port) } : []
  })

export async function pin(stateDir: string, board: Board, certificate: X509Certificate): Promise<void> {
  await mkdir(boardsFolder(stateDir), { recursive: true, mode: 0o700 })
  await writeDurably(pinPath(stateDir, board), certificate.toString())
}

export interface Met {
  /** Nothing has been sent through it. */
  readonly socket: TLSSocket
  readonly certificate: X509Certificate
  /** An authority that this host trusts has signed it for that name, and it is valid. */
  readonly isVouched: boolean
}

/** Connects to a board, whatever its certificate and however old its TLS. @param asksAuthorities without it, none vouches. */
export function meetBoard({ host, port }: Board, signal: AbortSignal, asksAuthorities: boolean): Promise<Met> {
  const tls = process.getBuiltinModule('node:tls') // only a node with such a board needs its memory
  return new Promise((resolve, reject) => {
    const socket = tls.connect({
      ...{ host, port, lookup: lookUp, ...(!isIP(host) && { servername: host }) },
      ...{ rejectUnauthorized: false, minVersion: 'TLSv1', ciphers: 'DEFAULT:@SECLEVEL=0' },
      ca: asksAuthorities ? tls.getCACertificates('system') : [],
    })
    signal.addEventListener('abort', () => socket.destroy(new Error('it does not answer')), { once: true })
    socket.on('error', reject).once('secureConnect', () => {
      const certificate = socket.getPeerX509Certificate()
      if (certificate === undefined) socket.destroy(new Error('it shows no certificate'))
      else resolve({ socket, certificate, isVouched: asksAuthorities && socket.authorized })
    })
  })
}

export const sayCertificate = ({ subject, issuer, validToDate, fingerprint256 }: X509Certificate): string[] =>
  [
    `for:         ${subject?.replaceAll('\n', ', ') ?? 'no name'}`,
    `signed by:   ${issuer === subject ? 'itself' : issuer.replaceAll('\n', ', ')}`,
    `valid until: ${validToDate.toISOString().slice(0, 10)}`,
    `SHA-256:     ${fingerprint256}`,
  ].map(line => printable(line))
