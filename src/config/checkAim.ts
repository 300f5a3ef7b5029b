/**
 * Which hosts a check asks. A `healthy::` check that asks a service address, or another node, measures one server for all nodes.
 * It passes in good times, and makes all nodes sick when that server fails.
 */
import { canonicalIpv6, ipv4Text, ipv6Words } from '../common/addresses.ts'
import { type Group, holdsNothing, type NodeId, type Resource } from '../common/types.ts'
import type { CheckTarget } from './check.ts'

export interface AskedHost {
  /** Normalized by `plainHost`. */
  readonly host: string
  /** False for a word of a command that may have another purpose. */
  readonly isSure: boolean
}

/** One spelling for each name and address: `0xa000064`, `10.100` and `[::ffff:10.0.0.100]` are all 10.0.0.100. */
export function plainHost(written: string): string {
  const host = written.replace(/^\[|(%[^\]]*)?\]?$/g, '').replace(/\.$/, '')
  const words = ipv6Words(host)
  if (words?.slice(0, 6).join() === '0,0,0,0,0,65535') return ipv4Text(words[6]! * 65_536 + words[7]!)
  if (words !== undefined) return canonicalIpv6(host)!
  return /^\d[\da-fx.]*$/i.test(host) && URL.canParse(`http://${host}`)
    ? new URL(`http://${host}`).hostname
    : host.toLowerCase()
}

export const isLoopback = (host: string): boolean => /^(127(\.\d+){3}|::1|(.+\.)?localhost)$/.test(host)

export function hostsAsked(target: CheckTarget): readonly AskedHost[] {
  if (target.by === 'command') return hostsInCommand([target.program, ...target.args].join(' '))
  return [{ host: plainHost(target.by === 'tcp' ? target.host : new URL(target.url).hostname), isSure: true }]
}

const hostPattern = String.raw`\[[^\]\s]+\]|(?:[\da-f]*:){2}[\da-f:.]*|[\w.-]+`
/** What stands before a host, in a URL and in the options of usual clients. */
const beforeHost = String.raw`:\/\/(?:[^\s/]*@)?|\s@|\s-h\s*|\s-[HI]\s+|\b(?:host|hostaddr|hostname|server|connect)[=\s]|\/dev\/(?:tcp|udp)\/|\b(?:tcp|udp)[46]?:(?!\/)`
/** These ask the host that stands among their words. */
const clients = /(?:^|[\s/])(?:curl|wget|nc|ncat|netcat|telnet|ping6?|fping|ssh|showmount|rpcinfo)\s/
/** These name a site or a sender, not the host that is asked. */
const noTargets =
  /(?<![\w-])(?:Host|Referer|Origin|X-[\w-]+):\s*\S+|\s(?:-servername|--header|--interface|--bind-address)[=\s]\S+/gi

function hostsInCommand(whole: string): readonly AskedHost[] {
  const line = whole.replace(noTargets, ' ').replace(/(\s--(?:resolve|connect-to)\s)[\w.-]*:\d*:/g, '$1tcp:')
  const find = (pattern: string, flags: string): readonly string[] =>
    [...line.matchAll(new RegExp(pattern, flags))].map(([, host]) => plainHost(host!))
  const named = find(`(?:${beforeHost})(${hostPattern})`, 'gi').filter(host => !/^(-|0\.)/.test(host))
  const words = find(String.raw`(?<=[\s=,'"(@])(${hostPattern})(?![\w=-])`, 'gi')
  const isDiverted = /\s--(?:resolve|connect-to|unix-socket)\s/.test(line)
  // Beside a loopback address, a name is rather the site that is wanted, or the question to a name server.
  const isLocal = [...named, ...words].some(isLoopback)
  const isAddress = (host: string): boolean => /^[\d.]+$|:/.test(host)
  const isClient = clients.test(line) && !isLocal && named.length === 0
  const asked = isDiverted ? find(`\\stcp:(${hostPattern})`, 'gi') : named
  return [
    ...asked
      .filter(host => !isLocal || isAddress(host) || line.toLowerCase().includes(`//${host}`))
      .map(host => ({ host, isSure: true })),
    ...(isDiverted ? [] : words.filter(host => isAddress(host) || !isLocal)).map(host => ({
      host,
      isSure: isClient && /[.:]/.test(host) && !/^(-|0\.)/.test(host),
    })),
  ]
}

export interface ServicePlace {
  readonly group: Group
  /** The index of the address among its resources. */
  readonly at: number
}

/** The service addresses of all groups, normalized by `plainHost`. */
export const servicePlaces = (groups: readonly Group[]): ReadonlyMap<string, ServicePlace> =>
  new Map(
    groups.flatMap(group =>
      group.resources.flatMap((resource, at) => {
        const address = addressOf(resource)
        return address === undefined ? [] : [[plainHost(address.split('/')[0]!), { group, at }] as const]
      }),
    ),
  )

function addressOf({ address, agent, args, name }: Resource): string | undefined {
  if (address || agent === 'routed-address') return args.join('::')
  return /:IPaddr2?::(?:.*::)?ip=([\d.]+)/.exec(name)?.[1]
}

/** Another group that runs a service of its own, such as a database. All nodes may need it, so a check may mean to ask it. */
export const isBackend = ({ resources }: Group, check: string): boolean =>
  resources.every(({ name }) => name !== check) &&
  resources.some(resource => addressOf(resource) === undefined && !holdsNothing(resource))

/** The node that has this name, with or without a domain. */
export const nodeNamed = (host: string, nodes: readonly NodeId[]): NodeId | undefined =>
  nodes.find(node => node === host || node.split('.')[0] === host)

export const aimAtOwnNode =
  'ask 127.0.0.1, or an address that only this node has; to name a web site, write check_host = NAME'
