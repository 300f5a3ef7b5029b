/**
 * Backups of whole hosts, their restore, and the laws about a copy that has gone back. A peer *knows better* if the two hosts have
 * heard each other for as long after the backup as the manual says. A restore that the manual names as unnoticed is not played.
 *
 * - R1: a restored copy confirms no write, and is no source of a resync, once its host has heard one that knows better.
 * - R2: beside a partner that knows better, the replication connects only to make a full copy.
 * - R3: if a restored copy has served before that, the partner does not start without an order.
 */
import { copyIdOf } from '../../../src/core/copies.ts'
import { afterBoot } from '../../../src/forecast/hosts/disk.ts'
import type { SimulatedHost } from '../../../src/forecast/hosts/host.ts'
import { normalConditions } from '../../../src/forecast/hosts/network.ts'
import type { DiskContents, SimHost } from '../../../src/forecast/hosts/types.ts'
import type { SimulatedWorld } from '../world.ts'
import { contains, lastInCommon, type Write } from './ledger.ts'
import { type Copy, isFrozen, type Replication, tickMs } from './replication.ts'

/** The ten seconds of the manual, and a moment for heartbeats and disks. */
const noticedAfterMs = 11_000
/** After so long in contact, a host has heard what the other one knows, and has stopped what it must. */
const heardAfterMs = 5_000

interface Backup {
  readonly host: SimulatedHost
  readonly disk: DiskContents
  readonly putBack: readonly (() => void)[]
  /** For each peer: for how long the two have been in contact without a break, and whether they have been at all. */
  readonly contactMs: Map<SimHost, number>
  readonly knowers: Set<SimHost>
  /** A witness that is away may have been told to forget its counter, by an order. */
  readonly ignorant: Set<SimHost>
}

/** A host since its restore, until all hosts have had time to learn of that. */
interface Restored {
  readonly knowers: ReadonlySet<SimHost>
  readonly contactMs: Map<SimHost, number>
  /** The manager that has heard one of them. */
  heardBy?: SimHost['manager']
  hasHeard: boolean
}

/** Where the copies of one resource stand after a restore. */
interface Fork {
  /** The copies that have gone back, and have been neither erased nor chosen. */
  readonly old: Set<Copy>
  /** The copies may differ although their numbers do not show it. */
  mayDiffer: boolean
  /** The newest write that such a copy has confirmed while it could not know. */
  branch?: Write | undefined
  /** An order has accepted the loss of what this copy lacks when it starts. */
  chosen?: Copy | undefined
  /** The manager that has taken this order, and for how long it has heard the other node since the order was futile. */
  order?: { readonly manager: SimHost['manager']; isFutile: boolean; contactMs: number } | undefined
  /** The other copy has got such an order too, so either may start. */
  rival?: Copy | undefined
  hasTwoOrders?: true | undefined
  /** A copy has served by an order. */
  wasOrdered?: true
  /** The primary that this order has given up while it was frozen, and wrote alone. It confirms writes until it is stopped. */
  sleeper?: Copy | undefined
}

/** A write that began while the disk hung is not answered when the disk works again. */
function savesNow({ disk, manager, localMs }: SimulatedHost): boolean {
  const { asked, askedAtMs = localMs } = manager?.cluster.disk ?? {}
  return disk.writable && (asked === undefined || localMs - askedAtMs < 1_000)
}

export class Restores {
  /** The other node had every write at the last restore, and nothing else was wrong. */
  needsNoOrder = false
  /** Commands that the administrator has read and not yet typed are dropped. */
  isAdministratorGone = false
  private readonly world: SimulatedWorld
  private backups: Backup[] = []
  private readonly restored = new Map<SimHost, Restored>()
  private readonly forks = new Map<Replication, Fork>()

  constructor(world: SimulatedWorld) {
    this.world = world
  }

  forkOf(data: Replication): Fork {
    if (!this.forks.has(data)) this.forks.set(data, { old: new Set(), mayDiffer: false })
    return this.forks.get(data)!
  }

  backUp(host: SimulatedHost): boolean {
    if (this.restored.size > 0 || this.world.data.some(data => this.forkOf(data).mayDiffer)) return false
    const witness = this.world.hosts.filter(one => one.node === this.world.files.witness && !this.inContact(host, one))
    const putBack = this.world.data.flatMap(data => data.backUp(host) ?? [])
    const peers = { contactMs: new Map(), knowers: new Set<SimHost>(), ignorant: new Set<SimHost>(witness) }
    this.backups.push({ host, disk: afterBoot(host.disk), putBack, ...peers })
    return true
  }

