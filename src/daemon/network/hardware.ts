/**
 * Learns the hardware (MAC) addresses of each peer by ARP, while the peer is up. If the peer later falls silent and a service
 * address answers ARP, this node can then tell whether the answer is from the peer or from another host. Otherwise another host
 * with that address would make a dead peer look alive, and this node would not take over.
 *
 * A hardware address is learnt only from a request without a source address. The host that has the address answers it;
 * the proxy ARP of a router does not.
 *
 * In doubt, an answer counts as an answer of the peer. So if no MAC address of the peer has been learnt on an interface since the
 * peer last started, every answer on that interface counts.
 */

import * as v from 'valibot'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { type HostNetwork, interfaceOf, isMine } from '../../common/hostNetwork.ts'
import type { Claim, Group, NodeId } from '../../common/types.ts'
import type { Peer } from '../../membership/membership.ts'
import type { Clock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import { parseJson } from '../../system/storedFile.ts'
import { serviceTest, sourceAddress } from './interfaces.ts'
import type { Prober } from './prober.ts'
import { wayTo } from './questions.ts'

export interface PeerHardwareAddresses {
  /**
   * Called each time the core has processed all waiting events. Sends ARP requests at once to a peer that has just come up, so that
   * its hardware addresses are known even if it falls silent soon afterwards.
   */
  look(peers: Peers): void
  /** The hardware addresses of that peer on that interface; undefined: not known. */
  of(node: NodeId, device: string): readonly string[] | undefined
  /**
   * Called when an unknown hardware address has answered for a service address. If it also answers for the peer's own IP address,
   * it is stored as a hardware address of the peer.
   */
  check(node: NodeId, device: string, hardware: string): void
  /** The interfaces of this host have changed. */
  changed(): void
  close(): void
}

export interface HardwareOptions {
  readonly groups: readonly Group[]
  /** The known addresses of the node itself, without service addresses. */
  readonly addressesOf: (node: NodeId) => readonly string[]
  /** The hardware addresses of routers. They are never the peer's, whatever they answer. */
  readonly routers?: () => readonly string[]
  /** Files with the learnt addresses. They survive a restart of tandemd, but not of the host. */
  readonly notes: Pick<TextFiles, 'read' | 'write'>
  readonly tools: {
    readonly clock: Clock
    readonly prober: Prober
    readonly network: () => HostNetwork
  }
}

/** The hardware addresses of a peer by interface, learnt since the start of the peer that `boot` identifies. */
interface Known {
  readonly boot: string
  readonly devices: Readonly<Record<string, readonly string[]>>
}

type Peers = ReadonlyMap<NodeId, Peer>

/** How often the ARP requests are repeated. The hardware address of a running peer can change, for example that of a bond. */
const everyMs = 60_000
/** The first pause while no hardware address of a peer is known. It doubles, because some networks never show one. */
const againMs = 1_000

/** All answers are awaited: a host with two cards on one switch answers twice. */
const pace = { count: 2, everyMs: 250 }

export function learnHardwareAddresses(options: HardwareOptions): PeerHardwareAddresses {
  const { groups, addressesOf, routers = () => [], notes, tools } = options
  const { clock, prober } = tools
  const isService = serviceTest(groups)
  let pauseMs = againMs
  const known = new Map<NodeId, Known>()
  /** The checks that are under way: all addresses of an interface show a new hardware address at once. */
  const checks = new Set<string>()
  let peers: Peers = new Map()
  /** The boot IDs of the peers that were up during the last round of ARP requests. */
  let asked: ReadonlySet<string> = new Set()
  let closed = false

  function knownOf({ node, boot }: Pick<Peer, 'node' | 'boot'>): Known {
    const before = known.get(node) ?? parseJson(savedKnown, notes.read(pageOf(node)))
    // Forget the hardware addresses if the peer has a new boot ID. Keep them while that ID is unknown (no heartbeat yet).
    const now = before !== undefined && (boot === '' || boot === before.boot) ? before : { boot, devices: {} }
    known.set(node, now)
    return now
  }

  function learn(peer: Peer, device: string, found: readonly string[]): void {
    const { boot, devices } = knownOf(peer)
    const before = devices[device] ?? []
    const fresh = found.filter(one => !before.includes(one))
    if (closed || fresh.length === 0) return
    const next = { boot, devices: { ...devices, [device]: [...before, ...fresh] } }
    known.set(peer.node, next)
    notes.write(pageOf(peer.node), `${JSON.stringify(next)}\n`).catch(() => undefined) // lost addresses are learnt again
  }

  function ask(
    { address, device, from }: Asked,
    then: (answers: readonly string[]) => void,
    soon: (answers: readonly string[]) => void = () => {},
  ): void {
    const answers: string[] = []
    prober.repeat({ how: 'link', address, device, from }, pace, {
      answered({ hardware }) {
        if (!answers.includes(hardware)) answers.push(hardware)
        soon(answers)
      },
      over: () => closed || then(answers),
    })
  }

  function lookAt(peer: Peer, device: string, network: HostNetwork): void {
    const from = sourceAddress(device, network.interfaces, isService)
    if (from === undefined) return
    const own = addressesOf(peer.node).find(address => isOn(address, device, network))
    const serviceNow = (): string | undefined =>
      groups
        .filter(({ name }) => isAloneWith(peers.get(peer.node)?.report?.claims.get(name)))
        .flatMap(serviceAddresses)
        .filter(one => one.family === 4 && !isMine(one.address, network.interfaces))
        .find(one => interfaceOf(one, network, isService)?.device === device)?.address
    const service = serviceNow()
    const askOwn = (then: (answers: readonly string[]) => void): void => {
      if (own === undefined) return then([])
      ask({ address: own, device }, then, answers => learn(peer, device, answers))
    }
    askOwn(() => {
      if (service !== undefined) ask({ address: service, device, from }, judge)
    })

    /**
     * Decides which host has answered ARP for a service address. An unknown MAC address may be a second network card of the peer,
     * or a foreign host.
     */
    function judge(answers: readonly string[]): void {
      const before = knownOf(peer).devices[device] ?? []
      if (answers.length === 0 || answers.some(one => before.includes(one))) return
      ask({ address: service!, device }, owners => {
        // Meanwhile the peer may have given the group up, or found another host with its address.
        if (serviceNow() !== service) return
        if (own === undefined) return learn(peer, device, owners)
        // The peer might have just died, and another host answered. So store the MAC address only if the peer's own address answers.
        if (owners.length > 0) askOwn(again => again.length > 0 && learn(peer, device, owners))
      })
    }
  }

  function round(): void {
    cancel()
    const network = tools.network()
    const wanted = groups.flatMap(serviceAddresses).filter(({ family }) => family === 4)
    const devices = new Set(wanted.flatMap(one => interfaceOf(one, network, isService)?.device ?? []))
    const living = [...peers.values()].filter(isUp)
    asked = new Set(living.map(({ boot }) => boot))
    for (const peer of living) for (const device of devices) lookAt(peer, device, network)
    const silent = living.some(peer => Object.keys(knownOf(peer).devices).length === 0)
    cancel = clock.after(silent ? pauseMs : everyMs, round)
    pauseMs = silent ? Math.min(2 * pauseMs, everyMs) : againMs
  }

  /** Whether this IPv4 address of another host is reached over that interface without a router. */
  function isOn(address: string, device: string, network: HostNetwork): boolean {
    const { at, isDirect } = wayTo(address, { network, isService })
    return !address.includes(':') && isDirect && at?.device === device
  }

  let cancel = clock.after(everyMs, round)
  return {
    look(now) {
      if (now === peers) return
      peers = now
      if ([...now.values()].some(peer => isUp(peer) && !asked.has(peer.boot))) round()
    },
    of(node, device) {
      const peer = peers.get(node)
      const found = peer && knownOf(peer).devices[device]?.filter(one => !routers().includes(one))
      return found?.length ? found : undefined
    },
    check(node, device, hardware) {
      const key = `${node} ${device} ${hardware}`
      if (checks.has(key)) return
      const peer = peers.get(node)
      const network = tools.network()
      const all = addressesOf(node).filter(address => !address.includes(':'))
      // Linux answers for its addresses on other networks too, unless arp_ignore is set.
      const own = all.find(address => isOn(address, device, network)) ?? all[0]
      if (peer === undefined || own === undefined) return
      checks.add(key)
      ask({ address: own, device }, answers => {
        checks.delete(key)
        if (answers.includes(hardware)) learn(peer, device, [hardware])
      })
    },
    changed: round,
    close() {
      closed = true
      cancel()
    },
  }
}

const isAloneWith = (claim: Claim | undefined): boolean => claim?.state === 'running' && !claim.stranger

const isUp = ({ health }: Peer): boolean => health === 'up'

interface Asked {
  readonly address: string
  readonly device: string
  /** With a source address, the proxy ARP of a router answers too. */
  readonly from?: string
}

const pageOf = (node: NodeId): string => `${node}.json`

const savedKnown = v.object({ boot: v.string(), devices: v.record(v.string(), v.array(v.string())) })
