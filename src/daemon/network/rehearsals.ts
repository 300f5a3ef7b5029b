/** Decides when to rehearse a take-over (`rehearse.ts`), and keeps the result, also over a reload or a restart of tandemd. */
import { setMaxListeners } from 'node:events'
import * as v from 'valibot'
import type { GroupName, NodeId } from '../../common/types.ts'
import type { Membership, Peer } from '../../membership/membership.ts'
import { type Clock, monotonicClock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import { parseJson } from '../../system/storedFile.ts'
import type { Rehearsal, RehearsalFaults } from './rehearse.ts'
import { type Knowledge, nothingKnown } from './silentPeer.ts'

export interface Rehearsals {
  /** Called each time the core has processed all waiting events. */
  look(members: Pick<Membership, 'peers' | 'traces'>): void
  /** The interfaces or addresses of this host have changed. */
  changed(): void
  /** A probe of the silent peer was answered. The answer may be from a router that was not there at the last rehearsal. */
  recheck(): void
  knowledge(): Knowledge
  /** Undefined until a rehearsal with the living peer is over that holds for the groups which run there. */
  verdict(): RehearsalFaults | undefined
  close(): void
}

export interface RehearsalsOptions {
  readonly peer: NodeId
  readonly rehearse: (
    onPeer: ReadonlyMap<GroupName, boolean>,
    before: Knowledge,
    cancel: AbortSignal,
  ) => Promise<Rehearsal>
  /** Whether the verdict holds for the group only after a rehearsal has seen it run on the peer. */
  readonly mustBeSeen: (group: GroupName, known: Knowledge) => boolean
  /** Whether an interface of this host with service addresses has no carrier. */
  readonly lacksCarrier: () => boolean
  /** They survive a restart of tandemd, but not of the host. */
  readonly notes: Pick<TextFiles, 'read' | 'write'>
  readonly say: (text: string) => void
  readonly onVerdict: () => void
  readonly clock?: Clock
}

/** A rehearsal, with the groups that ran on the peer when it began. */
interface Seen extends Rehearsal {
  readonly seen: readonly GroupName[]
}

const everyMs = 240_000
/** After a bad result, so that the warning ends soon after the operator has followed it. */
const badEveryMs = 10_000
/** After a change, because more changes usually follow. */
const soonMs = 250
/** The least time between two rehearsals for changes of the interfaces. A host with containers has such changes all the time. */
const leastPauseMs = 10_000
const recheckEveryMs = 30_000
const page = 'rehearsal'

export function startRehearsals(options: RehearsalsOptions): Rehearsals {
  const { peer: node, rehearse, mustBeSeen, notes, say, onVerdict, clock = monotonicClock } = options
  const closing = new AbortController()
  setMaxListeners(0, closing.signal)
  const saved = parseJson(savedRehearsal, notes.read(page))
  let knowledge: Knowledge = saved?.knowledge ?? nothingKnown
  let verdict = saved?.verdict
  // A restarted manager has a result already. Its addresses must not wait while it starts the programs of the next rehearsal.
  const firstAtMs = clock.nowMs() + (saved === undefined ? 0 : 2 * soonMs)
  let peer: Peer | undefined
  /** What the peer was and ran at the last look. */
  let situation = ''
  let running: readonly GroupName[] = []
  /** The groups that a rehearsal has seen on the peer, and whether the peer answered then. */
  const seen = new Map((saved?.seen ?? []).map(name => [name as GroupName, !verdict?.missesPeer]))
  const present = (): RehearsalFaults | undefined =>
    running.some(name => !seen.has(name) && mustBeSeen(name, knowledge)) ? undefined : verdict
  /** A bad result that counts only if the peer is heard after it: otherwise the peer may have died during the rehearsal. */
  let unconfirmed: { readonly rehearsal: Seen; readonly atMs: number } | undefined
  /** What was wrong in the last rehearsal, even if it did not count. */
  let last = ''
  let hasAnsweredArp = knowledge.answersArp === true
  let isRunning = false
  let beganAtMs = Number.NEGATIVE_INFINITY
  let dueAtMs = Number.POSITIVE_INFINITY
  let cancel = (): void => {}

  function plan(inMs: number): void {
    const atMs = clock.nowMs() + inMs
    if (atMs >= dueAtMs || closing.signal.aborted) return
    cancel()
    dueAtMs = atMs
    if (!isRunning) cancel = clock.after(inMs, () => void run())
  }

  async function run(): Promise<void> {
    dueAtMs = Number.POSITIVE_INFINITY
    beganAtMs = clock.nowMs()
    isRunning = true
    unconfirmed = undefined
    const before = situation
    const rehearsal = { seen: running, ...despiteCables(await rehearse(groupsOn(peer), knowledge, closing.signal)) }
    isRunning = false
    if (closing.signal.aborted) return
    const askedInMs = Math.max(0, dueAtMs - clock.nowMs())
    dueAtMs = Number.POSITIVE_INFINITY
    plan(Math.min(askedInMs, take(rehearsal, situation === before)))
  }

  /** While a cable is out, silence does not show that the peer answers no ARP. A limited ping node is good only if it does. */
  function despiteCables(found: Rehearsal): Rehearsal {
    const isUnplugged = options.lacksCarrier() || [...(peer?.report?.claims.values() ?? [])].some(one => one.noCarrier)
    return isUnplugged && knowledge.answersArp
      ? { ...found, knowledge: { ...found.knowledge, answersArp: true } }
      : found
  }

  /** Returns the time until the next rehearsal. */
  function take(rehearsal: Seen, isSameSituation: boolean): number {
    if (peer?.health !== 'up') {
      // Who else answers can be seen without the peer. What the peer answers stays as it was.
      const { routers, notPeer } = rehearsal.knowledge
      const both = (a: readonly string[], b: readonly string[]): string[] => [...new Set([...a, ...b])]
      knowledge = { ...knowledge, routers: both(knowledge.routers, routers), notPeer: both(knowledge.notPeer, notPeer) }
      return Number.POSITIVE_INFINITY
    }
    const isBad = Object.keys(rehearsal.verdict).length > 0
    // One lost packet must not withdraw a promise, or make this node forget a router. So a loss must show twice.
    const isForgotten = forgets(knowledge, rehearsal.knowledge)
    const outline = `${Object.keys(rehearsal.verdict)} ${isForgotten}`
    const isRepeated = outline === last
    last = outline
    if (!isBad && !isForgotten) keep(rehearsal)
    else if (isRepeated && isSameSituation) unconfirmed = { rehearsal, atMs: clock.nowMs() }
    else return soonMs
    hasAnsweredArp ||= rehearsal.knowledge.answersArp === true
    return isBad || (hasAnsweredArp && !rehearsal.knowledge.answersArp) ? badEveryMs : everyMs
  }

  function keep(rehearsal: Seen): void {
    const written = (): string => JSON.stringify({ knowledge, verdict, seen: [...seen.keys()] })
    const before = written()
    const told = Object.values(verdict ?? {})
    knowledge = rehearsal.knowledge
    verdict = rehearsal.verdict
    for (const name of rehearsal.seen) seen.set(name, !verdict.missesPeer)
    if (before === written()) return
    for (const text of Object.values(verdict)) if (!told.includes(text)) say(`rehearsal of a take-over: ${text}`)
    notes.write(page, `${written()}\n`).catch(() => undefined) // the next tandemd rehearses anyway
    onVerdict()
  }

  return {
    look({ peers, traces }) {
      const now = peers.get(node)
      if (now !== peer) {
        peer = now
        const before = present()
        running = peer?.health === 'up' ? [...groupsOn(peer)].filter(([, runs]) => runs).map(([name]) => name) : []
        // The warning ends when such a group leaves the peer, so the group must be seen again when it comes back.
        for (const [name, hasAnswered] of seen) if (!hasAnswered && !running.includes(name)) seen.delete(name)
        const next = peer?.health === 'up' ? `${peer.boot} ${running.join(' ')}` : ''
        if (next !== situation && next !== '') plan(situation === '' ? Math.max(0, firstAtMs - clock.nowMs()) : soonMs)
        situation = next
        if (present() !== before) onVerdict()
      }
      if (unconfirmed === undefined || (traces.get(node)?.heardAtMs ?? 0) <= unconfirmed.atMs) return
      const { rehearsal } = unconfirmed
      unconfirmed = undefined
      if (peer?.health === 'up') keep(rehearsal)
    },
    changed() {
      if (peer?.health === 'up') plan(Math.max(4 * soonMs, beganAtMs + leastPauseMs - clock.nowMs()))
    },
    recheck() {
      if (clock.nowMs() - beganAtMs >= recheckEveryMs) plan(0)
    },
    knowledge: () => knowledge,
    verdict: present,
    close() {
      closing.abort()
      cancel()
    },
  }
}

function groupsOn(peer: Peer | undefined): ReadonlyMap<GroupName, boolean> {
  const claims = [...(peer?.report?.claims ?? [])].filter(([, { state }]) => state !== 'stopped')
  return new Map(claims.map(([name, { state }]) => [name, state === 'running']))
}

const forgets = (before: Knowledge, now: Knowledge): boolean =>
  (before.answersArp === true && !now.answersArp) ||
  (['routers', 'notPeer', 'across'] as const).some(key => before[key].some(one => !now[key].includes(one)))

const texts = v.array(v.string())
const text = v.exactOptional(v.string())
const savedRehearsal = v.object({
  knowledge: v.object({
    routers: texts,
    notPeer: texts,
    across: texts,
    sources: texts,
    answersArp: v.exactOptional(v.boolean()),
  }),
  seen: texts,
  verdict: v.object({ noTakeover: text, takesOnlyAddresses: text, missesPeer: text }),
})
