/** Whether a unit was started before a file system of its line. systemd notes the time of each mount, also of one by hand. */
import type { BindContext } from '../base/agent.ts'
import { mountOf, resourcesBefore } from '../filesystem/line.ts'
import type { Family } from './family.ts'
import { type Asker, isUnknown, isUp, show, type Unit, type Unknown } from './show.ts'

/** systemd may notice a mount a second late, because it limits how often it reads the list. */
const noticeUs = 2_000_000

/** A text that changes when one of the units is started again. */
export const startsOf = ({ main, needed }: Family): string =>
  [main, ...needed].map(({ has }) => has['InactiveExitTimestampMonotonic']).join()

const startedUs = ({ has }: Unit): number => Number(has['InactiveExitTimestampMonotonic'])

/** `why` is a sentence that says so, or undefined if it was not. */
export async function whyBeforeMount(
  asker: Asker,
  { main, needed }: Family,
  context: BindContext,
): Promise<{ readonly why?: string } | Unknown> {
  const folders = (resourcesBefore(context) ?? []).flatMap(resource => mountOf(resource)?.directory ?? [])
  const started = [main, ...needed].filter(unit => isUp(unit) && startedUs(unit) > 0)
  if (folders.length === 0 || started.length === 0 || context.isShared) return {}
  const mounts = await show(asker, ['ActiveEnterTimestampMonotonic', 'Where'], folders)
  if (isUnknown(mounts)) return mounts
  for (const unit of started) {
    const later = mounts.find(
      one => isUp(one) && Number(one.has['ActiveEnterTimestampMonotonic']) > startedUs(unit) + noticeUs,
    )
    if (later) return { why: `${unit.id} was started before ${later.has['Where']} was mounted` }
  }
  return {}
}
