/** Starts the server of the web page: opens its sockets, gives up root, and answers clients. */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { getPriority, hostname, setPriority } from 'node:os'
import { dirname, join } from 'node:path'
import { makePageFolder } from '../../protocol/pageFolder.ts'
import type { ListenAddress } from './address.ts'
import { daemonAt } from './askDaemon.ts'
import { admitter } from './connections.ts'
import { readPageFile } from './pageFile.ts'
import { newRoutes } from './routes.ts'

export interface ServeOptions {
  readonly runDir: string
  /** Addresses to listen on, or sockets that systemd has opened. */
  readonly listen: readonly (ListenAddress | { readonly fd: number })[]
  /** Further host names under which the page is opened. */
  readonly allowHost: readonly string[]
  /** Called with the number of open connections when it changes. */
  readonly onCount?: (count: number) => void
}

/** The user and the group that own no files. */
const unprivileged = 65_534
/** Under a flood of requests, tandemd and the services get the processor first. */
const niceness = 10

export function urlOf(server: Server): string {
  const { address, family, port } = server.address() as AddressInfo
  return `http://${family === 'IPv6' ? `[${address}]` : address}:${port}/`
}

/** Rejects if the page is not built, or if an address cannot be used. */
export async function servePage({ runDir, listen, allowHost, onCount }: ServeOptions): Promise<readonly Server[]> {
  const page = readPageFile(dirname(process.argv[1] ?? ''))
  const isRoot = process.getuid?.() === 0
  if (isRoot) process.chdir(makePageFolder(runDir))
  const ask = daemonAt(isRoot ? 'monitor.sock' : join(runDir, 'monitor.sock'))
  const names = [hostname(), ...allowHost].map(name => name.toLowerCase())
  const admit = admitter(newRoutes(page, ask, names), onCount ?? (() => undefined))
  const servers = listen.map(where => createServer({ noDelay: true }).listen(where))
  await Promise.all(servers.map(server => once(server, 'listening')))
  if (getPriority() < niceness) setPriority(niceness)
  if (isRoot) {
    process.setgroups!([])
    process.setgid!(unprivileged)
    process.setuid!(unprivileged)
  }
  // Only now, so that nothing from a client is read as root. If a connection cannot be accepted, its client gets the error.
  for (const server of servers) server.on('connection', admit).on('error', () => undefined)
  return servers
}
