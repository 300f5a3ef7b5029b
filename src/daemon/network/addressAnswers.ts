/**
 * When does a service address count as silent for the node that asks it? Pure.
 *
 * ARP or neighbour discovery shows whether a new client finds the address. A ping shows whether IP packets pass, but many firewalls
 * drop pings. So a lost ping counts only while the owner's own address answers pings, and no connection is even refused.
 */

/** How often an address is asked while it answers, and after a missed answer. */
export const slowEveryMs = 2_000
export const unclearEveryMs = 300
/** So many questions in a row must stay unanswered. Even a network that loses half of them rarely does that. */
export const mostMisses = 12

/** What has come back between two questions. */
export interface Returns {
  readonly link: boolean
  /** A ping was answered, or a connection was accepted or refused. */
  readonly packet: boolean
  /** The owner's own address has answered a ping. */
  readonly host: boolean
}

/** What the asking node remembers of an address. */
export interface AddressMemory {
  /** `yes`: it has answered on the link. `filtered`: an operator has said that its silence means nothing. */
  readonly link?: 'yes' | 'filtered'
  /** The nodes on which it has answered pings. */
  readonly pingsOn: readonly string[]
}

export const noMemory: AddressMemory = { pingsOn: [] }

/** The unanswered questions in a row, and in how many of those for a ping the owner's own address has answered. */
export interface Misses {
  readonly link: number
  readonly packet: number
  readonly hostAnswers: number
}

export const noMisses: Misses = { link: 0, packet: 0, hostAnswers: 0 }

export function remembered(was: AddressMemory, owner: string, { link, packet }: Returns): AddressMemory {
  const withLink: AddressMemory = link && was.link !== 'yes' ? { ...was, link: 'yes' } : was
  return packet && !was.pingsOn.includes(owner) ? { ...withLink, pingsOn: [...was.pingsOn, owner] } : withLink
}

/** Between isolated ports only the router answers on the link. That counts, unless it has stopped passing the pings on. */
export const routerCounts = (was: AddressMemory, owner: string, { packet }: Returns): boolean =>
  packet || !was.pingsOn.includes(owner)

export function counted(was: Misses, { link, packet, host }: Returns): Misses {
  if (link && packet) return noMisses
  return {
    link: link ? 0 : was.link + 1,
    packet: packet ? 0 : was.packet + 1,
    // A filter for all pings that is loaded later ends the answers of the host too.
    hostAnswers: packet ? 0 : host ? Math.min(was.hostAnswers + 1, mostMisses) : Math.max(was.hostAnswers - 1, 0),
  }
}

export interface Case {
  readonly memory: AddressMemory
  readonly misses: Misses
  readonly owner: string
  /** The owner got answers when it was the one that asked, so the network lets these questions pass. */
  readonly ownerGotAnswers: boolean
  /** The address gets pings, but no address of the owner is known there that could show a filter for all pings. */
  readonly lacksHost?: boolean
}

const expectsLink = ({ memory, ownerGotAnswers }: Case): boolean =>
  memory.link === 'yes' || (ownerGotAnswers && memory.link === undefined)

const expectsPacket = ({ memory, owner }: Case): boolean => memory.pingsOn.includes(owner)

/** An address that has answered no packet yet is asked as if it had just fallen silent, but only for a while. */
const isNew = (x: Case): boolean => !expectsPacket(x) && x.misses.packet > 0 && x.misses.packet <= mostMisses

/** The address should answer, but never has on this owner: not on the link, or with no packet although the owner's own address does. */
export function hasNeverAnswered(x: Case): boolean {
  const { link, packet, hostAnswers } = x.misses
  if (expectsPacket(x) || packet < mostMisses || silenceOf(x) !== undefined) return false
  return link >= mostMisses || hostAnswers >= mostMisses / 3 || x.lacksHost === true
}

/** The way in which the address is silent; undefined: it answers, or has never done so. */
export function silenceOf(x: Case): 'link' | 'packet' | undefined {
  const { link, packet, hostAnswers } = x.misses
  if (expectsLink(x) && link >= mostMisses) return 'link'
  return expectsPacket(x) && packet >= mostMisses && hostAnswers >= mostMisses / 3 ? 'packet' : undefined
}

/** Whether to ask at the quick pace. It goes on during a silence, because the owner looks for these questions. */
export function isUnclear(x: Case): boolean {
  const { link, packet, hostAnswers } = x.misses
  const mayBeFiltered = packet >= mostMisses && hostAnswers === 0
  return isNew(x) || (expectsLink(x) && link > 0) || (expectsPacket(x) && packet > 0 && !mayBeFiltered)
}
