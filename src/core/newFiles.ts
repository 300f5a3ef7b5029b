/**
 * New configuration files for a running node: when they are refused, and which groups stay stopped.
 *
 * Some groups must not be started now: an operator stopped them, they are in maintenance, or a stop of them failed. This node
 * remembers them by name. But new files may list one of their resources in the line of another group, which would start it. Such
 * files are refused. Exception: if a group that an operator stopped only gets a new name, the files are accepted, and the group
 * stays stopped.
 */
import { shellWord } from '../common/shellWord.ts'
import { maintainedAt } from '../common/suspension.ts'
import { type Group, type GroupName, holdsNothing, isService } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { holds } from '../resources/run.ts'
import { hasData } from '../resources/safetyClass.ts'
import { holders } from './claims.ts'
import type { ClusterConfig, Saved } from './events.ts'
import { killedStartIn, removed } from './newLines.ts'
import type { Cluster } from './state.ts'
import { continues, hasOtherServices, type Relation, relations } from './succession.ts'
import { isInMaintenance } from './suspension.ts'

/** The settings from the new configuration files that this node checks before it accepts them. */
interface NewFiles extends Pick<ClusterConfig, 'self' | 'nodes' | 'witness' | 'groups'> {
  /** These are the former files, after a change that has failed. They may lack a whole group that the change has started. */
  readonly isWayBack?: boolean
}

const doing = { start: 'started', stop: 'stopped', probe: 'checked' } as const

/**
 * Why this node cannot go on with the new files, as a sentence; undefined: it can.
 *
 * @param gone messages about resources that may run here but whose scripts are missing, so the new settings could not stop them.
 */
export function whyRefused(c: Cluster, next: NewFiles, atMs: number, gone: readonly string[] = []): string | undefined {
  if (next.self !== c.config.self)
    return `the name of this node has changed from ${c.config.self} to ${next.self}; restart the daemon to use the new name`
  if (c.leaving !== undefined) return 'this node is shutting down'
  if (gone.length > 0) return `${gone.join('; ')}; tandem status shows what to do`
  for (const peer of c.members.peers.values()) {
    const { node, health, left } = peer
    if (health === 'dead' || left || isBystander(c, peer)) continue
    if (!next.nodes.includes(node))
      return `${node} is running, and the new ha.cf does not list it; to remove it from the cluster, type: tandem node remove ${node}`
    if (node === next.witness && peer.report?.claims.size !== 0)
      return `the new ha.cf calls ${node} the witness, but ${node} still runs as a node; first type there: tandem standby; then here: tandem push`
  }
  const related = relations(c.config.groups, next.groups)
  for (const group of c.config.groups) {
    const { run } = c.groups.get(group.name)!
    if (run.job !== undefined) return `${group.name} is being ${doing[run.job.op]}; try again when that is over`
    const why =
      whyNotRemoved(c, group, next, related, atMs) ?? (next.isWayBack ? undefined : whyNotRearranged(c, group, related))
    if (why !== undefined) return why
  }
  return wouldStart(c.disk.saved, c.config.groups, next.groups, atMs)
}

/**
 * True if that peer is the witness, or is in standby and neither runs nor owns a group. It may be dropped from ha.cf while it runs, or
 * become the witness: it starts nothing, and the nodes that still list it need it for their quorum.
 */
const isBystander = ({ groups, config }: Cluster, { node, health, isReportOld, report }: Peer): boolean =>
  node === config.witness ||
  (health === 'up' &&
    !isReportOld &&
    report?.standby === true &&
    [...report.claims.values()].every(({ state }) => state === 'stopped') &&
    [...groups.values()].every(({ assignment }) => assignment.owner !== node))

/**
 * Why this node refuses new files that drop resources of a group that runs here; undefined: it accepts them. If the whole line of
 * the group is gone, that may be a mistake, so the operator must stop the group first.
 */
function whyNotRemoved(
  c: Cluster,
  group: Group,
  { groups: next, isWayBack }: NewFiles,
  related: readonly Relation[],
  atMs: number,
): string | undefined {
  const { name, resources } = group
  const lost = removed(group, next)
  const { run } = c.groups.get(name)!
  if (!holds(run) || lost.length === 0) return undefined
  // The reload repeats the stop that has failed, and goes on only if the resource cannot be running.
  const dropsBlocker = run.blocked !== undefined && lost.some(at => resources[at]!.name === run.retry.stopOf)
  if (dropsBlocker && !isInMaintenance(c, name)) return undefined
  const what = resources[lost[0]!]!.name
  const goesOn = related.some(one => one.former === group && continues(one))
  const isAllLost = resources.every((one, at) => lost.includes(at) || holdsNothing(one))
  if (isAllLost && !goesOn && !isWayBack)
    return `${what} runs here, and the new haresources does not list it; if that is intended, type first: tandem stop ${shellWord(name)}`
  const still = standstills(c.disk.saved, atMs).find(one => one.name === name)
  if (still === undefined) return undefined
  return `${what} may run here, the new haresources does not list it, and ${name} ${still.is}; type first: ${still.type}`
}

