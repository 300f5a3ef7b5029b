/** The plan of a reload in words, and what it can ask the agents before it changes a line of haresources. */
import type { Group, NodeId, Resource } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Settings } from '../../config/settings.ts'
import { type LinePlan, newlyHomeward } from '../../core/newLines.ts'
import type { Cluster } from '../../core/state.ts'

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
