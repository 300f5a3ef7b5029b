/** Finds the heartbeat links of ha.cf in the instances. */
import { listed } from '../../common/words.ts'
import type { Wishes } from '../setup/texts.ts'
import type { Findings } from './findings.ts'
import type { Both, Instance, Place } from './model.ts'
import { both, type Unit } from './units.ts'

export interface Links {
  readonly links: Wishes['links']
  readonly broadcasts: readonly string[]
}

export function linksOf(units: readonly Unit[], findings: Findings): Links {
  const links = new Map<string, Wishes['links'][number]>()
  const broadcasts = new Set<string>()
  for (const unit of units)
    for (const nth of unit[0].instances.keys()) {
      const pair = both(unit, ({ instances }) => instances[nth]!)
      const devices = both(pair, one => one.interface.value)
      const at = both(pair, one => one.interface.at ?? one.at)
      const addresses = ownAddresses(
        pair,
        both(unit, ({ node }) => node),
        findings,
      )
      const opens = 'let the firewall of both nodes pass it'
      if (addresses) {
        links.set(
          [...addresses].sort().join(),
          both(addresses, (address, side) => ({ address, device: devices[side] })),
        )
        findings.difference(
          'port',
          at,
          'the heartbeats go to UDP port 694',
          opens,
          'let the firewall of both nodes pass UDP port 694',
        )
        continue
      }
      for (const device of devices) broadcasts.add(device)
      const text = 'the heartbeats are IPv4 broadcasts to UDP port 694, and only these two nodes take part'
      findings.difference(
        'port',
        at,
        text,
        `${opens}. Where broadcasts do not pass, write ucast lines in ha.cf`,
        'let the network and both firewalls pass broadcasts to UDP port 694',
      )
      if (devices[0] !== devices[1]) {
        const fix = `in place of the bcast lines in ha.cf, write "ucast ${devices[1]} ADDRESS" with the address of ${unit[0].node}, and "ucast ${devices[0]} ADDRESS" with that of ${unit[1].node}`
        findings.task(
          'bcast-names',
          at,
          'the interfaces have different names, so each node will report one bcast line as broken',
          fix,
        )
      }
    }
  return { links: [...links.values()], broadcasts: [...broadcasts] }
}

/** The address of each node, if the instances say both. */
function ownAddresses(pair: Both<Instance>, nodes: Both<string>, findings: Findings): Both<string> | undefined {
  const placesOf = (peers: Instance['peers']): readonly Place[] => peers.flatMap(({ at, listAt }) => [at, listAt])
  const allPeers = pair.flatMap(({ peers }) => peers)
  const sources = both(pair, ({ source }) => source?.value)
  // Many lists name both nodes, so that they are the same in both files.
  const peers = both(pair, ({ peers }, nth) => peers.filter(({ value }) => value !== sources[nth]))
  const all = [...new Set([...sources.filter(one => one !== undefined), ...allPeers.map(({ value }) => value)])]
  if (all.length > 2) {
    const text = `the files name more than two nodes: ${listed(all.slice(0, 9))}. The import is for a pair`
    findings.refusal(
      'third-node',
      placesOf(allPeers),
      text,
      'name only the other node; for a third one, type later: tandem node add NAME',
    )
    return undefined
  }
  const sole = (nth: number): string | undefined => (peers[nth]!.length === 1 ? peers[nth]![0]!.value : undefined)
  const known = both(sources, (source, nth) => source ?? sole(1 - nth))
  const [first, second] = both(known, (own, nth) => own ?? all.find(one => known[1 - nth] && one !== known[1 - nth]))
  if (allPeers.length === 0) {
    if (first && second && first !== second && pair[0].interface.value !== pair[1].interface.value)
      return [first, second]
    for (const { source } of pair) if (source) findings.idle('vrrp', source.at, 'Tandem speaks no VRRP')
    return undefined
  }
  if (first && second && first !== second) {
    both(peers, ({ length }, nth) => {
      const text = `the files differ: ${nodes[nth]} does not name the other node in unicast_peer, so that may not hear it`
      if (length === 0) findings.fault('deaf', placesOf(allPeers), text)
    })
    return [first, second]
  }
  // With one name for the interface, it does not matter which address is whose.
  if (!first && !second && all.length === 2 && pair[0].interface.value === pair[1].interface.value)
    return [all[0]!, all[1]!]
  const at = [...placesOf(allPeers), ...pair.map(({ source }) => source?.at)]
  findings.refusal(
    'peers',
    at,
    'the files do not say which address each node has',
    'write in each file its own address as unicast_src_ip, and the other one in unicast_peer',
  )
  return undefined
}
