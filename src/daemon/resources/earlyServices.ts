/**
 * A service that runs when its file system is mounted goes on using the folder below it. So it must stop, and its own start follows.
 * Another unit, a socket or a job of cron may have started it at any time, also after the last look for a second copy.
 *
 * It may stop in order only before the mount. Afterwards it would write to both folders: PostgreSQL opens its control file by the full
 * path, and after that the real data do not start any more. So from then on it is killed.
 */
import type { Bound } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import { done, failed, type Seen } from '../../agents/base/results.ts'
import { mountOf } from '../../agents/filesystem/line.ts'
import { readMounts } from '../../agents/filesystem/mountState.ts'
import { type Group, isService, type Job, type Outcome, type ProbeStatus } from '../../common/types.ts'
import { isStorage } from '../../resources/safetyClass.ts'

export interface EarlyLine {
  readonly group: Group
  readonly bounds: readonly Bound[]
  /** Whether the resource may run without this group, as one that another group has too. */
  isIndependent(at: number): boolean
}

/** Performs a job. If that mounts a file system, ends the later services of the line that run already. */
export async function stoppingEarlyServices(
  job: Job,
  { group, bounds, isIndependent }: EarlyLine,
  host: Host,
  perform: () => Promise<Outcome>,
): Promise<Outcome> {
  const mount = job.op === 'start' ? mountOf(group.resources[job.first]!) : undefined
  if (mount === undefined) return perform()
  const later = group.resources.flatMap((resource, at) =>
    at > job.last && isService(resource) && !isStorage(resource) && !isIndependent(at) ? bounds[at]! : [],
  )
  const probe = (bound: Bound): Promise<Seen> => host.alone(bound.resource, () => bound.monitor(host, 'probe'))

  async function running(): Promise<(readonly [Bound, ProbeStatus])[]> {
    const seen = await Promise.all(later.map(probe))
    return seen.flatMap(({ status, blind }, at) =>
      status === 'stopped' || blind ? [] : [[later[at]!, status] as const],
    )
  }

  async function end(
    services: readonly (readonly [Bound, ProbeStatus])[],
    how: 'stopped' | 'killed',
  ): Promise<Outcome> {
    for (const [bound, status] of services.toReversed()) {
      const early = `${bound.resource} was started before ${mount!.directory} was mounted`
      host.note(`${early}, so it is ${bound.kill ? how : 'stopped'} first`)
      const killed = (how === 'killed' && (await bound.kill?.(host))) || done
      const stop = killed.ok ? await host.alone(bound.resource, () => bound.stop(host)) : killed
      // With an unclear status, nothing shows that it runs. Its start reports what is wrong with it.
      if (!stop.ok && status === 'running')
        return failed(`${group.resources[job.first]!.name}: ${early}, and cannot be stopped: ${stop.why}`)
    }
    return done
  }

  const early = await running()
  if (early.length > 0 && (await probe(bounds[job.first]!)).status === 'stopped') {
    const ended = await end(early, 'stopped')
    if (!ended.ok) return ended
  }
  const before = new Set(readMounts(host)?.map(({ id }) => id))
  const outcome = await perform()
  if (!outcome.ok || !readMounts(host)?.some(({ id }) => !before.has(id))) return outcome
  const ended = await end(await running(), 'killed')
  return ended.ok ? outcome : ended
}
