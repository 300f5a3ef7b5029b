/** Notes: the decisions and observations of the core, as structured data. Log lines, status and alerts are generated from them. */
import type { Fenced, InabilityCause, Isolation, Reason } from '../common/reasons.ts'
import type {
  Assignment,
  ClaimState,
  Epoch,
  GroupName,
  Health,
  Invalidity,
  Job,
  LinkName,
  NodeId,
  SplitPolicy,
} from '../common/types.ts'
import type { Change } from '../membership/membership.ts'

export type Note =
  | Change
  | { readonly code: 'link-up' | 'link-dead'; readonly node: NodeId; readonly link: LinkName }
  | (Move & { readonly code: 'assigned'; readonly mintedHere: boolean })
  | { readonly code: 'job-started'; readonly job: Job; readonly resources: readonly string[] }
  | { readonly code: 'job-done'; readonly job: Job; readonly resources: readonly string[]; readonly drainMs?: number }
  | { readonly code: 'job-failed'; readonly job: Job; readonly resources: readonly string[]; readonly why: string }
  | { readonly code: 'group-running' | 'group-stopped' | 'group-unblocked'; readonly group: GroupName }
  | { readonly code: 'group-failed' | 'group-blocked'; readonly group: GroupName; readonly why: string }
  /** A `healthy::` check of the group has begun to fail on this node, or all of them pass again. */
  | { readonly code: 'unhealthy'; readonly group: GroupName; readonly why: string }
  | { readonly code: 'healthy'; readonly group: GroupName }
  /** This node tries again, by itself, to start a group that is down, or to stop one that is blocked. */
  | { readonly code: 'retry'; readonly group: GroupName; readonly action: 'start' | 'stop'; readonly attempts: number }
  /** A running resource failed. `again`: how often it has failed recently; `of`: how many restarts are allowed. */
  | {
      readonly code: 'resource-failed'
      readonly group: GroupName
      readonly resource: string
      readonly why: string
      readonly again: number
      readonly of: number
    }
  /** `node` has reported that an operator has stopped the group, or has let it start again. */
  | { readonly code: 'halted' | 'halt-over'; readonly group: GroupName; readonly node: NodeId }
  /** `resource` failed too often, and no other node can take the group. Only the resources before it keep running. */
  | { readonly code: 'group-stuck'; readonly group: GroupName; readonly resource: string }
  | { readonly code: 'both-hold'; readonly group: GroupName; readonly node: NodeId }
  | { readonly code: 'both-hold-over'; readonly group: GroupName; readonly node: NodeId }
  /** This node has no carrier for the group and cannot tell that to `node`, so it stops the group. */
  | { readonly code: 'yields'; readonly group: GroupName; readonly node: NodeId }
  | { readonly code: 'mute'; readonly group: GroupName; readonly cause: InabilityCause }
  | { readonly code: 'not-saved'; readonly why: string }
  | { readonly code: 'saved-again' }
  /** A new record of who has the data is safe. `only`: the one node that has every confirmed write; undefined: both have. */
  | { readonly code: 'recorded'; readonly group: GroupName; readonly only: NodeId | undefined }
  /** The counter of that node shows that this host has been restored, or has lost its state. */
  | { readonly code: 'gone-back'; readonly node: NodeId; readonly hasState: boolean }
  | { readonly code: 'copy-invalid'; readonly group: GroupName; readonly cause: Invalidity }
  | { readonly code: 'order-void'; readonly group: GroupName; readonly node: NodeId }
  | { readonly code: 'copy-new'; readonly group: GroupName; readonly resource: string }
  | { readonly code: 'config-differs'; readonly node: NodeId; readonly what: 'settings' | 'groups' | 'files' | 'nodes' }
  | { readonly code: 'config-agrees'; readonly node: NodeId }
  | {
      readonly code: 'fence'
      readonly node: NodeId
      readonly groups: readonly GroupName[]
      readonly holdOffMs: number
    }
  | { readonly code: 'fenced'; readonly node: NodeId; readonly how: Fenced }
  | {
      readonly code: 'ordered'
      readonly words: string
      readonly user?: string | undefined
      readonly groups: readonly GroupName[]
      /** The groups that the order moved at once. Moves that it causes later, as `standby` does, get notes of their own. */
      readonly moves: readonly Move[]
    }
  | { readonly code: 'refused'; readonly words: string; readonly user?: string | undefined; readonly why: string }
  /** `isFirst`: no other node has been heard since the start. They may still be booting. */
  | { readonly code: 'isolated'; readonly why: Isolation; readonly isFirst?: true }
  | { readonly code: 'isolated-over' }
  /** A peer sends no heartbeats, but may be alive. `by`: what answered for it on the service network. */
  | { readonly code: 'split'; readonly node: NodeId; readonly by: string }
  | { readonly code: 'unable-to-ask'; readonly node: NodeId; readonly why: string }
  /** Fail-over is switched off for `forMs`. `by`: the node where `tandem disarm` was typed. Only that node knows the `reason`. */
  | { readonly code: 'disarmed'; readonly by: NodeId; readonly forMs: number; readonly reason?: string }
  /** Fail-over is on again. `by`: the node where `tandem arm` was typed; missing if `tandem disarm` has expired. */
  | { readonly code: 'armed'; readonly by?: NodeId }
  | {
      readonly code: 'maintenance'
      readonly by: NodeId
      readonly groups: readonly GroupName[]
      readonly forMs: number
      readonly reason?: string
    }
  | { readonly code: 'maintenance-over'; readonly groups: readonly GroupName[]; readonly by?: NodeId }
  /** Every node has saved the latest order `tandem disarm` or `tandem maintenance`. */
  | { readonly code: 'suspension-confirmed' }
  /** Groups in maintenance that keep running on a node that shuts down. */
  | { readonly code: 'left-running'; readonly groups: readonly GroupName[] }
  | { readonly code: 'leaving' | 'left' }

