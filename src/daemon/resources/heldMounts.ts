/** Whether the file systems of running groups could be unmounted now. If not, a move would stop the services and then be blocked. */
import type { Bound } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import { findHolders, type Holder } from '../../agents/filesystem/holders.ts'
import { mountOf } from '../../agents/filesystem/line.ts'
import type { Service } from '../../agents/filesystem/stoppedFirst.ts'
import type { Group, NodeId } from '../../common/types.ts'
import { isStorage } from '../../resources/safetyClass.ts'

/** How many holders a message names. */
const mostNamed = 3

/** @param groups the groups that are to stop together. */
export async function whyNoUmount(
  host: Host,
  self: NodeId,
  groups: readonly Group[],
  boundAt: (group: Group, at: number) => Bound,
): Promise<string | undefined> {
  const servicesOf = (group: Group, from: number): readonly Service[] =>
    group.resources.flatMap((resource, at) => {
      if (at < from || resource.address) return []
      const { kind, lastStop } = boundAt(group, at)
      const stop = lastStop?.(host)
      const isScript = stop?.by === 'program' && ['resource.d', 'lsb', 'ocf'].includes(kind) && !isStorage(resource)
      return {
        resource,
        kind,
        units: stop?.by === 'unit' ? [stop.unit, ...(stop.others ?? [])] : [],
        script: isScript ? stop.file : undefined,
      }
    })
  for (const group of groups) {
    for (const [at, resource] of group.resources.entries()) {
      const spec = mountOf(resource)
      if (spec === undefined) continue
      const earlier = group.resources.slice(0, at).flatMap(one => mountOf(one) ?? [])
      const services = groups.flatMap(one => servicesOf(one, one === group ? at + 1 : 0))
      const holders = await findHolders(host, resource.name, { ...spec, earlier }, services)
      if (holders.length > 0)
        return `${group.name} could not be stopped on ${self}, because ${spec.directory} would stay in use: ${holdersText(holders, self)}`
    }
  }
  return undefined
}

function holdersText(holders: readonly Holder[], self: NodeId): string {
  const named = holders.slice(0, mostNamed)
  const more = holders.length > mostNamed ? `, and there are ${holders.length - mostNamed} more` : ''
  const commands = [...new Set(named.flatMap(({ command }) => command ?? []))]
  const fix = commands.length === 0 ? '' : `; to release it, type on ${self}: ${commands.join(' && ')}`
  return `${named.map(({ what }) => what).join(', and ')}${more}${fix}`
}
