/** What a reload asks of the agents before it changes a line of haresources, and how it finds out whether the new line runs. */
import type { Seen } from '../../agents/base/results.ts'
import type { Group, GroupName, NodeId, Resource } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Settings } from '../../config/settings.ts'
import { type LinePlan, newlyHomeward } from '../../core/newLines.ts'
import { obstacles } from '../../core/starting.ts'
import { type Cluster, groupOf } from '../../core/state.ts'
import { isInMaintenance } from '../../core/suspension.ts'
import type { Run } from '../../resources/run.ts'
import { type Clock, pause } from '../../system/clock.ts'

/** Long lists are addresses, of which a line may have a thousand. */
const some = (names: readonly string[]): string =>
  listed(names.length > 8 ? [...names.slice(0, 6), `${names.length - 6} more`] : names)

function planText({ group, stops, starts, isLater }: LinePlan, node: NodeId): string {
  const steps = [stops.length > 0 ? `stop ${some(stops)}` : [], starts.length > 0 ? `start ${some(starts)}` : []].flat()
  const when = isLater ? ', after its maintenance' : ''
  return `${group} on ${node}${when}: ${steps.join(', then ')}; ${stops.length > 0 ? 'clients will notice' : 'clients lose nothing'}`
}

/** The plan in words, one line for each group. */
export const planLines = (c: Cluster, next: Settings, plans: readonly LinePlan[]): readonly string[] => [
  ...plans.flatMap(one => (one.stops.length + one.starts.length > 0 ? planText(one, next.self) : [])),
  ...newlyHomeward(c, next).map(
    ({ name, homes }) => `${name} on ${next.self}: auto_failback moves it to ${homes[0]} later; clients will notice`,
  ),
]

/**
 * The new resources that their agents can judge now: all that stands before them in their line runs here, and stays. Any other may
 * lack a file that only its group brings along.
 */
export function judgeable(
  c: Cluster,
  next: readonly Group[],
  plans: readonly LinePlan[],
): readonly (readonly [Group, Resource])[] {
  const known = new Set(c.config.groups.flatMap(({ resources }) => resources.map(({ name }) => name)))
  const stopping = new Set(plans.flatMap(({ stops }) => stops))
  const running = c.config.groups.flatMap(({ name, resources }) => resources.slice(0, c.groups.get(name)!.run.up))
  const staying = new Set(running.flatMap(({ name }) => (stopping.has(name) ? [] : name)))
  return next.flatMap(group => {
    const first = group.resources.find(({ name }) => !staying.has(name))
    return first !== undefined && !known.has(first.name) && group.homes.includes(c.config.self) ? [[group, first]] : []
  })
}

/** What the trial of new lines needs of the node that runs them. */
export interface NodeOnTrial {
  readonly clock: Clock
  state(): Cluster
  monitor(group: Group, at: number): Promise<Seen>
  /** From now on, a failed start of the group has its usual effects. `staysHere`: see `Run`. */
  endLineTrial(group: GroupName, staysHere?: boolean): void
}

export interface LineFailure {
  readonly group: GroupName
  readonly why: string
}

/** A script may end before its service is up. */
const comesUpMs = 10_000

async function whyNotUp(node: NodeOnTrial, group: Group, starts: readonly string[]): Promise<string | undefined> {
  const untilMs = node.clock.nowMs() + comesUpMs
  for (const [at, { name, address }] of group.resources.entries()) {
    if (address || !starts.includes(name)) continue
    for (;;) {
      const { status, isBroken, why = 'it does not run' } = await node.monitor(group, at)
      if (status !== 'stopped' && !isBroken) break
      if (node.clock.nowMs() >= untilMs) return `${name} has started, but ${why}`
      await pause(node.clock, 200)
    }
  }
  return undefined
}

const isUp = ({ resources }: Group, { job, up }: Run): boolean => job === undefined && up === resources.length

/** Resolves when each group on trial runs with its new line or is no longer wanted here, or when one has failed. */
export async function tryLines(
  node: NodeOnTrial,
  plans: readonly Pick<LinePlan, 'group' | 'starts'>[],
  isOver: () => boolean,
): Promise<LineFailure | undefined> {
  const open = new Set(plans)
  const slowerAtMs = node.clock.nowMs() + comesUpMs // a trial may wait for hours
  while (open.size > 0 && !isOver()) {
    for (const plan of open) {
      const c = node.state()
      const [group, { run }] = [groupOf(c, plan.group), c.groups.get(plan.group)!]
      const runs = isUp(group, run)
      const why = run.trial?.failed?.why ?? run.failed ?? (runs ? await whyNotUp(node, group, plan.starts) : undefined)
      if (isOver()) return undefined
      if (why !== undefined) return { group: plan.group, why }
      if (!runs && run.trial !== undefined) continue
      open.delete(plan)
      node.endLineTrial(plan.group)
    }
    if (open.size > 0) await pause(node.clock, node.clock.nowMs() < slowerAtMs ? 20 : 250)
  }
  return undefined
}

/**
 * Resolves to a sentence when a group on trial has been waiting for more than a moment, and no other one is busy.
 *
 * @param awaitsPeers false: the other nodes reload only after this one has answered.
 */
export async function whenWaiting(
  node: Pick<NodeOnTrial, 'state' | 'clock'>,
  awaitsPeers: boolean,
  isOver: () => boolean,
): Promise<string | undefined> {
  const { clock } = node
  for (let busyAtMs = clock.nowMs(); !isOver(); await pause(clock, 20)) {
    const c = node.state()
    const runOf = ({ name }: Group): Run => c.groups.get(name)!.run
    const open = c.config.groups.filter(group => runOf(group).trial !== undefined)
    const isBusy = (group: Group, run = runOf(group)): boolean =>
      Boolean(run.job ?? run.trial!.failed) || isUp(group, run)
    if (open.length === 0 || open.some(group => isBusy(group))) {
      busyAtMs = clock.nowMs()
      continue
    }
    const group = open[0]!
    const [first] = obstacles(c, group)
    const isMaintained = isInMaintenance(c, group.name)
    const isHopeless = isMaintained || (first?.code === 'other-files' && !awaitsPeers)
    const { keepaliveMs } = c.config.timing
    if (clock.nowMs() - busyAtMs <= (isHopeless ? 2 * keepaliveMs : 3_000 + 5 * keepaliveMs)) continue
    const cause = isMaintained ? 'it is in maintenance' : first?.says(c, first.node, group)
    return `${group.name} does not run with its new line yet${cause ? `: ${cause}` : ''}`
  }
  return undefined
}
