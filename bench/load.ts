/** Overloads the machine for ten minutes. The nodes must not call each other dead. */

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { beginMeasurement, type MeasuredCluster, note, tenths } from '../test/hosts/measuredCluster.ts'
import { nowMs, peek, sleep } from '../test/hosts/shell.ts'
import type { Row } from '../test/hosts/stats.ts'

/** Shell scripts that run until the end of the test: busy loops, short processes, synchronous writes, and use of the page cache. */
const loads: readonly (readonly [count: number, script: string])[] = [
  [8 * availableParallelism(), 'while :; do :; done'],
  [2, 'while :; do /bin/true; done'],
  [1, 'while :; do dd if=/dev/zero of=synced bs=64k count=64 conv=fsync status=none; done'],
  [1, 'while :; do dd if=/dev/zero of=cached bs=1M count=512 status=none; cat cached >/dev/null; done'],
]

/** Log messages that are counted: the node was paused, a heartbeat was late, a node was called dead. */
const messages = { pauses: /this node was paused/g, late: /Late heartbeat/g, deaths: /is dead/g }

export async function load(cluster: MeasuredCluster, minutes = 10): Promise<Row> {
  const { active, standby } = await beginMeasurement(cluster)
  const hosts = [active, standby]
  const logs = hosts.map(host => join(host.dir, 'tandemd.log'))
  const from = logs.map(path => statSync(path).size)
  const startMs = note(cluster, 'load begins')
  const stop = startLoad()
  try {
    await sleep(minutes * 60_000)
  } finally {
    stop()
  }
  const text = logs.map((path, i) => (peek(path) ?? '').slice(from[i])).join('\n')
  const count = (pattern: RegExp): number => text.match(pattern)?.length ?? 0
  const lateness = await Promise.all(hosts.map(async host => (await cluster.product.status(host))?.beat.lateMaxMs))
  return {
    minutes: tenths((nowMs() - startMs) / 60_000),
    load_average: Number((peek('/proc/loadavg') ?? '').split(' ')[0]),
    pauses: count(messages.pauses),
    late: count(messages.late),
    deaths: count(messages.deaths),
    moves: cluster.testbed.observer.holdings.length,
    worst_lateness_ms: Math.max(...lateness.map(ms => ms ?? Number.NaN)),
  }
}

/** Returns a function that ends the load. */
function startLoad(): () => void {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-load-'))
  writeFileSync(join(dir, 'synced'), '')
  const children: ChildProcess[] = loads.flatMap(([count, script]) =>
    Array.from({ length: count }, () => spawn('sh', ['-c', script], { cwd: dir, stdio: 'ignore', detached: true })),
  )
  return () => {
    // Each script has its own process group. Kill the group, because the script may have a running child.
    for (const { pid } of children) if (pid !== undefined) process.kill(-pid, 'SIGKILL')
    rmSync(dir, { recursive: true, force: true })
  }
}
