/** On the node that runs the group: gives each change of the folder a new stamp, and delivers it to the other nodes. */

import { shellWord } from '../../common/shellWord.ts'
import type { NodeId } from '../../common/types.ts'
import {
  type Holding,
  isNewer,
  isProvisional,
  nextStamp,
  type Stamp,
  stampAbove,
  stampAtStart,
} from '../../resources/keptCopy.ts'
import { monotonicClock, ownTime } from '../../system/clock.ts'
import { changesOf, type Look, type Mark } from './changes.ts'
import type { Kept } from './folder.ts'
import { tellMissed } from './missed.ts'
import type { KeepAnswer } from './requests.ts'
import { copyLimitMs } from './rsync.ts'
import { ask, askLimitMs, deliver, type Extent } from './ssh.ts'
import { locked, readRecord, stampFolder } from './store.ts'
import type { Depth } from './watcher.ts'

/** The least time between two copies to one node. */
const gapMs = 1_000
/** A piece of the folder is read this often, because inotify misses some writes, such as those through mmap(2). */
const pieceEveryMs = 2_000
/** Without inotify, each look reads the whole folder. One that is far too large has no watches either. */
const blindEveryMs = (files: number): number => Math.min(60_000, pieceEveryMs + 3 * files)
/** Clients wait for the last copy of a stop. So only a folder with at most this many files is read once more for it. */
const mostFilesAtStop = 2_000
/** A node that has the current copy is asked this often whether it still has it. */
const askEveryMs = 10_000
/** The time between two attempts after the first few have failed. */
const retryMs = 5_000
const quickAttempts = 5
/** A node that has lost the group learns that from the next heartbeat. So a node that is refused for this long is the real owner. */
const overruleMs = 10_000
/** Changes may be lost if they are younger than this. */
const lastSecondsMs = 10_000
/** A copy that is only slow is no failure, but the other node has an old copy after this time. */
const slowMs = 120_000

/** What the sender knows about another node. */
export interface PeerCopy {
  readonly peer: NodeId
  /** From its last answer. */
  holding?: Holding | undefined
  /** It must not start before it has this version, because it has missed more than the last seconds. */
  missed?: Stamp | undefined
  /** Why the last attempt failed, since when attempts fail (monotonic clock), and how many did. */
  failure?: { readonly why: string; readonly sinceMs: number; readonly count: number } | undefined
}

export interface Sender {
  readonly peers: readonly Readonly<PeerCopy>[]
  /** The stamp of the folder. */
  stamp(): Stamp | undefined
  /** Why no copies are made at all, for example because the folder is too large. */
  refusal(): string | undefined
  /** The host allows no more inotify watches, so changes are found late. */
  lacksWatches(): boolean
  /**
   * Makes a copy now, and waits for the living nodes until `limitMs` or `giveUp`. Returns why a node lacks it, by node.
   * @param extent `all` also finds what inotify has missed, however long that takes.
   */
  push(limitMs: number, giveUp?: AbortSignal, extent?: Extent): Promise<ReadonlyMap<NodeId, string>>
  end(): void
}

interface Lane extends PeerCopy {
  /** The running attempt. Each node has its own, so that a slow node delays no other. */
  work?: Promise<void> | undefined
  triedAtMs: number
  /** Since when it lacks a change. */
  behindSinceMs?: number | undefined
}

export const isAlive = ({ host }: Kept, peer: NodeId): boolean => host.cluster?.isAlive(peer) ?? true

