import { describe, expect, test } from 'vitest'
import {
  type FromBeat,
  fromWire,
  newHeard,
  newLineQueue,
  newLines,
  toWire,
  type WireHeard,
} from '../../src/beat/lines.ts'
import {
  type Claim,
  type GroupName,
  type LinkName,
  type NodeId,
  noNodeFlags,
  type Report,
} from '../../src/common/types.ts'

const claim: Claim = {
  assignment: {
    owner: 'alice' as NodeId,
    epoch: { counter: 3, minter: 'bob' as NodeId },
    by: 'operator',
    because: 'takeover',
  },
  state: 'running',
  failed: false,
  noCarrier: true,
  newest: false,
  unready: false,
  outdated: false,
  stopOrders: 0,
}
const report: Report = {
  ...noNodeFlags,
  standby: true,
  nodes: ['alice', 'bob'] as string[] as NodeId[],
  splitPolicy: 'ask',
  configDigest: 0xffffffff,
  groupsDigest: 2,
  pings: 2,
  dead: new Set(['bob' as NodeId]),
  idle: new Set(),
  claims: new Map([['web' as GroupName, claim]]),
}
describe('after writing and reading JSON', () => {
  test('a report is the same', () => {
    expect(fromWire(JSON.parse(JSON.stringify(toWire(report))))).toEqual(report)
  })

  const heard = {
    from: 'bob' as NodeId,
    gen: 2,
    boot: 'b'.repeat(32),
    seq: 9,
    atMs: 1.5,
    link: 'bcast eth0' as LinkName,
    echoedSentAtMs: 1.25,
    managerAgeMs: 7,
    saidAtMs: 1.4,
    deadtimeMs: 10_000,
    keepaliveMs: 1_000,
    realtime: true,
    report,
  }

  test('a heartbeat is the same, with or without an echo', () => {
    for (const one of [heard, { ...heard, echoedSentAtMs: undefined }]) {
      const line = JSON.parse(JSON.stringify(newLines()({ type: 'heard', heard: one })))
      expect(newHeard()(line.heard)).toEqual(one)
    }
  })

  test('an unchanged report is sent once, and is the same object to the reader', () => {
    const [write, read] = [newLines(), newHeard()]
    const pass = (one: typeof heard) => {
      const line = JSON.parse(JSON.stringify(write({ type: 'heard', heard: one })))
      return { sent: line.heard.report !== undefined, heard: read(line.heard)! }
    }
    const first = pass(heard)
    const again = pass({ ...heard, seq: 10, report: { ...report, claims: new Map(report.claims) } })
    expect([first.sent, again.sent]).toEqual([true, false])
    expect(again.heard).toEqual({ ...heard, seq: 10 })
    expect(again.heard.report).toBe(first.heard.report)
    const other = pass({ ...heard, from: 'carol' as NodeId })
    expect(other.sent).toBe(true)
    const changed = pass({ ...heard, report: { ...report, standby: false } })
    expect(changed.heard.report).toEqual({ ...report, standby: false })
    expect(pass({ ...heard, report }).sent).toBe(true) // equal to the one before the previous one
  })

  test('a line that refers to a report that was not sent is refused', () => {
    const { report: _, ...rest } = heard
    expect(newHeard()({ ...rest, sameReport: true })).toBeUndefined()
  })
})

const heartbeat = (from: string, seq: number, more: Partial<WireHeard> = {}): FromBeat => ({
  type: 'heard',
  heard: {
    from: from as NodeId,
    gen: 1,
    boot: 'b1',
    seq,
    atMs: 1000 * seq,
    link: 'bcast eth0' as LinkName,
    managerAgeMs: 5,
    saidAtMs: 1000 * seq - 5,
    deadtimeMs: 10_000,
    keepaliveMs: 1_000,
    realtime: false,
    sameReport: true,
    ...more,
  },
})
const readMark: FromBeat = { type: 'readMark', atMs: 1, lateMs: 0 }
const warntimeMs = 3000

