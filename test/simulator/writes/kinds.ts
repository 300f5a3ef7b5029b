/** The resources whose data the simulator follows. */

import type { Resource } from '../../../src/common/types.ts'
import type { SimulatedWorld } from '../world.ts'
import { SemiSyncDatabase } from './database.ts'
import { DrbdWithHandler, DrbdWithQuorum } from './drbd.ts'
import { KeptFolder } from './folder.ts'
import { type Replication, tickMs } from './replication.ts'

const kinds = [
  { begins: 'drbddisk::quorum', Kind: DrbdWithQuorum, facts: { holdsData: true, replicates: true } },
  { begins: 'drbddisk::', Kind: DrbdWithHandler, facts: { holdsData: true, replicates: true } },
  {
    begins: 'mysqlrole::',
    Kind: SemiSyncDatabase,
    facts: { holdsData: true, isDatabase: true, waitsForReplica: true },
  },
  { begins: 'keep::', Kind: KeptFolder, facts: {} },
] as const

const kindOf = (name: string) => kinds.find(({ begins }) => name.startsWith(begins))

export function dataResource(name: string): Resource {
  const [agent = '', ...args] = name.split('::')
  const facts = kindOf(name)?.facts
  return { name, agent, args, address: false, ...(facts && { facts }) }
}

/** Starts the replication and the client for each resource that was made by `dataResource`. */
export function startData(world: SimulatedWorld): readonly Replication[] {
  const all = world.files.groups.flatMap(group =>
    group.resources.flatMap(resource => {
      const kind = kindOf(resource.name)
      return kind !== undefined && kind.facts === resource.facts ? new kind.Kind(world, group, resource) : []
    }),
  )
  const tick = (): void => {
    for (const data of all) data.tick()
    world.restores.tick()
    world.after(tickMs, tick)
  }
  if (all.length > 0) world.after(tickMs, tick)
  return all
}
