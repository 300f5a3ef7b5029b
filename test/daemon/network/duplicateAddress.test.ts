import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Group, GroupName } from '../../../src/common/types.ts'
import { type DuplicateWatch, watchDuplicates } from '../../../src/daemon/network/networkWatch.ts'
import { ethernet, type FakeRequest, fakeProber } from './fakeProbes.ts'

let eth0 = ethernet('eth0', '10.0.0.9/32')
const six = { ...ethernet('eth1', 'fd00::9/64'), mac: '02:00:00:00:00:11' }
const group = (name: string, address: string): Group => ({
  name: name as GroupName,
  homes: [],
  resources: [{ name: address, agent: 'IPaddr2', args: [address], address: true }],
})
const web = group('web', '10.0.0.9/24/eth0')
const far = group('far', '10.0.0.8')
const ip6 = group('ip6', '[fd00::9]/64/eth1')

let asked: FakeRequest[]
let told: unknown[]
let duplicateAddresses: DuplicateWatch
/** Of the peer on eth0; undefined: it is not known. */
let hardware: readonly string[] | undefined
let strangers: unknown[]
beforeEach(() => {
  hardware = undefined
  strangers = []
  const prober = fakeProber()
  asked = prober.all
  told = []
  duplicateAddresses = watchDuplicates({
    groups: [web, far, ip6],
    post: ({ group, held }) => told.push([group, held]),
    hardwareOn: () => hardware,
    onForeignHost: (...words) => strangers.push(words),
    tools: { activeInterfaces: () => [eth0, six], prober },
  })
})

const peer = '02:00:00:00:00:02'

test('an answer of another host is reported at once', () => {
  duplicateAddresses.watch([web.name])
  expect(asked.map(({ name }) => name)).toEqual(['link 10.0.0.9 eth0'])
  asked[0]!.answer(peer)
  expect(told).toEqual([['web', true]])
  expect(asked[0]!.isEnded).toBe(true)
})

test('no answer is reported at the end, and a second card of this host is no other host', () => {
  duplicateAddresses.watch([web.name])
  asked[0]!.answer(six.mac)
  asked[0]!.end()
  expect(told).toEqual([['web', false]])
})

test('nothing is reported if the check is impossible', () => {
  duplicateAddresses.watch([web.name, far.name, ip6.name])
  expect(asked, 'far is not here any more, and ip6 has no IPv4 address').toHaveLength(1)
  asked[0]!.end('Operation not permitted')
  expect(told).toEqual([])
})

test('each group has one check at a time, and close ends it', () => {
  duplicateAddresses.watch([web.name])
  duplicateAddresses.watch([web.name])
  expect(asked).toHaveLength(1)
  duplicateAddresses.close()
  expect([asked[0]!.isEnded, told]).toEqual([true, []])
})

describe('if the hardware address of the peer is known', () => {
  const other = '02:00:00:00:00:33'
  beforeEach(() => {
    hardware = [peer]
    eth0 = ethernet('eth0', '10.0.0.9/32', '10.0.0.1/24')
    duplicateAddresses.watch([web.name])
  })
  afterEach(() => {
    eth0 = ethernet('eth0', '10.0.0.9/32')
  })

  test('the request has a source address', () => expect(asked[0]!.name).toBe('link 10.0.0.9 eth0 10.0.0.1'))
  test('an answer of the peer is reported at once, even after one of another host', () => {
    asked[0]!.answer(other)
    expect(told).toEqual([])
    asked[0]!.answer(peer)
    expect(told).toEqual([['web', true]])
  })
  test('an answer of another host does not count, and that host is reported', () => {
    asked[0]!.answer(other)
    asked[0]!.end()
    expect(told).toEqual([['web', false]])
    expect(strangers).toEqual([['10.0.0.9', 'eth0', other]])
  })
})
