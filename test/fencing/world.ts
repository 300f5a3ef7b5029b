/** The simulated world, in which each manager has the real fencer of the daemon. */

import type { NodeId } from '../../src/common/types.ts'
import { type Fencer, openFencer } from '../../src/daemon/fencing/fencer.ts'
import type { ProvenFile } from '../../src/daemon/fencing/powerSwitch.ts'
import type { Manager, SimHost } from '../../src/forecast/hosts/types.ts'
import { PowerSwitches } from '../simulator/powerSwitches.ts'
import { SimulatedWorld } from '../simulator/world.ts'
import { Devices } from './devices.ts'

export class FencedWorld extends SimulatedWorld {
  readonly devices: Devices = new Devices(this)
  override readonly powerSwitches: Fencers = new Fencers(this)

  /** Like `run`, but the promises of the fencers settle before virtual time goes on. */
  async pass(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms
    for (;;) {
      while (this.powerSwitches.settle()) await allPromises()
      const { next } = this.queue
      if (next === undefined || next.atMs > untilMs) break
      this.queue.take()
      this.nowMs = next.atMs
      next.run()
    }
    this.nowMs = untilMs
  }

  /** Returns false if the condition is still not met after the limit. */
  async until(limitMs: number, isInContact: () => boolean): Promise<boolean> {
    for (const endMs = this.nowMs + limitMs; !isInContact(); await this.pass(1_000))
      if (this.nowMs >= endMs) return false
    return true
  }
}

/** Node.js runs a tick that a promise has queued only when no promise is ready any more. */
const allPromises = (): Promise<void> => new Promise(resolve => process.nextTick(resolve))

interface Process {
  readonly manager: Manager
  readonly fencer: Fencer
  /** Timers and ends of programs that the frozen manager has not handled yet. */
  readonly overdue: (() => void)[]
}

/** Connects fencers and cores as `src/daemon/nodeParts.ts` does. */
class Fencers extends PowerSwitches {
  private readonly fenced: FencedWorld
  private readonly processes = new Map<SimHost, Process>()
  private readonly files = new Map<SimHost, ProvenFile>()
  private readonly stepped: SimHost[] = []
  private hasRun = false

  constructor(world: FencedWorld) {
    super(world)
    this.fenced = world
  }

  override look(by: SimHost): void {
    if (by.node !== by.files.witness && !this.stepped.includes(by)) this.stepped.push(by)
  }

  override fence(by: SimHost, target: NodeId, holdOffMs: number, shortMs?: number): void {
    this.of(by).fence(target, holdOffMs, shortMs)
  }

  /** Shows each fencer the new state of its core, after the effects. Returns true if code of a fencer has run. */
  settle(): boolean {
    for (let host = this.stepped.pop(); host !== undefined; host = this.stepped.pop())
      if (host.manager !== undefined) this.of(host).look(host.manager.cluster)
    const { hasRun } = this
    this.hasRun = false
    return hasRun
  }

  /** Call this just before the manager resumes: Node.js runs its timers before it reads its pipes. */
  thaw(host: SimHost): void {
    const process = this.processes.get(host)
    if (process === undefined || process.manager !== host.manager) return
    this.hasRun = true
    for (const call of process.overdue.splice(0)) call()
  }

  of(host: SimHost): Fencer {
    if (this.processes.get(host)?.manager !== host.manager) this.processes.set(host, this.open(host, host.manager!))
    this.hasRun = true
    return this.processes.get(host)!.fencer
  }

  private open(host: SimHost, manager: Manager): Process {
    const world = this.fenced
    const overdue: (() => void)[] = []
    const after = (delayMs: number, call: () => void) => {
      let isWanted = true
      const fire = () => isWanted && call()
      world.after(Math.max(1, delayMs), () => {
        if (host.manager !== manager) return
        this.hasRun = true
        if (manager.paused) overdue.push(fire)
        else fire()
      })
      return () => {
        isWanted = false
      }
    }
    // An event of the world, so that a violation ends the run instead of rejecting a promise of the fencer.
    const post: SimHost['feed'] = event => world.after(0, () => host.manager === manager && host.feed(event))
    const hasPrograms = () => host.powered && (host.manager ?? manager) === manager
    const file = this.files.get(host) ?? fileInMemory()
    this.files.set(host, file)
    const fencer = openFencer({
      fences: world.devices.fences(),
      dirs: { stateDir: '', runDir: '' },
      fenced: node => post({ type: 'fenced', node }),
      off: found => post({ type: 'off', ...found }),
      say: (level, text) => world.log(`${host.node} ${level}: ${text}`),
      tools: {
        call: world.devices.programsOf({ host, hasPrograms, after }),
        proven: Promise.resolve(file),
        clock: { nowMs: () => host.localMs, after },
      },
    })
    return { manager, fencer, overdue }
  }
}

/** fencing.json. The dates of proofs are only for `tandem status`, so they are not kept. */
function fileInMemory(): ProvenFile {
  const boots = new Map<string, string | undefined>()
  const offBoots = new Map<string, string | undefined>()
  return {
    offBootOf: node => offBoots.get(node),
    saveOff: (node, boot) => void offBoots.set(node, boot),
    bootOf: line => boots.get(line),
    save: (line, boot) => void boots.set(line, boot),
    proofOf: () => ({}),
    saveProof: async () => undefined,
  }
}
