/** Starts, stops or checks resources of one group. Consecutive service addresses are started and stopped in one batch. */
import type { Job, Outcome } from '../common/types.ts'
import { watchingDelays } from '../system/clock.ts'
import type { Bound } from './base/agent.ts'
import type { Host } from './base/host.ts'
import { done, failed, type Seen } from './base/results.ts'

/**
 * Starts, stops or checks the resources that the job names. Gives up at the first resource that fails to start or stop. Resources
 * that were started before that keep running: the code in src/core/ decides what to do with them. Never throws.
 *
 * @param bounds all resources of the group, in the order of haresources; `job.first` and `job.last` are indexes into this list.
 */
export async function performJob(job: Job, bounds: readonly Bound[], host: Host): Promise<Outcome> {
  const chosen = bounds.slice(job.first, job.last + 1)
  try {
    switch (job.op) {
      case 'start':
        return await inOrder(batches(chosen), batch => startBatch(batch, job.holdUntilMs, host))
      case 'stop':
        return await inOrder(batches(chosen).reverse(), batch => stopBatch(batch, job.isLeaving === true, host))
      case 'probe':
        return await probe(chosen, host)
    }
  } catch (error) {
    return failed(`${chosen.map(({ resource }) => resource).join(' ')}: ${(error as Error).message}`)
  }
}

/** Divides the resources into batches: consecutive service addresses together, every other resource alone. */
function batches(bounds: readonly Bound[]): Bound[][] {
  const batches: Bound[][] = []
  for (const bound of bounds) {
    const last = batches.at(-1)
    if (bound.address && last?.[0]?.address) last.push(bound)
    else batches.push([bound])
  }
  return batches
}

async function inOrder(
  batches: readonly Bound[][],
  perform: (batch: readonly Bound[]) => Promise<Outcome>,
): Promise<Outcome> {
  let outcome = done
  for (const batch of batches) {
    outcome = await perform(batch)
    if (!outcome.ok) return { ...outcome, why: `${batch.map(({ resource }) => resource).join(' ')}: ${outcome.why}` }
  }
  return outcome
}

function startBatch(batch: readonly Bound[], holdUntilMs: number | undefined, host: Host): Promise<Outcome> {
  const addresses = addressesOf(batch)
  if (addresses.length > 0) return host.addresses.add(addresses, holdUntilMs)
  const [bound] = batch
  return host.alone(bound!.resource, async () => {
    const untilMs = host.clock.nowMs() + bound!.timeouts.startMs
    const outcome = await watchingDelays(host.clock, () => bound!.start(host, { holdUntilMs }))
    // A repair gets all the time of the start, so a program that was ended sooner was only a look.
    return outcome.ok || untilMs - host.clock.nowMs() > nearLimitMs ? outcome : { ...outcome, isKilled: true }
  })
}

/** A timer may come a little early. */
const nearLimitMs = 100

function stopBatch(batch: readonly Bound[], isLeaving: boolean, host: Host): Promise<Outcome> {
  const addresses = addressesOf(batch)
  if (addresses.length > 0) return host.addresses.remove(addresses, isLeaving)
  const [bound] = batch
  return host.alone(bound!.resource, () => watchingDelays(host.clock, () => bound!.stop(host)))
}

/** Returns the status of each resource. Service addresses that are found on this node are kept from expiring from now on. */
async function probe(bounds: readonly Bound[], host: Host): Promise<Outcome> {
  const wanted = addressesOf(bounds)
  const addresses = wanted.length > 0 ? host.addresses.adopt(wanted) : Promise.resolve([])
  let nth = 0
  const seen = await Promise.all(
    bounds.map(async (bound): Promise<Seen | undefined> => {
      const at = bound.address ? nth++ : undefined
      if (at !== undefined) return (await addresses)[at]
      return host.alone(bound.resource, () => bound.monitor(host, 'probe'))
    }),
  )
  return { ok: true, statuses: seen.map(one => one?.status ?? 'unknown') }
}

const addressesOf = (batch: readonly Bound[]) => batch.flatMap(({ address }) => address ?? [])
