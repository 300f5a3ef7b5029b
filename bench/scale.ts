/** Large clusters for measurements: their configuration, and the processor time and memory that they need while idle. */

import type { MeasuredCluster } from '../test/hosts/measuredCluster.ts'
import type { Timing } from '../test/hosts/product.ts'
import { nowMs, peek, sleep } from '../test/hosts/shell.ts'
import { type ClusterSpec, timingLines } from './clusterSpec.ts'
import type { Cost } from './scaleReport.ts'
import { memoryOf, processorSeconds, secondsOf } from './usage.ts'

export const timing: Timing = { keepaliveMs: 1000, warntimeMs: 3000, deadtimeMs: 10_000 }

/** The homes of the groups: `shared` distributes them evenly, `one` gives all of them to the second node. */
export type Homes = 'shared' | 'one'

export const addressOf = (group: number): string => `10.77.${1 + Math.floor(group / 200)}.${1 + (group % 200)}`
export const nameOf = (node: number): string => `n${String(node + 1).padStart(2, '0')}`

/** A resource script that needs almost no time. It counts as running while a file exists. */
const unit = `#!/bin/sh
file=/run/unit.$1
case $2 in
start) : >"$file" ;;
stop) rm -f "$file" ;;
status) if [ -e "$file" ]; then echo running; else echo stopped; fi ;;
esac
`

/**
 * Each group has an address and a script. A node that is home of no group becomes a spare, so that it can take over groups.
 * @param successor the first spare. With three or more nodes it takes over all groups of a failed node
 */
export function clusterOf(nodes: number, groups: number, homes: Homes, successor?: string): ClusterSpec {
  const names = Array.from({ length: nodes }, (_, i) => nameOf(i))
  const homeOf = (group: number): string => (homes === 'one' ? names[1]! : names[group % nodes]!)
  const lines = Array.from({ length: groups }, (_, i) => `${homeOf(i)} IPaddr2::${addressOf(i)}/16/eth0 unit::${i}`)
  const used = new Set(Array.from({ length: groups }, (_, i) => homeOf(i)))
  const idle = [...(successor ? [successor] : []), ...names.filter(name => name !== successor && !used.has(name))]
  const spare = nodes > 2 && idle.length > 0 ? `spare ${idle.join(' ')}\n` : ''
  return {
    names,
    timing,
    files: {
      haCf: `${timingLines(timing)}initdead 600\nbcast eth0\nauto_failback off\nnode ${names.join(' ')}\n${spare}`,
      haresources: `${lines.join('\n')}\n`,
      scripts: { unit },
    },
    address: addressOf(0),
    probeMs: 0,
    prefix: 16,
  }
}

/** After this time the start, the first announcements and the compilation of frequent code are over. */
export const settleMs = 15_000

/** Measures processor time, memory and heartbeats of an idle cluster: the mean of all hosts. */
export async function cost({ testbed, product }: MeasuredCluster, groups: number, seconds: number): Promise<Cost> {
  await sleep(settleMs)
  const read = () =>
    testbed.hosts.map(host => {
      const beat = secondsOf(product.beat(host)!)
      const manager = secondsOf(product.manager(host)!)
      return { beat, manager, all: processorSeconds(host) }
    })
  testbed.observer.beats.length = 0
  const before = read()
  const fromMs = nowMs()
  await sleep(seconds * 1000)
  const after = read()
  const keepalives = (nowMs() - fromMs) / timing.keepaliveMs
  const bytes = testbed.observer.beats.map(beat => beat.bytes)
  const used = after.map((now, i) => {
    const was = before[i]!
    const ms = (part: keyof typeof now) => ((now[part] - was[part]) * 1000) / keepalives
    return { beat: ms('beat'), manager: ms('manager'), all: ms('all') }
  })
  const mean = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0) / values.length
  const memory = testbed.hosts.map(memoryOf)
  return {
    nodes: testbed.hosts.length,
    groups,
    keepaliveMs: timing.keepaliveMs,
    beatMs: mean(used.map(({ beat }) => beat)),
    managerMs: mean(used.map(({ manager }) => manager)),
    helpersMs: mean(used.map(({ beat, manager, all }) => all - beat - manager)),
    worstPercent: (Math.max(...used.map(({ all }) => all)) / timing.keepaliveMs) * 100,
    datagramBytes: Math.max(...bytes),
    pssMib: mean(memory.map(({ pssKib }) => pssKib)) / 1024,
    dirtyMib: mean(memory.map(({ dirtyKib }) => dirtyKib)) / 1024,
    loadAverage: Number((peek('/proc/loadavg') ?? '').split(' ')[0]),
  }
}
