import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { reasons } from '../../src/common/reasons.ts'
import { summaryOf } from '../../src/common/suspension.ts'
import {
  addressFlags,
  type Claim,
  claimFlags,
  claimStates,
  type GroupName,
  mostNamedChecks,
  type NodeId,
  nodeFlags,
  noNodeFlags,
  type Report,
  splitPolicies,
} from '../../src/common/types.ts'
import { reader, writer } from '../../src/membership/bytes.ts'
import { readClaims, writeClaims } from '../../src/membership/claims.ts'
import { codebook } from '../../src/membership/codebook.ts'
import type { Datagram, Echo } from '../../src/membership/datagram.ts'
import { decode, encode, keyIdOf, longestBytes, shortestBytes, tagBytes } from '../../src/membership/packet.ts'
import type { ReportCache } from '../../src/membership/report.ts'
import { runs } from '../size.ts'

function hash(text: string): number {
  let sum = 0x811c9dc5
  for (const byte of new TextEncoder().encode(text)) sum = Math.imul(sum ^ byte, 0x01000193)
  return sum >>> 0
}

const noFlags = Object.fromEntries(claimFlags.map(flag => [flag, false]))
const alice = 'alice' as NodeId
const bob = 'bob' as NodeId
const web = 'IPaddr2::10.0.0.9/24/eth0' as GroupName
const book = codebook('tandem', [bob, alice], [web], hash)

const report: Report = {
  ...noNodeFlags,
  leaving: true,
  unwritable: true,
  nodes: [alice, bob],
  splitPolicy: 'ask',
  configDigest: 0xfedcba98,
  groupsDigest: 7,
  dead: new Set([bob]),
  idle: new Set(),
  pings: 2,
  claims: new Map([
    [
      web,
      {
        assignment: { owner: bob, epoch: { counter: 300, minter: alice }, by: 'operator', because: 'takeover' },
        state: 'running',
        ...noFlags,
        failed: true,
        noCarrier: true,
        stopOrders: 0,
      },
    ],
  ]),
}
const sample: Datagram = {
  version: 1,
  reads: 1,
  from: alice,
  gen: 5,
  boot: '00112233445566778899aabbccddeeff',
  seq: 258,
  managerAgeMs: 40,
  realtime: true,
  deadtimeMs: 10_000,
  keepaliveMs: 1_000,
  echoes: [{ peer: bob, boot: 'ffeeddccbbaa9988', seq: 200, ageMs: 17, counted: true, knownGen: undefined }],
  report,
}
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')

