/** Keeps the steps that agents have advised after a failure. The core and the state file know a failure only as a text. */
import { advise, type Step } from '../../common/advice.ts'
import type { GroupName, Job, Outcome } from '../../common/types.ts'

/** One for the process, because a failure outlives a reload. */
const last = new Map<`${Job['op']} ${GroupName}`, readonly Step[]>()

export function keepAdvice({ op, group }: Pick<Job, 'op' | 'group'>, outcome: Outcome): void {
  if (!outcome.ok && outcome.commands) last.set(`${op} ${group}`, outcome.commands)
}

/** The steps of the advice that this text about the group contains. None after a restart of tandemd. */
export function stepsIn(group: GroupName, why: string): readonly Step[] {
  const known = [last.get(`stop ${group}`), last.get(`start ${group}`)]
  return known.find(steps => steps && why.includes(advise(...steps).fix)) ?? []
}
