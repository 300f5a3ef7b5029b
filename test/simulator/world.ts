/** Runs the code of real nodes on simulated hosts and networks, in virtual time, and checks the rules after every event. */

import type { Group, GroupName, Job, LinkName, NodeId, Suspension } from '../../src/common/types.ts'
import type { Note } from '../../src/core/note.ts'
import { textOf } from '../../src/core/noteText.ts'
import { runJob } from '../../src/forecast/hosts/agents.ts'
import { receive } from '../../src/forecast/hosts/beat.ts'
import { afterBoot } from '../../src/forecast/hosts/disk.ts'
import { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { Network } from '../../src/forecast/hosts/network.ts'
import { between } from '../../src/forecast/hosts/random.ts'
import { ServiceNetwork } from '../../src/forecast/hosts/serviceNetwork.ts'
import { type Files, filesOf, type Setting } from '../../src/forecast/hosts/setting.ts'
import type { Manager, OutsideEffect, SentDatagram, SimHost, World } from '../../src/forecast/hosts/types.ts'
import { VirtualTime } from '../../src/forecast/hosts/virtualTime.ts'
import { edited } from './editedFiles.ts'
import { Law } from './law.ts'
import { lies } from './lies.ts'
import { PowerSwitches } from './powerSwitches.ts'
import { startData } from './writes/kinds.ts'
import type { Replication } from './writes/replication.ts'
import { Restores } from './writes/restores.ts'

const withoutDetails = ({ details: _, isGuess: __, ...summary }: Suspension): Suspension => summary
const noRecords = {
  keepsRecords: false,
  records: undefined,
  hasCounters: false,
  counters: undefined,
  copies: undefined,
}

export class SimulatedWorld extends VirtualTime implements World {
  readonly setting: Setting
  files: Files
  longestDeadtimeMs: number
  steps = 0
  /** Hash of all notes (log events of the nodes) so far. The same seed always gives the same hash. */
  hash = 0x811c9dc5
  readonly hosts: readonly SimulatedHost[]
  readonly machines: SimulatedHost[]
  readonly network: Network<SentDatagram>
  readonly serviceNetwork: ServiceNetwork
  readonly rules: Law
  readonly powerSwitches: PowerSwitches
  /** Receives each line of the transcript (the printed log of the simulation). */
  transcript: ((line: string) => void) | undefined
  /** Called with each note (log event) of a node, to start the faults that wait for it. */
  onNote: ((note: Note) => void) | undefined
  /** When the last fault was injected or the last operator command was given. */
  lastActionMs = 0
  /** When a fault other than one of a manager was last injected. */
  troubledAtMs = 0
  /** The time of the action before that one, and how many there were. */
  formerActionMs = 0
  actions = 0
  /** True after a running resource has failed. Managers notice that only at their next check, so recovery takes longer. */
  resourcesFailed = false
  /** When the last action happened that was no repair. */
  faultAtMs = 0
  /** The data to which a client writes, and for each host those that it writes without replication. */
  readonly data: readonly Replication[]
  readonly restores = new Restores(this)
  readonly unreplicated = new Map<SimHost, Set<Replication>>()
  readonly older = new Set<NodeId>()
  readonly withoutRecords = new Set<NodeId>()
  readonly liars = new Map<NodeId, keyof typeof lies>()
  private readonly byName: Map<NodeId, SimulatedHost>

  constructor(setting: Setting) {
    super()
    this.setting = setting
    this.files = filesOf(setting)
    this.longestDeadtimeMs = setting.timing.deadtimeMs
    this.powerSwitches = new PowerSwitches(this)
    this.serviceNetwork = new ServiceNetwork(this)
    this.hosts = (setting.machines ?? setting.nodes).map(
      (node, index) => new SimulatedHost(this, this.serviceNetwork, node, index),
    )
    this.machines = [...this.hosts]
    this.byName = new Map(this.hosts.map(host => [host.node, host]))
    this.network = new Network(
      setting.seed,
      setting.links,
      (delayMs, run) => this.after(delayMs, run),
      (to, link, sent) =>
        receive(this.host(to as NodeId), link as LinkName, this.asRead(to as NodeId, this.asTold(to as NodeId, sent))),
    )
    this.rules = new Law(this)
    this.data = startData(this)
  }

  runJob = (host: SimHost, manager: Manager, job: Job): void => {
    const data = this.data.find(
      ({ group, resource }) => group.name === job.group && group.resources[job.first] === resource,
    )
    if (data !== undefined && job.op === 'start') data.beginStart(host, manager, job)
    else runJob(host, manager, job)
  }

  private asTold(to: NodeId, sent: SentDatagram): SentDatagram {
    const lie = this.liars.get(sent.datagram.from)
    if (lie === undefined) return sent
    const { beat } = this.host(to)
    if (beat?.state.report === undefined) return sent
    return { codebook: beat.codebook, datagram: { ...sent.datagram, ...lies[lie](sent.datagram, beat.state.report) } }
  }

  private asRead(to: NodeId, sent: SentDatagram): SentDatagram {
    const { from } = sent.datagram
    let { report } = sent.datagram
    if (this.older.has(from))
      report = { ...report, release: undefined, suspension: report.suspension && withoutDetails(report.suspension) }
    if (this.withoutRecords.has(from) || this.withoutRecords.has(to)) report = { ...report, ...noRecords }
    return report === sent.datagram.report ? sent : { ...sent, datagram: { ...sent.datagram, report } }
  }

  // --- hosts and files ----------------------------------------------------------------------------------------------

  host(node: NodeId): SimulatedHost {
    return this.byName.get(node)!
  }

  /** Adds a machine with a copy of the disk of that host. It is off at first. The copy of `alpha` has the label `alpha2`. */
  clone({ node, disk }: SimulatedHost): void {
    const copy = new SimulatedHost(this, this.serviceNetwork, node, this.machines.length, `${node}2` as NodeId)
    Object.assign(copy.disk, afterBoot(disk))
    this.machines.push(copy)
    this.byName.set(copy.label, copy)
  }

  jobMs(job: Job, host: SimHost): number {
    const { agents, random } = host
    const factor = agents.behaviour === 'slow' ? 8 : 1
    if (job.op === 'probe') return between(random, 2, 60) * factor
    const { address } = host.groupOf(job.group).resources[job.first]!
    return (address ? between(random, 3, 30) : between(random, 10, this.setting.slowestAgentMs)) * factor
  }

  groupOf(name: GroupName): Group {
    return this.files.groups.find(group => group.name === name)!
  }

  /** The hosts that ha.cf lists after the last edit. */
  get members(): readonly SimulatedHost[] {
    return this.hosts.filter(({ node }) => this.files.nodes.includes(node))
  }

  isUnplugged(node: NodeId): boolean {
    return this.serviceNetwork.isUnplugged(node)
  }

  /** Edits ha.cf and haresources on the disks of these hosts. The managers read the files at their next start or reload. */
  edit(hosts: readonly SimulatedHost[], words: readonly string[]): void {
    for (const host of hosts) host.filesOnDisk = edited(host.filesOnDisk, words)
    this.files = hosts[0]!.filesOnDisk
    this.longestDeadtimeMs = Math.max(this.longestDeadtimeMs, this.files.timing.deadtimeMs)
  }

  // --- effects of managers ------------------------------------------------------------------------------------------

  request(host: SimHost, effect: OutsideEffect): void {
    switch (effect.type) {
      case 'fence':
        return this.powerSwitches.fence(host, effect.node, effect.holdOffMs, effect.shortMs)
      case 'watch':
        return this.serviceNetwork.watchAddresses(host, effect.groups)
      case 'ask':
        return this.serviceNetwork.ask(host, effect.node, effect.groups)
      case 'note':
        return this.recordNote(host, effect.note)
    }
  }

  private recordNote(host: SimHost, note: Note): void {
    this.addToHash(host, note.code)
    this.rules.recordNote(host, note)
    if (this.transcript !== undefined) this.write(host.label.padEnd(6), textOf(note).text)
    this.onNote?.(note)
  }

  private addToHash(host: SimHost, code: string): void {
    const times = (hash: number): number => Math.imul(hash, 0x01000193)
    const word = (host.node.charCodeAt(0) << 8) ^ code.charCodeAt(code.length - 1) ^ (this.steps << 4)
    this.hash = times(times(this.hash ^ Math.round(this.nowMs * 1000)) ^ word)
  }

  // --- transcript ---------------------------------------------------------------------------------------------------

  log(text: string): void {
    this.write('------', text)
  }

  private write(from: string, text: string): void {
    this.transcript?.(`${(this.nowMs / 1000).toFixed(3).padStart(8)} ${from} ${text}`)
  }
}
