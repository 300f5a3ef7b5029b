/**
 * A simulated node. It uses the real code of tandem-beat and tandemd, connected by function calls instead of a socket. Its resources and
 * its disk are simulated, but its heartbeats and its service addresses are in the real network.
 */

import { serviceAddresses } from '../../src/agents/address/serviceAddress.ts'
import type { Group, Job, LinkName, NodeId, Report } from '../../src/common/types.ts'
import type { Settings } from '../../src/config/settings.ts'
import type { Effect, Event, Order, Saved } from '../../src/core/events.ts'
import type { Cluster } from '../../src/core/state.ts'
import { boot, nextStepMs, stepAll } from '../../src/core/step.ts'
import { takeNext } from '../../src/daemon/state/loop.ts'
import { coreConfig } from '../../src/daemon/state/settingsFor.ts'
import { type BeatEffect, type BeatEvent, type BeatState, newBeat } from '../../src/membership/beatState.ts'
import type { Datagram } from '../../src/membership/datagram.ts'
import { beatStep, nextBeatMs } from '../../src/membership/heartbeat.ts'
import { perform, type RunningResources, tookMs } from './agents.ts'

/** The functions that a simulated node needs from its process. */
export interface PeerEnvironment {
  nowMs(): number
  after(ms: number, call: () => void): void
  /** Calls back after the datagrams that have already arrived. */
  afterInput(call: () => void): void
  /** Sends a datagram to all nodes. */
  send(datagram: Datagram): void
  /** Lets a service address answer, or ends that. The real node probes it. */
  configure(verb: 'add' | 'del', address: string): void
  /** Called after this node has reported another node as dead. */
  voted(dead: NodeId): void
  /** Called after this node has reported a new owner of a group. */
  agreed(): void
  /** Called for a problem that makes a measurement useless. */
  trouble(text: string): void
}

export interface Peer {
  readonly name: NodeId
  /** The time at which the next work is due. */
  nextMs(): number
  /** Does the work that is due. */
  runDueWork(): void
  receive(datagram: Datagram, link: LinkName): void
  order(order: Order): void
  /** Power loss: the node does nothing from now on. Returns the contents of its disk. */
  powerOff(): Saved
  /** What the node still has to do. Undefined if it is idle. */
  pendingWork(): string | undefined
}

/** The simulated duration of a write to the disk. */
const savingMs = 2

/**
 * Starts a node. Its first heartbeat comes at a random part of a keepalive.
 * @param gen the number of this start
 * @param bootId 32 random hexadecimal digits
 */
