/** One event in a world: passes it to the functions of the product, and performs the effects that they return. */

import { isDeepStrictEqual } from 'node:util'
import { leaseSeconds } from '../../src/common/lease.ts'
import type { GroupName, Job, LinkName, Outcome } from '../../src/common/types.ts'
import type { Effect, Event, Saved } from '../../src/core/events.ts'
import type { Note } from '../../src/core/note.ts'
import { textOf } from '../../src/core/noteText.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { boot, nextStepMs, step } from '../../src/core/step.ts'
import { type BeatEffect, type BeatEvent, newBeat, noNews } from '../../src/membership/beatState.ts'
import type { Datagram } from '../../src/membership/datagram.ts'
import { managerGraceMs } from '../../src/membership/grace.ts'
import { beatStep, nextBeatMs } from '../../src/membership/heartbeat.ts'
import type { Heard } from '../../src/membership/membership.ts'
import { checkDeclaredDead, checkHandOver, checkJob, checkOneHolder, hearsNoPeer } from './law.ts'
import { granted } from './lease.ts'
import { type At, configOf, groupName, hostsOf, nodes, other, type Setting } from './setting.ts'
import { type Flight, type Instance, isCut, isLive, isStalled, notRunning, type Side, type World } from './world.ts'

const link = 'eth0' as LinkName
/** The highest number of datagrams in flight from one host to another. If there are more, only the oldest and the newest are kept. */
const mostFlights = 2

/** Creates the next world as a copy. The previous world does not change. */
export class Transition {
  readonly setting: Setting
  readonly world: World
  /** Receives the log of the nodes. */
  private readonly log: ((line: string) => void) | undefined
  private readonly waiting: (Event[] | undefined)[] = []

  constructor(setting: Setting, before: World, log?: (line: string) => void) {
    const [a, b, c] = before.sides
    this.setting = setting
    this.log = log
    this.world = {
      ...before,
      sides: [{ ...a }, { ...b }, { ...c }],
      flights: [...before.flights],
    }
  }

  get nowMs(): number {
    return this.world.nowMs
  }

  side(at: At): Side {
    return this.world.sides[at]
  }

  say(at: At, text: string): void {
    this.log?.(`${nodes[at].padEnd(5)} ${text}`)
  }

  // --- power and processes ----------------------------------------------------------------------------------------------

  powerOn(at: At): void {
    const side = this.side(at)
    side.powered = true
    side.timerFired = true // its first timer fires after one keepalive
    side.beat = newBeat
    side.gen++
    const { nowMs, setting } = this
    const config = {
      self: nodes[at],
      nodes: configOf(setting, at).nodes,
      timing: setting.timing,
      links: [link],
      gen: side.gen,
      genGuessed: side.gen === 1,
      realtime: true,
    }
    const name = `${'abc'[at]}${side.gen}`.padEnd(32, '0')
    const [state] = beatStep(newBeat, { type: 'settings', config, boot: name }, nowMs)
    side.beat = state
    this.startManager(at)
  }

  powerOff(at: At): void {
    const { world } = this
    const { saved, gen, heardAtMs, provedAtMs, noCarrierSinceMs, copy } = this.side(at)
    const blank = { instances: notRunning(this.setting), allowedMs: Number.NEGATIVE_INFINITY, allowedUnheard: false }
    const off = {
      up: 0,
      powered: false,
      paused: false,
      timerFired: true,
      beat: undefined,
      cluster: undefined,
      saving: undefined,
    }
    const notes = { heardAtMs, provedAtMs, bornAtMs: Number.NEGATIVE_INFINITY, startedAfterSilence: false }
    const none = { work: undefined, cutFrom: false, knowsBlocked: false, fenceRequested: false }
    world.sides[at] = {
      ...blank,
      ...off,
      ...notes,
      ...none,
      saved: saved && { ...saved, failures: new Map(), moves: new Map() }, // see `savedOf`
      gen,
      noCarrierSinceMs,
      copy,
      syncCheck: undefined,
      downAtMs: this.nowMs,
      overdue: false,
    }
    world.flights[at] = []
    if (world.stall?.at === at && world.stall.what !== 'datagrams') world.stall = undefined
  }

