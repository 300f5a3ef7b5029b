/**
 * Checks whether a silent node is alive, or whether another host has the addresses of its groups. The core (`cluster.ts`) asks
 * for these checks and gets their results.
 */
import { type Clock, monotonicClock } from '../../agents/clock.ts'
import type { Settings } from '../../config/settings.ts'
import type { AskOutcome } from '../../events.ts'
import type { GroupName, NodeId } from '../../types.ts'
import {
  activeInterfaces,
  interfaceFor,
  type LocalInterface,
  listInterfaces,
  serviceAddresses,
  sourceAddress,
} from './interfaces.ts'
import { askAll, type QuestionTools } from './peerQuestions.ts'
import { type Probe, realProbe, type StartProbe, tryConnect } from './probe.ts'
import { decisive, type OnForeignHost, type PeerQuestion, type ProbeResult, questionsFor } from './questions.ts'

/** The result of a check of a silent node. `atMs`: when the check began, by the monotonic clock. */
export interface AskedEvent {
  readonly type: 'asked'
  readonly node: NodeId
  readonly atMs: number
  /** `unable`: the probes could not be sent, so nothing is known. `silent`: they were sent, and not answered. */
  readonly outcome: AskOutcome
  /** A short sentence: which answer came, which probes got no answer, or why no probe could be sent. */
  readonly by: string
}

export interface PeerCheckOptions {
  readonly settings: Pick<Settings, 'self' | 'nodes' | 'links' | 'groups' | 'timing'>
  readonly post: (event: AskedEvent) => void
  /**
   * The hardware addresses of that peer on that interface; undefined: not known, so every answer counts as the answer of the
   * peer.
   */
  readonly hardwareOf?: (node: NodeId, device: string) => readonly string[] | undefined
  readonly onForeignHost?: OnForeignHost
  readonly tools?: QuestionTools
}

export interface PeerCheck {
  /**
   * Starts to check whether the silent node is alive or the addresses of these groups are in use. The time limit is one keepalive,
   * but between 0.5 s and 1 s. Does nothing while a check of the same node is running.
   */
  ask(node: NodeId, groups: readonly GroupName[]): void
  /** The known addresses of the node itself, without service addresses. */
  addressesOf(node: NodeId): readonly string[]
  /** One warning for each peer that this node cannot reach with a check, for example because its address is unknown. */
  troubles(): readonly string[]
  /** Why this node could not take over that group from a silent peer; undefined: no reason is known. */
  lacking(group: GroupName): string | undefined
  close(): void
}

const longestMs = 1_000
/** The lowest time limit for the check of a silent node. On a busy host, ping and arping need this long to start and end. */
const leastMs = 500
/** If less than this is left of the time limit of a check, no probe is sent, because no answer would arrive in time. */
const shortestMs = 20

export function openPeerCheck(options: PeerCheckOptions): PeerCheck {
  const { settings, post, hardwareOf = () => undefined, onForeignHost, tools = realTools } = options
  const { clock, startProbe, activeInterfaces } = tools
  const limitMs = Math.min(Math.max(settings.timing.keepaliveMs, leastMs), longestMs)
  const peers = settings.nodes.filter(node => node !== settings.self)
  const names = nodeAddresses(peers, clock, startProbe)
  const addresses = new Map(settings.groups.map(group => [group.name, serviceAddresses(group)]))
  const underWay = new Map<NodeId, () => void>()
  let closed = false

  /**
   * The addresses of a node: those that its name resolves to, and those in the `ucast` lines of ha.cf. A `ucast` line does not name
   * its node, so these lines are used only if there is just one peer.
   */
  function addressesOf(node: NodeId): readonly string[] {
    const written = settings.links.flatMap(link => (link.kind === 'ucast' ? link.peer : []))
    return [...new Set([...names.of(node), ...(peers.length === 1 ? written : [])])]
  }

  function ask(node: NodeId, groups: readonly GroupName[]): void {
    if (closed || underWay.has(node)) return
    const atMs = clock.nowMs()
    const services = inTurn(groups.map(name => addresses.get(name) ?? []))
    const questions = (interfaces: readonly LocalInterface[]): readonly PeerQuestion[] =>
      questionsFor(services, addressesOf(node), interfaces).map(one => {
        // Only ARP answers for service addresses are compared with the MAC addresses of the peer. All other answers always count.
        if (one.how !== 'arp' || one.of === 'node') return one
        const hardware = hardwareOf(node, one.device)
        const from = sourceAddress(one.device, interfaces, settings.groups)
        return hardware && from ? { ...one, peer: { hardware, from } } : one
      })

    function end(finding: ProbeResult): void {
      underWay.get(node)?.()
      underWay.delete(node)
      const by = finding.is === 'unable' ? finding.why : finding.by
      post({ type: 'asked', node, atMs, outcome: finding.is, by })
    }

    function begin(asked: readonly PeerQuestion[]): void {
      const leftMs = atMs + limitMs - clock.nowMs()
      if (leftMs < shortestMs) return end({ is: 'unable', why: 'ip addr show took too long' })
      underWay.set(node, () => {})
      const callOff = askAll(asked, leftMs, tools, end, onForeignHost)
      if (underWay.has(node)) underWay.set(node, callOff)
    }

    const first = questions(activeInterfaces())
    if (decisive(first).every(hasInterface)) return begin(first)
    const cancelTimer = clock.after(limitMs, () => end({ is: 'unable', why: 'ip addr show did not end in time' }))
    const stopLooking = listInterfaces(startProbe, interfaces => {
      cancelTimer()
      begin(questions(interfaces))
    })
    underWay.set(node, () => {
      cancelTimer()
      stopLooking()
    })
  }

  /**
   * Groups with resources other than addresses. Such a group might still use its disks on a silent node when its addresses no
   * longer answer. So this node must also be able to probe the own address of that node.
   */
  const more = settings.groups.filter(({ resources }) => resources.some(({ address }) => !address))
  const unknown = (): readonly NodeId[] => names.unknown().filter(node => addressesOf(node).length === 0)

  /**
   * Detects a peer that is reachable only over an interface without service addresses, and returns that interface. It may be a
   * direct cable, which loses its carrier when the peer loses power. The peer could then not be probed.
   */
  function apart(node: NodeId): string | undefined {
    const interfaces = activeInterfaces()
    const deviceOf = (address: string) => interfaceFor(address, interfaces)?.device
    const serving = [...addresses.values()].flat().map(({ device, address }) => device ?? deviceOf(address))
    const devices = addressesOf(node)
      .filter(address => !interfaces.some(one => one.addresses.some(own => own.address === address)))
      .map(deviceOf)
    return devices.some(device => device === undefined || serving.includes(device)) ? undefined : devices[0]
  }

  function troubles(): readonly string[] {
    const [first] = more
    if (first === undefined) return []
    const cables = peers.flatMap(node => apartText(node, apart(node), first.name) ?? [])
    return [...unknown().map(node => unknownText(node, first.name)), ...cables]
  }

  return {
    ask,
    addressesOf,
    troubles,
    lacking(name) {
      const [node] = more.some(group => group.name === name) ? unknown() : []
      return node && `this node cannot check whether ${node} is dead, because the address of ${node} is not known`
    },
    close() {
      names.close()
      closed = true
      for (const callOff of underWay.values()) callOff()
      underWay.clear()
    },
  }
}

