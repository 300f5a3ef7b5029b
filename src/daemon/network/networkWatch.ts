/** What the network tells this node besides heartbeats: ping nodes, answers of silent peers, duplicate addresses, carrier. */
import { join } from 'node:path'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { addressesOn, type Interface, interfaceOf, isMine, scoped } from '../../common/hostNetwork.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { isFreeOfData } from '../../resources/safetyClass.ts'
import { activeInterfaces } from '../../system/activeInterfaces.ts'
import { monotonicClock } from '../../system/clock.ts'
import { type TextFiles, textFiles } from '../../system/durableFiles.ts'
import { realProbe, tryConnect } from '../../system/probe.ts'
import { type AddressClient, askAddresses } from './askAddresses.ts'
import { watchCarrier } from './carrier.ts'
import { learnHardwareAddresses } from './hardware.ts'
import { networkUpdater, noNetwork, serviceTest, sourceAddress } from './interfaces.ts'
import { lookAtOwnAddresses } from './ownLook.ts'
import { type QuestionTools, startQuestion } from './peerQuestions.ts'
import { openPingNodes } from './pingNodes.ts'
import { openProber } from './prober.ts'
import { type ArpQuestion, type OnForeignHost, wayTo } from './questions.ts'
import { type Rehearsals, startRehearsals } from './rehearsals.ts'
import { mustBeSeen, type RehearsalFaults, rehearse } from './rehearse.ts'
import { defaultDevices, filterOn } from './returnPath.ts'
import { type Knowledge, nothingKnown, openPeerCheck, type PeerCheck } from './silentPeer.ts'
import { type StrangerWatch, watchStrangers } from './strangers.ts'

export interface NetworkWatch {
  /** Called each time the core has processed all waiting events. */
  look(c: Cluster): void
  /** What this node finds as a client of the groups that run elsewhere. */
  readonly client: Pick<AddressClient, 'asked' | 'excuse'>
  /** The other hosts that answer for addresses of a group that runs here. */
  readonly strangers: StrangerWatch['of']
  /** Checks whether that silent node is alive, or another host has addresses of these groups. Posts the result. */
  ask(node: NodeId, groups: readonly GroupName[], released: readonly GroupName[]): void
  /** Checks whether another host also uses the addresses of these groups, which run here. */
  watch(groups: readonly GroupName[]): void
  /** Takes a line of `ip -o monitor address link`; undefined: the program has ended. */
  monitorLine(line: string | undefined): void
  /** The interfaces that carry service addresses, or would after a take-over. */
  serviceInterfaces(): readonly Interface[]
  /** Problems of the network for `tandem status`, as sentences. */
  troubles(): readonly string[]
  /** What the rehearsal of a take-over has found; undefined: the first one is not over. Empty if no probes are needed. */
  verdict(): RehearsalFaults | undefined
  /** See `PingNodes`. */
  pingAddresses(): readonly string[]
  /** The longest gap that comes again and again between the answers of the ping nodes, and whether it is too long. */
  pingGaps(): { readonly gapMs: number; readonly isTooPoor: boolean }
  close(): void
}

export interface NetworkWatchOptions {
  readonly settings: Settings
  readonly runDir: string
  /** Files that survive a reboot. */
  readonly lasting: Pick<TextFiles, 'read' | 'write'>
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
  readonly onInterfaces: (interfaces: readonly Interface[]) => void
}

const needsNothing: RehearsalFaults = {}
const [firstLookMs, lookEveryMs] = [2_500, 15_000]

