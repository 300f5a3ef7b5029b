/** When service addresses are announced, and the frames of the announcements. */
import { beforeEach, describe, expect, test } from 'vitest'
import { advertisementFrame, announcer, arpFrame, onesComplement } from '../../../src/agents/address/announcer.ts'
import { pause } from '../../../src/system/clock.ts'
import { longLived } from '../../../src/system/longLived.ts'
import { type FakeChildren, type FakeClock, fakeChildren, fakeClock } from '../fakes.ts'

let clock: FakeClock
let perl: FakeChildren
let notes: string[]
let place: { mac: string; index: number } | undefined
let missing: boolean

const open = (refresh?: () => Promise<void>) =>
  announcer({
    refresh,
    clock,
    sender: longLived({ file: 'perl', args: [], clock, spawnChild: perl.spawn }),
    locate: address =>
      place && { ...place, family: address.includes(':') ? 6 : 4, address, device: 'eth0', isRouter: false },
    note: text => void notes.push(text),
  })

beforeEach(() => {
  clock = fakeClock()
  missing = false
  perl = fakeChildren((text, events) => {
    if (missing) return events.ended('spawn perl ENOENT', true)
    if (text.includes('.\n')) events.line('.')
  })
  notes = []
  place = { mac: '02:00:00:00:00:01', index: 7 }
})

const sent = (): number => perl.written.length

test('an address is announced at once, after 1, 2 and 5 s, and then each minute', async () => {
  const sender = open()
  sender.announce(['10.0.0.9'])
  const counts: number[] = []
  for (const stepMs of [0, 900, 200, 800, 200, 2_800, 200, 59_800, 200, 60_000]) {
    await clock.advance(stepMs)
    counts.push(sent())
  }
  expect(counts).toEqual([1, 1, 2, 2, 3, 3, 4, 4, 5, 6])
  expect(perl.written[0]).toMatch(/^7 ffffffffffff[0-9a-f]+\n7 ffffffffffff[0-9a-f]+\n\.\n$/)
  sender.forget(['10.0.0.9'])
  await clock.advance(200_000)
  expect(sent()).toBe(6)
})

test.for(['announce', 'announceOnce'] as const)(
  '%s sends no frame for an address that turns out to be lost',
  async how => {
    const sender = open(async () => {
      await pause(clock, 5)
      place = undefined
    })
    sender[how](['10.0.0.9'])
    await clock.advance(10_000)
    expect(sent()).toBe(0)
  },
)

test('a sender that is late is killed when its address is stopped', async () => {
  perl = fakeChildren(() => {})
  const sender = open()
  sender.announce(['10.0.0.9'])
  await clock.advance(50)
  place = undefined
  sender.forget(['10.0.0.9'])
  await clock.advance(0)
  expect([perl.kills, notes]).toEqual([1, []])
  await clock.advance(10_000)
  expect(sent()).toBe(1)
})

test('the first frame of every address goes before any second frame', async () => {
  open().announce(['10.0.0.9', '10.0.0.10'])
  await clock.advance(0)
  const operations = (perl.written[0] ?? '').split('\n').map(line => line.split(' ')[1]?.slice(40, 44))
  expect(operations.slice(0, 4)).toEqual(['0001', '0001', '0002', '0002'])
})

const operations = (text = ''): (string | undefined)[] =>
  text
    .split('\n')
    .filter(line => line.length > 2)
    .map(line => line.split(' ')[1]?.slice(40, 44))

test('each address of a large batch is announced once when it is added; the second frames follow when all are added', async () => {
  const sender = open()
  sender.announceOnce(['10.0.0.9'])
  sender.announceOnce(['10.0.0.10'])
  await clock.advance(10)
  expect(perl.written.map(operations)).toEqual([['0001', '0001']])
  await clock.advance(5_000)
  expect(sent()).toBe(1)
  sender.announce(['10.0.0.9', '10.0.0.10', '10.0.0.11'])
  await clock.advance(0)
  expect(operations(perl.written[1])).toEqual(['0001', '0002', '0002', '0002'])
  expect(perl.written[1]).toMatch(/^7 f{12}\S+0a00000b\n/)
  await clock.advance(1_000)
  expect(operations(perl.written[2])).toEqual(['0001', '0001', '0001', '0002', '0002', '0002'])
})

