/** Notes when each phase of a drill ends for one group, from the state of this node and the reports of the others. Pure. */
import type { Group, NodeId } from '../../common/types.ts'
import { claimOf } from '../../core/claims.ts'
import type { Cluster } from '../../core/state.ts'
import type { DrilledGroup, DrillKind, DrillPhase } from '../../protocol/drill.ts'
import { type ClientProbe, longestGapMs } from './clientProbe.ts'

/** Times of the monotonic clock. A time is missing until the event has happened. */
export interface Stopwatch {
  readonly group: Group
  readonly from: NodeId
  readonly beganMs: number
  /** `from` has stopped the group and, in a drill of the kind `network`, gone silent. Or its power switch says off. */
  readonly goneMs?: number | undefined
  /** The other nodes call `from` dead. */
  readonly deadMs?: number | undefined
  readonly to?: NodeId | undefined
  readonly startingMs?: number | undefined
  readonly runningMs?: number | undefined
}

/** Adds the events that the state shows. In a drill with a failure, the caller sets `goneMs`. */
export function watched(was: Stopwatch, kind: DrillKind, c: Cluster, nowMs: number): Stopwatch {
  const { group, from } = was
  const stateOn = (node: NodeId) => claimOf(c, group, node)?.state
  const to = group.homes.find(node => node !== from && ['starting', 'running'].includes(stateOn(node) ?? ''))
  const peers = [...c.members.peers.values()]
  const isDead = peers.some(({ node, health, report }) => (node === from ? health === 'dead' : report?.dead.has(from)))
  const when = (isSo: boolean): number | undefined => (isSo ? nowMs : undefined)
  return {
    ...was,
    goneMs: was.goneMs ?? when(kind === 'move' && stateOn(from) === 'stopped'),
    deadMs: was.deadMs ?? when(isDead),
    to: to ?? was.to,
    startingMs: was.startingMs ?? when(to !== undefined),
    runningMs: was.runningMs ?? when(to !== undefined && stateOn(to) === 'running'),
  }
}

/** When the probe had its first answer after the group ran on the new node. */
export const answeredMs = ({ runningMs }: Stopwatch, probe: ClientProbe | undefined): number | undefined =>
  runningMs === undefined ? undefined : probe?.answersMs.find(atMs => atMs >= runningMs)

export const inSeconds = (ms: number | undefined): number | undefined =>
  ms === undefined ? undefined : Math.round(ms) / 1000

export function resultOf(watch: Stopwatch, kind: DrillKind, probe: ClientProbe | undefined): DrilledGroup {
  const { group, from, to, beganMs, goneMs, deadMs, startingMs, runningMs } = watch
  const endMs = probe === undefined ? runningMs : answeredMs(watch, probe)
  const ends: readonly (readonly [DrillPhase['name'], string, number | undefined])[] = [
    kind === 'node' ? ['fence', `${from} is switched off`, goneMs] : ['stop', `${from} stops the group`, goneMs],
    ['detect', `until ${from} counts as dead`, deadMs],
    ['decide', `until ${to} begins the start`, kind === 'move' ? undefined : startingMs],
    ['start', `${to} starts the group`, runningMs],
    ['answer', 'until the probe has an answer', probe && endMs],
  ]
  let atMs = beganMs
  const phases = ends.flatMap(([name, what, toMs]) => {
    if (toMs === undefined) return []
    const tookMs = Math.max(0, toMs - atMs)
    atMs += tookMs
    return { name, what, tookS: inSeconds(tookMs)! }
  })
  // A node that really fails does not stop its groups first, so that stop is no part of the fail-over.
  const failedMs = kind === 'network' ? (goneMs ?? beganMs) : beganMs
  return {
    group: group.name,
    from,
    to,
    phases,
    tookS: inSeconds(endMs && endMs - failedMs),
    probe: probe?.what,
    outageS: inSeconds(probe && endMs && longestGapMs(probe.answersMs, beganMs, endMs)),
  }
}