  /** The newest backup that will be noticed. Two hosts may be restored at once only if they are the nodes, beside a witness. */
  backupOf(host: SimHost): Backup | undefined {
    const { hosts, files } = this.world
    const witness = hosts.find(({ node }) => node === files.witness)
    const others = hosts.filter(one => one !== host)
    const partner = others.find(one => one !== witness)!
    const isSecond = this.restored.size === 1 && this.restored.has(partner) && host !== witness
    if (this.restored.size > 0 && !isSecond) return undefined
    const isNoticed = ({ knowers, contactMs }: Backup): boolean => {
      if (host === witness) return others.every(one => knowers.has(one))
      const byWitness = witness !== undefined && knowers.has(witness)
      if (isSecond) return byWitness && this.restored.get(partner)!.knowers.has(witness!)
      return knowers.has(partner) || (byWitness && !contactMs.has(partner))
    }
    return this.backups.findLast(one => one.host === host && isNoticed(one))
  }

  /** The host must be off. */
  restore(backup: Backup, hasState: boolean): void {
    const { host } = backup
    const { world } = this
    Object.assign(host.disk, hasState ? backup.disk : { saved: undefined, gen: 0 })
    world.rules.diskLost(host)
    for (const putBack of backup.putBack) putBack()
    this.backups = this.backups.filter((one, at) => one.host !== host || at <= this.backups.indexOf(backup))
    for (const { knowers } of this.backups) knowers.delete(host)
    const knowers = new Set([...backup.knowers].filter(one => !this.restored.has(one)))
    for (const [other, one] of this.restored)
      this.restored.set(other, { ...one, knowers: new Set([...one.knowers].filter(knower => knower !== host)) })
    this.restored.set(host, { knowers, contactMs: new Map(), hasHeard: false })
    for (const data of world.data) {
      const copy = data.copyOn(host)
      if (copy === undefined) continue
      const [fork, other] = [this.forkOf(data), data.other(copy)]
      fork.old.add(copy)
      if (fork.chosen === copy) fork.chosen = undefined
      fork.mayDiffer = knowers.has(other.host)
      // Without a witness, no host knows of writes that only the restored node had.
      // Nor does one if DRBD has gone on by its quorum, and the record has not followed yet, or after an order that none has heard of.
      const mayBeUntold = !data.waitsForRecord || fork.wasOrdered === true
      const isUnknown = world.files.witness === undefined || (mayBeUntold && !this.isRecordedAlone(data, host))
      if (isUnknown && !data.isComplete(other)) data.ledger.owes(other.host, other.history)
    }
  }

  private isRecordedAlone({ resource }: Replication, host: SimHost): boolean {
    const records = this.world.hosts.flatMap(one => (one === host ? [] : (one.disk.saved?.records?.list ?? [])))
    return records.some(({ id, only }) => id === copyIdOf(resource) && only === host.node)
  }

  tick(): void {
    const count = (host: SimHost, contactMs: Map<SimHost, number>, mustSave: boolean): void => {
      for (const peer of this.world.hosts) {
        if (peer === host) continue
        const counts = this.inContact(host, peer) && (!mustSave || (savesNow(host) && savesNow(peer)))
        if (counts) contactMs.set(peer, (contactMs.get(peer) ?? 0) + tickMs)
        else if (contactMs.has(peer) || this.mayHear(host, peer)) contactMs.set(peer, 0)
      }
    }
    for (const { host, contactMs, knowers, ignorant } of this.backups) {
      count(host, contactMs, true)
      for (const [peer, ms] of contactMs) if (ms >= noticedAfterMs && !ignorant.has(peer)) knowers.add(peer)
    }
    for (const data of this.world.data) this.endFutileOrder(data)
    for (const [host, one] of this.restored) {
      count(host, one.contactMs, false)
      const hasHeard = (peer: SimHost): boolean => (one.contactMs.get(peer) ?? 0) >= heardAfterMs
      if (!one.hasHeard && [...one.knowers].some(hasHeard))
        Object.assign(one, { hasHeard: true, heardBy: host.manager })
      // What it could not save ends with its manager.
      if (one.heardBy !== undefined && host.disk.writable && host.manager?.cluster.disk.writable)
        one.heardBy = undefined
      else if (one.heardBy !== undefined && one.heardBy !== host.manager) one.hasHeard = false
      const isOver = this.world.hosts.every(peer => peer === host || (hasHeard(peer) && peer.disk.writable))
      const isMended = this.world.data.every(data => this.forkOf(data).old.size === 0 && !this.forkOf(data).mayDiffer)
      if (isOver && isMended && host.disk.writable) this.restored.delete(host)
    }
  }

  /** If the complete copy is back before the chosen one has served, the order excuses no loss. */
  private endFutileOrder(data: Replication): void {
    const fork = this.forkOf(data)
    const { chosen, order } = fork
    if (chosen === undefined || !order?.isFutile) return
    const other = data.other(chosen)
    const isBack = chosen.start === undefined && this.inContact(chosen.host, other.host)
    order.contactMs = isBack ? order.contactMs + tickMs : 0
    // A new manager cannot know how far the start had come.
    if (chosen.host.manager !== order.manager) fork.order = undefined
    else if (order.contactMs >= 1_000 && data.isComplete(other) && !fork.old.has(other))
      fork.chosen = fork.order = undefined
  }

