import { describe, expect, test } from 'vitest'
import { leaseSeconds } from '../../src/common/lease.ts'
import { defaultInitdeadMs } from '../../src/config/timing.ts'
import { briefly, goodHaCf, haCfWith, read, settingsOf } from './reading.ts'

const codesOf = (...lines: string[]): string[] =>
  read({ haCf: haCfWith(...lines) }).problems.map(({ level, code }) => `${level} ${code}`)

test('ucast lines with names that /etc/hosts maps only to this host are refused', () => {
  const hostAddress = (name: string) => ({ alpha: '127.0.1.1', beta: '127.0.1.1' })[name]
  const haCf = 'ucast eth0 alpha\nucast eth0 beta\nnode alpha beta\nauto_failback off\nsplit_policy take\n'
  expect(read({ haCf }, { hostAddress }).problems).toContainEqual(
    expect.objectContaining({ level: 'error', text: 'no heartbeat link leads to another node' }),
  )
})

describe('times', () => {
  test('the defaults are those of Heartbeat', () => {
    const haCf = 'bcast eth0\nnode alpha beta\nauto_failback off\nsplit_policy take\n'
    expect(settingsOf({ haCf }).timing).toEqual({
      keepaliveMs: 1_000,
      warntimeMs: 15_000,
      deadtimeMs: 30_000,
      initdeadMs: 30_000,
    })
  })

  test.each([
    [30_000, 30_000],
    [10_001, 10_001],
    [10_000, 20_000],
    [6_000, 12_000],
    [5_999, 12_000],
    [1_000, 12_000],
  ])('deadtime %d: initdead %d', (deadtime, initdead) => expect(defaultInitdeadMs(deadtime)).toBe(initdead))

  test.each([
    [['keepalive 1', 'deadtime 2'], ['error HA120']],
    [['keepalive 1', 'deadtime 2001ms'], ['warning HA125']],
    [['keepalive 1', 'deadtime 5'], ['warning HA125']],
    [['keepalive 1', 'deadtime 6599ms'], ['warning HA125']],
    [['keepalive 1', 'deadtime 6600ms'], []],
    [['keepalive 100ms', 'deadtime 999ms'], ['warning HA125']],
    [['deadtime 10', 'warntime 10'], ['warning HA121']],
    [['deadtime 10', 'warntime 9999ms'], []],
    [['keepalive 1', 'warntime 1'], ['warning HA121']],
    [['keepalive 1', 'warntime 1001ms'], []],
    [['deadtime 20', 'initdead 19'], ['warning HA122']],
    [['deadtime 20', 'initdead 20'], []],
    [['deadtime 8', 'initdead 9'], ['warning HA126']],
  ])('%j: %j', (lines, codes) => expect(codesOf(...lines)).toEqual(codes))

  test('a time that does not fit is replaced by one that follows from deadtime', () => {
    const timing = (...lines: string[]) => settingsOf({ haCf: haCfWith(...lines) }).timing
    expect(timing('deadtime 10', 'warntime 20', 'initdead 5')).toMatchObject({ warntimeMs: 5_000, initdeadMs: 20_000 })
    expect(timing('keepalive 2', 'deadtime 5')).toMatchObject({ keepaliveMs: 1_000, warntimeMs: 2_500 })
  })

  test.each([
    ['2ms', 30, 1_000],
    ['5ms', 2, 200],
    ['10ms', 30, 10],
  ])('keepalive %s with deadtime %d is %d ms: a few milliseconds are a slip for seconds', (keepalive, deadtime, ms) => {
    const reading = read({ haCf: haCfWith(`keepalive ${keepalive}`, `deadtime ${deadtime}`) })
    expect(reading.settings?.timing.keepaliveMs).toBe(ms)
    const slip = reading.problems.find(({ code }) => code === 'HA128')
    expect(slip?.fix).toBe(
      ms === 10 ? undefined : `write keepalive ${keepalive[0]} if you mean ${keepalive[0]} s, or remove the line`,
    )
  })

  test.each([
    ['keepalive 1', 'deadtime 3', 'warntime 2'],
    ['keepalive 2', 'deadtime 5', 'ping 10.0.0.254'],
    ['keepalive 200ms', 'deadtime 600ms'],
    ['keepalive 1', 'deadtime 5', 'warntime 3', 'ping 10.0.0.254'],
    ['keepalive 4', 'deadtime 18'],
  ])('a short deadtime causes one message, and the deadtime in it causes none: %s, %s', (...lines) => {
    const [problem, ...others] = read({ haCf: haCfWith(...lines) }).problems
    expect(others).toEqual([])
    const better = /deadtime \d+/.exec(problem!.fix)![0]
    expect(codesOf(...lines.map(line => (line.startsWith('deadtime') ? better : line)))).toEqual([])
  })

  test('an invalid time is not replaced by the default in comparisons', () => {
    expect(codesOf('keepalive 100days', 'deadtime 1')).toEqual(['error HA103'])
  })

  test.each([10, 100, 333, 1_000, 2_000])(
    'there is a warning exactly if there is no lease, keepalive %d ms',
    keepalive => {
      for (const spare of [-1, 0, 1]) {
        const deadtime = 4 * keepalive + 2_600 + spare
        const warned = codesOf(`keepalive ${keepalive}ms`, `deadtime ${deadtime}ms`).includes('warning HA125')
        const timing = { keepaliveMs: keepalive, deadtimeMs: deadtime, warntimeMs: deadtime / 2, initdeadMs: 60_000 }
        expect(warned).toBe(leaseSeconds(timing) === 0)
      }
    },
  )
})

