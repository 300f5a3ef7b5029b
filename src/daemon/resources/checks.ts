/**
 * Runs the checks of agents.ini again and again, counts `rise` and `fall`, and tells the core. The check of a `healthy::` resource
 * runs all the time, and gives a verdict on this node. Any other check runs while its resource does, and reports it as failed.
 */
import { type Group, type GroupName, isHealthCheck, type Resource } from '../../common/types.ts'
import type { Check } from '../../config/check.ts'
import type { Operations } from '../../config/operations.ts'
import type { Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import type { Clock } from '../../system/clock.ts'
import { steadyRun } from './monitors.ts'
import { ending, repeat } from './repeat.ts'

interface Verdict {
  /** Undefined: there is no verdict yet. */
  readonly passes: boolean | undefined
  /** How many results in a row have contradicted `passes`. Without a verdict, the failures. */
  readonly against: number
  /** The last failure, until the check has passed as often as it must. */
  readonly why?: string
}

export interface CheckResult extends Omit<Verdict, 'against'> {
  readonly group: GroupName
  readonly resource: string
  /** False for the check of an ordinary resource, which is listed only while that runs here. */
  readonly isHealthCheck: boolean
  /** The check, without what might be secret. */
  readonly check: string
}

/** The verdicts of the `healthy::` checks, by resource and target. They outlive a reload. */
export type HealthMemory = Map<string, Verdict>

export interface ChecksOptions {
  readonly groups: readonly Group[]
  readonly operations: ReadonlyMap<string, Operations>
  readonly clock: Clock
  readonly memory: HealthMemory
  state(): Cluster
  /** Runs a check once, and returns why it has failed. */
  run(check: Check, resource: string, cancel: AbortSignal): Promise<string | undefined>
  post(event: Event): void
  say(text: string): void
}

export interface Checks {
  results(): readonly CheckResult[]
  end(): void
}

const noVerdict: Verdict = { passes: undefined, against: 0 }
const passing: Verdict = { passes: true, against: 0 }

/** The verdict after one more result. One pass is enough for the first verdict: `rise` is for a service that has failed. */
function judged({ rise, fall }: Check, before: Verdict, why: string | undefined): Verdict {
  const against = before.against + 1
  if (why === undefined) return before.passes === false && against < rise ? { ...before, against } : passing
  return before.passes === false || against >= fall
    ? { passes: false, against: 0, why }
    : { passes: before.passes, against, why }
}

const isWavering = ({ passes, against }: Verdict): boolean => passes === true && against > 0

/** A check with the resource that it belongs to. */
interface Checked {
  readonly resource: Resource
  readonly check: Check
  readonly everyMs: number
}

export function startChecks(options: ChecksOptions): Checks {
  const { self } = options.state().config
  const mine = options.groups.filter(({ homes }) => homes.includes(self))
  const checkedIn = ({ resources }: Group): readonly Checked[] =>
    resources.flatMap(resource => {
      const { check, monitorIntervalMs: everyMs = 'off' } = options.operations.get(resource.name) ?? {}
      return check === undefined || everyMs === 'off' ? [] : { resource, check, everyMs }
    })
  const all = new Map(mine.map(group => [group, checkedIn(group)]))
  const { ended, end } = ending()
  const parts = [
    watchHealth(options, all, ended),
    ...[...all].flatMap(([group, own]) =>
      own.filter(({ resource }) => !isHealthCheck(resource)).map(one => watchResource(options, group, one, ended)),
    ),
  ]
  return { results: () => parts.flatMap(results => results()), end }
}

/** The core may put off a start until the first verdict, so a long interval does not apply before it. */
const firstVerdictEveryMs = 1_000

function watchHealth(
  options: ChecksOptions,
  all: ReadonlyMap<Group, readonly Checked[]>,
  ended: AbortSignal,
): Checks['results'] {
  const { clock, memory } = options
  const groups = [...all]
    .map(([{ name }, own]) => ({ group: name, own: own.filter(({ resource }) => isHealthCheck(resource)) }))
    .filter(({ own }) => own.length > 0)
  const keyOf = ({ resource, check }: Checked): string => JSON.stringify([resource.name, check.target])
  const verdictOf = (one: Checked): Verdict => memory.get(keyOf(one)) ?? noVerdict
  // A check that is in several groups runs once.
  const distinct = new Map(groups.flatMap(({ own }) => own.map(one => [keyOf(one), one])))
  for (const key of memory.keys()) if (!distinct.has(key)) memory.delete(key)

  function tell(): void {
    for (const { group, own } of groups) {
      const failing = own.find(one => verdictOf(one).passes === false)
      if (failing === undefined && own.some(one => verdictOf(one).passes === undefined)) continue
      const wavers = failing === undefined && own.some(one => isWavering(verdictOf(one)))
      const why = failing && `${failing.resource.name}: ${verdictOf(failing).why}`
      options.post({ type: 'health', group, why, ...(wavers && { wavers }) })
    }
  }

  tell()
  for (const [key, one] of distinct)
    atIntervals(clock, ended, 0, async () => {
      const why = await options.run(one.check, one.resource.name, ended)
      if (ended.aborted) return one.everyMs
      const before = verdictOf(one)
      const next = judged(one.check, before, why)
      memory.set(key, next)
      if (
        next.passes !== before.passes ||
        isWavering(next) !== isWavering(before) ||
        (next.passes === false && next.why !== before.why)
      )
        tell()
      return next.passes === undefined ? Math.min(one.everyMs, firstVerdictEveryMs) : one.everyMs
    })
  return () => groups.flatMap(({ group, own }) => own.map(one => resultOf(group, one, verdictOf(one))))
}

function watchResource(options: ChecksOptions, group: Group, one: Checked, ended: AbortSignal): Checks['results'] {
  const { resource, check, everyMs } = one
  const at = group.resources.indexOf(resource)
  const running = () => steadyRun(options.state(), group, at)
  let verdict = noVerdict
  /** The state of the group for which the failures are counted. After a restart of the resource they begin anew. */
  let countedIn = running()
  atIntervals(options.clock, ended, everyMs, async () => {
    const before = running()
    if (before !== countedIn) verdict = noVerdict
    countedIn = before
    if (before === undefined) return everyMs
    const why = await options.run(check, resource.name, ended)
    if (ended.aborted || running() !== before) return everyMs
    verdict = judged(check, verdict, why)
    if (verdict.passes === false) {
      const often = check.fall === 1 ? '' : ` ${check.fall} times in a row`
      verdict = noVerdict
      options.post({ type: 'resource-failed', group: group.name, at, why: `its check failed${often}: ${why}` })
    } else if (verdict.against === 1)
      options.say(`${resource.name} of ${group.name} might have failed: ${why}; Tandem checks it again`)
    return everyMs
  })
  return () => (running() ? [resultOf(group.name, one, running() === countedIn ? verdict : noVerdict)] : [])
}

const resultOf = (group: GroupName, { resource, check }: Checked, { passes, why }: Verdict): CheckResult => ({
  group,
  resource: resource.name,
  isHealthCheck: isHealthCheck(resource),
  check: check.target.shown,
  passes,
  ...(why !== undefined && { why }),
})

/** The interval that `look` returns counts from its beginning, but a slow service still gets a quarter of it as a rest. */
function atIntervals(clock: Clock, ended: AbortSignal, firstMs: number, look: () => Promise<number>): void {
  repeat(clock, ended, firstMs, async () => {
    const beganMs = clock.nowMs()
    const everyMs = await look()
    return Math.max(everyMs / 4, beganMs + everyMs - clock.nowMs())
  })
}
