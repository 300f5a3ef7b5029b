/**
 * What has really happened to the data of a pair. `outages.ts` excuses a wait for newer data only by these facts, so that a node
 * which waits without need breaks the law.
 */
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import type { SimHost } from '../../src/forecast/hosts/types.ts'
import { OneHolderRule } from './oneHolder.ts'

/** After so long in one situation, both nodes have heard of it, and have saved it. */
const settledMs = 10_000
const lookEveryMs = 100

/** What a node has been through. `alone`: it did not hear its partner. `unwritable`: it could not write its state folder. */
type Episode = 'alone' | 'unwritable'

/** All that has happened since the group last ran while both nodes were well and heard each other. */
interface History {
  /** As `NODE EPISODE`. */
  readonly episodes: Set<string>
  /** The episodes after which the manager of that node has started anew, and so knows only what is on its disk. */
  readonly restarts: Set<string>
  /** The nodes whose present manager has run the group, or has heard its partner while that ran it. */
  readonly witnesses: Set<NodeId>
  /** The node that has run the group while its partner was off, unless the partner has been on since. */
  last?: SimHost | undefined
  situation: string
  sinceMs: number
}

export class DataHistory extends OneHolderRule {
  private readonly histories = new Map<GroupName, History>()
  private lookedAtMs = 0

  /** Has the manager of that host been restarted after such an episode? */
  wasRestartedAfter(episode: Episode, host: SimHost, name: GroupName): boolean {
    return this.historyOf(name).restarts.has(`${host.node} ${episode}`)
  }

  /** Has the state folder of that host failed, and has its manager never seen the group run? */
  hasFailedBeforeRun(host: SimHost, name: GroupName): boolean {
    const { episodes, witnesses } = this.historyOf(name)
    return episodes.has(`${host.node} unwritable`) && !witnesses.has(host.node)
  }

  /** Has that host surely the newest data, and has it had the time and the disk to save that? */
  ranLast(host: SimHost, name: GroupName): boolean {
    return this.historyOf(name).last === host
  }

  /** Has the heartbeat process of that host accepted a heartbeat of the node? */
  hasHeard(host: SimHost, node: NodeId): boolean {
    return this.recordOf(host).newest.has(node)
  }

  /** Did the last heartbeat that the host has from that node report a failed stop of the group? */
  wasToldOfFailedStop(host: SimHost, node: NodeId, name: GroupName): boolean {
    return this.recordOf(host).knowsBlocked.has(`${node}/${name}`)
  }

  override managerStarted(host: SimHost): void {
    super.managerStarted(host)
    if (!host.disk.writable) this.note(host, 'unwritable')
    for (const history of this.histories.values()) {
      for (const key of history.episodes) if (key.startsWith(`${host.node} `)) history.restarts.add(key)
      if (history.last !== host) history.last = undefined
      history.witnesses.delete(host.node)
    }
  }

  /** A state folder from a backup, or from another node, may tell of any episode. */
  override diskLost(host: SimHost): void {
    super.diskLost(host)
    this.note(host, 'alone')
    this.note(host, 'unwritable')
  }

  /** Called after each step of a manager. */
  protected noteHistory(host: SimHost): void {
    const { hosts, nowMs, files } = this.world
    if (!host.disk.writable) this.note(host, 'unwritable')
    const pair = hosts.filter(({ node }) => host.files.nodes.includes(node) && node !== host.files.witness)
    const partner = pair.length === 2 && pair.includes(host) ? pair.find(one => one !== host) : undefined
    if (partner === undefined) return
    if (healthOf(partner, host) === 'dead') this.note(host, 'alone')
    if (nowMs - this.lookedAtMs < lookEveryMs) return
    this.lookedAtMs = nowMs
    for (const { name } of files.groups) this.look(host, partner, name)
  }

  private look(a: SimHost, b: SimHost, name: GroupName): void {
    const { nowMs } = this.world
    const history = this.historyOf(name)
    for (const runner of [a, b].filter(host => runs(host, name, nowMs) && !mayFailToStart(host, name)))
      for (const one of [a, b]) if (one === runner || healthOf(runner, one) === 'up') history.witnesses.add(one.node)
    const holder = [a, b].find(host => runs(host, name, nowMs) && host.disk.writable && host.manager?.paused === false)
    const other = holder === a ? b : a
    const isTogether = other.disk.writable && healthOf(a, b) === 'up' && healthOf(b, a) === 'up'
    const how = holder && (other.powered ? isTogether && 'together' : healthOf(other, holder) === 'dead' && 'alone')
    const situation = `${holder?.node} ${how}`
    if (situation !== history.situation) Object.assign(history, { situation, sinceMs: nowMs })
    if (nowMs - history.sinceMs < settledMs) return
    if (how === 'alone') history.last = holder
    if (how === 'together') for (const keys of [history.episodes, history.restarts]) keys.clear()
  }

  private note(host: SimHost, episode: Episode): void {
    for (const { name } of this.world.files.groups) {
      const history = this.historyOf(name)
      history.episodes.add(`${host.node} ${episode}`)
      if (episode === 'unwritable') history.last = undefined
    }
  }

  private historyOf(name: GroupName): History {
    const { histories } = this
    if (!histories.has(name))
      histories.set(name, { episodes: new Set(), restarts: new Set(), witnesses: new Set(), situation: '', sinceMs: 0 })
    return histories.get(name)!
  }
}

const healthOf = ({ node }: SimHost, seenBy: SimHost): string | undefined =>
  seenBy.manager?.cluster.members.peers.get(node)?.health

/** All resources may run during a start that fails, and until the stop after it. No node sees the group run then. */
function mayFailToStart({ manager }: SimHost, name: GroupName): boolean {
  const run = manager?.cluster.groups.get(name)?.run
  return run?.job?.op === 'start' || run?.failed !== undefined
}

function runs(host: SimHost, name: GroupName, nowMs: number): boolean {
  const group = host.files.groups.find(one => one.name === name)
  return group !== undefined && instancesOf(host.machine, group).every(one => isLive(one, nowMs) && !one.misreported)
}
