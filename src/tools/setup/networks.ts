/** The networks that two machines share, and the one in which a service address lies. Does no I/O. */
import { isIP } from 'node:net'
import { edgesOf } from '../../common/addresses.ts'
import { failure } from '../../common/failure.ts'
import {
  interfaceNamed,
  interfaceOf,
  isLinkLocal,
  isMine,
  type ShownAddress,
  subnetContains,
} from '../../common/hostNetwork.ts'
import { listed } from '../../common/words.ts'
import type { Machine } from './machine.ts'

export type Pair = readonly [here: Machine, there: Machine]

/** The address of each machine in one network, in the order of the pair. */
export type Network = readonly [ShownAddress, ShownAddress]

const contains = ({ address, prefix }: ShownAddress, other: string): boolean => subnetContains(address, prefix, other)

/** An address with a label may be a service address of another program. It counts if its subnet has no other address. */
function ownAddresses({ interfaces }: Machine): ShownAddress[] {
  const all = interfaces
    .filter(({ device, carrier }) => device !== 'lo' && carrier)
    .flatMap(({ addresses }) => addresses.filter(({ address }) => !isLinkLocal(address)))
  const isAlone = (one: ShownAddress): boolean =>
    one.validSeconds === undefined && !all.some(other => other.own && contains(other, one.address))
  return all.filter(one => one.own || isAlone(one))
}

/** An address that both machines have, as on docker0, belongs to two separate networks. */
export function sharedNetworks([here, there]: Pair): Network[] {
  return ownAddresses(here).flatMap((mine): Network[] => {
    const theirs = ownAddresses(there).find(one => contains(mine, one.address) && contains(one, mine.address))
    return theirs === undefined || theirs.address === mine.address ? [] : [[mine, theirs]]
  })
}

/** As in `10.0.0.0/24 on eth0`. */
export function sayNetwork([{ address, prefix, family, device }]: Network): string {
  return `${(family === 4 && edgesOf(address, prefix)?.network) || address}/${prefix} on ${device}`
}

export function sayNoNetwork(pair: Pair): string {
  const has = (one: Machine): string =>
    `  ${one.name} has ${listed(ownAddresses(one).map(({ address, prefix, device }) => `${address}/${prefix} on ${device}`))}`
  return `${pair[0].name} and ${pair[1].name} are in no common network, so an address cannot move between them\n${pair.map(has).join('\n')}\nGive both an address in the network of the clients.`
}

export interface ServiceAddress {
  readonly address: string
  readonly network: Network
  /** As haresources has it. */
  readonly word: string
}

/** Reads `ADDRESS[/PREFIX[/INTERFACE]]`. Throws unless both machines can use the address. */
export function readServiceAddress(text: string, pair: Pair): ServiceAddress {
  const [typed = '', ...more] = text.split('/')
  const networks = sharedNetworks(pair)
  const choices = `write an unused address in ${networks.map(sayNetwork).join(', or in ')}`
  if (isIP(typed) === 0) throw failure`"${typed}" is not an IP address; ${choices}`
  const address = typed.toLowerCase()
  // A server behind a load balancer has the service address on lo.
  const owner = pair.find(({ interfaces }) =>
    isMine(
      address,
      interfaces.filter(({ device }) => device !== 'lo'),
    ),
  )
  if (owner) throw failure`${address} is the address of ${owner.name} itself, which must not move; ${choices}`
  const fitting = networks.filter(([mine]) => contains(mine, address))
  const startsOn = interfaceOf({ address }, { interfaces: pair[0].interfaces, routes: [] })?.device
  const network = fitting.find(([mine]) => mine.device === startsOn) ?? fitting[0]
  if (network === undefined) throw failure`${address} is in no network that both machines are in; ${choices}`
  const [{ prefix, device }, theirs] = network
  // Without an interface in haresources, each node takes the one with this network.
  const word = `${address}/${prefix}${device === theirs.device ? `/${device}` : ''}`
  const wrong = more.find(part => part !== `${prefix}` && !isOn(pair, network, part))
  if (wrong === undefined) return { address, network, word }
  throw failure`"${wrong}" is the wrong ${/^[\d.]+$/.test(wrong) ? 'mask' : 'interface'}: ${address} is in the network ${sayNetwork(network)}; write ${word}`
}

/** Whether one of the machines has an interface of this name in the network. */
const isOn = (pair: Pair, network: Network, name: string): boolean =>
  pair.some(({ interfaces }, at) => interfaceNamed(name, interfaces)?.device === network[at]!.device)

/** The networks for heartbeats, one for each interface: those of `devices`, or else all, with that of the clients first. */
export function heartbeatNetworks(pair: Pair, clients: Network, devices: readonly string[]): Network[] {
  const all = [clients, ...sharedNetworks(pair)].filter(
    ([mine], at, networks) => networks.findIndex(([other]) => other.device === mine.device) === at,
  )
  const named = devices.map(name => interfaceNamed(name, pair[0].interfaces)?.device)
  const wrong = devices.find((_, at) => all.every(([mine]) => mine.device !== named[at]))
  if (wrong === undefined) return all.filter(([mine]) => devices.length === 0 || named.includes(mine.device))
  const exists = interfaceNamed(wrong, pair[0].interfaces) !== undefined
  const why = exists ? `${wrong} does not lead to ${pair[1].name}` : `${pair[0].name} has no interface ${wrong}`
  throw failure`--interface: ${why}; leave the option out, or write ${all.map(([mine]) => `--interface ${mine.device}`).join(' ')}`
}