test('an address that still waits for its first frame gets both frames', async () => {
  const sender = open()
  sender.announceOnce(['10.0.0.9'])
  sender.announce(['10.0.0.9'])
  await clock.advance(10)
  expect(perl.written.map(operations)).toEqual([['0001', '0002']])
})

test('a first frame that was being sent during an announcement does not count for the next one', async () => {
  perl = fakeChildren(() => {})
  const sender = open()
  sender.announceOnce(['10.0.0.9'])
  await clock.advance(10)
  sender.announce(['10.0.0.9'])
  perl.events?.line('.')
  await clock.advance(0)
  perl.events?.line('.')
  await clock.advance(0)
  sender.announce(['10.0.0.9'])
  await clock.advance(0)
  expect(perl.written.map(operations)).toEqual([['0001'], ['0001', '0002'], ['0001', '0002']])
})

test('a first frame without an answer of the sender does not count', async () => {
  let isSilent = true
  perl = fakeChildren((_text, events) => void (isSilent || events.line('.')))
  const sender = open()
  sender.announceOnce(['10.0.0.9'])
  await clock.advance(1_000)
  isSilent = false
  sender.announce(['10.0.0.9'])
  await clock.advance(0)
  expect(operations(perl.written[1])).toEqual(['0001', '0002'])
})

test('several addresses go in one batch; an adopted one is announced each minute only', async () => {
  const sender = open()
  sender.announce(['10.0.0.9', '2001:db8::9'])
  sender.repeat(['10.0.0.9', '10.0.0.10'])
  await clock.advance(0)
  expect(perl.written[0]?.split('\n')).toHaveLength(5)
  await clock.advance(59_900)
  expect(perl.written.join('')).not.toContain('0a00000a')
  await clock.advance(200)
  expect(perl.written.join('')).toContain('0a00000a')
})

test('each frame is sent on the current interface of the address, as the interface may have been replaced', async () => {
  const sender = open()
  sender.announce(['10.0.0.9'])
  await clock.advance(500)
  place = { mac: '02:00:00:00:00:02', index: 8 }
  await clock.advance(600)
  expect(perl.written[1]).toMatch(/^8 .*020000000002/)
  place = undefined
  await clock.advance(1_000)
  expect(sent()).toBe(2)
})

test('without perl, the log says once that nothing is announced', async () => {
  missing = true
  const sender = open()
  sender.announce(['10.0.0.9', '2001:db8::9'])
  await clock.advance(1_100)
  expect(notes).toEqual(['Tandem cannot announce service addresses: perl is not installed; apt-get install perl'])
})

describe('gratuitous ARP', () => {
  const [request, reply] = ['request', 'reply'].map(form => arpFrame('52:54:00:12:34:56', '10.0.0.9', form))
  const head = 'ffffffffffff52540012345608060001080006040'
  test('has the form of a request', () => {
    expect(request).toBe(`${head}0015254001234560a0000090000000000000a000009`)
  })
  test('has the form of a reply', () => {
    expect(reply).toBe(`${head}0025254001234560a0000095254001234560a000009`)
  })
})

describe('unsolicited neighbour advertisement', () => {
  const frame = Buffer.from(advertisementFrame('52:54:00:12:34:56', '2001:db8::10', false), 'hex')
  const [ethernet, ip, icmp] = [frame.subarray(0, 14), frame.subarray(14, 54), frame.subarray(54)]
  test('is sent to all IPv6 nodes', () => {
    expect(ethernet.toString('hex')).toBe('33330000000152540012345686dd')
    expect(ip.subarray(24).toString('hex')).toBe('ff020000000000000000000000000001')
    expect(ip[7]).toBe(255)
  })
  test('has the override flag, and the router flag only if the host is a router', () => {
    expect(icmp[4]).toBe(0x20)
    expect(Buffer.from(advertisementFrame('52:54:00:12:34:56', '2001:db8::10', true), 'hex')[58]).toBe(0xa0)
  })
  test('has a valid checksum', () => {
    const pseudo = [...ip.subarray(8, 40), 0, 0, 0, icmp.length, 0, 0, 0, 58]
    expect(icmp.length).toBe(32)
    expect(onesComplement([...pseudo, ...icmp])).toBe(0)
  })
})
