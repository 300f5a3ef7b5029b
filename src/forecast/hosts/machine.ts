/** Models which resources actually run on a host, and when its addresses expire. The manager's view may differ from this. */

import { leaseSeconds } from '../../common/lease.ts'
import { type Group, isHealthCheck, type NodeId, type Timing } from '../../common/types.ts'
import { chance, type Random } from './random.ts'

/** The actual state of one resource on one host. */
export interface Instance {
  /** Until when the resource runs. Minus infinity: it does not run. Infinity: it runs until it is stopped. */
  untilMs: number
  /** When the resource began to run. */
  sinceMs: number
  /** An agent reported a stop, but the resource still runs. No daemon can know that, so the rule checks ignore the resource. */
  misreported: boolean
  /** The pid file of the service is gone. The init script then cannot stop the service, and reports its status as stopped. */
  lostPid: boolean
  /** True if the running manager wants this address here, and adds it again if it may. */
  renewed: boolean
  /** True if the renewer extends its lease. That outlasts a manager. */
  kept: boolean
  /** The value that `Machine.unheardPeers` had when the lifetime of this address was last set or renewed. */
  unheardPeers: ReadonlySet<NodeId>
}

export interface Machine {
  /** The state of each resource, by resource name. Groups are not the key, because nodes may group the resources differently. */
  readonly instances: Map<string, Instance>
  /** The daemons allow this host to keep its addresses until this time. */
  allowedMs: number
  /** The peers that this host did not hear when `allowedMs` was set. */
  unheardPeers: ReadonlySet<NodeId>
  hasRenewer: boolean
}

export const newMachine = (): Machine => ({
  instances: new Map(),
  allowedMs: Number.NEGATIVE_INFINITY,
  unheardPeers: new Set(),
  hasRenewer: true,
})

const notLive = (): Instance => ({
  untilMs: Number.NEGATIVE_INFINITY,
  sinceMs: 0,
  misreported: false,
  lostPid: false,
  renewed: false,
  kept: false,
  unheardPeers: new Set(),
})

/**
 * Returns one instance for each resource of a group, in the same order. A `healthy::` check is nothing that could run, so it gets the
 * instance of the first real resource.
 */
export function instancesOf({ instances }: Machine, { resources }: Group): readonly Instance[] {
  return resources.map(resource => {
    const { name } = isHealthCheck(resource) ? (resources.find(one => !isHealthCheck(one)) ?? resource) : resource
    const instance = instances.get(name) ?? notLive()
    instances.set(name, instance)
    return instance
  })
}

export const isLive = (instance: Instance, nowMs: number): boolean => instance.untilMs > nowMs

/** True if the resource runs, and its agent has not falsely reported it as stopped. */
export const isHeld = (instance: Instance, nowMs: number): boolean => isLive(instance, nowMs) && !instance.misreported

/** Marks all resources of the host as stopped, as after a loss of power. */
export function endAll(machine: Machine): void {
  for (const instance of machine.instances.values()) end(instance)
  machine.allowedMs = Number.NEGATIVE_INFINITY
}

export function end(instance: Instance): void {
  instance.untilMs = Number.NEGATIVE_INFINITY
  instance.misreported = false
  instance.lostPid = false
  instance.renewed = false
  instance.kept = false
}

/** Marks a resource as running until it is stopped. */
export function begin(instance: Instance, nowMs: number): void {
  if (!isHeld(instance, nowMs)) instance.sinceMs = nowMs
  instance.untilMs = Number.POSITIVE_INFINITY
  instance.misreported = false
}

/**
 * Adds or renews an address with a lease (limited lifetime), like `ip addr replace ... valid_lft`. A lease lasts whole seconds. The
 * kernel removes an expired address late, by up to 1.25 s plus an eighth of the lease. An exact lease is late by milliseconds.
 *
 * The lease must end by `machine.allowedMs`, or by `longerMs` if that is later. If this leaves too little, the function
 * changes nothing and returns false.
 */
export function lease(
  machine: Machine,
  instance: Instance,
  timing: Timing,
  nowMs: number,
  random: Random,
  longerMs = Number.NEGATIVE_INFINITY,
): boolean {
  if (leaseSeconds(timing) === 0) {
    begin(instance, nowMs)
    instance.kept = false
    return true
  }
  const granted = grantedLease(timing, Math.max(machine.allowedMs, longerMs) - nowMs)
  if (granted === undefined) return false
  const { lastsMs, maxDelayMs } = granted
  const delayMs = chance(random, 0.3) ? maxDelayMs : random() * maxDelayMs
  if (!isHeld(instance, nowMs)) instance.sinceMs = nowMs
  instance.untilMs = nowMs + lastsMs + delayMs
  instance.misreported = false
  instance.kept = true
  instance.unheardPeers = machine.unheardPeers
  return true
}

/** The lease that the kernel gives if the manager allows `allowedMs`, and how late it can end; undefined: none. */
export function grantedLease(timing: Timing, allowedMs: number): { lastsMs: number; maxDelayMs: number } | undefined {
  if (timing.exactLease) return allowedMs < 1 ? undefined : { lastsMs: allowedMs, maxDelayMs: exactDelayMs }
  const seconds = Math.min(leaseSeconds(timing), Math.floor(allowedMs / 1_000))
  return seconds < 1 ? undefined : { lastsMs: seconds * 1_000, maxDelayMs: kernelDelayMs(seconds) }
}

const exactDelayMs = 40
export const kernelDelayMs = (seconds: number): number => 1_250 + (seconds * 1_000) / 8
