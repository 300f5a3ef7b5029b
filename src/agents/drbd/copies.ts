/** This node's copies of the DRBD devices that the groups use: their state, their problems, and what Tandem does about them. */

import type { Group, GroupName, NodeId, Outcome } from '../../common/types.ts'
import type { Event } from '../../core/events.ts'
import type { Cluster } from '../../core/step.ts'
import type { DrbdReport } from '../../protocol/status.ts'
import type { Clock } from '../../system/clock.ts'
import type { Bound } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { done, failed } from '../base/results.ts'
import { explainFailure } from './commands.ts'
import { isSameHost } from './config.ts'
import { everything } from './events.ts'
import { votesNeeded } from './quorum.ts'
import { readConfig } from './readiness.ts'
import { copiesOn, type DrbdProblem, problemOf, reportOf, whyNoMove, whyNoTakeOver } from './report.ts'
import {
  type Connection,
  connectionsOf,
  type DrbdState,
  describe,
  diskOf,
  isDisklessPeer,
  isLinked,
  isNine,
  isUp,
  lacksQuorum,
  lostOf,
  primaryPeer,
  reachesAllCopies,
} from './state.ts'

export interface DrbdCopies {
  /** The state of each DRBD resource that is up on this node, for `tandem status`. */
  reports(): readonly (DrbdReport & { readonly group: GroupName })[]
  problems(): readonly DrbdProblem[]
  /** Whether `problems` contains a problem of this resource. */
  isTold(resource: string): boolean
  /** Whether the group uses DRBD. */
  isReplicated(group: Group): boolean
  /** The DRBD resources of a group with their last known state; undefined: not up here. Empty while the state of DRBD is unknown. */
  of(group: GroupName): readonly (readonly [string, DrbdState | undefined])[]
  /** Marks this node's copy of the DRBD resource `name` as outdated, so that DRBD refuses to make it primary. Never rejects. */
  outdate(group: GroupName, name: string): Promise<Outcome>
  /** Lets programs write again to a copy that DRBD has frozen. */
  resume(name: string): Promise<Outcome>
  /**
   * Why no other node could start this group if its node died, by the last known state of DRBD.
   * @param to asks about a planned move to this node instead.
   */
  lacking(group: GroupName, to?: NodeId): string | undefined
  /** The option `quorum` of a resource of DRBD 9; undefined: not known. */
  quorumOf(name: string): string | undefined
  /** The state of DRBD under a running resource, in a few words. */
  noteOf(resource: string): string | undefined
}

export function drbdCopies(
  bounds: ReadonlyMap<GroupName, readonly Bound[]>,
  host: Host,
  groups: readonly Group[] = [],
): DrbdCopies {
  const all = [...bounds.values()].flat()
  const under = (group: GroupName): readonly Bound[] => bounds.get(group) ?? []
  const procDrbd = () => host.read('/proc/drbd')

  /** The DRBD resources that are up on this node, or were up before. */
  const known = new Set<string>()
  const quorumOf = quorumOptions(host)
  // Subscribe to the events of all DRBD resources, because `status` shows DRBD even if no agent has subscribed.
  if (all.some(({ drbd }) => drbd !== undefined))
    host.drbd.follow(everything, name => {
      known.add(name)
      if (namesOf(all, known).includes(name)) quorumOf(name) // to have it at hand when a status is wanted
    })

  return {
    reports: () =>
      [...bounds].flatMap(([group, own]) =>
        upOf(own, host).map(([name, state]) => ({ ...reportOf(name, state, procDrbd()), group })),
      ),
    problems: () => upOf(all, host).flatMap(([name, state]) => problemOf(name, state, procDrbd()) ?? []),
    isTold: resource =>
      upOf(
        all.filter(bound => bound.resource === resource),
        host,
      ).some(([name, state]) => problemOf(name, state, procDrbd()) !== undefined),
    isReplicated: ({ name }) => under(name).some(({ drbd }) => drbd !== undefined),
    of(group) {
      if (!host.drbd.following) return []
      const states = host.drbd.states()
      return namesOf(under(group), known).map(name => {
        const state = states.get(name)
        return [name, isUp(state) ? state : undefined]
      })
    },
    async outdate(group, name) {
      const bound = under(group).find(({ drbd }) => drbd === 'all' || drbd?.includes(name))
      if (bound === undefined) return failed(`${group} has no ${name}`)
      return host.alone(bound.resource, () => bound.outdate!(host, name)).catch((error: Error) => failed(error.message))
    },
    async resume(name) {
      // Not with `host.alone`, which waits for a running stop: that stop may hang until the copy is no longer frozen.
      const request = { resource: `drbd ${name}`, action: 'resume-io', timeoutMs: 10_000 }
      const ran = await host.run({ ...request, file: 'drbdadm', args: ['resume-io', name] })
      return ran.ok ? done : failed(explainFailure(ran, name))
    },
    lacking(group, to) {
      const homes = groups.find(({ name }) => name === group)?.homes
      const why = (name: string, state: DrbdState): string | undefined =>
        to === undefined ? whyNoTakeOver(name, state, homes, quorumOf(name)) : whyNoMove(name, state, [to])
      return upOf(under(group), host)
        .flatMap(([name, state]) => why(name, state) ?? [])
        .at(0)
    },
    quorumOf,
    noteOf: resource =>
      upOf(
        all.filter(bound => bound.resource === resource),
        host,
      )
        .map(([, state]) => describe(state))
        .at(0),
  }
}

