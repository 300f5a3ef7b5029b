/**
 * DRBD, as measured on 8.4 and 9: with `fencing resource-and-stonith` and Tandem's handler, or with a quorum and a third host
 * without a disk. The agent's part follows `agents/drbd/start.ts` and `care.ts`.
 */

import { fenceCodes } from '../../../src/features/drbd/fenceAnswer.ts'
import { failResource } from '../hostFaults.ts'
import { clusterOn, handlerAnswer, reportCopy } from './daemon.ts'
import { after } from './ledger.ts'
import { type Copy, isAwake, Replication, tickMs } from './replication.ts'

const connectWaitMs = 5_000
const syncWaitMs = 10_000
/** The default of the handler's option `-t`, and how long it needs to start. */
const handlerMs = 60_000
const handlerStartMs = 200

/** What DRBD keeps about a copy besides its data. */
interface Marks {
  isOutdated: boolean
  isPeerOutdated: boolean
  /** `Consistent`: it has not met its peer since the boot. */
  isUnsure: boolean
  /** When the handler was called; Infinity: it has given up. */
  calledAtMs: number | undefined
  /** Since when the agent has seen a secondary without a link. */
  apartSinceMs: number | undefined
  hasDiskQuorum: boolean
  /** A forced promotion needs no quorum. */
  isForced?: boolean
  /** For how long the third host has not answered. */
  thirdSilentMs: number
}

abstract class Drbd extends Replication {
  private readonly marks = new Map<Copy, Marks>()

  protected marksOf(copy: Copy): Marks {
    const none = { isOutdated: false, isPeerOutdated: false, isUnsure: true, hasDiskQuorum: false, thirdSilentMs: 0 }
    if (!this.marks.has(copy)) this.marks.set(copy, { ...none, calledAtMs: undefined, apartSinceMs: undefined })
    return this.marks.get(copy)!
  }

  /** Returns true if a copy without a link may become primary, why it may not, or undefined to wait. */
  protected abstract mayGoAlone(copy: Copy): true | string | undefined

  /** DRBD does not sync from an outdated copy, even if nothing was written since. That takes `drbdadm primary --force`. */
  override mayRebuild(host: Copy['host']): boolean {
    const copy = this.copyOn(host)
    return super.mayRebuild(host) && !(copy && this.marksOf(this.other(copy)).isOutdated)
  }

  override rebuild(host: Copy['host']): void {
    super.rebuild(host)
    this.marks.delete(this.copyOn(host)!)
  }

  override backUp(host: Copy['host']): (() => void) | undefined {
    const [copy, putBack] = [this.copyOn(host), super.backUp(host)]
    if (copy === undefined) return undefined
    const marks = { ...this.marksOf(copy), isForced: false }
    return () => {
      putBack!()
      this.marks.set(copy, { ...marks })
    }
  }

  protected override booted(copy: Copy): void {
    const marks = this.marksOf(copy)
    const isUnsure = !marks.isPeerOutdated
    Object.assign(marks, { isUnsure, calledAtMs: undefined, apartSinceMs: undefined, hasDiskQuorum: false })
  }

  /** From the connect on, writes go to both copies, and a copy that lacks some is Inconsistent. */
  protected override link(source: Copy): void {
    const target = this.other(source)
    target.isPartial ||= source.history !== target.history
    source.isAlone = false
    super.link(source)
  }

  protected override linked(): void {
    for (const copy of this.copies)
      Object.assign(this.marksOf(copy), {
        isUnsure: false,
        calledAtMs: undefined,
        hasDiskQuorum: true,
        isForced: false,
      })
  }

  protected override synced(): void {
    for (const copy of this.copies) Object.assign(this.marksOf(copy), { isOutdated: false, isPeerOutdated: false })
  }