/** How the problem in the status begins. */
export const noAddressText = (node: string): string => `this node does not know the address of ${node}:`

const unknownText = (node: NodeId, group: GroupName): string =>
  `${noAddressText(node)} if ${node} is silent, this node cannot check whether it is alive, and does not take over ${group}. Add ${node} and its address to /etc/hosts`

const apartText = (node: NodeId, device: string | undefined, group: GroupName): string | undefined =>
  device &&
  `this node knows ${node} only by its address on ${device} (an interface without service addresses). If this is a direct cable, it has no carrier when ${node} loses power. Then this node cannot check whether ${node} is alive, and does not take over ${group}. To prevent this, add to /etc/hosts the address of ${node} on the network of the clients`

/**
 * Whether the interface for a probe is known. If not, the caller lists the interfaces with `ip`, because Node.js does not show
 * interfaces without an address or without carrier.
 */
const hasInterface = (question: PeerQuestion): boolean => 'device' in question && question.device !== undefined

const realTools: QuestionTools = {
  clock: monotonicClock,
  startProbe: realProbe,
  tryConnect,
  activeInterfaces,
}

/**
 * Returns the first item of each list, then the second of each, and so on. It is used for the addresses of groups: only the first
 * few are probed, and they should belong to different groups.
 */
function inTurn<Item>(lists: readonly (readonly Item[])[]): readonly Item[] {
  const longest = Math.max(0, ...lists.map(({ length }) => length))
  return Array.from({ length: longest }, (_, at) => lists.flatMap(list => list.slice(at, at + 1))).flat()
}

/**
 * The addresses of the other nodes. They are looked up at the start, because the name server may be unreachable when they are
 * needed. getent(1) does the look-up. If this process did it, a name server that hangs would block the threads that write the
 * state to disk.
 */
export interface NodeAddresses {
  of(node: NodeId): readonly string[]
  /** Nodes without a known address after the first look-up. */
  unknown(): readonly NodeId[]
  close(): void
}

const limitMs = 10_000
/** Unknown names are looked up again after this time, because the operator may have added them to /etc/hosts. */
const againMs = 60_000

/** Looks up the IP addresses of these nodes in the background, one node after the other. */
export function nodeAddresses(nodes: readonly NodeId[], clock: Clock, startProbe: StartProbe): NodeAddresses {
  const known = new Map<NodeId, readonly string[]>()
  const lookedUp = new Set<NodeId>()
  let probe: Probe | undefined
  let cancel = (): void => {}
  let closed = false

  function next(waiting: readonly NodeId[]): void {
    const [node, ...rest] = waiting
    if (closed) return
    if (node === undefined) {
      const unknown = nodes.filter(one => !known.has(one))
      if (unknown.length > 0) cancel = clock.after(againMs, () => next(unknown))
      return
    }
    const mine = startProbe('getent', ['ahosts', '--', node], {
      printed: () => {},
      ended(output) {
        cancel()
        const found = addressesIn(output)
        if (found.length > 0) known.set(node, found)
        lookedUp.add(node)
        next(rest)
      },
    })
    probe = mine
    cancel = clock.after(limitMs, () => mine.kill())
  }

  next(nodes)
  return {
    of: node => known.get(node) ?? [],
    unknown: () => [...lookedUp].filter(node => !known.has(node)),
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
  return [...new Set(addresses)].filter(address => !/^fe[89ab]/i.test(address))
}
