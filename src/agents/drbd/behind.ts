/**
 * Remembers that a copy lacks data although DRBD could not outdate it. DRBD would make such a copy primary, so Tandem must refuse.
 * The peers are not told that the copy is outdated: the fence-peer handler would pass that on to DRBD as a fact.
 */
import { type Advised, adviseIn, typed } from '../../common/advice.ts'
import type { Host } from '../base/host.ts'
import {
  type Connection,
  copiesOf,
  type DrbdState,
  diskOf,
  isGood,
  isUp,
  primaryPeer,
  reachesAllCopies,
} from './state.ts'

type Files = Pick<Host, 'lasting' | 'sinceBoot'>

/** Has the reason of the failure. The file in the run folder comes first, because the state folder may be full or read-only. */
const fileOf = (name: string): string => `drbd-${name}.behind`

const failureOf = ({ lasting, sinceBoot }: Files, name: string): string | undefined =>
  (sinceBoot.read(fileOf(name)) ?? lasting.read(fileOf(name)))?.trim() || undefined

export async function rememberBehind(host: Files & Pick<Host, 'note'>, name: string, why: string): Promise<void> {
  const [file, text] = [fileOf(name), `${why}\n`]
  await host.sinceBoot.write(file, text)
  if (host.lasting.read(file) === text) return
  await host.lasting.write(file, text).catch((error: Error) => {
    host.note(`cannot save that ${name} lacks data (${error.message}); after a reboot, this node does not know it`)
  })
}

/** Forgets the failure if the state shows that it no longer matters. */
export function forgetBehind(host: Files, name: string, state: DrbdState | undefined): void {
  if (!isSettled(state) || failureOf(host, name) === undefined) return
  try {
    host.lasting.remove(fileOf(name))
    host.sinceBoot.remove(fileOf(name))
  } catch {
    void host.sinceBoot.write(fileOf(name), '') // hides the file that cannot be removed
  }
}

/** Why the copy must not become primary although DRBD may allow it; undefined: there is no such reason. */
export function whyBehind(
  host: Files,
  name: string,
  state: DrbdState | undefined,
): (Advised & { readonly text: string }) | undefined {
  const failure = isSettled(state) ? undefined : failureOf(host, name)
  if (failure === undefined) return undefined
  return {
    text: `${name} on this node lacks data that the peer has written, and DRBD could not mark it as outdated (${failure}), so this node does not take over`,
    ...adviseIn`connect the nodes (type on both: ${typed(`drbdadm adjust ${name}`, 'both nodes')}). Only if the peer is lost for good, and you accept the loss of its newest data, type on this node: ${typed(`drbdadm primary --force ${name}`)}`,
  }
}

/** True if an operator has chosen this copy, DRBD itself refuses it, or it has caught up. */
function isSettled(state: DrbdState | undefined): boolean {
  if (!isUp(state)) return false
  if (state.role === 'Primary') return true
  const disks = [...state.volumes.values()].map(({ disk }) => disk)
  if (disks.length > 0 && disks.every(disk => disk === 'Outdated' || disk === 'Inconsistent')) return true
  if (diskOf(state) !== 'UpToDate') return false
  const primary = primaryPeer(state)
  return primary ? isInStep(primary) : reachesAllCopies(state) && copiesOf(state).every(isInStep)
}

/** Just after a connect, both disks can still be `UpToDate` although a resync is due. */
const isInStep = (one: Connection): boolean =>
  isGood(one) && [...one.volumes.values()].every(({ replication }) => replication === 'Established')