  /** A primary without its peer gets a new UUID. So two of them have a split brain, even before a write. */
  protected goAlone(copy: Copy): void {
    copy.history = after(copy.history)
    copy.isAlone = true
    Object.assign(this.marksOf(copy), { isPeerOutdated: true, isUnsure: false, calledAtMs: undefined })
  }

  protected promote(copy: Copy, waitedMs: number): true | string | undefined {
    const other = this.other(copy)
    const marks = this.marksOf(copy)
    // `drbdadm primary --force`
    const isOrdered = clusterOn(copy.host).isLost(other.host.node) || this.isChosen(copy)
    if (copy.link === undefined && !copy.isPartial && isOrdered) return this.force(copy)
    const isWorthWaiting = clusterOn(copy.host).isAlive(other.host.node) && !this.ownCopy(copy)?.isPartnersInvalid()
    const seeksPeer = copy.link === undefined && !marks.isPeerOutdated && isWorthWaiting
    if (seeksPeer && waitedMs < connectWaitMs) return undefined
    if (copy.isPartial || marks.isOutdated)
      return copy.link !== undefined && waitedMs < syncWaitMs ? undefined : 'its copy is not UpToDate'
    if (copy.link !== undefined) {
      if (copy.silentMs === 0 && copy.link === other.link && !other.isPrimary) return true
      return waitedMs < this.noticeMs + 2_000 ? undefined : 'the peer is still primary'
    }
    const result = this.mayGoAlone(copy)
    if (result === true) this.goAlone(copy)
    return result
  }

  protected force(copy: Copy): true {
    this.goAlone(copy)
    Object.assign(this.marksOf(copy), { isOutdated: false, hasDiskQuorum: true, isForced: true })
    return true
  }

  protected care(copy: Copy): void {
    const { host } = copy
    const marks = this.marksOf(copy)
    const cluster = clusterOn(host)
    const { name } = this.group
    marks.apartSinceMs = copy.link !== undefined || copy.isPrimary ? undefined : (marks.apartSinceMs ?? host.localMs)
    const holder = marks.apartSinceMs === undefined ? undefined : cluster.holderAfter(name, marks.apartSinceMs + 1_000)
    if (holder !== undefined && !copy.isPartial && !this.mayBeSuccessor(copy)) marks.isOutdated = true
    cluster.report(name, 'outdated', marks.isOutdated && !copy.isPartial)
    cluster.report(name, 'noSuccessor', !this.isInSync(copy) || copy.isPartial || !this.hasThird(copy))
    cluster.report(name, 'noDiskQuorum', this.lacksDiskQuorum(copy))
    reportCopy(this, copy, copy.isPrimary && this.mayWrite(copy))
  }

  /** Without a record, a node that has just returned may take over before DRBD has told it that it is outdated. */
  protected override mayBeLost(): boolean {
    return this.world.files.witness === undefined
  }

  protected mayBeSuccessor(_copy: Copy): boolean {
    return false
  }

  protected lacksDiskQuorum(_copy: Copy): boolean {
    return false
  }

  protected hasThird(_copy: Copy): boolean {
    return true
  }
}

export class DrbdWithHandler extends Drbd {
  protected waits(copy: Copy): void {
    // The agent ends a freeze that has outlasted the handler.
    const hasGivenUp = this.marksOf(copy).calledAtMs === Number.POSITIVE_INFINITY && copy.host.manager?.paused === false
    const isAllowed = (): boolean => {
      const { records, isFenced } = clusterOn(copy.host)
      return records ? records.goAlone(this.group.name).is === 'allowed' : isFenced(this.other(copy).host.node)
    }
    if ((hasGivenUp && isAllowed()) || this.mayGoAlone(copy) === true) this.goAlone(copy)
  }

