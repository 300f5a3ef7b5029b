/** This node's copies of the DRBD devices that the groups use: their state and their problems. */

import type { Group, GroupName, Outcome } from '../../common/types.ts'
import type { Finding } from '../../protocol/status.ts'
import type { Bound } from '../base/agent.ts'
import type { Copies, CopiesInCluster } from '../base/copies.ts'
import type { Host } from '../base/host.ts'
import { done, failed } from '../base/results.ts'
import { activityLogProblem } from './activityLog.ts'
import { hasInvalidCopy, type InPair, isApartFromPartner, willReconnect } from './apart.ts'
import { forgetBehind, noteLostDisk, noteReconnect, reconnectedTo, whyBehind } from './behind.ts'
import { type CopyCareOptions, watchCopies } from './care.ts'
import { drbdPackage, explainFailure, outOfTurn, readState } from './commands.ts'
import type { Options } from './config.ts'
import { watchCounters } from './dataCounter.ts'
import { watchDeadPeers } from './deadPeer.ts'
import { disputeOf, tellDispute } from './disputes.ts'
import { currentState, drbdEvents, everything } from './events.ts'
import { noteCaughtUp, noteMissedWrites } from './missed.ts'
import { watchOwnCopies } from './ownCopy.ts'
import { readConfig } from './readiness.ts'
import { type PairNames, problemOf, reportOf, stuckProblem, whyNoMove, whyNoTakeOver } from './report.ts'
import { outdate } from './start.ts'
import {
  type DrbdNames,
  type DrbdState,
  describe,
  hasLostDisk,
  isFrozen,
  isNine,
  isUp,
  lacksDiskQuorum,
} from './state.ts'
import { awaitsVerify, noteVerify } from './verify.ts'

/** A resource of the agent `drbddisk`. */
export interface DrbdBound extends Bound {
  readonly drbd: DrbdNames
  /** Undefined outside a pair, and without the manager. */
  pairOn(host: Host): InPair | undefined
  /** Marks this node's copy of the DRBD resource `name` as outdated, so that DRBD does not make it primary. */
  outdate(host: Host, name: string): Promise<Outcome>
  /** Bars this node's copy if DRBD counts differences that it does not copy. Fails if DRBD does not answer. */
  checkCopy(host: Host, name: string): Promise<Outcome>
}

const isDrbd = (bound: Bound): bound is DrbdBound => 'drbd' in bound

