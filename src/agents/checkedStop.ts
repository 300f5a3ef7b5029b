/**
 * Asks the agent after a stop whether the resource has really stopped. Some scripts say "running" whatever happens. So only an
 * agent is believed that has said "stopped" on this node since its boot; any other causes a warning.
 */
import { exactSpan } from '../common/duration.ts'
import type { Outcome } from '../common/types.ts'
import type { Finding } from '../protocol/status.ts'
import { ownMs, pause } from '../system/clock.ts'
import { fileName } from '../system/logs.ts'
import type { Host } from './base/host.ts'
import { failed, type Seen } from './base/results.ts'

/** A script may end while its service is still going down. */
const goesDownMs = 10_000
const againMs = 200

export interface CheckedStop {
  /** Call this with each answer about a resource that should not run. */
  saw(seen: Seen): Promise<void>
  /** The agent can tell a stopped resource from a running one. */
  isBelieved(): boolean
  /** Returns the outcome of a stop that the agent has called a success. */
  check(outcome: Outcome, ask: () => Promise<Seen>): Promise<Outcome>
  troubles(): readonly Finding[]
}

export function checkedStop(resource: string, host: Host): CheckedStop {
  const file = `${fileName(resource)}.said-stopped`
  let isKnown = false
  /** Why the last stop could not be checked. */
  let doubt: string | undefined
  const isBelieved = (): boolean => (isKnown ||= host.sinceBoot.read(file) !== undefined)
  const runs = ({ status, blind }: Seen): boolean => status === 'running' && !blind

  function doubtAfter(seen: Seen): string | undefined {
    if (runs(seen))
      return `${resource} still says that it runs, although its stop has succeeded. Its agent has never said "stopped" here`
    const isUnclear = seen.status === 'unknown' && !seen.blind && !seen.advice
    return isUnclear ? `the status of ${resource} was unknown after its stop (${seen.why})` : undefined
  }

  async function saw({ status, blind }: Seen): Promise<void> {
    if (status !== 'stopped' || blind) return
    doubt = undefined
    if (!isBelieved()) await host.sinceBoot.write(file, '')
  }

  return {
    saw,
    isBelieved,
    async check(outcome, ask) {
      const untilMs = ownMs(host.clock) + goesDownMs
      let seen = await ask()
      for (; runs(seen) && isBelieved() && ownMs(host.clock) < untilMs; seen = await ask())
        await pause(host.clock, againMs)
      if (runs(seen) && isBelieved())
        return failed(
          `its stop has ended without an error, but ${exactSpan(goesDownMs)} later its status still says that it runs`,
        )
      const was = doubt
      doubt = doubtAfter(seen)
      if (doubt !== undefined && doubt !== was) host.note(doubt)
      await saw(seen)
      return outcome
    },
    troubles: () =>
      doubt !== undefined
        ? [
            {
              level: 'warning',
              code: 'STATUS',
              text: `${doubt}, so Tandem believes the stop`,
              fix: 'check by hand that it has stopped, and correct the status of its script',
            },
          ]
        : [],
  }
}
