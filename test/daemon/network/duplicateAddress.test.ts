import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Group, GroupName } from '../../../src/common/types.ts'
import { type DuplicateWatch, watchDuplicates } from '../../../src/daemon/network/networkWatch.ts'
import type { ProbeEvents } from '../../../src/system/probe.ts'
import { ethernet } from './fakeProbes.ts'

let eth0 = ethernet('eth0', '10.0.0.9/32')
const six = ethernet('eth1', 'fd00::9/64')
const group = (name: string, address: string): Group => ({
  name: name as GroupName,
  homes: [],
  resources: [{ name: address, agent: 'IPaddr2', args: [address], address: true }],
})
const web = group('web', '10.0.0.9/24/eth0')
const far = group('far', '10.0.0.8')
const ip6 = group('ip6', '[fd00::9]/64/eth1')

let asked: { command: string; events: ProbeEvents; killed: boolean }[]
let told: unknown[]
let duplicateAddresses: DuplicateWatch
/** Of the peer on eth0; undefined: it is not known. */
let hardware: readonly string[] | undefined
let strangers: unknown[]
beforeEach(() => {
  hardware = undefined
  strangers = []
  asked = []
  told = []
  duplicateAddresses = watchDuplicates({
    groups: [web, far, ip6],
    post: ({ group, held }) => told.push([group, held]),
    hardwareOn: () => hardware,
    onForeignHost: (...words) => strangers.push(words),
    tools: {
      activeInterfaces: () => [eth0, six],
      startProbe(file, args, events) {
        const one = { command: [file, ...args].join(' '), events, killed: false }
        asked.push(one)
        return {
          interrupt: () => {},
          kill: () => {
            one.killed = true
          },
        }
      },
    },
  })
})

const answer = 'ARPING 10.0.0.9 from 0.0.0.0 eth0\nUnicast reply from 10.0.0.9 [02:00:00:00:00:01]  0.7ms\n'
const silence = 'ARPING 10.0.0.9 from 0.0.0.0 eth0\nSent 2 probes (2 broadcast(s))\nReceived 0 response(s)\n'

test('an answer of another host is reported at once', () => {
  duplicateAddresses.watch([web.name])
  expect(asked.map(({ command }) => command)).toEqual(['arping -D -c 2 -w 1 -I eth0 10.0.0.9'])
  asked[0]!.events.printed(answer)
  expect(told).toEqual([['web', true]])
  expect(asked[0]!.killed).toBe(true)
  asked[0]!.events.ended(answer, false)
  expect(told).toHaveLength(1)
})

test('no answer is reported at the end', () => {
  duplicateAddresses.watch([web.name])
  asked[0]!.events.printed('ARPING 10.0.0.9 from 0.0.0.0 eth0\n')
  asked[0]!.events.ended(silence, false)
  expect(told).toEqual([['web', false]])
})

test('nothing is reported if the check is impossible', () => {
  duplicateAddresses.watch([web.name, far.name, ip6.name])
  expect(asked, 'far is not here any more, and nothing asks that of IPv6').toHaveLength(1)
  asked[0]!.events.ended('arping: socket: Operation not permitted\n', false)
  duplicateAddresses.watch([web.name])
  asked[1]!.events.ended('', true)
  expect(told).toEqual([])
})

test('each group has one check at a time, and close ends it', () => {
  duplicateAddresses.watch([web.name])
  duplicateAddresses.watch([web.name])
  expect(asked).toHaveLength(1)
  duplicateAddresses.close()
  expect(asked[0]!.killed).toBe(true)
  asked[0]!.events.ended(silence, false)
  expect(told).toEqual([])
})

describe('if the hardware address of the peer is known', () => {
  const other = answer.replace(':01]', ':33]')
  beforeEach(() => {
    hardware = ['02:00:00:00:00:01']
    eth0 = ethernet('eth0', '10.0.0.9/32', '10.0.0.1/24')
    duplicateAddresses.watch([web.name])
  })
  afterEach(() => {
    eth0 = ethernet('eth0', '10.0.0.9/32')
  })

  test('all answers are read', () => expect(asked[0]!.command).toBe('arping -b -s 10.0.0.1 -c 2 -w 1 -I eth0 10.0.0.9'))
  test('an answer of the peer is reported at once, even after one of another host', () => {
    asked[0]!.events.printed(other)
    expect(told).toEqual([])
    asked[0]!.events.printed(`${other}${answer.split('\n')[1]}\n`)
    expect(told).toEqual([['web', true]])
  })
  test('an answer of another host does not count, and that host is reported', () => {
    asked[0]!.events.ended(`${other}Sent 2 probes (2 broadcast(s))\nReceived 2 response(s)\n`, false)
    expect(told).toEqual([['web', false]])
    expect(strangers).toEqual([['10.0.0.9', 'eth0', '02:00:00:00:00:33']])
  })
})
