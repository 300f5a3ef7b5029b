/** Checks when a node may take over from silent nodes, based on what the nodes actually received. */

import { fnv1a } from '../../src/common/digest.ts'
import { leaseSeconds } from '../../src/common/lease.ts'
import { maintainedAt } from '../../src/common/suspension.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { holdingTimes } from '../../src/core/changedFiles.ts'
import { carrierWaitOf } from '../../src/core/connectivity.ts'
import type { AskOutcome } from '../../src/core/events.ts'
import type { Note } from '../../src/core/note.ts'
import { quorumOf } from '../../src/core/votes.ts'
import { instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import type { Files } from '../../src/forecast/hosts/setting.ts'
import type { SimHost } from '../../src/forecast/hosts/types.ts'
import { unlisted } from '../../src/membership/codebook.ts'
import { compareEpochs } from '../../src/resources/epoch.ts'
import { safetyClass } from '../../src/resources/safetyClass.ts'
import { HeartbeatRules } from './heartbeatRules.ts'
import { alwaysWaits, isUnprotected } from './unfenced.ts'

/** Whether the host is starting a group, because its probes have found the node dead. */
function isTakingOver({ manager }: SimHost, node: NodeId): boolean {
  if (manager === undefined || manager.paused) return false
  const { standing, groups, members, outside, config } = manager.cluster
  const askedMs = members.readMarkAtMs - (outside.inquiries.get(node)?.askedAtMs ?? Number.NEGATIVE_INFINITY)
  const starts = [...groups.values()].some(
    ({ run, operatorStop }) => run.job?.op === 'start' && operatorStop.count % 2 === 0,
  )
  return standing.silences.get(node) === 'free' && starts && askedMs <= 2 * config.timing.keepaliveMs
}

/** Checks the rules for quorums, ping nodes, probes of silent peers, and moves of groups to a node with better connectivity. */
export class ArbitrationRules extends HeartbeatRules {
  /** How often each consequence of a fault (such as `isolated`) occurred. The summary of a run lists these with the faults. */
  readonly observed = new Map<string, number>()

  count(what: string): void {
    this.observed.set(what, (this.observed.get(what) ?? 0) + 1)
  }

  carrierChanged(host: SimHost, up: boolean): void {
    const record = this.recordOf(host)
    record.noCarrierSinceMs = up ? Number.NaN : this.world.nowMs
    if (up) record.carrierBackMs = this.world.nowMs
  }

  pingAnswered(host: SimHost, name: string, sentMs: number): void {
    const record = this.recordOf(host)
    record.pingsMs.set(name, sentMs)
    record.pingedMs = Math.max(record.pingedMs, sentMs)
  }

  peerAsked(host: SimHost, node: NodeId, outcome: AskOutcome): void {
    this.count(`asked ${outcome}`)
    const { answeredMs, aliveMs, wrongSilenceMs } = this.recordOf(host)
    if (outcome === 'alive') aliveMs.set(node, this.world.nowMs)
    if (outcome === 'answered') answeredMs.set(node, this.world.nowMs)
    const goesOn = outcome === 'unable' && isTakingOver(host, node)
    if (goesOn) this.checkTakeoverGoesOn(host, node)
    const wasFree = outcome === 'unable' && host.manager?.cluster.standing.silences.get(node) === 'free'
    if ((outcome === 'silent' || wasFree) && this.world.host(node).powered) wrongSilenceMs.set(node, this.world.nowMs)
  }

  /** Rule L12: once unanswered probes have allowed a take-over, a probe that fails neither pauses it nor causes a pledge. */
  private checkTakeoverGoesOn(host: SimHost, node: NodeId): void {
    const { manager } = host
    const { members, groups } = manager!.cluster
    this.world.after(0, () => {
      if (host.manager !== manager || manager!.paused) return
      const { standing, ...now } = manager!.cluster
      if (now.members !== members || now.groups !== groups) return // something else has happened too
      this.check(
        standing.silences.get(node) === 'free' && !standing.startsNothing,
        'L12',
        () => `a failed probe pauses the take-over of ${host.node} from ${node}`,
      )
    })
  }

  /** A node has detected that another node holds the same address. */
  duplicateFound(): void {
    this.count('duplicateAddresses')
  }

  /**
   * Rule S1: a node that is cut off from everything releases its addresses within deadtime, because other nodes may take them over
   * then. A cluster of two nodes without ping nodes is an exception: neither node can know which of them is cut off.
   */
  unplugged(host: SimHost): void {
    const { world } = this
    const noticesCut = (): boolean =>
      leaseSeconds(host.files.timing) > 0 && (host.files.nodes.length > 2 || host.files.pings.length > 0)
    if (!noticesCut()) return
    const { clockZeroMs } = host
    const sinceMs = world.nowMs
    this.recordOf(host).unpluggedMs = sinceMs
    // The others take over after a deadtime: the longest one, if the configuration files of the nodes differ.
    // A node that has announced a longer one, for a restart of its heartbeat process, has that long.
    const announcedMs = this.recordOf(host).announcedMs
    this.recordOf(host).longestAnnouncedMs = announcedMs
    world.after(Math.max(announcedMs, ...world.hosts.map(({ files }) => files.timing.deadtimeMs)), () => {
      const { longestAnnouncedMs, unpluggedMs } = this.recordOf(host)
      if (longestAnnouncedMs > world.nowMs - sinceMs + 1 && unpluggedMs === sinceMs) return this.unplugged(host)
      if (host.clockZeroMs !== clockZeroMs || !host.powered || !world.isUnplugged(host.node)) return
      if (!noticesCut()) return // a reload during the cut has turned off address leases or removed the ping nodes
      if (this.recordOf(host).unpluggedMs !== sinceMs) return
      for (const group of host.files.groups) {
        instancesOf(host.machine, group).forEach((instance, at) => {
          const { address, name } = group.resources[at]!
          const left =
            address && isLive(instance, world.nowMs) && !instance.misreported && !this.mayKeep(host, group.name)
          this.check(
            !left,
            'S1 isolated',
            () => `${name} is still live on ${host.node}, which has been cut off from everything for a deadtime`,
          )
        })
      }
    })
  }

  /** True if `host` has pledged to the node `to` not to take over the group, and that pledge is still valid. */
  protected hasPledged(host: SimHost, name: GroupName, to: SimHost): boolean {
    const { nowMs } = this.world
    const { pledges, sentSuspension } = this.recordOf(to)
    const reported = pledges.get(host.node)
    if (reported === undefined || (sentSuspension !== undefined && compareEpochs(sentSuspension, reported.epoch) > 0))
      return false
    return reported.disarmedEndMs > nowMs || maintainedAt(reported, nowMs).includes(name)
  }

  /**
   * True if this host may keep the group although it is cut off, because no other node may take it: fail-over is disarmed, the
   * group is in maintenance, or the other node has pledged to take nothing.
   */
  private mayKeep(host: SimHost, name: GroupName): boolean {
    const { hosts, nowMs } = this.world
    if (hosts.some(other => this.pledgesTo(other, host))) return true
    // It cannot know that the host which has given it that pledge was rebuilt. S1 still forbids a second holder.
    if (this.recordOf(host).excuses.forgetfulPeers.size > 0) return true
    return hosts.every(other => {
      const suspension = other.manager?.cluster.suspension
      const zeroMs = other.clockZeroMs
      const kept = suspension === undefined ? other.disk.saved?.suspension : undefined
      const endMs = suspension === undefined ? (kept?.disarmedEndMs ?? 0) : suspension.disarmedEndMs + zeroMs
      const maintained = suspension === undefined ? maintainedAt(kept, nowMs) : maintainedAt(suspension, nowMs - zeroMs)
      // A witness knows no groups, only the hashes of their names.
      const has = endMs > nowMs || maintained.includes(name) || maintained.includes(unlisted(fnv1a(name)))
      const owes = (suspension === undefined ? (kept?.boundEndMs ?? 0) : suspension.boundEndMs + zeroMs) > nowMs
      return other === host || has || owes || this.hasPledged(other, name, host)
    })
  }

  /** True if the first host has pledged not to declare the second host dead. */
  protected pledgesTo({ manager, disk }: SimHost, { node }: SimHost): boolean {
    return manager?.cluster.pledges.has(node) ?? disk.saved?.pledgedTo?.includes(node) ?? false
  }

  /** A connection was restored, so a node may no longer be cut off from everything. Cancels the pending checks of `unplugged`. */
  connectionRestored(): void {
    for (const record of this.records.values()) record.unpluggedMs = Number.NaN
  }

  /** True if the settings allow that both nodes hold the group while they are cut off from each other. */
  protected maySplit(name: GroupName, oldHolder: SimHost, newHolder: SimHost): boolean {
    const mine = this.recordOf(newHolder)
    if (
      mine.excuses.mayHoldBeside(name, oldHolder.node) ||
      this.recordOf(oldHolder).excuses.mayHoldBeside(name, newHolder.node)
    )
      return true
    // After a start with a new configuration, the manager waits one deadtime to hear the other nodes. Until then, the old
    // configuration decides which groups it may keep.
    const startedMs = (oldHolder.manager?.cluster.members.bornAtMs ?? 0) + oldHolder.clockZeroMs
    const isNew = this.world.nowMs - startedMs < oldHolder.files.timing.deadtimeMs
    return [oldHolder.files, newHolder.files, ...(isNew ? [oldHolder.formerFiles] : [])].some(files =>
      this.maySplitBy(files, name, oldHolder, newHolder),
    )
  }

  /**
   * True if this version of the configuration files allows that both nodes hold the group while they are cut off from each other.
   * While the files of the nodes differ, one version that allows it is enough.
   */
  private maySplitBy(
    { nodes, timing, splitPolicy, pings }: Files,
    name: GroupName,
    oldHolder: SimHost,
    newHolder: SimHost,
  ): boolean {
    const { nowMs } = this.world
    const mine = this.recordOf(newHolder)
    if (nodes.length > 2) return false
    // Measure how long the old holder has reached no ping node, but only since the start of its manager. Before that start, its
    // ha.cf may have listed no ping nodes.
    const startedMs = (oldHolder.manager?.cluster.members.bornAtMs ?? 0) + oldHolder.clockZeroMs
    const pingedMs = Math.max(this.recordOf(oldHolder).pingedMs, startedMs)
    if (pings.length > 0 && nowMs - pingedMs >= timing.deadtimeMs) return false
    if (splitPolicy === 'take') return true
    // With `split_policy ask`, the new holder probes the old one before it takes over. Two holders are allowed if a recent probe
    // got no answer although the old holder was on. For a group of only addresses they are also allowed if the host answered but
    // its service addresses did not: the old holder may have added them right after the probe.
    const careful = safetyClass(newHolder.groupOf(name)) === 'at-most-one'
    const answerTimes = [
      mine.wrongSilenceMs.get(oldHolder.node),
      careful ? undefined : mine.aliveMs.get(oldHolder.node),
    ]
    const wrongSilenceMs = Math.max(...answerTimes.map(ms => ms ?? Number.NEGATIVE_INFINITY))
    return splitPolicy === 'ask' && nowMs - wrongSilenceMs <= 2 * timing.keepaliveMs + 1_000
  }

  /** Rule S17: if a group moves because of lost ping nodes or a lost carrier, its new node must really be better connected. */
  protected checkHandOver(
    host: SimHost,
    { group, now: { owner, because } }: Extract<Note, { code: 'assigned' }>,
  ): void {
    const { nowMs, setting } = this.world
    const { timing } = host.files
    if (because === 'resource-failed') this.count('moved resource-failed')
    if (because !== 'ping-lost' && because !== 'carrier-lost') return
    this.count(`moved ${because}`)
    const [mine, theirs] = [this.recordOf(host), this.recordOf(this.world.host(owner))]
    if (mine.resumedMs === nowMs) return // the host has just resumed, and has not read what arrived during its pause
    if (because === 'carrier-lost') {
      const hasLostCarrier = !Number.isNaN(mine.noCarrierSinceMs) || nowMs - mine.carrierBackMs < 25
      this.check(
        hasLostCarrier,
        'S17 carrier',
        () => `${host.node} gives ${group} away for a lost carrier, but has a carrier`,
      )
      const moved = host.files.groups.find(({ name }) => name === group)
      const before = theirs.noCarrierSinceMs <= mine.noCarrierSinceMs + carrierWaitOf(moved, timing) - 300
      const justResumed = nowMs - theirs.resumedMs < 500 // the new owner may not have checked its carrier since its pause
      this.check(
        !before || justResumed,
        'S17 carrier',
        () => `${host.node} gives ${group} to ${owner}, which has no carrier either`,
      )
      return
    }
    const answered = (pings: ReadonlyMap<string, number>, withinMs: number): number =>
      [...pings.values()].filter(sentMs => nowMs - sentMs < withinMs).length
    const here = answered(mine.pingsMs, setting.deadpingMs)
    const there = answered(theirs.pingsMs, setting.deadpingMs + 2 * timing.warntimeMs + 3 * timing.keepaliveMs)
    this.check(
      setting.ipfail,
      'S17 ping',
      () => `${host.node} gives ${group} to a node that reaches more ping nodes, but ipfail is off`,
    )
    this.check(
      there > here,
      'S17 ping',
      () => `${host.node} reaches ${here} ping nodes and gives ${group} to ${owner}, which reaches ${there}`,
    )
  }

  /** Rule S2: `host` starts a group that may still run on the silent peer `node`. Checks that the settings of `host` allow this. */
  protected checkTakeover(host: SimHost, name: GroupName, node: NodeId): void {
    const { world } = this
    const { nowMs } = world
    const setting = host.files
    const { nodes, timing } = setting
    const mine = this.recordOf(host)
    const doing = (): string => `${host.node} starts ${name}, which may still run on ${node}`
    // A restart of a failed resource is not a take-over: this node has held the group all the time.
    const { run } = host.manager!.cluster.groups.get(name)!
    if (run.up < run.had) return
    const accepted = mine.excuses.accepts('two-holders', name, node)
    const isHeld = instancesOf(world.host(node).machine, host.groupOf(name)).some(one => isLive(one, nowMs))
    // A watchdog on this node does not protect the storage from a node without one, which has said so if it was heard.
    const isTold =
      world.setting.ownProtection?.get(host.node) === 'watchdog' &&
      isUnprotected(world.setting, name) &&
      host.manager!.cluster.members.peers.get(node)?.report !== undefined
    const waits =
      (isTold || alwaysWaits(world.setting, host.node, host.groupOf(name))) && (nodes.length === 2 || isHeld)
    this.check(accepted || !waits, 'S2 unfenced', () => `${doing()}, though only an operator may order that`)
    this.check(
      accepted || !world.hosts.some(other => this.pledgesTo(other, world.host(node))),
      'S2 pledge',
      () => `${doing()}: a node has pledged not to call ${node} dead`,
    )
    if (nodes.length > 2) {
      const votes = nodes.filter(voter => voter !== node && this.hasReportedDead(world.host(voter), node)).length
      this.check(
        accepted || votes >= quorumOf(nodes.length),
        'S2 quorum',
        () => `${doing()}: only ${votes} nodes regard ${node} as dead`,
      )
      return
    }
    if (setting.pings.length > 0)
      this.check(
        nowMs - mine.pingedMs <= timing.warntimeMs + timing.keepaliveMs + timing.deadtimeMs / 4,
        'S2 ping',
        () => `${doing()}, but reaches no ping node`,
      )
    if (accepted || setting.splitPolicy === 'take') return
    this.check(setting.splitPolicy === 'ask', 'S2 wait', () => `${doing()}, though split_policy is wait`)
    const careful = safetyClass(host.groupOf(name)) === 'at-most-one'
    if (mine.resumedMs === nowMs) return // the host has just resumed, and has not read the answers to its probes yet
    const answers = [mine.answeredMs.get(node), careful ? mine.aliveMs.get(node) : undefined]
    const answeredMs = nowMs - Math.max(...answers.map(ms => ms ?? Number.NEGATIVE_INFINITY))
    this.check(
      answeredMs >= timing.deadtimeMs - timing.keepaliveMs - timing.deadtimeMs / 4,
      'S2 ask',
      () => `${doing()}: ${node} answered ${Math.round(answeredMs)} ms ago`,
    )
  }

  /** True if this host has lacked contact with its peers or ping nodes for so long that it may stop its groups as isolated. */
  protected isCutOff(host: SimHost): boolean {
    const { nowMs } = this.world
    const { nodes, pings } = host.files
    const timing = holdingTimes(host.manager!.cluster)
    const mine = this.recordOf(host)
    const others = nodes.filter(node => node !== host.node)
    // The limit is warntime minus one heartbeat interval, because the times of last contact are known only with that precision.
    const enoughMs = timing.warntimeMs - timing.keepaliveMs
    const longAgo = (ms: number | undefined): boolean => nowMs - (ms ?? Number.NEGATIVE_INFINITY) >= enoughMs
    if (nodes.length > 2)
      return others.filter(node => longAgo(mine.countedMs.get(node))).length >= quorumOf(nodes.length)
    // A host whose heartbeats do not reach its peer must stop its groups before the peer takes over. It may begin 3.5 heartbeat
    // intervals after it sent the last heartbeat that the peer acknowledged, or earlier if deadtime is short.
    const uncountedMs = Math.min(timing.deadtimeMs / 2 - timing.keepaliveMs, 3.5 * timing.keepaliveMs)
    const uncounted = others.every(
      node => nowMs - (mine.countedMs.get(node) ?? Number.NEGATIVE_INFINITY) >= uncountedMs,
    )
    if (uncounted) return true
    // An administrator may have removed the ping nodes from the files of this host, but not yet from those of the peer. Then this
    // host must behave as if no ping node answered.
    const unpinged = pings.length === 0 ? host.manager!.cluster.known.pings : longAgo(mine.pingedMs)
    // The manager learns of a carrier a moment after it is back, or after its own pause.
    const isJustBack = mine.carrierBackMs >= nowMs - 20 || (mine.resumedMs === nowMs && mine.carrierBackMs > 0)
    const lacksCarrier = !Number.isNaN(mine.noCarrierSinceMs) || isJustBack
    return (unpinged || lacksCarrier) && others.every(node => longAgo(mine.provenAliveMs.get(node)))
  }
}
