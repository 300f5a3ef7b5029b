/** Checks the safety rules after every event, based on the actual state of the hosts and not on what the nodes report. */

import { type GroupName, isHealthCheck, type Job, type NodeId } from '../../src/common/types.ts'
import { isInvalid } from '../../src/core/copies.ts'
import type { Event, OrderAnswer } from '../../src/core/events.ts'
import { invariants } from '../../src/core/invariants.ts'
import type { Note } from '../../src/core/note.ts'
import { isStoppedByOperator } from '../../src/core/operatorStops.ts'
import { isLeftOut } from '../../src/core/records.ts'
import { listsOtherNodes } from '../../src/core/silence.ts'
import { type Cluster, hasChanged } from '../../src/core/state.ts'
import { isInMaintenance } from '../../src/core/suspension.ts'
import { instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import type { SimHost } from '../../src/forecast/hosts/types.ts'
import { judgeWithinMs } from '../../src/membership/membership.ts'
import { compareEpochs } from '../../src/resources/epoch.ts'
import { hasData } from '../../src/resources/safetyClass.ts'
import { DataHistory } from './dataHistory.ts'

const allInvariants = Object.entries(invariants)
const timesOnly = new Set(['members', 'outside', 'heldAtMs', 'decidedAtMs'])

/** All rules. The base classes have the rules for heartbeats and take-overs; this class adds those for jobs and decisions. */
export class Law extends DataHistory {
  // --- jobs -------------------------------------------------------------------------------------------------------------

  jobBegins(host: SimHost, job: Job): void {
    const { nowMs } = this.world
    const { timing } = host.files
    const cluster = host.manager!.cluster
    const record = this.recordOf(host)
    const { assignment, run } = cluster.groups.get(job.group)!
    this.tally.jobs++
    record.excuses.jobBegins(job.group, job.op === 'start')
    this.check(
      !host.agents.jobs.has(job.group),
      'S3',
      () => `${host.node} begins to ${job.op} ${job.group} while another job of this group runs`,
    )
    const isCheck = (at: number): boolean => isHealthCheck(host.groupOf(job.group).resources[at]!)
    if (job.op === 'probe' || (job.op === 'stop' && isCheck(job.first))) return
    const instances = instancesOf(host.machine, host.groupOf(job.group))
    const liveAt = (at: number): boolean => isLive(instances[at]!, nowMs) && !instances[at]!.misreported
    if (job.op === 'stop') {
      for (let at = job.last + 1; at < instances.length; at++) {
        this.check(
          !liveAt(at) || isCheck(at),
          'S3',
          () => `${host.node} stops resource ${job.last} of ${job.group} before resource ${at}, which still runs`,
        )
      }
      const reason =
        assignment.owner !== host.node ||
        cluster.standby ||
        cluster.leaving !== undefined ||
        isStoppedByOperator(cluster, job.group) ||
        run.failed !== undefined ||
        isLeftOut(cluster, host.groupOf(job.group), host.node) ||
        isInvalid(cluster, host.groupOf(job.group), host.node) ||
        run.blocked !== undefined ||
        run.toRestart !== undefined ||
        this.isCutOff(host) ||
        // The witness has let the partner go on while this node was paused.
        (cluster.standing.isolated && this.world.hosts.some(one => one !== host && this.hasPledgeOfWitness(one))) ||
        // The group runs only in part, and this node has announced that it starts nothing, so that its peer may take the group.
        (cluster.standing.startsNothing && instances.some((_, at) => at >= run.up || !liveAt(at))) ||
        // No resource of the group is known to run here, and a peer has newer data and must start the group first.
        (run.up === 0 &&
          [...cluster.members.peers.values()].some(({ report }) => report?.claims.get(job.group)?.newest)) ||
        // The node was isolated before a pause. It has not yet read what arrived since, so it continues to stop its groups.
        (cluster.standing.isolated && cluster.lagging)
      this.check(reason, 'S14', () => `${host.node} stops ${job.group}, which should run there, and nothing is wrong`)
      return
    }
    this.check(
      cluster.leaving === undefined && !cluster.standby,
      'S13',
      () => `${host.node} starts ${job.group} in standby or while leaving`,
    )
    this.check(
      !record.standbyOrdered || cluster.standby,
      'S13',
      () => `${host.node} starts ${job.group} after standby was ordered`,
    )
    this.check(
      assignment.owner === host.node,
      'S2',
      () => `${host.node} starts ${job.group}, which should run on ${assignment.owner}`,
    )
    this.check(host.label === host.node, 'S1 copy', () => `${host.label}, a copy of a node, starts ${job.group}`)
    this.checkNotHalted(host, job)
    if (job.first === 0) {
      this.checkActivation(host, job.group)
      this.checkNewestFirst(host, job.group)
      this.checkNotOlder(host, job.group)
    }
    for (const other of this.world.hosts) {
      if (other === host || !this.recordOf(other).blocked.has(job.group)) continue
      const wasReported = record.knowsBlocked.has(`${other.node}/${job.group}`)
      this.check(!wasReported, 'S4', () => `${host.node} starts ${job.group}, which is blocked on ${other.node}`)
    }
    // The first `run.had` resources of the group were never released by this node, so restarting them is not a take-over.
    const firstNew = Math.max(job.first, run.had)
    for (const other of this.world.hosts) {
      const theirs = instancesOf(other.machine, host.groupOf(job.group)).slice(firstNew, job.last + 1)
      const held = other !== host && theirs.some(instance => isLive(instance, nowMs) && !instance.misreported)
      const broken = held && this.hasPledged(host, job.group, other)
      this.check(
        !broken,
        'S2 pledge',
        () => `${host.node} starts ${job.group}, although it pledged to ${other.node} not to`,
      )
    }
    // A node that has just resumed has not yet read the heartbeats that arrived during its pause.
    const unread = record.resumedMs === nowMs
    const dead = (node: NodeId): boolean => unread && cluster.members.peers.get(node)?.health === 'dead'
    const silentMs = (node: NodeId): number => nowMs - (record.provenAliveMs.get(node) ?? Number.NEGATIVE_INFINITY)
    const silent = host.files.nodes.filter(node => silentMs(node) >= timing.deadtimeMs - 1 || dead(node))
    record.silentAtStart.set(job.group, new Set(silent))
    // Record in `cutFrom` each peer that has been sending heartbeats for about a deadtime without any of them arriving here. This
    // adds peers that were paused, and so sent nothing, when this host declared them dead.
    for (const [node, sinceMs] of record.missedSinceMs)
      if (nowMs - sinceMs >= timing.deadtimeMs - timing.keepaliveMs) record.cutFrom.add(node)
    for (const peer of cluster.members.peers.values()) {
      const isSilent = peer.health === 'dead' && !peer.left && !peer.fenced && peer.node !== host.files.witness
      if (isSilent && !this.world.setting.fencing) this.checkTakeover(host, job.group, peer.node)
    }
  }

  private hasPledgeOfWitness(host: SimHost): boolean {
    const { witness } = host.files
    return witness !== undefined && this.pledgesTo(this.world.host(witness), host)
  }

  /** Rule S10: each decision to move a group (identified by `epoch`) leads to a start on at most one node. */
  private checkActivation(host: SimHost, name: GroupName): void {
    const { epoch } = host.manager!.cluster.groups.get(name)!.assignment
    const key = `${name} ${epoch.counter}/${epoch.minter}`
    const before = this.activated.get(key)
    const lost = this.world.hosts.some(other => this.recordOf(other).excuses.forgottenEpoch >= epoch.counter)
    this.check(
      before === undefined || before === host.node || lost,
      'S10',
      () => `${name} was started on ${before} and on ${host.node} after a single move (${key})`,
    )
    this.activated.set(key, host.node)
  }

  // --- reports and decisions ----------------------------------------------------------------------------------------------

  private checkInvariants(host: SimHost, before: Cluster, after: Cluster): void {
    // Most steps only note a heartbeat. No invariant reads the times that change with that.
    const isSame = !hasChanged(before, after, timesOnly) && before.members.peers === after.members.peers
    for (const [says, holds] of isSame ? [] : allInvariants)
      this.check(holds(after), 'invariant', () => `${host.node}: ${says}`)
  }

  stepped(host: SimHost, event: Event, before: Cluster, after: Cluster): void {
    this.checkInvariants(host, before, after)
    // The end of an isolation gives the peers a new deadtime, and these rules learn of it only from the note after this step.
    const isBack = before.standing.isolated !== false && after.standing.isolated === false
    // No note comes if the node then finds that it may have been replaced, and so is isolated again.
    const isCutAgain =
      before.standing.isolated && after.standing.isolated && after.members.wokeAtMs > before.members.wokeAtMs
    if (isCutAgain) this.managerResumed(host)
    if (event.type === 'readMark' && !after.readMarkWasLate && !isBack) this.checkDeaths(host, after)
    if (before.members.peers !== after.members.peers) this.checkDeadReported(host, after)
    const record = this.recordOf(host)
    record.highestCeiling = Math.max(record.highestCeiling, after.disk.saved.epochCeiling)
    for (const node of record.excuses.forgetfulPeers)
      if (!after.pledgedBy?.includes(node)) record.excuses.forgetfulPeers.delete(node)
    for (const node of record.excuses.mayTellOfLoss) {
      const told = after.members.peers.get(node)?.report?.counters?.find(one => one.node === host.node)?.count
      const saved = host.disk.saved?.counters?.list.find(one => one.node === node)?.count
      // A peer tells only what it has saved, and may know more.
      const knows = this.world.host(node).manager?.cluster.counters?.list.find(one => one.node === host.node)?.count
      if (told !== undefined && saved !== undefined && saved >= Math.max(told, knows ?? 0))
        record.excuses.mayTellOfLoss.delete(node)
    }
    this.noteMeeting(after)
    this.noteHistory(host)
    if (before.groups === after.groups) return
    this.checkStopOrders(host, before, after)
    for (const [name, state] of after.groups) {
      const was = before.groups.get(name)!
      if (was === state || was.assignment === state.assignment) continue
      this.check(
        compareEpochs(state.assignment.epoch, was.assignment.epoch) >= 0,
        'S10',
        () => `${host.node} accepted an older move of ${name}`,
      )
    }
  }

  /** Rule L2: a node declares a silent peer dead at the latest after deadtime plus one heartbeat interval. */
  private checkDeaths(host: SimHost, { members }: Cluster): void {
    const { nowMs } = this.world
    const { timing } = host.files
    const record = this.recordOf(host)
    for (const { node, health } of members.peers.values()) {
      if (health !== 'up' && health !== 'late') continue
      const sinceMs = Math.max(record.provenAliveMs.get(node) ?? 0, record.resumedMs)
      const silentMs = nowMs - sinceMs
      this.check(
        silentMs <=
          Math.max(this.world.longestDeadtimeMs, record.heardDeadtimeMs.get(node) ?? 0) + timing.keepaliveMs + 100,
        'L2',
        () => `${host.node} still regards ${node} as alive after a silence of ${Math.round(silentMs)} ms`,
      )
    }
  }

  /** Checks that the report in the heartbeats of a node lists exactly the peers that the node regards as dead. */
  private checkDeadReported(host: SimHost, cluster: Cluster): void {
    const { members, lastReport } = cluster
    for (const peer of members.peers.values()) {
      const { node, health } = peer
      // If ha.cf of a silent peer lists other nodes than ha.cf of this node, this node need not report the peer as dead.
      if (listsOtherNodes(cluster, peer)) continue
      const dead = health === 'dead' && !cluster.pledges.has(node)
      this.check(
        lastReport?.dead.has(node) === dead,
        'dead reported',
        () => `${host.node} ${dead ? 'does not report' : 'reports'} that ${node} is dead`,
      )
    }
  }

  recordNote(host: SimHost, note: Note): void {
    const { tally } = this
    switch (note.code) {
      case 'isolated-over':
        return this.managerResumed(host)
      case 'isolated':
        return this.count('isolated')
      case 'gone-back':
        this.count('gone back')
        return this.check(
          this.recordOf(host).excuses.mayTellOfLoss.has(note.node) ||
            [...this.world.liars.values()].includes('restored'),
          'R7',
          () => `${host.node} takes itself for restored, by the counter of ${note.node}, but has lost nothing`,
        )
      case 'leaving':
        return this.recordOf(host).excuses.shutsDown()
      case 'job-done':
        return this.recordOf(host).excuses.jobEnded(note.job.group)
      case 'node-restarted':
        return this.recordOf(host).excuses.peerHeard(note.node, true)
      case 'node-up':
        this.recordOf(host).excuses.peerHeard(note.node, note.restarted)
        return this.setReportedDead(host, note.node, false)
      case 'node-left':
        return this.setReportedDead(host, note.node, true)
      case 'node-dead':
        tally.deaths++
        this.setReportedDead(host, note.node, true)
        return this.checkDeclaredDead(host, note.node)
      case 'assigned':
        return this.assigned(host, note)
      case 'group-running':
        this.recordStart(note.group)
        if (this.lastHome.has(note.group) && this.lastHome.get(note.group) !== host.node) tally.moves++
        this.lastHome.set(note.group, host.node)
        return
      case 'group-blocked':
        tally.blocked++
        this.recordOf(host).blocked.add(note.group)
        return
      case 'group-unblocked':
        this.recordOf(host).blocked.delete(note.group)
        return
      case 'job-started':
        if (note.job.op === 'start') this.recordOf(host).killed.delete(note.job.group)
        return
      case 'job-failed':
        this.recordOf(host).excuses.jobEnded(note.job.group)
        if (note.job.op === 'start' && note.why.includes('killed at its time limit'))
          this.recordOf(host).killed.add(note.job.group)
        return
      case 'resource-failed':
        this.recordOf(host).killed.delete(note.group)
        return
      case 'retry':
        return this.checkAttempt(host, note)
      case 'group-failed':
        tally.failed++
        return
      case 'refused':
        tally.rejected++
        return
      case 'fenced':
        tally.fenced++
        return
    }
  }

  /** Rule S21: an attempt overrides no operator, and storage is not started again after a start that was killed. */
  private checkAttempt(host: SimHost, { group, action }: Extract<Note, { code: 'retry' }>): void {
    const { cluster } = host.manager!
    const against = (is: boolean, what: string): void =>
      this.check(!is, 'S21', () => `${host.node} tries again to ${action} ${group}, ${what}`)
    this.count(`${action} again`)
    // A node that is cut off must stop even a group in maintenance, because the others will take it.
    const mustStop = action === 'stop' && !isInMaintenance(cluster, group)
    against(cluster.standing.maintained.has(group) && !mustStop, 'which is in maintenance')
    if (action === 'stop') return
    against(isStoppedByOperator(cluster, group), 'which an operator has stopped')
    against(this.recordOf(host).blocked.has(group), 'which is blocked')
    if (!hasData(host.groupOf(group))) return
    against(this.recordOf(host).killed.has(group), 'whose last start was killed')
    const hadItLast = cluster.groups.get(group)!.assignment.owner === host.node || cluster.groups.get(group)!.newest
    against(!hadItLast, 'whose storage another node had last')
  }

  /** Rule S11: a node declares a peer dead only after deadtime, and only if it has read all heartbeats that have arrived. */
  private checkDeclaredDead(host: SimHost, node: NodeId): void {
    const { nowMs } = this.world
    const { timing } = host.files
    const record = this.recordOf(host)
    record.cutFrom.delete(node)
    if (this.isUnheardBy(this.world.host(node), host)) record.cutFrom.add(node)
    const silentMs = nowMs - (record.provenAliveMs.get(node) ?? Number.NEGATIVE_INFINITY)
    const readMarkAtMs = host.manager!.cluster.members.readMarkAtMs + host.clockZeroMs
    const behindMs = nowMs - readMarkAtMs
    // If a power switch says that the node is off, the node may be declared dead before it has been silent for deadtime.
    if (host.manager!.cluster.members.peers.get(node)!.fenced !== undefined) return
    this.check(
      behindMs <= judgeWithinMs(timing) + 0.01,
      'S11',
      () => `${host.node} declares ${node} dead, but last read its sockets ${Math.round(behindMs)} ms ago`,
    )
    this.check(
      silentMs >= timing.deadtimeMs - 0.01,
      'S11',
      () => `${host.node} declares ${node} dead only ${Math.round(silentMs)} ms after the most recent heartbeat`,
    )
    const listenedMs = nowMs - record.listeningSinceMs
    this.check(
      listenedMs >= timing.deadtimeMs - timing.keepaliveMs - 1,
      'S11',
      () => `${host.node} declares ${node} dead after listening for only ${Math.round(listenedMs)} ms`,
    )
  }

  private assigned(host: SimHost, note: Extract<Note, { code: 'assigned' }>): void {
    if (!note.mintedHere) return
    this.checkHandOver(host, note)
    if (note.now.because === 'unhealthy') this.count('moved unhealthy')
    const { autoFailback, fencing } = this.world.setting
    const { now, was, group } = note
    if (now.because === 'failback') {
      this.check(
        autoFailback && was.by !== 'operator',
        'S14',
        () => `${host.node} returns ${group} to its home although auto_failback does not apply`,
      )
    }
    const mine = now.owner === host.node
    if (mine && now.because === 'owner-dead' && fencing) {
      const peer = host.manager!.cluster.members.peers.get(was.owner)
      this.check(
        // A peer that announced its shutdown needs no fencing, even if this manager started later and regards the peer as dead.
        peer?.fenced !== undefined || peer?.report?.left === true,
        'S2',
        () => `${host.node} takes ${group} from ${was.owner}, which is neither fenced nor shut down`,
      )
    }
    if (mine && (now.because === 'owner-dead' || now.because === 'owner-left')) {
      const knownMs = this.world.nowMs - host.disk.unwritableSinceMs
      const { members, disk } = host.manager!.cluster
      const peer = members.peers.get(was.owner)
      const isOff = peer?.fenced !== undefined || peer?.report?.left === true
      this.check(
        host.disk.writable || knownMs < 40_000 || isOff,
        'S16',
        () => `${host.node} takes ${group} from a node that may be alive, although its state folder cannot be written`,
      )
      if (!disk.writable) this.tookUnsaved(host, group, false)
    }
  }

  answered(host: SimHost, answer: OrderAnswer): void {
    const { ordered } = this
    if (ordered === undefined || ordered.host !== host || !answer.ok) return
    const record = this.recordOf(host)
    const { accept } = ordered
    const isLost = accept === 'lost-nodes'
    for (const { name } of accept === undefined ? [] : this.world.files.groups) {
      if (ordered.verb === 'move' && name !== ordered.group) continue
      for (const { node, health } of host.manager!.cluster.members.peers.values())
        for (const risk of isLost ? ['two-holders', 'stale-disk'] : [accept!])
          if (health !== 'up' || accept === 'stale-disk') record.excuses.accept(risk, name, node, isLost)
    }
    if (answer.warning?.includes('does not start its older data'))
      for (const name of answer.groups) this.tookUnsaved(host, name, true)
    if (ordered.verb === 'standby') record.standbyOrdered = true
    if (ordered.verb === 'unstandby' || ordered.verb === 'takeover') record.standbyOrdered = false
    if (ordered.verb === 'clear') {
      record.knowsBlocked.clear()
      for (const { boot } of record.newest.values()) record.clearedBoots.add(boot)
      record.blocked.clear()
    }
  }
}

export { Violation } from './heartbeatRules.ts'