  protected mayGoAlone(copy: Copy): true | string | undefined {
    const { nowMs } = this.world
    const marks = this.marksOf(copy)
    if (marks.isPeerOutdated) return true
    if (!copy.isPrimary && (marks.calledAtMs ?? nowMs) < copy.start!.sinceMs) marks.calledAtMs = undefined
    marks.calledAtMs ??= nowMs
    const waitedMs = nowMs - marks.calledAtMs
    if (waitedMs < handlerStartMs) return undefined
    const answer = handlerAnswer(this, copy, waitedMs, marks.isUnsure ? 'Consistent' : 'UpToDate')
    if (!('code' in answer) && (waitedMs < handlerMs || answer.untilOff)) return undefined
    const code = 'code' in answer ? answer.code : answer.later
    if (code === fenceCodes.outdated || code === fenceCodes.fenced) return true
    if (code === fenceCodes.dead && !marks.isUnsure) return true
    if (code === fenceCodes.active && !copy.isPrimary) marks.isOutdated = true
    marks.calledAtMs = copy.isPrimary ? Number.POSITIVE_INFINITY : undefined
    return `the handler has answered ${code}: ${answer.why}`
  }
}

/** The third host is the witness. It lets a node keep the quorum, but not regain it, and agrees to one primary only. */
export class DrbdWithQuorum extends Drbd {
  override readonly waitsForRecord = false

  override tick(): void {
    for (const copy of this.copies.filter(({ host }) => isAwake(host))) {
      const marks = this.marksOf(copy)
      const third = this.world.host(this.world.files.witness!)
      marks.thirdSilentMs = this.passes(copy.host, third) ? 0 : marks.thirdSilentMs + tickMs
      if (copy.link !== undefined && copy.link === this.other(copy).link) marks.hasDiskQuorum = true
      else if (copy.link === undefined && !this.hasThird(copy)) marks.hasDiskQuorum = false
      // With `on-no-quorum io-error`, the agent reports a primary without the quorum as broken.
      if (copy.isPrimary && !marks.hasDiskQuorum && !marks.isForced)
        failResource(copy.host, this.group.name, this.group.resources.indexOf(this.resource), false)
    }
    super.tick()
  }

  protected override hasThird(copy: Copy): boolean {
    return this.marksOf(copy).thirdSilentMs < this.noticeMs
  }

  protected override mayWrite(copy: Copy): boolean {
    const { hasDiskQuorum, thirdSilentMs } = this.marksOf(copy)
    return copy.link !== undefined || this.marksOf(copy).isForced === true || (hasDiskQuorum && thirdSilentMs === 0)
  }

  protected override lacksDiskQuorum(copy: Copy): boolean {
    return !this.marksOf(copy).hasDiskQuorum && !this.marksOf(copy).isForced
  }

  protected override mayBeSuccessor(copy: Copy): boolean {
    return this.marksOf(copy).hasDiskQuorum && !clusterOn(copy.host).writesAlone(this.other(copy).host.node)
  }

  protected waits(copy: Copy): void {
    if (this.mayWrite(copy) && !this.other(copy).isAlone) this.goAlone(copy)
  }

  /** Through the third host, the other copy learns that it is outdated. If it does not reach that host, it loses the quorum. */
  protected override goAlone(copy: Copy): void {
    super.goAlone(copy)
    const other = this.other(copy)
    const marks = this.marksOf(other)
    marks.isOutdated ||= isAwake(other.host) && marks.thirdSilentMs === 0 && !other.isPrimary
    marks.hasDiskQuorum = false
  }

  protected mayGoAlone(copy: Copy): true | string | undefined {
    const other = this.other(copy)
    const isRefused = other.isPrimary && this.passes(other.host, this.world.host(this.world.files.witness!))
    if (this.mayWrite(copy) && !isRefused) return true
    // Beside an invalid copy the quorum never comes. The record takes its place.
    if (
      this.ownCopy(copy)?.isPartnersInvalid() &&
      clusterOn(copy.host).records!.goAlone(this.group.name).is === 'allowed'
    )
      return this.force(copy)
    return this.world.nowMs - copy.start!.sinceMs < connectWaitMs ? undefined : 'it has no quorum'
  }
}
