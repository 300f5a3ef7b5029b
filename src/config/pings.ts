/**
 * Reads the ping nodes of ha.cf: `ping ADDRESS ...` and `ping_group NAME ADDRESS ...`. They are hosts outside the cluster. A node
 * that reaches none of them knows that its own network connection has failed.
 */
import { comparable, ipv6Words, isInterfaceName, isIpv4, isIpv6, isMulticast } from '../common/addresses.ts'
import { exactSpan as say } from '../common/duration.ts'
import type { NodeId } from '../common/types.ts'
import { type Entry, lastOf, readLast } from './entries.ts'
import { splitWord, type Word } from './lines.ts'
import { findNode } from './nodes.ts'
import { type Diagnostics, rangeOf } from './problem.ts'
import type { AddressFacts } from './serviceAddress.ts'
import type { PingNode } from './settings.ts'
import { writeDuration as write } from './values.ts'

/** Whether ha.cf has ping nodes. True also if their line has an error, so that no message says that ping nodes are missing. */
export function hasPings(entries: readonly Entry[], pings: readonly PingNode[], { problems }: Diagnostics): boolean {
  const isWrong = ({ word }: Entry): boolean =>
    problems.some(({ level, line }) => level === 'error' && line === word.line)
  return pings.length > 0 || entries.some(entry => /^ping/.test(entry.directive) && isWrong(entry))
}

export function readPings(entries: readonly Entry[], cluster: ClusterHosts, diagnostics: Diagnostics): PingNode[] {
  const named = entries.flatMap(entry => (entry.isValid ? readEntry(entry, cluster, diagnostics) : []))
  const inside = membersInside(
    named.flatMap(([, members]) => members),
    cluster,
  )
  const found = new Map<string, { at: Word; ping: PingNode }>()
  for (const [at, members] of named) {
    const addresses = members.flatMap(member => readPingAddress(member, inside.get(member), diagnostics) ?? [])
    const name = at.text.toLowerCase()
    const first = found.get(comparable(name))
    if (first) reportDuplicate(at, first.at, diagnostics)
    else if (addresses.length > 0) found.set(comparable(name), { at, ping: { name, addresses: unique(addresses) } })
  }
  return [...found.values()].map(({ ping }) => ping)
}

type Named = readonly [name: Word, members: readonly Word[]]

function readEntry(entry: Entry, { nodes }: ClusterHosts, diagnostics: Diagnostics): Named[] {
  if (entry.directive === 'ping') return entry.values.map(at => [at, [at]])
  if (entry.directive !== 'ping_group') return []
  const [name, ...members] = entry.values.flatMap(value => splitWord(value, ',')).filter(({ text }) => text !== '')
  if (!name) return []
  const addresses = [...(isName(name) ? [] : [name]), ...members].map(({ text }) => text).join(' ') || 'ADDRESS ADDRESS'
  const lineWith = (other: string): string => `write ping_group ${other} ${addresses}`
  if (!isName(name)) {
    const text = `ping_group without a name before "${name.text}"`
    diagnostics.warning('HA184', name, { text, why: 'all addresses are used', fix: lineWith('routers') })
    return [[name, [name, ...members]]]
  }
  if (nodes.includes(name.text.toLowerCase() as NodeId)) {
    const text = `ping_group "${name.text}" has the name of a node`
    diagnostics.error('HA184', name, { text, why: 'the names must be different', fix: lineWith('routers') })
    return []
  }
  if (members.length > 0) return [[name, members]]
  const message = { text: `ping_group ${name.text} without addresses`, why: 'the addresses are missing' }
  diagnostics.error('HA109', rangeOf(entry.word, name), { ...message, fix: lineWith(name.text) })
  return []
}

/** Whether the first word of a `ping_group` line is its name. If it is an address, the name is missing. */
const isName = ({ text }: Word): boolean => /^[a-z_][\w.-]{0,62}$/i.test(text)

const unique = (addresses: readonly string[]): string[] =>
  [...Map.groupBy(addresses, comparable).values()].map(([first]) => first!)

function reportDuplicate(at: Word, first: Word, diagnostics: Diagnostics): void {
  const where = first.line === at.line ? 'on this line' : `in line ${first.line}`
  const message = {
    text: `ping node "${at.text}" is written twice`,
    why: `the first one is ${where}`,
    fix: 'remove one of them',
  }
  diagnostics.warning('HA182', at, message)
}

/**
 * Reads `deadping`: a ping node that has not answered for this long counts as dead. The default is the deadtime, as in Heartbeat.
 */
export function readDeadping(
  entries: readonly Entry[],
  { keepaliveMs, deadtimeMs }: { readonly keepaliveMs: number; readonly deadtimeMs: number },
  diagnostics: Diagnostics,
): number {
  const at = lastOf(entries, 'deadping')
  const written = readLast(entries, 'deadping')
  if (!at || written === undefined) return deadtimeMs
  if (!entries.some(({ directive }) => /^ping/.test(directive)))
    diagnostics.note('HA112', at, 'deadping: has no effect without ping nodes')
  if (written >= 2 * keepaliveMs) return written
  const text = `deadping ${say(written)} is shorter than two keepalives, so ${say(deadtimeMs)} is used`
  const fix = `write deadping ${write(deadtimeMs)}, or remove the line to use the deadtime`
  diagnostics.warning('HA185', at, { text, why: 'a single lost answer would count as a failure', fix })
  return deadtimeMs
}