export function drbdCopies(
  bounds: ReadonlyMap<GroupName, readonly Bound[]>,
  host: Host,
  groups: readonly Group[] = [],
): Copies & Pick<CopyCareOptions, 'copies'> {
  const byGroup = new Map([...bounds].map(([group, own]) => [group, own.filter(isDrbd)]))
  const all = [...byGroup.values()].flat()
  const under = (group: GroupName): readonly DrbdBound[] => byGroup.get(group) ?? []
  const named = (resource: string): readonly DrbdBound[] => all.filter(bound => bound.resource === resource)
  const events = host.use(drbdEvents)
  const procDrbd = () => host.read('/proc/drbd')

  /** The DRBD resources that are up on this node, or were up before. */
  const known = new Set<string>()
  /** For each frozen primary that should have given way: why it could not. */
  const stuck = new Map<string, string>()
  const { optionsOf, lastOptionsOf } = configuredOptions(host)
  let cluster: CopiesInCluster | undefined
  /** For each DRBD resource, its state at the last event. */
  const last = new Map<string, DrbdState | undefined>()
  // Subscribe to the events of all DRBD resources, because `status` shows DRBD even if no agent has subscribed.
  if (all.length > 0)
    events.follow(everything, name => {
      known.add(name)
      if (!namesOf(all, known).includes(name)) return
      optionsOf(name) // to have them at hand when a status is wanted
      if (!isFrozen(events.states().get(name))) stuck.delete(name)
      forgetBehind(host, name, currentState(events, name))
      void noteLostDisk(host, name, () => currentState(events, name))
      void noteReconnect(host, name, last.get(name), currentState(events, name))
      noteVerify(host, name, last.get(name), currentState(events, name)).catch(() => undefined) // the check after its end remains
      noteCaughtUp(host, name, last.get(name), currentState(events, name)).catch(() => undefined)
      last.set(name, events.states().get(name))
      tellDispute(host, name)
    })

  const pairOf = (name: string): InPair | undefined =>
    all.find(({ drbd }) => drbd === 'all' || drbd.includes(name))?.pairOn(host)

  /** Tandem ends this itself, so the usual advice to connect would be wrong. */
  function apartProblem(name: string, state: DrbdState): Finding | undefined {
    const pair = pairOf(name)
    const isHeld = pair !== undefined && isApartFromPartner(state, pair.homes) && willReconnect(host, name)
    if (!isHeld || isFrozen(state) || hasLostDisk(state) || lacksDiskQuorum(state)) return undefined
    const text = `${name} is not connected: Tandem connects it when it hears the other node, which might return from a backup`
    return { level: 'warning', code: 'DRBD', text }
  }

  const behindOf = (some: readonly DrbdBound[], isShown = (_: string) => true): readonly Finding[] =>
    namesOf(some, known)
      .filter(isShown)
      .flatMap(name => {
        const behind = whyBehind(host, name, currentState(events, name))
        return behind === undefined ? [] : { code: 'DRBD', ...behind }
      })

  const groupWith = (name: string): Group | undefined =>
    groups.find(one => namesOf(under(one.name), [name]).includes(name))

  function namesInPair(name: string): PairNames | undefined {
    const [other, third] = groupWith(name)?.homes.filter(node => node !== cluster?.self) ?? []
    return cluster && other && third === undefined ? { self: cluster.self, other } : undefined
  }

  function dispute(name: string, state: DrbdState): Finding | undefined {
    const group = groupWith(name)
    return disputeOf(
      host,
      name,
      state,
      group && cluster && { ...group, self: cluster.self, keeper: cluster.keeperOf?.(group.name) },
    )
  }

  /** A refusal by a third host forbids no move. */
  const mismatchThere = (name: string, state: DrbdState): string | undefined =>
    state.refusals.length === 0 ? dispute(name, state)?.text : undefined

  function problemsOf(some: readonly DrbdBound[]): readonly Finding[] {
    const up = upOf(some, host)
    const disputes = new Map(up.map(([name, state]) => [name, dispute(name, state)]))
    return [
      // Their advice would not work before the dispute has ended.
      ...behindOf(some, name => disputes.get(name) === undefined && !hasInvalidCopy(pairOf(name))),
      ...up.flatMap(([name, state]) => {
        // The status has a problem of its own for an invalid copy.
        if (hasInvalidCopy(pairOf(name)) && !isFrozen(state) && !hasLostDisk(state)) return []
        const why = isFrozen(state) ? stuck.get(name) : undefined
        return why === undefined
          ? (disputes.get(name) ??
              apartProblem(name, state) ??
              problemOf(name, state, procDrbd(), namesInPair(name)) ??
              [])
          : stuckProblem(name, why)
      }),
    ]
  }

  const firstReason = (group: GroupName, why: (name: string, state: DrbdState) => string | undefined) =>
    upOf(under(group), host)
      .flatMap(([name, state]) => why(name, state) ?? [])
      .at(0)

  function statesOf(some: readonly DrbdBound[]): ReturnType<CopyCareOptions['copies']> {
    if (!events.following) return []
    const states = events.states()
    return namesOf(some, known).map(name => {
      const state = states.get(name)
      return [name, isUp(state) ? state : undefined]
    })
  }

  const copies: CopyCareOptions['copies'] = group => statesOf(under(group))

  const inTurn =
    (work: 'outdate' | 'checkCopy') =>
    async (group: GroupName, name: string): Promise<Outcome> => {
      const bound = under(group).find(({ drbd }) => drbd === 'all' || drbd.includes(name))
      if (bound === undefined) return failed(`${group} has no ${name}`)
      const outcome = await host
        .alone(bound.resource, () => bound[work](host, name))
        .catch((error: Error) => failed(error.message))
      tellDispute(host, name)
      return outcome
    }

  /** Not with `host.alone`, which waits for a running stop: that stop may hang until the copy is no longer frozen. */
  async function thaw(name: string, file: string, ...args: readonly string[]): Promise<Outcome> {
    const request = { resource: `drbd ${name}`, action: args[0]!, timeoutMs: 10_000 }
    const ran = await host.run({ ...request, file, from: drbdPackage, args })
    return ran.ok ? done : failed(explainFailure(ran, name))
  }

  const outdateNow = (name: string): Promise<Outcome> =>
    outdate(outOfTurn(host, name, 10_000), name).catch((error: Error) => failed(error.message))

  async function readNow(name: string): Promise<DrbdState | undefined> {
    const seen = await readState(outOfTurn(host, name, 5_000), name).catch(() => ({ state: undefined }))
    return 'state' in seen ? seen.state : undefined
  }

  const resume = (name: string): Promise<Outcome> => thaw(name, 'drbdadm', 'resume-io', name)

  async function giveUp(name: string, state: DrbdState): Promise<Outcome> {
    // DRBD 8.4 could only resume the writes, and would confirm some of them.
    const outcome = isNine(state)
      ? await thaw(name, 'drbdsetup', 'secondary', '--force', name)
      : failed('DRBD 8.4 cannot make the waiting writes fail')
    if (!outcome.ok) {
      stuck.set(name, outcome.why)
      return outcome
    }
    // The fence-peer handler of the other node lets it become primary only beside an outdated copy.
    await outdateNow(name)
    return done
  }

  function lacking(group: GroupName, read = optionsOf): string | undefined {
    const homes = groups.find(({ name }) => name === group)?.homes
    const why = firstReason(group, (name, state) => {
      const options = read(name)
      return whyNoTakeOver(name, state, homes, options && (options.get('options.quorum') ?? 'off'))
    })
    return why ?? behindOf(under(group)).at(0)?.text
  }

  /** It is asked all the time, so it has the options read again only while something is wrong. */
  const hasNoSuccessor = (group: GroupName): boolean => (lacking(group, lastOptionsOf) && lacking(group)) !== undefined

  return {
    copies,
    status() {
      const drbd = [...byGroup].flatMap(([group, own]) =>
        upOf(own, host).map(([name, state]) => ({ ...reportOf(name, state, procDrbd()), group })),
      )
      return drbd.length > 0 ? { drbd } : {}
    },
    problems: () => [
      ...problemsOf(all),
      ...upOf(all, host).flatMap(([name, state]) => activityLogProblem(host, name, state) ?? []),
    ],
    isTold: resource => problemsOf(named(resource)).length > 0,
    noteOf: resource =>
      upOf(named(resource), host)
        .map(([, state]) => describe(state))
        .at(0),
    lacking: group => lacking(group),
    whyNoMove: (group, to) =>
      copies(group).length > 0
        ? (firstReason(group, (name, state) => whyNoMove(name, state, [to]) ?? mismatchThere(name, state)) ??
          behindOf(under(group)).at(0)?.text)
        : undefined,
    watch(watcher) {
      const replicated = groups.filter(({ name }) => under(name).length > 0)
      if (replicated.length === 0) return () => {}
      cluster = watcher.cluster
      const endPeers = watchDeadPeers(host, watcher.cluster, () =>
        replicated.flatMap(({ name: group }) => copies(group).map(([name]) => [group, name, pairOf(name)] as const)),
      )
      const endOwn = watchOwnCopies(host, () =>
        all.flatMap(bound => {
          const pair = bound.pairOn(host)
          return pair === undefined ? [] : [[pair.copy, statesOf([bound])] as const]
        }),
      )
      const endCounters = watchCounters(host, () =>
        statesOf(all).flatMap(([name, state]) => {
          const pair = pairOf(name)
          return pair === undefined ? [] : [[name, state, pair] as const]
        }),
      )
      const endCopies = watchCopies({
        ...watcher,
        groups: replicated,
        copies,
        unknownCopies: group => (events.following ? [] : namesOf(under(group), known)),
        outdate: inTurn('outdate'),
        checkCopy: inTurn('checkCopy'),
        hasReconnected: name => reconnectedTo(host, name) !== undefined,
        awaitsVerify: name => awaitsVerify(host, name),
        willReconnect: name => willReconnect(host, name),
        isBarred: (name, state) => whyBehind(host, name, state) !== undefined,
        noteMissedWrites({ name: group, homes }, name, state) {
          const others = homes.filter(node => node !== watcher.cluster.self)
          return noteMissedWrites(host, group, others, name, state).catch(() => undefined)
        },
        outdateNow,
        readNow,
        resume,
        giveUp,
        hasNoSuccessor,
        optionsOf,
      })
      return () => {
        endPeers()
        endOwn()
        endCounters()
        endCopies()
      }
    },
  }
}

