/**
 * The past of each group: since when it is in its present state, its former owner, and its take-overs. The core
 * keeps only the present state.
 */
import { isFailure } from '../../common/reasons.ts'
import type { Assignment, ClaimState, Group, NodeId } from '../../common/types.ts'
import { claimHere, claimOf, holders, holdersChanged } from '../../core/claims.ts'
import { type Cluster, isLongSilent } from '../../core/state.ts'
import type { GroupStatus } from '../../protocol/status.ts'
import { sameEpoch } from '../../resources/epoch.ts'

export interface GroupHistory {
  /** Called each time the core has processed all waiting events. */
  look(c: Cluster, nowMs: number): void
  /** Since when the group is on its present nodes in its present state; undefined: since before this process started. */
  sinceMs(group: string): number | undefined
  formerOwner(group: string): NodeId | undefined
  readonly takeovers: Takeovers['of']
}

interface Seen {
  readonly owner: NodeId
  readonly former: NodeId | undefined
  /** The state of the group on each node that holds it. */
  readonly where: ReadonlyMap<NodeId, ClaimState>
  readonly sinceMs: number | undefined
  /**
   * True if this node knew the state of the group on every node when it made this entry. If not, a later change of `where` might
   * only mean that this node has learnt more, so `sinceMs` is not set to the time of that change.
   */
  readonly sure: boolean
}

export function newGroupHistory(): GroupHistory {
  const groups = new Map<string, Seen>()
  const takeovers = newTakeovers()
  let seen: Cluster | undefined
  return {
    takeovers: takeovers.of,
    look(c, nowMs) {
      takeovers.look(c, nowMs)
      const hasChanged = seen === undefined ? () => true : holdersChanged(seen, c)
      if (hasChanged === undefined) return
      seen = c
      for (const group of c.config.groups) {
        if (!hasChanged(group.name)) continue
        const { assignment, run } = c.groups.get(group.name)!
        const before = groups.get(group.name)
        const sure = run.known && [...c.members.peers.values()].every(peer => peer.health !== 'unseen')
        // After a reload, the state of the group is unknown until this node has checked it again. Keep the old entry until then.
        if (before?.sure && !sure) continue
        const where = whereOf(c, group, before)
        const changed = before !== undefined && c.config.nodes.some(node => before.where.get(node) !== where.get(node))
        const moved = before !== undefined && before.owner !== assignment.owner
        groups.set(group.name, {
          owner: assignment.owner,
          former: moved ? before.owner : before?.former,
          where,
          sinceMs: changed ? (before.sure ? nowMs : undefined) : before?.sinceMs,
          sure: sure && ![...where.values()].includes('unknown'),
        })
      }
    },
    sinceMs: group => groups.get(group)?.sinceMs,
    formerOwner: group => (seen?.config.nodes.length === 2 ? otherThan(seen, group) : groups.get(group)?.former),
  }
}

/** A node that checks its resources again, as after a reload, counts with the state that it had before. */
const whereOf = (c: Cluster, group: Group, before: Seen | undefined): Seen['where'] =>
  new Map(
    holders(c, group).flatMap(node => {
      const now = claimOf(c, group, node)!.state
      const state = now === 'unknown' && before?.sure ? before.where.get(node) : now
      return state === undefined || isLongSilent(c, node) ? [] : [[node, state] as const]
    }),
  )

/** The node to which the group is not assigned. In a cluster of two nodes, a group that has moved must have come from there. */
function otherThan(c: Cluster, name: string): NodeId | undefined {
  const owner = [...c.groups].find(([group]) => group === name)?.[1].assignment.owner
  return c.config.nodes.find(node => node !== owner)
}

/** Counts how often this node took over a group because of a fault, and how long the group was down. */
interface Takeovers {
  /** Called each time the core has processed all waiting events. */
  look(c: Cluster, nowMs: number): void
  /** The number of take-overs of this group since tandemd started, and their total downtime; undefined: there were none. */
  of(group: string): GroupStatus['takeovers']
}

interface Assigned {
  readonly assignment: Assignment
  /** Since when the group is down; undefined: this node is not taking it over. */
  readonly downSinceMs: number | undefined
}

export function newTakeovers(): Takeovers {
  const groups = new Map<string, Assigned>()
  const done = new Map<string, NonNullable<GroupStatus['takeovers']>>()
  let looked: Cluster['groups'] | undefined

  function lookAt(c: Cluster, group: Group, nowMs: number): void {
    const { assignment } = c.groups.get(group.name)!
    const before = groups.get(group.name)
    if (before === undefined || !sameEpoch(before.assignment.epoch, assignment.epoch)) {
      const downSinceMs = before && downSince(c, group, before.assignment, nowMs)
      groups.set(group.name, { assignment, downSinceMs })
    } else if (before.downSinceMs !== undefined && claimHere(c, group).state === 'running') {
      const { count, totalS } = done.get(group.name) ?? { count: 0, totalS: 0 }
      done.set(group.name, { count: count + 1, totalS: totalS + (nowMs - before.downSinceMs) / 1000 })
      groups.set(group.name, { assignment, downSinceMs: undefined })
    }
  }

  return {
    look(c, nowMs) {
      if (c.groups === looked) return
      looked = c.groups
      for (const group of c.config.groups) lookAt(c, group, nowMs)
    },
    of: group => done.get(group),
  }
}

/**
 * Since when the group is down: since the newest heartbeat of its former node if that node died, otherwise since the decision to
 * move the group. undefined: this node does not take over the group because of a fault.
 */
function downSince(c: Cluster, group: Group, former: Assignment, nowMs: number): number | undefined {
  const { owner, because } = c.groups.get(group.name)!.assignment
  if (owner !== c.config.self || owner === former.owner || !isFailure(because)) return undefined
  // After a restart, tandemd can learn of an old move while the group runs here already. That is no new take-over.
  if (!['stopped', 'starting'].includes(claimHere(c, group).state)) return undefined
  return because === 'owner-dead' ? (c.members.traces.get(former.owner)?.arrivedAtMs ?? nowMs) : nowMs
}
