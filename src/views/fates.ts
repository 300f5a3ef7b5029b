/** What happens to groups if their node dies, in words. This file runs in a browser too. */
import type { GroupStatus } from '../protocol/status.ts'

export type Takeover = NonNullable<GroupStatus['takeover']>

/** Such as `web and db start on beta`. The `detail` of the take-over follows it. */
export const fateText = (names: string, count: number, { outlook, node, unproven, lastResort }: Takeover): string =>
  ({
    starts: `${names} ${count > 1 ? 'start' : 'starts'} on ${node}`,
    unproven: `${names} would start on ${unproven}, but might NOT work`,
    unsure: `${names} might NOT start elsewhere`,
    barred: `${names} would NOT start elsewhere`,
    'one-home': `${names} would be down:`,
    'last-resort': `${lastResort} tries to start ${names},`,
  })[outlook!]

/** Adds words to the end of the sentence about the death of its node. */
export const withRemark = ({ ifDies, takeover, ...group }: GroupStatus, words: string): GroupStatus => ({
  ...group,
  ifDies: `${ifDies}${words}`,
  ...(takeover && { takeover: { ...takeover, detail: `${takeover.detail ?? ''}${words}` } }),
})
