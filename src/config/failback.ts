/** Reads the lines of ha.cf that say whether and when a group returns to its home. */
import { exactSpan } from '../common/duration.ts'
import type { Timing } from '../common/types.ts'
import { type Entry, lastOf, readLast } from './entries.ts'
import { type Diagnostics, wholeFile } from './problem.ts'
import type { Settings } from './settings.ts'

export function readFailback(
  entries: readonly Entry[],
  { deadtimeMs }: Timing,
  diagnostics: Diagnostics,
): Pick<Settings, 'autoFailback' | 'failbackDelayMs'> {
  const autoFailback = readAutoFailback(entries, diagnostics)
  const at = lastOf(entries, 'failback_delay')
  const written = readLast(entries, 'failback_delay')
  if (at === undefined || written === undefined) return { autoFailback }
  const failbackDelayMs = Math.round(written)
  if (autoFailback && failbackDelayMs > deadtimeMs) return { autoFailback, failbackDelayMs }
  const [why, remedy] = autoFailback
    ? [`a group always waits for the deadtime of ${exactSpan(deadtimeMs)} before it returns`, 'write a longer time']
    : ['auto_failback is off, so no group returns by itself', 'write "auto_failback on"']
  diagnostics.warning('HA111', at, { text: 'failback_delay has no effect', why, fix: `${remedy}, or remove this line` })
  return { autoFailback }
}

const failbackChoices =
  'write "auto_failback off" to keep a group where it is after a fail-over, or "auto_failback on" to move it back'

function readAutoFailback(entries: readonly Entry[], diagnostics: Diagnostics): boolean {
  const old = lastOf(entries, 'nice_failback')
  if (old) {
    const why = 'its meaning depends on the version of Heartbeat'
    const fix = failbackChoices
    diagnostics.warning('HA152', old, {
      text: 'nice_failback has no effect',
      why,
      fix,
    })
  }
  const written = readLast(entries, 'auto_failback')
  const at = lastOf(entries, 'auto_failback')
  if (at && written === 'legacy') {
    diagnostics.warning('HA151', at, {
      text: 'auto_failback legacy means on',
      why: 'Tandem has no legacy mode',
      fix: 'write auto_failback on',
    })
  }
  if (!old && !entries.some(entry => entry.directive === 'auto_failback')) {
    const why = 'Heartbeat would move a group back to its home node'
    const fix = failbackChoices
    diagnostics.warning('HA150', wholeFile, { text: 'auto_failback is missing, so it is off', why, fix })
  }
  return written === true || written === 'legacy'
}
