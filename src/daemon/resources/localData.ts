/**
 * Keeps a group with local data (`agents/localData.ts`) on the node that has served it last. Each node saves which one that is, and tells
 * the core if it is another one.
 */
import { recordOf } from '../../agents/base/startRecord.ts'
import {
  type Keeper,
  keepersIn,
  type LocalDataRecord,
  localFolderOf,
  readRecord,
  recordFileOf,
  sayLocalData,
} from '../../agents/localData.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Group, NodeId } from '../../common/types.ts'
import { claimOf } from '../../core/claims.ts'
import type { Event } from '../../core/events.ts'
import { isInContact } from '../../core/newestData.ts'
import { release06, releaseOf } from '../../core/releases.ts'
import type { Cluster } from '../../core/state.ts'
import type { Finding } from '../../protocol/status.ts'
import type { LocalResources } from './localResources.ts'
import type { MonitorOptions } from './monitors.ts'
import { ending, repeat } from './repeat.ts'

export interface LocalDataOptions extends Pick<MonitorOptions, 'groups' | 'clock' | 'state' | 'say'> {
  readonly resources: Pick<LocalResources, 'host' | 'boundAt'>
  post(event: Event): void
}

const followMs = 500
/** An administrator may set up a replication or shared storage at any time. */
const lookMs = 30_000

export function watchLocalData(options: LocalDataOptions): { problems(): Finding[]; end(): void } {
  const { groups, resources, state } = options
  const { ended, end } = ending()
  const watched = groups
    .filter(({ homes }) => homes.includes(state().config.self))
    .flatMap(group => {
      const keepers = keepersIn(group, at => resources.boundAt(group, at))
      return keepers.length === 0 ? [] : watchGroup(group, keepers, options, ended)
    })
  return { problems: () => watched.flatMap(problemsOf => problemsOf()), end }
}

/** A last report of a silent node may be out of date. */
function isHeard(c: Cluster, node: NodeId): boolean {
  const peer = c.members.peers.get(node)
  return peer === undefined || isInContact(peer)
}

function watchGroup(
  group: Group,
  keepers: readonly Keeper[],
  { groups, resources: { host }, clock, state, say, post }: LocalDataOptions,
  ended: AbortSignal,
): () => Finding[] {
  const { name, homes } = group
  const { self } = state().config
  const others = homes.filter(node => node !== self)
  let record = readRecord(host.lasting, name)
  let saved = record && jsonText(record)
  /** Until the first look has ended, the data count as local. */
  let folders: ReadonlyMap<Keeper, string | undefined> | undefined
  let told = false
  let unsaved: string | undefined

  // Release 0.5.0 has left no record. `tandem setup` makes the node with the data the home of the group.
  const hasRunLast =
    state().disk.saved.newestData.includes(name) ||
    keepers.some(({ resource }) => recordOf(resource.name, host).state() === 'started')
  const server = (): string => record?.server ?? (hasRunLast ? self : homes[0]!)
  const isLocal = (keeper: Keeper): boolean => folders === undefined || folders.get(keeper) !== undefined

  function recordNow(c: Cluster): LocalDataRecord | undefined {
    const runner = [self, ...others].find(node => isHeard(c, node) && claimOf(c, group, node)?.state === 'running')
    if (runner === undefined) return record
    const copes = (node: NodeId): boolean =>
      releaseOf(c, node) >= release06 && claimOf(c, group, node)?.lacksData === false
    const isSource = others.every(node => isHeard(c, node)) ? others.every(copes) : record?.isSource === true
    return { version: 1, server: runner, isSource: runner === self && isSource }
  }

  function tell(): void {
    const is = server() !== self && keepers.some(keeper => keeper.isEssential && isLocal(keeper))
    if (is !== told) post({ type: 'lacksData', group: name, is })
    told = is
  }

  async function follow(): Promise<number> {
    record = recordNow(state())
    tell()
    const text = record && jsonText(record)
    if (text === undefined || text === saved) return followMs
    try {
      await host.lasting.write(recordFileOf(name), text)
      saved = text
    } catch (error) {
      if (unsaved !== text) say(`cannot save which node has the data of ${name}: ${(error as Error).message}`)
      unsaved = text
    }
    return followMs
  }

  async function look(): Promise<number> {
    const found = new Map<Keeper, string | undefined>()
    for (const keeper of keepers) found.set(keeper, await localFolderOf(keeper, groups, host))
    folders = found
    if (!ended.aborted) tell()
    return lookMs
  }

  tell() // before the core can start anything
  repeat(clock, ended, 0, look)
  repeat(clock, ended, 0, follow)

  return () => {
    const c = state()
    const isLacking = others.some(node => isHeard(c, node) && claimOf(c, group, node)?.lacksData)
    const isOwn = (keeper: Keeper): boolean =>
      folders?.get(keeper) !== undefined && !(keeper.isEssential && record?.isSource && !isLacking)
    const own = keepers.filter(isOwn)
    // The database of this node may have been a replica, and that of the other node is none.
    const shown = own.length === 0 && isLacking ? keepers.filter(({ isEssential }) => isEssential).slice(0, 1) : own
    return shown.map(keeper => ({
      level: 'error',
      code: 'LOCAL-DATA',
      ...sayLocalData(name, keeper, folders?.get(keeper), server()),
    }))
  }
}
