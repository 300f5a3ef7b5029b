/** The counters of a host and the state of its copies, in heartbeats. */
import { fc, test as property } from '@fast-check/vitest'
import { expect, test } from 'vitest'
import { fnv1a } from '../../src/common/digest.ts'
import { copyNumbers, copyOrders, invalidities, type NodeId, type Report, surpluses } from '../../src/common/types.ts'
import { reader, writer, written } from '../../src/membership/bytes.ts'
import { highestCounter } from '../../src/membership/claims.ts'
import { codebook } from '../../src/membership/codebook.ts'
import { longestCountersBytes, mostCopies, readCounters, writeCounters } from '../../src/membership/counters.ts'
import { decode, encode } from '../../src/membership/packet.ts'
import { sameReport } from '../../src/membership/report.ts'
import { runs } from '../size.ts'
import { quiet } from './beat-world.ts'

const nodes = ['alice', 'bob', 'carol'] as string[] as [NodeId, NodeId, NodeId]
const [alice, bob, carol] = nodes
const book = codebook('tandem', nodes, [], fnv1a)
const counters = [{ node: bob, count: 300 }]
const choice = { counter: 2, minter: bob }
const copy = {
  id: 0x01020304,
  invalid: 'no-state',
  surplus: 'served',
  choice,
  isSaved: true,
  isPartial: false,
} as const

const bytesOf = (more: Partial<Report>) => {
  const to = writer(longestCountersBytes)
  writeCounters(to, book, { ...quiet, ...more })
  return [...written(to)]
}

const node = fc.constantFrom(...nodes)
const count = fc.oneof(fc.nat(200), fc.integer({ min: 0, max: highestCounter }))
const anyCopy = fc.record({
  id: fc.nat(2 ** 32 - 1),
  invalid: fc.constantFrom(undefined, ...invalidities),
  surplus: fc.constantFrom(undefined, ...surpluses),
  order: fc.constantFrom(undefined, ...copyOrders),
  choice: fc.option(fc.record({ minter: node, counter: count }), { nil: undefined }),
  isSaved: fc.boolean(),
  isPartial: fc.boolean(),
})

const anyFacts = fc.record(
  { ...Object.fromEntries(copyNumbers.map(name => [name, count])), isVoid: fc.constant(true as const) },
  { requiredKeys: [] },
)
const anyCopies = fc.uniqueArray(
  fc.tuple(anyCopy, anyFacts).map(([one, facts]) => ({ ...one, ...facts })),
  { selector: ({ id }) => id },
)

property.prop([fc.array(fc.record({ node, count }), { maxLength: 2 }), anyCopies], { numRuns: runs(1_000) })(
  'are read as they were written',
  (counters, copies) => {
    const header = { version: 3, reads: 3, from: alice, gen: 5, boot: '00'.repeat(16), seq: 1, managerAgeMs: 0 }
    const rest = { realtime: true, deadtimeMs: 10_000, keepaliveMs: 1_000, echoes: [] }
    const read = decode(book, encode(book, 1, { ...header, ...rest, report: { ...quiet, nodes, counters, copies } }))
    expect(read).toMatchObject({ report: { counters, copies } })
  },
)

test('have the bytes of version 3', () => {
  expect(bytesOf({ counters, copies: [copy] })).toEqual([1, 1, 0xac, 0x02, 1, 1, 2, 3, 4, 2 + 4 * 2 + 64, 1, 2])
})

test('carry each newer fact in a further entry, which release 0.5.0 can read and ignores', () => {
  const [first, later] = [
    [1, 2, 3, 4, 2 + 4 * 2 + 64, 1, 2],
    [1, 2, 3, 4, 2, 0, 9, 1, 2, 3, 4, 5, 0, 1],
  ]
  expect(bytesOf({ counters: [], copies: [{ ...copy, idleSince: 9, isVoid: true }] })).toEqual([
    0,
    3,
    ...first,
    ...later,
  ])
})

test('fit into their room when all are as long as they can be', () => {
  const longest = { ...copy, fedAtS: highestCounter, choice: { counter: highestCounter, minter: bob } }
  const all = [bob, carol].map(node => ({ node, count: highestCounter }))
  expect(bytesOf({ counters: all, copies: Array(mostCopies + 1).fill(longest) })).toHaveLength(longestCountersBytes)
})

test.each([
  ['three counters', [3]],
  ['a node that the sender does not list', [1, 3, 0, 0]],
  ['a word that no list has', [0, 1, 0, 0, 0, 0, 4 * 3, 255]],
])('are refused with %s', (_, bytes) => {
  const from = reader(Uint8Array.from(bytes))
  readCounters(from, nodes)
  expect(from.fault).toBe('malformed')
})

test.each([
  { counters: [{ node: bob, count: 301 }] },
  { counters: undefined },
  ...[{ invalid: undefined }, { surplus: undefined }, { order: 'open' }, { isSaved: false }, { isPartial: true }].map(
    change => ({ copies: [{ ...copy, ...change }] }),
  ),
  { copies: [{ ...copy, choice: { ...choice, minter: alice } }] },
] as Partial<Report>[])('a report is new with %j', change => {
  const before = { ...quiet, counters, copies: [copy] }
  expect(sameReport(before, { ...quiet, counters: [...counters], copies: [{ ...copy }] })).toBe(true)
  expect(sameReport(before, { ...before, ...change })).toBe(false)
})