/** An operator may change the option `quorum` at any time. */
const quorumLastsMs = 30_000

/**
 * Returns a function that gives the option `quorum` of a resource of DRBD 9, which the events do not show; undefined: not known.
 * A call that finds the value old has it read again for later calls, so an idle daemon runs no program.
 */
function quorumOptions(host: Host): (name: string) => string | undefined {
  const readAtMs = new Map<string, number>()
  const values = new Map<string, string | undefined>()

  async function read(name: string): Promise<void> {
    const request = { resource: `drbd ${name}`, action: 'monitor', timeoutMs: 10_000 }
    const ran = await host.run({ ...request, file: 'drbdadm', args: ['dump', name] })
    const options = ran.ok ? readConfig(ran.output, path => host.read(path)).get(name) : undefined
    values.set(name, options && (options.get('options.quorum') ?? 'off'))
  }

  return name => {
    const state = host.drbd.states().get(name)
    const ageMs = host.clock.nowMs() - (readAtMs.get(name) ?? Number.NEGATIVE_INFINITY)
    if (state !== undefined && isNine(state) && ageMs >= quorumLastsMs) {
      readAtMs.set(name, host.clock.nowMs())
      read(name).catch(() => values.delete(name))
    }
    return values.get(name)
  }
}

/** The names of the DRBD resources among these resources. `all` stands for those in `known`. */
function namesOf(bounds: readonly Bound[], known: Iterable<string>): readonly string[] {
  const wanted = bounds.flatMap(({ drbd }) => drbd ?? [])
  return wanted.includes('all') ? [...known] : [...new Set(wanted)]
}

/** The DRBD resources that are up, by the last known state. */
function upOf(
  bounds: readonly Bound[],
  { drbd: { states } }: Pick<Host, 'drbd'>,
): readonly (readonly [string, DrbdState])[] {
  const told = states()
  return namesOf(bounds, told.keys()).flatMap(name => {
    const state = told.get(name)
    return isUp(state) ? [[name, state] as const] : []
  })
}

export interface CopyCareOptions {
  /** Groups that use DRBD. */
  readonly groups: readonly Group[]
  readonly clock: Clock
  state(): Cluster
  /**
   * The DRBD resources of a group with their last known state; undefined: the resource is not up here. The list is empty while
   * the state of DRBD is unknown.
   */
  copies(group: GroupName): readonly (readonly [string, DrbdState | undefined])[]
  outdate: DrbdCopies['outdate']
  resume: DrbdCopies['resume']
  quorumOf?: DrbdCopies['quorumOf']
  say(text: string): void
  /** Tells the core that this node's copy of the data of a group has become outdated, or is no longer outdated. */
  post(event: Extract<Event, { type: 'outdated' }>): void
  /** Called at each check. `is`: a DRBD resource is primary on this node, but its writes reach no other node of its group. */
  unreplicated(is: boolean): void
}