  /** A running job is interrupted: a resource that was starting is live, and one that was stopping is still live. A copy stays as it is. */
  killManager(at: At): void {
    const side = this.side(at)
    if (side.work?.job.op === 'start' && !this.setting.witness) this.act(at)
    side.syncCheck = undefined
    side.work = undefined
    side.saving = undefined
    side.allowedMs = Number.NEGATIVE_INFINITY
    side.instances = side.instances.map(instance => ({ ...instance, renewed: false }))
    side.up = 0
    side.cluster = undefined
    side.downAtMs = this.nowMs
  }

  startManager(at: At): void {
    const side = this.side(at)
    side.bornAtMs = this.nowMs
    side.overdue = false
    // Counters that grow would make each state a new one. No host is restored here; test/model/counters.pml covers them.
    side.cluster = { ...boot(configOf(this.setting, at), side.saved ?? nothingSaved, this.nowMs), counters: undefined }
    this.toBeat(at, { type: 'attach' })
    this.feed(at, { type: 'tick' })
    if (side.noCarrierSinceMs !== undefined) this.reportCarrier(at)
  }

  /** Pulls the service cable out, or plugs it in. */
  setCable(at: At, out: boolean): void {
    this.side(at).noCarrierSinceMs = out ? this.nowMs : undefined
    this.reportCarrier(at)
  }

  private reportCarrier(at: At): void {
    const up = this.side(at).noCarrierSinceMs === undefined
    this.feed(at, { type: 'carrier', device: 'eth1', up, groups: [groupName] })
  }

  // --- time -------------------------------------------------------------------------------------------------------------

  /** Advances the time by one keepalive. */
  pass(): void {
    const { world } = this
    for (const side of world.sides) {
      side.timerFired = !side.powered
      side.overdue = side.powered && side.cluster === undefined && side.downAtMs < world.nowMs
      // The hash leaves out when an unchanged state is saved again, so that time never comes: it would wake the manager.
      const { cluster } = side
      if (this.setting.witness && cluster !== undefined && side.saving === undefined)
        side.cluster = { ...cluster, disk: { ...cluster.disk, askedAtMs: world.nowMs } }
    }
    world.nowMs += this.setting.timing.keepaliveMs
  }

  /** Fires the timers of a node. */
  turn(at: At): void {
    const side = this.side(at)
    side.timerFired = true
    if (nextBeatMs(side.beat!) <= this.nowMs) this.toBeat(at, { type: 'timer' })
    if (side.cluster === undefined) return
    const { autoFailback, fencing, witness } = this.setting
    // These settings give the manager deadlines of its own, so it always gets a tick. An early tick has no effect.
    if (autoFailback || fencing || witness || nextStepMs(side.cluster) <= this.nowMs) this.feed(at, { type: 'tick' })
  }

  // --- the heartbeat process --------------------------------------------------------------------------------------------

  receive(at: At, datagram: Datagram): void {
    this.toBeat(at, { type: 'datagram', datagram, link })
  }

  private toBeat(at: At, event: BeatEvent): void {
    const side = this.side(at)
    if (side.beat === undefined) return
    const [state, effects] = beatStep(side.beat, event, this.nowMs)
    // A quantum stands for more than one instant, so the limit of extra heartbeats is never reached.
    side.beat = event.type === 'report' ? { ...state, news: noNews } : state
    for (const effect of effects) this.performBeat(at, effect)
  }

