/** Simulated resource agents. They change nothing on the machine, and every start and stop succeeds after a delay. */
import type { Group, GroupName, Job, Outcome } from '../../src/common/types.ts'

/** The number of resources of each group that count as running, from left to right. */
export type RunningResources = Map<GroupName, number>

/** The simulated duration of a job. A real node configures an address in a few ms, but for a script it must start a process. */
export const tookMs = (job: Job, group: Group): number =>
  job.op === 'probe' ? 1 : group.resources[job.first]!.address ? 3 : 20

/** Carries out the job in `running`. Returns its result. */
export function perform(running: RunningResources, job: Job, group: Group): Outcome {
  if (job.op === 'start') running.set(job.group, job.last + 1)
  if (job.op === 'stop') running.set(job.group, job.first)
  const count = running.get(job.group) ?? 0
  if (job.op !== 'probe') return { ok: true }
  return { ok: true, statuses: group.resources.map((_, at) => (at < count ? 'running' : 'stopped')) }
}
