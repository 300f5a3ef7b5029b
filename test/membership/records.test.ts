/** The records of who has the data, in heartbeats. */
import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { fnv1a } from '../../src/common/digest.ts'
import { type Claim, type GroupName, mostGroups, type NodeId, type Report } from '../../src/common/types.ts'
import { reader, writer } from '../../src/membership/bytes.ts'
import { highestCounter } from '../../src/membership/claims.ts'
import { codebook } from '../../src/membership/codebook.ts'
import type { Datagram } from '../../src/membership/datagram.ts'
import { decode, encode, longestBytes, tagBytes } from '../../src/membership/packet.ts'
import { longestRecordsBytes, mostRecords, readRecords, writeRecords } from '../../src/membership/records.ts'
import { sameReport } from '../../src/membership/report.ts'
import { runs } from '../size.ts'
import { plainClaim, quiet } from './beat-world.ts'

const nodes = ['alice', 'bob', 'carol'] as string[] as [NodeId, NodeId, NodeId]
const [alice, bob] = nodes
const groups = Array.from({ length: mostGroups }, (_, at) => `group-${at}` as GroupName)
const book = codebook('tandem', nodes, groups, fnv1a)

const ballot = { counter: 2, minter: bob }
const record = { id: 0x01020304, highestBallot: { counter: 300, minter: alice }, ballot, only: bob, isInSync: true }
const heartbeat = (more: Partial<Report>): Datagram => ({
  ...{ version: 2, reads: 2, from: alice, gen: 5, boot: '00'.repeat(16), seq: 1, managerAgeMs: 0, realtime: true },
  ...{ deadtimeMs: 10_000, keepaliveMs: 1_000, echoes: [] },
  report: { ...quiet, nodes, ...more },
})
const recordsIn = (bytes: Uint8Array) => {
  const read = decode(book, bytes)
  return 'refused' in read ? read.refused : read.report.records
}

const node = fc.constantFrom(...nodes)
const counter = fc.oneof(fc.nat(200), fc.integer({ min: 0, max: highestCounter }))
const anyRecord = fc
  .tuple(fc.nat(2 ** 32 - 1), node, node, counter, counter, fc.option(node, { nil: undefined }), fc.boolean())
  .map(([id, minterOfHighest, minter, a, b, only, isInSync]) => ({
    ...{ id, only, isInSync },
    highestBallot: { minter: minterOfHighest, counter: Math.max(a, b) },
    ballot: { minter, counter: Math.min(a, b) },
  }))

describe('the encoding', () => {
  test('does not change between releases', () => {
    const to = writer(100)
    writeRecords(to, book, [record])
    expect(Buffer.from(to.bytes.subarray(0, to.at)).toString('hex')).toBe('010102030454ac0202')
  })

  property.prop([fc.option(fc.array(anyRecord), { nil: undefined }), fc.boolean()], { numRuns: runs(200) })(
    'gives back any records, and tells an empty list from none',
    (records, hasPledge) => {
      const sent = heartbeat({ records, ...(hasPledge && { pledgedTo: [bob] }) })
      const { report } = decode(book, encode(book, 1, sent)) as Datagram
      expect([report.records, report.pledgedTo]).toEqual([records, sent.report.pledgedTo])
    },
  )

  test('skips a record that names an unknown node', () => {
    const records = [{ ...record, id: 7, only: 'dave' as NodeId }, record]
    expect(recordsIn(encode(book, 1, heartbeat({ records })))).toEqual([record])
  })

  test.each([
    ['too many records', (mostRecords + 1).toString(16) + '01020304140202'.repeat(mostRecords + 1)],
    ['an unknown flag', '0101020304940202'],
    ['a ballot above the highest ballot', '0101020304140203'],
    ['a fourth node as minter', '0101020304170202'],
  ])('refuses %s', (_what, hex) => {
    const from = reader(Buffer.from(hex, 'hex'))
    readRecords(from, nodes)
    expect(from.fault).toBe('malformed')
  })

  test('refuses a heartbeat that ends early', () => {
    const bytes = encode(book, 1, heartbeat({ records: [record, record] }))
    for (let length = 0; length < bytes.length; length++)
      expect(recordsIn(bytes.subarray(0, length))).toBeTypeOf('string')
  })

  test('has room for the most groups and the most records, with the highest counters', () => {
    const epoch = { counter: highestCounter, minter: bob }
    const assignment = {
      owner: bob,
      epoch: { ...epoch, counter: 2_000_000 },
      by: 'operator',
      because: 'takeover',
    } as const
    const claim: Claim = { ...plainClaim, assignment, state: 'running', stopOrders: 500, contents: 0xdeadbeef }
    const records = Array.from({ length: mostRecords }, (_, id) => ({
      ...record,
      id,
      highestBallot: epoch,
      ballot: epoch,
    }))
    const bytes = encode(book, 1, heartbeat({ records, claims: new Map(groups.map(name => [name, claim])) }))
    expect(bytes.length).toBeGreaterThan(longestRecordsBytes)
    expect(bytes.length + tagBytes).toBeLessThanOrEqual(longestBytes)
    expect(recordsIn(bytes)).toEqual(records)
  })
})

test.each([
  { id: 1 },
  { only: undefined },
  { isInSync: false },
  { ballot: { ...ballot, counter: 3 } },
  { highestBallot: { counter: 300, minter: bob } },
])('a report is new if a record differs by %o', change => {
  const before = { ...quiet, records: [record] }
  expect(sameReport(before, { ...quiet, records: [{ ...record }] })).toBe(true)
  expect(sameReport(before, { ...quiet, records: [{ ...record, ...change }] })).toBe(false)
})