  private performBeat(at: At, effect: BeatEffect): void {
    if (effect.type === 'send') return this.send(at, effect.datagram)
    if (effect.type !== 'tell') return
    const { line } = effect
    if (line.type === 'heard') {
      if (!this.setting.witness) this.recordHeartbeat(at, line.heard)
      this.feed(at, line)
    } else if (line.type === 'readMark') this.feed(at, line)
    else if (line.type === 'gen') this.side(at).gen = Math.max(this.side(at).gen, line.gen)
  }

  private recordHeartbeat(at: At, heard: Heard): void {
    const side = this.side(at)
    if (heard.atMs < this.nowMs) return // repeated for a new manager
    side.heardAtMs = heard.atMs
    if (heard.managerAgeMs < managerGraceMs(this.setting.timing)) side.provedAtMs = heard.atMs
    side.knowsBlocked = heard.report?.claims.get(groupName)?.state === 'blocked'
  }

  private send(at: At, datagram: Datagram): void {
    const { world } = this
    for (const to of hostsOf(this.setting)) {
      if (to === at || isCut(world, at, to) || !world.sides[to].powered) continue
      const before = world.flights[to]
      const dropped = before.filter(flight => flight.datagram.from === datagram.from)[mostFlights - 1]
      world.flights[to] = [
        ...before.filter(flight => flight !== dropped),
        { datagram, slow: isStalled(world, at, 'datagrams') },
      ]
    }
  }

  /** Removes a datagram that is in flight. */
  take(at: At, which: 'oldest' | 'newest' | Flight): Flight {
    const all = this.world.flights[at]
    const flight = which === 'oldest' ? all[0]! : which === 'newest' ? all.at(-1)! : which
    this.world.flights[at] = all.filter(one => one !== flight)
    return flight
  }

  // --- the manager ------------------------------------------------------------------------------------------------------

