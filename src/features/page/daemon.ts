/**
 * The answer to the request `overview`: all that the web page shows. The request waits until something has changed, so the page is
 * up to date at once without asking often.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '../../core/state.ts'
import type { Daemon, Feature } from '../../daemon/feature.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import type { TimingFeature } from '../timing/daemon.ts'

/** After a change the answer waits for this time, so that the starts and stops that follow from the change come first. */
const settleMs = 10
/** Ages, ping nodes and DRBD change without an event. So a request waits for less than a keepalive, but within these limits. */
const waitMs = (keepaliveMs: number): number => Math.min(1_000, Math.max(400, 0.8 * keepaliveMs))

/** The parts of the state that the status shows. The core replaces a part only when it changes. */
const partsOf = (c: Cluster): readonly unknown[] => [c.groups, c.members.peers, c.standing, c.standby, c.suspension]

export function pageFeature(daemon: Daemon, { recent }: HistoryFeature, { curves }: TimingFeature): Feature {
  const { status, node } = daemon
  let revision = 0
  let parts: readonly unknown[] = []
  const waiting = new Set<() => void>()

  function changed(): void {
    revision += 1
    for (const wake of waiting) wake()
  }

  const nextChange = (): Promise<void> =>
    new Promise(resolve => {
      const wake = (): void => {
        clearTimeout(limit)
        waiting.delete(wake)
        resolve()
      }
      const limit = setTimeout(wake, waitMs(node().state().config.timing.keepaliveMs))
      waiting.add(wake)
    })

  function settled(c: Cluster): void {
    const before = parts
    parts = partsOf(c)
    if (parts.some((part, at) => part !== before[at])) changed()
  }

  return {
    // The state of the core does not show all changes, such as a dead link.
    join: () => ({ settled, noted: changed, rehearsed: changed }),
    answers: {
      async overview({ after }) {
        if (after === revision) await nextChange().then(() => sleep(settleMs))
        // Take the number first: then a change during `status` leads to another answer, and is not missed.
        const shown = { revision, status: await status() }
        const lastMove = recent.lastMove()
        const overview = {
          ...shown,
          gaps: curves(),
          records: recent.records(),
          ...(lastMove && { lastMove }),
          checking: checking(node().state()),
        }
        return { overview }
      },
    },
  }
}

const checking = ({ standing, fencing }: Cluster): readonly string[] =>
  [...standing.silences].flatMap(([node, why]) =>
    why === 'asking' || (why === 'not-fenced' && fencing.has(node)) ? node : [],
  )
