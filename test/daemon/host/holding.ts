/** Groups that a node holds, for tests of the file that the last-resort stop reads. */
import type { LastStop } from '../../../src/agents/base/agent.ts'
import type { GroupName, Timing } from '../../../src/common/types.ts'
import type { HeldGroups } from '../../../src/daemon/host/held.ts'

export const timing = { keepaliveMs: 200, warntimeMs: 1_000, deadtimeMs: 5_000, initdeadMs: 5_000 } as Timing
export const name = (text: string) => text as GroupName
export const stopOf = (file: string, ...args: readonly string[]): LastStop => ({
  by: 'program',
  file,
  args,
  env: { HA_X: 'a b%' },
  limitMs: 60_000,
})
export const holding = (groups: Readonly<Record<string, readonly LastStop[]>>, beatPid?: number): HeldGroups => ({
  timing,
  graceMs: 5_000,
  hangLimitMs: 5_000,
  restartLimitMs: 10_000,
  beatPid,
  groups: Object.keys(groups).map(name),
  untouched: [],
  lastStops: group => groups[group]!,
})
