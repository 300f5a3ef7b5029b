/**
 * Decides whether new settings may replace the old ones now. With the new settings, every live peer must still hear this node. A
 * resource that runs here and is not in the new files is stopped first, because tandemd does not know it afterwards.
 *
 * New keys, links or a new cluster name are tried first: if the reload cut this node off from a live peer, each of the two would
 * soon take over the groups of the other. During the trial only the heartbeat process has the new settings. The core
 * (`cluster.ts`, which makes all decisions) keeps the old ones. It gets no `turn` events (reports that the heartbeat process has
 * read all its sockets). Without them it declares no peer dead, and starts, stops and moves nothing. After the trial, the core
 * treats the gap between two `turn` events like a pause of this node: it does not count as silence of the peers.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { nowMs } from '../../agents/clock.ts'
import { addressReleaseMs } from '../../cluster/assess.ts'
import { holdingTimes } from '../../cluster/changedFiles.ts'
import { carriedHalts, removals, whyRefused } from '../../cluster/newFiles.ts'
import { stopsToSave } from '../../cluster/operatorStops.ts'
import type { Cluster } from '../../cluster.ts'
import type { Settings } from '../../config/settings.ts'
import type { Saved } from '../../events.ts'
import type { Job, LinkName, NodeId, Timing } from '../../types.ts'
import type { HeartbeatClient } from '../heartbeat/heartbeatClient.ts'
import type { Loop } from '../loop.ts'
import type { LocalResources } from '../resources/localResources.ts'
import { storedHalts } from '../savedState.ts'
import type { StateFile } from '../stateFile.ts'
import { keysHash } from './configuration.ts'

/** What a reload needs of the running node. */
export interface ReloadableNode {
  state(): Cluster
  /** An unfinished order to switch off another node, as a sentence. A reload now could leave that node off. */
  fencingUnderWay?(): string | undefined
  /** Resources that may run here although their scripts are missing, as sentences. */
  missingScripts(): readonly string[]
  /**
   * Tries new keys, new links or a new name of the cluster. Returns the peers that would be lost; see the function `peersLostBy`.
   */
  peersLostBy(next: Settings): Promise<readonly NodeId[]>
  /** Returns to the old settings after a trial in which no peer was lost. */
  endTrial(): void
  /** Stops the resources that the new configuration files remove from running groups; see the function `stopRemoved`. */
  stopRemoved(next: Settings): Promise<string | undefined>
}

/**
 * Returns why the settings may not change now, as a sentence; undefined: they may. If the new files rename a group that an
 * operator has stopped, the stop is then on disk under the new name too.
 *
 * @param tell is called with what the reload waits for, if the trial takes longer than a second.
 */
export async function whyNotNow(
  node: ReloadableNode,
  stateFile: Pick<StateFile, 'save'>,
  was: Settings,
  next: Settings,
  tell: (text: string) => void,
): Promise<string | undefined> {
  const changes = connectionChanges(was, next)
  const why = node.fencingUnderWay?.() ?? (await whyRefusedWhenIdle(node, next))
  if (why !== undefined) return why
  if (changes.length > 0) {
    while (!knowsPeers(node.state())) await sleep(100)
    const timer = setTimeout(() => tell(waitingText), 1_000)
    const lost = await node.peersLostBy(next)
    clearTimeout(timer)
    if (lost.length > 0) return cutOffText(lost, changes)
  }
  // Check again, because a job or a move may have begun during the trial or the write.
  const late = (await carryHalts(node.state(), next, stateFile)) ?? (await whyRefusedWhenIdle(node, next))
  if (changes.length > 0) node.endTrial() // before the caller stops removed resources, which may take long or fail
  return late
}

async function whyRefusedWhenIdle(
  node: Pick<ReloadableNode, 'state' | 'missingScripts'>,
  next: Settings,
): Promise<string | undefined> {
  await untilIdle(node)
  await untilSaved(node)
  return whyRefused(node.state(), next, nowMs(), node.missingScripts())
}

/**
 * New configuration files may give another name to a group that an operator has stopped. Saves the stop for the new name too, so
 * that the group stays stopped. Returns why that failed; undefined: it is on disk.
 */
async function carryHalts(c: Cluster, next: Settings, stateFile: Pick<StateFile, 'save'>): Promise<string | undefined> {
  const present = stopsToSave(c) // includes orders that are still being saved, so that this write does not undo them
  const halts = carriedHalts(present, c.config.groups, next.groups)
  if (halts === present) return undefined
  return stateFile.save({ halts: storedHalts(halts) }).then(
    () => undefined,
    (error: Error) => `the state folder cannot be written: ${error.message}`,
  )
}

