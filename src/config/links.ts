/** Reads the links of ha.cf: `bcast`, `ucast`, `mcast` and their IPv6 forms. */
import { canonicalIpv6, comparable, isInterfaceName, isIpv4, isIpv6, isMulticast } from '../common/addresses.ts'
import type { LinkName } from '../common/types.ts'
import type { Directive } from './directives.ts'
import { allOf, type Entry, lastOf, readLast } from './entries.ts'
import type { HostFacts } from './inputs.ts'
import type { Word } from './lines.ts'
import { closestWord, type Diagnostics, rangeOf, wholeFile } from './problem.ts'
import type { Link } from './settings.ts'
import { wholeNumber } from './values.ts'

/** The default UDP port for heartbeats: `ha-cluster` in /etc/services. */
export const heartbeatPort = 694
/** The first port that programs can open without root privileges. */
const firstUnprivilegedPort = 1024

/**
 * The UDP port for all links of this kind, such as `bcast`. As in Heartbeat, a `udpport` line counts only if it comes before the
 * first link of the kind. So a cluster that is migrated from Heartbeat keeps the port that its firewall allows.
 */
function portOf(kind: Directive, entries: readonly Entry[]): number {
  const first = entries.findIndex(({ directive }) => directive === kind)
  return readLast(entries.slice(0, first), 'udpport') ?? heartbeatPort
}

export function readLinks(
  entries: readonly Entry[],
  host: Pick<HostFacts, 'hostAddress'> & LinkFacts,
  diagnostics: Diagnostics,
): Link[] {
  const links = new Map<LinkName, { link: Link; at: Word }>()
  const isLink = ({ directive }: Entry): boolean => /^[bum]cast6?$/.test(directive)
  const kinds = new Set(entries.filter(isLink).map(({ directive }) => directive))
  const ports = new Map([...kinds].map(kind => [kind, portOf(kind, entries)]))
  const read = entries
    .filter(entry => entry.isValid && isLink(entry))
    .flatMap(entry => readEntry(entry, ports.get(entry.directive)!, host, diagnostics))
  for (const { link, at } of read) {
    const first = links.get(link.name)
    if (first) reportDuplicate(link, at, first.at, diagnostics)
    else links.set(link.name, { link, at })
  }
  const found = [...links.values()].map(({ link, at }) => ({ link: placed(link, host), at }))
  const used = found.filter(({ link }) => !link.own)
  for (const { link, at } of used) checkInterface(link.device, at, host, diagnostics)
  checkVrfs(used, host, diagnostics)
  if (!entries.some(entry => isLink(entry) && entry.values.length > 0)) reportNoLinks(diagnostics)
  const devices = new Set(used.map(({ link }) => link.device))
  const hasPeers = allOf(entries, 'node').length > 1
  if (found.length === 0 && hasPeers && entries.some(entry => entry.isValid && isLink(entry)))
    reportOnlyOwn(diagnostics)
  if (used[0] && hasPeers && devices.size === 1 && diagnostics.problems.every(({ level }) => level === 'warning')) {
    const advice = `all heartbeats use ${used[0].link.device}: if this interface fails, each node believes that the other one is dead`
    diagnostics.note('HA144', used[0].at, advice)
  }
  checkPort(
    lastOf(entries, 'udpport'),
    found.map(({ link }) => link).filter(({ kind }) => kind !== 'mcast'),
    diagnostics,
  )
  return found.map(({ link }) => link)
}

export type LinkFacts = Pick<HostFacts, 'interfaces' | 'isMine' | 'realName' | 'vrfOf'>

/** The link as this host sees it now: with the real name of its interface, and `own` if it has an address of this host. */
export function placed({ own: _, ...link }: Link, host: LinkFacts): Link {
  const [, written = link.device] = link.name.split(' ')
  // Several nodes on one host can talk over addresses of the loopback network.
  const own = link.kind === 'ucast' && !link.peer.startsWith('127.') && host.isMine?.(link.peer, written)
  const device = host.interfaces?.includes(written) ? written : (host.realName?.(written) ?? written)
  return { ...link, device, ...(own && { own: true as const }) }
}

function checkVrfs(used: readonly { link: Link; at: Word }[], host: LinkFacts, diagnostics: Diagnostics): void {
  const inside = used.flatMap(({ link: { device }, at }) =>
    [host.vrfOf?.(device) ?? []].flat().map(vrf => ({ device, vrf, at })),
  )
  const isAll = inside.length === used.length
  for (const { device, vrf, at } of inside)
    diagnostics[isAll ? 'error' : 'warning']('HA147', at, {
      text: `${device} is in the VRF ${vrf}, and Tandem sends and receives no heartbeats there`,
      why: isAll ? 'the nodes would never meet, and each would take the groups' : 'this link does not work',
      fix: 'write a link on an interface that is in no VRF',
    })
}

