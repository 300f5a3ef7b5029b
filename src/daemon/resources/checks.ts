/**
 * Runs the checks of agents.ini again and again, counts `rise` and `fall`, and tells the core. The check of a `healthy::` resource
 * runs all the time, and gives a verdict on this node. Any other check runs while its resource does, and reports it as failed.
 */

import { withFix } from '../../common/advice.ts'
import { type Group, type GroupName, isHealthCheck, type Resource } from '../../common/types.ts'
import type { Check } from '../../config/check.ts'
import { hostsAsked } from '../../config/checkAim.ts'
import type { Finding, Wording } from '../../protocol/status.ts'
import type { Clock } from '../../system/clock.ts'
import { type AimFacts, wrongAim } from './checkAims.ts'
import { type MonitorOptions, refusalProblem, steadyRun } from './monitors.ts'
import { ending, repeat } from './repeat.ts'

interface Verdict {
  /** Undefined: there is no verdict yet. */
  readonly passes: boolean | undefined
  /** How many results in a row have contradicted `passes`. Without a verdict, the failures. */
  readonly against: number
  /** The last failure, until the check has passed as often as it must. */
  readonly why?: string
  /** The passes in a row, up to `rise`. */
  readonly streak?: number
  /** For a check that asks a service address, and has failed while this node had it. See `unmeasured`. */
  readonly held?: { readonly untilMs: number; readonly why: string; readonly wasServed: boolean }
}

export interface CheckState extends Pick<Verdict, 'passes' | 'why'> {
  readonly group: GroupName
  readonly resource: string
  /** The check, without what might be secret. */
  readonly check: string
}

/** The verdicts of the `healthy::` checks, by resource and target. They outlive a reload. */
export type HealthMemory = Map<string, Verdict>

export interface ChecksOptions extends AimFacts, Pick<MonitorOptions, 'operations' | 'clock' | 'post' | 'say'> {
  readonly memory: HealthMemory
  /** Whether checks use the last known address of this host, because no name server answers. */
  isStale(host: string): boolean
  /** Runs a check once, and returns why it has failed, or that it was turned away. */
  run(check: Check, resource: string, cancel: AbortSignal): Promise<string | Wording | undefined>
}

export interface Checks {
  /** The check of an ordinary resource is listed only while that runs here. */
  results(): readonly CheckState[]
  problems(): readonly Finding[]
  end(): void
}

const noVerdict: Verdict = { passes: undefined, against: 0 }
const passing: Verdict = { passes: true, against: 0 }

/** The verdict after one more result. One pass is enough for the first verdict: `rise` is for a service that has failed. */
function judged({ rise, fall }: Check, before: Verdict, why: string | undefined): Verdict {
  if (why === undefined && before.passes && before.streak === rise) return before
  const against = before.against + 1
  const streak = Math.min(rise, (before.streak ?? 0) + 1)
  if (why === undefined)
    return { ...(before.passes === false && against < rise ? { ...before, against } : passing), streak }
  return before.passes === false || against >= fall
    ? { passes: false, against: 0, why }
    : { passes: before.passes, against, why }
}

/** While no node serves, each gets the service address again after this time. */
const tryAgainMs = 60_000

/**
 * The verdict after a result that is about another node. This node counts as healthy, so that a sick node can give it the group. But
 * if it has failed while it had the service address, it stays sick until the other node fails too: a return would be a blind try.
 */
function unmeasured(
  { rise, fall }: Check,
  { held, against }: Verdict,
  why: string | undefined,
  nowMs: number,
): Verdict {
  const assumed = { ...passing, streak: rise }
  if (held === undefined) return assumed
  const failures = why === undefined ? 0 : against + 1
  if (failures >= fall && (held.wasServed || nowMs - held.untilMs >= tryAgainMs)) return assumed
  return {
    passes: false,
    against: failures,
    why: `${held.why} (found while this node had the service address; it cannot be checked since)`,
    held: { ...held, wasServed: held.wasServed || why === undefined },
  }
}