describe('encoding', () => {
  test('does not change between releases', () => {
    const parts = [
      '54444d11', // TDM, reads version 1, is version 1
      hash('tandem').toString(16).padStart(8, '0'),
      '03', // key id
      hash('alice').toString(16).padStart(8, '0'),
      '000000000005', // gen
      '00112233445566778899aabbccddeeff', // boot
      '0000000000000102', // seq
      '0028', // age of the manager
      '01', // real-time
      '904e', // deadtime 10 s
      'e807', // keepalive 1 s
      '02', // two nodes
      hash('alice').toString(16).padStart(8, '0'),
      hash('bob').toString(16).padStart(8, '0'),
      '01', // one echo
      '11ffeeddccbbaa9988c80111', // bob, counted; boot; seq 200; age 17
      '1401fedcba9800000007', // leaving, unwritable; split_policy ask; digests
      '000200000201', // bob is dead; no node is idle; two ping nodes; one claim
      hash(web).toString(16).padStart(8, '0'),
      '10ac02220d', // owner bob, minted by alice; counter 300; running, takeover; operator, failed, no carrier
    ]
    expect(hex(encode(book, 3, sample))).toBe(parts.join(''))
    expect(decode(book, Buffer.from(parts.join(''), 'hex'))).toEqual(sample)
    expect(keyIdOf(Buffer.from(parts.join(''), 'hex'))).toBe(3)
    const more = { unready: true, outdated: true, stopOrders: 300, contents: 0xdeadbeef }
    const halted = new Map([[web, { ...report.claims.get(web)!, ...more }]])
    const stopped = parts.join('').replace('10ac02220d', '10ac0222ed03ac02deadbeef') // and stopped or started 300 times
    expect(hex(encode(book, 3, { ...sample, report: { ...report, claims: halted } }))).toBe(stopped)
  })

  test('a peer request travels at the end, unless there is no room for it', () => {
    const withPeerRequest = (peerRequest?: string): Datagram => ({
      ...sample,
      report: { ...report, peerRequest },
    })
    const plain = encode(book, 3, withPeerRequest())
    const longer = encode(book, 3, withPeerRequest('hi'))
    expect(hex(longer)).toBe(`${hex(plain)}00026869`)
    expect(decode(book, longer)).toEqual(withPeerRequest('hi'))
    expect(encode(book, 3, withPeerRequest('x'.repeat(longestBytes)))).toEqual(plain)
    for (const wrong of ['0000', '00011b'])
      expect(decode(book, Buffer.from(`${hex(plain)}${wrong}`, 'hex'))).toEqual({ refused: 'malformed' })
  })

  test.each([
    ['an Ethernet frame over IPv6, with the tag', 0, undefined, 1452],
    ['the longest accepted datagram, even if operators have stopped each group', 500, undefined, longestBytes],
    ['the longest accepted datagram, even if the files of the nodes also differ', 500, 0xdeadbeef, longestBytes],
  ])('16 nodes and 100 groups fit into %s', (_what, stopOrders, contents, most) => {
    const nodes = Array.from({ length: 16 }, (_, index) => `node-${index}.example.org` as NodeId)
    const groups = Array.from({ length: 100 }, (_, index) => `IPaddr2::10.0.${index}.1/24/eth0` as GroupName)
    const full = codebook('tandem', nodes, groups, hash)
    const claim = (index: number): Claim => ({
      assignment: {
        owner: nodes[index % 16]!,
        epoch: { counter: 2_000_000 + index, minter: nodes[15]! },
        by: 'operator',
        because: 'failback-order',
      },
      state: 'blocked',
      ...noFlags,
      failed: true,
      noCarrier: true,
      unready: true,
      outdated: true,
      sick: stopOrders > 0,
      noData: stopOrders > 0,
      undecided: stopOrders > 0,
      stopOrders,
      contents,
    })
    const datagram: Datagram = {
      ...sample,
      from: nodes[0]!,
      gen: 2 ** 48 - 1,
      seq: Number.MAX_SAFE_INTEGER,
      managerAgeMs: 65_535,
      echoes: nodes.slice(1).map(peer => ({
        peer,
        boot: 'ffffffffffffffff',
        seq: 2 ** 42 - 1,
        ageMs: 65_535,
        counted: true,
        knownGen: undefined,
      })),
      report: {
        ...report,
        nodes: full.nodes,
        dead: new Set(nodes.slice(1)),
        suspension: {
          epoch: { counter: 9_999, minter: nodes[15]! },
          disarmedEndMs: 86_400_000,
          maintainedEndMs: 86_400_000,
          groups,
        },
        claims: new Map(groups.map((group, index) => [group, claim(index)])),
      },
    }
    const bytes = encode(full, 255, datagram)
    expect(bytes.length + tagBytes).toBeLessThanOrEqual(most)
    expect(decode(full, bytes)).toEqual(datagram)
  })

  test('has the end of each order, also of one whose node has left the cluster', () => {
    const db = 'db' as GroupName
    const two = codebook('tandem', [bob, alice], [web, db], hash)
    const [first, epoch] = [
      { counter: 1, minter: alice },
      { counter: 3, minter: bob },
    ]
    const orders = [
      { epoch: first, endMs: 7_200_000, groups: [web] },
      { epoch, endMs: 60_000, groups: [db] },
      { epoch, endMs: 30_000, groups: [] },
    ]
    const details = { orders, seen: [first, epoch] }
    const suspension = { epoch, ...summaryOf(orders), details, isGuess: true }
    const claims = new Map([web, db].map(name => [name, report.claims.get(web)!]))
    const sent = (one: typeof suspension) =>
      decode(two, encode(two, 1, { ...sample, report: { ...report, claims, suspension: one } }))
    expect(sent(suspension)).toHaveProperty('report.suspension', suspension)
    const gone = { counter: 2, minter: 'gone' as typeof bob }
    const withGone = { orders: orders.with(1, { ...orders[1]!, epoch: gone }), seen: [...details.seen, gone] }
    expect(sent({ ...suspension, details: withGone })).toHaveProperty('report.suspension', suspension)
  })

  test('needs no bytes without a suspension, and skips unknown groups', () => {
    const suspension = { epoch: { counter: 1, minter: bob }, disarmedEndMs: 60_000, maintainedEndMs: 0, groups: [web] }
    const bytes = encode(book, 1, { ...sample, report: { ...report, suspension } })
    expect(bytes.length - encode(book, 1, sample).length).toBe(1 + 1 + 3 + 1)
    expect(decode(book, bytes)).toHaveProperty('report.suspension', suspension)
    const foreign = encode(codebook('tandem', [bob, alice], [], hash), 1, {
      ...sample,
      report: { ...report, suspension },
    })
    const unlisted = encode(codebook('tandem', [bob, alice], [web], hash), 1, {
      ...sample,
      report: { ...report, suspension },
    })
    expect(decode(codebook('tandem', [bob, alice], [], hash), unlisted)).toHaveProperty('report.suspension.groups', [
      `#${hash(web).toString(16).padStart(8, '0')}`,
    ])
    expect(decode(book, foreign)).toHaveProperty('report.suspension.groups', [])
  })

  test('needs at least `shortestBytes`', () => {
    const alone = codebook('tandem', [alice], [], hash)
    const bare = encode(alone, 1, {
      ...sample,
      deadtimeMs: 0,
      keepaliveMs: 0,
      echoes: [],
      report: { ...report, claims: new Map() },
    })
    expect(bare.length + tagBytes).toBe(shortestBytes)
  })

  test('names the failing checks where an earlier release sees unknown flags, unless the heartbeat is full', () => {
    const claim = { ...report.claims.get(web)!, sick: true, rising: true, answered: true, failing: 2 ** 13 + 1 }
    const datagram = { ...sample, report: { ...report, claims: new Map([[web, claim]]) } }
    expect(decode(book, encode(book, 1, datagram))).toEqual(datagram)
    const written = (size: number): unknown => {
      const to = writer(size)
      writeClaims(to, book, datagram.report.claims, new Set())
      return readClaims(reader(to.bytes), book, book.nodes, undefined).claims.get(web)
    }
    expect([written(14), written(13)]).toEqual([claim, { ...claim, answered: false, failing: undefined }])
  })

  test('keeps further flags clear of the failing checks', () => {
    const claims = new Map([[web, { ...report.claims.get(web)!, noSuccessor: true, frozen: true }]])
    const bytes = encode(book, 1, { ...sample, report: { ...report, claims } })
    expect(hex(bytes)).toMatch(/228d80c0808001$/) // the bits 20 and 35
    expect(decode(book, bytes)).toEqual({ ...sample, report: { ...report, claims } })
  })

  test('leaves out the flags about addresses before all others if the heartbeat is full', () => {
    const claim = { ...report.claims.get(web)!, dirty: true, confirmed: true, strictFilter: true }
    const written = (size: number): unknown => {
      const to = writer(size)
      writeClaims(to, book, new Map([[web, claim]]), new Set())
      return readClaims(reader(to.bytes), book, book.nodes, undefined).claims.get(web)
    }
    expect([written(16), written(15)]).toEqual([claim, { ...claim, confirmed: false, strictFilter: false }])
  })

  test('keeps each flag for decisions if it is enough to leave out those about addresses', () => {
    const db = 'db' as GroupName
    const two = codebook('tandem', [bob, alice], [web, db], hash)
    const plain = report.claims.get(web)!
    const isKept = (flag: (typeof claimFlags)[number]): boolean => {
      const claims = new Map([
        [web, { ...plain, [flag]: true }],
        [db, { ...plain, strictFilter: true }],
      ])
      const whole = writer(100)
      writeClaims(whole, two, claims, new Set())
      const tight = writer(whole.at - 1)
      writeClaims(tight, two, claims, new Set())
      return readClaims(reader(tight.bytes), two, two.nodes, undefined).claims.get(web)![flag]
    }
    expect(claimFlags.filter(flag => !isKept(flag))).toEqual(addressFlags)
  })

  test('has room for all flags of a claim', () => {
    const all = Object.fromEntries(claimFlags.map(flag => [flag, true]))
    const claim = { ...report.claims.get(web)!, ...all, failing: 2 ** mostNamedChecks - 1 }
    const datagram = { ...sample, report: { ...report, claims: new Map([[web, claim]]) } }
    // The flags and `failing` share a number of 53 bits. A flag beyond that needs a new field in the heartbeat.
    expect(decode(book, encode(book, 1, datagram))).toEqual(datagram)
  })

  test.each([
    [2, true],
    [16, false],
  ])('of %i healthy nodes with 100 groups fits into one frame; confirmed addresses are told: %s', (count, isTold) => {
    const nodes = Array.from({ length: count }, (_, index) => `n${index}` as NodeId)
    const groups = Array.from({ length: 100 }, (_, index) => `g${index}` as GroupName)
    const full = codebook('tandem', nodes, groups, hash)
    const assignment = { owner: nodes[1]!, epoch: { counter: 1, minter: nodes[1]! }, by: 'policy', because: 'takeover' }
    const well = {
      ...report.claims.get(web)!,
      assignment,
      failed: false,
      noCarrier: false,
      answered: true,
      confirmed: true,
    }
    const claims = new Map(groups.map((group, at) => [group, { ...well, stranger: at === 0 } as Claim]))
    const bytes = encode(full, 1, {
      ...sample,
      from: nodes[0]!,
      echoes: nodes.slice(1).map(peer => ({ ...sample.echoes[0]!, peer })),
      report: { ...report, nodes: full.nodes, dead: new Set(), claims },
    })
    expect(bytes.length + tagBytes).toBeLessThanOrEqual(1452)
    const [first] = (decode(full, bytes) as Datagram).report!.claims.values()
    expect(first).toEqual({ ...well, stranger: true, confirmed: isTold })
  })

  test('does not depend on the order of names', () => {
    expect(decode(codebook('tandem', [alice, bob], [web], hash), encode(book, 1, sample))).toEqual(sample)
  })

  test('gives names with the same hash different numbers, equal on all nodes', () => {
    const groups = ['a', 'b', 'c'] as GroupName[]
    const clash = (text: string) => text.length
    const one = codebook('x', [alice], groups, clash)
    const other = codebook('x', [alice], [...groups].reverse(), clash)
    expect(new Set(one.groupHash.values()).size).toBe(3)
    expect([...one.groupOfHash]).toEqual([...other.groupOfHash])
  })

  test('skips dead nodes that are not in the files', () => {
    const gone = { ...sample, report: { ...report, dead: new Set([alice, 'carol' as NodeId]) } }
    expect(decode(book, encode(book, 1, gone))).toHaveProperty('report.dead', new Set([alice]))
  })

  test('skips claims of groups that are not in the files', () => {
    const later = codebook('tandem', [alice, bob], [], hash)
    const read = decode(later, encode(later, 1, sample))
    expect(read).toMatchObject({ report: { claims: new Map() } })
  })
})

