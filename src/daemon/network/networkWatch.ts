/** What the network tells this node besides heartbeats: ping nodes, answers of silent peers, duplicate addresses, carrier. */
import { join } from 'node:path'
import { type Clock, monotonicClock } from '../../agents/clock.ts'
import { textFiles } from '../../agents/durableFiles.ts'
import type { Cluster } from '../../cluster.ts'
import type { Settings } from '../../config/settings.ts'
import type { Event } from '../../events.ts'
import type { GroupName, NodeId } from '../../types.ts'
import { learnHardwareAddresses } from './hardware.ts'
import { activeInterfaces, type LocalInterface, serviceAddresses, sourceAddress, watchCarrier } from './interfaces.ts'
import { openPings } from './pings.ts'
import { realProbe, type StartProbe } from './probe.ts'
import { answerIn, arpOptions, findingIn, type OnForeignHost, type PeerQuestion } from './questions.ts'
import { openPeerCheck, type PeerCheck } from './silentPeer.ts'

export interface NetworkWatch {
  /** Called each time the core has processed all waiting events. */
  look(peers: Cluster['members']['peers']): void
  /** Checks whether that silent node is alive, or another host has addresses of these groups. Posts the result. */
  ask(node: NodeId, groups: readonly GroupName[]): void
  /** Checks whether another host also uses the addresses of these groups, which run here. */
  watch(groups: readonly GroupName[]): void
  /** Takes a line of `ip -o monitor address link`; undefined: the program has ended. */
  monitorLine(line: string | undefined): void
  /** Problems of the network for `tandem status`, as sentences. */
  troubles(): readonly string[]
  /** Why this node could not take over that group from a silent peer; undefined: no reason is known. */
  lacking(group: GroupName): string | undefined
  close(): void
}

export interface NetworkWatchOptions {
  readonly settings: Settings
  readonly runDir: string
  readonly post: (event: Event) => void
  /** Writes a warning to the log. */
  readonly say: (text: string) => void
}

export function openNetworkWatch({ settings, runDir, post, say }: NetworkWatchOptions): NetworkWatch {
  const pings = openPings({ pings: settings.pings, keepaliveMs: settings.timing.keepaliveMs, post, trouble: say })
  // With `split_policy ask` and two nodes, this node probes a silent peer to see whether it is alive. With another policy it probes
  // only if the configuration files of the nodes differ, because then the more careful policy of the two applies.
  const asks = settings.splitPolicy === 'ask' && settings.nodes.length === 2
  // With fence lines the power switch decides, so a take-over does not depend on these probes.
  const needsProbes = asks && settings.fences.size === 0
  const peer = settings.nodes.find(node => node !== settings.self)
  const foreignHosts = newForeignHosts(monotonicClock, say)
  const onForeignHost: OnForeignHost = (address, device, found) => {
    foreignHosts.seen(address, device, found)
    if (peer !== undefined && found !== undefined) hardware?.check(peer, device, found)
  }
  const openCheck = (): PeerCheck =>
    openPeerCheck({ settings, post, hardwareOf: (...where) => hardware?.of(...where), onForeignHost })
  let peerCheck = asks ? openCheck() : undefined
  const hardware =
    peerCheck &&
    learnHardwareAddresses({
      groups: settings.groups,
      addressesOf: peerCheck.addressesOf,
      notes: textFiles(join(runDir, 'peers')),
      tools: { clock: monotonicClock, startProbe: realProbe, activeInterfaces },
    })
  const hardwareOn = (device: string) => peer && hardware?.of(peer, device)
  const duplicates = watchDuplicates({ groups: settings.groups, post, hardwareOn, onForeignHost })
  const withoutCarrier = new Set<string>()
  const carrier = watchCarrier({
    groups: settings.groups,
    post(event) {
      const { device, up } = event
      if (up) withoutCarrier.delete(device)
      else withoutCarrier.add(device)
      post(event)
      say(up ? `${device} has carrier again` : noCarrierText(device))
    },
  })
  return {
    look: peers => hardware?.look(peers),
    ask(node, groups) {
      peerCheck ??= openCheck()
      peerCheck.ask(node, groups)
    },
    watch: groups => duplicates.watch(groups),
    monitorLine: line => carrier.line(line),
    troubles: () => [
      ...pings.troubles(),
      ...[...withoutCarrier].map(noCarrierText),
      ...(needsProbes ? (peerCheck?.troubles() ?? []) : []),
      ...foreignHosts.troubles(),
    ],
    lacking: group => (needsProbes ? peerCheck?.lacking(group) : undefined),
    close() {
      carrier.close()
      pings.close()
      peerCheck?.close()
      hardware?.close()
      duplicates.close()
    },
  }
}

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
  readonly onForeignHost?: OnForeignHost
  readonly tools?: { readonly startProbe: StartProbe; readonly activeInterfaces: () => readonly LocalInterface[] }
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
  const { groups, post, hardwareOn = () => undefined, onForeignHost, tools = real } = options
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
    // This host has the address itself, so each answer is from another host.
    const probe = tools.startProbe('arping', [...arpOptions(question), '-c', '2', '-w', '1', '-I', device, address], {
      printed: output => {
        if (answerIn(question, output) !== undefined) end(true)
      },
      ended: (output, missing) => {
        const finding = findingIn(question, output, missing)
        if (peer && finding.is === 'silent') onForeignHost?.(address, device, finding.foreignHost)
        end(finding.is === 'unable' ? undefined : finding.is === 'answered')
      },
    })
    underWay.set(group, () => probe.kill())
  }

  function questionFor(group: GroupName): Extract<PeerQuestion, { readonly how: 'arp' }> | undefined {
    const interfaces = tools.activeInterfaces()
    for (const { address, family } of addresses.get(group) ?? []) {
      const at = interfaces.find(one => one.addresses.some(own => own.address === address))
      if (family !== 4 || !at?.arp || !at.running) continue
      const { device } = at
      const hardware = hardwareOn(device)
      const from = sourceAddress(device, interfaces, groups)
      return { how: 'arp', of: 'service', address, device, peer: hardware && from ? { hardware, from } : undefined }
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