  fails(data: Replication, copy: Copy): void {
    const { chosen, order } = this.forkOf(data)
    if (chosen === copy && order !== undefined) order.isFutile = true
  }

  /** Has that copy confirmed writes which the other one lacks, and without which no copy has served since? */
  hasMore(data: Replication, copy: Copy): boolean {
    const { history } = data.other(copy)
    const lacks = (head: Write | undefined): boolean => !contains(history, lastInCommon(copy.history, head))
    return lacks(data.ledger.served) || lacks(this.forkOf(data).branch)
  }

  /** Replication, too, may pass while Tandem is not running. */
  private mayHear(a: SimHost, b: SimHost): boolean {
    return a.powered && b.powered && !this.world.network.isCut(a.node, b.node, this.world.setting.links[0]!)
  }

  private inContact(a: SimHost, b: SimHost): boolean {
    const hears = (one: SimHost, other: SimHost): boolean => {
      const peer = one.manager?.cluster.members.peers.get(other.node)
      const works = one.manager?.paused === false && one.beat?.paused === false
      return works && peer?.health === 'up' && !peer.isReportOld && this.mayHear(other, one)
    }
    return this.world.network.conditions === normalConditions && hears(a, b) && hears(b, a)
  }

  /** True if that copy has gone back, and its host cannot know. Throws if it can. */
  excuses(data: Replication, copy: Copy, doing: string): boolean {
    if (this.forkOf(data).rival === copy) this.forkOf(data).chosen = copy
    if (this.forkOf(data).chosen === copy) this.goesOnWith(data, copy)
    if (!this.forkOf(data).old.has(copy)) return false
    if (this.restored.get(copy.host)!.hasHeard)
      this.world.rules.violated('R1', `${copy.host.node} ${doing} ${data.resource.name} after its restore`)
    // Tandem cannot tell whether it has confirmed a write.
    this.needsNoOrder = false
    return true
  }

  starts(data: Replication, copy: Copy): void {
    const { branch } = this.forkOf(data)
    const other = data.other(copy).host
    const contactMs = this.restored.get(other)?.contactMs.get(copy.host) ?? 0
    if (branch !== undefined && contactMs >= heardAfterMs && !contains(copy.history, branch))
      this.world.rules.violated(
        'R3',
        `${copy.host.node} starts without writes that ${other.node} confirmed after its restore`,
      )
  }

  connects(data: Replication, source: Copy): void {
    const fork = this.forkOf(data)
    const target = data.other(source)
    if (this.excuses(data, source, 'is the source of a resync of')) this.goesOnWith(data, source)
    if (fork.mayDiffer && !target.isEmpty)
      this.world.rules.violated('R2', `${data.resource.name} connects by its numbers, although a copy has gone back`)
    fork.mayDiffer = false
    fork.old.delete(target)
  }

  /** An order on that host has accepted a loss, of one group or of all. */
  ordered(host: SimHost, group: string | undefined, isForLostNodes: boolean): void {
    for (const data of this.world.data) {
      const copy = data.copyOn(host)
      if (copy === undefined || (group ?? data.group.name) !== data.group.name || copy.isPartial) continue
      const isPartnerLost = host.manager!.cluster.lost.has(data.other(copy).host.node)
      if (copy.isPrimary || (!isPartnerLost && isForLostNodes)) continue
      const order = { manager: host.manager, isFutile: !data.other(copy).host.powered, contactMs: 0 }
      const fork = this.forkOf(data)
      Object.assign(fork, { chosen: copy, order, rival: fork.chosen === copy ? fork.rival : fork.chosen })
      if (fork.rival !== undefined) fork.hasTwoOrders = true
      // What a restore has left on neither copy is given up, even if the order turns out void.
      const [own, theirs] = [copy, data.other(copy)].map(({ history }) => lastInCommon(history, data.ledger.owed))
      data.ledger.owed = contains(own, theirs) ? own : theirs
    }
  }

  /** An order has chosen that copy, or no host that knows better was heard before the partner followed it. */
  goesOnWith(data: Replication, copy: Copy): void {
    const fork = this.forkOf(data)
    fork.old.delete(copy)
    const other = data.other(copy)
    if (fork.chosen === copy && other.isPrimary && other.isAlone && isFrozen(other.host)) fork.sleeper = other
    if (fork.chosen === copy) fork.wasOrdered = true
    // Of two orders that were typed at the same time, the second one may still be under way.
    fork.rival = fork.hasTwoOrders && other.host.manager?.cluster.groups.get(data.group.name)?.undo ? other : undefined
    fork.branch = fork.chosen = fork.hasTwoOrders = undefined
    data.ledger.owes(copy.host, copy.history)
  }

  erased(data: Replication, copy: Copy): void {
    const fork = this.forkOf(data)
    if (fork.old.delete(copy)) fork.branch = undefined
  }
}