const lookEveryMs = 500
/**
 * If the other node still sends heartbeats this long after DRBD lost the connection, it is alive, and only replication is broken.
 */
const afterMs = 1_000
/** If a copy could not be marked as outdated, this node tries again after this time. */
const retryMs = 10_000
/**
 * DRBD freezes writes until its lost peer is fenced. After the fencing, tandemd gives DRBD's fence-peer handler this long to
 * unfreeze them, and then does it itself.
 */
const handlerMs = 5_000

/**
 * Checks the DRBD copies on this node regularly, and handles two cases. Returns a function that ends the checks.
 *
 * 1. Another live node writes data without replicating them to this node. This node marks its own copy as outdated. Otherwise a
 * later take-over by this node would silently lose those data.
 *
 * 2. DRBD has frozen writes until its peer is fenced, but DRBD's fence-peer handler gave up before the fencing succeeded. This node
 * then unfreezes the writes.
 */
export function watchCopies(options: CopyCareOptions): () => void {
  const { clock } = options
  /** Since when each copy has received no new data from the other node. */
  const since = new Map<string, number>()
  /** The last attempt to mark each copy as outdated. */
  const tried = new Map<string, { readonly ok: boolean; readonly atMs: number }>()
  /** DRBD resources that are down on this node, and that tandemd has marked as outdated in their metadata on disk. */
  const down = new Set<string>()
  /** For frozen copies with a fenced peer: when to resume them, and why the last attempt failed. */
  const frozen = new Map<string, { readonly atMs: number; readonly why: string }>()
  let ended = false

  async function look(): Promise<void> {
    const writesAlone = ({ name, homes }: Group): boolean =>
      options
        .copies(name)
        .some(([, state]) => state?.role === 'Primary' && !lacksQuorum(state) && !copiesOn(state, homes).some(isLinked))
    options.unreplicated(options.groups.some(writesAlone))
    for (const one of options.groups) {
      const { name: group } = one
      const copies = options.copies(group)
      for (const [name, state] of copies) {
        await judge(group, name, state)
        await resume(one, name, state)
      }
      const is = copies.some(([name, state]) => (state === undefined ? down.has(name) : diskOf(state) === 'Outdated'))
      if (options.state().outdated.has(group) !== is) options.post({ type: 'outdated', group, is })
    }
    if (!ended) cancel = clock.after(lookEveryMs, look)
  }

  async function judge(group: GroupName, name: string, state: DrbdState | undefined): Promise<void> {
    if (state !== undefined && !getsNoUpdates(state)) {
      for (const forgotten of [since, tried, down]) forgotten.delete(name)
      return
    }
    const sinceMs = since.get(name) ?? clock.nowMs()
    since.set(name, sinceMs)
    const holder = holderAfter(options.state(), group, sinceMs + afterMs)
    const last = tried.get(name)
    if (holder === undefined || last?.ok || (last && clock.nowMs() < last.atMs + retryMs)) return
    if (state !== undefined && (reaches(state, holder) || mayBeHeir(name, state, holder))) return
    const outcome = await options.outdate(group, name)
    tried.set(name, { ok: outcome.ok, atMs: clock.nowMs() })
    if (outcome.ok && state === undefined) down.add(name)
    if (last !== undefined && !outcome.ok) return // the failure is in the log already
    options.say(
      outcome.ok
        ? `the DRBD copy of ${name} on this node is marked as outdated, because ${holder} writes new data without replication to this node: this node cannot take over ${group} until the copies are connected; to see what to do, type: tandem status`
        : `${holder} writes new data of ${name} without replication to this node, but DRBD cannot mark the copy on this node as outdated: ${outcome.why}; connect the two copies, because a take-over by this node would lose the new data`,
    )
  }

  /**
   * If this node has the quorum, the holder has probably lost it and writes nothing, and this copy is needed for the take-over. It
   * stays usable unless the holder reports that it writes alone. If the holder writes to a third disk, DRBD itself outdates it.
   */
  function mayBeHeir(name: string, state: DrbdState, holder: NodeId): boolean {
    if (!isNine(state) || lacksQuorum(state) || !connectionsOf(state).some(isLinked)) return false
    const disks = 1 + connectionsOf(state).filter(one => !isDisklessPeer(one)).length
    const isExclusive = votesNeeded(options.quorumOf?.(name) ?? 'off', disks) > disks / 2
    return isExclusive && options.state().members.peers.get(holder)?.report?.unreplicated !== true
  }

  async function resume(group: Group, name: string, state: DrbdState | undefined): Promise<void> {
    // Only if fencing is the sole reason: `resume-io` also ends a freeze for lack of quorum.
    if (state?.suspended !== 'fencing' || !isPeerFenced(options.state(), group, state)) {
      frozen.delete(name)
      return
    }
    const before = frozen.get(name) ?? { atMs: clock.nowMs() + handlerMs, why: '' }
    frozen.set(name, before)
    if (clock.nowMs() < before.atMs) return
    const outcome = await options.resume(name)
    const why = outcome.ok ? '' : outcome.why
    frozen.set(name, { atMs: clock.nowMs() + retryMs, why })
    const hasNoDisk = lostOf(state).every(isDisklessPeer)
    if (outcome.ok)
      options.say(
        `DRBD had frozen ${name} until its peer was fenced; the peer ${hasNoDisk ? 'has no disk' : 'is off now'}, so programs can write again`,
      )
    else if (why !== before.why)
      options.say(`DRBD keeps ${name} frozen, although its peer ${hasNoDisk ? 'has no disk' : 'is off'}: ${why}`)
  }

  if (options.groups.length === 0) return () => {}
  let cancel = clock.after(lookEveryMs, look)
  return () => {
    ended = true
    cancel()
  }
}

