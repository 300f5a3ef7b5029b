/** What the start and the stop of a unit share: running `systemctl`, and waiting until systemd has done its work. */
import { ownMs, pause } from '../../system/clock.ts'
import { fileName } from '../../system/logs.ts'
import type { Family } from './family.ts'
import type { Limit } from './limits.ts'
import { type Asker, isChanging, isUnknown, type Unit, type Unknown } from './show.ts'

export interface Work {
  /** The unit as it was written. */
  readonly unit: string
  /** Finds the family as it is now. */
  look(): Promise<Family | Unknown>
  /** For questions. */
  readonly asker: Asker
  /** For commands that start or stop. */
  readonly doer: Asker
  readonly limit: Limit
  readonly beganMs: number
  /** The same in `ownTime`, for the limit. */
  readonly ownBeganMs: number
}

/** One late answer on a busy host must not fail a start, or block a group. */
const asksMax = 3

export interface Settled {
  readonly family: Family
  /** The units that were still busy when the time was over. */
  readonly late: readonly Unit[]
}

/** Looks at the family until `busy` finds no unit, or the time is over. */
export async function settle(work: Work, busy: (family: Family) => readonly Unit[]): Promise<Settled | Unknown> {
  const { asker, doer, limit, ownBeganMs } = work
  let unanswered = 0
  for (let pauseMs = 100; ; pauseMs = Math.min(2 * pauseMs, 1_000)) {
    const family = await work.look()
    unanswered = isUnknown(family) ? unanswered + 1 : 0
    if (!isUnknown(family)) {
      const late = busy(family)
      const hasTime = ownMs(asker.host.clock) < ownBeganMs + limit.ms || (limit.isOwn && late.some(isChanging))
      if (late.length === 0 || !hasTime || doer.cancel?.aborted) return { family, late }
    } else if (unanswered === asksMax) return family
    await pause(asker.host.clock, pauseMs)
  }
}

/** The name of the file that lists the triggers which the last stop of the unit has stopped with it. */
export const triggersFile = (unit: string): string => `${fileName(unit)}.triggers`

export const stoppedTriggers = ({ unit, asker }: Work): readonly string[] =>
  asker.host.sinceBoot?.read(triggersFile(unit))?.split('\n').filter(Boolean) ?? []
