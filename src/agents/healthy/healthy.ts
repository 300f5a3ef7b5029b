/** The agent of `healthy::NAME`, which starts and stops nothing. The manager runs its check on each node that may run the group. */
import { type Agent, defaultTimeouts, nothingToRun } from '../base/agent.ts'

export const healthy: Agent = {
  meta: {
    name: 'healthy',
    summary:
      'Starts and stops nothing: its check in agents.ini runs on every node all the time, and the group goes to a node where it passes',
    usage: 'healthy::NAME',
    timeouts: defaultTimeouts,
    holdsData: false,
    yieldsToScript: true,
  },
  inPacemaker: () => ({
    problem:
      'its check is not carried over, so the group does not follow the health of the nodes; in Pacemaker, run the service as a clone, and colocate the group with it',
  }),
  bind: (_, { resource }) => nothingToRun(resource, 'healthy'),
}
