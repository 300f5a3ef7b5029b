/** How the simulated agents and DRBD's handler speak with the real code of a manager. */

import type { ClusterView, OwnCopy } from '../../../src/agents/base/clusterView.ts'
import type { CopiesInCluster } from '../../../src/agents/base/copies.ts'
import { clusterView, copiesInCluster, ownCopies } from '../../../src/daemon/resources/clusterView.ts'
import { type StatusFacts, statusOf } from '../../../src/daemon/status/status.ts'
import { type FenceAnswer, fenceAnswer, fenceCodes, needsRecord } from '../../../src/features/drbd/fenceAnswer.ts'
import type { SimHost } from '../../../src/forecast/hosts/types.ts'
import type { Status } from '../../../src/protocol/status.ts'
import type { Copy, Replication } from './replication.ts'

export function clusterOn(host: SimHost): CopiesInCluster & ClusterView {
  const { manager } = host // it may end at any event
  const state = () => manager!.cluster
  return {
    ...clusterView(state),
    ...copiesInCluster(
      host.node,
      state,
      event => host.feed(event),
      () => host.localMs,
    ),
  }
}

export function ownCopyOn(host: SimHost, resource: string): OwnCopy | undefined {
  const { manager } = host
  return ownCopies(
    () => manager!.cluster,
    event => host.feed(event),
  )(resource)
}

/** @param writes the copy is primary, and nothing but the other copy could hold its writes up. */
export function reportCopy(data: Replication, copy: Copy, writes: boolean): void {
  const { host } = copy
  const { world } = data
  if (host.manager === undefined) return
  const lone = world.unreplicated.get(host) ?? new Set()
  world.unreplicated.set(host, lone)
  lone[writes && copy.link === undefined ? 'add' : 'delete'](data)
  const cluster = clusterOn(host).records
  const syncReport = cluster?.syncReport(data.group.name)
  if (!data.isInSync(copy) && writes && syncReport !== 'alone') cluster?.goAlone(data.group.name)
  // The answer of the kernel takes a moment, and the handler may ask meanwhile.
  const { localMs, manager } = host
  if (cluster !== undefined && data.isInSync(copy) && syncReport !== 'in-sync')
    world.after(data.syncCheckMs(), () => host.manager === manager && cluster.foundInSync(data.group.name, localMs))
  if (host.manager !== undefined && lone.size > 0 !== host.manager.cluster.flags.has('unreplicated'))
    host.feed({ type: 'flags', flags: lone.size > 0 ? ['unreplicated'] : [] })
}

const none = () => undefined

/** What `tandem status --json` says, without the facts that only a real daemon has. */
export function fullStatus(host: SimHost, copies: object = {}): Status {
  const around = {
    nowMs: host.localMs,
    time: new Date(0),
    beat: { state: 'unknown', lateMaxMs: 0 },
    copies,
    links: () => [],
    ears: {},
    newCopyCommand: (resource: string) => `erase ${resource}`,
    ...{ leaseS: none, sinceMs: none, formerOwner: none, closedLinks: [], troubles: [], outside: [], standing: [] },
  } as unknown as StatusFacts
  return statusOf(host.manager!.cluster, around)
}

/** One question of `tandem-drbd-fence`. */
export function handlerAnswer(data: Replication, copy: Copy, waitedMs: number, disk: string): FenceAnswer {
  const { host } = copy
  if (host.manager?.paused !== false) return { later: fenceCodes.unknown, why: 'tandemd does not answer' }
  const resource = data.resource.args[0]!
  const drbd = [{ resource, group: data.group.name, role: copy.isPrimary ? 'Primary' : 'Secondary', disk, peers: [] }]
  const [status, peer] = [fullStatus(host, { drbd }), data.other(copy).host.node]
  const alone = needsRecord(status, peer, resource) ? clusterOn(host).records!.goAlone(data.group.name) : undefined
  return fenceAnswer(status, peer, resource, waitedMs, true, alone)
}
