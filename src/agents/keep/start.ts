/** Chooses the copy with which the group starts: the newest one on a living node, or a saved one that an operator names. */
import { mkdir } from 'node:fs/promises'
import { type Advised, advise, toType, withFix } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { NodeId } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import {
  type Holding,
  isNewer,
  isProvisional,
  newest,
  nextStamp,
  provisionalStamp,
  type Stamp,
  stampAbove,
  stampAtStart,
} from '../../resources/keptCopy.ts'
import { accepted, changesOf } from './changes.ts'
import type { Kept } from './folder.ts'
import { claimIncoming, fillIncoming, withIncoming } from './incoming.ts'
import { missedBy, readMissed } from './missed.ts'
import { foreignText, type Receiver } from './receiver.ts'
import type { KeepAnswer } from './requests.ts'
import { growth, whyNoRoom } from './room.ts'
import { saveCopy, savedCopies, withSavedCopies } from './savedCopies.ts'
import { scan } from './scan.ts'
import { isAlive } from './sender.ts'
import { ask, askLimitMs, type Call } from './ssh.ts'
import { exchange, locked, readRecord, recover, runningFile, stampFolder } from './store.ts'

export interface PeerState extends KeepAnswer {
  readonly peer: NodeId
}

/** Asks the living nodes what they have. Dead nodes are not asked, so they do not delay a fail-over. */
export const askPeers = (kept: Kept, purpose: Call['purpose']): Promise<readonly PeerState[]> =>
  Promise.all(
    kept.peers
      .filter(peer => isAlive(kept, peer))
      .map(async peer => ({
        peer,
        ...(await ask(kept, peer, { verb: 'state', from: kept.self }, { purpose, timeoutMs: askLimitMs })),
      })),
  )

const newestOf = (states: readonly PeerState[]): Stamp | undefined => newest(states.map(one => one.holding?.stamp))

/** True if this node knows of no copy of the cluster's folder, and a node that has not answered may have one. */
export function isBlind({ peers }: Kept, own: Stamp | undefined, states: readonly PeerState[]): boolean {
  const best = newest([own, newestOf(states)])
  return (best === undefined || isProvisional(best)) && states.filter(({ holding }) => holding).length < peers.length
}

export const restoreCurrent = ({ path }: Kept): string => `tandem keep restore ${shellWord(path)} current`

/** Why a node that `isBlind` does not get the group. The order that gives up the files is named only if no living node may have them. */
export function blindProblem(kept: Kept, states: readonly PeerState[]): Partial<Advised> & { readonly text: string } {
  const { path, self, peers } = kept
  const lacks = `${self} has no copy of ${path}`
  const silent = states.find(({ holding }) => holding === undefined)
  if (silent !== undefined) return { text: `${lacks}, and cannot ask ${silent.peer} for one: ${silent.why}` }
  const away = listed(peers.filter(peer => !states.some(one => one.peer === peer)))
  return {
    text: `${lacks}, and a node that is not up may have one: ${away}`,
    ...advise(`start ${away}`, toType('or, to give up those files for good', restoreCurrent(kept), self)),
  }
}

/** Why a node that has missed changes does not get the group. The order that gives them up is named only if their writer is away. */
export function missedProblem(kept: Kept, { writer }: Stamp): Advised & { readonly text: string } {
  const { path, self } = kept
  const giveUp = toType('or, to start without those changes', restoreCurrent(kept), self)
  return {
    text: `the copy of ${path} on ${self} is old: it lacks changes that ${writer} could not deliver`,
    ...(isAlive(kept, writer)
      ? advise(toType('to see why', 'tandem status', writer))
      : advise(`start ${writer}`, giveUp)),
  }
}

/**
 * The node whose files this empty node must wait for. Only the very first start may make an empty folder the copy of the cluster,
 * because the real files could never follow it.
 */
export function withFirstFiles(
  { host, group }: Kept,
  own: Holding,
  states: readonly PeerState[],
): PeerState | undefined {
  if (own.stamp || own.isForeign || !host.cluster || host.cluster.ownEpoch(group)?.counter === 0) return undefined
  return states.find(({ holding }) => holding?.isForeign)
}

function refuseEmptyStart(kept: Kept, own: Holding, states: readonly PeerState[]): void {
  const { path, self, group } = kept
  const first = withFirstFiles(kept, own, states)?.peer
  if (first === undefined) return
  const advice = advise(
    toType('to start with them', `tandem clear ${shellWord(group)}`, first),
    toType('or, to start without them', restoreCurrent(kept), self),
  )
  throw new Error(withFix({ text: `only ${first} has files in ${path}, and they have never been copied`, ...advice }))
}

/**
 * Gets the newest copy, stamps the folder with the epoch of the group, and marks the resource as running. Rejects if a living node
 * has a newer copy that does not arrive, if the copy here is known to be old, or if this node has no copy and cannot ask those that may have run the group. Returns
 * warnings for the operator.
 */