/**
 * The saved state with which the core starts after the reload. A group that an operator has stopped is in it under its new name.
 * `carryHalts` has saved these names already, but since then the old core may have saved its own state again.
 */
export function savedForNext(saved: Saved, was: Pick<Settings, 'groups'>, next: Pick<Settings, 'groups'>): Saved {
  return { ...saved, halts: carriedHalts(saved.halts, was.groups, next.groups) }
}

const isIdle = ({ groups }: Cluster): boolean =>
  [...groups.values()].every(({ run }) => run.known && run.job === undefined)

/** A reload waits until no group is being started or stopped. After this time it is refused, and the operator must retry. */
const idleLimitMs = 10_000

async function untilIdle(node: Pick<ReloadableNode, 'state'>): Promise<void> {
  const untilMs = nowMs() + idleLimitMs
  while (!isIdle(node.state()) && node.state().leaving === undefined && nowMs() < untilMs) await sleep(20)
}

/** Resolves when this node knows what runs here, is not starting or stopping a group, and knows which peers are up. */
export async function untilSettled(node: Pick<ReloadableNode, 'state'>): Promise<void> {
  while (!isIdle(node.state()) || !knowsPeers(node.state())) await sleep(100)
}

/** After a start or a reload: every peer has been heard, or a deadtime has passed. */
const knowsPeers = ({ members, config }: Cluster): boolean =>
  nowMs() >= members.bornAtMs + config.timing.deadtimeMs ||
  [...members.peers.values()].every(({ health, doubtful }) => health === 'dead' || (health === 'up' && !doubtful))

/** A restart or a reload waits at most this long for a slow disk. */
const saveLimitMs = 2_000

/**
 * Resolves when the state of this node is on disk, or cannot be written. After a reload or a restart, tandemd reads the state
 * there, and would otherwise not know of a stop that has just failed.
 */
export async function untilSaved(node: Pick<ReloadableNode, 'state'>): Promise<void> {
  const untilMs = nowMs() + saveLimitMs
  const isWriting = (): boolean => {
    const { asked, writable } = node.state().disk
    return asked !== undefined && writable
  }
  while (isWriting() && nowMs() < untilMs) await sleep(10)
}

const waitingText = 'waiting until this node and every node that is up hear each other with the new settings'

function cutOffText(lost: readonly NodeId[], changes: readonly ConnectionChange[]): string {
  const what = changes.map(change => change.what).join(' and ')
  const how = [...new Set(changes.map(change => change.how))].join('; and ')
  return `with the new settings this node and ${lost.join(', ')} would not hear each other, and both would run the services; changed: ${what}; to change that while the cluster runs: ${how}`
}

/** Limits the trial, because the operator waits for its result. */
const longestTrialMs = 20_000

/**
 * How long new settings are tried: usually a warntime.
 *
 * If they cut off a peer, the two nodes must hear each other again before one of them begins to stop its groups. After the trial
 * this takes up to three keepalives, so with a short deadtime the trial is shorter. It takes at least 2.5 keepalives, because a
 * peer needs up to two to answer.
 */
export function trialMs(timing: Timing): number {
  const { keepaliveMs, warntimeMs, deadtimeMs } = timing
  const safeMs = deadtimeMs - addressReleaseMs(timing) - 4 * keepaliveMs
  return Math.max(2.5 * keepaliveMs, Math.min(warntimeMs, safeMs, longestTrialMs))
}

/**
 * Tries the new settings as soon as each peer is either heard or dead. Returns the peers that were up before, but with the new
 * settings are not heard or do not hear this node. If there are any, the old settings are in force again; otherwise the heartbeat
 * process keeps the new ones.
 */
export async function peersLostBy(
  next: Settings,
  heartbeat: Pick<HeartbeatClient, 'tryOut' | 'restore'>,
  state: () => Cluster,
): Promise<readonly NodeId[]> {
  // A silent peer may still be alive, and the trial would not notice that the new settings cut it off.
  while (hasLatePeer(state())) await sleep(20)
  const { members } = state()
  const before = [...members.peers.values()].filter(({ health, doubtful }) => health === 'up' || doubtful)
  const endMs = nowMs() + trialMs(holdingTimes(state()))
  const sinceMs = await heartbeat.tryOut(next)
  const lost = (): readonly NodeId[] =>
    before.flatMap(({ node, hearsUs, doubtful }) => {
      const { heartbeatAtMs, echoedSentAtMs = 0 } = state().members.traces.get(node)!
      // If a peer did not hear this node before the trial, it is enough that this node hears the peer.
      return (hearsUs || doubtful ? echoedSentAtMs : heartbeatAtMs) > sinceMs ? [] : [node]
    })
  while (lost().length > 0 && nowMs() < endMs) await sleep(20)
  const gone = lost()
  if (gone.length === 0) return []
  heartbeat.restore()
  return (await anyAlive(gone, state)) ? gone : peersLostBy(next, heartbeat, state)
}

