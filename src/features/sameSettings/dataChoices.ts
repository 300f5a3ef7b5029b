/** Compares the settings by which each node chooses the data of a group with those of the node that serves it. */
import type { Group, NodeId } from '../../common/types.ts'
import { claimOf } from '../../core/claims.ts'
import type { Cluster } from '../../core/state.ts'
import type { NodeTools } from '../../daemon/feature.ts'
import { type DataFinding, otherData } from '../../daemon/resources/otherData.ts'
import { choicesIn, type Inventory } from '../../files/inventory.ts'

export function compareChoices({ settings, facts, host }: NodeTools, c: Cluster, group: Group, own: Inventory): void {
  const { self } = settings
  const others = group.homes.filter(node => node !== self)
  const tool = host.use(otherData)

  function choicesOn(node: NodeId): ReadonlyMap<string, string> | undefined {
    const inventory = node === self ? own : facts.of(node)
    return inventory && choicesIn(inventory, settings, group)
  }

  function findingOn(server: NodeId, successor: NodeId): DataFinding | undefined {
    const theirs = choicesOn(successor)
    const differing = [...(choicesOn(server) ?? [])].filter(
      ([path, choice]) => (theirs?.get(path) ?? choice) !== choice,
    )
    return differing.length === 0 ? undefined : { server, successor, choices: Object.fromEntries(differing) }
  }

  const { owner } = c.groups.get(group.name)!.assignment
  const serves = claimOf(c, group, owner)?.state === 'running'
  if (serves && owner === self)
    void tool.tell(group.name, others.map(successor => findingOn(self, successor)).find(Boolean), false)
  else if (serves && facts.of(owner)) void tool.tell(group.name, findingOn(owner, self), true)
  // Otherwise what this node knows stays true, until it hears that the nodes agree.
  else if (others.every(node => facts.of(node) && !findingOn(node, self))) void tool.tell(group.name, undefined, true)
}