describe('refused', () => {
  const bytes = encode(book, 1, sample)
  const deadAt = bytes.length - 15
  const with_ = (at: number, ...values: number[]) => {
    const copy = bytes.slice()
    copy.set(values, at)
    return copy
  }

  test('an error in each part of the header', () => {
    expect(decode(book, with_(0, 0))).toEqual({ refused: 'not-tandem' })
    expect(decode(book, with_(3, 0x10))).toEqual({ refused: 'version' })
    expect(decode(book, with_(3, 0x22))).toEqual({ ...sample, version: 2, reads: 2 })
    expect(decode(book, with_(3, 0x33))).toEqual({ ...sample, version: 3, reads: 3 })
    expect(decode(book, with_(3, 0x44))).toEqual({ refused: 'next-version' })
    expect(decode(book, with_(3, 0x55))).toEqual({ refused: 'version' })
    expect(decode(book, with_(3, 0x21))).toEqual({ ...sample, reads: 2 })
    expect(decode(book, with_(4, 0, 0, 0, 0))).toEqual({ refused: 'wrong-cluster' })
    expect(decode(book, with_(9, 0, 0, 0, 0))).toEqual({ refused: 'unknown-node' })
    expect(decode(book, with_(35, 0xff))).toEqual({ refused: 'malformed' })
    expect(decode(book, with_(45, 2))).toEqual({ refused: 'malformed' })
  })

  test('an unknown node, an unknown state, and a number with unnecessary bytes', () => {
    expect(decode(book, with_(60, 0x12))).toEqual({ refused: 'malformed' })
    expect(decode(book, with_(deadAt, 0x00, 0x04))).toEqual({ refused: 'malformed' })
    expect(decode(book, with_(deadAt, 0x80, 0x00))).toEqual({ refused: 'malformed' })
    expect(decode(book, with_(bytes.length - 2, 0x27))).toEqual({ refused: 'malformed' })
    expect(decode(book, with_(bytes.length - 4, 0x80, 0x00))).toEqual({ refused: 'malformed' })
    expect(decode(book, with_(bytes.length - 5, 0x12))).toEqual({ refused: 'malformed' })
  })

  test('missing or additional bytes at the end', () => {
    for (let length = 0; length < bytes.length; length += 1) {
      expect(decode(book, bytes.subarray(0, length))).toHaveProperty('refused')
    }
    expect(decode(book, Uint8Array.of(...bytes, 0, 1, 65, 0))).toEqual({ refused: 'malformed' })
    expect(decode(book, Uint8Array.of(...bytes, 0))).toEqual({ refused: 'truncated' })
  })

  test('but not an unknown reason of a newer version', () => {
    expect(decode(book, with_(bytes.length - 2, 0xf2))).not.toHaveProperty('refused')
  })

  test('but not an unknown reason of a newer manager', () => {
    const claim = report.claims.get(web)!
    const because = 'full-moon' as Claim['assignment']['because']
    const claims = new Map([[web, { ...claim, assignment: { ...claim.assignment, because } }]])
    const read = decode(book, encode(book, 3, { ...sample, report: { ...report, claims } }))
    expect(read).toMatchObject({ report: { claims: new Map([[web, { assignment: { because: 'unknown' } }]]) } })
  })

  test('but not a heartbeat with unknown nodes and groups, which get a number as name', () => {
    const numbered = (name: string): string => `#${hash(name).toString(16).padStart(8, '0')}`
    const three = codebook('tandem', [alice, bob, 'carol' as NodeId], [web], hash)
    expect(decode(three, bytes)).toEqual(sample)
    const other = codebook('tandem', [alice, 'carol' as NodeId], [], hash)
    expect(decode(other, bytes)).toMatchObject({
      echoes: [{ peer: numbered('bob') }],
      report: { nodes: ['alice', numbered('bob')], dead: new Set([numbered('bob')]) },
    })
    const read = decode(other, bytes)
    if ('refused' in read) throw new Error(read.refused)
    expect([...read.report.claims.keys()]).toEqual([numbered(web)])
  })

  test('numbers of moves that are too high, and suspensions that are too long', () => {
    const claim = report.claims.get(web)!
    const highest = { ...claim, assignment: { ...claim.assignment, epoch: { counter: 2 ** 48, minter: alice } } }
    const write = (more: Partial<Report>) =>
      decode(book, encode(book, 1, { ...sample, report: { ...report, ...more } }))
    expect(write({ claims: new Map([[web, highest]]) })).toEqual({ refused: 'malformed' })
    expect(write({ claims: new Map([[web, { ...claim, stopOrders: 2 ** 48 }]]) })).toEqual({ refused: 'malformed' })
    const suspension = { epoch: { counter: 1, minter: bob }, disarmedEndMs: 2 ** 40, maintainedEndMs: 0, groups: [] }
    expect(write({ suspension })).toEqual({ refused: 'malformed' })
  })

  test('encoding an unknown node is an error', () => {
    expect(() => encode(book, 1, { ...sample, from: 'eve' as NodeId })).toThrow('eve is not a node of this cluster')
  })
})

