/** Whether a unit was started before a file system of its line. systemd notes the time of each mount, also of one by hand. */
import type { BindContext } from '../base/agent.ts'
import { mountOf, resourcesBefore } from '../filesystem/line.ts'
import type { Family } from './family.ts'
import { type Asker, isUnknown, isUp, show } from './show.ts'

/** systemd may notice a mount a second late, because it limits how often it reads the list. */
const noticeUs = 2_000_000

/** A text that changes when one of the units is started again. */
export const startsOf = ({ main, needed }: Family): string =>
  [main, ...needed].map(({ has }) => has['InactiveExitTimestampMonotonic']).join()

/** Returns a sentence that says so. Undefined: it was not, or that is not known. */
export async function whyBeforeMount(
  asker: Asker,
  { main, needed }: Family,
  context: BindContext,
): Promise<string | undefined> {
  const folders = (resourcesBefore(context) ?? []).flatMap(resource => mountOf(resource)?.directory ?? [])
  if (folders.length === 0 || context.isInOtherGroup) return undefined
  const mounts = await show(asker, ['ActiveEnterTimestampMonotonic', 'Where'], folders)
  if (isUnknown(mounts)) return undefined
  for (const unit of [main, ...needed].filter(isUp)) {
    const startedUs = Number(unit.has['InactiveExitTimestampMonotonic'])
    const later = mounts.find(
      one => isUp(one) && Number(one.has['ActiveEnterTimestampMonotonic']) > startedUs + noticeUs,
    )
    if (later && startedUs > 0) return `${unit.id} was started before ${later.has['Where']} was mounted`
  }
  return undefined
}
