/** The resources of a forecast: how long their starts and stops take, how they fail, and when Tandem notices that. */
import type { Model } from '../common/model.ts'
import { type GroupName, isHealthCheck, type Job, type NodeId } from '../common/types.ts'
import { isInMaintenance } from '../core/suspension.ts'
import { judgeLater, undecidedLater } from './hosts/checks.ts'
import { end, type Instance, instancesOf, isLive } from './hosts/machine.ts'
import type { SimHost, World } from './hosts/types.ts'
import { groupWith } from './parts.ts'
import type { Action, ResourceState } from './types.ts'

/** dead: the resource has stopped working, and no stop has succeeded since. */
type Fault = 'dead' | 'start-fails' | 'stop-fails'
type CheckAction = Extract<Action, { resource: string; node: string }>
export type ResourceAction = Exclude<Extract<Action, { resource: string }>, CheckAction>

const faultsOf: Readonly<Record<Exclude<ResourceAction['verb'], 'repair'>, readonly Fault[]>> = {
  fail: ['dead'],
  break: ['dead', 'start-fails'],
  hang: ['dead', 'stop-fails'],
  'stop-fails': ['stop-fails'],
}

const probeMs = 20
/** If Tandem cannot act on a failed check now, the next check follows after at least this time. */
const leastCheckMs = 500

export class Services {
  /** While the world is set up, starts and stops take no time. */
  isInstant = true
  /** The number of failures that a check is about to find. */
  unnoticed = 0
  /** For each resource with faults: its faults on each node. */
  private readonly faults = new Map<string, Map<string, Set<Fault>>>()
  private readonly world: World & { readonly model: Model }
  private readonly changed: () => void

  constructor(world: World & { readonly model: Model }, changed: () => void) {
    this.world = world
    this.changed = changed
  }

  /** The resources that wait for a repair. */
  get broken(): readonly string[] {
    const needsRepair = (faults: ReadonlySet<Fault>): boolean => faults.has('start-fails') || faults.has('stop-fails')
    return [...this.faults].flatMap(([resource, nodes]) => ([...nodes.values()].some(needsRepair) ? resource : []))
  }

  /** Several addresses in one job are added or removed together, so the job takes as long as the slowest. */
  jobMs({ group, op, first, last }: Job): number {
    if (this.isInstant) return 1
    if (op === 'probe') return probeMs
    const { resources } = this.world.model.groups.find(({ name }) => name === group)!
    return Math.max(1, ...resources.slice(first, last + 1).map(resource => resource[op].ms))
  }

  /** Sets how the agents of the host behave in the job that begins now. */
  prepare(host: SimHost, { group, op, first }: Job): void {
    const faults = this.faultsOn(host, host.groupOf(group).resources[first]!.name)
    const failure = op === 'start' ? 'start-fails' : 'stop-fails'
    const fails = op !== 'probe' && faults?.has(failure)
    host.agents.behaviour = fails ? failure : 'well'
    if (op === 'start' && fails) faults!.add('dead')
    else if (op === 'start') faults?.delete('dead')
    this.changed()
  }

  perform({ verb, resource }: ResourceAction): void {
    const { name, resources } = groupWith(this.world.model, resource)!
    const group = name as GroupName
    const at = resources.findIndex(one => one.name === resource)
    for (const host of this.world.hosts) {
      const instance = instancesOf(host.machine, this.world.groupOf(group))[at]!
      if (verb === 'repair') {
        if (this.faultsOn(host, resource)?.has('dead')) end(instance)
      } else if (this.statesOn(host, group)[at] !== 'running') continue
      else if (resources[at]!.network !== undefined) this.removeAddress(host, group, at, resources[at]!.start.ms)
      else {
        this.addFaults(host, resource, faultsOf[verb])
        if (verb === 'fail' || verb === 'break') end(instance)
        if (verb !== 'stop-fails') this.check(host, group, at, resources[at]!.noticeMs)
      }
    }
    if (verb === 'repair') this.faults.delete(resource)
    this.changed()
  }

