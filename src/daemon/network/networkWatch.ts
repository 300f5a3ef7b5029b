/** What the network tells this node besides heartbeats: ping nodes, answers of silent peers, duplicate addresses, carrier. */
import { join } from 'node:path'
import { addressesOn, type Interface, interfaceOf, isMine, scoped } from '../../common/hostNetwork.ts'
import type { GroupName, NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { isFreeOfData } from '../../resources/safetyClass.ts'
import { type Clock, monotonicClock } from '../../system/clock.ts'
import { textFiles } from '../../system/durableFiles.ts'
import { realProbe, type StartProbe, tryConnect } from '../../system/probe.ts'
import { type AddressClient, askAddresses } from './askAddresses.ts'
import { learnHardwareAddresses } from './hardware.ts'
import {
  activeInterfaces,
  networkUpdater,
  noNetwork,
  serviceAddresses,
  serviceTest,
  sourceAddress,
  watchCarrier,
} from './interfaces.ts'
import { lookAtOwnAddresses } from './ownLook.ts'
import { isOwnAnswer } from './peerQuestions.ts'
import { openPingNodes } from './pingNodes.ts'
import { openProber } from './prober.ts'
import {
  type ArpQuestion,
  answerIn,
  arpOptions,
  findingIn,
  type OnForeignHost,
  type ProbeResult,
  wayTo,
} from './questions.ts'
import { type Rehearsals, startRehearsals } from './rehearsals.ts'
import { mustBeSeen, rehearse, type Verdict } from './rehearse.ts'
import { type Knowledge, nothingKnown, openPeerCheck, type PeerCheck } from './silentPeer.ts'

export interface NetworkWatch {
  /** Called each time the core has processed all waiting events. */
  look(c: Cluster): void
  /** What this node finds as a client of the groups that run elsewhere. */
  readonly client: Pick<AddressClient, 'silent' | 'excuse'>
  /** Checks whether that silent node is alive, or another host has addresses of these groups. Posts the result. */
  ask(node: NodeId, groups: readonly GroupName[], released: readonly GroupName[]): void
  /** Checks whether another host also uses the addresses of these groups, which run here. */
  watch(groups: readonly GroupName[]): void
  /** Takes a line of `ip -o monitor address link`; undefined: the program has ended. */
  monitorLine(line: string | undefined): void
  /** Problems of the network for `tandem status`, as sentences. */
  troubles(): readonly string[]
  /** What the rehearsal of a take-over has found; undefined: the first one is not over. Empty if no probes are needed. */
  verdict(): Verdict | undefined
  /** See `PingNodes`. */
  pingAddresses(): readonly string[]
  /** The longest gap that comes again and again between the answers of the ping nodes, and whether it is too long. */
  pingGaps(): { readonly gapMs: number; readonly isTooPoor: boolean }
  close(): void
}

export interface NetworkWatchOptions {
  readonly settings: Settings
  readonly runDir: string
  readonly post: (event: Event) => void
  /** Writes a warning to the log. */
  readonly say: (text: string) => void
  /** The addresses from which the heartbeats of that peer come. */
  readonly sources: (peer: NodeId) => Promise<readonly string[]>
  readonly state: () => Cluster
  /** Announces the addresses of a group that runs here. */
  readonly announce: (group: GroupName) => void
  /** Called when `verdict` has changed. */
  readonly onVerdict: () => void
}

const needsNothing: Verdict = {}

export function openNetworkWatch(options: NetworkWatchOptions): NetworkWatch {
  const { settings, runDir, post, say } = options
  const { groups } = settings
  let listed = noNetwork
  // With `split_policy ask` and two nodes, this node probes a silent peer to see whether it is alive. With another policy it probes
  // only if the configuration files of the nodes differ, because then the more careful policy of the two applies. With fence lines
  // the power switch decides.
  const needsProbes = settings.splitPolicy === 'ask' && settings.nodes.length === 2 && settings.fences.size === 0
  const peer = settings.nodes.find(node => node !== settings.self)
  const notes = textFiles(join(runDir, 'peers'))
  const foreignHosts = newForeignHosts(monotonicClock, say)
  const onForeignHost: OnForeignHost = (address, device, found) => {
    if (peer === undefined || hardware === undefined || found === undefined)
      return foreignHosts.seen(address, device, found)
    // The peer may have a new hardware address, as a bond has after a change of its port. One that is heard will soon say so.
    if (members?.peers.get(peer)?.health !== 'up') foreignHosts.seen(address, device, found)
    hardware.check(peer, device, found, isPeer => foreignHosts.seen(address, device, isPeer ? undefined : found))
  }
  const knowledge = () => rehearsals?.knowledge() ?? nothingKnown
  const routers = (): readonly string[] => knowledge().routers
  const openCheck = (): PeerCheck =>
    openPeerCheck({
      settings,
      post(event) {
        if (event.outcome === 'alive' || event.outcome === 'answered') rehearsals?.recheck()
        post(event)
      },
      hardwareOf: (...where) => hardware?.of(...where),
      knowledge,
      onForeignHost,
    })
  const check = needsProbes ? openCheck() : undefined
  let peerCheck = check
  const rehearsals: Rehearsals | undefined =
    check &&
    startRehearsals({
      peer: peer!,
      notes,
      say,
      onVerdict: options.onVerdict,
      lacksCarrier: () => withoutCarrier.size > 0,
      mustBeSeen: (name, known) => groups.some(group => group.name === name && mustBeSeen(group, known)),
      rehearse: async (onPeer, before, cancel) => {
        const sources = await options.sources(peer!)
        return rehearse({ settings, peer: peer!, check, onPeer, sources, before, cancel })
      },
    })
  const hardware =
    check &&
    learnHardwareAddresses({
      groups,
      addressesOf: check.addressesOf,
      routers,
      notes,
      tools: { clock: monotonicClock, startProbe: realProbe, network: () => check.surroundings().network },
    })
  const hardwareOn = (device: string) => peer && hardware?.of(peer, device)
  const duplicates = watchDuplicates({ groups, post, hardwareOn, routers, onForeignHost })
  const isService = serviceTest(groups)
  let members: Cluster['members'] | undefined
  const update = networkUpdater()
  const network = () => update(listed)
  const prober = openProber()
  const pings = openPingNodes({
    prober,
    pings: settings.pings,
    timing: settings.timing,
    post,
    notes,
    trouble: say,
    onVerdict: options.onVerdict,
    isMine: address => isMine(address, network().interfaces),
    linkTo(address) {
      // The peer check also knows the routes, which a host with the mask /32 needs.
      const around = check?.surroundings() ?? { network: network(), isService }
      const { at, isDirect } = wayTo(address, around)
      if (!isDirect || at?.mac === undefined) return undefined
      if (address.includes(':')) return { device: at.device }
      const from = sourceAddress(at.device, around.network.interfaces, isService)
      return from === undefined ? undefined : { device: at.device, from }
    },
    mayFill: address => mayCountLink(settings, knowledge(), address),
    heardAtMs() {
      let atMs = Number.NEGATIVE_INFINITY
      for (const trace of members?.traces.values() ?? []) atMs = Math.max(atMs, trace.heartbeatAtMs)
      return atMs
    },
  })
  const sources = new Map<NodeId, readonly string[]>()
  const client = askAddresses({
    groups,
    clock: monotonicClock,
    prober,
    tryConnect,
    state: options.state,
    post,
    say,
    network,
    addressesOf(node) {
      void options.sources(node).then(found => sources.set(node, found))
      return [...(peerCheck?.addressesOf(node) ?? []), ...(sources.get(node) ?? []).filter(one => !isService(one))]
    },
    hardwareOf: (node, device) => hardware?.of(node, device),
    routers,
    onForeignHost,
    notes,
  })
  const ownLook = lookAtOwnAddresses({
    groups,
    clock: monotonicClock,
    startProbe: realProbe,
    deviceOf: address => interfaceOf(address, network(), isService)?.device,
    post,
    announce: options.announce,
  })
  const withoutCarrier = new Set<string>()
  let outline: string | undefined
  const carrier = watchCarrier({
    groups,
    post(event) {
      const { device, up } = event
      if (up) withoutCarrier.delete(device)
      else withoutCarrier.add(device)
      post(event)
      say(up ? `${device} has carrier again` : noCarrierText(device))
    },
    onListed(network) {
      listed = network
      const { interfaces, routes } = network
      const own = interfaces.flatMap(({ addresses }) => addresses).filter(({ address }) => !isService(address))
      const now = JSON.stringify([own.map(({ device, carrier, address }) => [device, carrier, address]), routes])
      if (outline !== undefined && now !== outline) rehearsals?.changed()
      outline = now
    },
  })

  function monitorLine(line: string | undefined): void {
    carrier.line(line)
    const found = addressLine.exec(line ?? '')
    const address = found?.[2]
    if (address !== undefined) peerCheck?.touched(scoped({ address, device: found?.[1] }))
    if (address === undefined || !isService(address)) rehearsals?.changed()
  }

  return {
    look(c) {
      members = c.members
      hardware?.look(members.peers)
      rehearsals?.look(members)
      client.look(c)
      ownLook.look(c)
    },
    client,
    ask(node, groups, released) {
      peerCheck ??= openCheck()
      peerCheck.ask(node, groups, released)
    },
    watch: groups => duplicates.watch(groups),
    monitorLine,
    troubles: () => [...pings.troubles(), ...[...withoutCarrier].map(noCarrierText), ...foreignHosts.troubles()],
    verdict() {
      if (rehearsals !== undefined && pings.isOnTrial()) return undefined
      const rehearsed = rehearsals === undefined ? needsNothing : rehearsals.verdict()
      const noTakeover = settings.nodes.length === 2 ? pings.whyTooPoor() : undefined
      return noTakeover === undefined ? rehearsed : { noTakeover, poorPings: noTakeover, ...rehearsed }
    },
    pingAddresses: pings.addresses,
    pingGaps: () => ({ gapMs: pings.gapMs(), isTooPoor: pings.whyTooPoor() !== undefined }),
    close() {
      carrier.close()
      pings.close()
      client.close()
      ownLook.close()
      prober.close()
      rehearsals?.close()
      peerCheck?.close()
      hardware?.close()
      duplicates.close()
    },
  }
}

/**
 * Whether ARP or neighbour discovery may stand in for the echoes of that ping node. They do not show that IP packets pass, so a node
 * whose firewall drops those goes on for a few seconds. Then its peer must not start: it needs a power switch, a majority or an
 * operator, or its probes find this node by ARP too.
 */
export function mayCountLink(
  { nodes, fences, splitPolicy, groups }: Pick<Settings, 'nodes' | 'fences' | 'splitPolicy' | 'groups'>,
  known: Knowledge,
  address: string,
): boolean {
  if (nodes.length !== 2 || fences.size > 0 || splitPolicy === 'wait') return true
  if (splitPolicy === 'take') return false
  // Before the first rehearsal there has been no peer.
  const answersArp = known.answersArp ?? true
  // Neighbour discovery passes the firewall of the host, as IP packets do.
  if (address.includes(':')) return answersArp || groups.every(isFreeOfData)
  return answersArp && !groups.some(group => mustBeSeen(group, { ...known, answersArp }))
}

/** A line of `ip monitor` about an address that was added, renewed or removed. */
const addressLine = /^(?:Deleted )?\d+: (\S+)\s+inet6? ([0-9a-f.:]+)/

const noCarrierText = (device: string): string =>
  `${device} has no carrier, so clients cannot reach the service addresses on it: check its cable and its switch port`

/** Hosts outside the cluster that use a service address. */
export interface ForeignHosts {
  readonly seen: OnForeignHost
  troubles(): readonly string[]
}

/**
 * How long `tandem status` warns of a host outside the cluster that has answered for a service address. The warning expires,
 * because this node does not probe regularly, and so would not notice that the host is gone.
 */
const forgetMs = 60_000

export function newForeignHosts(clock: Pick<Clock, 'nowMs'>, say: (text: string) => void): ForeignHosts {
  const found = new Map<string, { readonly text: string; readonly atMs: number }>()
  return {
    seen(address, device, hardware) {
      if (hardware === undefined) return void found.delete(address)
      const text = `${address} is also used by a host that is not a node of this cluster (hardware address ${hardware}, on ${device}): remove the address there`
      if (found.get(address)?.text !== text) say(text)
      found.set(address, { text, atMs: clock.nowMs() })
    },
    troubles: () => [...found.values()].filter(({ atMs }) => clock.nowMs() - atMs < forgetMs).map(({ text }) => text),
  }
}

/** Checks whether another host also uses a service address that this host has. IPv4 only: no program can ask that for IPv6. */
export interface DuplicateWatchOptions {
  readonly groups: Settings['groups']
  readonly post: (event: {
    readonly type: 'duplicate-address'
    readonly group: GroupName
    readonly held: boolean
  }) => void
  /**
   * The hardware addresses of the peer on that interface; undefined: not known, so every answer counts as the answer of the peer.
   */
  readonly hardwareOn?: (device: string) => readonly string[] | undefined
  readonly routers?: () => readonly string[]
  readonly onForeignHost?: OnForeignHost
  readonly tools?: { readonly startProbe: StartProbe; readonly activeInterfaces: () => readonly Interface[] }
}

export interface DuplicateWatch {
  /**
   * Checks for each group whether another host also uses its address, and posts the result within a second. Skips a group whose
   * check is still running. Posts nothing if the check is impossible, for example because the address is no longer here.
   */
  watch(groups: readonly GroupName[]): void
  close(): void
}

export function watchDuplicates(options: DuplicateWatchOptions): DuplicateWatch {
  const { groups, post, hardwareOn = () => undefined, routers = () => [], onForeignHost, tools = real } = options
  const isService = serviceTest(groups)
  const addresses = new Map(groups.map(group => [group.name, serviceAddresses(group)]))
  /** For each group that is being checked, a function that cancels the check. */
  const underWay = new Map<GroupName, () => void>()

  function check(group: GroupName): void {
    const question = questionFor(group)
    if (question === undefined || underWay.has(group)) return
    const end = (held: boolean | undefined): void => {
      if (!underWay.delete(group)) return
      probe.kill()
      if (held !== undefined) post({ type: 'duplicate-address', group, held })
    }
    const { address, device, peer } = question
    // This host has the address itself, so an answer is from another host, or from another interface of this one.
    const isOwn = (finding: ProbeResult): boolean => isOwnAnswer(question, finding, tools.activeInterfaces, undefined)
    const probe = tools.startProbe('arping', [...arpOptions(peer?.from), '-c', '2', '-w', '1', '-I', device, address], {
      printed: output => {
        const answer = answerIn(question, output)
        if (answer !== undefined && !isOwn(answer)) end(true)
      },
      ended: (output, missing) => {
        const finding = findingIn(question, output, missing)
        if (isOwn(finding)) return end(false)
        if (peer && finding.is === 'silent') onForeignHost?.(address, device, finding.foreignHost)
        end(finding.is === 'unable' ? undefined : finding.is === 'answered')
      },
    })
    underWay.set(group, () => probe.kill())
  }

  function questionFor(group: GroupName): ArpQuestion | undefined {
    const interfaces = tools.activeInterfaces()
    for (const { address, family } of addresses.get(group) ?? []) {
      const at = interfaces.find(one => one.mac !== undefined && addressesOn(one, address).length > 0)
      if (family !== 4 || at === undefined) continue
      const { device } = at
      const hardware = hardwareOn(device)
      const from = sourceAddress(device, interfaces, isService)
      const peer = hardware && from ? { hardware, from } : undefined
      return { how: 'arp', of: 'service', address, device, peer, routers: routers() }
    }
    return undefined
  }

  return {
    watch: names => names.forEach(check),
    close() {
      const kills = [...underWay.values()]
      underWay.clear()
      for (const kill of kills) kill()
    },
  }
}

const real = { startProbe: realProbe, activeInterfaces }
