import type { Mutant } from './list.ts'

export const healthMutants: readonly Mutant[] = [
  { name: 'a group moves when all nodes fall sick together', rule: 'refuge-must-not-waver', becomes: '' },
  {
    name: 'a group stays on the sicker node',
    rule: 'group-goes-to-less-sick-node',
    part: ' && !isLessSick(c, group, node, owner)',
    becomes: '',
  },
  {
    name: 'a group goes to a node with another sickness',
    rule: 'refuge-has-no-other-sickness',
    part: 'there.every(name => here.includes(name))',
    becomes: 'there.length <= here.length',
  },
  {
    name: 'a group goes to a node that is as sick',
    rule: 'refuge-is-less-sick',
    part: ' && !isNoSicker(c, group, other, node)',
    becomes: '',
  },
  {
    name: 'a group moves when all nodes recover together',
    rule: 'shared-repair-moves-nothing',
    becomes: 'const mayRecoverToo = false',
  },
  { name: 'the sicker node takes over', rule: 'less-sick-node-takes-over', becomes: 'const failing = () => 0' },
  {
    name: 'a node that names no checks counts as the least sick',
    rule: 'checks-count-only-if-all-name-them',
    becomes: 'const areNamed = true',
  },
  {
    name: 'a sick node starts a group before all its checks have a verdict',
    rule: 'start-waits-for-all-checks',
    becomes: 'const isOpen = () => false',
  },
  {
    name: 'a check that fails everywhere keeps a group on a node without ping nodes',
    rule: 'shared-sickness-stops-no-hand-over',
    part: 'isNoSicker(c, group, node, c.config.self)',
    becomes: 'isKnownWell(c, group, node)',
  },
  { name: 'a group returns before "rise" passes in a row', rule: 'failback-waits-for-rise', becomes: '' },
  { name: 'a short stay makes the next return no later', rule: 'short-stay-delays-return', becomes: '0' },
  {
    name: 'failback_delay has no effect',
    rule: 'failback-delay-counts',
    becomes: 'const leastMs = config.timing.deadtimeMs',
  },
  {
    name: 'the wait for the home goes on while it is sick',
    rule: 'home-must-stay-well',
    part: 'Math.max(wellSinceMs, upSinceMs)',
    becomes: 'upSinceMs',
  },
  { name: 'an order counts as a short stay', rule: 'order-makes-no-short-stay', becomes: 'const isOrdered = false' },
  {
    name: 'short stays are never forgotten',
    rule: 'long-stay-is-forgiven',
    part: 'stayMs >= longStayMs',
    becomes: 'was.returnedAtMs === undefined',
  },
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