export function openNetworkWatch(options: NetworkWatchOptions): NetworkWatch {
  const { settings, runDir, post, say } = options
  const { groups } = settings
  let listed = noNetwork
  const prober = openProber()
  const tools = { clock: monotonicClock, prober, startProbe: realProbe, tryConnect, activeInterfaces }
  // With `split_policy ask` and two nodes, this node probes a silent peer to see whether it is alive. With another policy it probes
  // only if the configuration files of the nodes differ, because then the more careful policy of the two applies. With fence lines
  // the power switch decides.
  const needsProbes = settings.splitPolicy === 'ask' && settings.nodes.length === 2 && settings.fences.size === 0
  const peer = settings.nodes.find(node => node !== settings.self)
  const notes = textFiles(join(runDir, 'peers'))
  // The peer may have a new hardware address, as a bond has after a change of its port.
  const onForeignHost: OnForeignHost = (_, device, found) => found && hardware?.check(peer!, device, found)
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
      tools,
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
      lacksCarrier: () => carrier.troubles().length > 0,
      mustBeSeen: (name, known) => groups.some(group => group.name === name && mustBeSeen(group, known)),
      rehearse: async (onPeer, before, cancel) => {
        const sources = await options.sources(peer!)
        return rehearse({ settings, peer: peer!, check, onPeer, sources, before, cancel, tools })
      },
    })
  const hardware =
    check &&
    learnHardwareAddresses({
      groups,
      addressesOf: check.addressesOf,
      routers,
      notes,
      tools: { clock: monotonicClock, prober, network: () => check.surroundings().network },
    })
  const hardwareOn = (device: string) => peer && hardware?.of(peer, device)
  const duplicates = watchDuplicates({ groups, post, hardwareOn, routers, onForeignHost, tools })
  const isService = serviceTest(groups)
  let members: Cluster['members'] | undefined
  const update = networkUpdater()
  const network = () => update(listed)
  /** Without carrier, only the next list of the interfaces shows whether this host still has such an address. */
  const ownPingNodes = new Set<string>()
  const pings = openPingNodes({
    prober,
    pings: settings.pings,
    timing: settings.timing,
    post,
    notes,
    trouble: say,
    onVerdict: options.onVerdict,
    isMine(address) {
      if (isMine(address, network().interfaces)) ownPingNodes.add(address)
      return ownPingNodes.has(address)
    },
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
  function addressesOf(node: NodeId): readonly string[] {
    void options.sources(node).then(found => found.length > 0 && sources.set(node, found))
    return [...(peerCheck?.addressesOf(node) ?? []), ...(sources.get(node) ?? []).filter(one => !isService(one))]
  }
  const client = askAddresses({
    groups,
    clock: monotonicClock,
    prober,
    tryConnect,
    state: options.state,
    post,
    say,
    network,
    addressesOf,
    hardwareOf: (node, device) => hardware?.of(node, device),
    routers,
    onNewHardware: (node, device, found) => hardware?.check(node, device, found),
    notes,
    lasting: options.lasting,
  })
  const strangers = watchStrangers({
    ...tools,
    groups,
    state: options.state,
    network,
    routers,
    ofNodes: () => settings.nodes.filter(node => node !== settings.self).flatMap(addressesOf),
    post,
    say,
  })
  const ownLook = lookAtOwnAddresses({
    groups,
    clock: monotonicClock,
    startProbe: realProbe,
    deviceOf: address => interfaceOf(address, network(), isService)?.device,
    post,
    announce: options.announce,
  })
  let outline: string | undefined
  const carrier = watchCarrier({
    groups,
    post,
    say,
    onListed(network) {
      listed = network
      ownPingNodes.clear()
      options.onInterfaces(network.interfaces)
      const { interfaces, routes } = network
      const own = interfaces.flatMap(({ addresses }) => addresses).filter(({ address }) => !isService(address))
      const now = JSON.stringify([own.map(({ device, carrier, address }) => [device, carrier, address]), routes])
      if (outline !== undefined && now !== outline) changed()
      outline = now
    },
  })

  function changed(): void {
    rehearsals?.changed()
    hardware?.changed()
  }

  /** No event tells of these changes. */
  function lookAround(): void {
    cancelLook = monotonicClock.after(lookEveryMs, lookAround)
    const defaults = defaultDevices()
    for (const group of groups) {
      const filters = defaults.length === 0 ? [] : devicesOf(group).map(device => filterOn(device, defaults))
      for (const flag of ['looseFilter', 'strictFilter'] as const)
        if (filters.includes(flag) !== (options.state().groups.get(group.name)?.found[flag] ?? false))
          post({ type: 'found', group: group.name, flag, is: filters.includes(flag) })
    }
    if (rehearsals !== undefined && members?.peers.get(peer!)?.health === 'up')
      void options
        .sources(peer!)
        .then(now => now.some(one => !knowledge().sources.includes(one)) && rehearsals.changed())
  }
  let cancelLook = monotonicClock.after(firstLookMs, lookAround)

  function devicesOf(group: Group): readonly string[] {
    const ipv4 = serviceAddresses(group).filter(({ family, device }) => family === 4 && device !== 'lo')
    return [...new Set(ipv4.flatMap(one => interfaceOf(one, listed, isService)?.device ?? []))]
  }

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
    strangers: strangers.of,
    ask(node, groups, released) {
      peerCheck ??= openCheck()
      peerCheck.ask(node, groups, released)
    },
    watch: groups => duplicates.watch(groups),
    monitorLine,
    serviceInterfaces: carrier.interfaces,
    troubles: () => [...pings.troubles(), ...carrier.troubles()],
    verdict() {
      if (rehearsals !== undefined && pings.isOnTrial()) return undefined
      const rehearsed = rehearsals === undefined ? needsNothing : rehearsals.verdict()
      const noTakeover = settings.nodes.length === 2 ? pings.whyTooPoor() : undefined
      return noTakeover === undefined ? rehearsed : { noTakeover, poorPings: noTakeover, ...rehearsed }
    },
    pingAddresses: pings.addresses,
    pingGaps: () => ({ gapMs: pings.gapMs(), isTooPoor: pings.whyTooPoor() !== undefined }),
    close() {
      cancelLook()
      strangers.close()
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
 * whose firewall drops those goes on for a few seconds. Then its peer must not start: it needs a power switch, a quorum or an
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

/** Checks whether another host also uses a service address that this host has. Only for IPv4. */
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
  readonly tools: Pick<QuestionTools, 'prober' | 'activeInterfaces'>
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
  const { groups, post, hardwareOn = () => undefined, routers = () => [], onForeignHost, tools } = options
  const isService = serviceTest(groups)
  const addresses = new Map(groups.map(group => [group.name, serviceAddresses(group)]))
  /** For each group that is being checked, a function that cancels the check. */
  const underWay = new Map<GroupName, () => void>()

  function check(group: GroupName): void {
    const question = questionFor(group)
    if (question === undefined || underWay.has(group)) return
    const { address, device, peer } = question
    // This host has the address itself, and another of its interfaces may answer.
    const own = tools.activeInterfaces().flatMap(at => (at.device === device ? [] : (at.mac ?? [])))
    const cancel = startQuestion({ ...question, routers: [...routers(), ...own] }, 1_000, tools.prober, finding => {
      underWay.delete(group)
      if (peer && finding.is === 'silent') onForeignHost?.(address, device, finding.foreignHost)
      if (finding.is !== 'unable') post({ type: 'duplicate-address', group, held: finding.is === 'answered' })
    })
    underWay.set(group, cancel)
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
      return { how: 'arp', of: 'service', address, device, peer }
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
