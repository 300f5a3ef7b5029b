/**
 * Checks whether a silent node is alive, or whether another host has the addresses of its groups. The core asks
 * for these checks and gets their results.
 */
import { isIP, isIPv4 } from 'node:net'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { canonicalIpv6 } from '../../common/addresses.ts'
import { type HostNetwork, interfaceOf, isLinkLocal, isMine } from '../../common/hostNetwork.ts'
import type { GroupName, NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { Event } from '../../core/events.ts'
import { longestRoundMs, shortestRoundMs } from '../../core/silence.ts'
import { type Clock, ownMs } from '../../system/clock.ts'
import { type Probe, type StartProbe, sparingly } from '../../system/probe.ts'
import { listNetwork, noNetwork, serviceTest, sourceAddress, updated } from './interfaces.ts'
import { askAll, type QuestionTools } from './peerQuestions.ts'
import {
  decisive,
  isLoopback,
  type OnForeignHost,
  type PeerQuestion,
  type ProbeContext,
  type ProbeResult,
  questionsFor,
  wayTo,
  withCarrier,
} from './questions.ts'

/** The result of a check of a silent node. `atMs`: when the check began, by the monotonic clock. */
export type AskedEvent = Extract<Event, { type: 'asked' }> & { readonly by: string }

/** What the rehearsal has found out about the answers on the network. */
export interface Knowledge {
  /** The hardware addresses of routers. */
  readonly routers: readonly string[]
  /** Addresses that seem to be the peer's, but this host or a router answers for them. */
  readonly notPeer: readonly string[]
  /** Addresses for which the peer answers ARP on the network of the clients, although they belong to another network. */
  readonly across: readonly string[]
  /** The addresses from which the heartbeats of the peer come. */
  readonly sources: readonly string[]
  /** The peer answers ARP on the network of the clients, so it will do that for its service addresses too. */
  readonly answersArp?: boolean
}

export const nothingKnown: Knowledge = { routers: [], notPeer: [], across: [], sources: [] }

export interface PeerCheckOptions {
  readonly settings: Pick<Settings, 'self' | 'nodes' | 'links' | 'groups' | 'timing' | 'pings'>
  readonly post: (event: AskedEvent) => void
  /**
   * The hardware addresses of that peer on that interface; undefined: not known, so every answer counts as the answer of the
   * peer.
   */
  readonly hardwareOf?: (node: NodeId, device: string) => readonly string[] | undefined
  readonly knowledge?: () => Knowledge
  readonly onForeignHost?: OnForeignHost
  readonly tools: QuestionTools
}

export interface PeerCheck {
  /**
   * Starts to check whether the silent node is alive or the addresses of these groups are in use. That usually takes one keepalive,
   * but between 0.5 s and 1 s. Does nothing while a check of the same node is running.
   */
  ask(node: NodeId, groups: readonly GroupName[], released?: readonly GroupName[]): void
  /** The probes that such a check would send now. */
  questions(node: NodeId, groups: readonly GroupName[], known: Knowledge): readonly PeerQuestion[]
  /** The known addresses of the node itself, without service addresses and those of this host. */
  addressesOf(node: NodeId, known?: Knowledge): readonly string[]
  /** The addresses that a name or address in ha.cf stands for. */
  resolved(name: string): readonly string[]
  /** The network of this host as it is now. */
  surroundings(): ProbeContext & { readonly shared: readonly string[] }
  /** Looks up the names and lists the interfaces again. */
  refresh(): Promise<void>
  /** Tells that this host has just added or removed the address. A link-local one has its scope. */
  touched(address: string): void
  close(): void
}

const longestMs = 1_000
/** While a node is being checked, the interfaces are listed this often. */
const listEveryMs = 5_000

export function openPeerCheck(options: PeerCheckOptions): PeerCheck {
  const { settings, post, hardwareOf, knowledge = () => nothingKnown, onForeignHost } = options
  const given = options.tools
  const { clock, startProbe, activeInterfaces } = given
  const tools = { ...given, tryConnect: sparingly(given.tryConnect, clock) }
  const limitMs = Math.min(Math.max(settings.timing.keepaliveMs, shortestRoundMs), longestMs)
  const peers = settings.nodes.filter(node => node !== settings.self)
  /** A `ucast` line does not name its node, so these lines are used only if there is just one peer. */
  const ucasts = peers.length === 1 ? settings.links.filter(link => link.kind === 'ucast') : []
  const pingNodes = settings.pings.flatMap(({ addresses }) => addresses)
  const hosts = [...ucasts.map(({ peer }) => peer), ...pingNodes].filter(name => isIP(name) === 0)
  const names = nodeAddresses([...new Set([...peers, ...hosts])], clock, startProbe)
  const services = new Map(settings.groups.map(group => [group.name, serviceAddresses(group)]))
  const isService = serviceTest(settings.groups)
  /** For each node that is being checked: how to cancel that, and the addresses that this host has had meanwhile. */
  const underWay = new Map<NodeId, { cancel(): void; readonly mine: Set<string> }>()
  const listings = new Set<() => void>()
  let listed = noNetwork
  let listedAtMs = Number.NEGATIVE_INFINITY
  let closed = false

  const network = (): HostNetwork => updated(listed, activeInterfaces())
  const resolved = (name: string): readonly string[] =>
    isIP(name) === 0 ? names.of(name) : [canonicalIpv6(name) ?? name]

  /**
   * The addresses of the name of the node, and those in the `ucast` lines. The sources of its heartbeats are added if there are
   * none, or none that ARP can ask.
   */
  function addressesOf(node: NodeId, { notPeer, sources } = knowledge()): readonly string[] {
    const { interfaces } = network()
    const written = ucasts.flatMap(({ peer, device }) =>
      resolved(peer).map(address =>
        isLinkLocal(address) && !address.includes('%') ? `${address}%${device}` : address,
      ),
    )
    const mayBePeer = (address: string): boolean =>
      !isLoopback(address) && !isService(address) && !isMine(address, interfaces) && !notPeer.includes(address)
    const named = [...new Set([...names.of(node), ...written])].filter(mayBePeer)
    if (peers.length > 1 || named.some(isIPv4)) return named
    return [...named, ...sources.filter(address => mayBePeer(address) && (named.length === 0 || isIPv4(address)))]
  }

  function surroundings(): ReturnType<PeerCheck['surroundings']> {
    const around = { network: network(), isService }
    const shared = [
      ...[...services.values()].flat().map(one => interfaceOf(one, around.network, isService)),
      ...pingNodes.flatMap(resolved).map(address => wayTo(address, around).at),
    ].flatMap(at => (at === undefined || at.device === 'lo' ? [] : at.device))
    return { ...around, shared: [...new Set(shared)] }
  }

  function questions(
    node: NodeId,
    groups: readonly GroupName[],
    known: Knowledge,
    released: readonly GroupName[] = [],
  ): readonly PeerQuestion[] {
    const around = { ...surroundings(), answersAcross: (address: string) => known.across.includes(address) }
    const wanted = interleaved(
      groups.map(name => {
        const all = services.get(name) ?? []
        return released.includes(name) ? withCarrier(all, around) : all
      }),
    )
    return questionsFor(wanted, addressesOf(node, known), around).map(one => {
      if (one.how !== 'arp') return one
      const from = sourceAddress(one.device, around.network.interfaces, isService)
      // Only answers for service addresses are compared with the hardware addresses of the peer: it may have a new network card.
      const hardware = one.of === 'service' ? hardwareOf?.(node, one.device) : undefined
      return { ...one, routers: known.routers, ...(hardware && from && { peer: { hardware, from } }) }
    })
  }

  /** Lists the interfaces, and starts `ip` a second time if it is late. Calls back in any case, unless this check is closed. */
  function list(then: (isListed: boolean) => void): void {
    const unplaced = [...services.values()].flat().filter(({ device }) => device === undefined || device === 'lo')
    const others = [
      ...peers.flatMap(node => addressesOf(node, { ...knowledge(), notPeer: [] })),
      ...pingNodes.flatMap(resolved),
    ]
    const routed = [...others.filter(address => !address.includes('%')), ...unplaced.map(({ address }) => address)]
    const cleaners: (() => void)[] = []
    const cancel = (): void => {
      listings.delete(cancel)
      for (const clean of cleaners) clean()
    }
    const end = (found: HostNetwork): void => {
      cancel()
      if (found.interfaces.length > 0) listed = found
      then(found.interfaces.length > 0)
    }
    const start = (): void => void cleaners.push(listNetwork(startProbe, routed, end))
    listings.add(cancel)
    listedAtMs = clock.nowMs()
    cleaners.push(
      clock.after(longestMs, start),
      clock.after(longestRoundMs, () => end(noNetwork)),
    )
    start()
  }

  const delaysMs = (): number => Math.abs(ownMs(clock) - clock.nowMs())

  function ask(node: NodeId, groups: readonly GroupName[], released: readonly GroupName[] = []): void {
    if (closed || underWay.has(node)) return
    /** All delays of this process until the start of the probes. */
    let earlierDelaysMs = delaysMs()
    const check = { cancel(): void {}, mine: new Set<string>() }
    underWay.set(node, check)

    function end(atMs: number, finding: ProbeResult): void {
      underWay.delete(node)
      const lateMs = Math.round(delaysMs() - earlierDelaysMs)
      const by = finding.is === 'unable' ? finding.why : finding.by
      post({
        type: 'asked',
        node,
        atMs,
        ...(lateMs > 0 && { endedAtMs: clock.nowMs() - lateMs }),
        outcome: finding.is,
        by,
      })
    }

    function begin(asked: readonly PeerQuestion[]): void {
      const atMs = clock.nowMs()
      const wasMine = (address: string): boolean => check.mine.has(address) || isMine(address, network().interfaces)
      earlierDelaysMs = delaysMs()
      check.cancel = askAll(asked, limitMs, tools, finding => end(atMs, finding), { onForeignHost, wasMine })
    }

    const atMs = clock.nowMs()
    const first = questions(node, groups, knowledge(), released)
    // Node.js does not show interfaces without an address or without carrier. So `ip` must have listed them before the first probe.
    if (listed === noNetwork || decisive(first).some(({ how }) => how === 'not'))
      return list(isListed => {
        if (isListed || clock.nowMs() - atMs < longestRoundMs) begin(questions(node, groups, knowledge(), released))
        else end(atMs, { is: 'unable', why: 'ip addr show did not end in time' })
      })
    begin(first)
    if (atMs - listedAtMs >= listEveryMs) list(() => {})
  }

  return {
    ask,
    questions,
    addressesOf,
    resolved,
    surroundings,
    async refresh() {
      await names.lookUp()
      if (!closed) await new Promise(list)
    },
    touched(address) {
      for (const { mine } of underWay.values()) mine.add(address)
    },
    close() {
      names.close()
      closed = true
      for (const cancel of [...listings]) cancel()
      for (const { cancel } of underWay.values()) cancel()
      underWay.clear()
    },
  }
}

/**
 * Returns the first item of each list, then the second of each, and so on. It is used for the addresses of groups: only the first
 * few are probed, and they should belong to different groups.
 */
function interleaved<Item>(lists: readonly (readonly Item[])[]): readonly Item[] {
  const longest = Math.max(0, ...lists.map(({ length }) => length))
  return Array.from({ length: longest }, (_, at) => lists.flatMap(list => list.slice(at, at + 1))).flat()
}

/**
 * The addresses of host names. They are looked up in good times, because the name server may be unreachable when they are needed.
 * getent(1) does the look-up. If this process did it, a name server that hangs would block the threads that write the state to disk.
 */
interface NodeAddresses {
  of(name: string): readonly string[]
  /** Looks up all names again, unless that is under way. A name that is not found keeps its addresses. */
  lookUp(): Promise<void>
  close(): void
}

const limitMs = 10_000
/** Unknown names are looked up again after this time, because the operator may have added them to /etc/hosts. */
const againMs = 60_000

/** Looks up the IP addresses of these names in the background, one after the other. */
function nodeAddresses(names: readonly string[], clock: Clock, startProbe: StartProbe): NodeAddresses {
  const known = new Map<string, readonly string[]>()
  let probe: Probe | undefined
  let cancel = (): void => {}
  let waiting: (() => void)[] | undefined
  let closed = false

  function next([name, ...rest]: readonly string[]): void {
    if (closed) return
    if (name === undefined) {
      for (const resolve of waiting ?? []) resolve()
      waiting = undefined
      const unknown = names.filter(one => !known.has(one))
      if (unknown.length > 0) cancel = clock.after(againMs, () => void lookUp(unknown))
      return
    }
    const mine = startProbe('getent', ['ahosts', '--', name], {
      ended(output) {
        cancel()
        const found = addressesIn(output)
        if (found.length > 0) known.set(name, found)
        next(rest)
      },
    })
    probe = mine
    cancel = clock.after(limitMs, () => mine.kill())
  }

  const lookUp = (wanted = names): Promise<void> =>
    new Promise(resolve => {
      if (waiting !== undefined) return void waiting.push(resolve)
      cancel()
      waiting = [resolve]
      next(wanted)
    })

  void lookUp()
  return {
    of: name => known.get(name) ?? [],
    lookUp: () => lookUp(),
    close() {
      closed = true
      cancel()
      probe?.kill()
    },
  }
}

/** Reads lines like `10.0.0.2  STREAM beta`. Link-local addresses are useless without their interface. */
function addressesIn(output: string): readonly string[] {
  const addresses = output.split('\n').flatMap(line => /^([0-9a-fA-F.:]+)\s+STREAM\b/.exec(line)?.[1] ?? [])
  return [...new Set(addresses)].filter(address => !isLinkLocal(address))
}
