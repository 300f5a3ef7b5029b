/** The program of the case `coreStart`: replays the recording on its standard input, and prints the processor time in ms. */
import { readFileSync } from 'node:fs'
import { deserialize } from 'node:v8'
import type { ClusterConfig, Event, Saved } from '../src/core/events.ts'
import { boot, nextStepMs, step } from '../src/core/step.ts'

export interface Recording {
  readonly config: ClusterConfig
  readonly saved: Saved
  readonly bornAtMs: number
  readonly events: readonly (readonly [Event, atMs: number])[]
}

const { config, saved, bornAtMs, events }: Recording = deserialize(readFileSync(0))
globalThis.gc?.()
const before = process.cpuUsage()
let c = boot(config, saved, bornAtMs)
for (const [event, atMs] of events) {
  c = step(c, event, atMs)[0]
  nextStepMs(c)
}
const { user, system } = process.cpuUsage(before)
for (const { name, resources } of config.groups) {
  const { assignment, run } = c.groups.get(name)!
  if (assignment.owner === config.self && run.up < resources.length) throw new Error(`${name} has not started`)
}
console.log((user + system) / 1000)
