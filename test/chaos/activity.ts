/** Reads the records of the tracer resources (tracer.pl): which node started and stopped which service, and when. */
import { appendFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { nowMs, peek } from '../hosts/shell.ts'
import type { Change } from './overlaps.ts'

/** One record of tracer.pl, which explains the events. */
export interface Trace {
  readonly atMs: number
  readonly node: string
  readonly name: string
  readonly event: 'start' | 'up' | 'stop' | 'absent' | 'conflict'
  /** Only for `conflict`: the node that was running the service already. */
  readonly holder?: string
}

export interface Activity {
  /** All records so far, in the order in which they were written. */
  traces(): readonly Trace[]
  /** The same records as input for `findOverlaps`. */
  changes(): readonly Change[]
  /** Call this after a power loss: records that no service runs on the node, and removes its tokens (see tracer.pl). */
  recordPowerLoss(node: string): void
}

/** Whether the service is active after the event. A conflict does not change this. */
const activeAfter: Readonly<Record<Trace['event'], boolean | undefined>> = {
  start: true,
  up: true,
  stop: false,
  absent: false,
  conflict: undefined,
}

export function activityIn(dir: string, names: readonly string[]): Activity {
  const file = join(dir, 'activity')
  appendFileSync(file, '')
  const traces = () => readFileSync(file, 'utf8').split('\n').filter(Boolean).map(parseTrace)
  return {
    traces,
    changes: () =>
      traces().flatMap(({ atMs, node, name, event }) => {
        const on = activeAfter[event]
        return on === undefined ? [] : [{ atMs, what: name, node, on }]
      }),
    recordPowerLoss(node) {
      for (const name of names) {
        const token = join(dir, `${name}.token`)
        if (peek(token) === node) rmSync(token)
        appendFileSync(file, `${Math.round(nowMs() * 1000)} ${node} ${name} absent\n`)
      }
    },
  }
}

function parseTrace(line: string): Trace {
  const [us, node = '', name = '', event, holder] = line.split(' ')
  const atMs = Number(us) / 1000
  if (!(atMs > 0) || event === undefined || !(event in activeAfter)) throw new Error(`invalid tracer record: "${line}"`)
  return { atMs, node, name, event: event as Trace['event'], ...(holder !== undefined && { holder }) }
}