export async function takeFolder(kept: Kept, limitMs: number): Promise<readonly string[]> {
  const { host, path, self } = kept
  const [before, states] = await Promise.all([locked(kept, () => recover(kept)), askPeers(kept, 'start')])
  const wanted = newestOf(states)
  const source = states.find(({ holding }) => isNewer(wanted, before.stamp) && holding?.stamp === wanted)?.peer
  if (source !== undefined && before.isForeign) throw new Error(foreignText(kept, self))
  const fetched =
    source && (await ask(kept, source, { verb: 'send', to: self }, { purpose: 'start', timeoutMs: limitMs }))
  return locked(kept, async () => {
    const own = await recover(kept)
    if (isNewer(wanted, own.stamp))
      throw new Error(
        `${source} has a newer copy of ${path}, and cannot deliver it to ${self}: ${fetched?.why ?? 'no reason given'}; to ${own.stamp ? 'start with the older copy' : 'give up those files and start without them'}, type on ${self}: ${restoreCurrent(kept)}`,
      )
    const missed = await missedBy(kept, own.stamp)
    if (missed !== undefined) throw new Error(withFix(missedProblem(kept, missed)))
    const blind = isBlind(kept, own.stamp, states)
    if (blind && own.stamp === undefined && host.cluster?.mayHaveRunElsewhere(kept.group))
      throw new Error(withFix(blindProblem(kept, states)))
    refuseEmptyStart(kept, own, states)
    await mkdir(path, { recursive: true, mode: 0o755 })
    // Only this first start refuses unsuitable content. If later starts did, a folder that has grown would start on no node.
    const unsaved = own.isForeign ? await saveCopy(kept, 'original') : undefined
    const last = (await readRecord(kept))?.stamp
    const stamp = stampAtStart(last, host.cluster?.ownEpoch(kept.group), self, Date.now())
    // Without a base, the other nodes save their copies before this one replaces them.
    const known = own.stamp || !last ? stamp : stampAbove(stamp, self, Date.now())
    const provisional =
      own.stamp?.writer === self ? nextStamp(own.stamp, Date.now()) : provisionalStamp(self, Date.now())
    await stampFolder(kept, blind ? provisional : known, true)
    await host.sinceBoot.write(runningFile(kept), 'running\n')
    if (source !== undefined) host.note(`${kept.resource}: starts with the newer copy from ${source}`)
    const unasked = states.filter(({ holding }) => holding === undefined)
    return [
      ...(unsaved === undefined ? [] : [unsaved]),
      ...unasked.map(
        ({ peer, why }) => `started without knowing whether ${peer} has a newer copy of ${path} (${peer}: ${why})`,
      ),
      ...(own.stamp === undefined && last !== undefined
        ? [`${path} was emptied or replaced before the start; to see the saved copies, type: tandem keep list`]
        : []),
    ]
  })
}

const alone = <T>(kept: Kept, work: () => Promise<T>): Promise<T> =>
  withIncoming(kept, () => locked(kept, () => withSavedCopies(kept, work)))

/**
 * Makes a saved copy the newest copy of the cluster; `current` does that with the folder as it is. The other nodes get it at the
 * next start. Rejects while the group runs, because its programs would go on with the old files.
 */
export async function restore(kept: Kept, name: string, receiver: Receiver): Promise<KeepAnswer> {
  const { host, path, self, group } = kept
  const states = await askPeers(kept, 'check')
  return alone(kept, async () => {
    const own = await recover(kept)
    const saved = (await savedCopies(kept)).find(copy => copy.name === name)
    if (saved === undefined && name !== 'current')
      return { why: `${self} has no copy "${name}" of ${path}; to see its copies, type: tandem keep list` }
    // For a node that ssh does not reach, its heartbeats answer.
    const uses = ({ peer, holding }: PeerState): boolean =>
      holding?.isRunning ?? host.cluster?.mayRun(peer, group) ?? true
    const user = own.isRunning ? self : states.find(uses)?.peer
    if (user !== undefined)
      return { why: `${group} runs on ${user} and uses ${path}; first type: tandem stop ${shellWord(group)}` }
    const known = [(await readRecord(kept))?.stamp, await readMissed(kept), newestOf(states)]
    const stamp = stampAbove(newest(known), self, Date.now())
    if (saved === undefined) {
      await mkdir(path, { recursive: true, mode: 0o755 })
      await accepted(kept, 'folder', 'all')
      await stampFolder(kept, stamp, false)
    } else {
      if (own.isForeign) return { why: foreignText(kept, self) }
      await receiver.abort()
      await claimIncoming(kept)
      const more = growth(await scan(saved.path), await changesOf(kept).look('incoming'))
      const noRoom = await whyNoRoom(kept, `the copy "${name}"`, more)
      if (noRoom !== undefined) return { why: noRoom }
      await fillIncoming(kept, saved.path)
      await exchange(kept, stamp, true)
    }
    return {
      lines: [
        `the copy "${name}" of ${path} on ${self} is now the newest copy`,
        ...states.flatMap(({ peer, why }) => (why === undefined ? [] : `${peer} was not asked for its copy: ${why}`)),
        `if the group does not start with it by itself, type: tandem start ${shellWord(group)}`,
      ],
    }
  })
}
