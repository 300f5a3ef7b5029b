/** Counts the repairs of service addresses. One that keeps repeating shows that another program works against Tandem. */
import type { GroupName } from '../../common/types.ts'
import type { Clock } from '../../system/clock.ts'

export interface Repairs {
  /** Tandem has undone what another program `does`, such as "adds 10.0.0.9". */
  count(group: GroupName, does: string): void
  /** What that program keeps doing; undefined: it does not. */
  of(group: GroupName): string | undefined
  close(): void
}

/** So many repairs within this time are a habit. A DHCP client may need half an hour for each. */
const habit = 3
const withinMs = 2 * 3_600_000
/** One act of that program may hit many addresses. */
const sameActMs = 300
/** The warning lasts for twice the last pause between two repairs, and at least this long. */
const leastMs = 30_000

export function countRepairs(clock: Clock, onChange: (group: GroupName, is: boolean) => void): Repairs {
  const times = new Map<GroupName, readonly number[]>()
  const habits = new Map<GroupName, { readonly does: string; readonly cancel: () => void }>()

  function end(group: GroupName): void {
    habits.delete(group)
    times.delete(group)
    onChange(group, false)
  }

  return {
    count(group, does) {
      const nowMs = clock.nowMs()
      const before = (times.get(group) ?? []).filter(atMs => nowMs - atMs < withinMs)
      const pauseMs = nowMs - (before.at(-1) ?? Number.NEGATIVE_INFINITY)
      if (pauseMs < sameActMs) return
      times.set(group, [...before, nowMs].slice(-habit))
      if (before.length + 1 < habit) return
      habits.get(group)?.cancel()
      habits.set(group, { does, cancel: clock.after(Math.max(leastMs, 2 * pauseMs), () => end(group)) })
      onChange(group, true)
    },
    of: group => habits.get(group)?.does,
    close() {
      for (const { cancel } of habits.values()) cancel()
    },
  }
}
