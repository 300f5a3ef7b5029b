import type { Mutant } from './list.ts'

export const healthMutants: readonly Mutant[] = [
  { name: 'a group moves when all nodes fall sick together', rule: 'refuge-must-not-waver', becomes: '' },
  { name: 'a group stays on a sick node', rule: 'group-leaves-sick-node', becomes: '' },
  { name: 'a group leaves a sick node for one without a verdict', rule: 'refuge-must-be-healthy', becomes: '' },
  { name: 'a group leaves a sick node for one that cannot start it', rule: 'refuge-must-be-ready', becomes: '' },
  {
    name: 'a group leaves a sick node for one without carrier',
    rule: 'refuge-needs-carrier',
    becomes: 'const isCutOff = false',
  },
  { name: 'a sick node takes over before a healthy one', rule: 'sick-node-is-last-choice', becomes: 'const sick = 0' },
  {
    name: 'more ping nodes draw a group to a sick node',
    rule: 'no-hand-over-to-sick-node',
    becomes: 'const able = ready',
  },
  { name: 'a group returns to a sick home', rule: 'failback-only-to-healthy-home', becomes: '' },
  {
    name: 'an order moves a group to a sick node',
    rule: 'no-order-to-sick-node',
    becomes: 'if (true) return undefined',
  },
  {
    name: 'a group starts before the first verdict',
    rule: 'start-waits-for-verdict',
    becomes: '',
  },
  {
    name: 'a sick node starts a group before its peer has a verdict',
    rule: 'sick-node-waits-for-peer',
    becomes: 'return false',
  },
  {
    name: 'a check at the beginning of a line counts as a running group',
    rule: 'check-shows-no-running-group',
    becomes: '',
  },
  {
    name: 'data=none counts although the other node lacks it',
    rule: 'no-data-needs-all-nodes',
    part: 'claim.noData === true',
    becomes: 'true',
  },
  { name: 'data=none counts after every boot', rule: 'no-data-is-remembered', part: 'isFirstStart', becomes: 'true' },
]
