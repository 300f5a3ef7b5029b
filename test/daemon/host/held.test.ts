/** The file with the groups that this node holds, for the last-resort stop. */
import { describe, expect, test } from 'vitest'
import type { LastStop } from '../../../src/agents/base/agent.ts'
import { heldFileText, watchHeldGroups } from '../../../src/daemon/host/held.ts'
import { pair } from '../../core/config.ts'
import { newCore, web, wellCore } from '../cores.ts'
import { holding, stopOf } from './holding.ts'

describe('the file of held groups', () => {
  test('has one item per line, with special characters encoded', () => {
    const stops: readonly LastStop[] = [
      stopOf('/etc/ha.d/resource.d/my web', 'stop'),
      { by: 'unit', unit: 'nginx.service', limitMs: 1_000 },
      { by: 'umount', directory: '/data', limitMs: 2_000 },
      { by: 'address', address: '2001:db8::9' },
    ]
    expect(heldFileText(holding({ 'IPaddr2::10.0.0.9/24': stops }, 7), () => '99')).toBe(
      [
        'timing 200 5000 5000 5000 3000 10000',
        'beat 7 99',
        'group IPaddr2%3A%3A10.0.0.9%2F24',
        'program 60000 1 HA_X%3Da%20b%25 %2Fetc%2Fha.d%2Fresource.d%2Fmy%20web stop',
        'unit 1000 nginx.service',
        'umount 2000 %2Fdata',
        'address 2001%3Adb8%3A%3A9',
        '',
      ].join('\n'),
    )
  })
})

describe('the held groups', () => {
  test('are reported when they may have changed, and only then', () => {
    const core = newCore()
    const told: unknown[] = []
    const look = watchHeldGroups(
      () => [],
      ({ beatPid, groups }) => told.push([beatPid, ...groups]),
    )
    const news = (beatPid = 7): readonly unknown[] => {
      look(core.cluster(), beatPid)
      return told.splice(0)
    }
    expect(news()).toEqual([[7, 'web', 'db']]) // unknown is running
    core.silence(2_000)
    expect(news()).toEqual([])
    expect(news(8)).toEqual([[8, 'web', 'db']])
    core.obey()
    core.hear()
    core.obey()
    expect(news(8)).toEqual([[8, 'web']])
  })

  test('are reported with the grace and the limit of systemd', () => {
    const core = wellCore()
    const told: unknown[] = []
    const look = watchHeldGroups(
      () => [],
      ({ graceMs, hangLimitMs }) => told.push([graceMs, hangLimitMs]),
    )
    look(core.cluster(), 7)
    expect(told).toEqual([[14_000, 11_000]])
  })

  test.each([
    [{ splitPolicy: 'take' }, 12_000, [10_000, 1_000]],
    [{ splitPolicy: 'take' }, 30_000, [10_000, 10_000]],
    [{ splitPolicy: 'ask' }, 12_000, [10_000, 10_000]],
  ] as const)('leave time for the stops after a slow restart: %j, initdead %i', (config, initdeadMs, limits) => {
    const core = newCore([], { ...config, timing: { ...pair.timing, initdeadMs } })
    let limitMs: unknown
    const look = watchHeldGroups(
      () => [],
      held => (limitMs = held.restartLimitMs),
    )
    const limit = (): unknown => {
      look(core.cluster(), 7)
      return limitMs
    }
    core.obey()
    core.hear()
    const withPeer = limit()
    core.hear({}, { leaving: true, left: true })
    expect([withPeer, limit()]).toEqual(limits)
  })

  test('do not include groups in maintenance, until the maintenance ends', () => {
    const core = wellCore()
    let held: unknown
    const look = watchHeldGroups(
      () => [],
      ({ groups, untouched }) => {
        held = { groups, untouched }
      },
    )
    const now = (): unknown => {
      look(core.cluster(), 7)
      return held
    }
    expect(now()).toEqual({ groups: [web], untouched: [] })
    core.order({ verb: 'maintenance-on', group: web, forMs: 60_000 })
    expect(now()).toEqual({ groups: [], untouched: [web] })
    core.order({ verb: 'maintenance-off', group: web })
    expect(now()).toEqual({ groups: [web], untouched: [] })
  })
})
