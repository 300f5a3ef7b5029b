/** Finds the groups whose storage nothing protects against two writers. They wait for an operator when their node falls silent. */
import type { Group, Resource } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { isFencedByRecord, isStorage } from '../resources/safetyClass.ts'
import type { HaCf } from './haCf.ts'
import type { HostFacts } from './inputs.ts'
import { type Diagnostics, wholeFile } from './problem.ts'
import { isUnfenced } from './settings.ts'

export function withProtection(haCf: HaCf, groups: readonly Group[], host: HostFacts): readonly Group[] {
  if (!isUnfenced(haCf)) return groups
  const hasClusterQuorum = haCf.nodes.length > 2
  function isGuarded(group: Group): boolean {
    const answer = host.isGuarded?.(group, hasClusterQuorum)
    if (typeof answer === 'boolean') return answer
    if (answer === 'unknown' && group.homes.includes(haCf.self)) return false
    // This host cannot start the storage, so it assumes the usual protection: a handler that asks the quorum of the cluster.
    return hasClusterQuorum
  }
  const isSafe = (one: Resource, group: Group): boolean =>
    one.facts?.guard ? isGuarded(group) : isFencedByRecord(one, group, haCf)
  const isOpen = (group: Group): boolean =>
    group.homes.length > 1 && !group.noData && !group.resources.filter(isStorage).every(one => isSafe(one, group))
  return groups.map(group => (isOpen(group) ? { ...group, unprotected: true } : group))
}

export const unprotectedNames = (groups: readonly Group[]): readonly string[] =>
  groups.filter(group => group.unprotected).map(({ name }) => name)

export function reportUnprotected(groups: readonly Group[], diagnostics: Diagnostics): void {
  const names = unprotectedNames(groups)
  if (names.length === 0) return
  const guard = groups
    .flatMap(({ unprotected, resources }) => (unprotected ? resources : []))
    .find(({ facts }) => facts?.guard)?.facts?.guard
  const byGuard = guard ? `; or let ${guard} protect the data (to see how, type "tandem check --live"), and reload` : ''
  diagnostics.warning('HA163', wholeFile, {
    text: `no fencing protects the data of ${listed(names)}, so only an operator takes ${names.length === 1 ? 'that group' : 'these groups'} from a silent node`,
    why: 'a silent node may still run, and two nodes that write to the same data destroy them',
    fix: `write fence lines (see man ha.cf)${byGuard}; or write "unfenced_takeover no" to confirm that an operator decides; or write "unfenced_takeover yes" to take over as Heartbeat does, and accept the risk`,
  })
}
