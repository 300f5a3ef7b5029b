/** The cables, switches and ping nodes of a forecast: which of them are broken, and which hosts can then reach each other. */
import type { Model, ModelGroup, ModelNetwork } from '../common/model.ts'
import type { GroupName } from '../common/types.ts'
import type { ServiceNetwork } from './hosts/serviceNetwork.ts'
import type { SimHost, World } from './hosts/types.ts'
import { isDirectCable, partId } from './parts.ts'

type WiredWorld = World & { readonly model: Model; readonly serviceNetwork: ServiceNetwork }

/** How long the kernel and the daemon need to notice that an interface has lost its carrier. */
const carrierMs = 10

export class Wiring {
  /** The identifiers of the broken parts. Resources are not among them. */
  readonly broken = new Set<string>()
  private readonly frozen = new Set<string>()
  private readonly world: WiredWorld
  private readonly changed: () => void

  constructor(world: WiredWorld, changed: () => void) {
    this.world = world
    this.changed = changed
  }

  setBroken(part: string, isBroken: boolean): void {
    this.broken[isBroken ? 'add' : 'delete'](part)
    this.connect()
    this.world.after(carrierMs, () => {
      for (const host of this.world.hosts) this.tellCarrier(host)
    })
  }

  /** The parts that connect this node to its networks. */
  cablesOf(node: string): readonly string[] {
    const own = this.world.model.networks.filter(({ nodes }) => nodes.includes(node))
    return own.map(one => partId.network(one.name, isDirectCable(one) ? undefined : node))
  }

  /** A frozen host sends and answers nothing. */
  setFrozen(node: string, isFrozen: boolean): void {
    this.frozen[isFrozen ? 'add' : 'delete'](node)
    this.connect()
  }

  isFrozen(node: string): boolean {
    return this.frozen.has(node)
  }

  /** True if any network carries traffic between these nodes. */
  connects(a: string, b: string): boolean {
    return this.world.model.networks.some(network => this.isOn(network, a) && this.isOn(network, b))
  }

  /** True if the clients of the group can reach this node. */
  reachesClients(node: string, { resources }: ModelGroup): boolean {
    const { networks } = this.world.model
    const used = networks.filter(({ name }) => resources.some(({ network }) => network === name))
    return (used.length > 0 ? used : [networks[0]!]).every(network => this.isOn(network, node))
  }

  /** True if `by` can use the power switch of `node`. The devices are on the first network. */
  reachesFence(by: string, node: string): boolean {
    return !this.broken.has(partId.fence(node)) && this.isOn(this.world.model.networks[0]!, by)
  }

  /** Tells the manager of the host about each interface with service addresses that has lost its carrier, or has it again. */
  tellCarrier(host: SimHost): void {
    const { networks, groups } = this.world.model
    for (const network of networks) {
      const device = network.name
      const up = this.hasCarrier(network, host.node)
      const users = groups.filter(({ resources }) => resources.some(one => one.network === device))
      if (users.length === 0 || host.files.groups.length === 0) continue
      if (host.manager?.cluster.outside.noCarrier.has(device) === up)
        host.feed({ type: 'carrier', device, up, groups: users.map(({ name }) => name as GroupName) })
    }
  }

  /** Cuts and restores the simulated networks, so that they match the broken parts. */
  connect(): void {
    const { model, network, serviceNetwork } = this.world
    const first = model.networks[0]!
    const isBlocked = this.broken.has(partId.heartbeats)
    for (const a of model.nodes) {
      for (const ping of model.pings)
        serviceNetwork.cut(a, ping, !this.isOn(first, a) || this.broken.has(partId.ping(ping)))
      for (const b of model.nodes) {
        serviceNetwork.cut(a, b, !this.isOn(first, a) || !this.isOn(first, b))
        for (const one of model.networks)
          network.cut(a, b, one.name, isBlocked || !this.isOn(one, a) || !this.isOn(one, b))
      }
    }
    this.changed()
  }

  private hasCarrier({ name, nodes }: ModelNetwork, node: string): boolean {
    return (
      nodes.includes(node) && !this.broken.has(partId.network(name)) && !this.broken.has(partId.network(name, node))
    )
  }

  private isOn(network: ModelNetwork, node: string): boolean {
    return !this.frozen.has(node) && this.hasCarrier(network, node)
  }
}