export function startPeer(
  environment: PeerEnvironment,
  settings: Settings,
  gen: number,
  bootId: string,
  disk: Saved,
): Peer {
  const { nowMs } = environment
  const config = coreConfig(settings)
  const groups = new Map(config.groups.map(group => [group.name, group]))
  const runningResources: RunningResources = new Map()
  const inbox: Event[] = []
  let saved = disk
  let beat: BeatState = newBeat
  let core: Cluster = boot(config, saved, nowMs())
  let on = true
  let isPlanned = false
  let tickAtMs = Number.POSITIVE_INFINITY

  function toBeat(event: BeatEvent): void {
    const [after, effects] = beatStep(beat, event, nowMs())
    beat = after
    for (const effect of effects) applyBeatEffect(effect)
    // Add the event `turn` last, as the real manager does: it must see all other events first.
    for (const effect of effects) if (effect.type === 'tell' && effect.line.type === 'readMark') inbox.push(effect.line)
    planRound()
  }

  function applyBeatEffect(effect: BeatEffect): void {
    if (effect.type === 'send') environment.send(effect.datagram)
    if (effect.type !== 'tell') return
    const { line } = effect
    if (line.type === 'trouble') environment.trouble(`${settings.self}: ${line.text}`)
    else if (line.type === 'heard' || line.type === 'link') inbox.push(line)
  }

  function post(event: Event): void {
    if (!on) return
    inbox.push(event)
    planRound()
  }

  /** A node that shares its process with others is always behind, so it gathers its events as a real one then does. */
  function planRound(): void {
    if (isPlanned || inbox.length === 0) return
    isPlanned = true
    environment.afterInput(round)
  }

  function round(): void {
    while (on && inbox.length > 0) {
      const events = takeNext(inbox)
      const [after, effects] = stepAll(core, events, nowMs())
      core = after
      for (const effect of effects) applyCoreEffect(effect)
      if (effects.length > 0 || events[0]!.type === 'readMark') toBeat({ type: 'alive', activeAtMs: nowMs() })
    }
    isPlanned = false
    tickAtMs = nextStepMs(core)
  }

  function applyCoreEffect(effect: Effect): void {
    if (effect.type === 'publish') {
      const before = beat.report
      toBeat({ type: 'report', report: effect.report, activeAtMs: nowMs() })
      for (const node of effect.report.dead) if (!before?.dead.has(node)) environment.voted(node)
      if (before !== undefined && ownersDiffer(before, effect.report)) environment.agreed()
    }
    if (effect.type === 'run') startJob(effect.job)
    if (effect.type === 'save') {
      environment.after(savingMs, () => {
        if (on) saved = effect.saved
        post({ type: 'saved', saved: effect.saved })
      })
    }
    if (effect.type === 'answer' && !effect.answer.ok)
      environment.trouble(`${settings.self} refused an order: ${effect.answer.why}`)
    if (effect.type === 'note' && effect.note.code === 'isolated')
      environment.trouble(`${settings.self} took itself for cut off`)
    if (effect.type === 'note' && effect.note.code === 'config-differs')
      environment.trouble(`${settings.self}: the ${effect.note.what} of ${effect.note.node} differ`)
  }

  function startJob(job: Job): void {
    const group = groups.get(job.group)!
    environment.after(tookMs(job, group), () => {
      if (!on) return
      const had = hasAddresses(group)
      const outcome = perform(runningResources, job, group)
      if (had !== hasAddresses(group)) configure(had ? 'del' : 'add', group)
      post({ type: 'done', job: job.id, outcome })
    })
  }

  /** The groups of the bench begin with their addresses. */
  const hasAddresses = ({ name }: Group): boolean => (runningResources.get(name) ?? 0) > 0

  function configure(verb: 'add' | 'del', group: Group): void {
    for (const { address } of serviceAddresses(group)) environment.configure(verb, address)
  }

  const { self, nodes, timing, links } = settings
  const names = links.map(({ name }) => name)
  const beatConfig = { self, nodes, timing, links: names, gen, genGuessed: false, realtime: true }
  toBeat({ type: 'settings', config: beatConfig, boot: bootId })
  // At once, as in tandemd: the node has a warntime to find a quorum, and sends no heartbeat before its first report.
  inbox.push({ type: 'tick' })
  round()

  return {
    name: self,
    nextMs: () => Math.min(nextBeatMs(beat), tickAtMs),
    runDueWork() {
      if (nextBeatMs(beat) <= nowMs()) toBeat({ type: 'timer' })
      if (tickAtMs > nowMs()) return
      tickAtMs = Number.POSITIVE_INFINITY
      post({ type: 'tick' })
    },
    receive: (datagram, link) => toBeat({ type: 'datagram', datagram, link }),
    order: order => post({ type: 'order', id: 0, order }),
    powerOff() {
      on = false
      for (const group of config.groups.filter(hasAddresses)) configure('del', group)
      return saved
    },
    pendingWork: () => pendingWorkOf(core),
  }
}

/** True if a group has another owner in `b` than in `a`. */
export const ownersDiffer = (a: Report, b: Report): boolean =>
  [...b.claims].some(([group, { assignment }]) => a.claims.get(group)?.assignment.owner !== assignment.owner)

function pendingWorkOf({ config, members, groups }: Cluster): string | undefined {
  for (const { node, health } of members.peers.values()) if (health !== 'up') return `${node} is ${health}`
  for (const [name, { assignment, run }] of groups) {
    const isOwner = assignment.owner === config.self
    if (run.job !== undefined || !run.known) return `${name}: a job is running`
    if (isOwner !== run.up > 0) return `${name}: ${isOwner ? 'does not run yet' : 'still runs'}`
  }
  return undefined
}