const nodes = Array.from({ length: 16 }, (_, index) => `n${index}` as NodeId)
const groups = Array.from({ length: 20 }, (_, index) => `g${index}` as GroupName)
const big = codebook('c', nodes, groups, hash)
const node = fc.constantFrom(...nodes)
const digest = fc.nat(0xffffffff)
const hexBytes = (size: number) =>
  fc.uint8Array({ minLength: size, maxLength: size }).map(bytes => Buffer.from(bytes).toString('hex'))
const gen = fc.maxSafeNat().map(value => value % 2 ** 48)
const echo: fc.Arbitrary<Echo> = fc.record({
  peer: node,
  boot: hexBytes(8),
  seq: fc.maxSafeNat(),
  ageMs: fc.maxSafeNat(),
  counted: fc.boolean(),
  knownGen: fc.option(gen, { nil: undefined }),
})
const anyOf = <Flag extends string>(flags: readonly Flag[]): Readonly<Record<Flag, fc.Arbitrary<boolean>>> =>
  Object.fromEntries(flags.map(flag => [flag, fc.boolean()])) as Record<Flag, fc.Arbitrary<boolean>>
const claim: fc.Arbitrary<Claim> = fc.record({
  assignment: fc.record({
    owner: node,
    epoch: fc.record({ counter: gen, minter: node }),
    by: fc.constantFrom('policy' as const, 'operator' as const),
    because: fc.constantFrom(...reasons),
  }),
  state: fc.constantFrom(...claimStates),
  ...anyOf(claimFlags),
  stopOrders: fc.nat(1_000_000),
  contents: fc.option(digest, { nil: undefined }),
})
const datagrams: fc.Arbitrary<Datagram> = fc.record({
  version: fc.constant(1),
  reads: fc.integer({ min: 1, max: 15 }),
  from: node,
  gen,
  boot: hexBytes(16),
  seq: fc.maxSafeNat(),
  managerAgeMs: fc.nat(65_535),
  realtime: fc.boolean(),
  deadtimeMs: fc.nat(600_000),
  keepaliveMs: fc.nat(600_000),
  echoes: fc.array(echo, { maxLength: 15 }),
  report: fc
    .record({
      ...anyOf(nodeFlags),
      nodes: fc.constant(big.nodes),
      splitPolicy: fc.constantFrom(...splitPolicies),
      configDigest: digest,
      groupsDigest: digest,
      pings: fc.nat(255),
      dead: fc.subarray(nodes).map(some => new Set(some)),
      idle: fc.subarray(nodes).map(some => new Set(some)),
      suspended: fc.option(
        fc.record({
          epoch: fc.record({ counter: gen, minter: fc.constantFrom(...nodes) }),
          disarmedEndMs: fc.nat(86_400_000),
          maintainedEndMs: fc.nat(86_400_000),
        }),
      ),
      claims: fc
        .uniqueArray(fc.tuple(fc.constantFrom(...groups), claim), { selector: ([name]) => name })
        .map(all => new Map(all)),
      maintained: fc.nat(3),
    })
    // Groups in maintenance are marked at their claims.
    .map(({ suspended, maintained, ...rest }) =>
      suspended === null
        ? rest
        : { ...rest, suspension: { ...suspended, groups: [...rest.claims.keys()].slice(0, maintained) } },
    ),
})

