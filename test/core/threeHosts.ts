/** The cores of a pair and its witness. The test delivers each heartbeat, and can hold back the writes to a state folder. */

import type { Group, GroupName, Job, LinkName, NodeId, Report, Resource } from '../../src/common/types.ts'
import type { Event, Saved } from '../../src/core/events.ts'
import { recordOf } from '../../src/core/records.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import { copiesInCluster } from '../../src/daemon/resources/clusterView.ts'
import { witnessReport } from '../../src/membership/witness.ts'
import { alpha, beta, pair } from './config.ts'

export const gamma = 'gamma' as NodeId
export const web = 'web' as GroupName
const facts = { holdsData: true, replicates: true } as const
const disk = { name: 'drbddisk::r0', agent: 'drbddisk', args: ['r0'], address: false, facts }

function newHost(self: NodeId, group: Group, clock: { nowMs: number }, gen: number, onDisk: Saved) {
  const config = { ...pair, self, nodes: [alpha, beta, gamma], witness: gamma, groups: self === gamma ? [] : [group] }
  let seq = 0
  const host = {
    self,
    gen,
    onDisk,
    c: boot(config, onDisk, clock.nowMs),
    /** `hangs`: a write waits for `save`. */
    disk: 'works' as 'works' | 'hangs' | 'full',
    unsaved: undefined as Saved | undefined,
    post(event: Event): void {
      const [c, effects] = step(host.c, event, clock.nowMs)
      host.c = c
      for (const effect of effects) if (effect.type === 'save') host.unsaved = effect.saved
      if (host.disk !== 'hangs') host.save()
      for (const effect of effects) if (effect.type === 'run') finish(effect.job)
    },
    save(): void {
      const saved = host.unsaved
      if (saved === undefined) return
      host.unsaved = undefined
      if (host.disk !== 'full') host.onDisk = saved
      host.post(host.disk === 'full' ? { type: 'not-saved', why: 'ENOSPC' } : { type: 'saved', saved })
    },
    /** Gets the present report of that host. */
    hear(from: { self: NodeId; gen: number; c: { lastReport: Report | undefined } }, more: Partial<Report> = {}): void {
      const atMs = ++clock.nowMs
      const times = { atMs, saidAtMs: atMs, echoedSentAtMs: atMs, managerAgeMs: 0, deadtimeMs: 0, keepaliveMs: 1_000 }
      const sender = { from: from.self, gen: from.gen, boot: `boot ${from.gen}`, seq: ++seq, realtime: true }
      const told = { ...from.c.lastReport!, ...more }
      const report = from.self === gamma ? witnessReport(told, gamma, host.c.lastReport) : told // as tandem-beat does
      host.post({ type: 'heard', heard: { ...sender, ...times, link: 'eth0' as LinkName, report } })
      host.post({ type: 'readMark', atMs, lateMs: 0 })
    },
    /** What an agent on this host sees. */
    view: () =>
      copiesInCluster(
        self,
        () => host.c,
        host.post,
        () => clock.nowMs,
      ),
    goAlone: () => host.view().records!.goAlone(web).is,
    foundInSync: (atMs = ++clock.nowMs) => host.view().records!.foundInSync(web, atMs),
    /** Who has all data, as far as this host knows. */
    record(): string {
      const record = recordOf(host.c, group)
      return record === undefined ? 'none' : (record.only ?? 'both')
    },
  }
  const finish = ({ id, op }: Job): void =>
    host.post({ type: 'done', job: id, outcome: { ok: true, ...(op === 'probe' && { statuses: ['stopped'] }) } })
  host.post({ type: 'tick' })
  return host
}

export type Host = ReturnType<typeof newHost>

/** web runs on `home`, the copies are in sync, and the record says so. */
export function threeHosts(home = alpha, resource: Resource = disk) {
  const clock = { nowMs: 100_000 }
  const group: Group = { name: web, homes: [home, home === alpha ? beta : alpha], resources: [resource] }
  const started = (self: NodeId, gen = 1, saved: Saved = { ...nothingSaved, epochCeiling: 16 }) =>
    newHost(self, group, clock, gen, saved)
  /** These hosts hear each other until they have nothing more to say. */
  function talk(...hosts: Host[]): void {
    const reports = hosts.map(({ c }) => c.lastReport)
    for (const to of hosts) for (const from of hosts) if (from !== to) to.hear(from)
    if (hosts.some(({ c }, at) => c.lastReport !== reports[at])) talk(...hosts)
  }
  /** Time passes for these hosts, and they hear only each other. */
  function pass(seconds: number, ...hosts: Host[]): void {
    for (let second = 0; second < seconds; second++) {
      clock.nowMs += 1_000
      for (const host of hosts) host.post({ type: 'readMark', atMs: clock.nowMs, lateMs: 0 })
      talk(...hosts)
    }
  }
  const [primary, secondary, witness] = [started(home), started(group.homes[1]!), started(gamma)]
  pass(1, primary, secondary, witness)
  primary.foundInSync()
  secondary.foundInSync()
  pass(5, primary, secondary, witness)
  return {
    ...{ primary, secondary, witness, group, clock, talk, pass },
    restarted: ({ self, gen, onDisk }: Host) => started(self, gen + 1, onDisk),
    rebuilt: ({ self, gen }: Host) => started(self, gen + 1),
  }
}

/** The same, but the secondary does not know that its partner runs the group. Only then does it ask for a record. */
export function rivals(home = alpha): ReturnType<typeof threeHosts> {
  const hosts = threeHosts(home)
  hosts.secondary.hear(hosts.primary, { claims: new Map() })
  return hosts
}
