/** Simulates a host: its power, its disk, and the service manager that starts the manager and the heartbeat process. */
import { bridgeMs, leaseSeconds } from '../../common/lease.ts'
import type { Group, GroupName, LinkName, NodeId } from '../../common/types.ts'
import type { ClusterConfig, Event, Saved } from '../../core/events.ts'
import { boot } from '../../core/step.ts'
import { type BeatConfig, type BeatEvent, newBeat } from '../../membership/beatState.ts'
import { killAgents } from './agents.ts'
import { codebookOf, resumeBeat, sendToBeat } from './beat.ts'
import { beginChecks, checkReadiness } from './checks.ts'
import { afterBoot, savedState } from './disk.ts'
import { begin, endAll, isLive, newMachine } from './machine.ts'
import { feed, tellTerms } from './manager.ts'
import { type Random, randomFor } from './random.ts'
import { renewKept, tellKept } from './renewer.ts'
import type { ServiceNetwork } from './serviceNetwork.ts'
import { type Files, filesFor, settingsOf } from './setting.ts'
import type { AgentState, Beat, Disk, Manager, SimHost, World } from './types.ts'

export class SimulatedHost implements SimHost {
  readonly world: World
  readonly node: NodeId
  readonly label: NodeId
  readonly random: Random
  readonly renewerRandom: Random
  readonly machine = newMachine()
  readonly agents: AgentState = {
    behaviour: 'well',
    only: undefined,
    failing: new Set(),
    sick: new Set(),
    firstCheckMs: 0,
    jobs: new Map(),
  }
  readonly disk: Disk = { saved: undefined, gen: 0, writable: true, unwritableSinceMs: 0 }
  powered = false
  restarts = true
  clockZeroMs = 0
  beat: Beat | undefined
  manager: Manager | undefined
  /** Makes the manager report another checksum of its configuration than its peers, as if a setting differed. */
  configDiffers = false
  /** ha.cf and haresources on disk. The manager may still use an older version. */
  filesOnDisk: Files
  files: Files
  formerFiles: Files
  private readonly serviceNetwork: ServiceNetwork

  constructor(world: World, serviceNetwork: ServiceNetwork, node: NodeId, index: number, label = node) {
    this.label = label
    this.world = world
    this.serviceNetwork = serviceNetwork
    this.node = node
    this.random = randomFor(world.setting.seed, `host ${index}`)
    this.renewerRandom = randomFor(world.setting.seed, `renewer ${index}`)
    this.filesOnDisk = filesFor(world.files, node)
    this.files = this.filesOnDisk
    this.formerFiles = this.filesOnDisk
  }

  get localMs(): number {
    return this.world.nowMs - this.clockZeroMs
  }

  groupOf(name: GroupName): Group {
    return this.files.groups.find(group => group.name === name) ?? this.world.groupOf(name)
  }

  feed(event: Event): void {
    feed(this, event)
  }

  tellBeat(event: BeatEvent): void {
    sendToBeat(this, event)
  }

  pingForBeat(): void {
    this.serviceNetwork.pingForBeat(this)
  }

  beatEnded(): void {
    this.restartSoon(() => this.connect())
  }

  // --- power --------------------------------------------------------------------------------------------------------

  powerOn(): void {
    if (!this.powered) {
      this.powered = true
      this.clockZeroMs = this.world.nowMs - Math.floor(this.random() * 1e6)
    }
    this.restarts = true
    if (this.manager === undefined) this.startManager()
    else if (this.beat === undefined) this.connect()
  }

  powerOff(): void {
    if (!this.powered) return
    const { agents, disk, machine, world } = this
    this.powered = false
    Object.assign(disk, afterBoot(disk))
    agents.jobs.clear()
    this.beat = undefined
    this.manager = undefined
    endAll(machine)
    world.rules.managerEnded(this)
    world.rules.poweredOff(this)
  }

  // --- processes ----------------------------------------------------------------------------------------------------

  killManager(): void {
    if (this.manager === undefined) return
    this.world.rules.managerEnded(this)
    killAgents(this)
    this.manager = undefined
    this.restartSoon(() => this.startManager())
  }

  restartSoon(start: () => void): void {
    const { clockZeroMs } = this
    this.world.after(100 + this.random() * 900, () => {
      if (this.powered && this.restarts && this.clockZeroMs === clockZeroMs) start()
    })
  }

  pause(what: 'manager' | 'beat'): void {
    const process = this[what]
    if (process === undefined) return
    process.paused = true
    if (what === 'beat') this.world.rules.beatListens?.(this, false)
  }

  resume(what: 'manager' | 'beat'): void {
    if (what === 'beat') resumeBeat(this)
    else this.resumeManager()
  }

