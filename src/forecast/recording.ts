/** Watches the world of a forecast, and records its frames, decisions and heartbeats. */
import type { Move, Note } from '../core/note.ts'
import { type DecisionLine, linesOf, movesOf, waitsOf } from './decisions.ts'
import { frameOf } from './frames.ts'
import type { SimHost } from './hosts/types.ts'
import type { Frame, Heartbeat, TimelineLine } from './types.ts'
import type { ForecastWorld, Watcher } from './world.ts'

/** A quorum must be this late before "too few nodes call it dead" is worth a line: the votes of the others are on their way. */
const votesMs = 100

export class Recording implements Watcher {
  readonly frames: Frame[] = []
  readonly decisions: TimelineLine[] = []
  readonly heartbeats: Heartbeat[] = []
  readonly moves: (Move & { readonly atMs: number })[] = []
  /** The time of the last frame or decision. */
  lastMs = 0
  private readonly world: ForecastWorld
  private readonly zeroMs: number
  private readonly waits = new Set<string>()
  private shown = ''
  private isDue = false
  private expiryMs = 0

  constructor(world: ForecastWorld) {
    this.world = world
    this.zeroMs = world.nowMs
    world.watcher = this
    for (const { key } of this.waitsNow()) this.waits.add(key)
    this.look()
  }

  /** The present time of the forecast. */
  get nowMs(): number {
    return Math.round(this.world.nowMs - this.zeroMs)
  }

  changed(): void {
    if (this.isDue) return
    this.isDue = true
    this.world.after(0, () => this.look())
  }

  noted(host: SimHost, note: Note): void {
    const peer = 'node' in note ? host.manager?.cluster.members.peers.get(note.node) : undefined
    // When a node falls silent, all its links do. Report a dead link only if the node is still heard.
    if (note.code === 'link-dead' && peer?.health !== 'up') return
    for (const line of linesOf(host.node, note)) this.add(line)
    for (const move of movesOf(note)) this.moves.push({ ...move, atMs: this.nowMs })
    this.changed()
  }

  sent({ node: from }: SimHost): void {
    const { hosts, network } = this.world
    const hears = ({ node, beat }: SimHost): boolean =>
      node !== from && beat !== undefined && network.links.some(link => !network.isCut(from, node, link))
    this.heartbeats.push({ atMs: this.nowMs, from, heardBy: hosts.filter(hears).map(({ node }) => node) })
  }

  add(line: DecisionLine): void {
    this.lastMs = this.nowMs
    this.decisions.push({ atMs: this.nowMs, ...line })
  }

  private look(): void {
    this.isDue = false
    this.wakeAtExpiry()
    if (this.waitsNow().some(({ key }) => !this.waits.has(key))) this.world.after(votesMs, () => this.addWaits())
    const frame = frameOf(this.world, ms => Math.round(ms - this.zeroMs))
    const shown = JSON.stringify(frame)
    if (shown === this.shown) return
    this.shown = shown
    this.lastMs = this.nowMs
    if (this.frames.length > 1 && this.frames.at(-1)!.atMs === this.nowMs) this.frames.pop()
    this.frames.push({ atMs: this.nowMs, ...frame })
  }

  private waitsNow() {
    return this.world.working.flatMap(({ manager }) => waitsOf(manager!.cluster))
  }

  private addWaits(): void {
    const now = this.waitsNow()
    for (const { key, line } of now) if (!this.waits.has(key)) this.add(line)
    this.waits.clear()
    for (const { key } of now) this.waits.add(key)
  }

  /** The kernel removes an address that is not renewed. No event announces that, so look again when the next one would expire. */
  private wakeAtExpiry(): void {
    const { hosts, nowMs } = this.world
    const ends = hosts.flatMap(({ machine }) => [...machine.instances.values()].map(({ untilMs }) => untilMs))
    const atMs = Math.min(...ends.filter(untilMs => untilMs > nowMs))
    if (!Number.isFinite(atMs) || (this.expiryMs > nowMs && this.expiryMs <= atMs)) return
    this.expiryMs = atMs
    this.world.at(atMs, () => this.changed())
  }
}