/** What this node knew about one node of the cluster when it recorded the move of a group. */
export interface NodeView {
  readonly node: NodeId
  readonly here?: true
  /** Missing for the node that recorded the decision. */
  readonly health?: Health
  /** How long the node had been silent when the heartbeat process last read its sockets, in whole milliseconds. */
  readonly silentMs?: number
  /** For a dead node in a cluster of three or more: how many nodes call it dead. */
  readonly votes?: number
  /** How long ago this node sent the newest ping that a ping node answered. Set only in the entry for this node itself. */
  readonly pingMs?: number
  /** If ping nodes are configured: how many of them the node reaches. */
  readonly pings?: number
  /** The state of the group in the last report of the node. */
  readonly claim?: ClaimState
  /** Why the node cannot run the group and, if it is dead, whether its groups may be taken. Shown by `tandem explain`. */
  readonly remarks?: readonly string[]
  /** The same for programs. For a dead node: `free` if its groups may be taken, or a word for why not. */
  readonly silence?: string
  /** These are missing unless they are true. */
  readonly failed?: true
  readonly standby?: true
  readonly leaving?: true
  readonly left?: true
  readonly fenced?: true
  /** Stored records have this name for `unresponsive`, and the next one for `isReportOld`. */
  readonly sick?: true
  readonly doubtful?: true
  readonly deaf?: true
  readonly unwritable?: true
  /** An interface of the addresses of the group has no carrier. */
  readonly dark?: true
}

/** A node that the group could have run on instead, and why that node was not chosen. */
export interface Rejected {
  /** stay: leave the group where it was. go: give it to another node that may run it. */
  readonly choice: 'stay' | 'go'
  readonly node: NodeId
  /** A sentence without the full stop. */
  readonly why: string
}

export interface DecisionSettings {
  readonly deadtimeMs: number
  readonly autoFailback: boolean
  readonly fencing: boolean
  readonly splitPolicy: SplitPolicy
}

/** The record of why a group moved: the known facts, the rule, and the nodes that were not chosen. `tandem explain` shows it. */
export interface Decision {
  /** The identifier of the move, which is the same on every node; see `eventId`. */
  readonly event: string
  readonly rule: Reason
  readonly settings: DecisionSettings
  readonly inputs: readonly NodeView[]
  readonly rejected: readonly Rejected[]
  /**
   * Set if another node decided the move: the node that reported it to this one. `inputs` then shows what this node knew, not what
   * the deciding node knew.
   */
  readonly toldBy?: NodeId
}

/** One group that got a new owner. */
export interface Move {
  readonly group: GroupName
  readonly was: Assignment
  readonly now: Assignment
  readonly decision: Decision
}

/** The node whose death or return the note tells of. */
export function silentIn(note: Note): NodeId | undefined {
  if (note.code === 'assigned') return note.now.because === 'owner-dead' ? note.was.owner : undefined
  const codes = ['node-late', 'node-dead', 'node-up', 'link-dead', 'fence', 'fenced']
  return codes.includes(note.code) && 'node' in note ? note.node : undefined
}

/** `web/12.beta`: move 12 of web, decided by beta. */
export const eventId = (group: GroupName, { counter, minter }: Epoch): string => `${group}/${counter}.${minter}`
