/** The heartbeat links of this node. Each is closed when its interface fails, and opened again when it works again. */
import type { RemoteInfo } from 'node:dgram'
import { networkInterfaces } from 'node:os'
import type { LinkName } from '../common/types.ts'
import type { Link } from '../config/settings.ts'
import {
  type AddressPreferences,
  canArriveOn,
  type Endpoint,
  type EndpointOrReason,
  endpointOf,
  type Interfaces,
  withShared,
} from './endpoints.ts'
import type { LinkStats, Trouble } from './lines.ts'
import { type OpenLink, openLink } from './sockets.ts'

export interface LinkListener {
  onDatagram(link: LinkName, bytes: Buffer, from: RemoteInfo): void
  onTrouble(code: Trouble, link: LinkName, text: string): void
}

export interface Links {
  /**
   * Replaces the links after a reload. Links that have not changed stay open. `avoid`: service addresses, which no link may use.
   */
  configure(links: readonly Link[], avoid: readonly string[]): void
  /** Opens or closes each link according to the current state of its interface, and reports links that fail or recover. */
  check(): void
  /**
   * Called once per keepalive. It calls `check` only if a link is closed or behaves otherwise than before, and now and then: reading
   * the interfaces waits for a lock of the kernel, which another program on a busy host can hold for seconds.
   *
   * @param isSparing such a wait would end a lease. Then there is no check at all while every link carries heartbeats both ways.
   */
  watch(isSparing?: boolean): void
  send(bytes: Uint8Array): void
  /** Calls back when all pending datagrams have been sent. */
  idle(then: () => void): void
  stats(): readonly LinkStats[]
  close(): void
}

interface Entry {
  readonly link: Link
  open: OpenLink | undefined
  /** Why the link is not open. Empty if the link has not failed. */
  closed: string
  error: string | undefined
  /** The link was reported as lost, and not yet as working again. */
  lost: boolean
  sent: number
  sendErrors: number
  /** How often `watch` was called since a datagram of another host arrived. */
  silences: number
  /** The code of the last send error that was reported. The same error is reported again only after a success. */
  reportedError: string | undefined
}

const isOwnAddress = 'an address of this node itself, so this node does not use the link'

/** After how many calls of `watch` a link counts as silent, and how many checks are skipped while all links hear, or not. */
const watching = {
  usual: { silentAfter: 1, hearing: 9, silent: 9 },
  sparing: { silentAfter: 3, hearing: Number.POSITIVE_INFINITY, silent: 49 },
} as const

export const lostLinkText = (link: LinkName, why: string): string => `${link} carries no heartbeats: ${why}`

