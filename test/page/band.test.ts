/** Which band the page shows, and how it shows advice. These tests need no browser. */

import { expect, test } from 'vitest'
import { advise, onEach, toType } from '../../src/common/advice.ts'
import type { GroupStatus, NodeStatus } from '../../src/protocol/status.ts'
import { withVerdict } from '../../src/views/causes.ts'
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
  const band = bandOf({ overview: overviewOf(withVerdict({ ...well, groups, nodes }), { checking }) })!
  expect(`${band.sign}: ${band.title}`).toBe(wanted)
})

test('each command is shown with the nodes on which it is typed', () => {
  const advice = advise(
    'repair it',
    toType('to look', 'tandem check'),
    ...onEach('then type on both', 'tandem clear web', ['alpha', 'beta']),
  )
  expect(stepsOf(advice, 'alpha')).toEqual([
    { text: 'repair it' },
    { text: 'to look, type:', command: 'tandem check', on: ['alpha'] },
    { text: 'then type on both:', command: 'tandem clear web', on: ['alpha', 'beta'] },
  ])
})

test('the advice of an earlier release is plain text', () => {
  const fix = 'repair it, then type on beta: tandem clear web'
  expect(stepsOf({ fix }, 'alpha')).toEqual([{ text: fix }])
})

test('the band shows the commands of a group and of a problem, and equal advice once', () => {
  const advice = advise(toType('to repair it', 'fsck -f /dev/sdb', 'beta'))
  const groups = well.groups.map(one => ({ ...one, state: 'blocked' as const, ...advice }))
  const problems = [{ level: 'error' as const, code: 'X', text: 'x', ...advise(toType('to see', 'dmesg')) }]
  const band = bandOf({ overview: overviewOf(withVerdict({ ...well, groups: groups.slice(1), problems })) })!
  expect(band.fixes.map(({ command, on }) => [command, on])).toEqual([
    ['fsck -f /dev/sdb', ['beta']],
    ['dmesg', ['alpha']],
  ])
})

test('the check of the schema finds a wrong, a missing and an unknown field', () => {
  const errors = schemaErrors({ ...well, state: 'fine', lease: {}, colour: 'red' }).join('\n')
  for (const part of ['/state must be equal', "/lease must have required property 'seconds'", '"colour"'])
    expect(errors).toContain(part)
})

const withMail = (mail, beta, problems = []) =>
  withVerdict({
    ...well,
    problems,
    groups: well.groups.map(one => (one.name === 'mail' ? { ...one, ...mail } : one)),
    nodes: well.nodes.map(one => (one.name === 'beta' ? { ...one, ...beta } : one)),
  })

test.for([[[]], [['beta']]])('a group on a node without tandemd has the command of status; asking %j', ([checking]) => {
  const advice = advise(toType('to bring it back', 'systemctl start tandemd', 'beta'))
  const status = withMail({ on: [], state: 'unknown', sinceS: 25 }, { state: 'sick' }, [
    { level: 'error', code: 'SILENT', about: 'beta', text: 'tandemd on beta does not answer', ...advice },
  ])
  const { sign, title, fixes } = bandOf({ overview: overviewOf(status, { checking }) })!
  expect([sign, title]).toEqual(['now', 'mail is out of reach'])
  expect(fixes).toContainEqual(expect.objectContaining({ command: 'systemctl start tandemd', on: ['beta'] }))
})