describe('for any heartbeat or bytes', () => {
  property.prop([datagrams])('decoding returns what was encoded', datagram => {
    expect(decode(big, encode(big, 9, datagram))).toEqual(datagram)
  })

  property.prop(
    [
      fc.array(
        fc.tuple(
          datagrams,
          fc.array(fc.tuple(fc.nat(1500), fc.nat(255)), { maxLength: 2 }),
          fc.constantFrom('again', 'cut', 'longer'),
        ),
        { maxLength: 6 },
      ),
    ],
    { numRuns: runs(300) },
  )('the cache of reports does not change the result of decoding', rounds => {
    const reportCache: ReportCache = new Map()
    for (const [datagram, changes, how] of rounds) {
      const bytes = encode(big, 9, datagram)
      const changed = how === 'cut' ? bytes.slice(0, -1) : how === 'longer' ? Uint8Array.of(...bytes, 0) : bytes.slice()
      for (const [at, value] of changes) if (at < changed.length) changed[at] = value
      for (const one of [bytes, changed, bytes]) expect(decode(big, one, reportCache)).toEqual(decode(big, one))
    }
  })

  property.prop([datagrams])('unchanged claims stay the same object', datagram => {
    const reportCache: ReportCache = new Map()
    const read = (): Datagram => decode(big, encode(big, 9, datagram), reportCache) as Datagram
    expect(read().report.claims).toBe(read().report.claims)
  })

  property.prop([fc.uint8Array({ maxLength: 1500 })], { numRuns: runs(2000) })('random bytes are refused', bytes => {
    expect(decode(big, bytes)).toHaveProperty('refused')
  })

  property.prop([datagrams, fc.array(fc.tuple(fc.nat(1500), fc.nat(255)), { maxLength: 8 }), fc.nat(1500)], {
    numRuns: runs(2000),
  })(
    'changed and cut bytes give a value or a refusal; a value is written as the same bytes',
    (datagram, changes, cut) => {
      const bytes = encode(big, 9, datagram).slice(0, Math.max(60, cut))
      for (const [at, value] of changes) if (at < bytes.length) bytes[at] = value
      const read = decode(big, bytes)
      if ('refused' in read || read.report.nodes !== big.nodes) return
      if ([...read.report.claims.keys()].some(name => name.startsWith('#'))) return // a group that is not in these files
      const keyId = keyIdOf(bytes)!
      expect(decode(big, encode(big, keyId, read))).toEqual(read)
    },
  )
})
