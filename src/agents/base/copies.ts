/**
 * Local copies of data that something else than Tandem replicates between the nodes. An agent that works with such copies tells the
 * manager about them through this interface.
 */
import type { AloneAnswer, CopyFlag, GroupName, NodeId, SyncReport } from '../../common/types.ts'
import type { Finding, Status } from '../../protocol/status.ts'
import type { Clock } from '../../system/clock.ts'

export interface Copies {
  /** The fields of the status that describe the copies. */
  status(): Partial<Status>
  problems(): readonly Finding[]
  /** Whether `problems` contains a problem of this resource. */
  isTold(resource: string): boolean
  /** The state of the copy under a running resource, in a few words. */
  noteOf(resource: string): string | undefined
  /** Why no other node could start this group if its node died, by the last known state. */
  lacking(group: GroupName): string | undefined
  /** Why the group must not move to that node; undefined: it may, or the state is unknown. */
  whyNoMove(group: GroupName, to: NodeId): string | undefined
  /** Looks after the copies until the returned function is called. */
  watch(watcher: CopyWatcher): () => void
}

export interface CopyWatcher {
  readonly clock: Clock
  readonly cluster: CopiesInCluster
  say(text: string): void
  /** Called at each check. `is`: this node writes data that reach no other node of their group. */
  unreplicated(is: boolean): void
}

/** What the manager knows about the nodes that have the other copies. */
export interface CopiesInCluster {
  readonly self: NodeId
  /** Another node that might have written data of the group after this time. */
  holderAfter(group: GroupName, afterMs: number): NodeId | undefined
  /** Whether the node reports that its writes reach no other node. */
  writesAlone(node: NodeId): boolean
  /** Whether another node reports that no copy could take over the group. */
  knowsNoSuccessor(group: GroupName): boolean
  isFenced(node: NodeId): boolean
  /** Of the only other node of the group. Undefined: it is heard or was shut down, or an order of an operator says to wait for it. */
  silenceOfPartner?(group: GroupName): 'late' | 'dead' | 'fenced' | undefined
  /** Another node that has been given the group and runs it, although this node has not finished its stop. */
  replacedBy(group: GroupName): NodeId | undefined
  /** Another node that would get the group if it failed here, and has reported after this time that its copy could take over. */
  successorAfter(group: GroupName, afterMs: number): NodeId | undefined
  /** The node whose copy must win if the copies cannot be joined; undefined: that is not certain. All nodes of the group agree. */
  keeperOf?(group: GroupName): NodeId | undefined
  /** Only in a pair with a witness. */
  readonly records?: RecordAccess | undefined
  /** Tells the manager, and through it the other nodes, what this node knows about the copies. */
  report(group: GroupName, flag: CopyFlag, is: boolean): void
}

/** How an agent takes part in the record of who has the data. It reports facts about the copies, and the core decides. */
export interface RecordAccess {
  /**
   * Tells the manager that this node confirms writes of the group without its partner, or waits to do so, and asks whether it may.
   * The first answer is usually `pending`. An answer `allowed` holds until `foundInSync` is called.
   */
  goAlone(group: GroupName): AloneAnswer
  /** An in-sync check that began at this time has found that writes wait for the partner, and that the partner has all of them. */
  foundInSync(group: GroupName, atMs: number): void
  /** Takes the sync report back. Without one, this node asks for no record. */
  withdraw(group: GroupName): void
  /** Which of the two counts now; undefined: this manager has been told neither. */
  syncReport(group: GroupName): SyncReport['is'] | undefined
}

/** The copies of several agents as one. */
export function joinCopies(all: readonly Copies[]): Copies {
  const first = (ask: (one: Copies) => string | undefined): string | undefined => all.map(ask).find(Boolean)
  return {
    status: () => Object.assign({}, ...all.map(one => one.status())),
    problems: () => all.flatMap(one => one.problems()),
    isTold: resource => all.some(one => one.isTold(resource)),
    noteOf: resource => first(one => one.noteOf(resource)),
    lacking: group => first(one => one.lacking(group)),
    whyNoMove: (group, to) => first(one => one.whyNoMove(group, to)),
    watch(watcher) {
      const isAlone = all.map(() => false)
      const ends = all.map((one, at) =>
        one.watch({
          ...watcher,
          unreplicated(is) {
            isAlone[at] = is
            watcher.unreplicated(isAlone.includes(true))
          },
        }),
      )
      return () => {
        for (const end of ends) end()
      }
    },
  }
}
