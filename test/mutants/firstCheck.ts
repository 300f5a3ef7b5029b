import type { Mutant } from './list.ts'

export const firstCheckMutants: readonly Mutant[] = [
  { name: 'a new manager counts as checked', rule: 'new-manager-is-unchecked', becomes: 'lacksReadinessCheck: false,' },
  { name: 'a group goes home to an unchecked node', rule: 'no-optional-move-to-unchecked-node', becomes: '' },
  { name: 'a group leaves a sick node for an unchecked one', rule: 'refuge-must-be-checked', becomes: '' },
  {
    name: 'what still runs of a group stops for an unchecked node',
    rule: 'part-stops-only-for-checked-node',
    becomes: '',
  },
  {
    name: 'an order moves a running group to an unchecked node',
    rule: 'no-order-to-unchecked-node',
    becomes: 'const mustWait = false',
  },
]