  /** Passes an event to the manager. Events that this step causes are handled after it. */
  feed(at: At, event: Event): void {
    const waiting = this.waiting[at]
    if (waiting !== undefined) {
      waiting.push(event)
      return
    }
    const queue = [event]
    this.waiting[at] = queue
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) this.step(at, next)
    this.waiting[at] = undefined
  }

  private step(at: At, event: Event): void {
    const side = this.side(at)
    if (side.cluster === undefined) return
    const [after, effects] = step(side.cluster, event, this.nowMs)
    side.cluster = after
    for (const effect of effects) this.perform(at, effect)
    if (effects.length > 0 || event.type === 'readMark') this.toBeat(at, { type: 'alive', activeAtMs: this.nowMs })
  }

  private perform(at: At, effect: Effect): void {
    switch (effect.type) {
      case 'publish':
        return this.toBeat(at, { type: 'report', report: effect.report, activeAtMs: this.nowMs })
      case 'run':
        return this.begin(at, effect.job)
      case 'hold':
        this.allow(at, effect.untilMs)
        return this.renew(at, effect.restore)
      case 'save':
        return this.save(at, effect.saved)
      case 'fence': {
        const target = this.side(other(at))
        if (!target.powered) this.feed(at, { type: 'fenced', node: effect.node })
        else if (effect.holdOffMs < Number.POSITIVE_INFINITY) target.fenceRequested = true
        return
      }
      case 'note':
        return this.noted(at, effect.note)
      case 'exit':
        this.toBeat(at, { type: 'end' })
        return this.powerOff(at)
    }
  }

  /** Writing a changed state takes time. An unchanged one is on disk at once. */
  private save(at: At, saved: Saved): void {
    const side = this.side(at)
    const same = this.setting.witness
      ? isDeepStrictEqual(side.saved, saved)
      : side.saved?.epochCeiling === saved.epochCeiling && side.saved.standby === saved.standby
    if (same && side.saving === undefined) this.feed(at, { type: 'saved', saved })
    else side.saving = { saved, sinceMs: this.nowMs }
  }

  saved(at: At): void {
    const side = this.side(at)
    const { saved } = side.saving!
    side.saved = saved
    side.saving = undefined
    this.feed(at, { type: 'saved', saved })
  }

  private noted(at: At, note: Note): void {
    if (this.log !== undefined) this.say(at, textOf(note).text)
    if (this.setting.witness) return
    if (note.code === 'node-dead') checkDeclaredDead(this.setting, this.world, at, note.neverSeen)
    if (note.code === 'assigned' && note.mintedHere && note.now.because === 'carrier-lost')
      checkHandOver(this.world, at)
  }

  // --- agents -----------------------------------------------------------------------------------------------------------

  private begin(at: At, job: Job): void {
    const side = this.side(at)
    if (!this.setting.witness) checkJob(this.setting, this.world, at, job)
    const leased = this.setting.group.resources[job.first]!.address && leaseSeconds(this.setting.timing) > 0
    side.work = { job, sinceMs: this.nowMs, acted: job.op !== 'start' }
    if (job.op !== 'start' || this.setting.witness) return // see `serve`
    if (leased) this.allow(at, job.holdUntilMs)
    else this.act(at) // it may use the disk from the beginning
  }

  /** The resources of a start job become live. */
  act(at: At): void {
    const side = this.side(at)
    const work = side.work!
    if (work.acted) return
    side.work = { ...work, acted: true }
    const { first, last } = work.job
    for (let index = first; index <= last; index++) this.grant(at, index, true)
  }

  finish(at: At, ok: boolean): void {
    const side = this.side(at)
    const { job } = side.work!
    if (ok && job.op === 'start') this.act(at)
    side.work = undefined
    this.feed(at, { type: 'done', job: job.id, outcome: ok ? this.succeed(at, job) : failed(job.op) })
  }

  private succeed(at: At, job: Job): Outcome {
    const side = this.side(at)
    const live = (instance: Instance): boolean => isLive(instance, this.nowMs)
    const touched = (index: number) => index >= job.first && index <= job.last
    switch (job.op) {
      case 'probe': {
        // The manager adopts running resources, and renews their leases from now on.
        side.instances = side.instances.map(instance => (live(instance) ? { ...instance, renewed: true } : instance))
        side.up = side.instances.findIndex(instance => !live(instance))
        if (side.up < 0) side.up = side.instances.length
        return { ok: true, statuses: side.instances.map(instance => (live(instance) ? 'running' : 'stopped')) }
      }
      case 'start':
        if (side.instances.some((instance, index) => touched(index) && !live(instance))) return failed('start')
        side.up = job.last + 1
        return { ok: true }
      case 'stop': {
        const [gone] = notRunning(this.setting)
        side.instances = side.instances.map((instance, index) => (touched(index) ? gone! : instance))
        side.up = Math.min(side.up, job.first)
        return { ok: true }
      }
    }
  }

  // --- leases -----------------------------------------------------------------------------------------------------------

  private allow(at: At, untilMs: number | undefined): void {
    const side = this.side(at)
    if (untilMs === undefined || untilMs <= side.allowedMs) return
    side.allowedMs = untilMs
    side.allowedUnheard = hearsNoPeer(this.setting, this.world, side)
  }

  private renew(at: At, restore: readonly GroupName[]): void {
    const side = this.side(at)
    side.instances.forEach((instance, index) => {
      if (!instance.renewed || !(isLive(instance, this.nowMs) || restore.includes(groupName))) return
      this.grant(at, index, false)
    })
  }

  private grant(at: At, index: number, started: boolean): void {
    const side = this.side(at)
    const before = side.instances[index]!
    const instance = granted(this.setting, side, index, this.nowMs)
    if (instance === undefined) return
    side.instances = side.instances.with(index, instance)
    if (!isLive(before, this.nowMs) && !this.setting.witness)
      checkOneHolder(this.setting, this.world, at, index, started)
  }
}

const failed = (op: Job['op']): Outcome => ({ ok: false, why: `${op} fails` })
