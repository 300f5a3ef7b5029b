/**
 * Rules for starts:
 *
 * - S1: a resource runs on one node only, except if the nodes could not know of each other.
 * - S20: after a cold start (all nodes were off), the node with the newest data starts a group first.
 * - S22: after a take-over that the node could not save, the older data of its partner do not start without an order.
 * - S18: a group that an operator stopped stays stopped.
 */

import { leaseSeconds } from '../../src/common/lease.ts'
import type { GroupName, Job, Resource } from '../../src/common/types.ts'
import { mayHaveData } from '../../src/core/newestData.ts'
import type { Cluster } from '../../src/core/state.ts'
import { voteAgeMs } from '../../src/core/votes.ts'
import { type Instance, instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import type { SimHost } from '../../src/forecast/hosts/types.ts'
import type { Datagram } from '../../src/membership/datagram.ts'
import { safetyClass } from '../../src/resources/safetyClass.ts'
import { ArbitrationRules } from './arbitrationRules.ts'

/** Rule S18: after an operator has stopped a group, no node that can know of the stop command starts the group. */
class StopOrderRules extends ArbitrationRules {
  override managerStarted(host: SimHost): void {
    super.managerStarted(host)
    this.recordOf(host).reportedStopOrders.clear()
    for (const { name } of host.files.groups) {
      const known = host.manager!.cluster.groups.get(name)?.operatorStop.count
      this.check(
        known === onDisk(host, name),
        'S18',
        () => `${host.node} forgot that operators stopped or started ${name} ${onDisk(host, name)} times`,
      )
    }
  }

  override datagramAccepted(host: SimHost, datagram: Datagram): void {
    super.datagramAccepted(host, datagram)
    const { reportedStopOrders } = this.recordOf(host)
    for (const [name, { stopOrders }] of datagram.report?.claims ?? [])
      if (stopOrders > (reportedStopOrders.get(name) ?? 0)) reportedStopOrders.set(name, stopOrders)
  }

  protected checkStopOrders(host: SimHost, before: Cluster, after: Cluster): void {
    for (const [name, { operatorStop }] of after.groups) {
      const was = before.groups.get(name)!.operatorStop
      this.check(
        operatorStop.count >= was.count,
        'S18',
        () =>
          `${host.node} reduced the number of stop and start orders for ${name} from ${was.count} to ${operatorStop.count}`,
      )
    }
  }

  /**
   * Checks that the node does not start a group that an operator has stopped. The node can know of the stop command from its own
   * state, from peers, or from its disk. `count` is the number of stop and start commands so far: an odd number means stopped.
   */
  protected checkNotHalted(host: SimHost, { group }: Job): void {
    const { count } = host.manager!.cluster.groups.get(group)!.operatorStop
    const record = this.recordOf(host)
    const unread = record.resumedMs === this.world.nowMs
    this.check(
      count % 2 === 0 && (unread || (record.reportedStopOrders.get(group) ?? 0) <= count),
      'S18',
      () => `${host.node} starts ${group}, which an operator stopped`,
    )
    this.check(
      record.excuses.lacksSaved || !host.manager!.cluster.disk.writable || onDisk(host, group) === count,
      'S18',
      () => `${host.node} starts ${group} before the start order is on disk`,
    )
  }
}

const onDisk = (host: SimHost, name: GroupName): number => host.disk.saved?.operatorStops.get(name)?.count ?? 0

/** Rule S20: after all nodes were off, the node with the newest data of a group is the first to start it. */
class ColdStartRules extends StopOrderRules {
  override poweredOff(host: SimHost): void {
    super.poweredOff(host)
    this.recordOf(host).wasOff = true
  }

  override managerStarted(host: SimHost): void {
    super.managerStarted(host)
    const record = this.recordOf(host)
    const hasData = (name: GroupName): boolean =>
      host.files.groups.some(group => group.name === name && safetyClass(group) === 'at-most-one')
    const onDisk = (host.disk.saved?.newestData ?? []).filter(hasData)
    if (!record.wasOff) {
      // The host stayed on, and only the manager was restarted. The new manager knows only what is on disk, so drop from
      // `newestData` the groups that the disk does not list. The old manager may have ended before it logged the start of a group,
      // so record every running group as started.
      record.newestData = new Set(onDisk.filter(name => record.newestData.has(name)))
      for (const { name } of this.world.files.groups) if (this.runsAnywhere(name)) this.recordStart(name)
      return
    }
    record.wasOff = false
    record.newestData = new Set(onDisk)
    record.newestElsewhere = new Set(
      this.world.hosts.flatMap(other => (other === host ? [] : (other.disk.saved?.newestData ?? []))),
    )
    record.startedGroups.clear()
    for (const { name } of this.world.files.groups) if (this.runsAnywhere(name)) record.startedGroups.add(name)
  }

  /** True if the group runs on a node, or if a manager counts it as running: that manager restarts failed resources itself. */
  private runsAnywhere(name: GroupName): boolean {
    const { hosts, nowMs } = this.world
    return hosts.some(
      host =>
        instancesOf(host.machine, host.groupOf(name)).some(instance => isLive(instance, nowMs)) ||
        (host.manager?.cluster.groups.get(name)?.run.up ?? 0) > 0,
    )
  }

  /** Records that the group has started. From then on it may start on any node, not only on the one with the newest data. */
  protected recordStart(name: GroupName): void {
    for (const record of this.records.values()) record.startedGroups.add(name)
  }

  /** A group with data must not start while a reachable peer has newer data of it and has not started it yet. */
  protected checkNewestFirst(host: SimHost, name: GroupName): void {
    const hosts = this.world.hosts.filter(({ node }) => node !== host.files.witness)
    const group = host.groupOf(name)
    if (hosts.length !== 2 || safetyClass(group) !== 'at-most-one') return
    if (hosts.every(one => one.groupOf(name).noData)) return
    if (group.resources.some(({ facts }) => facts?.replicates || facts?.waitsForReplica)) return // D1 knows which copy really has the writes
    const other = hosts.find(one => one !== host)!
    if (other.manager?.cluster.groups.get(name)?.lacksData) return // only a story sets that
    const [mine, theirs] = [this.recordOf(host), this.recordOf(other)]
    const { members, groups } = host.manager!.cluster
    const peer = members.peers.get(other.node)!
    const heard = (peer.health === 'up' || peer.health === 'late') && !peer.isReportOld && mine.newest.get(other.node)
    const ordered =
      groups.get(name)!.assignment.by === 'operator' || mine.excuses.accepts('stale-disk', name, other.node)
    const both =
      theirs.newestElsewhere.has(name) || mine.newestData.has(name) || host.disk.saved?.newestData.includes(name)
    const waits = theirs.newestData.has(name) && !both && !theirs.startedGroups.has(name) && other.manager !== undefined
    this.check(
      !waits || ordered || !heard,
      'S20',
      () => `${host.node} starts ${name}, but ${other.node} has newer data and is running`,
    )
    theirs.startedGroups.add(name)
  }
}

/** Rule S22. It holds if the node has taken the group by itself, or if the answer to the order has said so. */
class UnsavedDataRules extends ColdStartRules {
  /** For each group: the host that alone has its newest data, and the manager that knows it. */
  private readonly unsaved = new Map<GroupName, { readonly host: SimHost; readonly manager: SimHost['manager'] }>()

  protected tookUnsaved(host: SimHost, name: GroupName, isOrdered: boolean): void {
    const pair = this.world.hosts.filter(({ node }) => node !== host.files.witness)
    const other = pair.find(one => one !== host)!
    if (pair.length !== 2 || other.powered || !mayHaveData(host.manager!.cluster, host.groupOf(name))) return
    if (isOrdered && other.disk.saved?.newestData.includes(name)) return // it ran on alone
    this.count(isOrdered ? 'unsaved take-over by order' : 'unsaved take-over')
    this.heardRunning.delete(name)
    this.unsaved.set(name, { host, manager: host.manager })
  }

  /** The data are equal again when the nodes meet while the group runs, or while its manager still knows of the take-over. */
  protected noteMeeting({ members }: Cluster): void {
    for (const [name, newer] of this.unsaved) {
      if (members.peers.get(newer.host.node)?.health !== 'up') continue
      const { manager } = newer.host
      if (manager === newer.manager || (manager?.cluster.groups.get(name)?.run.live ?? 0) > 0) this.unsaved.delete(name)
    }
  }

  /** For each group: the manager whose host has heard it run on the node with the unsaved data. */
  private readonly heardRunning = new Map<GroupName, SimHost['manager']>()

  override datagramAccepted(host: SimHost, datagram: Datagram): void {
    super.datagramAccepted(host, datagram)
    for (const [name, newer] of this.unsaved)
      if (datagram.from === newer.host.node && datagram.report?.claims.get(name)?.state === 'running')
        this.heardRunning.set(name, host.manager)
  }

  /** The dirty flags are gone with the folder. */
  override diskLost(host: SimHost): void {
    super.diskLost(host)
    for (const [name, newer] of this.unsaved) if (newer.host !== host) this.unsaved.delete(name)
  }

  protected checkNotOlder(host: SimHost, name: GroupName): void {
    const newer = this.unsaved.get(name)?.host
    if (newer === undefined || newer === host) return
    // A paused manager reads of the meeting only together with the orderly goodbye.
    const hasMet =
      this.heardRunning.get(name) === host.manager && host.manager!.cluster.members.peers.get(newer.node)!.left
    this.check(
      hasMet || this.recordOf(host).excuses.accepts('stale-disk', name, newer.node),
      'S22',
      () => `${host.node} starts ${name}, but ${newer.node} ran it last and could not save that`,
    )
    this.unsaved.delete(name)
  }
}

export class OneHolderRule extends UnsavedDataRules {
  private readonly checkedDuplicates = new Set<string>()

  resourceAppeared(host: SimHost, name: GroupName): void {
    const { nowMs } = this.world
    const group = host.groupOf(name)
    const here = instancesOf(host.machine, group)
    for (const other of this.world.hosts) {
      if (other === host) continue
      here.forEach((instance, at) => {
        const resource = group.resources[at]!
        const otherInstance = other.machine.instances.get(resource.name)
        if (
          otherInstance !== undefined &&
          isLive(instance, nowMs) &&
          isLive(otherInstance, nowMs) &&
          !instance.misreported &&
          !otherInstance.misreported
        )
          this.checkDuplicate(name, resource, host, instance, other, otherInstance)
      })
    }
  }

  private checkDuplicate(
    name: GroupName,
    resource: Resource,
    a: SimHost,
    instance: Instance,
    b: SimHost,
    otherInstance: Instance,
  ): void {
    const { fencing } = this.world.setting
    // Both nodes hold the resource. Check this only once, when it begins: the condition that allowed it can end while both still
    // hold the resource.
    const key = `${resource.name} ${a.node} ${instance.sinceMs} ${b.node} ${otherInstance.sinceMs}`
    const mirrored = `${resource.name} ${b.node} ${otherInstance.sinceMs} ${a.node} ${instance.sinceMs}`
    if (this.checkedDuplicates.has(key) || this.checkedDuplicates.has(mirrored)) return
    this.checkedDuplicates.add(key)
    const [oldHolder, newHolder] = instance.sinceMs < otherInstance.sinceMs ? [a, b] : [b, a]
    const what = `${resource.name} is live on ${oldHolder.node} and ${newHolder.node}`
    this.check(!fencing, 'S1', () => `${what}, with fencing`)
    this.tally.splits++
    this.check(
      !this.ignoresNewHolder(oldHolder, newHolder, name),
      'S1 heard',
      () => `${what}, although ${oldHolder.node} hears ${newHolder.node} and does not stop the resource`,
    )
    const lost = oldHolder === a ? instance : otherInstance
    // With a short deadtime, addresses get no lease (limited lifetime). Such an address has none even after deadtime is raised.
    const isLeased = Number.isFinite(lost.untilMs)
    if (resource.address && isLeased && leaseSeconds(oldHolder.files.timing) > 0) {
      // True if one of the two nodes knows that it must give up the group. Right after a network cut ends, that node may still
      // renew the address once before it stops the group.
      const losing = [oldHolder, newHolder].some(
        host => host.manager !== undefined && host.manager.cluster.groups.get(name)?.assignment.owner !== host.node,
      )
      const couldNotHear =
        lost.unheardPeers.has(newHolder.node) ||
        (losing && this.recordOf(newHolder).cutFrom.has(oldHolder.node)) ||
        this.couldNotKnow(oldHolder, newHolder, lost)
      this.check(
        couldNotHear && this.isUnheardBy(oldHolder, newHolder),
        'S1 lease',
        () => `${what}, although they were not cut from each other`,
      )
      this.check(
        this.maySplit(name, oldHolder, newHolder),
        'S1 split',
        () => `${what}, which the settings do not allow`,
      )
      return
    }
    // After a pause, a node adds its expired addresses again. That is not a take-over, so the peer need not have been silent.
    const again =
      resource.address &&
      leaseSeconds(newHolder.files.timing) > 0 &&
      this.recordOf(newHolder).cutFrom.has(oldHolder.node)
    if (again && this.maySplit(name, oldHolder, newHolder)) return
    const startedAfterSilence = (host: SimHost, { node }: SimHost): boolean =>
      this.recordOf(host).silentAtStart.get(name)?.has(node) ?? false
    // A node that restarts a failed resource has held the group all the time. So the other node is the one that took it.
    const at = newHolder.groupOf(name).resources.indexOf(resource)
    const isRestart = (newHolder.manager?.cluster.groups.get(name)?.run.had ?? 0) > at
    this.check(
      startedAfterSilence(newHolder, oldHolder) || (isRestart && startedAfterSilence(oldHolder, newHolder)),
      'S1 take',
      () => `${what}, although ${newHolder.node} had heard ${oldHolder.node} within deadtime`,
    )
  }

  /** True if the old holder is cut off from all nodes in its ha.cf, and that file does not list the new holder yet. */
  private couldNotKnow({ node, files }: SimHost, newHolder: SimHost, { unheardPeers }: Instance): boolean {
    const heardNone = files.nodes.every(listed => listed === node || unheardPeers.has(listed))
    return !files.nodes.includes(newHolder.node) && heardNone && this.world.isUnplugged(node)
  }

  /** True if the node that had the group first is healthy and hears the new holder, but neither of them gives up the group. */
  private ignoresNewHolder(oldHolder: SimHost, newHolder: SimHost, name: GroupName): boolean {
    const { nowMs } = this.world
    if (newHolder.manager?.cluster.groups.get(name)?.assignment.owner === oldHolder.node) return false
    const { manager, beat, agents, files } = oldHolder
    if (manager === undefined || manager.paused || beat === undefined || beat.paused || agents.behaviour !== 'well')
      return false
    const [mine, theirs] = [this.recordOf(oldHolder), this.recordOf(newHolder)]
    const heardBefore = mine.newest.get(newHolder.node)
    const heard = (mine.accepted.get(newHolder.node)?.atMs ?? 0) >= nowMs - 2.5 * newHolder.files.timing.keepaliveMs
    const justResumed = nowMs - Math.max(mine.resumedMs, theirs.resumedMs) < 2 * files.timing.deadtimeMs
    // Two holders are allowed right after contact returns, because the new holder may already have begun to take over. Measure the
    // time since then up to `readMarkAtMs`, when the heartbeat process of the old holder last read its sockets.
    const { peers, readMarkAtMs } = manager.cluster.members
    const justReturned = readMarkAtMs - (peers.get(newHolder.node)?.upSinceMs ?? 0) < voteAgeMs(files.timing)
    if (
      !heard ||
      heardBefore === undefined ||
      justResumed ||
      justReturned ||
      theirs.excuses.mayHoldBeside(name, oldHolder.node)
    )
      return false
    const { groups, standing, standby, leaving } = manager.cluster
    const { assignment, run } = groups.get(name)!
    const isStopping = standing.isolated || standby || leaving !== undefined || run.failed !== undefined
    return assignment.owner === oldHolder.node && !isStopping
  }
}
