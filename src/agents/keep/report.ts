/** What `tandem status` and `tandem check --live` say about a kept folder. */

import { type Advised, endingWith } from '../../common/advice.ts'
import type { NodeId } from '../../common/types.ts'
import { type Holding, isNewer, isProvisional, type Stamp } from '../../resources/keptCopy.ts'
import type { DataReport } from '../base/agent.ts'
import { cannot, cannotWith, type Hindrance, might, mightWith } from '../base/results.ts'
import { accepted } from './changes.ts'
import { type Kept, whyUnusable } from './folder.ts'
import { missedBy } from './missed.ts'
import { foreignProblem } from './receiver.ts'
import { isAlive, type PeerCopy, type Sender } from './sender.ts'
import { whyNoSsh } from './ssh.ts'
import { askPeers, blindProblem, isBlind, missedProblem, restoreCurrent, withFirstFiles } from './start.ts'
import { isEmptyFolder, readHolding } from './store.ts'

/** A failure counts as a problem after this time. Shorter ones are normal while a node starts or dies. */
const patienceMs = 3_000

/** The time since `atMs` (wall clock), such as `3 s`, `12 min` or `5 h`. */
export function ageText(atMs: number): string {
  const seconds = Math.max(0, Math.round((Date.now() - atMs) / 1_000))
  if (seconds < 120) return `${seconds} s`
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.floor(seconds / 3_600)} h` : `${Math.floor(seconds / 86_400)} days`
}

/** Why copies do not reach a living node; undefined if they do. */
export const lastingFailure = (kept: Kept, { peer, failure }: PeerCopy): string | undefined =>
  failure && isAlive(kept, peer) && kept.host.clock.nowMs() - failure.sinceMs >= patienceMs ? failure.why : undefined

function copyText({ peer, holding }: PeerCopy, own: Stamp | undefined): string {
  if (holding === undefined) return `${peer} has not answered`
  if (holding.stamp === undefined) return `${peer} has no copy`
  if (isProvisional(own)) return `${peer} has another copy, which is ${ageText(holding.stamp.madeAtMs)} old`
  const state = isNewer(own, holding.stamp) ? 'lacks later changes' : 'current'
  return `the copy on ${peer} is ${ageText(holding.stamp.madeAtMs)} old (${state})`
}

const whyNoTakeover = (kept: Kept, node: NodeId, writer: NodeId): string =>
  `the copy of ${kept.path} on ${node} is old, so ${kept.group} waits for ${writer}, or for this order on ${node}: ${restoreCurrent(kept)}`

const lacksWatches = ({ path, self }: Kept): string =>
  `${self} allows too few inotify watches for ${path}, so changes are copied up to a minute late, and each copy reads all files; raise fs.inotify.max_user_watches and fs.inotify.max_user_instances with sysctl`

/** The report of the node that runs the group. */
export function senderReport(kept: Kept, sender: Sender): DataReport {
  const refusal = sender.refusal()
  const failures = sender.peers.flatMap(one => {
    const why = lastingFailure(kept, one)
    return why === undefined ? [] : `copying to ${one.peer} fails: ${why}`
  })
  const problems = refusal === undefined ? failures : [`no copies are made: ${refusal}`]
  const copies = sender.peers.map(one => copyText(one, sender.stamp())).join(', ')
  const living = sender.peers.filter(({ peer }) => isAlive(kept, peer))
  const old = problems.length > 0 && living.every(({ missed }) => missed) ? living[0] : undefined
  return {
    lines: [`${kept.path}: ${refusal === undefined ? copies || 'no other node can run the group' : 'not copied'}`],
    problems: sender.lacksWatches() ? [...problems, lacksWatches(kept)] : problems,
    ...(old ? { lacking: whyNoTakeover(kept, old.peer, kept.self) } : { copiedLate: kept.path }),
  }
}

function foreign(kept: Kept, node: NodeId): [string, Advised] {
  const { text, ...advice } = foreignProblem(kept, node)
  return [text, advice]
}

/** The report of the other nodes. */
export const receiverReport = (kept: Kept, { stamp, isForeign }: Holding, missed: Stamp | undefined): DataReport => ({
  ...(missed && kept.peers.length === 1
    ? { lacking: whyNoTakeover(kept, kept.self, missed.writer) }
    : { copiedLate: kept.path }),
  lines: [
    stamp === undefined
      ? `${kept.path}: ${kept.self} has no copy`
      : `${kept.path}: the copy on ${kept.self} is ${ageText(stamp.madeAtMs)} old (made by ${stamp.writer})`,
  ],
  problems:
    isForeign && kept.host.cluster?.ownEpoch(kept.group) === undefined ? [endingWith(...foreign(kept, kept.self))] : [],
})

/** Checks the folder, the keys and the other nodes. An error makes this node the last choice for the group. */
export async function findHindrances(kept: Kept): Promise<readonly Hindrance[]> {
  const unusable = await whyUnusable(kept)
  if (unusable !== undefined) return [cannot(unusable)]
  const refused = await whyRefused(kept)
  if (refused !== undefined) return [(await readHolding(kept)).isForeign ? cannot(refused) : might(refused)]
  const states = await askPeers(kept, 'check')
  const own = await readHolding(kept)
  if (isBlind(kept, own.stamp, states) && lacksFiles(kept, own, states.length === 0)) {
    const { text, fix, commands } = blindProblem(kept, states)
    return [fix && commands ? cannotWith(text, { fix, commands }) : cannot(text)]
  }
  const noSsh = kept.peers.length > 0 ? whyNoSsh(kept) : undefined
  if (noSsh !== undefined) return [might(`${kept.path} cannot be copied to other nodes: ${noSsh}`)]
  if (own.isForeign && states.some(({ holding }) => holding?.stamp)) return [cannotWith(...foreign(kept, kept.self))]
  // A start could fetch the folder now, but not after the death of that node.
  const holder =
    own.stamp === undefined
      ? (states.find(({ holding }) => holding?.stamp) ?? withFirstFiles(kept, own, states))
      : undefined
  if (holder !== undefined && holder.undelivered === undefined)
    return [cannot(`${kept.self} has not got its first copy of ${kept.path} from ${holder.peer} yet`)]
  const found = states.flatMap(({ peer, why, holding, undelivered }) => {
    if (holding === undefined) return might(`copies cannot reach ${peer}: ${why}`)
    if (holding.isForeign && own.stamp !== undefined) return mightWith(...foreign(kept, peer))
    return undelivered !== undefined && isNewer(holding.stamp, own.stamp)
      ? cannot(`${peer} has a newer copy of ${kept.path}, and cannot deliver it to ${kept.self}: ${undelivered}`)
      : []
  })
  const missed =
    own.isRunning || found.some(({ level }) => level === 'error') ? undefined : await missedBy(kept, own.stamp)
  // A stopped group fetches the copy at its start.
  const isOffered = states.some(({ holding }) => holding && !holding.isRunning && !isNewer(missed, holding.stamp))
  if (missed === undefined || isOffered) return found
  const { text, ...advice } = missedProblem(kept, missed)
  return [cannotWith(text, advice)]
}

/**
 * A provisional folder is good enough for the node that has the group, but no reason to take the group from another.
 * @param isAlone then this node cannot know whether the group has run elsewhere.
 */
function lacksFiles({ host: { cluster }, group }: Kept, { stamp }: Holding, isAlone: boolean): boolean {
  if (cluster === undefined) return false
  return stamp === undefined ? isAlone || cluster.mayHaveRunElsewhere(group) : cluster.ownEpoch(group) === undefined
}

async function whyRefused(kept: Kept): Promise<string | undefined> {
  if (await isEmptyFolder(kept.path)) return undefined
  return accepted(kept, 'folder').then(
    () => undefined,
    (error: Error) => error.message,
  )
}