function checkPort(at: Word | undefined, links: readonly Link[], diagnostics: Diagnostics): void {
  const early = at && links.find(({ port }) => port !== Number(at.text))
  if (early) {
    const text = `${early.name} uses port ${early.port}, because udpport ${at.text} comes after it`
    const fix =
      'remove the line; or write it above all links, allow the port in the firewall, type "tandem reload", and follow its advice'
    diagnostics.warning('HA146', at, { text, why: 'as in Heartbeat, udpport applies only to the links below it', fix })
  }
  const open = at && links.find(({ port }) => port >= firstUnprivilegedPort)
  if (open) {
    const advice = `any user of this host can occupy port ${open.port} before Tandem starts; ports below ${firstUnprivilegedPort} are reserved for root`
    diagnostics.note('HA145', at, advice)
  }
}

type Placed = { readonly link: Link; readonly at: Word }

function readEntry(
  entry: Entry,
  port: number,
  host: Pick<HostFacts, 'hostAddress'>,
  diagnostics: Diagnostics,
): Placed[] {
  switch (entry.directive) {
    case 'bcast':
      return entry.values.flatMap(at => {
        if (!checkDevice(at, diagnostics)) return []
        return [{ at, link: { kind: 'bcast', name: `bcast ${at.text}` as LinkName, device: at.text, port } }]
      })
    case 'ucast':
    case 'ucast6':
      return readUcast(entry, port, host, diagnostics)
    case 'mcast':
    case 'mcast6':
      return readMcast(entry, diagnostics)
    default:
      return []
  }
}

function readUcast(
  { directive, word, values }: Entry,
  port: number,
  host: Pick<HostFacts, 'hostAddress'>,
  diagnostics: Diagnostics,
): Placed[] {
  const [device, ...peers] = values
  if (!device || !checkDevice(device, diagnostics)) return []
  if (peers.length === 0) {
    const text = `${directive} without the address of a peer`
    const fix = `write ${directive} ${device.text} ADDRESS`
    diagnostics.error('HA109', rangeOf(word, device), { text, why: 'the address is missing', fix })
  }
  return peers.flatMap(at => {
    const peer = readPeer(at, device, directive, host, diagnostics)
    if (peer === undefined) return []
    const name = `ucast ${device.text} ${peer}` as LinkName
    return [{ at: device, link: { kind: 'ucast', name, device: device.text, peer, port } }]
  })
}

/**
 * Returns the address in a `ucast` line; an IPv6 address in the notation of the kernel. Returns undefined after an error, and for a
 * host name that /etc/hosts maps to 127.x, because that is the name of this host.
 */
function readPeer(
  at: Word,
  device: Word,
  directive: Directive,
  { hostAddress }: Pick<HostFacts, 'hostAddress'>,
  diagnostics: Diagnostics,
): string | undefined {
  const write = (address: string): string => `write ${directive} ${device.text} ${address}`
  const [text = '', zone = device.text] = at.text.split('%')
  const address = isIpv4(text) || isIpv6(text) ? text : hostAddress?.(text)
  if (address === undefined || (directive === 'ucast6' && !isIpv6(address))) {
    const kind = directive === 'ucast6' ? 'IPv6' : 'IP'
    const why = `neither an ${kind} address nor a name in /etc/hosts; Tandem does not use DNS here, because DNS might fail`
    diagnostics.error('HA142', at, { text: `"${at.text}" is not an address`, why, fix: write('ADDRESS') })
    return undefined
  }
  if (isMulticast(address)) {
    const fix = `write mcast ${device.text} ${address} 694 1 0`
    diagnostics.error('HA142', at, { text: `"${at.text}" is a multicast group`, why: 'not the address of a peer', fix })
    return undefined
  }
  if (zone !== device.text) {
    const message = {
      text: `${address} is used on ${device.text}, not on ${zone}`,
      why: 'the line names two interfaces, and the first one counts',
    }
    diagnostics.warning('HA142', at, { ...message, fix: write(address) })
  }
  return /^127\./.test(address) && address !== text ? undefined : (canonicalIpv6(address) ?? address)
}

