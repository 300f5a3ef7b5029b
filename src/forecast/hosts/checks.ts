/** Simulates the `healthy::` checks of one host, which run whether or not their group runs there. */
import { type Group, isHealthCheck, type Resource } from '../../common/types.ts'
import { hasChecks } from '../../core/health.ts'
import type { Host } from './types.ts'

/** How long a new manager waits for its first verdict. */
const firstVerdictMs = 40

export const failingCheck = ({ agents }: Host, { resources }: Group): Resource | undefined =>
  resources.find(resource => isHealthCheck(resource) && agents.sick.has(resource.name))

/** After that time, tells the present manager what the checks of the group find then. */
export function judgeLater(host: Host, group: Group, afterMs: number): void {
  const { manager } = host
  if (manager === undefined || !hasChecks(group)) return
  host.world.after(afterMs, () => {
    const check = failingCheck(host, group)
    if (host.manager === manager) host.feed({ type: 'health', group: group.name, why: check && `${check.name} fails` })
  })
}

/** After that time, tells the present manager of the first failure of a check that has passed until then. */
export function waverLater(host: Host, group: Group, afterMs: number): void {
  const { manager } = host
  host.world.after(afterMs, () => {
    const isHealthy = host.manager === manager && manager?.cluster.lastReport?.claims.get(group.name)?.healthy
    if (isHealthy && !manager.paused && failingCheck(host, group))
      host.feed({ type: 'health', group: group.name, why: undefined, wavers: true })
  })
}

export function beginChecks(host: Host): void {
  for (const group of host.files.groups) judgeLater(host, group, firstVerdictMs)
}
