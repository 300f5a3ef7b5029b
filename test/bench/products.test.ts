/** The pure parts of `npm run bench -- --peers`. */
import { describe, expect, test } from 'vitest'
import { longestGapMs, outageMs } from '../../bench/products/client.ts'
import { toInstall } from '../../bench/products/contender.ts'
import { faultTable } from '../../bench/products/faultTable.ts'
import { vrrpState } from '../../bench/products/keepalived.ts'
import { readCrmMon } from '../../bench/products/pacemaker.ts'
import { type Duel, duelsText, failuresOf, ratioOf, type Side } from '../../bench/products/report.ts'

describe('the outage', () => {
  const pages = (text: string) => text.split(' ').map(word => ({ host: word.slice(0, 1), atMs: Number(word.slice(1)) }))

  test('lasts from the last page of the crashed host to the first one of the other', () => {
    expect(outageMs(pages('a0 a5000 a5006 b6010 b6015'), 'a')).toBe(1004)
  })

  test('after a restart is the longest gap since the fault, whichever host ends it', () => {
    expect(longestGapMs(pages('a0 a900 a1000 a1300 a1305'), 950, 1310)).toBe(300)
    expect(longestGapMs(pages('a0 a900 a1000 b2100'), 950, 2110)).toBe(1100)
    expect(longestGapMs(pages('a0 a900 a1000'), 950, 4000)).toBe(3000)
  })

  test('is unknown until both hosts have sent a page', () => {
    expect(outageMs(pages('a0 a6'), 'a')).toBeUndefined()
    expect(outageMs(pages('b0 b6'), 'a')).toBeUndefined()
  })
})

describe('the report', () => {
  const duel = (other: Partial<Side>, tandem: Partial<Side> = {}): Duel => ({
    what: 'an address',
    mostRatio: 0.4,
    other: { name: 'keepalived', settings: 'as it comes', ms: [2000, 3000, 9000], ...other },
    tandem: { name: 'Tandem', settings: 'from setup', ms: [1200, 900, 1300], ...tandem },
  })

  test('has medians, ranges, the ratio of the medians, and the settings', () => {
    const text = duelsText([duel({})], 3)
    expect(text).toContain('| an address | keepalived 3000 [2000..9000] | 1200 [900..1300] | 0.40 | 0.4 |')
    expect(text).toContain('keepalived: as it comes\nTandem: from setup')
    expect(failuresOf(duel({}))).toEqual([])
  })

  test('fails with a ratio that only rounds to the limit', () => {
    expect(duelsText([duel({}, { ms: [1206] })], 1)).toContain('FAILED an address: the ratio 0.402 is above 0.4')
  })

  test('says how to install a missing product, shows Tandem, and does not fail', () => {
    const lacking = duel({ ms: [], obstacle: 'type: apt-get install keepalived' })
    expect(duelsText([lacking], 3)).toContain('| keepalived not measured | 1200 [900..1300] | – |')
    expect(duelsText([lacking], 3)).toContain('NOT MEASURED keepalived: type: apt-get install keepalived')
    expect(failuresOf(lacking)).toEqual([])
  })

  test('warns of rounds that began again', () => {
    expect(duelsText([duel({})], 3)).not.toContain('WARNING')
    expect(duelsText([duel({}, { disturbed: 2 })], 3)).toMatch(/WARNING Tandem: .* \(2 times\)/)
  })

  test('gives no ratio from the rounds before a failure', () => {
    const broken = duel({}, { failure: 'no page' })
    expect(ratioOf(broken)).toBeUndefined()
    expect(duelsText([broken], 20)).toContain('| failed after 3 rounds | – |')
    expect(failuresOf(broken)).toEqual(['Tandem: no page'])
  })
})

test('the table of faults fails for two holders of Tandem and for a ratio above its limit, and shows where Tandem loses', () => {
  const { text, failures } = faultTable(
    {
      crash: { Tandem: { ms: [1000] }, keepalived: { ms: [3000] } },
      frozen: { Tandem: { ms: [1600], twiceMs: [5] }, keepalived: { ms: [20], twiceMs: [900] } },
    },
    1,
  )
  expect(text).toContain('; two holders for up to 900 | – | – |')
  expect(text).toContain('\nthe host crashes, outage: 0.33 of that of keepalived')
  expect(failures).toEqual([
    'the manager is frozen: Tandem had two holders',
    'the manager is frozen, outage: 1.60 of that of Tandem (the host crashes); at most 1.2',
  ])
})

test('beside an older Tandem, the table of faults has two columns, and fails for a longer outage', () => {
  const { text, failures } = faultTable({ check: { Tandem: { ms: [900] }, 'older Tandem': { ms: [800] } } }, 1)
  expect(text).toContain('| | Tandem | older Tandem |\n')
  expect(failures).toEqual(['the check fails, outage: 1.13 of that of older Tandem (the check fails); at most 1.1'])
})

test('the advice names each missing package once', async () => {
  expect(await toInstall({ sh: 'dash', '/bin/sh': 'dash' })).toBeUndefined()
  expect(await toInstall({ sh: 'dash', 'no-such-a': 'one', 'no-such-b': 'one', '/no/such': 'two' })).toMatch(
    /apt-get install --no-install-recommends one two$/,
  )
})

test('the state of keepalived is the newest one in its log', () => {
  expect(vrrpState('(web) Entering BACKUP STATE (init)\n(web) Entering MASTER STATE\n')).toBe('MASTER')
  expect(vrrpState('Starting Keepalived\n')).toBeUndefined()
})

test('of Pacemaker only count: a coordinator with quorum, nodes that have joined, resources that work', () => {
  const xml = (quorum: boolean) => `<current_dc present="true" name="beta" id="2" with_quorum="${quorum}"/>
    <node name="alpha" id="1" online="true" standby="false" pending="true"/>
    <node name="beta" id="2" online="true" standby="false" pending="false"/>
    <node name="gamma" id="3" online="false" standby="false" pending="false"/>
    <resource id="a" role="Started" active="true" failed="false"><node name="beta" id="2" cached="true"/></resource>
    <resource id="b" role="Started" active="true" failed="true"/>
    <resource id="c" role="Stopped" active="false" failed="false"/>`
  expect(readCrmMon(xml(true))).toEqual({ coordinator: 'beta', online: 1, started: 1 })
  expect(readCrmMon(xml(false)).coordinator).toBeUndefined()
  expect(readCrmMon('')).toEqual({ coordinator: undefined, online: 0, started: 0 })
})
