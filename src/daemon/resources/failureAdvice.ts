/** Keeps the steps that agents have advised after a failure. The core and the state file know a failure only as a text. */
import type { AdviceStep } from '../../common/advice.ts'
import type { GroupName, Job, Outcome } from '../../common/types.ts'

/** One for the process, because a failure outlives a reload. */
const last = new Map<`${Job['op']} ${GroupName}`, Extract<Outcome, { ok: false }>>()

export function keepAdvice({ op, group }: Pick<Job, 'op' | 'group'>, outcome: Outcome): void {
  if (!outcome.ok) last.set(`${op} ${group}`, outcome)
}

/** The steps for the failure that this text about the group contains. None after a restart of tandemd. */
export function stepsIn(group: GroupName, why: string): readonly AdviceStep[] {
  const known = [last.get(`stop ${group}`), last.get(`start ${group}`)]
  return known.find(failure => failure && why.includes(failure.why))?.commands ?? []
}
