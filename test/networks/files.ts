/** The configuration files of a node in a generated network, as its administrator would write them. Pure. */
import { randomFor } from '../../src/forecast/hosts/random.ts'
import { shuffled } from '../simulator/shuffled.ts'
import { type Link, type Network, type NodeName, nodeNames, peerOf, type ServiceAddress } from './generate.ts'
import { addressesOf, altnames, bracketed, heartbeatPort, presentAddresses, routerAddress } from './wiring.ts'

export const deadtimeS = ({ isFast }: Network): number => (isFast ? 1 : 6)

/** While it runs for a group, the file /run/svc.GROUP exists. */
export const script = `#!/bin/sh
case $2 in
  start) : >"/run/svc.$1" ;;
  stop) rm -f "/run/svc.$1" ;;
  status) if [ -e "/run/svc.$1" ]; then echo running; else echo stopped; exit 3; fi ;;
esac
`

export function filesOf(
  network: Network,
  node: NodeName,
): Record<'ha.cf' | 'haresources' | 'hosts' | 'resolv.conf', string> {
  const text = (lines: readonly string[]): string => `${lines.join('\n')}\n`
  const links = network.links.flatMap(link => linkLines(network, node, link))
  const router = routerAddress[network.families === 'ipv6' ? 'ipv6' : 'ipv4']
  const pings = network.pingSides.map(side => `ping ${side === 'lan' ? router : routerAddress[side]}`)
  const times = network.isFast ? ['keepalive 100ms', 'warntime 500ms'] : ['keepalive 500ms', 'warntime 3']
  return {
    'ha.cf': text([
      ...['node n1 n2', ...times, `deadtime ${deadtimeS(network)}`, 'initdead 30', 'auto_failback off'],
      ...shuffled(randomFor(network.lineOrder, 'links'), links),
      ...(network.hasPing ? pings : []),
    ]),
    haresources: text(
      network.groups.map(({ name, home, addresses, hasScript }) => {
        const words = addresses.map(address => addressWord(network, node, address))
        return [
          home,
          `name=${name}`,
          ...(hasScript && network.isFast ? ['data=none'] : []),
          ...words,
          ...(hasScript ? [`svc::${name}`] : []),
        ].join(' ')
      }),
    ),
    hosts: text(['127.0.0.1 localhost', ...nodeNames.flatMap(named => hostLines(network, node, named))]),
    'resolv.conf': network.hasSlowNameServer ? `nameserver ${router}\n` : '',
  }
}

const deviceOf = (network: Network, node: NodeName, over: Link['over']): string =>
  network.usesAltnames && over !== 'wan' ? altnames[over] : network.interfaces[node][over]

function linkLines(network: Network, node: NodeName, { over, kind }: Link): readonly string[] {
  const device = deviceOf(network, node, over)
  if (kind === 'bcast') return [`bcast ${device}`]
  if (kind === 'mcast') return [`mcast ${device} 239.0.0.7 ${heartbeatPort} 1 0`]
  if (kind === 'mcast6') return [`mcast6 ${device} ff12::694 ${heartbeatPort} 1 0`]
  if (over === 'wan') throw new Error('the second side has only bcast')
  const which = kind === 'ucast6' ? (`${over}6` as const) : over === 'lan' && network.router === 'nat' ? 'public' : over
  // As `tandem setup` writes them: each line names the interface of the node that sends.
  const senders = network.ucastLines === 'both' ? nodeNames : [node]
  return senders.map(from => `${kind} ${deviceOf(network, from, over)} ${addressesOf(peerOf(from))[which]}`)
}

function addressWord(network: Network, node: NodeName, { kind, address, mask, names }: ServiceAddress): string {
  const device = kind === 'lo' ? 'lo' : deviceOf(network, node, kind === 'wan' ? 'wan' : 'lan')
  const named = { nothing: undefined, interface: device, label: `${device}:${address.split('.')[3]}` }[names]
  return [bracketed(address), mask, named].filter(part => part !== undefined).join('/')
}

function hostLines(network: Network, node: NodeName, named: NodeName): readonly string[] {
  const { hosts, families, isOwnNameLocal } = network
  if (isOwnNameLocal && named === node) return [`127.0.1.1 ${named}`]
  if (hosts === 'none') return []
  const addresses = presentAddresses(network, named)
  const ipv4 = families === 'ipv6' ? [] : [addresses[hosts]]
  const ipv6 = families !== 'ipv4' && (hosts === 'lan' || hosts === 'cable') ? [addresses[`${hosts}6`]] : []
  return [...ipv4, ...ipv6].map(address => `${address} ${named}`)
}
