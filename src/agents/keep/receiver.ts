/** Receives copies from other nodes. rsync writes the files; `judgeCopy` decides whether they replace the folder. */

import { type Advised, advise, withFix } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import { type CopyVerdict, hasDiverged, isNewer, judgeCopy, type Stamp } from '../../resources/keptCopy.ts'
import { withTimeLimit } from '../../system/clock.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { findProgram } from '../../system/program.ts'
import { changesOf } from './changes.ts'
import { incomingOf, type Kept } from './folder.ts'
import { beginWriting, catchUp, claimIncoming, differences, endWriting, withIncoming } from './incoming.ts'
import type { Commit, KeepAnswer, Offer } from './requests.ts'
import { growth, whyNoRoom } from './room.ts'
import { hasNewerCopy } from './sender.ts'
import { exchange, isRunning, locked, recover, remove } from './store.ts'

/** The process of bin/keep-receive that becomes rsync. */
export interface Transfer {
  /** Lets it start rsync with this configuration file. */
  begin(config: string): void
  /** Kills it if it still runs. Resolves when it and its children have ended. */
  end(): Promise<void>
}

export interface Receiver {
  /** Returns undefined if the transfer has begun. */
  offer(offer: Offer, transfer: Transfer): Promise<KeepAnswer | undefined>
  commit(commit: Commit): Promise<KeepAnswer>
  /** Ends the running transfer, so that `incoming` is free. Call it inside `withIncoming`. */
  abort(): Promise<void>
  /** Brings `incoming` up to date, so that the next copy does not wait for that. */
  prepare(): Promise<void>
}

/** The node that runs the group needs its `incoming` only after a move. */
const prepareEveryMs = 60_000

export const foreignProblem = ({ path }: Kept, node: string): Advised & { readonly text: string } => ({
  text: `${path} on ${node} has files that keep did not put there, and keep never replaces such a folder`,
  ...advise({ text: `type on ${node}`, command: `mv ${shellWord(path)} ${shellWord(`${path}.old`)}`, on: node }),
})

export const foreignText = (...args: Parameters<typeof foreignProblem>): string => withFix(foreignProblem(...args))

export function newReceiver(kept: Kept): Receiver {
  let current: { readonly offer: Offer; readonly transfer: Transfer } | undefined
  let isFirst = true
  let preparedAtMs = -Infinity
  const refusals: Readonly<Record<Exclude<CopyVerdict, 'accept'>, string | undefined>> = {
    running: `it runs ${kept.group} too`,
    foreign: foreignText(kept, kept.self),
    older: hasNewerCopy,
    same: undefined,
  }

  async function abort(): Promise<void> {
    if (current === undefined) return
    await withTimeLimit(current.transfer.end(), 5_000, 'an earlier rsync does not end; check the disk')
    await endWriting(kept)
    current = undefined
  }

  /** Runs `work` if this node accepts the copy. The check is repeated at the commit: the group may have started here since. */
  const ifAccepted = <T>(stamp: Stamp, work: (own: Stamp | undefined) => Promise<T>): Promise<T | KeepAnswer> =>
    locked(kept, async () => {
      const holding = await recover(kept)
      const verdict = judgeCopy(holding, stamp)
      return verdict === 'accept' ? work(holding.stamp) : { holding, why: refusals[verdict] }
    })

  /** Whether `incoming` is now equal to the copy of that name. It is not if somebody has edited the folder here. */
  async function returnTo(base: string): Promise<boolean> {
    const changes = changesOf(kept)
    const isUnchanged = (): boolean =>
      changes.shared.values().some(({ name, mark }) => name === base && changes.changedAt() <= mark)
    if (!isUnchanged()) return false
    await catchUp(kept)
    await changes.look('folder')
    return isUnchanged()
  }

  async function begin(offer: Offer, transfer: Transfer): Promise<KeepAnswer | undefined> {
    if (findProgram('rsync') === undefined) return { why: `on ${kept.self}, ${notInstalled('rsync')}` }
    const changes = changesOf(kept)
    const lastId = current?.offer.id
    await abort()
    // Release 0.5.0 may compare only sizes and times, which prove nothing after a power loss.
    if (isFirst && offer.id === undefined && changes.equalAt === undefined) await remove(incomingOf(kept))
    isFirst = false
    await claimIncoming(kept)
    if (offer.verb === 'amend' && offer.base !== lastId && !(await returnTo(offer.base)))
      return { why: 'it needs a whole copy' }
    // After the exchange, the other of the two grows as well.
    const present = [await changes.look('incoming'), await changes.look('folder')]
    const why = offer.size && (await whyNoRoom(kept, 'the copy', growth(offer.size, ...present)))
    if (why !== undefined) return { why }
    const config = await beginWriting(kept)
    current = { offer, transfer }
    transfer.begin(config)
    return undefined
  }

  async function finish({ stamp, id, name }: Commit, own: Stamp | undefined): Promise<KeepAnswer> {
    const offer = current?.offer
    if (offer === undefined || offer.id !== id || isNewer(stamp, offer.stamp) || isNewer(offer.stamp, stamp))
      return { why: 'the copy was interrupted' }
    await abort()
    const saveOld = hasDiverged(own, stamp, kept.self)
    await exchange(kept, stamp, saveOld)
    const changes = changesOf(kept)
    if (name !== undefined) for (const peer of kept.peers) changes.shared.set(peer, { name, mark: changes.changedAt() })
    if (saveOld)
      kept.host.note(
        `${kept.resource}: the copy from ${stamp.writer} may lack the last changes that this node had; they are saved as the copy "replaced"; to see it, type: tandem keep list`,
      )
    return { holding: { stamp, isRunning: false, isForeign: false } }
  }

  return {
    abort,
    offer: (offer, transfer) =>
      withIncoming(kept, async () => (await ifAccepted(offer.stamp, async () => undefined)) ?? begin(offer, transfer)),
    commit: commit => withIncoming(kept, () => ifAccepted(commit.stamp, own => finish(commit, own))),
    prepare: () =>
      withIncoming(kept, async () => {
        const nowMs = kept.host.clock.nowMs()
        const runs = isRunning(kept)
        if (runs) await abort()
        const isDue = current === undefined && (!runs || nowMs - preparedAtMs >= prepareEveryMs)
        if (!isDue || differences(kept)?.size === 0) return
        await catchUp(kept)
        preparedAtMs = nowMs
      }),
  }
}
