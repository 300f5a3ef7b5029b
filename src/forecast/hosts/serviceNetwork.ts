/**
 * Simulates the network through which clients reach the services. Managers use it to ping the ping nodes (such as a gateway), and
 * to check whether a peer that sends no heartbeats is alive.
 */
import type { GroupName, NodeId } from '../../common/types.ts'
import type { AskOutcome } from '../../core/events.ts'
import { listenMs, longestRoundMs, shortestRoundMs } from '../../core/silence.ts'
import { isLive } from './machine.ts'
import { between, chance, type Random, randomFor } from './random.ts'
import type { SimHost, World } from './types.ts'

export class ServiceNetwork {
  private readonly world: World
  private readonly random: Random
  /** All ping nodes. If ha.cf lists none, this still contains `gateway`, because a later edit can add that to ha.cf. */
  readonly pingNodes: readonly string[]
  /** Pairs of nodes, or of a node and a ping node, that cannot reach each other. */
  readonly cuts = new Set<string>()
  /** Nodes without carrier on their service interface. */
  private readonly withoutCarrier = new Set<NodeId>()
  /** Nodes on which the probes of a silent peer cannot be sent (`missing`), are `slow` to start, or `hang`. */
  readonly faultyTools = new Map<NodeId, string>()
  /** Groups whose address a host outside the cluster uses too. A manager mistakes the ARP answers of that host for its peer's. */
  readonly foreign = new Set<GroupName>()
  /** Checks of silent peers that have no result yet, as `asker target`. */
  private readonly questions = new Map<string, 'in time' | 'late'>()

  constructor(world: World) {
    const { seed, pings } = world.setting
    this.world = world
    this.random = randomFor(seed, 'outskirts')
    this.pingNodes = pings.length > 0 ? pings : ['gateway']
  }

  // --- faults -------------------------------------------------------------------------------------------------------

  cut(a: string, b: string, on: boolean): void {
    if (on) this.cuts.add(pair(a, b))
    else this.cuts.delete(pair(a, b))
  }

  isCut(a: string, b: string): boolean {
    return this.cuts.size > 0 && this.cuts.has(pair(a, b))
  }

  isUnplugged(node: NodeId): boolean {
    const { network } = this.world
    const others = this.othersOf(node)
    return (
      [...others, ...this.pingNodes].every(name => this.isCut(node, name)) &&
      others.every(other => network.links.every(link => network.isCut(node, other, link)))
    )
  }

  othersOf(node: NodeId): readonly NodeId[] {
    return this.world.hosts.flatMap(other => (other.node === node ? [] : other.node))
  }

  setCarrier(host: SimHost, up: boolean): void {
    const { random, withoutCarrier, world } = this
    if (up === this.hasCarrier(host.node)) return
    if (up) withoutCarrier.delete(host.node)
    else withoutCarrier.add(host.node)
    world.rules.carrierChanged?.(host, up)
    if (host.manager !== undefined) world.after(between(random, 0.1, 20), () => this.reportCarrier(host))
  }

  hasCarrier(node: NodeId): boolean {
    return !this.withoutCarrier.has(node)
  }

  // --- information for managers -------------------------------------------------------------------------------------

  managerStarted(host: SimHost): void {
    this.startPinging(host)
    this.checkCarrier(host)
  }

  /** A new manager assumes that its service interface has a carrier, until the first check finds that it has none. */
  private checkCarrier(host: SimHost): void {
    const { manager } = host
    this.world.after(between(this.random, 5, 200), () => {
      if (host.manager === manager && !this.hasCarrier(host.node)) this.reportCarrier(host)
    })
  }

  private reportCarrier(host: SimHost): void {
    const groups = host.files.groups.filter(({ resources }) => resources.some(({ address }) => address))
    const up = this.hasCarrier(host.node)
    if (groups.length > 0) host.feed({ type: 'carrier', device: 'eth9', up, groups: groups.map(({ name }) => name) })
  }

  /** Pings each ping node once per heartbeat interval (keepalive), until this manager ends. */
  private startPinging(host: SimHost): void {
    const { random, world } = this
    const { manager } = host
    const { pings, timing } = host.files
    const pingAll = (): void => {
      if (host.manager !== manager) return
      for (const name of pings) this.ping(host, name)
      world.after(timing.keepaliveMs, pingAll)
    }
    if (pings.length > 0) world.after(random() * Math.min(timing.keepaliveMs, 200), pingAll)
  }

