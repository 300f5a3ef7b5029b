/** What a reload asks of the agents before it changes a line of haresources, and how it finds out whether the new line runs. */
import type { Seen } from '../../agents/base/results.ts'
import type { Group, GroupName, NodeId, Resource } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { LinePlan } from '../../core/newLines.ts'
import { obstacles } from '../../core/starting.ts'
import { type Cluster, groupOf } from '../../core/state.ts'
import { type Clock, pause } from '../../system/clock.ts'

/** Long lists are addresses, of which a line may have a thousand. */
const some = (names: readonly string[]): string =>
  listed(names.length > 8 ? [...names.slice(0, 6), `${names.length - 6} more`] : names)

export function planText({ group, stops, starts, isNoticed }: LinePlan, node: NodeId): string {
  const steps = [stops.length > 0 ? `stop ${some(stops)}` : [], starts.length > 0 ? `start ${some(starts)}` : []].flat()
  return `${group} on ${node}: ${steps.join(', then ')}; ${isNoticed ? 'clients will notice' : 'clients lose nothing'}`
}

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
  /** From now on, a failed start of the group has its usual effects. */
  endLineTrial(group: GroupName): void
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

/**
 * Resolves when each group on trial runs with its new line or is no longer wanted here, or when one has failed.
 *
 * @param onWaiting called once if a start has to wait for more than a moment, such as for the reload of another node.
 */
export async function tryLines(
  node: NodeOnTrial,
  plans: readonly Pick<LinePlan, 'group' | 'starts'>[],
  isOver: () => boolean,
  onWaiting: (group: GroupName, cause: string) => void,
): Promise<LineFailure | undefined> {
  const open = new Set(plans)
  const { keepaliveMs } = node.state().config.timing
  const patienceMs = 3_000 + 5 * keepaliveMs
  let busyAtMs = node.clock.nowMs()
  let hasTold = false
  while (open.size > 0 && !isOver()) {
    for (const plan of open) {
      const c = node.state()
      const [group, { run }] = [groupOf(c, plan.group), c.groups.get(plan.group)!]
      const isUp = run.job === undefined && run.up === group.resources.length
      const why = run.trial?.failed?.why ?? run.failed ?? (isUp ? await whyNotUp(node, group, plan.starts) : undefined)
      if (isOver()) return undefined
      if (why !== undefined) return { group: plan.group, why }
      if (isUp || run.job !== undefined) busyAtMs = node.clock.nowMs()
      // The next step of `tandem push` ends that obstacle.
      const [first] = obstacles(c, group)
      const isWaiting = node.clock.nowMs() - busyAtMs > (first?.code === 'other-files' ? 2 * keepaliveMs : patienceMs)
      if (isUp || run.trial === undefined) open.delete(plan)
      else if (isWaiting && !hasTold) {
        onWaiting(plan.group, first ? `: ${first.says(c, first.node, group)}` : '')
        hasTold = true
      }
      if (!open.has(plan)) node.endLineTrial(plan.group)
    }
    if (open.size > 0) await pause(node.clock, hasTold ? 500 : 20)
  }
  return undefined
}
