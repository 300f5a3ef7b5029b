import type { Mutant } from './list.ts'

export const dirtyFlagMutants: readonly Mutant[] = [
  { name: 'a reboot removes the dirty flags', rule: 'dirty-flag-survives-reboot', part: '(dirty)', becomes: '()' },
  { name: 'the partner saves no dirty flag', rule: 'partner-saves-dirty-flag', becomes: '' },
  {
    name: 'a repaired folder ends the dirty flag at once',
    rule: 'dirty-flag-outlives-repair',
    becomes: 'return false',
  },
  {
    name: 'a node recalls what it has not seen',
    rule: 'only-seen-groups-are-recalled',
    becomes: 'const seen = groups',
  },
  {
    name: 'a node does not tell what it recalls',
    rule: 'node-tells-what-it-recalls',
    part: '!disk.writable || there(group)?.dirty',
    becomes: 'false',
  },
  {
    name: 'a dirty flag is confirmed before it is saved',
    rule: 'dirty-flag-is-saved-first',
    becomes: 'return dirtyFlags.dirty.has(name)',
  },
  { name: 'a dirty flag holds back the node that ran last', rule: 'own-record-outweighs-dirty-flag', becomes: '' },
  {
    name: 'the old report of a dirty flag counts',
    rule: 'dirty-flag-must-be-current',
    becomes: 'const isCurrent = true',
  },
  {
    name: 'an unsaved take-over needs no dirty flag',
    rule: 'no-unsaved-takeover-without-dirty-flag',
    becomes: 'return isCurrent',
  },
  {
    name: 'an unsaved take-over needs no confirmed "off"',
    rule: 'unsaved-takeover-needs-off',
    part: ' && isGone(c, peer)',
    becomes: '',
  },
  { name: 'the last node waits for a reserved epoch', rule: 'last-node-needs-no-reserve', becomes: '' },
  {
    name: 'a move that is not saved gets a usual counter',
    rule: 'unsaved-move-has-own-counter',
    becomes: 'const unsaved = next',
  },
  {
    name: 'a node forgets the newest data that it could not save',
    rule: 'unsaved-claim-is-kept',
    part: '!c.disk.writable',
    becomes: 'false',
  },
  { name: 'dirty data count as the newest when the peer dies', rule: 'dirty-data-are-not-newest', becomes: '' },
  { name: 'a dirty group starts by itself', rule: 'no-start-of-dirty-group', becomes: 'when: () => false,' },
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
  {
    name: 'an unsaved take-over is promised without a dirty flag',
    rule: 'no-promise-without-dirty-flag',
    becomes: 'return true',
  },
]
