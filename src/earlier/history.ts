/** Reads the records that earlier releases have left in the history. */
import type { Reason } from '../common/reasons.ts'
import { hiddenIn, hiderOf } from '../config/hider.ts'
import { hiddenMark } from '../config/secretParts.ts'
import type { NodeView, Rejected } from '../core/note.ts'
import type { HistoryRecord, MoveRecord } from '../protocol/record.ts'

const rules: Readonly<Record<string, Reason>> = { rival: 'duplicate-address', 'last-man': 'newest-data' }

const silences: Readonly<Record<string, string>> = {
  free: 'its groups may be taken',
  'not-fenced': 'is not fenced',
  outvoted: 'too few nodes call it dead',
  'no-ping': 'no ping node answers here',
  waits: 'ha.cf says split_policy wait',
  asking: 'is being probed',
  answers: 'answers a probe',
  'unable-to-ask': 'could not be probed',
  disarmed: 'fail-over is disarmed',
}

const flags: Readonly<Record<string, string>> = {
  failed: 'the group has failed there',
  standby: 'is in standby',
  leaving: 'is shutting down',
  left: 'has been shut down',
  fenced: 'was fenced',
  sick: 'its manager does not answer',
  doubtful: 'has not been heard since this node was paused',
  deaf: 'does not hear this node',
  unwritable: 'cannot write its state folder',
  dark: 'has no carrier on an interface with addresses of the group',
}

/** The first release wrote flags in place of remarks, and other codes for two rules. Only what explains or sums up a move needs this. */
export function inPresentForm(move: MoveRecord): MoveRecord {
  const isSentence = ({ node, why }: Rejected): boolean => why.startsWith(`${node} `) || why.startsWith(move.because)
  return {
    ...move,
    rule: rules[move.rule] ?? move.rule,
    inputs: move.inputs.map(view => ({ remarks: remarksOf(view), ...view })),
    rejected: move.rejected.map(one => (isSentence(one) ? one : { ...one, why: `${one.node} ${one.why}` })),
  }
}

const remarksOf = (view: NodeView): string[] =>
  Object.entries(view).flatMap(([name, value]) =>
    name === 'silence' ? (silences[value] ?? value) : (flags[name] ?? []),
  )

const namesIn = ({ group, groups = [], job }: HistoryRecord): readonly string[] => [
  ...(group === undefined ? [] : [group]),
  ...groups,
  ...(job?.resources ?? []),
]

/**
 * Up to 0.4.0, the history has the names of resources as in haresources. This hides their secrets, also of those that the files no
 * longer have: a former password may still open something else.
 */
export function withoutFormerSecrets(records: readonly HistoryRecord[]): readonly HistoryRecord[] {
  const others = [...new Set(records.flatMap(namesIn))].filter(name => !name.includes(hiddenMark))
  return hiddenIn(records, hiderOf({ others }))
}
