import type { Mutant } from './list.ts'

export const markMutants: readonly Mutant[] = [
  { name: 'a reboot removes the marks', rule: 'mark-survives-reboot', part: '(marked)', becomes: '()' },
  { name: 'the partner saves no mark', rule: 'partner-saves-mark', becomes: '' },
  { name: 'a repaired folder ends the mark at once', rule: 'mark-outlives-repair', becomes: 'return false' },
  {
    name: 'a node recalls what it has not seen',
    rule: 'only-seen-groups-are-recalled',
    becomes: 'const seen = groups',
  },
  {
    name: 'a node does not tell what it recalls',
    rule: 'node-tells-what-it-recalls',
    part: '!disk.writable || there(group)?.marked',
    becomes: 'false',
  },
  {
    name: 'a mark is confirmed before it is saved',
    rule: 'mark-is-saved-first',
    becomes: 'return marks.marked.has(name)',
  },
  { name: 'a mark holds back the node that ran last', rule: 'own-record-outweighs-mark', becomes: '' },
  { name: 'the old report of a mark counts', rule: 'mark-must-be-current', becomes: 'const isCurrent = true' },
  { name: 'an unsaved take-over needs no mark', rule: 'no-unsaved-takeover-without-mark', becomes: 'return isCurrent' },
  {
    name: 'an unsaved take-over needs no confirmed "off"',
    rule: 'unsaved-takeover-needs-off',
    part: ' && isGone(c, peer)',
    becomes: '',
  },
  { name: 'the last node waits for a reserved epoch', rule: 'last-node-needs-no-reserve', becomes: '' },
  {
    name: 'a node forgets the newest data that it could not save',
    rule: 'unsaved-claim-is-kept',
    part: '!c.disk.writable',
    becomes: 'false',
  },
  { name: 'marked data count as the newest when the peer dies', rule: 'marked-data-are-not-newest', becomes: '' },
  { name: 'a marked group starts by itself', rule: 'no-start-of-marked-group', becomes: 'when: () => false,' },
  { name: 'an old record cancels a newer one', rule: 'old-record-gives-way', becomes: 'when: () => false,' },
  {
    name: 'a record that cannot be removed is believed',
    rule: 'unwritable-record-may-be-old',
    part: 'disk.writable',
    becomes: 'true',
  },
  {
    name: 'a served group goes to a node that cannot write',
    rule: 'unwritable-node-takes-no-served-group',
    becomes: 'return undefined',
  },
  { name: 'an unsaved take-over is promised without a mark', rule: 'no-promise-without-mark', becomes: 'return true' },
]
