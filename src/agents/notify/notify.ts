/** The agent of `notify::NAME`, which starts and stops nothing. `src/features/hooks/` calls its commands. */
import { hookKeys } from '../../config/hooks.ts'
import { type Agent, defaultTimeouts, nothingToRun } from '../base/agent.ts'

export const notify: Agent = {
  meta: {
    name: 'notify',
    summary:
      'Starts and stops nothing: each node calls a command of agents.ini when it becomes active, waiting or sick for the group, or shuts down',
    usage: 'notify::NAME',
    timeouts: defaultTimeouts,
    holdsData: false,
    yieldsToScript: true,
    keys: hookKeys,
  },
  inPacemaker: () => ({
    problem: 'its commands are not carried over; in Pacemaker, call them from an alert agent: pcs alert create',
  }),
  bind: (_, { resource }) => nothingToRun(resource, 'notify'),
}
