import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { toWire } from '../../src/beat/lines.ts'
import { readFromBeat, readLine } from '../../src/beat/readLine.ts'
import type { GroupName, Report } from '../../src/common/types.ts'
import { plainClaim, quiet } from '../membership/beat-world.ts'

const boot = '0123456789abcdef'.repeat(2)
const epoch = { counter: 3, minter: 'beta' }
const claim = { ...plainClaim, assignment: { owner: 'alpha', epoch, by: 'policy', because: 'home' }, state: 'running' }
const report = toWire({ ...quiet, claims: new Map([['web' as GroupName, claim]]) } as unknown as Report)
const times = { atMs: 12.5, saidAtMs: -3, managerAgeMs: 0, deadtimeMs: 10_000, keepaliveMs: 1_000 }
const heard = { from: 'beta', gen: 1, boot, seq: 7, ...times, link: 'bcast eth0', realtime: true }
const stats = {
  pid: 9,
  gen: 1,
  boot,
  sent: 4,
  longestLateMs: 0.5,
  pauses: 0,
  refused: { own: 2 },
  peers: [],
  links: [],
}

const withClaim = (change: object) => {
  return { type: 'heard', heard: { ...heard, report: { ...report, claims: [['web', { ...claim, ...change }]] } } }
}
const withEpoch = (counter: unknown) => withClaim({ assignment: { ...claim.assignment, epoch: { ...epoch, counter } } })

const settings = {
  clusterName: 'tandem',
  self: 'alice',
  nodes: ['alice', 'bob'],
  timing: { keepaliveMs: 1000, warntimeMs: 3000, deadtimeMs: 10_000, initdeadMs: 60_000 },
  links: [
    { kind: 'bcast', name: 'bcast eth0', device: 'eth0', port: 694 },
    {
      kind: 'mcast',
      name: 'mcast eth0 225.0.0.1 694 1 0',
      device: 'eth0',
      group: '225.0.0.1',
      port: 694,
      ttl: 1,
      loop: false,
    },
  ],
  gen: 4,
  genGuessed: false,
  keys: { send: 1, secrets: { 1: '00ff'.repeat(16) } },
  groups: ['web'],
}

describe('lines from the manager', () => {
  test('are read if they are valid', () => {
    const lines = [
      { type: 'settings', settings },
      { type: 'settings', settings: { ...settings, avoid: ['10.0.0.9'] } },
      { type: 'report', report: report, activeAtMs: 5.25 },
      { type: 'alive', activeAtMs: 6 },
      { type: 'stats?' },
      { type: 'end' },
    ]
    for (const line of lines) expect(readLine(JSON.stringify(line))).toEqual(line)
  })

  test('may have all addresses and links of the largest cluster', () => {
    const avoid = Array.from({ length: 100_000 }, (_, at) => `2001:db8::${at.toString(16)}`)
    const links = Array.from({ length: 5 * 16 }, (_, at) => {
      const [device, peer] = [`eth${at % 5}`, `10.0.${at % 5}.${at}`]
      return { kind: 'ucast', name: `ucast ${device} ${peer}`, device, peer, port: 694 }
    })
    expect(readLine(JSON.stringify({ type: 'settings', settings: { ...settings, avoid, links } }))).not.toHaveProperty(
      'problem',
    )
  })

  test.each([
    ['not JSON', '{'],
    ['not an object', '[]'],
    ['unknown type "shout"', '{"type":"shout"}'],
    ['activeAtMs is null', '{"type":"alive","activeAtMs":null}'],
    ['settings: gen is -1', JSON.stringify({ type: 'settings', settings: { ...settings, gen: -1 } })],
    [
      'settings: keys cannot be read',
      JSON.stringify({ type: 'settings', settings: { ...settings, keys: { send: 2, secrets: { 1: 'aa' } } } }),
    ],
    [
      'settings: keys cannot be read',
      JSON.stringify({ type: 'settings', settings: { ...settings, keys: { send: 1, secrets: { 1: 'xy' } } } }),
    ],
    [
      'settings: links is',
      JSON.stringify({ type: 'settings', settings: { ...settings, links: [{ kind: 'serial' }] } }),
    ],
    [
      'report: claims is',
      JSON.stringify({ type: 'report', activeAtMs: 1, report: { ...report, claims: [['web', {}]] } }),
    ],
    ['report: dead is', JSON.stringify({ type: 'report', activeAtMs: 1, report: { ...report, dead: [1] } })],
    [
      'report: suspension is',
      JSON.stringify({ type: 'report', activeAtMs: 1, report: { ...report, suspension: { epoch: 1 } } }),
    ],
    ['report: left is', JSON.stringify({ type: 'report', activeAtMs: 1, report: { ...report, left: 'no' } })],
  ])('%s', (problem, text) => {
    expect(readLine(text)).toEqual({ problem: expect.stringContaining(problem) })
  })

  property.prop([fc.json()])('any JSON is read or refused without an exception', text => {
    expect(typeof readLine(text)).toBe('object')
  })
})

