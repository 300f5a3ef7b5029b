/** Records what each host sends and receives, and checks the rules for heartbeats and restarts. */

import { silentAfterMs } from '../../src/common/lease.ts'
import { withEnds } from '../../src/common/suspension.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { holdingTimes } from '../../src/core/changedFiles.ts'
import { voteAgeMs } from '../../src/core/votes.ts'
import type { SimHost, World } from '../../src/forecast/hosts/types.ts'
import { bootTag, type Datagram } from '../../src/membership/datagram.ts'
import { managerGraceMs } from '../../src/membership/grace.ts'
import { compareEpochs } from '../../src/resources/epoch.ts'
import { type HostRecord, newHostRecord, newTally, type Tally } from './records.ts'

export class Violation extends Error {}

/**
 * Rule S8: a node accepts a heartbeat only if it is newer than the last one and cannot be a replay: it must contain a random number
 * that the receiver has sent. Rule S9: each start of a heartbeat process has a higher generation (start counter).
 */
export class HeartbeatRules {
  readonly tally: Tally = newTally()
  protected readonly world: World
  protected readonly records = new Map<NodeId, HostRecord>()
  /** Numbers the starts of all heartbeat processes in the order in which they happened. The key is the boot ID. */
  protected readonly boots = new Map<string, number>()
  /** The send times of all heartbeats, by boot ID of the sending process and then by sequence number. */
  private readonly sentMs = new Map<string, number[]>()
  /** The node on which each group ran last. */
  protected readonly lastHome = new Map<GroupName, NodeId>()
  /** The node that started a group, for each move of the group. */
  protected readonly activated = new Map<string, NodeId>()
  /** The operator command that a node is handling now. */
  ordered:
    | {
        readonly host: SimHost
        readonly verb: string
        readonly group?: string | undefined
        readonly accept?: string | undefined
      }
    | undefined

  constructor(world: World) {
    this.world = world
    for (const node of world.setting.machines ?? world.setting.nodes) {
      this.records.set(node, newHostRecord())
    }
  }

  protected recordOf(host: SimHost): HostRecord {
    const { records } = this
    return records.get(host.label) ?? records.set(host.label, newHostRecord()).get(host.label)!
  }

  announcedBy(host: SimHost): number {
    return this.recordOf(host).announcedMs
  }

  violated(rule: string, text: string): never {
    throw new Violation(`${rule}: ${text}`)
  }

  protected check(holds: boolean, rule: string, text: () => string): void {
    if (!holds) this.violated(rule, text())
  }

  // --- processes ------------------------------------------------------------------------------------------------------

  poweredOff(host: SimHost): void {
    const record = this.recordOf(host)
    record.knowsBlocked.clear()
    record.blocked.clear()
    record.excuses.shutsDown()
    record.notListeningSinceMs ??= this.world.nowMs
  }

  managerStarted(host: SimHost): void {
    this.managerResumed(host)
    this.recordOf(host).excuses.managerStarted()
    // If the heartbeat process is not running either, the node has lost the reports of its peers about failed stops.
    if (host.beat === undefined) this.recordOf(host).knowsBlocked.clear()
    this.recordOf(host).blocked.clear()
    this.recordOf(host).standbyOrdered = host.disk.saved?.standby ?? false
  }

  beatStarted(host: SimHost): void {
    this.beatListens(host, true)
    const record = this.recordOf(host)
    record.newest.clear()
    const { gen, boot } = host.beat!.state
    this.boots.set(boot, this.boots.size)
    this.sentMs.set(boot, [])
    this.check(
      !host.disk.writable || gen > record.highestGen,
      'S9',
      () => `${host.node} started with generation ${gen}, which is not higher than the earlier ${record.highestGen}`,
    )
    if (host.disk.gen >= gen) record.highestGen = Math.max(record.highestGen, gen)
  }

  /** The heartbeat process started or stopped listening. */
  beatListens(host: SimHost, on: boolean): void {
    const record = this.recordOf(host)
    const { nowMs } = this.world
    const { timing } = host.manager?.cluster.members ?? host.files // after a reload the manager may still use the old deadtime
    if (!on) record.notListeningSinceMs ??= nowMs
    else record.resumedMs = nowMs
    if (on && record.notListeningSinceMs !== undefined) {
      if (nowMs - record.notListeningSinceMs > timing.deadtimeMs / 4 + timing.keepaliveMs)
        record.listeningSinceMs = nowMs
      record.notListeningSinceMs = undefined
    }
  }

  managerResumed(host: SimHost): void {
    this.recordOf(host).resumedMs = this.world.nowMs
  }

  /** The state folder of the host is gone, or an old one. It is bound by nothing that only the former one had. */
  diskLost(host: SimHost): void {
    const record = this.recordOf(host)
    record.highestGen = host.disk.gen
    record.excuses.lacksSaved = host.manager !== undefined
    record.excuses.forgottenEpoch = record.highestCeiling
    for (const other of this.world.hosts) {
      record.excuses.mayTellOfLoss.add(other.node)
      const pledgedBy = other.manager?.cluster.pledgedBy ?? other.disk.saved?.pledgedBy
      if (pledgedBy?.includes(host.node)) this.recordOf(other).excuses.forgetfulPeers.add(host.node)
      this.recordOf(other).pledges.delete(host.node)
    }
  }

  // --- heartbeats -----------------------------------------------------------------------------------------------------

