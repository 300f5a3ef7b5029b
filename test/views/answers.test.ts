import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { NodeStatus, Status } from '../../src/protocol/status.ts'
import { answersOf, answerText } from '../../src/views/answers.ts'

const local = (text: string): string => new Date(text).toISOString()
const well: Status = {
  ...JSON.parse(readFileSync('test/cli/status/stories/all-well.json', 'utf8')),
  time: local('2026-12-26T12:00'),
}
const line = (status: Status, start: string) =>
  answersOf(status)
    .map(answerText)
    .find(text => text.startsWith(start))

const fence = { switches: [], problems: [] }
const proven = { ...fence, proven: { time: local('2026-12-12T12:00'), tookS: 3 } }
test.each<[Partial<NodeStatus>, string]>([
  [{ fence }, 'never proven for beta'],
  [{ fence: proven, fenceTestedS: 720 }, 'proven on 12 Dec for beta, tested 12 min ago'],
  [{ fence: proven, state: 'dead', death: 'fenced' }, 'beta is off'],
  [{ fence: { ...proven, problems: [{ level: 'error', code: 'FENCE', text: '' }] } }, 'does not work for beta'],
])('fencing (%#)', (beta, text) => {
  const nodes = [
    { ...well.nodes[0]!, fence },
    { ...well.nodes[1]!, ...beta },
  ]
  expect(line({ ...well, nodes }, 'fencing')).toBe(`fencing: ${text}`)
})

test.each([
  [{ seconds: 30 }, 'never proven for beta'],
  [{ seconds: 8, statedS: 8 }, 'never proven for beta; turn 8 s'],
  [{ seconds: 30, statedS: 8, why: 'beta has not confirmed it yet' }, 'never proven for beta; turn 30 s, not 8 s'],
])('the fencing turn (%#)', (fenceTurn, text) => {
  const nodes = well.nodes.map(node => ({ ...node, fence }))
  expect(line({ ...well, nodes, fenceTurn }, 'fencing')).toBe(`fencing: ${text}`)
})

test.each([
  [{ tookS: 10.9 }, '3 Nov 02:14 (beta died; web and db ran again after 10.9 s)'],
  [{ tookS: 0.4, fromDecision: true }, '3 Nov 02:14 (beta died; web and db then moved within 0.4 s)'],
  [{ earlier: true }, 'before 3 Nov 02:14 (beta died; web and db had to move)'],
] as const)('the last fail-over (%#)', (more, text) => {
  const lastFailover = {
    time: local('2026-11-03T02:14'),
    from: 'beta',
    because: 'beta died',
    groups: ['web', 'db'],
    ...more,
  }
  expect(line({ ...well, lastFailover }, 'last fail-over')).toBe(`last fail-over: ${text}`)
})
