/**
 * Groups with a resource that failed here: where they go, and when this node may run them again.
 *
 * This node remembers failures when its manager restarts, for example after an upgrade, because such a restart does not repair the
 * resource. A reboot clears them.
 */
import type { Group, GroupName, NodeId, Retry } from '../common/types.ts'
import {
  failureLimitsOf,
  forgetAtMs,
  forgetFailures,
  holds,
  noRetry,
  type Run,
  unknown,
  withoutFailedFlag,
} from '../resources/run.ts'
import { claimOf } from './claims.ts'
import type { GroupFailures, Saved } from './events.ts'
import { isFit, successors } from './hosting.ts'
import { leaderOf } from './sharedDevices.ts'
import { type Cluster, withGroup } from './state.ts'

/** The node that gets a group after a resource has failed too often here; undefined: no other node can take it. */
export function successorAfterFailures(c: Cluster, group: Group): NodeId | undefined {
  if (leaderOf(c, group) !== undefined) return undefined
  const { givenUp, live, staysHere } = c.groups.get(group.name)!.run
  if (staysHere && live > 0) return undefined
  const failedOn = group.homes.filter(node => node === c.config.self || claimOf(c, group, node)?.failed)
  if (givenUp === undefined || failedOn.length > failureLimitsOf(group.resources[givenUp]!).failoverLimit)
    return undefined
  const [best] = successors(c, group)
  // Stop the resources that still run here only if the other node is ready to start the group.
  return live > 0 && best && !isFit(c, group, best, 'resource-failed') ? undefined : best
}

/** Forgets failures here that have expired or were repaired, while another node runs the group. Otherwise see `retries.ts`. */
export function expireFailures(c: Cluster, group: Group, nowMs: number): Cluster {
  const state = c.groups.get(group.name)!
  const atMs = forgetAtMs(state.run, group)
  const { repaired } = state.run.retry
  if (atMs === undefined || (nowMs < atMs && !repaired)) return c // rule: failures-expire
  if (holds(state.run) || state.assignment.owner === c.config.self) return c
  const owner = c.members.peers.get(state.assignment.owner)
  const there = owner?.report?.claims.get(group.name)
  // The start on a sick owner may wait for its check until the time limit. This node is well again, and must be a successor before that.
  const waitsThere = repaired && there?.state === 'starting' && there.sick // rule: repair-counts-beside-sick-start
  if (owner?.health !== 'up' || !(there?.state === 'running' || waitsThere)) return c
  return withGroup(c, group.name, {
    run: repaired ? withoutFailedFlag(state.run) : forgetFailures(state.run),
  })
}

/** The failures of all groups in the form in which they are saved. Returns the map that is on disk if nothing has changed. */
export function failuresToSave({ config, disk, groups }: Cluster): Saved['failures'] {
  const kept = disk.saved.failures
  const found: (readonly [GroupName, GroupFailures])[] = []
  for (const group of config.groups) {
    const now = failuresOf(group, groups.get(group.name)!.run)
    if (now === undefined) continue
    const before = kept.get(group.name)
    found.push([group.name, before !== undefined && sameFailures(before, now) ? before : now])
  }
  const same = found.length === kept.size && found.every(([name, now]) => kept.get(name) === now)
  return same ? kept : new Map(found)
}

function failuresOf(
  { resources }: Group,
  { failed, blocked, givenUp, failures, retry }: Run,
): GroupFailures | undefined {
  if (failed === undefined && blocked === undefined && failures.length === 0 && retry === noRetry) return undefined
  return {
    failed,
    blocked,
    givenUp: givenUp === undefined ? undefined : resources[givenUp]!.name,
    failures: failures.map(({ at, atMs }) => ({ resource: resources[at]!.name, atMs })),
    retry, // rule: attempts-survive-restart
  }
}

const sameFailures = (a: GroupFailures, b: GroupFailures): boolean =>
  a.failed === b.failed &&
  a.blocked === b.blocked &&
  a.givenUp === b.givenUp &&
  a.retry === b.retry &&
  a.failures.length === b.failures.length &&
  a.failures.every(({ resource, atMs }, at) => resource === b.failures[at]!.resource && atMs === b.failures[at]!.atMs)

/**
 * The state of a group when the manager starts, with its saved failures. Failures of resources that haresources no longer lists
 * are dropped.
 */
export function runAtStart({ name, resources }: Group, saved: Saved): Run {
  const kept = saved.failures.get(name)
  if (kept === undefined) return unknown
  const indexOf = (resource: string): number => resources.findIndex(one => one.name === resource)
  const failures = kept.failures.flatMap(({ resource, atMs }) => {
    const at = indexOf(resource)
    return at < 0 ? [] : [{ at, atMs }]
  })
  const { failed, blocked } = kept
  const retry = kept.retry ?? retryOf(failed, resources)
  const usedStorage = failed !== undefined && retry.returnTo === undefined
  if (kept.givenUp === undefined) return { ...unknown, failures, failed, blocked, retry, usedStorage }
  const givenUp = indexOf(kept.givenUp)
  if (givenUp < 0) return { ...unknown, blocked, retry: { attempts: retry.attempts, stopOf: retry.stopOf } }
  return { ...unknown, failures, failed, blocked, givenUp, retry, usedStorage }
}

/** A state file of an earlier release may have only the reason for a failure. That of a failed start begins with the names of its resources. */
function retryOf(failed: string | undefined, resources: Group['resources']): Retry {
  if (failed === undefined || resources.some(({ name }) => failed.startsWith(`${name} failed`))) return noRetry
  const named = resources.find(({ name }) => failed.startsWith(`${name}: `) || failed.startsWith(`${name} `))
  return {
    attempts: 0,
    startOf: (named ?? resources[0])?.name,
    killed: /still running after [\d.]+ s, killed|killed at its time limit/.test(failed),
  }
}