/** The facts that show whether an address or name belongs to a node of the cluster. Such a host must not be a ping node. */
export interface ClusterHosts {
  readonly nodes: readonly NodeId[]
  /** The addresses of nodes in ucast lines, normalized by `comparable`. */
  readonly peers: ReadonlySet<string>
  /** What this host knows about an address. @param address normalized by `comparable`. */
  factsOf?(address: string): AddressFacts
  /** Whether the address is a gateway of this host, and so not that of a node. @param address normalized by `comparable`. */
  isGateway?(address: string): boolean
}

const useRouter = 'write the address of a router'

/** Returns the address or the host name. Undefined if it cannot be used, which has been reported. */
function readPingAddress(at: Word, inside: string | undefined, diagnostics: Diagnostics): string | undefined {
  const text = at.text.toLowerCase()
  const bad = badAddress(text)
  if (bad) {
    diagnostics.error('HA180', at, { text: `"${at.text}" cannot be pinged`, ...bad })
    return undefined
  }
  if (inside) {
    const fix = `${useRouter}, or of another host outside the cluster`
    const message = { text: `"${at.text}" is not used as a ping node`, why: inside, fix }
    diagnostics.warning('HA181', at, message)
    return undefined
  }
  if (!isAddress(text)) {
    const why = 'if no name server answers when Tandem starts, the ping node counts as dead'
    const fix = `write the address of ${at.text}`
    diagnostics.warning('HA183', at, { text: `"${at.text}" is looked up only when Tandem starts`, why, fix })
  }
  return text
}

/** Whether the text is an IPv4 address, or an IPv6 address with or without `%INTERFACE`. */
export const isAddress = (text: string): boolean => isIpv4(text) || isIpv6(bare(text))
const bare = (text: string): string => text.split('%')[0]!
const isLinkLocal = (text: string): boolean => (ipv6Words(text)?.[0] ?? 0) >>> 6 === 0x3fa

/** Returns an error unless the text is the address or the name of a single host. */
function badAddress(text: string): { why: string; fix: string } | undefined {
  const address = bare(text)
  const zone = text.slice(address.length + 1)
  const [unbracketed = ''] = text.replace(/^\[/, '').split(/[\]/]/)
  if (unbracketed !== text && isAddress(unbracketed))
    return { why: 'only an address is allowed, without brackets and mask', fix: `write ${unbracketed}` }
  if (isIpv6(address) && isLinkLocal(address) && !isInterfaceName(zone))
    return {
      why: 'a link-local address needs an interface',
      fix: `write the interface after it, such as ${address}%eth0`,
    }
  if (text.includes('%') && !isLinkLocal(address))
    return { why: 'only a link-local address can have an interface', fix: `write ${address}` }
  if (
    isMulticast(address) ||
    /^0\./.test(address) ||
    address === '255.255.255.255' ||
    comparable(address) === unspecified
  )
    return { why: 'it is not the address of a single host', fix: useRouter }
  if (isAddress(text) || isHostName(text)) return undefined
  return { why: 'neither an address nor a host name', fix: `${useRouter}, such as 10.0.0.254` }
}

const unspecified = '0:0:0:0:0:0:0:0'

/**
 * Whether the text is a host name. One that begins with three numbers, or has no letter after its last dot, is a mistyped address.
 */
const isHostName = (text: string): boolean =>
  text.length <= 253 &&
  /^(\w([\w-]*\w)?\.)*[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(text) &&
  /[a-z][^.]*$/.test(text) &&
  !/^\d+\.\d+\.\d+/.test(text)

/**
 * Finds the addresses that belong to nodes of the cluster, and says why they cannot be ping nodes. A node that pings itself
 * learns nothing about the network. A node that pings only its peer would conclude that it is isolated when the peer dies.
 */
function membersInside(members: readonly Word[], cluster: ClusterHosts): ReadonlyMap<Word, string> {
  const inside = new Map(
    members.flatMap((member): [Word, string][] => {
      const why = insideCluster(member.text.toLowerCase(), cluster)
      return why === undefined ? [] : [[member, why]]
    }),
  )
  const own = [...inside.values()].filter(why => why === thisHost).length
  const others = members.filter(member => !inside.has(member))
  const missing = own * (cluster.nodes.length - 1) - (inside.size - own)
  if (others.length > missing) return inside
  for (const other of others) {
    if (cluster.isGateway?.(comparable(bare(other.text)))) continue
    inside.set(other, 'the ping lines list this host, so this might be the address of another node')
  }
  return inside
}

const thisHost = 'this host has the address, and would answer its own pings'

/** Returns a reason if the address or name belongs to a node. */
function insideCluster(text: string, { nodes, peers, factsOf }: ClusterHosts): string | undefined {
  if (/^127\./.test(text) || comparable(text) === '0:0:0:0:0:0:0:1' || text === 'localhost')
    return 'each node would ping itself'
  const address = comparable(bare(text))
  if (peers.has(address)) return 'a ucast line sends heartbeats to it, so it belongs to a node'
  const named = isAddress(text) ? undefined : findNode(text, nodes)
  if (named) return `it is the node ${named.node}`
  const facts = isAddress(text) ? factsOf?.(address) : undefined
  if (facts?.device !== undefined) return thisHost
  return facts?.node && `/etc/hosts lists it for ${facts.node}`
}
