/**
 * Decides whether new settings may replace the old ones now. With the new settings, every live peer must still hear this node. A
 * resource that runs here and is not in the new files is stopped first, because tandemd does not know it afterwards.
 *
 * New keys, links or a new cluster name get a trial first (`connectionTrial.ts`).
 */
import { hasAddresses } from '../../common/lease.ts'
import type { GroupName, Job, LinkName, NodeId, Outcome, Resource } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { Saved } from '../../core/events.ts'
import { failuresToSave } from '../../core/failures.ts'
import { carriedStops, whyRefused } from '../../core/newFiles.ts'
import { carriedFailures, failuresAfter, removals } from '../../core/newLines.ts'
import { stopsToSave } from '../../core/operatorStops.ts'
import { type Cluster, groupOf } from '../../core/state.ts'
import { keysHash } from '../../files/configuration.ts'
import { type Clock, clocks, pause } from '../../system/clock.ts'
import type { LocalResources } from '../resources/localResources.ts'
import type { Loop } from '../state/loop.ts'
import { storedOf } from '../state/savedState.ts'
import type { StateFile } from '../state/stateFile.ts'

export interface NextSettings extends Settings {
  /** See `NewFiles` in core/newFiles.ts. */
  readonly isWayBack?: boolean
  /** See `InForce` in ../change.ts. */
  readonly formerStops?: Saved['operatorStops'] | undefined
  /** The operator has checked by hand that the resources which leave the files are stopped. */
  readonly assumesStopped?: boolean
}

/** What a reload needs of the running node. */
export interface ReloadableNode {
  readonly clock: Clock
  state(): Cluster
  /** Describes a fencing of another node that is in progress, if any. A reload now could leave that node switched off. */
  fencingUnderWay?(): string | undefined
  /** One sentence for each resource whose script is missing, and that might still be running here. */
  missingScripts(): readonly string[]
  /** Tries new keys, links or a new cluster name. Returns the peers from which they would cut this node off. */
  peersLostBy(next: Settings): Promise<readonly NodeId[]>
  /** Returns to the old settings after a trial in which no peer was lost. */
  endTrial(): void
  /** Stops the resources that the new configuration files remove from running groups; see the function `stopRemoved`. */
  stopRemoved(next: NextSettings): Promise<string | undefined>
}

type Waiting = Pick<ReloadableNode, 'state' | 'clock'>

/**
 * Returns a sentence that says why a reload is refused now, or undefined if it is allowed. If the new files rename a group that an
 * operator has stopped, this also saves the stop order under the new name.
 *
 * @param tell gets a progress message for the operator if trying the new keys or links takes longer than a second.
 */
export async function whyNotNow(
  node: ReloadableNode,
  stateFile: Pick<StateFile, 'save'>,
  was: Settings,
  next: NextSettings,
  tell: (text: string) => void,
): Promise<string | undefined> {
  const changes = connectionChanges(was, next)
  const why = node.fencingUnderWay?.() ?? (await whyRefusedWhenIdle(node, next))
  if (why !== undefined) return why
  if (changes.length > 0) {
    while (!knowsPeers(node)) await pause(node.clock, 100)
    const cancel = node.clock.after(1_000, () => tell(waitingText))
    const lost = await node.peersLostBy(next)
    cancel()
    if (lost.length > 0) return cutOffText(lost, changes)
  }
  // Check again: a start, stop or move of a group might have begun while the new settings were tried or the state was saved.
  const late = (await saveUnderNewNames(node.state(), next, stateFile)) ?? (await whyRefusedWhenIdle(node, next))
  if (changes.length > 0) node.endTrial() // before the caller stops removed resources, which may take long or fail
  return late
}

/** tandemd does nothing else while it takes new settings into use. These limits keep that well within its grace and its memory. */
const sizes = [
  { what: 'addresses in haresources', most: 4_000, of: (one: Settings) => resourcesOf(one, true) },
  { what: 'other resources in haresources', most: 2_000, of: (one: Settings) => resourcesOf(one, false) },
  { what: 'ping addresses in ha.cf', most: 100, of: ({ pings }: Settings) => pings.flatMap(one => one.addresses) },
  { what: 'respawn lines in ha.cf', most: 100, of: ({ respawn }: Settings) => respawn },
]

const resourcesOf = ({ groups }: Settings, isAddress: boolean): readonly Resource[] =>
  groups.flatMap(({ resources }) => resources.filter(({ address }) => address === isAddress))