  /** Lets a `healthy::` check fail or pass on one node. The manager learns of it after `fall` or `rise` checks. */
  setCheck({ verb, resource, node }: CheckAction): void {
    const host = this.world.host(node as NodeId)
    host.agents.sick[verb === 'sicken' ? 'add' : 'delete'](resource)
    for (const { name, resources } of this.world.model.groups) {
      const { noticeMs, recoverMs, waverMs: undecidedMs } = resources.find(one => one.name === resource) ?? {}
      const afterMs = verb === 'sicken' ? noticeMs : recoverMs
      if (afterMs === undefined) continue
      this.unnoticed++
      this.world.after(afterMs, () => this.unnoticed--)
      const group = this.world.groupOf(name as GroupName)
      if (verb === 'sicken' && undecidedMs !== undefined) undecidedLater(host, group, undecidedMs)
      judgeLater(host, group, afterMs)
    }
  }

  addFaults({ node }: SimHost, resource: string, faults: readonly Fault[]): void {
    const nodes = this.faults.get(resource) ?? new Map<string, Set<Fault>>()
    this.faults.set(resource, nodes.set(node, new Set([...(nodes.get(node) ?? []), ...faults])))
  }

  /** The true state of each resource of the group on that host. */
  statesOn(host: SimHost, name: GroupName): readonly ResourceState[] {
    const group = this.world.groupOf(name)
    const job = host.agents.jobs.get(name)
    const run = host.manager?.cluster.groups.get(name)?.run
    const stateOf = (instance: Instance, at: number): ResourceState => {
      if (isHealthCheck(group.resources[at]!)) {
        if (host.powered && host.agents.sick.has(group.resources[at]!.name)) return 'failed'
        return (group.resources.every(isHealthCheck) ? (run?.up ?? 0) > at : isLive(instance, this.world.nowMs))
          ? 'running'
          : 'stopped'
      }
      if (job !== undefined && job.op !== 'probe' && at >= job.first && at <= job.last)
        return job.op === 'start' ? 'starting' : 'stopping'
      const isDead = this.faultsOn(host, group.resources[at]!.name)?.has('dead')
      if (isLive(instance, this.world.nowMs)) return isDead ? 'failed' : 'running'
      return isDead && run?.known && run.up > at ? 'failed' : 'stopped'
    }
    return instancesOf(host.machine, group).map(stateOf)
  }

  /** The kernel reports a removed address at once, and the agent adds it again. The core takes no part in that. */
  private removeAddress(host: SimHost, group: GroupName, at: number, afterMs: number): void {
    const { manager, agents, machine } = host
    const instance = instancesOf(machine, this.world.groupOf(group))[at]!
    const { untilMs } = instance
    // An address without a lease is not renewed, so ask the manager whether it still wants it.
    const isWanted = (): boolean =>
      untilMs === Number.POSITIVE_INFINITY
        ? manager!.cluster.groups.get(group)!.run.up > at && agents.jobs.get(group)?.op !== 'stop'
        : instance.renewed
    instance.untilMs = this.world.nowMs
    this.world.after(afterMs, () => {
      if (host.manager === manager && manager?.paused === false && isWanted())
        instance.untilMs = Math.max(instance.untilMs, untilMs)
      this.changed()
    })
  }

  private faultsOn({ node }: SimHost, resource: string): Set<Fault> | undefined {
    return this.faults.get(resource)?.get(node)
  }

  /** Simulates the check that finds a failed resource, like `src/daemon/resources/monitors.ts`. */
  private check(host: SimHost, group: GroupName, at: number, afterMs: number | undefined, isFirst = true): void {
    if (afterMs === undefined) return
    if (isFirst) this.unnoticed++
    this.world.after(afterMs, () => {
      if (isFirst) this.unnoticed--
      const c = host.manager?.cluster
      const run = c?.groups.get(group)?.run
      if (c === undefined || run === undefined || run.up <= at || this.statesOn(host, group)[at] === 'running') return
      if (host.manager!.paused || run.job !== undefined || run.failed !== undefined || isInMaintenance(c, group))
        this.check(host, group, at, Math.max(afterMs, leastCheckMs), false)
      else host.feed({ type: 'resource-failed', group, at, why: 'it does not run' })
    })
  }
}
