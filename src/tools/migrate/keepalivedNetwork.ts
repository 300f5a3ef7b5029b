/** Finds the other node of a keepalived pair, and chooses the links, the ping node and the times as `tandem setup` does. */
import { isIP } from 'node:net'
import { exactSpan } from '../../common/duration.ts'
import { attempt, Failure, failIf, failure } from '../../common/failure.ts'
import { interfaceNamed, isLinkLocal, isMine, subnetContains } from '../../common/hostNetwork.ts'
import { suitsPingGap } from '../../common/pingRule.ts'
import type { Imported, NodeModel } from '../import/model.ts'
import type { Machine } from '../setup/machine.ts'
import { type Network, type Pair, sharedNetworks } from '../setup/networks.ts'
import { choosePace } from '../setup/pace.ts'
import { pingGapMs } from '../setup/pingNode.ts'
import { whyNoHeartbeats, whyNoPing } from '../setup/probes.ts'
import { hasProgram } from '../setup/programs.ts'
import { type Pace, timingOf } from '../setup/times.ts'
import { asShown } from './addressForms.ts'
import type { KeepalivedReport } from './keepalivedNode.ts'

const serviceAddresses = ({ instances }: NodeModel): readonly string[] =>
  instances.flatMap(({ addresses }) => addresses.map(({ address }) => address))

/**
 * The name and the address of the other node, as far as they are known. A MASTER with multicast never hears its BACKUP: then
 * /etc/hosts decides, if it names only one other host in that network.
 */
export function loginsFor(here: Machine, { dump = [], files }: KeepalivedReport, model: NodeModel): readonly string[] {
  const rows = here.hosts.split('\n').map(line => line.replace(/#.*/, '').trim().toLowerCase().split(/\s+/))
  const hosts = rows.flatMap(([address = '', ...names]) =>
    isIP(address) === 0 || names.length === 0
      ? []
      : { address: asShown(address), names: names.toSorted((a, b) => a.length - b.length) },
  )
  const isOther = (address: string): boolean =>
    !isMine(address, here.interfaces) &&
    !isLinkLocal(address) &&
    ![...serviceAddresses(model), ...here.gateways].includes(address)
  const told = [
    ...model.instances.flatMap(({ peers }) => peers.map(({ value }) => value)),
    ...dump.flatMap(({ master }) => master ?? []),
  ]
  const address = told.map(asShown).find(isOther)
  const inFiles =
    files?.nodes.length === 2 && files.nodes.includes(here.name)
      ? files.nodes.find(node => node !== here.name)
      : undefined
  if (address !== undefined) return [...(hosts.find(one => one.address === address)?.names.slice(0, 1) ?? []), address]
  if (inFiles !== undefined)
    return [inFiles, ...hosts.filter(({ names }) => names.includes(inFiles)).map(one => one.address)]
  const subnets = model.instances.flatMap(one => interfaceNamed(one.interface.value, here.interfaces)?.addresses ?? [])
  const near = hosts.filter(
    one => isOther(one.address) && subnets.some(own => subnetContains(own.address, own.prefix, one.address)),
  )
  return new Set(near.map(({ names }) => names[0])).size === 1 ? [near[0]!.names[0]!, near[0]!.address] : []
}

/** For each interface that VRRP uses, the address of each node. */
export function vrrpNetworks(pair: Pair, { nodes, groups }: Imported): readonly Network[] {
  const ofService = nodes.flatMap(serviceAddresses)
  const withoutThem = (machine: Machine): Machine => ({
    ...machine,
    interfaces: machine.interfaces.map(one => ({
      ...one,
      addresses: one.addresses.filter(({ address }) => !ofService.includes(address)),
    })),
  })
  const [a, b] = [withoutThem(pair[0]), withoutThem(pair[1])]
  const own = ({ interfaces }: Machine, written: string | undefined) =>
    interfaces
      .flatMap(({ addresses }) => addresses)
      .find(({ address }) => written !== undefined && address === asShown(written) && !isLinkLocal(address))
  const found = groups.flatMap(({ instances: [ofA, ofB] }) =>
    ofA.flatMap((one, at): Network[] => {
      const [mine, theirs] = [own(a, ofB[at]?.peers[0]?.value), own(b, one.peers[0]?.value)]
      if (mine !== undefined && theirs !== undefined) return [[mine, theirs]]
      const device = interfaceNamed(one.interface.value, a.interfaces)?.device
      return sharedNetworks([a, b]).filter(([shown]) => shown.device === device)
    }),
  )
  return found.filter(([mine], at) => found.findIndex(([other]) => other.device === mine.device) === at)
}

export interface Choices {
  readonly links: readonly Network[]
  readonly ping: string | undefined
  readonly pace: Pace
  /** A sentence about the times and their reason. */
  readonly aboutTimes: string
}

/**
 * @param here the one of `pair` on which this command runs
 * @param given the value of --ping
 * @param whyNoLease why the exact lease does not work on one of the nodes
 */
export async function choose(
  pair: Pair,
  here: Machine,
  imported: Imported,
  given: string | undefined,
  whyNoLease: string | undefined,
): Promise<Choices> {
  const links = vrrpNetworks(pair, imported)
  const ofService = serviceAddresses(imported.nodes[0])
  const router = pair[0].gateways.find(
    one => !isLinkLocal(one) && pair[1].gateways.includes(one) && !ofService.includes(one),
  )
  const wanted = given === 'none' ? undefined : (given ?? router)
  const [problems, tried] = await Promise.all([
    Promise.all(
      links.map(([a, b]) =>
        here === pair[0] ? whyNoHeartbeats(pair, [a, b]) : whyNoHeartbeats([here, pair[0]], [b, a]),
      ),
    ),
    wanted === undefined ? undefined : attempt(tryPingNode(pair, wanted, ofService)),
  ])
  failIf(problems.find(Boolean))
  if (given !== undefined && tried instanceof Failure) throw failure`--ping: ${tried.message}`
  const ping = typeof tried === 'number' ? { ping: wanted, pingGapMs: tried } : { ping: undefined }
  // The groups have only addresses, checks and hooks.
  const { pace, says } = choosePace(
    { services: { words: [], units: [], packages: [[], []] }, hasNoData: true, ...ping },
    whyNoLease,
  )
  const why =
    tried instanceof Failure
      ? ` The router is none: ${tried.message.split(';')[0]}.`
      : wanted === undefined && given === undefined
        ? ' To name one, add: --ping ADDRESS'
        : ''
  return { links, ping: ping.ping, pace, aboutTimes: says + why }
}

/** The gap between its answers. Throws if it cannot be a ping node. */
async function tryPingNode(pair: Pair, address: string, ofService: readonly string[]): Promise<number> {
  if (isIP(address) === 0) throw failure`"${address}" is not an IP address; write the address of a router, or none`
  if (ofService.includes(asShown(address)) || pair.some(({ interfaces }) => isMine(address, interfaces)))
    throw failure`${address} belongs to the pair itself; write a host outside it, or none`
  for (const machine of pair) {
    if (!(await hasProgram(machine, 'ping')))
      throw failure`${machine.name} lacks the program ping; install it, or write none`
  }
  failIf(await whyNoPing(pair, address))
  const gapMs = await pingGapMs(pair, address, ofService.find(one => one.includes(':')) ?? '')
  if (suitsPingGap(timingOf('usual'), gapMs)) return gapMs
  throw failure`the answers of ${address} have gaps of ${exactSpan(Math.round(gapMs))}; write a host on the network of both nodes, or none`
}