  private ping(host: SimHost, name: string): void {
    const { random, world } = this
    if (this.isCut(host.node, name) || chance(random, world.network.conditions.loss)) return
    const sentMs = world.nowMs
    const atMs = host.localMs
    const { manager } = host
    world.after(between(random, 0.2, 3), () => {
      if (host.manager !== manager) return
      world.rules.pingAnswered?.(host, name, sentMs)
      host.feed({ type: 'ping', name, atMs })
    })
  }

  /** The renewer asks the ping nodes of the last manager. */
  pingForBeat(host: SimHost): void {
    const { world } = this
    const { renewerRandom: random, localMs: atMs, beat } = host
    for (const name of host.files.pings) {
      if (this.isCut(host.node, name) || chance(random, world.network.conditions.loss)) continue
      world.after(between(random, 0.2, 3), () => host.beat === beat && host.tellBeat({ type: 'pinged', atMs }))
    }
  }

  /** True if an address of these groups is live on that node. */
  private holdsAddress(asker: SimHost, node: NodeId, groups: readonly GroupName[]): boolean {
    const { world } = this
    const { instances } = world.host(node).machine
    const asked = asker.files.groups.filter(({ name }) => groups.includes(name)).flatMap(({ resources }) => resources)
    return asked.some(({ address, name }) => {
      const instance = instances.get(name)
      return address && instance !== undefined && isLive(instance, world.nowMs)
    })
  }

  private foreignAnswers({ node }: SimHost, groups: readonly GroupName[]): boolean {
    return groups.some(name => this.foreign.has(name)) && !this.isUnplugged(node)
  }

  /** Reports whether another node answers for an address that this node holds. */
  watchAddresses(host: SimHost, groups: readonly GroupName[]): void {
    const { world } = this
    if (this.faultyTools.get(host.node) === 'missing') return
    const { manager } = host
    for (const group of groups) {
      world.after(between(this.random, 0.5, Math.min(host.files.timing.keepaliveMs, 1_000)), () => {
        if (host.manager !== manager) return
        if (!this.holdsAddress(host, host.node, [group])) return
        const held = this.othersOf(host.node).some(
          node => !this.isCut(host.node, node) && this.holdsAddress(host, node, [group]),
        )
        if (held) world.rules.duplicateFound?.()
        host.feed({ type: 'duplicate-address', group, held: held || this.foreignAnswers(host, [group]) })
      })
    }
  }

  /**
   * Checks with ARP and ICMP whether a peer that sends no heartbeats is alive. Its host answers even if its daemons have ended. The
   * result is `silent` if no answer arrives within a keepalive, but at least as long as the daemon listens, and at most a second.
   */
  ask(host: SimHost, node: NodeId, groups: readonly GroupName[]): void {
    const { questions, random, world } = this
    const key = `${host.label} ${node}`
    if (questions.get(key) === 'late') world.rules.peerAsked?.(host, node, 'unable')
    if (questions.has(key)) return
    const fault = this.faultyTools.get(host.node)
    questions.set(key, fault === 'slow' || fault === 'hang' ? 'late' : 'in time')
    const atMs = host.localMs
    const { manager } = host
    const isReached = (): boolean => world.host(node).powered && !this.isCut(host.node, node)
    const answer = (outcome: AskOutcome, by: string): void => {
      questions.delete(key)
      if (host.manager !== manager) return
      world.rules.peerAsked?.(host, node, outcome)
      host.feed({ type: 'asked', node, atMs, endedAtMs: host.localMs, outcome, by })
    }
    const answerForAddress = (): void => answer('answered', `${node} answered ARP for an address`)
    const probe = (): void => {
      if (this.foreignAnswers(host, groups) || (isReached() && this.holdsAddress(host, node, groups)))
        world.after(between(random, 0.5, 50), answerForAddress)
      else
        world.after(Math.min(Math.max(host.files.timing.keepaliveMs, listenMs(shortestRoundMs)), 1_000), () => {
          if (!isReached()) answer('silent', '')
          else if (this.holdsAddress(host, node, groups)) answerForAddress()
          else answer('alive', `${node} answered ICMP`)
        })
    }
    if (fault === 'missing') world.after(1, () => answer('unable', 'perl is missing'))
    else if (fault === 'hang') world.after(longestRoundMs, () => answer('unable', 'the probe did not end in time'))
    else if (fault === 'slow') world.after(between(random, 2_500, 3_500), probe)
    else probe()
  }
}

const pair = (a: string, b: string): string => (a < b ? `${a} ${b}` : `${b} ${a}`)