export function startSender(kept: Kept): Sender {
  const { clock } = kept.host
  const lanes: Lane[] = kept.peers.map(peer => ({ peer, triedAtMs: -Infinity }))
  const ending = new AbortController()
  const { signal: cancel } = ending
  let stamp: Stamp | undefined
  let refusal: string | undefined
  const changes = changesOf(kept)
  /** The last change that the stamp stands for. */
  let stampedAt: Mark | undefined
  let seen: Look | undefined
  let isTouched = true
  let [scannedAtMs, pieceAtMs] = [-Infinity, clock.nowMs()]
  let scanning: Promise<void> | undefined

  /** Gives the folder a new stamp if it has changed, or if `restamp` says how. */
  const look = (restamp?: (last: Stamp) => Stamp, depth?: Depth): Promise<void> =>
    locked(kept, async () => {
      if (cancel.aborted) return
      isTouched = false
      scannedAtMs = clock.nowMs()
      stamp ??= (await readRecord(kept))?.stamp
      const isPieceDue = scannedAtMs - pieceAtMs >= pieceEveryMs
      if (isPieceDue) pieceAtMs = scannedAtMs
      seen = await changes.look('folder', depth ?? (isPieceDue ? 'some' : 'look'))
      if (seen.refusal !== undefined) throw new Error(seen.refusal)
      const changedAt = changes.changedAt()
      const isFirst = isProvisional(stamp) && hasNoRival()
      if (isFirst || restamp !== undefined || changedAt !== stampedAt) {
        const last = stamp ?? stampAbove(undefined, kept.self, Date.now())
        const next = isFirst
          ? stampAtStart(undefined, kept.host.cluster?.ownEpoch(kept.group), kept.self, Date.now())
          : (restamp?.(last) ?? nextStamp(last, Date.now()))
        await stampFolder(kept, next, true)
        ;[stamp, stampedAt] = [next, changedAt]
      }
      refusal = undefined
    }).catch((error: Error) => {
      // Nobody knows what changes meanwhile, so the next stamp is a new one.
      ;[refusal, stampedAt] = [error.message, undefined]
    })

  const living = (): Lane[] => lanes.filter(({ peer }) => isAlive(kept, peer))
  /** A provisional folder becomes that of the cluster when the living nodes have said that they have none. Until then it stays here. */
  const hasNoRival = (): boolean =>
    living().length > 0 && living().every(({ holding }) => holding) && lanes.every(({ holding }) => !holding?.stamp)
  const lacksCopy = ({ holding }: Lane): boolean => !isProvisional(stamp) && isNewer(stamp, holding?.stamp)

  function attempt(lane: Lane, wanted: Extent): Promise<void> {
    const { peer, failure, holding } = lane
    lane.triedAtMs = clock.nowMs()
    // After a failure the peer may have lost its power, so sizes and times of its files prove nothing.
    const extent = wanted === 'changes' && (!holding || failure) ? 'unsure' : wanted
    const isCopy = lacksCopy(lane)
    const answer = isCopy
      ? deliver(kept, peer, stamp!, extent, { purpose: 'copy', timeoutMs: copyLimitMs, cancel })
      : ask(kept, peer, { verb: 'state', from: kept.self }, { purpose: 'copy', timeoutMs: askLimitMs, cancel })
    lane.work = answer.then(found => {
      learn(lane, found)
      if (isCopy && found.why === undefined) lane.behindSinceMs = undefined
      lane.work = undefined
    })
    return lane.work
  }

  function learn(lane: Lane, { holding, lacksBase, why = whyAhead(holding) }: KeepAnswer): void {
    const isOtherRefusal = holding !== undefined && lane.failure?.why !== why
    const { sinceMs = clock.nowMs(), count = 0 } = (isOtherRefusal ? undefined : lane.failure) ?? {}
    lane.holding = holding ?? lane.holding
    lane.failure = why === undefined ? undefined : { why, sinceMs, count: count + 1 }
    if (isProvisional(stamp) && hasNoRival()) isTouched = true
    // The whole copy is made now, so that it does not fall into the outage of a move.
    if (lacksBase && why === undefined && !isProvisional(stamp) && !lacksCopy(lane)) stampedAt = undefined
  }

  function whyAhead(holding: Holding | undefined): string | undefined {
    if (isProvisional(stamp)) return holding?.stamp && rivalText(kept)
    return isNewer(holding?.stamp, stamp) ? hasNewerCopy : undefined
  }

  /**
   * The group may have started here while the node with the newest copy was off. That node refuses our copies when it returns,
   * and its old state would win at the next start. So the owner begins a higher epoch. The other node saves what it had.
   */
  function overrule(): Promise<void> | undefined {
    const ahead = lanes.find(
      ({ peer, failure }) =>
        failure?.why === hasNewerCopy && clock.nowMs() - failure.sinceMs > overruleMs && isAlive(kept, peer),
    )
    const runsElsewhere = lanes.some(({ peer, holding }) => holding?.isRunning && isAlive(kept, peer))
    if (ahead === undefined || runsElsewhere || kept.host.cluster?.ownEpoch(kept.group) === undefined) return undefined
    kept.host.note(
      `${kept.resource}: ${ahead.peer} has changes that this node lacked when it started the group; they are replaced now; to see them, type on ${ahead.peer}: tandem keep list`,
    )
    ahead.failure = undefined
    return look(() => stampAbove(ahead.holding?.stamp, kept.self, Date.now()))
  }

  function isDue(lane: Lane): boolean {
    const { failure, triedAtMs } = lane
    const waitMs = failure && failure.count > quickAttempts ? retryMs : failure || lacksCopy(lane) ? gapMs : askEveryMs
    return clock.nowMs() - triedAtMs >= waitMs
  }

  function judgeAge(lane: Lane): void {
    const due = stamp && refusal !== undefined ? nextStamp(stamp, Date.now()) : stamp
    const has = lane.holding?.stamp
    if (!isNewer(lane.missed, has)) lane.missed = undefined
    lane.behindSinceMs = isNewer(due, has) && !isProvisional(due) ? (lane.behindSinceMs ?? clock.nowMs()) : undefined
    const isStuck = refusal !== undefined || lane.failure !== undefined || !isAlive(kept, lane.peer)
    if (clock.nowMs() - (lane.behindSinceMs ?? Infinity) >= (isStuck ? lastSecondsMs : slowMs)) lane.missed ??= due
  }

  function lookEveryMs(): number {
    // The look of a copy may have found a change.
    if (isTouched || changes.isTouched() || (refusal === undefined && changes.changedAt() !== stampedAt)) return gapMs
    if (seen && (seen.lacksWatches || seen.refusal !== undefined)) return blindEveryMs(seen.files)
    return Math.max(gapMs, pieceAtMs + pieceEveryMs - scannedAtMs)
  }

  function tick(): void {
    // The first tick may come before the manager knows the cluster.
    if (stamp !== undefined) {
      lanes.forEach(judgeAge)
      tellMissed(kept, lanes)
    }
    if (scanning === undefined && clock.nowMs() - scannedAtMs >= lookEveryMs())
      scanning = (overrule() ?? look()).then(() => {
        scanning = undefined
        sendDue()
      })
    sendDue()
  }

  function sendDue(): void {
    if (stampedAt === undefined || refusal !== undefined || cancel.aborted) return
    for (const lane of lanes) {
      if (!isAlive(kept, lane.peer)) lane.failure = undefined
      else if (lane.work === undefined && isDue(lane)) void attempt(lane, 'changes')
    }
  }

  async function push(
    limitMs: number,
    giveUp?: AbortSignal,
    extent: Extent = 'unsure',
  ): Promise<ReadonlyMap<NodeId, string>> {
    let endWait = (): void => {}
    const late = new Promise<void>(resolve => {
      const cancelLimit = ownTime(monotonicClock).after(limitMs, resolve)
      endWait = () => {
        cancelLimit()
        giveUp?.removeEventListener('abort', endWait)
        resolve()
      }
    })
    giveUp?.addEventListener('abort', endWait)
    if (giveUp?.aborted) endWait()
    let wanted: Stamp | undefined
    const has = ({ holding }: Lane): boolean => wanted !== undefined && !isNewer(wanted, holding?.stamp)
    const send = async (lane: Lane): Promise<void> => {
      while (lane.work !== undefined && !has(lane)) await lane.work
      if (!has(lane) && isAlive(kept, lane.peer)) await attempt(lane, extent)
    }
    const depth = extent === 'all' || (seen?.files ?? Infinity) <= mostFilesAtStop ? 'all,open' : 'look,open'
    const work = look(last => nextStamp(last, Date.now()), depth).then(async () => {
      if (refusal === undefined && isProvisional(stamp))
        await Promise.all(living().map(lane => lane.work ?? attempt(lane, extent))).then(() => look())
      if (refusal !== undefined || isProvisional(stamp)) return
      wanted = stamp
      await Promise.all(living().map(send))
    })
    await Promise.race([work, late]).finally(endWait)
    const whyLate = ({ holding }: Lane): string =>
      holding && isProvisional(stamp) ? 'another node may have other files' : 'it did not answer in time'
    const whyNot = (lane: Lane): string =>
      refusal ?? (isAlive(kept, lane.peer) ? (lane.failure?.why ?? whyLate(lane)) : 'it is not up')
    return new Map(lanes.filter(lane => !has(lane) || lane.failure).map(lane => [lane.peer, whyNot(lane)]))
  }

  const timer = setInterval(tick, 100).unref()
  tick()
  return {
    peers: lanes,
    stamp: () => stamp,
    refusal: () => refusal,
    lacksWatches: () => seen?.lacksWatches === true,
    push,
    end() {
      ending.abort()
      clearInterval(timer)
      tellMissed(kept, [])
    },
  }
}

export const hasNewerCopy = 'it has a newer copy'

function rivalText({ group, path, self }: Kept): string {
  const [stop, start] = ['stop', 'start'].map(verb => `tandem ${verb} ${shellWord(group)}`)
  return `it has a copy that ${self} lacked when it started ${group}; to go on with that copy, type: ${stop}; ${start}; to replace it by the folder of ${self}, type there between the two: tandem keep restore ${shellWord(path)} current`
}