  private resumeManager(): void {
    const { manager } = this
    if (manager === undefined || !manager.paused) return
    manager.paused = false
    this.world.rules.managerResumed?.(this)
    // A read mark says that the heartbeat process has read all its sockets, and lets the manager declare silent peers dead.
    // Deliver these events last, so that the manager first sees the heartbeats that arrived during its pause.
    const unread = manager.unread.splice(0)
    for (const event of unread) if (event.type !== 'readMark') this.feed(event)
    for (const event of unread) if (event.type === 'readMark') this.feed(event)
    if (this.manager === manager && (manager.disconnected || this.beat === undefined)) {
      manager.disconnected = false
      this.connect()
    }
    this.feed({ type: 'tick' })
  }

  /** @param more what a reload changes in the start of its new manager. */
  startManager(more?: Pick<ClusterConfig, 'onTrial' | 'wasUnbroken'> & { saved?(saved: Saved): Saved }): void {
    const { filesOnDisk, node, serviceNetwork, world } = this
    if (!this.powered || this.manager !== undefined) return
    if (!filesOnDisk.nodes.includes(node)) return // the real manager exits if ha.cf does not list this node
    if (filesOnDisk !== this.files) this.formerFiles = this.files
    this.files = filesOnDisk
    this.resumeLeases()
    const settings = settingsOf(world.setting, filesOnDisk, node)
    const config = this.configDiffers ? { ...settings, configDigest: 2 } : settings
    const saved = savedState(this)
    this.manager = {
      cluster: boot(
        { ...config, onTrial: more?.onTrial, wasUnbroken: more?.wasUnbroken },
        more?.saved?.(saved) ?? saved,
        this.localMs,
      ),
      paused: false,
      unread: [],
      disconnected: false,
      wakeAtMs: Number.POSITIVE_INFINITY,
      busy: false,
      next: [],
    }
    checkReadiness(this, this.manager)
    world.rules.managerStarted(this)
    serviceNetwork.managerStarted(this)
    beginChecks(this)
    this.connect()
    this.feed({ type: 'tick' })
  }

  /** A new manager gives the renewer its terms, or takes the leases away if its times allow none. */
  private resumeLeases(): void {
    const { files, machine, world } = this
    if (files.timing !== this.formerFiles.timing) renewKept(this)
    if (leaseSeconds(files.timing) > 0) return
    for (const one of machine.instances.values())
      if (isLive(one, world.nowMs) && !one.misreported) begin(one, world.nowMs)
  }

  /** Connects the manager to the running heartbeat process, or starts a new one. */
  connect(): void {
    const { files, manager } = this
    if (manager === undefined || manager.paused) return
    if (this.beat === undefined) this.startBeat()
    else {
      const { beat } = this
      sendToBeat(this, { type: 'attach' })
      if (beat.sentFiles !== files)
        sendToBeat(this, { type: 'settings', config: this.beatConfig(beat.state.gen, false), boot: '' })
      beat.sentFiles = files
    }
    tellTerms(this, manager)
    const { lastReport } = manager.cluster
    if (lastReport !== undefined) sendToBeat(this, { type: 'report', report: lastReport, activeAtMs: this.localMs })
  }

  /**
   * Starts a heartbeat process. Its generation (a start counter) is saved before the first heartbeat, so that no later start uses
   * the same number. If the counter cannot be read or saved, the process is told that its generation may be too low (`guessed`).
   */
  private startBeat(): void {
    const { disk, files, random, world } = this
    const gen = disk.gen + 1
    const guessed = !disk.writable || disk.gen === 0
    if (disk.writable) disk.gen = gen
    const hexWord = (): string =>
      Math.floor(random() * 2 ** 32)
        .toString(16)
        .padStart(8, '0')
    const boot = [hexWord(), hexWord(), hexWord(), hexWord()].join('')
    this.beat = {
      state: newBeat,
      paused: false,
      sentFiles: files,
      codebook: codebookOf(files),
      unreadDatagrams: [],
      unreadOrders: [],
      wakeAtMs: Number.POSITIVE_INFINITY,
    }
    sendToBeat(this, { type: 'settings', config: this.beatConfig(gen, guessed), boot })
    world.rules.beatStarted?.(this)
    tellKept(this)
  }

  private beatConfig(gen: number, genGuessed: boolean): BeatConfig {
    const { nodes, witness, timing } = this.files
    const links = this.world.setting.links as readonly LinkName[]
    const leaseLeftMs = Math.max(bridgeMs, timing.deadtimeMs, this.manager?.cluster.known.deadtimeMs ?? 0)
    return { self: this.node, nodes, witness, timing, links, gen, genGuessed, realtime: true, leaseLeftMs }
  }
}