describe('order', () => {
  test('does not matter', () => {
    const lines = [...goodHaCf.trimEnd().split('\n'), 'ucast eth0 10.0.0.2']
    const forwards = settingsOf({ haCf: lines.join('\n') })
    expect(settingsOf({ haCf: lines.toReversed().join('\n') })).toEqual({
      ...forwards,
      links: expect.arrayContaining([...forwards.links]),
      directives: expect.any(Map),
    })
  })

  test('udpport applies to the kinds of links that follow it, as in Heartbeat', () => {
    const reading = read({ haCf: `bcast eth0\nudpport 7000\nbcast eth1\nucast eth1 10.0.0.2\nnode alpha beta\n` })
    expect(reading.settings?.links.map(link => link.port)).toEqual([694, 694, 7000])
    expect(reading.problems.find(({ code }) => code === 'HA146')).toMatchObject({
      level: 'warning',
      text: 'bcast eth0 uses port 694, because udpport 7000 comes after it',
    })
  })

  test.each([
    ['udpport 1023', false],
    ['udpport 1024', true],
  ])('%s: any user can open this port: %s', (line, isOpen) => {
    const codes = read({ haCf: `${line}\n${goodHaCf}` }).notes.map(({ code }) => code)
    expect(codes.includes('HA145')).toBe(isOpen)
  })

  test('the last of several values takes effect, and the others are reported', () => {
    const reading = read({ haCf: `keepalive 2 3\n${goodHaCf}` })
    expect(reading.settings?.timing.keepaliveMs).toBe(1_000)
    expect(briefly(reading)).toEqual(['warning HA106 1:1', 'warning HA106 1:1'])
  })
})