function readMcast({ directive, word, values }: Entry, diagnostics: Diagnostics): Placed[] {
  const [device, group, port, ttl, loop, surplus] = values
  if (!device || !checkDevice(device, diagnostics)) return []
  const example = directive === 'mcast6' ? 'ff12::694' : '225.0.0.1'
  if (group && (!isMulticast(group.text) || (directive === 'mcast6' && isIpv4(group.text)))) {
    const rest = /^\d+$/.test(group.text) ? values.slice(1) : values.slice(2)
    const fix = `write ${directive} ${device.text} ${example} ${rest.map(value => value.text).join(' ') || '694 1 0'}`
    diagnostics.error('HA142', group, {
      text: `"${group.text}" is not a multicast group`,
      why: isIpv6(example)
        ? 'not an IPv6 address that begins with ff'
        : 'not an address from 224.0.0.0 to 239.255.255.255',
      fix,
    })
    return []
  }
  if (!group || !port || surplus) {
    const at = surplus ? rangeOf(surplus, values.at(-1)!) : rangeOf(word, values.at(-1)!)
    const text = surplus
      ? `too many words for ${directive}`
      : `${directive} without ${group ? 'its port' : 'its group and port'}`
    const fix = `write ${directive} ${device.text} ${group?.text ?? example} ${port?.text ?? 694} ${ttl?.text ?? 1} ${loop?.text ?? 0}`
    const why = surplus ? 'not used' : 'mcast needs its own port: udpport does not apply to it'
    diagnostics.error('HA109', at, { text, why, fix })
    return []
  }
  const numbers = {
    port: readNumber(port, 1, 65_535, diagnostics),
    ttl: ttl ? readNumber(ttl, 0, 255, diagnostics) : 1,
    loop: loop ? readNumber(loop, 0, 1, diagnostics) : 0,
  }
  if (numbers.port === undefined || numbers.ttl === undefined || numbers.loop === undefined) return []
  const name = `mcast ${device.text} ${group.text} ${numbers.port}` as LinkName
  const link: Link = {
    kind: 'mcast',
    name,
    device: device.text,
    group: group.text,
    port: numbers.port,
    ttl: numbers.ttl,
    loop: numbers.loop === 1,
  }
  return [{ at: device, link }]
}

function readNumber(at: Word, least: number, most: number, diagnostics: Diagnostics): number | undefined {
  const parsed = wholeNumber(least, most)(at.text)
  if ('value' in parsed) return parsed.value
  diagnostics.error(parsed.code, at, parsed.bad)
  return undefined
}

function checkDevice(at: Word, diagnostics: Diagnostics): boolean {
  if (isInterfaceName(at.text)) return true
  const device = at.text.split(':')[0]!
  const alias = at.text.includes(':') && isInterfaceName(device)
  const why = alias ? 'heartbeats need the interface, not an alias' : 'not a valid name of an interface'
  const fix = alias ? `write ${device}` : 'write the name of an interface; to list them, type: ip link'
  diagnostics.error('HA141', at, { text: `"${at.text}" is not an interface`, why, fix })
  return false
}

/** Warns if this host has no such interface. This is not an error, because the interface may appear later. */
export function checkInterface(
  device: string,
  at: Word,
  { interfaces, realName }: LinkFacts,
  diagnostics: Diagnostics,
): void {
  if (!interfaces || interfaces.includes(device) || realName?.(device)) return
  const meant = closestWord(device, interfaces)
  const others = interfaces.filter(name => name !== 'lo').join(', ') || 'none'
  const fix = `${meant ? `did you mean "${meant}"? ` : ''}The interfaces of this host are: ${others}`
  diagnostics.warning('HA141', at, {
    text: `no interface "${device}" on this host`,
    why: 'the link does not work without it',
    fix,
  })
}

function reportDuplicate(link: Link, at: Word, first: Word, diagnostics: Diagnostics): void {
  const where = first.line === at.line ? 'on this line' : `in line ${first.line}`
  diagnostics.warning('HA143', at, {
    text: `"${link.name}" is written twice`,
    why: `the first one is ${where}`,
    fix: 'remove one of them',
  })
}

function reportNoLinks(diagnostics: Diagnostics): void {
  const fix = 'write a bcast line with an interface, such as: bcast eth0'
  diagnostics.error('HA140', wholeFile, {
    text: 'no heartbeat links',
    why: 'without heartbeats each node would start all groups',
    fix,
  })
}

/**
 * Reports that no `ucast` line leads to another node. This happens if /etc/hosts maps all their names to 127.x: each line then
 * seems to name this host, and is skipped.
 */
function reportOnlyOwn(diagnostics: Diagnostics): void {
  if (diagnostics.problems.some(({ code }) => code === 'HA141' || code === 'HA142' || code === 'HA109')) return
  diagnostics.error('HA140', wholeFile, {
    text: 'no heartbeat link leads to another node',
    why: '/etc/hosts maps each name in the ucast lines to this host',
    fix: 'write the address of the other node, such as: ucast eth0 10.0.0.2',
  })
}

/** The addresses of nodes in `ucast` lines, in one notation (`comparable`), so that equal addresses are equal texts. */
export function peersOf(links: readonly Link[]): ReadonlySet<string> {
  return new Set(links.flatMap(link => (link.kind === 'ucast' ? [comparable(link.peer)] : [])))
}
