/**
 * A pair of databases with semi-sync. The agent's part follows `agents/mysql/roles/commitWaits.ts` and `upkeep/guard.ts`. Of its own
 * checks before a promotion it has only those that ask the other server, so that the record alone must protect the commits.
 */
import type { OwnRecord, RecordStanding } from '../../../src/agents/base/clusterView.ts'
import { ownRecords } from '../../../src/daemon/resources/clusterView.ts'
import { clusterOn } from './daemon.ts'
import { contains } from './ledger.ts'
import { type Copy, Replication } from './replication.ts'

const semiSyncTimeoutMs = 10_000
const drainTimeoutMs = 60_000

interface Server {
  isEndless: boolean
  /** Since when a commit waits. */
  waitsSinceMs: number | undefined
  /** It went alone when its group had no record. */
  isUnrecorded: boolean
}

export class SemiSyncDatabase extends Replication {
  private readonly servers = new Map<Copy, Server>()

  private serverOf(copy: Copy): Server {
    if (!this.servers.has(copy))
      this.servers.set(copy, { isEndless: false, waitsSinceMs: undefined, isUnrecorded: false })
    return this.servers.get(copy)!
  }

  private recordOn({ host }: Copy): OwnRecord | undefined {
    const feed = host.feed.bind(host)
    const { manager } = host // it may end at any of these events
    return ownRecords(
      () => manager!.cluster,
      feed,
      () => host.localMs,
    )(this.resource.name)
  }

  private standingOn(copy: Copy): RecordStanding {
    return this.recordOn(copy)?.standing() ?? 'none'
  }

  private isUnrecorded(copy: Copy): boolean {
    return ['none', 'due'].includes(this.standingOn(copy))
  }

  protected override booted(copy: Copy): void {
    this.servers.delete(copy)
  }

  /** The manual of 0.3.0 names this loss. */
  protected override mayBeLost(copy: Copy): boolean {
    return this.serverOf(copy).isUnrecorded
  }

  private goAlone(copy: Copy): boolean {
    const record = this.recordOn(copy)
    const isUnrecorded = this.isUnrecorded(copy)
    if (isUnrecorded) record?.withdraw()
    else if (record!.goAlone().is !== 'allowed') return false
    copy.isAlone = true
    Object.assign(this.serverOf(copy), { isUnrecorded, waitsSinceMs: undefined })
    return true
  }

  protected promote(copy: Copy, waitedMs: number): true | string | undefined {
    const other = this.other(copy)
    const answers = !this.isCut && this.passes(copy.host, other.host)
    const counts = answers && !other.isPartial && this.ownCopy(copy)?.mayConnect() !== false
    const later = (why: string) => (waitedMs < drainTimeoutMs ? undefined : why)
    if (copy.isPartial) return 'it is not a copy yet'
    if (answers && other.isPrimary) return later('the other database accepts writes')
    if (counts && contains(other.history, copy.history)) copy.history = other.history
    Object.assign(this.serverOf(copy), {
      isEndless: this.standingOn(copy) !== 'none',
      waitsSinceMs: undefined,
    })
    if (counts && other.history === copy.history) return true
    copy.link = undefined // it stops receiving
    if (this.goAlone(copy)) return true
    return this.standingOn(copy) === 'partner' ? 'the partner has gone on alone' : later('it has no record')
  }

  /** `tick` has the timeout of the server, and `care` that of the agent. */
  protected waits(): void {}

  override tick(): void {
    super.tick()
    const { nowMs } = this.world
    for (const copy of this.copies) {
      const server = this.serverOf(copy)
      const isAnswered = copy.link !== undefined && copy.link === this.other(copy).link && copy.silentMs === 0
      server.waitsSinceMs = copy.isPrimary && !copy.isAlone && !isAnswered ? (server.waitsSinceMs ?? nowMs) : undefined
      if (server.isEndless || !this.isOverdue(copy)) continue
      copy.isAlone = true
      server.isUnrecorded = copy.host.manager === undefined || this.isUnrecorded(copy)
    }
  }

  private isOverdue(copy: Copy): boolean {
    return this.world.nowMs - (this.serverOf(copy).waitsSinceMs ?? this.world.nowMs) >= semiSyncTimeoutMs
  }

  /** A database with commits that the primary lacks does not replicate. An operator gives it a new copy once that primary serves. */
  protected override mayOverwrite(source: Copy, target: Copy): boolean {
    return source.isAlone || super.mayOverwrite(source, target)
  }

  protected care(copy: Copy): void {
    const { host } = copy
    const [record, server] = [this.recordOn(copy), this.serverOf(copy)]
    // The agent on each node reads both servers, and the status then says that the replica is no copy yet.
    clusterOn(host).report(this.group.name, 'noSuccessor', copy.isPartial || this.other(copy).isPartial)
    const unready = host.manager?.cluster.groups.get(this.group.name)?.unready
    if (unready !== copy.isPartial) host.feed({ type: 'unready', group: this.group.name, is: copy.isPartial })
    if (record === undefined || copy.start !== undefined) return
    const standing = record.standing()
    server.isEndless = standing !== 'none'
    if (standing === 'none') return record.withdraw()
    if (!copy.isPrimary && (record.syncReport() === 'alone' || record.mayRunOnPartner())) record.withdraw()
    if (copy.isPrimary && (copy.isAlone || record.isPartnerGone() || this.isOverdue(copy))) {
      if (!this.goAlone(copy)) copy.isAlone = false
      return
    }
    const other = this.other(copy)
    const hasAll = !this.isCut && this.passes(host, other.host) && !other.isPartial && other.history === copy.history
    const mayTell = copy.isPrimary ? this.isInSync(copy) : standing === 'self' && !record.isPartnerGone()
    if (!hasAll || !mayTell || record.syncReport() === 'in-sync') return
    const { localMs, manager } = host
    this.world.after(this.syncCheckMs(), () => {
      if (host.manager === manager && server.isEndless && !copy.isAlone) record.foundInSync(localMs)
    })
  }
}
