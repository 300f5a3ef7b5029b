/** Starts a unit, and succeeds only if it and its parts then run. */
import { advise, toType } from '../../common/advice.ts'
import { exactSpan } from '../../common/duration.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Outcome } from '../../common/types.ts'
import { explain, type Ran } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { done, failed, failedWith } from '../base/results.ts'
import { outcomeOf } from '../scripts/scripts.ts'
import { endsAtOnce, type Family, judgeUnit, lacking } from './family.ts'
import { watchForHeldJobs } from './heldJobs.ts'
import { journalLine } from './journal.ts'
import { unitTimeouts } from './limits.ts'
import { typeOf } from './lookup.ts'
import { unmetSetting } from './obstacles.ts'
import { hasJob, isChanging, isDown, isUnknown, isUp, listed, show, systemctl, type Unit, wasUnmet } from './show.ts'
import { settle, stoppedTriggers, triggersFile, type Work } from './work.ts'

/** @param before undefined if systemd has not answered. */
export async function startUnit(given: Work, before: Family | undefined): Promise<Outcome> {
  const patience = new AbortController()
  const work = { ...given, doer: { ...given.doer, cancel: patience.signal } }
  let isHeld = false
  const watches = [
    watchForCutOff(work.asker.host, () => patience.abort()),
    watchForHeldJobs(work, before, () => {
      isHeld = true
      patience.abort()
    }),
  ]
  try {
    if (before !== undefined) await clearTheWay(work, before)
    const ran = await startBeyondLimit(work)
    const outcome = await outcomeOfStart(work, before, ran)
    // The stop of the unit, which comes before any hand-over, replaces the waiting jobs.
    if (isHeld)
      return { ok: false, why: `${work.unit} was not started, because tandemd is being stopped`, isWithdrawn: true }
    const isGivenUp = !outcome.ok && patience.signal.aborted
    return isGivenUp ? failed(`${work.unit} was still starting when this node was cut off`) : outcome
  } finally {
    for (const end of watches) end()
  }
}

/** A node that is cut off must stop its groups, and cannot while it waits for a start. So a long start ends then. */
function watchForCutOff(host: Host, onCutOff: () => void): () => void {
  function look(): void {
    if (host.cutOff().aborted) onCutOff()
    else end = host.clock.after(1_000, look)
  }
  let end = host.clock.after(unitTimeouts.startMs, look)
  return () => end()
}

/** If one of these commands fails, the start itself shows the consequence. */
async function clearTheWay(work: Work, { main, all }: Family): Promise<void> {
  const { unit, doer } = work
  const run = async (verb: string, units: readonly string[]): Promise<unknown> =>
    units.length > 0 && systemctl(doer, verb, ...units)
  const ids = (units: readonly Unit[]): readonly string[] => units.map(({ id }) => id)
  // After too many starts in a short time, systemd would refuse this one.
  await run('reset-failed', ids(all.filter(({ active }) => active === 'failed')))
  // systemd refuses a socket whose service is active.
  const isClosed = typeOf(main.id) === 'socket' && !isUp(main) && main.has['Accept'] !== 'yes'
  if (isClosed) await run('stop', ids(all.filter(one => listed(main, 'Triggers').includes(one.id) && !isDown(one))))
  const triggers = main.has['TriggeredBy'] === undefined ? [] : stoppedTriggers(work)
  await run('start', triggers)
  if (triggers.length > 0) await doer.host.sinceBoot?.write(triggersFile(unit), '')
}

/** systemd also counts orderly starts towards `StartLimitBurst`, and shows that only when it refuses one. */
async function startBeyondLimit({ doer, unit, look }: Work): Promise<Ran> {
  const ran = await systemctl(doer, 'start', unit)
  const now = ran.ok || ran.end.by !== 'exit' ? undefined : await look()
  const limited =
    now === undefined || isUnknown(now) ? [] : now.all.filter(({ result }) => result === 'start-limit-hit')
  if (limited.length === 0) return ran
  await systemctl(doer, 'reset-failed', ...limited.map(({ id }) => id))
  return systemctl(doer, 'start', unit)
}

async function outcomeOfStart(work: Work, before: Family | undefined, ran: Ran): Promise<Outcome> {
  const { unit, limit } = work
  // The unit has a time limit of its own. systemctl names it only in the first of its lines.
  if (!ran.ok && ran.output.includes('because a timeout was exceeded'))
    return killed(`${unit} was killed at its time limit by systemd (TimeoutStartSec)`)
  const goesOn = ran.end.by === 'timeout' && limit.isOwn
  if (!ran.ok && ran.end.by !== 'exit' && !goesOn) return outcomeOf(ran)
  if (!ran.ok && !goesOn) return failure(work, await failedUnit(work, before, ran), explain(ran))
  if (before !== undefined && saysOnlyState(before)) return done
  const now = await settle(work, ({ main, needed }) => [main, ...needed].filter(one => isChanging(one) || hasJob(one)))
  if (isUnknown(now)) return failed(now.unknown)
  const [late] = now.late
  if (late !== undefined) return killed(`${late.id} has not started within ${exactSpan(limit.ms)}`)
  const missing = lacking(now.family).filter(one => !(endsAtOnce(one) && hasRun(one)))
  const culprit = missing.find(({ active }) => active === 'failed') ?? missing[0]
  if (culprit === undefined) return done
  return failure(work, culprit, judgeUnit(culprit.id, culprit).why ?? `${culprit.id} does not run after its start`)
}

const hasRun = (unit: Unit): boolean => unit.active === 'inactive' && !wasUnmet(unit, 'Assert')

/** Then the exit code of `systemctl start` is all that there is to know. */
const saysOnlyState = ({ main, all }: Family): boolean =>
  all.length === 1 && !['Id', 'Type', 'ConditionResult'].some(property => property in main.has)

const killed = (why: string): Outcome => ({ ok: false, why, isKilled: true })

/** The unit that made `systemctl start` fail: the unit itself, or one that it requires. */
async function failedUnit({ asker, look }: Work, before: Family | undefined, ran: Ran): Promise<Unit | undefined> {
  if (before === undefined || !ran.output.includes('A dependency job')) {
    const now = await look()
    return isUnknown(now) ? undefined : now.main
  }
  const names = listed(before.main, 'Requires', 'BindsTo').filter(name => !name.startsWith('-'))
  const required = await show(asker, [], names)
  if (isUnknown(required)) return undefined
  return required.find(({ active }) => active === 'failed') ?? required.find(isDown)
}

/** Says why the unit has not started, so that nobody has to search the journal. */
async function failure({ asker, beganMs }: Work, unit: Unit | undefined, otherwise: string): Promise<Outcome> {
  if (unit === undefined) return failed(otherwise)
  if (unit.result === 'timeout') return killed(`${unit.id} was killed at its time limit by systemd (TimeoutStartSec)`)
  const unmet = unit.active === 'inactive' ? await unmetSetting(asker, unit.id) : undefined
  if (unmet !== undefined) return failed(`${unit.id} was not started, because ${unmet} is false`)
  const line = await journalLine(asker, unit.id, beganMs)
  if (line === undefined) return failed(otherwise)
  const what = unit.active === 'failed' ? `failed (${unit.result})` : 'did not start'
  return failedWith(`${unit.id} ${what}: ${line}`, advise(toType('for more', `journalctl -u ${shellWord(unit.id)}`)))
}