const hasJustFailed = ({ passes, against }: Verdict): boolean => passes === true && against > 0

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
  const health = watchHealth(options, all, ended)
  const parts = [
    health,
    ...[...all].flatMap(([group, own]) =>
      own.filter(({ resource }) => !isHealthCheck(resource)).map(one => watchResource(options, group, one, ended)),
    ),
  ]
  const results = (): readonly CheckState[] => parts.flatMap(part => part.results())
  const named = new Map([...all.values()].flat().map(({ resource, check }) => [resource.name, check.target]))

  function staleName(resource: string): readonly Finding[] {
    const target = named.get(resource)!
    if (target.by === 'command' || !options.isStale(hostsAsked(target)[0]!.host)) return []
    const text = `no name server answers, so the check of ${resource} uses the last known address of ${target.shown}`
    return [{ level: 'warning', code: 'LOOKUP', text, fix: 'repair the name server, or write an address in the check' }]
  }

  return {
    results,
    problems: () => [
      ...parts.flatMap(part => part.problems()),
      ...[...new Set(results().map(one => one.resource))].flatMap(staleName),
    ],
    end,
  }
}

/** The problem of a check that was turned away, logged if it is new; undefined for any other result. */
function refusalIn(
  { say }: ChecksOptions,
  what: string,
  found: string | Wording | undefined,
  before: Finding | undefined,
): Finding | undefined {
  const problem = typeof found === 'object' ? refusalProblem(what, found) : undefined
  if (problem && problem.text !== before?.text) say(withFix(problem))
  return problem
}

/** The core may put off a start until the first verdict, so a long interval does not apply before it. */
const firstVerdictEveryMs = 1_000

function watchHealth(
  options: ChecksOptions,
  all: ReadonlyMap<Group, readonly Checked[]>,
  ended: AbortSignal,
): Omit<Checks, 'end'> {
  const { clock, memory } = options
  const groups = [...all]
    .map(([{ name }, own]) => ({ group: name, own: own.filter(({ resource }) => isHealthCheck(resource)) }))
    .filter(({ own }) => own.length > 0)
  const keyOf = ({ resource, check: { target, host, status, text, user } }: Checked): string =>
    JSON.stringify([resource.name, target, host, status, text, user])
  const verdictOf = (one: Checked): Verdict => memory.get(keyOf(one)) ?? noVerdict
  // A check that is in several groups runs once.
  const distinct = new Map(groups.flatMap(({ own }) => own.map(one => [keyOf(one), one])))
  for (const key of memory.keys()) if (!distinct.has(key)) memory.delete(key)

  const blamed = new Set<string>()
  function tell(): void {
    for (const { group, own } of groups) {
      const failed = own.filter(one => verdictOf(one).passes === false)
      const [first] = failed
      const isOpen = own.some(one => verdictOf(one).passes === undefined)
      // A check that passes again must not be blamed until a slower one has its first result.
      if (first === undefined && isOpen && !blamed.has(group)) continue
      if (first === undefined) blamed.delete(group)
      else blamed.add(group)
      const undecided = isOpen || own.some(one => hasJustFailed(verdictOf(one)))
      const rising = first === undefined && !undecided && own.some(one => verdictOf(one).streak !== one.check.rise)
      const why = first && `${first.resource.name}: ${verdictOf(first).why}`
      const failing = first && {
        names: failed.map(({ resource }) => resource.name),
        everyMs: Math.max(...failed.map(({ everyMs }) => everyMs)),
      }
      options.post({
        type: 'health',
        group,
        why,
        ...(undecided && { undecided }),
        ...(rising && { rising }),
        ...(failing && { failing }),
      })
    }
  }

  tell()
  const aims = new Map([...distinct].map(([key, one]) => [key, wrongAim(options, one.resource.name, one.check.target)]))
  const said = new Set<string>()
  const refusals = new Map<string, Finding | undefined>()
  for (const [key, one] of distinct)
    atIntervals(clock, ended, 0, async () => {
      const aimBefore = aims.get(key)!()
      const found = await options.run(one.check, one.resource.name, ended)
      if (ended.aborted) return one.everyMs
      refusals.set(key, refusalIn(options, one.resource.name, found, refusals.get(key)))
      // A refusal makes no node sick, and no sick node healthy.
      if (typeof found === 'object' && verdictOf(one).passes === false) return one.everyMs
      const why = typeof found === 'object' ? undefined : found
      const aim = aims.get(key)!()
      if (aim && !said.has(aim.problem.text)) options.say(`${aim.problem.text}; ${aim.problem.fix}`)
      if (aim) said.add(aim.problem.text)
      const before = memory.get(key) ?? noVerdict
      let next = judged(one.check, before, why)
      if (aimBefore?.counts === false || aim?.counts === false) next = unmeasured(one.check, before, why, clock.nowMs())
      else if (aim?.problem.level === 'error' && next.passes === false)
        next = {
          ...next,
          held: { untilMs: clock.nowMs(), why: why ?? before.held?.why ?? next.why!, wasServed: false },
        }
      memory.set(key, next)
      if (
        next.passes !== before.passes ||
        hasJustFailed(next) !== hasJustFailed(before) ||
        (next.streak === one.check.rise) !== (before.streak === one.check.rise) ||
        (next.passes === false && next.why !== before.why)
      )
        tell()
      return next.passes === undefined ? Math.min(one.everyMs, firstVerdictEveryMs) : one.everyMs
    })

  /** That this node counts as healthy is no result. */
  function shown(one: Checked): Verdict {
    if (verdictOf(one).passes === true && refusals.get(keyOf(one))) return { ...noVerdict, why: 'it is turned away' }
    const isAssumed = verdictOf(one).passes === true && aims.get(keyOf(one))!()?.counts === false
    return isAssumed ? { ...noVerdict, why: 'it does not measure this node' } : verdictOf(one)
  }

  return {
    results: () => groups.flatMap(({ group, own }) => own.map(one => resultOf(group, one, shown(one)))),
    problems: () => [...[...aims.values()].map(aim => aim()?.problem), ...refusals.values()].flatMap(one => one ?? []),
  }
}