function whyNotRearranged(c: Cluster, group: Group, related: readonly Relation[]): string | undefined {
  const { name } = group
  if (holders(c, group).length === 0) return undefined
  const keptLine = (its: GroupName): Group | undefined =>
    related.find(({ line, is, shared }) => is === 'same' && line.name === its && shared.length > 0)?.line
  const line = keptLine(name)
  if (line === undefined) {
    // The nodes know by its name where a group runs.
    const moved = related.find(({ former, is }) => former === group && is === 'moved')?.line
    if (moved === undefined || keptLine(moved.name) !== undefined) return undefined
    return `the resources of ${name} would get the name ${moved.name}, which another group has now; first rename or remove that group, and reload`
  }
  const orderIn = (one: Group, other: Group): string =>
    one.resources
      .flatMap(its => (isService(its) && other.resources.some(({ name }) => name === its.name) ? its.name : []))
      .join(' ')
  if (!isInMaintenance(c, name) || orderIn(group, line) === orderIn(line, group)) return undefined
  return `another order of the services needs a restart, and ${name} is in maintenance; type first: tandem maintenance off ${shellWord(name)}`
}

/**
 * A way back restores all settings. So while the trial of a line waits for the end of a maintenance, only that line may change.
 *
 * @param hasOtherChanges more than haresources has changed.
 */
export function whyNotBesideTrial(c: Cluster, next: readonly Group[], hasOtherChanges: boolean): string | undefined {
  const isWaiting = ({ name }: Group): boolean => c.groups.get(name)?.run.trial !== undefined
  const waiting = c.config.groups.find(group => isWaiting(group) && isInMaintenance(c, group.name))
  const others = (groups: readonly Group[]): string =>
    JSON.stringify(
      groups.flatMap(one => (isWaiting(one) ? [] : [[one.name, one.homes, one.resources.map(({ name }) => name)]])),
    )
  if (waiting === undefined || (!hasOtherChanges && others(c.config.groups) === others(next))) return undefined
  return `the new line of ${waiting.name} has not run yet, and if it fails, this change would be taken back with it; type first: tandem maintenance off ${shellWord(waiting.name)}`
}

/** A group that must not be started now. */
interface Standstill {
  readonly name: GroupName
  readonly is: string
  /** The command that permits the start. */
  readonly type: string
  readonly isStopOrder?: boolean
  readonly isMaintenance?: boolean
}

export const stopsInForce = (stops: Saved['operatorStops']): Saved['operatorStops'] =>
  new Map([...stops].filter(([, { count }]) => count % 2 === 1))

function standstills({ operatorStops, failures, suspension }: Saved, nowMs: number): readonly Standstill[] {
  const stopped = [...stopsInForce(operatorStops).keys()]
  const blocked = [...failures].filter(([, one]) => one.blocked !== undefined).map(([name]) => name)
  const maintained = maintainedAt(suspension, nowMs)
  return [
    ...stopped.map(name => ({
      name,
      is: 'was stopped by an operator',
      type: `tandem start ${shellWord(name)}`,
      isStopOrder: true,
    })),
    ...blocked.map(name => ({ name, is: 'could not be stopped', type: `tandem clear ${shellWord(name)}` })),
    ...maintained.map(name => ({
      name,
      is: 'is in maintenance',
      isMaintenance: true,
      type: `tandem maintenance off ${shellWord(name)}`,
    })),
  ]
}

/**
 * If the new haresources renames a group that an operator has stopped, this copies the stop to the new name, so that the group
 * stays stopped. Returns the same map if no such group is renamed.
 *
 * @param was the groups of the present files.
 */
export function carriedStops(
  stops: Saved['operatorStops'],
  was: readonly Group[],
  next: readonly Group[],
): Saved['operatorStops'] {
  if (stops.size === 0) return stops
  const carried = relations(was, next).flatMap(one => {
    const stop = one.is === 'renamed' && !hasOtherServices(one) ? stops.get(one.former.name) : undefined
    return stop === undefined ? [] : [[one.line.name, stop] as const]
  })
  return carried.length === 0 ? stops : new Map([...stops, ...carried])
}

/**
 * Why new files would start a group that must not start, as a sentence; undefined: they would not.
 *
 * @param was the groups of the present files. `saved` refers to them by name.
 * @param nowMs the current time by the monotonic clock, which the times in `saved` use too.
 */
export function wouldStart(
  saved: Saved,
  was: readonly Group[],
  next: readonly Group[],
  nowMs: number,
): string | undefined {
  const still = standstills({ ...saved, operatorStops: carriedStops(saved.operatorStops, was, next) }, nowMs)
  const related = relations(was, next)
  for (const { name, is, type, isStopOrder, isMaintenance } of still)
    for (const relation of related.filter(({ former }) => former.name === name)) {
      const { line, shared } = relation
      const [resource] = shared
      if (isStopOrder && !next.some(one => one.name === name) && hasOtherServices(relation)) continue
      const there = still.filter(one => one.name === line.name)
      if (resource === undefined || there.some(one => one.isMaintenance || !isMaintenance)) continue
      return `${name} ${is}, and the new haresources lists ${resource.name} in the line of ${line.name}, so Tandem would ${there.length > 0 ? 'stop' : 'start'} it; leave ${resource.name} in the line of ${name}, or type first: ${type}`
    }
  for (const relation of related.filter(({ is, former }) => is === 'moved' && hasData(former))) {
    const { former, line } = relation
    const killed = killedStartIn(saved.failures, relation)
    if (killed !== undefined)
      return `the start of ${killed.name} was killed at its time limit, and the new haresources lists it in the line of ${line.name}, so Tandem would start it again; look at its data, and type first: tandem clear ${shellWord(former.name)}`
  }
  return undefined
}
