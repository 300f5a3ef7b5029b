/**
 * A folder of the agent `keep`, with the real rules for its stamps. The copying is asynchronous, so only a write that has reached
 * the other node must not be lost. The start follows `agents/keep/start.ts`.
 */
import { between } from '../../../src/forecast/hosts/random.ts'
import { isNewer, judgeCopy, nextStamp, type Stamp, stampAtStart } from '../../../src/resources/keptCopy.ts'
import { clusterOn } from './daemon.ts'
import { type Copy, Replication } from './replication.ts'

export class KeptFolder extends Replication {
  private readonly stamps = new Map<Copy, Stamp | undefined>()
  override readonly isCounted = false
  private nextCopyMs = 0

  /** The first copy must have arrived, or the other node has nothing. */
  override mayRebuild(host: Copy['host']): boolean {
    const copy = this.copyOn(host)
    return super.mayRebuild(host) && (copy === undefined || this.stamps.get(this.other(copy)) !== undefined)
  }

  override rebuild(host: Copy['host']): void {
    super.rebuild(host)
    this.stamps.delete(this.copyOn(host)!)
  }

  protected promote(copy: Copy): true | string {
    const { host } = copy
    const cluster = clusterOn(host)
    const isAnswered = cluster.isAlive(this.other(copy).host.node) && this.reaches(copy)
    if (isAnswered && isNewer(this.stamps.get(this.other(copy)), this.stamps.get(copy))) this.send(this.other(copy))
    const stamp = this.stamps.get(copy)
    if (stamp === undefined && !isAnswered && cluster.mayHaveRunElsewhere(this.group.name)) return 'it has no copy'
    this.stamps.set(copy, stampAtStart(stamp, cluster.ownEpoch(this.group.name), host.node, 0))
    copy.isPartial = false
    return true
  }

  protected waits(copy: Copy): void {
    copy.isAlone = true
  }

  protected override mayBeLost(): boolean {
    return true
  }

  /** Each copy is a connection of its own. */
  protected override keepLink(): void {}

  protected care(copy: Copy): void {
    const { nowMs } = this.world
    const { name } = this.group
    const [cluster, other] = [clusterOn(copy.host), this.other(copy)]
    const lacks = this.reaches(copy)
      ? this.stamps.has(other)
      : !cluster.isAlive(other.host.node) || cluster.mayHaveRunElsewhere(name)
    const is = this.stamps.get(copy) === undefined && lacks
    if (copy.host.manager!.cluster.groups.get(name)!.unready !== is)
      copy.host.feed({ type: 'unready', group: name, is })
    if (!copy.isPrimary || nowMs < this.nextCopyMs || !this.reaches(copy)) return
    this.nextCopyMs = nowMs + between(this.random, 500, 5_000)
    const target = this.other(copy)
    const stamp = nextStamp(this.stamps.get(copy)!, 0)
    this.stamps.set(copy, stamp)
    const holding = { stamp: this.stamps.get(target), isRunning: target.isPrimary, isForeign: false }
    if (judgeCopy(holding, stamp) === 'accept') this.send(copy)
  }

  private reaches(copy: Copy): boolean {
    const { host } = this.other(copy)
    return !this.isCut && this.passes(copy.host, host) && host.manager?.paused === false
  }

  private send(source: Copy): void {
    const target = this.other(source)
    Object.assign(target, { history: source.history, isPartial: false })
    this.stamps.set(target, this.stamps.get(source))
    this.ledger.serves(source.host, source.history)
    this.ledger.owes(source.host, source.history)
  }
}