export function newLinks(listener: LinkListener, readInterfaces: () => Interfaces = networkInterfaces): Links {
  let entries: readonly Entry[] = []
  let preferences: AddressPreferences = { avoid: new Set(), named: [] }
  let interfaces: Interfaces = {}
  let sameGroup = new Set<LinkName>()
  let sending = 0
  let watched = { behaviour: '', skipped: 0 }
  let whenIdle: (() => void) | undefined

  const find = ({ link, open: opened }: Entry): EndpointOrReason =>
    endpointOf(link, interfaces, { ...preferences, current: opened?.endpoint.local.split('%')[0] })

  function open(entry: Entry, found: EndpointOrReason): void {
    if ('own' in found) return leaveUnused(entry)
    if ('missing' in found) return lose(entry, found.missing)
    if (entry.open !== undefined) {
      entry.open.rejoin()
      if (entry.lost && entry.open.ready()) recover(entry, entry.open)
      return
    }
    if (!entry.lost) entry.closed = ''
    const opened = openLink(entry.link, found, {
      onDatagram: (bytes, from) => {
        const { name, device } = entry.link
        if (from.address !== found.local) entry.silences = 0
        if (!sameGroup.has(name) || canArriveOn(device, interfaces, from.address))
          listener.onDatagram(name, bytes, from)
      },
      onBroken: error => {
        if (entry.open === opened) lose(entry, textOf(error, found))
      },
    })
    entry.open = opened
  }

  function leaveUnused(entry: Entry): void {
    shut(entry)
    entry.closed = isOwnAddress
    entry.lost = false
  }

  function lose(entry: Entry, why: string): void {
    shut(entry)
    entry.closed = why
    entry.error = why
    if (entry.lost) return
    entry.lost = true
    listener.onTrouble('link-lost', entry.link.name, lostLinkText(entry.link.name, why))
  }

  function recover(entry: Entry, opened: OpenLink): void {
    entry.lost = false
    listener.onTrouble('link-back', entry.link.name, `${entry.link.name} carries heartbeats again, ${routeOf(opened)}`)
  }

  function countSent(entry: Entry, error: NodeJS.ErrnoException | null): void {
    sending -= 1
    if (sending === 0) whenIdle?.()
    if (error === null) {
      entry.sent += 1
      entry.reportedError = undefined
      return
    }
    entry.sendErrors += 1
    entry.error = error.message
    if (entry.reportedError === error.code) return
    entry.reportedError = error.code
    const { name } = entry.link
    listener.onTrouble('send-error', name, `${name} could not send a heartbeat: ${error.message}`)
  }

  function check(): void {
    try {
      interfaces = readInterfaces()
    } catch (error) {
      // This host has no free file handle or memory. Links that are open keep working.
      const why = `the interfaces cannot be read: ${(error as Error).message}`
      for (const entry of entries) if (entry.open === undefined && entry.closed !== isOwnAddress) lose(entry, why)
      return
    }
    const found = withShared(entries.map(find))
    // Close all changed links before opening any: the old socket of one link may hold the port that another needs.
    for (const [index, entry] of entries.entries()) if (!isAt(entry, found[index]!)) shut(entry)
    for (const [index, entry] of entries.entries()) open(entry, found[index]!)
  }

  function watch(isSparing = false): void {
    const { silentAfter, hearing, silent } = isSparing ? watching.sparing : watching.usual
    const hears = ({ silences }: Entry): boolean => silences < silentAfter
    const behaviour = entries.map(entry => `${hears(entry)} ${entry.sendErrors}`).join()
    const mostSkippedChecks = entries.every(entry => hears(entry) || entry.closed === isOwnAddress) ? hearing : silent
    for (const entry of entries) entry.silences += 1
    const isOpen = entries.every(({ open: opened, lost, closed }) => (opened && !lost) || closed === isOwnAddress)
    const maySkip = isOpen && behaviour === watched.behaviour && watched.skipped < mostSkippedChecks
    watched = { behaviour, skipped: maySkip ? watched.skipped + 1 : 0 }
    if (!maySkip) check()
  }

  return {
    check,
    watch,
    configure(links, avoid) {
      const known = new Map(entries.map(entry => [JSON.stringify(entry.link), entry]))
      entries = links.map(link => known.get(JSON.stringify(link)) ?? newEntry(link))
      for (const entry of known.values()) if (!entries.includes(entry)) shut(entry)
      preferences = { avoid: new Set(avoid), named: links.flatMap(link => (link.kind === 'ucast' ? [link.peer] : [])) }
      sameGroup = linksWithSameGroup(links)
      check()
    },
    send(bytes) {
      for (const entry of entries) {
        if (!entry.open?.ready()) continue
        sending += entry.open.sockets()
        entry.open.send(bytes, error => countSent(entry, error))
      }
    },
    idle(then) {
      if (sending === 0) then()
      else whenIdle = then
    },
    stats: () =>
      entries.map(({ link, open: opened, closed, sent, sendErrors, error }) => ({
        link: link.name,
        open: opened?.ready() ?? false,
        own: closed === isOwnAddress,
        where: opened?.ready() ? routeOf(opened) : closed,
        sent,
        sendErrors,
        ...(error === undefined ? {} : { error }),
      })),
    close() {
      for (const entry of entries) shut(entry)
      entries = []
    },
  }
}

const isAt = ({ open }: Entry, found: EndpointOrReason): boolean =>
  'signature' in found && open?.endpoint.signature === found.signature

const routeOf = ({ endpoint: { local, target, port } }: OpenLink): string => `from ${local} to ${target} port ${port}`

function textOf(error: NodeJS.ErrnoException, { port }: Endpoint): string {
  if (error.code === 'EADDRINUSE') return `another program uses UDP port ${port}; "ss -ulpn" shows which`
  return `${error.code ?? 'error'}: ${error.message}`
}

function shut(entry: Entry): void {
  entry.open?.close()
  entry.open = undefined
}

function newEntry(link: Link): Entry {
  return {
    link,
    open: undefined,
    closed: '',
    error: undefined,
    lost: false,
    sent: 0,
    sendErrors: 0,
    silences: Number.POSITIVE_INFINITY,
    reportedError: undefined,
  }
}

/** `mcast` links with the same group and port: the kernel gives each of their sockets the datagrams of all. */
function linksWithSameGroup(links: readonly Link[]): Set<LinkName> {
  const key = (link: Link) => (link.kind === 'mcast' ? `${link.group} ${link.port}` : undefined)
  const same = links.filter(
    link => key(link) !== undefined && links.filter(other => key(other) === key(link)).length > 1,
  )
  return new Set(same.map(link => link.name))
}
