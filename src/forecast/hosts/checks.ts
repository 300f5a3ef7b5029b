/** Simulates the `healthy::` checks of one host, which run whether or not their group runs there, and its first readiness check. */
import { type Group, isHealthCheck } from '../../common/types.ts'
import type { Event } from '../../core/events.ts'
import { failingOn, hasChecks } from '../../core/health.ts'
import { learn } from '../../core/learn.ts'
import { groupsWith } from '../../core/state.ts'
import type { Manager, SimHost } from './types.ts'

/** How long a new manager waits for its first verdict. */
const firstVerdictMs = 40

/** The interval of the checks. */
export const checkEveryMs = 150

export const failingChecks = ({ agents }: SimHost, { resources }: Group): readonly string[] =>
  resources.filter(resource => isHealthCheck(resource) && agents.sick.has(resource.name)).map(({ name }) => name)

export const failingCheck = (host: SimHost, group: Group): string | undefined => failingChecks(host, group)[0]

function verdictOf({ name: group }: Group, names: readonly string[]): Extract<Event, { type: 'health' }> {
  if (names.length === 0) return { type: 'health', group, why: undefined }
  return { type: 'health', group, why: `${names[0]} fails`, failing: { names, everyMs: checkEveryMs } }
}

/** After that time, tells the present manager what the checks of the group find then. */
export function judgeLater(host: SimHost, group: Group, afterMs: number): void {
  const { manager } = host
  if (manager === undefined || !hasChecks(group)) return
  host.world.after(afterMs, () => {
    if (host.manager === manager) host.feed(verdictOf(group, failingChecks(host, group)))
  })
}

/** After that time, tells the present manager of the first failure of a check that has passed until then. */
export function undecidedLater(host: SimHost, group: Group, afterMs: number): void {
  const { manager } = host
  host.world.after(afterMs, () => {
    const told = host.manager === manager && manager?.paused === false && failingOn(manager.cluster, group, host.node)
    if (told && failingChecks(host, group).some(name => !told.includes(name)))
      host.feed({ ...verdictOf(group, told), undecided: true })
  })
}

export function beginChecks(host: SimHost): void {
  for (const group of host.files.groups) judgeLater(host, group, firstVerdictMs)
}

/** The first readiness check of a new manager, which finds nothing. If it takes no time, the first report has its result. */
export function checkReadiness(host: SimHost, manager: Manager): void {
  const { firstCheckMs } = host.agents
  for (const group of groupsWith(manager.cluster, 'lacksReadinessCheck')) {
    const result = { type: 'unready', group, is: false } as const
    if (firstCheckMs === 0) manager.cluster = learn(manager.cluster, result, host.localMs)[0]
    else
      host.world.after(firstCheckMs, () => {
        if (host.manager === manager && manager.cluster.groups.get(group)!.lacksReadinessCheck) host.feed(result)
      })
  }
}