function watchResource(options: ChecksOptions, group: Group, one: Checked, ended: AbortSignal): Omit<Checks, 'end'> {
  const { resource, check, everyMs } = one
  const at = group.resources.indexOf(resource)
  const running = () => steadyRun(options.state(), group, at)
  let verdict = noVerdict
  /** The state of the group for which the failures are counted. After a restart of the resource they begin anew. */
  let countedIn = running()
  let refusal: Finding | undefined
  atIntervals(options.clock, ended, everyMs, async () => {
    const before = running()
    if (before !== countedIn) verdict = noVerdict
    countedIn = before
    if (before === undefined) {
      refusal = undefined
      return everyMs
    }
    const why = await options.run(check, resource.name, ended)
    if (ended.aborted || running() !== before) return everyMs
    refusal = refusalIn(options, `${resource.name} of ${group.name}`, why, refusal)
    verdict = typeof why === 'object' ? noVerdict : judged(check, verdict, why)
    if (verdict.passes === false) {
      const often = check.fall === 1 ? '' : ` ${check.fall} times in a row`
      verdict = noVerdict
      options.post({ type: 'resource-failed', group: group.name, at, why: `its check failed${often}: ${why}` })
    } else if (verdict.against === 1)
      options.say(`${resource.name} of ${group.name} might have failed: ${why}; Tandem checks it again`)
    return everyMs
  })
  return {
    results: () => (running() ? [resultOf(group.name, one, running() === countedIn ? verdict : noVerdict)] : []),
    problems: () => (running() && refusal ? [refusal] : []),
  }
}

const resultOf = (group: GroupName, { resource, check }: Checked, { passes, why }: Verdict): CheckState => ({
  group,
  resource: resource.name,
  check: check.target.shown,
  passes,
  ...(why !== undefined && { why }),
})

/** The interval that `look` returns counts from its beginning, but a slow service still gets a quarter of it as a pause. */
function atIntervals(clock: Clock, ended: AbortSignal, firstMs: number, look: () => Promise<number>): void {
  repeat(clock, ended, firstMs, async () => {
    const beganMs = clock.nowMs()
    const everyMs = await look()
    return Math.max(everyMs / 4, beganMs + everyMs - clock.nowMs())
  })
}