describe('nodes', () => {
  test('are sorted and in lower case, and may be separated by commas', () => {
    const { nodes, self } = settingsOf(
      { haCf: haCfWith('node Gamma,ALPHA,beta', 'spare gamma') },
      { nodeName: 'ALPHA' },
    )
    expect(nodes).toEqual(['alpha', 'beta', 'gamma'])
    expect(self).toBe('alpha')
  })

  test.each([
    ['alpha.example.com', 'node alpha beta', 'alpha', ['warning HA134']],
    ['alpha', 'node alpha.example.com beta', 'alpha.example.com', ['warning HA134']],
    ['alpha.example.com', 'node alpha.example.com beta', 'alpha.example.com', []],
    ['alpha', 'node alpha.one alpha.two', undefined, ['error HA131']],
    ['alpha.one', 'node alpha.two beta', undefined, ['error HA131']],
    ['gamma', 'node alpha beta', undefined, ['error HA131']],
  ])('%s in "%s" is %s', (nodeName, line, self, codes) => {
    const reading = read({ haCf: haCfWith(line), haResources: '' }, { nodeName })
    expect(reading.settings?.self).toBe(self)
    expect(
      reading.problems.filter(({ code }) => code !== 'HA216').map(({ level, code }) => `${level} ${code}`),
    ).toEqual(codes)
  })

  test('the limit is 16', () => {
    const names = Array.from({ length: 17 }, (_, i) => `n${i}`)
    const at = (count: number) =>
      read(
        {
          haCf: haCfWith(`node ${names.slice(0, count).join(' ')}`, 'spare n1').replace('split_policy take\n', ''),
          haResources: 'n0 10.0.0.1\n',
        },
        { nodeName: 'n0' },
      )
    expect(at(16).problems).toEqual([])
    expect(at(17).problems.map(({ code }) => code)).toEqual(['HA135'])
  })
})

describe('failback', () => {
  test.each([
    ['auto_failback on', true, []],
    ['auto_failback NO', false, []],
    ['auto_failback legacy', true, ['warning HA151']],
    ['nice_failback on', false, ['warning HA152']],
  ])('%s', (line, on, codes) => {
    const reading = read({ haCf: `${goodHaCf.replace(/auto_failback.*\n/, '')}${line}\n` })
    expect(reading.settings?.autoFailback).toBe(on)
    expect(reading.problems.map(({ level, code }) => `${level} ${code}`)).toEqual(codes)
  })

  test('the default is off, with a warning', () => {
    const reading = read({ haCf: goodHaCf.replace(/auto_failback.*\n/, '') })
    expect(reading.settings?.autoFailback).toBe(false)
    expect(briefly(reading)).toEqual(['warning HA150 0:0'])
  })
})

describe('digest of the settings that must be equal', () => {
  const digest = (...lines: string[]): number => settingsOf({ haCf: haCfWith(...lines) }).configDigest

  test('does not depend on links, logs and comments', () => {
    expect(digest('bcast eth5', 'logfile /x', '# y')).toBe(digest())
  })

  test.each([
    'keepalive 2',
    'deadtime 20',
    'warntime 4',
    'initdead 30',
    'auto_failback on',
    'split_policy wait',
    'deadping 11',
    'ping 10.0.0.254',
    'spare beta',
    'spare alpha',
    'respawn hacluster /usr/lib/heartbeat/ipfail',
  ])('differs for %s', line => {
    expect(digest(line)).not.toBe(digest())
  })

  test('does not depend on the order and notation of ping nodes', () => {
    const both = digest('ping 10.0.0.254 2001:db8::1')
    expect(digest('ping 2001:DB8:0::1', 'ping 10.0.0.254')).toBe(both)
    expect(digest('ping 10.0.0.254')).not.toBe(both)
    expect(digest('ping_group x 10.0.0.1')).toBe(digest('ping_group x 10.0.0.2'))
    expect(digest('ping_group x 10.0.0.1')).not.toBe(digest('ping_group y 10.0.0.1'))
  })

  test('depends on the order of spares', () => {
    expect(digest('spare alpha beta')).not.toBe(digest('spare beta alpha'))
  })
})

describe('the interfaces of the host', () => {
  const on = (interfaces: readonly string[]) => read({ haCf: haCfWith('bcast eth0 ethh1') }, { interfaces })

  test('a missing interface causes a warning with a suggestion', () => {
    const [first, ...others] = on(['lo', 'eth0', 'eth1']).problems
    expect(others).toEqual([])
    expect(first).toMatchObject({
      level: 'warning',
      code: 'HA141',
      column: 12,
      fix: 'did you mean "eth1"? The interfaces of this host are: eth0, eth1',
    })
  })
})