describe('lines without news', () => {
  test('wait for the next line with news, and keep their order', () => {
    const queue = newLineQueue()
    queue.allowWaiting(warntimeMs)
    queue.add(heartbeat('n2', 1)) // this start of the node is new
    queue.add(heartbeat('n3', 1))
    expect(queue.add(heartbeat('n2', 2))).toEqual([])
    expect(queue.add(heartbeat('n3', 2))).toEqual([])
    expect(queue.add(readMark)).toEqual([heartbeat('n2', 2), heartbeat('n3', 2), readMark])
    expect(queue.add(readMark)).toEqual([readMark])
  })

  test('wait only while the manager allows it', () => {
    const queue = newLineQueue()
    expect(queue.add(heartbeat('n2', 1))).toHaveLength(1)
    expect(queue.add(heartbeat('n2', 2))).toHaveLength(1)
    queue.allowWaiting(warntimeMs)
    expect(queue.add(heartbeat('n2', 3))).toEqual([])
    expect(queue.allowWaiting(undefined)).toEqual([heartbeat('n2', 3)])
    expect(queue.add(heartbeat('n2', 4))).toHaveLength(1)
  })

  test.each([
    ['another report', { sameReport: undefined }],
    ['another start of the node', { boot: 'b2' }],
    ['a manager that was inactive for warntime', { managerAgeMs: warntimeMs }],
  ])('%s is news', (_, more) => {
    const queue = newLineQueue()
    queue.allowWaiting(warntimeMs)
    queue.add(heartbeat('n2', 1))
    expect(queue.add(heartbeat('n2', 2))).toEqual([])
    const news = heartbeat('n2', 3, more as Partial<WireHeard>)
    expect(queue.add(news)).toEqual([heartbeat('n2', 2), news])
  })
})

describe('a manager that skips read marks', () => {
  const heardAt = (atMs: number, more = {}): FromBeat => heartbeat('n2', atMs, { atMs, ...more })
  const readMarkAt = (atMs: number, lateMs = 0): FromBeat => ({ type: 'readMark', atMs, lateMs })
  function skipping() {
    const queue = newLineQueue()
    queue.add(heardAt(0))
    queue.allowWaiting(warntimeMs, { untilMs: 225, keepaliveMs: 100 })
    expect([heardAt(30), readMarkAt(100), heardAt(130)].flatMap(queue.add)).toEqual([])
    return queue
  }
  const collected = heardAt(130, { earlierAtMs: [30], readMarkAtMs: 100 })

  test('gets two lines at once for three keepalives, and then each read mark until it asks to skip again', () => {
    const queue = skipping()
    expect([readMarkAt(200), heardAt(230)].flatMap(queue.add)).toEqual([])
    expect(queue.add(readMarkAt(300))).toEqual([
      heardAt(230, { earlierAtMs: [30, 130], readMarkAtMs: 200 }),
      readMarkAt(300),
    ])
    expect([heardAt(330), readMarkAt(400)].flatMap(queue.add)).toHaveLength(2)
  })

  test('gets the first read mark at which a heartbeat is missing', () => {
    const queue = newLineQueue()
    queue.add(heardAt(0))
    queue.allowWaiting(warntimeMs, { untilMs: 1_000, keepaliveMs: 100 })
    expect([heardAt(30), readMarkAt(100)].flatMap(queue.add)).toEqual([])
    expect(queue.add(readMarkAt(200))).toEqual([heardAt(30, { readMarkAtMs: 100 }), readMarkAt(200)])
  })

  test.each([
    ['a late read mark', readMarkAt(200, 30)],
    ['another report', heardAt(140, { sameReport: undefined })],
    ['a lost link', { type: 'link', peer: 'n2', link: 'bcast eth0', up: false } as FromBeat],
  ])('is woken by %s', (_, news) => {
    const queue = skipping()
    expect(queue.add(news)).toEqual([collected, news])
    expect([heardAt(210), readMarkAt(220)].flatMap(queue.add)).toHaveLength(2)
  })

  test('learns of the read marks that it has missed when it ends the skipping itself', () => {
    expect(skipping().allowWaiting(undefined)).toEqual([collected])
  })
})
