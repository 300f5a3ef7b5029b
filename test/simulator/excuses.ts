/** What excuses a host from a law: a risk that an operator has accepted, or a state folder that it has lost. Each excuse ends. */
import type { GroupName, NodeId } from '../../src/common/types.ts'

interface Acceptance {
  readonly risk: string
  readonly group: GroupName
  readonly peer: NodeId
  /** `--accept-lost-nodes` is saved, so it outlives the manager, but not a shutdown. */
  isSaved: boolean
}

export class Excuses {
  private accepted: Acceptance[] = []
  /** The groups whose latest job is a start that began while two holders were accepted. It goes on when the peer returns. */
  private readonly riskyStarts = new Set<GroupName>()
  /** The state folder was lost under the present manager, which still takes it for saved. */
  lacksSaved = false
  /** The host may use the move numbers up to this one a second time. */
  forgottenEpoch = -1
  /** The peers that may still tell this host that it has lost its state, or has gone back. */
  readonly mayTellOfLoss = new Set<NodeId>()
  /** The peers that have lost their state folder, and with it a pledge on which this host still relies. */
  readonly forgetfulPeers = new Set<NodeId>()

  accept(risk: string, group: GroupName, peer: NodeId, isSaved: boolean): void {
    this.accepted.push({ risk, group, peer, isSaved })
  }

  accepts(risk: 'two-holders' | 'stale-disk', group: GroupName, peer: NodeId): boolean {
    return this.accepted.some(one => one.risk === risk && one.group === group && one.peer === peer)
  }

  mayHoldBeside(group: GroupName, peer: NodeId): boolean {
    return this.accepts('two-holders', group, peer) || this.riskyStarts.has(group)
  }

  jobBegins(group: GroupName, isStart: boolean): void {
    const isRisky = isStart && this.accepted.some(one => one.risk === 'two-holders' && one.group === group)
    this.riskyStarts[isRisky ? 'add' : 'delete'](group)
  }

  jobEnded(group: GroupName): void {
    this.riskyStarts.delete(group)
  }

  /** The data of a peer stay given up until it has restarted. */
  peerHeard(peer: NodeId, hasRestarted: boolean): void {
    this.accepted = this.accepted.filter(one => one.peer !== peer || (one.risk === 'stale-disk' && !hasRestarted))
  }

  shutsDown(): void {
    for (const one of this.accepted) one.isSaved = false
  }

  managerStarted(): void {
    this.accepted = this.accepted.filter(({ isSaved }) => isSaved)
    this.lacksSaved = false
  }
}