test('lines from the heartbeat process are read if they are valid', () => {
  const path = {
    link: 'bcast eth0',
    up: true,
    received: 1,
    copies: 0,
    lost: 0,
    longestGapMs: 0,
    recentGapMs: 1,
    silentMs: null,
  }
  const link = { link: 'bcast eth0', open: false, own: false, where: '', sent: 0, sendErrors: 0, error: 'no carrier' }
  const lines = [
    { type: 'hello', pid: 9, hasSettings: false, realtime: false },
    { type: 'hello', pid: 9, hasSettings: true, gen: 2 ** 48 - 1, boot, realtime: true },
    { type: 'gen', gen: 5 },
    { type: 'heard', heard },
    { type: 'heard', heard: { ...heard, report, echoedSentAtMs: 1.5 } },
    { type: 'heard', heard: { ...heard, sameReport: true } },
    withEpoch(2 ** 48 - 1),
    { type: 'link', peer: 'beta', link: 'bcast eth0', up: false },
    { type: 'readMark', atMs: 1.25, lateMs: 0 },
    { type: 'unproven', peer: 'beta', atMs: 1.25, nodes: ['alpha'] },
    { type: 'twin', atMs: 1.25 },
    { type: 'trouble', code: 'wrong-key', text: 'compare authkeys – on both nodes', source: '10.0.0.1' },
    { type: 'stats', stats },
    {
      type: 'stats',
      stats: { ...stats, peers: [{ node: 'beta', gen: null, countsMe: false, paths: [path] }], links: [link] },
      hearing: { awakeMs: null, words: [{ node: 'beta', proven: true, ageMs: 1, forMs: 2, hears: [] }] },
    },
  ]
  for (const line of lines) expect(readFromBeat(line)).toBe(line)
})

describe('invalid lines from the heartbeat process', () => {
  test.each<[problem: string, line: unknown]>([
    ['not an object', 7],
    ['unknown type "shout"', { type: 'shout' }],
    ['unknown type "constructor"', { type: 'constructor' }],
    ['gen: gen is "5"', { type: 'gen', gen: '5' }],
    ['gen: gen is 281474976710656', { type: 'gen', gen: 2 ** 48 }],
    ['hello: pid is "../../1"', { type: 'hello', pid: '../../1', hasSettings: false, realtime: false }],
    ['heard: heard is undefined', { type: 'heard' }],
    ['heard: report is {', { type: 'heard', heard: { ...heard, report: {} } }],
    ['heard: report is {', { type: 'heard', heard: { ...heard, report: { ...report, claims: [['web', null]] } } }],
    ['heard: report is {', withEpoch(2 ** 48)],
    ['heard: report is {', withEpoch(-1)],
    ['heard: report is {', withClaim({ stopOrders: 2 ** 53 })],
    ['readMark: atMs is 1e+300', { type: 'readMark', atMs: 1e300, lateMs: 0 }],
    ['readMark: lateMs is null', { type: 'readMark', atMs: 1, lateMs: null }],
    ['trouble: text is 5', { type: 'trouble', code: 'version', text: 5 }],
    ['trouble: text is "\\u001b[2J"', { type: 'trouble', code: 'version', text: '\x1b[2J' }],
    ['stats: stats is 7', { type: 'stats', stats: 7 }],
  ])('%s', (problem, line) => {
    expect(readFromBeat(line)).toEqual({ problem: expect.stringContaining(problem) })
  })

  property.prop([fc.jsonValue()])('any value is read or refused without an exception', value => {
    expect(typeof readFromBeat(value)).toBe('object')
  })
})
