/** Which band the page shows, and how it finds commands in advice. These tests need no browser. */
import { expect, test } from 'vitest'
import type { GroupStatus, NodeStatus } from '../../src/protocol/status.ts'
import { stepsOf } from '../../src/web/browser/status/advice.ts'
import { bandOf } from '../../src/web/browser/status/band.ts'
import { overviewOf, story } from './fakeDaemon.ts'
import { schemaErrors } from './schema.ts'

const well = story('all-well')
const fence = { switches: [], problems: [] }
const broken = { switches: [], problems: [{ level: 'error', code: 'FENCE', text: 'no answer' }] } as const
const nowhere = { on: [], sinceS: 0.2 }

/** The group mail belongs to beta, and alpha shows the page. */
test.each<[band: string, mail: Partial<GroupStatus>, beta: Partial<NodeStatus>, checking?: string[]]>([
  ['moving: Taking over', { ...nowhere, state: 'unknown' }, { state: 'dead', fence }, ['beta']],
  ['now: mail is out of reach', { ...nowhere, state: 'unknown' }, { state: 'dead', fence: broken }, ['beta']],
  ['now: mail is out of reach', { ...nowhere, state: 'unknown' }, { state: 'dead' }],
  ['moving: Starting', { state: 'starting' }, {}],
  ['now: mail is down', { state: 'starting', why: 'it waits for its data' }, {}],
  ['moving: Starting', { ...nowhere, state: 'stopped' }, {}],
  ['now: mail is down', { ...nowhere, state: 'stopped', sinceS: 30 }, {}],
  ['now: mail is down', { ...nowhere, state: 'stopped' }, { standby: true }],
  ['now: mail is down', { state: 'blocked' }, {}],
  ['now: mail runs twice', { on: ['alpha', 'beta'] }, {}],
  ['pause: mail is stopped', { ...nowhere, state: 'halted' }, {}],
  ['soon: beta is late', {}, { state: 'late' }],
  ['soon: No node to take over', { state: 'alone' }, {}],
  ['soon: Needs attention', {}, { state: 'sick' }],
])('%s (%#)', (wanted, mail, beta, checking = []) => {
  const groups = well.groups.map(one => (one.name === 'mail' ? { ...one, ...mail } : one))
  const nodes = well.nodes.map(one => (one.name === 'beta' ? { ...one, ...beta } : one))
  const band = bandOf({ overview: overviewOf({ ...well, state: 'degraded', groups, nodes }, { checking }) })!
  expect(`${band.sign}: ${band.title}`).toBe(wanted)
})

test.each([
  ['check the cable, the switch and the firewall', ['check the cable, the switch and the firewall']],
  [
    'repair it, then type on beta: tandem clear 10.0.0.9/24',
    ['repair it, then type on beta:', 'tandem clear 10.0.0.9/24'],
  ],
  [
    'type on this node: drbdadm disconnect r0; drbdadm connect --discard-my-data r0; then on the other node: drbdadm connect r0',
    [
      'type on this node:',
      'drbdadm disconnect r0; drbdadm connect --discard-my-data r0',
      'then on the other node:',
      'drbdadm connect r0',
    ],
  ],
  [
    'type: drbdadm attach r0 (for a new disk first: drbdadm create-md r0)',
    ['type:', 'drbdadm attach r0', 'for a new disk first:', 'drbdadm create-md r0'],
  ],
  ['type: tandem check. Then wait', ['type:', 'tandem check', 'Then wait']],
])('advice: %s', (advice, parts) => expect(stepsOf(advice).flatMap(Object.values)).toEqual(parts))

test('the check of the schema finds a wrong, a missing and an unknown field', () => {
  const errors = schemaErrors({ ...well, state: 'fine', lease: {}, colour: 'red' }).join('\n')
  for (const part of ['/state must be equal', "/lease must have required property 'seconds'", '"colour"'])
    expect(errors).toContain(part)
})
