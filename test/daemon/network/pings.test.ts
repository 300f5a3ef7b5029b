import { beforeEach, describe, expect, test } from 'vitest'
import { openPings, type Pings } from '../../../src/daemon/network/pings.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { type FakeProber, fakeProber } from './fakeProbes.ts'

let clock: FakeClock
let prober: FakeProber
let echoes: string[]
let log: string[]
let own: Set<string>
let found: readonly string[] | 'ENOTFOUND'

beforeEach(() => {
  clock = fakeClock()
  prober = fakeProber(clock)
  echoes = []
  log = []
  own = new Set()
  found = 'ENOTFOUND'
})

const open = (pings: { name: string; addresses: string[] }[], keepaliveMs = 1_000): Pings =>
  openPings({
    pings,
    keepaliveMs,
    prober,
    onEcho: ({ name, address }) => void echoes.push(`${name} ${address}`),
    trouble: text => void log.push(text),
    isMine: address => own.has(address),
    clock,
    lookUp: async () => found,
  })

const gateway = (address = '10.0.0.254', keepaliveMs?: number): Pings =>
  open([{ name: 'gw', addresses: [address] }], keepaliveMs)

test('each address is pinged, and each answer counts for the name', () => {
  const pings = open([
    { name: 'gw', addresses: ['10.0.0.254'] },
    { name: 'both', addresses: ['10.0.0.253', 'fd00::1'] },
  ])
  for (const one of prober.all) one.answer()
  expect(echoes).toEqual(['gw 10.0.0.254', 'both 10.0.0.253', 'both fd00::1'])
  pings.close()
  expect(prober.all.map(({ isEnded }) => isEnded)).toEqual([true, true, true])
})

test.each([
  [100, 200],
  [250, 250],
  [2_500, 2_500],
])('a keepalive of %i ms leads to an interval of %i ms', (keepaliveMs, everyMs) => {
  gateway(undefined, keepaliveMs)
  expect(prober.all[0]!.pace).toEqual({ everyMs })
})

test('a ping that cannot be sent is a problem until the next answer, and is logged once', () => {
  const pings = gateway()
  for (let times = 0; times < 100; times += 1) prober.all[0]!.listener.unsent!('Network is unreachable')
  expect(log).toEqual(['ping node gw: cannot ping 10.0.0.254: Network is unreachable'])
  expect(pings.troubles()).toEqual(log)
  prober.all[0]!.answer()
  expect(pings.troubles()).toEqual([])
})

describe('a name', () => {
  test('is a problem until it is found', async () => {
    const pings = gateway('gw.example')
    await clock.advance(30_000)
    expect(log).toEqual([
      'ping node gw: gw.example: the name is not known; in ha.cf, write the address of this ping node instead of its name',
    ])
    found = ['10.0.0.254']
    await clock.advance(1_000)
    prober.all[0]!.answer()
    expect([echoes, pings.troubles()]).toEqual([['gw 10.0.0.254'], []])
  })

  test('is pinged at its next address if this host cannot reach the first', async () => {
    found = ['fd00::1', '10.0.0.254']
    gateway('gw.example')
    await clock.advance(0)
    prober.all[0]!.listener.unsent!('Network is unreachable')
    await clock.advance(1_000)
    expect(prober.all.filter(({ isEnded }) => !isEnded).map(({ name }) => name)).toEqual(['echo 10.0.0.254'])
  })

  test('is not pinged after close', async () => {
    found = ['10.0.0.254']
    gateway('gw.example').close()
    await clock.advance(10_000)
    expect(prober.all).toEqual([])
  })
})

test('an address counts as no ping node for as long as this host has it', async () => {
  const pings = gateway()
  prober.all[0]!.answer()
  own.add('10.0.0.254')
  await clock.advance(10_000)
  prober.all[0]!.answer()
  expect(echoes).toHaveLength(1)
  expect(pings.troubles()).toEqual([
    'ping node gw: 10.0.0.254 is an address of this host; use the address of a router instead',
  ])
  own.clear()
  await clock.advance(10_000)
  prober.all[0]!.answer()
  expect([echoes.length, pings.troubles()]).toEqual([2, []])
})
