/** Chooses the copy with which the group starts: the newest one on a living node, or a saved one that an operator names. */
import { mkdir } from 'node:fs/promises'
import { shellWord } from '../../common/shellWord.ts'
import type { NodeId } from '../../common/types.ts'
import { isNewer, newest, type Stamp, stampAbove, stampAtStart } from '../../resources/keptCopy.ts'
import type { Kept } from './folder.ts'
import { foreignText, type Receiver } from './receiver.ts'
import type { KeepAnswer } from './requests.ts'
import { copyHere, saveCopy, savedCopies } from './savedCopies.ts'
import { scan } from './scan.ts'
import { isAlive } from './sender.ts'
import { ask, askLimitMs, type Call } from './ssh.ts'
import { exchange, incomingOf, locked, readRecord, recover, runningFile, stampFolder } from './store.ts'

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

/**
 * Gets the newest copy, stamps the folder with the epoch of the group, and marks the resource as running. Rejects if a living node
 * has a newer copy that does not arrive. Returns warnings for the operator.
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
        `${source} has a newer copy of ${path}, and cannot deliver it to ${self}: ${fetched?.why ?? 'no reason given'}; to start with the older copy, type on ${self}: tandem keep restore ${shellWord(path)} current`,
      )
    await mkdir(path, { recursive: true, mode: 0o755 })
    // Only this first start refuses unsuitable content. If later starts did, a folder that has grown would start on no node.
    if (own.isForeign) await saveCopy(kept, 'original')
    const last = (await readRecord(kept))?.stamp
    const stamp = stampAtStart(last, host.cluster?.ownEpoch(kept.group), self, Date.now())
    // Without a base, the other nodes save their copies before this one replaces them.
    await stampFolder(kept, own.stamp || !last ? stamp : stampAbove(stamp, self, Date.now()), true)
    await host.sinceBoot.write(runningFile(kept), 'running\n')
    if (source !== undefined) host.note(`${kept.resource}: starts with the newer copy from ${source}`)
    const unasked = states.filter(({ holding }) => holding === undefined)
    return [
      ...unasked.map(
        ({ peer, why }) => `started without knowing whether ${peer} has a newer copy of ${path} (${peer}: ${why})`,
      ),
      ...(own.stamp === undefined && last !== undefined
        ? [`${path} was emptied or replaced before the start; to see the saved copies, type: tandem keep list`]
        : []),
    ]
  })
}

/**
 * Makes a saved copy the newest copy of the cluster; `current` does that with the folder as it is. The other nodes get it at the
 * next start. Rejects while the group runs, because its programs would go on with the old files.
 */
export async function restore(kept: Kept, name: string, receiver: Receiver): Promise<KeepAnswer> {
  const { host, path, self, group } = kept
  const states = await askPeers(kept, 'check')
  return locked(kept, async () => {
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
    const stamp = stampAbove(newest([(await readRecord(kept))?.stamp, newestOf(states)]), self, Date.now())
    if (saved === undefined) await scan(path).then(() => stampFolder(kept, stamp, false))
    else {
      if (own.isForeign) return { why: foreignText(kept, self) }
      await receiver.abort()
      await copyHere(kept, saved.path, incomingOf(kept))
      await exchange(kept, stamp, true)
    }
    return {
      lines: [
        `the copy "${name}" of ${path} on ${self} is now the newest copy`,
        ...states.flatMap(({ peer, why }) => (why === undefined ? [] : `${peer} was not asked for its copy: ${why}`)),
        `to start the group with it, type: tandem start ${shellWord(group)}`,
      ],
    }
  })
}