  datagramSent(host: SimHost, { boot, gen, seq, report, deadtimeMs }: Datagram): void {
    const record = this.recordOf(host)
    record.announcedMs = deadtimeMs
    record.longestAnnouncedMs = Math.max(record.longestAnnouncedMs, deadtimeMs)
    const { sentSuspension } = record
    const epoch = report?.suspension?.epoch
    if (epoch !== undefined && (sentSuspension === undefined || compareEpochs(epoch, sentSuspension) > 0))
      record.sentSuspension = epoch
    record.sent = { boot, gen, seq }
    this.sentMs.get(boot)![seq] = this.world.nowMs
    for (const other of this.world.hosts) {
      const { missedSinceMs } = this.recordOf(other)
      if (other !== host && !missedSinceMs.has(host.node)) missedSinceMs.set(host.node, this.world.nowMs)
    }
  }

  /** Rule S8: an accepted heartbeat must echo this host's random number (so it is no replay), and be the newest from that peer. */
  datagramAccepted(host: SimHost, datagram: Datagram): void {
    const { nowMs } = this.world
    const { timing } = host.files
    const record = this.recordOf(host)
    const { from, boot, gen, seq } = datagram
    const tag = bootTag(host.beat!.state.boot)
    const echo = datagram.echoes.find(one => one.boot === tag)
    this.check(echo !== undefined, 'S8', () => `${host.node} accepted a heartbeat of ${from} without its random number`)
    const last = record.newest.get(from)
    if (last !== undefined) {
      const newer = last.boot === boot ? seq > last.seq : this.boots.get(boot)! > this.boots.get(last.boot)!
      this.check(
        newer,
        'S8',
        () => `${host.node} accepted an old heartbeat of ${from}: ${gen}/${seq} after ${last.gen}/${last.seq}`,
      )
    }
    record.newest.set(from, { boot, gen, seq })
    const sentMs = (echo?.counted && this.sentMs.get(host.beat!.state.boot)![echo.seq]) || Number.NEGATIVE_INFINITY
    record.countedMs.set(from, Math.max(sentMs, record.countedMs.get(from) ?? Number.NEGATIVE_INFINITY))
    record.accepted.set(from, { boot, gen, seq, atMs: nowMs })
    record.missedSinceMs.delete(from)
    record.heardDeadtimeMs.set(from, datagram.deadtimeMs)
    this.recordPledge(host, datagram)
    // Heartbeats that a node sent before it was fenced can still arrive. They do not prove that it is alive.
    const peer = host.manager?.cluster.members.peers.get(from)
    const fenced = peer?.fenced !== undefined && peer.boot === boot
    if (!fenced && datagram.managerAgeMs < managerGraceMs(host.manager?.cluster.members.timing ?? timing))
      record.provenAliveMs.set(from, nowMs)
    for (const [group, claim] of datagram.report?.claims ?? []) {
      if (claim.state === 'blocked' && !record.clearedBoots.has(boot)) record.knowsBlocked.add(`${from}/${group}`)
      else if (record.knowsBlocked.size > 0) record.knowsBlocked.delete(`${from}/${group}`)
    }
  }

  /** Records until when the sender pledges to take no group from this host. */
  private recordPledge(host: SimHost, { from, boot, seq, report }: Datagram): void {
    const sentMs = this.sentMs.get(boot)![seq]
    const { pledges } = this.recordOf(host)
    if (report?.suspension === undefined || sentMs === undefined) pledges.delete(from)
    else
      pledges.set(
        from,
        withEnds(report.suspension, leftMs => sentMs + leftMs),
      )
  }

  /**
   * The peers that this host has not heard for a long time. To renew the lease (limited lifetime) of a service address, the host
   * needs an acknowledgement of a recent heartbeat from every peer except these.
   */
  silentPeers(host: SimHost): ReadonlySet<NodeId> {
    const { nowMs } = this.world
    const { nodes } = host.files
    const record = this.recordOf(host)
    const silentMs = silentAfterMs(host.manager ? holdingTimes(host.manager.cluster) : host.files.timing) - 1
    // A new heartbeat process does not know what the former one has heard.
    const isSilent = (node: NodeId): boolean =>
      !record.newest.has(node) || nowMs - record.accepted.get(node)!.atMs >= silentMs
    return new Set(nodes.filter(node => node !== host.node && isSilent(node)))
  }

  /** True if the latest heartbeat of `sender` has not reached `receiver`. */
  protected isUnheardBy(sender: SimHost, receiver: SimHost): boolean {
    if (this.recordOf(receiver).cutFrom.has(sender.node)) return true
    const sent = this.recordOf(sender).sent
    const got = this.recordOf(receiver).accepted.get(sender.node)
    return sent === undefined || got === undefined || got.boot !== sent.boot || got.seq < sent.seq
  }

  beatTrouble(host: SimHost, code: string): void {
    this.world.log(`${host.label}: trouble ${code}`)
    this.tally.troubles++
  }

  protected hasReportedDead(voter: SimHost, node: NodeId): boolean {
    const { nowMs } = this.world
    const { timing } = this.world.files
    return (this.recordOf(voter).reportedDeadMs.get(node) ?? Number.NEGATIVE_INFINITY) >= nowMs - voteAgeMs(timing) - 1
  }

  /** Records that a node reports a peer as dead, or no longer does. */
  protected setReportedDead(host: SimHost, node: NodeId, dead: boolean): void {
    const { reportedDeadMs } = this.recordOf(host)
    if (dead) reportedDeadMs.set(node, Number.POSITIVE_INFINITY)
    else if (reportedDeadMs.get(node) === Number.POSITIVE_INFINITY) reportedDeadMs.set(node, this.world.nowMs)
  }

  /** Records that the ended manager no longer reports any peer as dead. Its last reports count as votes for a short time more. */
  managerEnded(host: SimHost): void {
    for (const node of this.recordOf(host).reportedDeadMs.keys()) this.setReportedDead(host, node, false)
  }
}
