/** Which new line of haresources continues which group. Plans, trials, refusals, stops of operators and failures all read this. */
import { identityOf } from '../common/digest.ts'
import { type Group, holdsNothing, isService, type Resource } from '../common/types.ts'

/**
 * What a new line is to a former group.
 *
 * - `same`: it has the name of the group.
 * - `renamed`: it has a new name and resources of the group, whose name has gone.
 * - `split`: it has a new name and resources of the group, whose name stays.
 * - `readdressed`: all in it is new, and the group had no service and has gone. Such a group is named after its first address.
 * - `moved`: it has resources of the group, and the name of another one. Only such a line does not continue the group.
 */
export type Kinship = 'same' | 'renamed' | 'split' | 'readdressed' | 'moved'

export interface Relation {
  readonly former: Group
  readonly line: Group
  readonly is: Kinship
  /** Of the line. Several groups may have the same check or hook, so those do not count. */
  readonly shared: readonly Resource[]
}

export const continues = ({ is }: Relation): boolean => is !== 'moved'

/** The line inherits only addresses, while both have services of their own. */
export const hasOtherServices = ({ former, line, shared }: Relation): boolean =>
  former.resources.some(isService) && line.resources.some(isService) && !shared.some(isService)

export const thingsIn = (groups: readonly Group[]): ReadonlySet<string> =>
  new Set(groups.flatMap(({ resources }) => resources.flatMap(one => (holdsNothing(one) ? [] : identityOf(one)))))

/** In the order of the new lines. A pair that has nothing in common has no relation. */
export function relations(was: readonly Group[], next: readonly Group[]): readonly Relation[] {
  const has = (groups: readonly Group[], { name }: Group): boolean => groups.some(one => one.name === name)
  const owners = new Map<string, Group[]>()
  for (const former of was)
    for (const thing of thingsIn([former])) owners.set(thing, [...(owners.get(thing) ?? []), former])
  const after = thingsIn(next)
  const gone = was.filter(
    former => !has(next, former) && former.resources.every(one => !isService(one) && !after.has(identityOf(one))),
  )

  function relationsOf(line: Group): readonly Relation[] {
    const sharing = new Map<Group, Resource[]>(was.flatMap(one => (one.name === line.name ? [[one, []]] : [])))
    for (const one of line.resources)
      for (const former of owners.get(identityOf(one)) ?? [])
        if (sharing.get(former)?.push(one) === undefined) sharing.set(former, [one])
    if (sharing.size === 0) {
      const alike = gone.filter(({ homes }) => homes[0] === line.homes[0])
      return (alike.length > 0 ? alike : gone).map(former => ({ former, line, is: 'readdressed', shared: [] }))
    }
    const kinship = (former: Group): Kinship =>
      former.name === line.name ? 'same' : has(was, line) ? 'moved' : has(next, former) ? 'split' : 'renamed'
    return [...sharing].map(([former, shared]) => ({ former, line, is: kinship(former), shared }))
  }
  return next.flatMap(relationsOf)
}
