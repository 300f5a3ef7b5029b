/**
 * A service that runs when its file system is mounted goes on using the folder below it. So it must stop, and its own start follows.
 * Another unit, a socket or a job of cron may have started it at any time, also after the last look for a second copy.
 */
import type { Bound } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import { failed } from '../../agents/base/results.ts'
import { mountOf } from '../../agents/filesystem/line.ts'
import { readMounts } from '../../agents/filesystem/mountState.ts'
import { type Group, isService, type Job, type Outcome } from '../../common/types.ts'
import { isStorage } from '../../resources/safetyClass.ts'

export interface Line {
  readonly group: Group
  readonly bounds: readonly Bound[]
  /** Whether the resource may run without this group, as one that another group has too. */
  isIndependent(at: number): boolean
}

/** Performs a job. If that mounts a file system, stops the later services of the line that run already. */
export async function stoppingEarlyServices(
  job: Job,
  { group, bounds, isIndependent }: Line,
  host: Host,
  perform: () => Promise<Outcome>,
): Promise<Outcome> {
  const mount = job.op === 'start' ? mountOf(group.resources[job.first]!) : undefined
  if (mount === undefined) return perform()
  const before = new Set(readMounts(host)?.map(({ id }) => id))
  const outcome = await perform()
  if (!outcome.ok || !readMounts(host)?.some(({ id }) => !before.has(id))) return outcome
  const later = group.resources.flatMap((resource, at) =>
    at > job.last && isService(resource) && !isStorage(resource) && !isIndependent(at) ? bounds[at]! : [],
  )
  const seen = await Promise.all(later.map(bound => host.alone(bound.resource, () => bound.monitor(host, 'probe'))))
  for (const [at, bound] of [...later.entries()].reverse()) {
    const { status, blind } = seen[at]!
    if (status === 'stopped' || blind) continue
    const early = `${bound.resource} was started before ${mount.directory} was mounted`
    host.note(`${early}, so it is stopped first`)
    const stop = await host.alone(bound.resource, () => bound.stop(host))
    // With an unclear status, nothing shows that it runs. Its start reports what is wrong with it.
    if (!stop.ok && status === 'running')
      return failed(`${group.resources[job.first]!.name}: ${early}, and cannot be stopped: ${stop.why}`)
  }
  return outcome
}