/** An operator may change the options at any time. */
const optionsLastMs = 30_000

type OptionsOf = (name: string) => Options | undefined

/**
 * The options of the resources of DRBD 9, which the events do not show; undefined: not known. A call of `optionsOf` that finds them
 * old has them read again for later calls, so an idle daemon runs no program.
 */
function configuredOptions(host: Host): { readonly optionsOf: OptionsOf; readonly lastOptionsOf: OptionsOf } {
  const readAtMs = new Map<string, number>()
  const values = new Map<string, Options | undefined>()

  async function read(name: string): Promise<void> {
    const request = { resource: `drbd ${name}`, action: 'monitor', timeoutMs: 10_000 }
    const ran = await host.run({ ...request, file: 'drbdadm', args: ['dump', name] })
    values.set(name, ran.ok ? readConfig(ran.output, path => host.read(path)).get(name) : undefined)
  }

  return {
    lastOptionsOf: name => values.get(name),
    optionsOf(name) {
      const state = host.use(drbdEvents).states().get(name)
      const ageMs = host.clock.nowMs() - (readAtMs.get(name) ?? Number.NEGATIVE_INFINITY)
      if (state !== undefined && isNine(state) && ageMs >= optionsLastMs) {
        readAtMs.set(name, host.clock.nowMs())
        read(name).catch(() => values.delete(name))
      }
      return values.get(name)
    },
  }
}

/** The names of the DRBD resources among these resources. `all` stands for those in `known`. */
function namesOf(bounds: readonly DrbdBound[], known: Iterable<string>): readonly string[] {
  const wanted = bounds.flatMap(({ drbd }) => drbd)
  return wanted.includes('all') ? [...known] : [...new Set(wanted)]
}

/** The DRBD resources that are up, by the last known state. */
function upOf(bounds: readonly DrbdBound[], host: Host): readonly (readonly [string, DrbdState])[] {
  const told = host.use(drbdEvents).states()
  return namesOf(bounds, told.keys()).flatMap(name => {
    const state = told.get(name)
    return isUp(state) ? [[name, state] as const] : []
  })
}
