/** A resource with a check in agents.ini has started only when that check passes. */

import { failed } from '../../agents/base/results.ts'
import { untilWorks } from '../../agents/check/check.ts'
import { type Group, isHealthCheck, type Job, type Outcome } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { wanted } from '../../core/decide.ts'
import type { Cluster } from '../../core/state.ts'
import { ownMs } from '../../system/clock.ts'
import { type LocalResources, safely } from './localResources.ts'

/** How often a waiting start looks whether its group is still to run here. */
const wantedEveryMs = 100

/** Returns a `perform` whose starts wait for the checks of their resources. */
export function withCheckedStarts(
  { perform, boundAt, host }: Pick<LocalResources, 'perform' | 'boundAt' | 'host'>,
  { groups, operations }: Pick<Settings, 'groups' | 'operations'>,
  state: () => Cluster,
): LocalResources['perform'] {
  async function wait(group: Group, job: Job, beganMs: number, unwanted: AbortSignal): Promise<Outcome | undefined> {
    for (let at = job.first; at <= job.last; at++) {
      const resource = group.resources[at]!
      const own = operations.get(resource.name)
      if (own?.check === undefined || isHealthCheck(resource)) continue
      const outcome = await safely(() => untilWorks(boundAt(group, at), own, host, { beganMs, unwanted }), failed)
      if (!outcome.ok) return failed(`${resource.name}: ${outcome.why}`)
    }
    return undefined
  }

  async function performChecked(job: Job): Promise<Outcome> {
    const beganMs = ownMs(host.clock)
    const outcome = await perform(job)
    if (job.op !== 'start' || !outcome.ok) return outcome
    const group = groups.find(({ name }) => name === job.group)!
    const unwanted = new AbortController()
    let cancel = (): void => {}
    // No stop can begin while a start waits. A node that is cut off has only seconds for it, and an operator should not wait minutes.
    function look(): void {
      if (wanted(state(), group) !== 'stop') cancel = host.clock.after(wantedEveryMs, look)
      else unwanted.abort()
    }
    look()
    const failure = await wait(group, job, beganMs, unwanted.signal)
    cancel()
    return failure ?? outcome
  }

  return [...operations.values()].some(({ check }) => check) ? performChecked : perform
}
