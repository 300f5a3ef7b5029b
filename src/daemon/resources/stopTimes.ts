/**
 * Warns of groups that stop too slowly, judged by their past stops on this node. A node that is cut off begins to stop its groups
 * after warntime, and another node starts them after deadtime. If the stop is not finished by then, the group runs on two nodes.
 */
import { exactSpan } from '../../common/duration.ts'
import { endsWithLease } from '../../common/lease.ts'
import type { Group } from '../../common/types.ts'
import { type Settings, waitsForOperator } from '../../config/settings.ts'
import { lateStop, racesTakeover } from '../../config/timing.ts'
import type { HistoryRecord, RecordQuery } from '../../protocol/record.ts'
import type { Finding } from '../../protocol/status.ts'
import { bearsShortTimes } from '../../resources/safetyClass.ts'

export interface StopTimes {
  add(record: HistoryRecord): void
  /** How long the group needs to stop, in milliseconds; undefined: one of its resources was never stopped here. */
  of(group: Group): number | undefined
  /** Warnings about groups that stop too slowly for the present warntime and deadtime. */
  problems(
    settings: Pick<
      Settings,
      'groups' | 'nodes' | 'pings' | 'fences' | 'timing' | 'witness' | 'watchdog' | 'unfencedTakeover'
    >,
  ): readonly Finding[]
}

/** Selects the records of stops in the history. */
export const stopQuery: RecordQuery = { codes: ['job-done'], debug: true, limit: 1_000 }

/** The stop time of a resource is the slowest of its last stops, this many. So quick stops make Tandem forget a slow one. */
const countedStops = 3

export function newStopTimes(): StopTimes {
  const lately = new Map<string, readonly number[]>()
  const knownMs = ({ resources }: Group): number =>
    resources.reduce((sum, { name }) => sum + Math.max(0, ...(lately.get(name) ?? [])), 0)
  return {
    of: group => (group.resources.every(({ name }) => lately.has(name)) ? knownMs(group) : undefined),
    add({ job, atMs }) {
      if (job?.op !== 'stop' || !job.ok) return
      // Only addresses are stopped several at a time. Count the duration for the first one only, so that the sum for the group is
      // right.
      const [first, ...others] = job.resources
      const note = (resource: string, tookMs: number): void => {
        lately.set(resource, [tookMs, ...(lately.get(resource) ?? [])].slice(0, countedStops))
      }
      if (first !== undefined) note(first, atMs - job.beganAtMs - (job.drainMs ?? 0))
      for (const other of others) note(other, 0)
    },
    problems({ groups, timing, ...rest }) {
      if (!racesTakeover(rest)) return []
      return groups.flatMap(group => {
        if (waitsForOperator(group, rest) || endsWithLease(group, timing) || bearsShortTimes(group, rest)) return []
        const [name, stopMs] = [group.name, knownMs(group)]
        const late = lateStop(timing, stopMs)
        if (late === undefined) return []
        const text = `${name} took ${seconds(stopMs)} to stop here: if this node is cut off, ${name} would still run here for ${seconds(late.byMs)} after another node has started it`
        return { level: 'warning', code: 'SLOW-STOP', text, fix: late.fix } as const
      })
    },
  }
}

const seconds = (ms: number): string => exactSpan(Math.ceil(ms / 100) * 100)
