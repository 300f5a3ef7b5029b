/**
 * Simulates the agents (scripts that start, stop and check resources) of one host. They take time, and they can fail, hang until
 * they are killed, or report a wrong result.
 */
import { type Group, isHealthCheck, type Job, type Outcome, type ProbeStatus } from '../../common/types.ts'
import { begin, end, type Instance, instancesOf, isHeld, isLive, lease } from './machine.ts'
import { chance } from './random.ts'
import { allowAddresses, tellKept } from './renewer.ts'
import type { AgentBehaviour, Manager, SimHost } from './types.ts'

const timeoutMs = 10_000
const failed = (why: string): Outcome => ({ ok: false, why })

/** Runs a job (a start, stop or status check of resources) and reports its outcome to the manager. */
export function runJob(host: SimHost, manager: Manager, job: Job): void {
  const { agents, files, machine, random, world } = host
  const group = host.groupOf(job.group)
  const resources = group.resources.slice(job.first, job.last + 1)
  const instances = instancesOf(machine, group).slice(job.first, job.last + 1)
  const isAffected = agents.only === undefined || resources.some(({ name }) => name === agents.only)
  const behaviour = isAffected ? agents.behaviour : 'well'
  const tookMs = world.jobMs(job, host)
  agents.jobs.set(job.group, job)
  const isOver = (): boolean => host.manager !== manager || agents.jobs.get(job.group) !== job
  const finish = (afterMs: number, outcomeOf: () => Outcome): void =>
    world.after(afterMs, () => {
      if (isOver()) return
      const outcome = outcomeOf()
      agents.jobs.delete(job.group)
      host.feed({ type: 'done', job: job.id, outcome })
    })
  if (job.op !== 'probe' && resources.every(isHealthCheck)) return finish(1, () => ({ ok: true }))
  switch (job.op) {
    case 'probe':
      return finish(tookMs, () => probe(host, group, instances, behaviour))
    case 'start': {
      const { address } = group.resources[job.first]!
      if (!address) {
        for (const instance of instances) {
          begin(instance, world.nowMs)
          world.rules.resourceAppeared(host, job.group)
        }
      }
      if (behaviour === 'start-hangs')
        return finish(timeoutMs, () => ({ ...failed('no answer, killed at its time limit'), isKilled: true }))
      if (address) {
        const atMs = tookMs * random()
        allowAddresses(host, job.holdUntilMs)
        world.after(atMs, () => {
          if (isOver() || behaviour === 'start-fails') return
          for (const instance of instances)
            if (lease(machine, instance, files.timing, world.nowMs, random)) {
              instance.renewed = instance.kept
              world.rules.resourceAppeared(host, job.group)
            }
          tellKept(host)
        })
      }
      return finish(tookMs, () => start(host, instances, behaviour))
    }
    case 'stop':
      // From the beginning of a stop, the lifetime of an address is no longer renewed. The real address agent does the same.
      for (const instance of instances) instance.renewed = instance.kept = false
      if (group.resources[job.first]!.address) tellKept(host)
      if (behaviour === 'stop-hangs') return finish(timeoutMs, () => failed('no answer, killed'))
      return finish(tookMs, () => stop(host, instances, behaviour))
  }
}

function start({ random, world }: SimHost, instances: readonly Instance[], behaviour: AgentBehaviour): Outcome {
  if (behaviour === 'start-fails') {
    if (chance(random, 0.5)) for (const instance of instances) end(instance)
    return failed('the agent reported a failure')
  }
  if (behaviour === 'start-lies') return failed('the agent reported a failure, but the resource runs')
  return instances.every(instance => isLive(instance, world.nowMs))
    ? { ok: true }
    : failed('the address could be held for less than a second')
}

function stop({ world }: SimHost, instances: readonly Instance[], behaviour: AgentBehaviour): Outcome {
  if (behaviour === 'stop-fails' || instances.some(({ lostPid }) => lostPid)) return failed('it does not stop')
  for (const instance of instances) {
    if (behaviour === 'stop-lies') instance.misreported = isLive(instance, world.nowMs)
    else end(instance)
  }
  return { ok: true }
}

function probe(host: SimHost, group: Group, instances: readonly Instance[], behaviour: AgentBehaviour): Outcome {
  if (behaviour === 'probe-fails') return failed('the monitor cannot be run')
  const statuses = instances.map((instance, at): ProbeStatus => {
    if (isHealthCheck(group.resources[at]!)) return 'stopped'
    if (behaviour === 'probe-unknown' && chance(host.random, 0.7)) return 'unknown'
    if (instance.lostPid) {
      // Without its pid file, the running service is reported as stopped. The manager can know that this is wrong only if it has
      // saved that a stop failed. Otherwise mark the service as misreported, so that the rule checks ignore it.
      instance.misreported = host.disk.saved?.failures.get(group.name)?.blocked === undefined
      instance.lostPid = !instance.misreported
      return 'stopped'
    }
    const held = isHeld(instance, host.world.nowMs)
    if (held && group.resources[at]!.address) {
      instance.renewed = true // the manager has found the address
    }
    return held ? 'running' : 'stopped'
  })
  return { ok: true, statuses }
}

/** Kills the running agents when their manager ends. Chance decides whether each interrupted start or stop has taken effect. */
export function killAgents(host: SimHost): void {
  const { agents, machine, random } = host
  for (const job of agents.jobs.values()) {
    const group = host.groupOf(job.group)
    if (isHealthCheck(group.resources[job.first]!)) continue
    for (const instance of instancesOf(machine, group).slice(job.first, job.last + 1)) {
      if (job.op === 'probe' || !chance(random, 0.5)) continue
      if (job.op === 'stop' || !group.resources[job.first]!.address) end(instance)
    }
  }
  agents.jobs.clear()
  for (const instance of machine.instances.values()) instance.renewed = false
}
