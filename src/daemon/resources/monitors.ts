/**
 * Checks the running resources, each at its own interval (agents.ini), and tells the core which of them failed. Where a group does
 * not run, looks for a second copy instead: a package upgrade, a socket or an administrator may have started one.
 */

import type { Seen } from '../../agents/base/results.ts'
import { advise, toType, withFix } from '../../common/advice.ts'
import { type Group, holdsNothing } from '../../common/types.ts'
import { agentIntervalMs, type Operations, usualOperations } from '../../config/operations.ts'
import type { Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { isInMaintenance } from '../../core/suspension.ts'
import type { Finding, Wording } from '../../protocol/status.ts'
import { holds, type Run } from '../../resources/run.ts'
import type { Clock } from '../../system/clock.ts'
import { ending, onEnd, repeat } from './repeat.ts'

/** `any`: also a status that stays unclear, as that of a systemd unit. `running`: only that answer, because a script may simply be broken. */
export type CopyEvidence = 'any' | 'running'

export interface MonitorOptions {
  readonly groups: readonly Group[]
  /** The settings in agents.ini, by resource. Resources that are not in it have the defaults. */
  readonly operations: ReadonlyMap<string, Operations>
  readonly clock: Clock
  state(): Cluster
  /** Checks a resource once, within the time limit of its agent. Results during a start or a stop are ignored. */
  monitor(group: Group, at: number): Promise<Seen>
  /** Calls back as soon as the resource may have stopped; returns a function that ends this. */
  follow?(group: Group, at: number, mayHaveFailed: () => void): () => void
  /** Which status shows a copy of the resource while its group does not run here; undefined: none does. */
  findsCopy?(group: Group, at: number): CopyEvidence | undefined
  /** Called when such a copy is found, and with undefined when it is gone. */
  onCopy?(resource: string, problem: Finding | undefined): void
  /** Called when a check is turned away, and with undefined when that is over. */
  onRefusal?(resource: string, problem: Finding | undefined): void
  post(event: Event): void
  say(text: string): void
}

/** A resource counts as failed if this many checks in a row cannot tell its state. One such check might itself be at fault. */
const mostUnclear = 2

/** If an agent signals that its resource might have stopped, and the check is unclear, the next check follows after this time. */
const secondLookMs = 500

/**
 * Starts the checks of all resources except addresses: the kernel reports changes of addresses at once. Returns a function that
 * ends the checks.
 */
export function startMonitors(options: MonitorOptions): () => void {
  const watched = options.groups.flatMap(group =>
    group.resources.flatMap((resource, at) => {
      const everyMs = agentIntervalMs(options.operations.get(resource.name) ?? usualOperations)
      return resource.address || holdsNothing(resource) || everyMs === 'off' ? [] : [{ group, at, everyMs }]
    }),
  )
  const { ended, end } = ending()
  // Spread the first checks over the interval, so that a hundred resources are not all checked at once.
  for (const [nth, one] of watched.entries()) watch(options, one, (one.everyMs * (nth + 1)) / watched.length, ended)
  return end
}

interface Watched {
  readonly group: Group
  readonly at: number
  readonly everyMs: number
}

/** The state of the group, if its resource `at` should work now: it runs, and the group is neither changing nor in maintenance. */
export function steadyRun(state: Cluster, { name }: Group, at: number): Run | undefined {
  const { run } = state.groups.get(name)!
  const runs = run.known && run.job === undefined && run.failed === undefined && run.up > at
  return runs && !isInMaintenance(state, name) ? run : undefined
}

/** @param what the resource, and its group if it has only one. */
export const refusalProblem = (what: string, { text, ...advice }: Wording): Finding => ({
  level: 'error',
  code: 'UNCHECKED',
  text: `${what} cannot be checked: ${text}`,
  ...advice,
})

function watch(options: MonitorOptions, { group, at, everyMs }: Watched, firstMs: number, ended: AbortSignal): void {
  const { name } = group.resources[at]!
  let unclearResults = 0
  /** Why the resource could not be checked; logged once. */
  let blindWhy: string | undefined
  let told = false
  const lookForCopy = copyFinder(options, group, at, ended)
  const running = (): Run | undefined => steadyRun(options.state(), group, at)

  async function look(): Promise<number> {
    const wasTold = told
    told = false
    const before = running()
    if (before === undefined) {
      unclearResults = 0
      options.onRefusal?.(name, undefined)
    } else judge(before, await options.monitor(group, at))
    await lookForCopy()
    told ||= wasTold && unclearResults > 0 && unclearResults < mostUnclear
    return told ? secondLookMs : everyMs
  }

  /** The resource may have stopped: checks it now, and once more if the result is unclear. */
  function nudge(): void {
    if (ended.aborted || running() === undefined) return
    told = true
    lookNow()
  }

  function judge(before: Run, { status, why, blind, advice, isBroken, isFinal }: Seen): void {
    if (ended.aborted || running() !== before) return // discard the result: monitoring has ended, or the group changed during the check
    options.onRefusal?.(name, advice && refusalProblem(`${name} of ${group.name}`, { text: why!, ...advice }))
    if (blind || advice) {
      // Do not report a failure. The core would try to stop the resource, but whatever prevents the check often prevents a stop.
      if (why !== blindWhy)
        options.say(withFix({ text: `${name} of ${group.name} cannot be checked: ${why}`, ...advice }))
      unclearResults = 0
      blindWhy = why
      return
    }
    blindWhy = undefined
    const reason = why ?? (status === 'stopped' ? 'it does not run' : 'its status is unknown')
    const isUnclear = status === 'unknown' && !isBroken
    unclearResults = isUnclear ? unclearResults + 1 : 0
    if (isUnclear && unclearResults < mostUnclear)
      options.say(`${name} of ${group.name} might have failed: ${reason}; Tandem checks it again`)
    else if (status !== 'running')
      options.post({ type: 'resource-failed', group: group.name, at, why: reason, ...(isFinal && { isFinal }) })
  }

  const lookNow = repeat(options.clock, ended, firstMs, look)
  onEnd(ended, options.follow?.(group, at, nudge))
}

/** Returns a function that checks once whether the resource runs here although its group does not. */
function copyFinder(options: MonitorOptions, group: Group, at: number, ended: AbortSignal): () => Promise<void> {
  const { name } = group.resources[at]!
  let unclearResults = 0
  let isFound = false
  const idle = (): Run | undefined => {
    const state = options.state()
    const { run } = state.groups.get(group.name)!
    return holds(run) || run.job !== undefined || isInMaintenance(state, group.name) ? undefined : run
  }
  let evidence: CopyEvidence | undefined
  return async () => {
    const before = idle()
    evidence ??= before && options.findsCopy?.(group, at)
    const seen = before && evidence && (await options.monitor(group, at))
    if (ended.aborted) return
    const mayRun = seen !== undefined && idle() === before && seen.status !== 'stopped' && !seen.blind
    unclearResults = mayRun ? unclearResults + 1 : 0
    const isSure = seen?.status === 'running' || (evidence === 'any' && seen?.isBroken === true)
    const wasFound = isFound
    isFound = mayRun && (isSure || (evidence === 'any' && unclearResults >= mostUnclear))
    if (!isFound) return wasFound ? options.onCopy?.(name, undefined) : undefined
    const detail = seen?.why === undefined ? '' : ` (${seen.why})`
    const text = `${name} of ${group.name} ${isSure ? 'runs' : 'might run'} on this node, but Tandem has not started it${detail}`
    const advice = advise(toType('to see what may have started it', 'tandem check --live'))
    if (!wasFound) options.say(withFix({ text, ...advice }))
    options.onCopy?.(name, { level: 'warning', code: 'COPY', text, ...advice })
    options.post({ type: 'stray-copy', group: group.name })
  }
}