const hasLatePeer = ({ members }: Cluster): boolean =>
  [...members.peers.values()].some(({ health }) => health === 'late')

/**
 * Waits with the old settings for the peers that fell silent during the trial. True if one of them sends heartbeats again: the new
 * settings had cut it off. False if all of them are dead.
 */
async function anyAlive(peers: readonly NodeId[], state: () => Cluster): Promise<boolean> {
  const before = state().members
  for (;;) {
    const { members } = state()
    if (peers.some(node => members.traces.get(node)!.seq !== before.traces.get(node)!.seq)) return true
    if (peers.every(node => members.peers.get(node)!.health === 'dead')) return false
    await sleep(20)
  }
}

/** A change of the keys, the links or the cluster name: it can cut this node off from its peers. */
export interface ConnectionChange {
  /** The change in words, for example "the keys in authkeys". */
  readonly what: string
  /** How to change it while the cluster runs. */
  readonly how: string
}

/** The changes that can cut this node off from its peers. Empty: there are none, and no trial is needed. */
export function connectionChanges(was: Settings, now: Settings): readonly ConnectionChange[] {
  const names = ({ links }: Settings): readonly LinkName[] => links.map(({ name }) => name)
  const added = names(now).filter(name => !names(was).includes(name))
  const removed = names(was).filter(name => !names(now).includes(name))
  const links = [...added.map(name => `${name} is new`), ...removed.map(name => `${name} is gone`)]
  const ports = new Map(was.links.map(({ name, port }) => [name, port]))
  const moved = now.links.find(({ name, port }) => ports.has(name) && ports.get(name) !== port)
  const changes: ConnectionChange[] = []
  if (was.clusterName !== now.clusterName)
    changes.push({ what: `the name of the cluster (cluster ${now.clusterName})`, how: oneNodeAlone })
  if (moved !== undefined)
    changes.push({ what: `the port (${moved.port} instead of ${ports.get(moved.name)})`, how: oneNodeAlone })
  if (links.length > 0) changes.push({ what: `the links (${links.join(', ')})`, how: overlapLinks })
  if (keysHash(was.keys) !== keysHash(now.keys)) changes.push({ what: 'the keys in authkeys', how: overlapKeys })
  return changes
}

const oneNodeAlone =
  'type "systemctl stop tandemd" on the other nodes, then "tandem reload" on this node; then copy the new files to the other nodes, and type there: systemctl start tandemd'
const overlapLinks =
  'add the new link to ha.cf on all nodes, keep the old one, and type "tandem reload" on each; then remove the old one in the same way'
const overlapKeys =
  'write the new key as another line of authkeys on all nodes and type "tandem reload" on each; then change the line "auth" in the same way, and remove the old key last'

/**
 * Stops resources that the new configuration files no longer list. Until these files are in force, nothing else is started or
 * stopped in the groups of these resources. Returns why a stop failed, or why the settings may not change any more. In both cases
 * the old settings stay, and this node checks again which resources of these groups are running.
 */
export async function stopRemoved(
  next: Settings,
  { perform }: Pick<LocalResources, 'perform'>,
  { state, post }: Pick<Loop, 'state' | 'post'>,
): Promise<string | undefined> {
  const wanted = removals(state(), next.groups)
  if (wanted.length === 0) return undefined
  for (const { group } of wanted) post({ type: 'removing', group })
  const jobs = wanted.map(({ group }) => state().groups.get(group)!.run.job!)
  const others = { state: () => withJobsEnded(state(), jobs), missingScripts: () => [] }

  async function stop(): Promise<string | undefined> {
    for (const [nth, { at }] of wanted.entries()) {
      for (const one of at) {
        const outcome = await perform({ ...jobs[nth]!, op: 'stop', first: one, last: one })
        if (!outcome.ok) return `a resource that is no longer in haresources could not be stopped: ${outcome.why}`
      }
    }
    return undefined
  }

  const why = (await stop()) ?? (await whyRefusedWhenIdle(others, next))
  if (why !== undefined)
    for (const job of jobs) void perform(job).then(outcome => post({ type: 'done', job: job.id, outcome }))
  return why
}

function withJobsEnded(c: Cluster, jobs: readonly Job[]): Cluster {
  const groups = [...c.groups].map(([name, group]) => {
    const { job } = group.run
    return [name, job && jobs.includes(job) ? { ...group, run: { ...group.run, job: undefined } } : group] as const
  })
  return { ...c, groups: new Map(groups) }
}
