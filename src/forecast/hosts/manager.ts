/** Simulates the manager process of a host. It runs the real decision code, and can be paused and killed. */
import type { Group } from '../../common/types.ts'
import type { Effect, Event } from '../../core/events.ts'
import { leaseTerms } from '../../core/heldAddresses.ts'
import { nextStepMs, step } from '../../core/step.ts'
import { sameTerms } from '../../membership/beatState.ts'
import { killAgents, runJob } from './agents.ts'
import { pipeLimit, sendToBeat } from './beat.ts'
import { save } from './disk.ts'
import { instancesOf, isLive, lease } from './machine.ts'
import { allowAddresses, tellKept } from './renewer.ts'
import type { Manager, SimHost } from './types.ts'

export function feed(host: SimHost, event: Event): void {
  const { manager } = host
  if (manager === undefined) return
  if (manager.paused) {
    // Results of the manager's own jobs, checks and disk writes are never lost. Other events are dropped if the pipe to it is full.
    const isOwn = ['done', 'health', 'saved', 'not-saved'].includes(event.type)
    if (isOwn || manager.unread.length < pipeLimit) manager.unread.push(event)
    else manager.disconnected = true
    return
  }
  if (manager.busy) {
    manager.next.push(event)
    return
  }
  manager.busy = true
  stepManager(host, manager, event)
  manager.busy = false
  const next = manager.next.shift()
  if (next !== undefined) feed(host, next)
}

function stepManager(host: SimHost, manager: Manager, event: Event): void {
  const { world } = host
  const before = manager.cluster
  const [after, effects] = step(before, event, host.localMs)
  manager.cluster = after
  world.steps++
  world.rules.stepped(host, event, before, after)
  world.powerSwitches.look(host)
  for (const effect of effects) {
    perform(host, manager, effect)
    if (host.manager !== manager) return
  }
  tellTerms(host, manager)
  if (effects.length > 0 || event.type === 'readMark') sendToBeat(host, { type: 'alive', activeAtMs: host.localMs })
  wakeManager(host, manager)
}

export function tellTerms(host: SimHost, { cluster }: Manager): void {
  const { beat } = host
  const terms = leaseTerms(cluster)
  if (beat?.sentFiles !== host.files || sameTerms(terms, beat.sentTerms)) return
  beat.sentTerms = terms
  sendToBeat(host, { type: 'terms', terms })
}

function wakeManager(host: SimHost, manager: Manager): void {
  const atMs = Math.max(nextStepMs(manager.cluster) + host.clockZeroMs, host.world.nowMs + 1)
  if (manager.wakeAtMs <= atMs || atMs === Number.POSITIVE_INFINITY) return
  manager.wakeAtMs = atMs
  host.world.at(atMs, () => {
    if (host.manager !== manager || manager.wakeAtMs !== atMs) return
    manager.wakeAtMs = Number.POSITIVE_INFINITY
    if (manager.paused) return
    if (nextStepMs(manager.cluster) + host.clockZeroMs > host.world.nowMs) wakeManager(host, manager)
    else feed(host, { type: 'tick' })
  })
}

function perform(host: SimHost, manager: Manager, effect: Effect): void {
  const { world } = host
  switch (effect.type) {
    case 'publish':
      // Heartbeats contain numbers instead of the names of nodes and groups, and the numbers depend on the configuration files. So
      // the manager passes its status report to the heartbeat process only while both use the same version of these files.
      if (host.beat?.sentFiles === host.files)
        sendToBeat(host, { type: 'report', report: effect.report, activeAtMs: host.localMs })
      return
    case 'run':
      world.rules.jobBegins(host, effect.job)
      return (world.runJob ?? runJob)(host, manager, effect.job)
    case 'hold':
      return renewAddresses(host, effect)
    case 'save':
      return save(host, manager, effect.saved, effect.isRoutine)
    case 'answer':
      return world.rules.answered?.(host, effect.answer)
    case 'announce':
      return
    case 'exit':
      killAgents(host)
      host.manager = undefined
      host.restarts = false
      return sendToBeat(host, { type: 'end' })
    default:
      return world.request(host, effect)
  }
}

function renewAddresses(host: SimHost, { untilMs, restore, longer }: Extract<Effect, { type: 'hold' }>): void {
  const { files, machine, random, world } = host
  allowAddresses(host, untilMs)
  for (const group of files.groups) {
    const { name } = group
    const longerMs = longer?.groups.includes(name) ? longer.untilMs + host.clockZeroMs : undefined
    for (const instance of instancesOf(machine, group)) {
      if (!instance.renewed) continue
      const was = isLive(instance, world.nowMs)
      if (!was && !restore.includes(name)) continue
      const wasKept = was && instance.kept
      if (!lease(machine, instance, files.timing, world.nowMs, random, longerMs)) continue
      if (!was) world.rules.resourceAppeared(host, name)
      if (!wasKept) tellKept(host)
    }
    reportLapsed(host, group)
  }
}

/** Tells the manager whether the kernel has removed an expired address of the group. The real manager uses `ip monitor`. */
function reportLapsed(host: SimHost, group: Group): void {
  const { manager, machine, world } = host
  const is = instancesOf(machine, group).some(instance => instance.renewed && !isLive(instance, world.nowMs))
  if (manager === undefined || (manager.cluster.groups.get(group.name)?.lapsed ?? false) === is) return
  world.after(
    1,
    () => host.manager === manager && feed(host, { type: 'lapsed', group: group.name, is, isExpired: true }),
  )
}