export function whyTooLarge(was: Settings, next: Settings): string | undefined {
  const size = sizes.find(({ most, of }) => of(next).length > Math.max(most, of(was).length))
  if (size === undefined) return undefined
  return `${size.of(next).length} ${size.what} are too many for a reload: the limit is ${size.most}; if the file is correct, type "systemctl stop tandemd", then "systemctl start tandemd"`
}

export async function whyRefusedWhenIdle(
  node: Waiting & Pick<ReloadableNode, 'missingScripts'>,
  next: NextSettings,
): Promise<string | undefined> {
  await untilIdle(node)
  await untilSaved(node)
  return whyRefused(node.state(), next, node.clock.nowMs(), node.missingScripts())
}

/** What keeps a renamed group from starting, under both names; undefined: nothing. It includes what is still being saved. */
export function underNewNames(c: Cluster, next: NextSettings): Pick<Saved, 'operatorStops' | 'failures'> | undefined {
  const [stops, failed] = [stopsToSave(c), failuresToSave(c)]
  const operatorStops = stopsFor(stops, c.config, next)
  const failures = carriedFailures(failed, c.config.groups, next.groups)
  return operatorStops === stops && failures === failed ? undefined : { operatorStops, failures }
}

/** Returns an error text if that cannot be saved. */
async function saveUnderNewNames(
  c: Cluster,
  next: NextSettings,
  stateFile: Pick<StateFile, 'save'>,
): Promise<string | undefined> {
  const carried = underNewNames(c, next)
  if (carried === undefined) return undefined
  const { halts, failures } = storedOf({ ...c.disk.saved, ...carried }, clocks())
  return stateFile.save({ halts, failures }).then(
    () => undefined,
    (error: Error) => `the state folder cannot be written: ${error.message}`,
  )
}

type Lines = Pick<NextSettings, 'groups' | 'formerStops'>

function stopsFor(present: Saved['operatorStops'], was: Lines, { groups, formerStops }: Lines): Saved['operatorStops'] {
  const stops = carriedStops(present, was.groups, groups)
  const lost = [...(formerStops ?? [])].filter(([name]) => !stops.has(name))
  return lost.length === 0 ? stops : new Map([...stops, ...lost])
}

/**
 * The state with which tandemd continues after the reload. Stop orders and killed starts are carried over to renamed groups.
 * `saveUnderNewNames` has done that on disk already, but tandemd might have saved its state with the old names again since.
 */
export function savedForNext(saved: Saved, was: Lines, next: Lines): Saved {
  return {
    ...saved,
    operatorStops: stopsFor(saved.operatorStops, was, next),
    failures: was === next ? saved.failures : failuresAfter(saved.failures, was.groups, next.groups),
  }
}

const isIdle = ({ groups }: Cluster): boolean =>
  [...groups.values()].every(({ run }) => run.known && run.job === undefined)

/** A reload waits until no group is being started or stopped. After this time it is refused, and the operator must retry. */
const idleLimitMs = 10_000

async function untilIdle(node: Waiting): Promise<void> {
  const untilMs = node.clock.nowMs() + idleLimitMs
  while (!isIdle(node.state()) && node.state().leaving === undefined && node.clock.nowMs() < untilMs)
    await pause(node.clock, 20)
}

/** Resolves when this node knows what runs here, is not starting or stopping a group, and knows which peers are up. */
export async function untilSettled(node: Waiting): Promise<void> {
  while (!isIdle(node.state()) || !knowsPeers(node)) await pause(node.clock, 100)
}

/** Whether this node knows which peers are up: each is heard or dead, or a deadtime has passed since the start or reload. */
function knowsPeers({ state, clock }: Waiting): boolean {
  const { members, config } = state()
  return (
    clock.nowMs() >= members.bornAtMs + config.timing.deadtimeMs ||
    [...members.peers.values()].every(
      ({ health, isReportOld }) => health === 'dead' || (health === 'up' && !isReportOld),
    )
  )
}

/** A restart or a reload waits at most this long for a slow disk. */
const saveLimitMs = 2_000

/**
 * Waits until the state of this node is on disk, or cannot be written. After a reload or a restart, tandemd reads its state from
 * disk. Without this wait it could forget, for example, that a resource has just failed to stop.
 */
export async function untilSaved(node: Waiting): Promise<void> {
  const untilMs = node.clock.nowMs() + saveLimitMs
  const isWriting = (): boolean => {
    const { asked, writable } = node.state().disk
    return asked !== undefined && writable
  }
  while (isWriting() && node.clock.nowMs() < untilMs) await pause(node.clock, 10)
}

const bridgeLimitMs = 3_000