/**
 * True if this node's DRBD copy is intact, but may miss the writes of a node that it does not reach. False after a split-brain,
 * because then only an operator can decide which copy is outdated.
 */
const getsNoUpdates = (state: DrbdState): boolean =>
  !reachesAllCopies(state) &&
  !primaryPeer(state) &&
  !state.splitBrain &&
  state.role !== 'Primary' &&
  /^(UpToDate|Consistent)$/.test(diskOf(state))

const reaches = (state: DrbdState, node: string): boolean =>
  connectionsOf(state).some(one => isLinked(one) && isSameHost(one.peer, node))

/**
 * Finds another node that might have written data of the group after `afterMs`. That is a node that has reported since then that it
 * runs the group. It can also be the group's owner that seems dead from here, if the witness allows it to continue alone.
 */
function holderAfter({ config, members, groups }: Cluster, group: GroupName, afterMs: number): NodeId | undefined {
  const { run, assignment } = groups.get(group)!
  if (run.live > 0) return undefined
  const witness = config.witness && members.peers.get(config.witness)
  const owner = members.peers.get(assignment.owner)
  // Skip an owner that this node has never heard (`gen` is 0): it might have replicated all its data before it died.
  if (witness && owner?.health === 'dead' && owner.gen > 0 && witness.report?.exempt?.includes(owner.node))
    return owner.node
  for (const { node, health, sick, report } of members.peers.values()) {
    const trace = members.traces.get(node)!
    if (health !== 'up' || sick || trace.saidAtMs <= afterMs) continue
    if (report?.claims.get(group)?.state === 'running') return node
  }
  return undefined
}

/**
 * True if no peer that DRBD has lost can write: it is fenced, has no disk by configuration, or DRBD knows that its copy is of no
 * use. DRBD 8.4 gives no host name for its only peer, which appears as `peer`.
 */
function isPeerFenced({ config, members }: Cluster, { homes }: Group, state: DrbdState): boolean {
  const isFenced = ({ peer }: Connection): boolean => {
    const nodes = homes.filter(node => node !== config.self && (peer === 'peer' || isSameHost(node, peer)))
    return nodes.length > 0 && nodes.every(node => members.peers.get(node)?.fenced !== undefined)
  }
  const isStale = ({ volumes }: Connection): boolean =>
    volumes.size > 0 && [...volumes.values()].every(({ disk }) => disk === 'Outdated' || disk === 'Inconsistent')
  const isHarmless = (one: Connection): boolean => isDisklessPeer(one) || isFenced(one)
  return lostOf(state).some(isHarmless) && lostOf(state).every(one => isHarmless(one) || isStale(one))
}
