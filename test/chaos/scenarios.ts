/** All scenarios. To add one, add it to a list in `scenarios/`. */
import type { Scenario } from './scenario.ts'
import { askPolicy } from './scenarios/askPolicy.ts'
import { commands } from './scenarios/commands.ts'
import { configFiles } from './scenarios/configFiles.ts'
import { links } from './scenarios/links.ts'
import { partitions } from './scenarios/partitions.ts'
import { power } from './scenarios/power.ts'
import { processes } from './scenarios/processes.ts'
import { quorum } from './scenarios/quorum.ts'
import { startStop } from './scenarios/startStop.ts'

const skipped: readonly Scenario[] = [
  {
    name: 'ClockStep',
    lacks: 'clock of its own', // the suite `pauses` changes the clock of a virtual machine
    run: () => Promise.reject(new Error('this scenario cannot run')),
  },
]

/** Do not change the order: each seed would give a different run. */
export const scenarios: readonly Scenario[] = [
  ...startStop,
  ...commands,
  ...configFiles,
  ...processes,
  ...power,
  ...links,
  ...partitions,
  ...askPolicy,
  ...quorum,
  ...skipped,
]