/** tandem-beat may be restarted right after tandemd. It can bridge that only once it has its settings, and knows who is there. */
export async function untilBeatCanBridge({ state, clock }: Waiting): Promise<void> {
  const { members, config } = state()
  const untilMs = members.bornAtMs + bridgeLimitMs
  const canBridge = ({ beatAtMs, peers }: Cluster['members']): boolean =>
    Number.isFinite(beatAtMs) && [...peers.values()].every(({ health }) => health !== 'unseen')
  while (hasAddresses(config) && !canBridge(state().members) && clock.nowMs() < untilMs) await pause(clock, 10)
}

const waitingText = 'waiting until this node and every node that is up hear each other with the new settings'

function cutOffText(lost: readonly NodeId[], changes: readonly ConnectionChange[]): string {
  const what = changes.map(change => change.what).join(' and ')
  const how = [...new Set(changes.map(change => change.how))].join('; and ')
  return `with the new settings this node and ${lost.join(', ')} would not hear each other, and both would run the services; changed: ${what}; to change that while the cluster runs: ${how}`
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
  'type "tandem key rotate". Without ssh and without a witness, write the new key as another line of authkeys on all nodes and type "tandem reload" on each; then write its number in the line "auth" on all nodes, and reload each again; remove the old key last'

/**
 * Stops resources that the new configuration files no longer list, or list in another place. Until the new files are in force, nothing else starts or stops
 * in their groups. Returns an error text if a stop failed, or if the reload has become impossible meanwhile. The old settings then
 * stay in force, and this node checks again which resources of these groups are running.
 */
export async function stopRemoved(
  next: NextSettings,
  { perform }: Pick<LocalResources, 'perform'>,
  { state, post, clock }: Pick<Loop, 'post'> & Waiting,
  say?: (text: string) => void,
): Promise<string | undefined> {
  const jobs: Job[] = []
  const others = { clock, state: () => withJobsEnded(state(), jobs), missingScripts: () => [] }
  let unstopped: { readonly group: GroupName; readonly at: number } | undefined

  async function stop(): Promise<string | undefined> {
    const wanted = removals(state(), next.groups).filter(({ group }) => !jobs.some(job => job.group === group))
    if (wanted.length === 0) return undefined
    for (const { group } of wanted) post({ type: 'removing', group })
    const own = wanted.map(({ group }) => state().groups.get(group)!.run.job!)
    jobs.push(...own)
    for (const [nth, { group, at }] of wanted.entries()) {
      for (const one of at) {
        const { name } = groupOf(state(), group).resources[one]!
        say?.(`Running ${name} stop, because the line of ${group} in haresources has changed`)
        const outcome = await perform({ ...own[nth]!, op: 'stop', first: one, last: one })
        if (outcome.ok) continue
        unstopped = { group, at: one }
        if (next.groups.some(({ resources }) => resources.some(other => other.name === name)))
          return `a resource that the changed line must restart could not be stopped: ${outcome.why}`
        if (!outcome.isUnstarted && !next.assumesStopped)
          return `a resource that is no longer in haresources could not be stopped: ${outcome.why}; ${next.isWayBack ? 'write the former line again, ' : ''}stop it by hand, then type: tandem reload --assume-stopped`
        say?.(
          `${outcome.why}; it counts as stopped, because ${outcome.isUnstarted ? 'it was never started here' : 'an operator says so'}`,
        )
      }
    }
    // A further group may have come to this node meanwhile, with its former line.
    return (await whyRefusedWhenIdle(others, next)) ?? stop()
  }

  const why = await stop()
  if (why === undefined) return undefined
  for (const job of jobs) {
    const at = job.group === unstopped?.group ? unstopped.at : undefined
    void perform(job).then(outcome => post({ type: 'done', job: job.id, outcome: doubting(outcome, at) }))
  }
  return why
}

/** An agent that cannot stop its resource may be too broken to see it. So "stopped" does not count for the resource at that position. */
function doubting(probed: Outcome, at: number | undefined): Outcome {
  if (!probed.ok || at === undefined || probed.statuses?.[at] !== 'stopped') return probed
  return { ...probed, statuses: probed.statuses.map((status, its) => (its === at ? 'unknown' : status)) }
}

function withJobsEnded(c: Cluster, jobs: readonly Job[]): Cluster {
  const groups = [...c.groups].map(([name, group]) => {
    const { job } = group.run
    return [name, job && jobs.includes(job) ? { ...group, run: { ...group.run, job: undefined } } : group] as const
  })
  return { ...c, groups: new Map(groups) }
}
