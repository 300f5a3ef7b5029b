/** Keeps the steps that agents have advised after a failure. The core and the state file know a failure only as a text. */
import type { AdviceStep } from '../../common/advice.ts'
import type { GroupName, Job, Outcome } from '../../common/types.ts'

/** One for the process, because a failure outlives a reload. */
const last = new Map<`${Job['op']} ${GroupName}`, Outcome>()

export const keepAdvice = ({ op, group }: Pick<Job, 'op' | 'group'>, outcome: Outcome): void =>
  void last.set(`${op} ${group}`, outcome)

/** None after a restart of tandemd. */
export function stepsAfter(op: 'start' | 'stop', group: GroupName): readonly AdviceStep[] {
  const outcome = last.get(`${op} ${group}`)
  return (outcome?.ok === false && outcome.commands) || []
}
