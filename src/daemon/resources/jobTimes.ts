/** How long each resource usually takes to start and to stop on this node, judged by the history. Forecasts use these times. */
import type { HistoryRecord } from '../../protocol/record.ts'

export interface JobTimes {
  /** Takes each record, oldest first. */
  add(record: HistoryRecord): void
  /** The median of the last successful jobs, in milliseconds; undefined: there is none on record. */
  usualMs(resource: string, op: 'start' | 'stop'): number | undefined
}

const countedJobs = 5

export function newJobTimes(): JobTimes {
  const lately = new Map<string, readonly number[]>()
  return {
    add({ job, atMs }) {
      if (!job?.ok) return
      for (const resource of job.resources) {
        const key = `${job.op} ${resource}`
        lately.set(key, [atMs - job.beganAtMs, ...(lately.get(key) ?? [])].slice(0, countedJobs))
      }
    },
    usualMs(resource, op) {
      const times = lately.get(`${op} ${resource}`)?.toSorted((a, b) => a - b)
      return times?.[Math.floor(times.length / 2)]
    },
  }
}
