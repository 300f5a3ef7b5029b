/** Passes each effect that the core returns to the part that performs it. */
import type { Job } from '../common/types.ts'
import { wanted } from '../core/decide.ts'
import type { Effect } from '../core/events.ts'
import type { Cluster } from '../core/state.ts'
import type { NodeParts } from './nodeParts.ts'

export function performer(parts: NodeParts, onExit: () => void): (effect: Effect) => void {
  const { core, resources, network, fencer, questions, orders, hooks, disk } = parts
  return effect => {
    switch (effect.type) {
      case 'publish':
        if (!hooks.some(one => one.withholds?.(effect.report))) questions.publish(effect.report)
        return
      case 'run':
        void resources
          .perform(withPurpose(core.state(), effect.job))
          .then(outcome => core.post({ type: 'done', job: effect.job.id, outcome }))
        return
      case 'hold':
        resources.leases.usePingNodes(network.pingAddresses())
        return resources.renew(effect)
      case 'announce':
        return resources.announce(effect.group)
      case 'save':
        return disk.save(effect.saved, effect.isRoutine)
      case 'ask':
        return network.ask(effect.node, effect.groups, effect.released)
      case 'watch':
        return network.watch(effect.groups)
      case 'fence':
        return fencer.fence(effect.node, effect.holdOffMs, effect.shortMs)
      case 'answer':
        return orders.answered(effect.id, effect.answer)
      case 'note':
        return core.noted(effect.note)
      case 'exit':
        return onExit()
    }
  }
}

/** Connections outlast a restart in place. A node that is cut off has no time for its clients, and may get the group back. */
function withPurpose(c: Cluster, job: Job): Job {
  const group = job.op === 'stop' ? c.config.groups.find(({ name }) => name === job.group) : undefined
  return group && !c.standing.isolated && wanted(c, group) === 'stop' ? { ...job, isLeaving: true } : job
}
