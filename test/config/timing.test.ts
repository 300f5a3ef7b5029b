import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { goodHaCf, read } from './reading.ts'

const rest = goodHaCf.replace(/^(keepalive|deadtime|node) .*\n/gm, '')
const two = 'node alpha beta\nping 10.0.0.254\n'
const three = 'node alpha beta gamma\nspare beta\n'

const problemsOf = (...lines: string[]) => read({ haCf: `${rest}${lines.join('\n')}\n` }).problems
const tooLate = (...lines: string[]) => problemsOf(...lines).find(({ code }) => code === 'HA127')

describe('an isolated node removes its addresses in time', () => {
  test.each([two, three])('warntime + 2 keepalives + 200 ms < deadtime: %j', nodes => {
    const at = (warntime: string) => tooLate(nodes, 'keepalive 1', `warntime ${warntime}`, 'deadtime 10')
    expect(at('7799ms')).toBeUndefined()
    expect(at('7800ms')).toMatchObject({
      level: 'warning',
      text: 'warntime 7.8 s is too long, so 5 s is used',
      fix: 'write warntime 5, or remove the line',
    })
  })

  test.each(['node alpha beta', 'node alpha', 'node alpha\nping 10.0.0.254'])('not required of: %j', nodes => {
    expect(tooLate(nodes, 'keepalive 1', 'warntime 9', 'deadtime 10')).toBeUndefined()
  })

  test('an error remains if no warntime is early enough', () => {
    expect(tooLate(two, 'keepalive 100ms', 'deadtime 500ms')).toMatchObject({
      level: 'error',
      fix: 'write deadtime 3 or more',
    })
    expect(tooLate(two, 'keepalive 100ms', 'deadtime 600ms')).toBeUndefined()
  })

  const time = fc.integer({ min: 1, max: 20_000 })
  property.prop([time, time, time, fc.boolean(), fc.constantFrom(two, three)])(
    'whatever is written, the times that are used fit together',
    (keepalive, deadtime, warntime, written, nodes) => {
      const lines = [`keepalive ${keepalive}ms`, `deadtime ${deadtime}ms`]
      const haCf = `${rest}${[nodes, ...lines, ...(written ? [`warntime ${warntime}ms`] : [])].join('\n')}\n`
      const { settings, problems } = read({ haCf })
      const suggested = problems.flatMap(({ fix }) => /(warntime|deadtime) \d\w*/.exec(fix)?.[0] ?? [])
      if (!settings) {
        expect(suggested).toHaveLength(1)
        return
      }
      const { keepaliveMs: k, warntimeMs: w, deadtimeMs: d } = settings.timing
      expect(d).toBe(deadtime)
      expect(k).toBeGreaterThan(0)
      expect(5 * k).toBeLessThanOrEqual(d)
      expect(w).toBeGreaterThan(k)
      expect(w + 2 * k + 200).toBeLessThan(d)
    },
  )
})

test('without a lease the warning mentions isolated nodes too', () => {
  const why = (nodes: string) =>
    problemsOf(nodes, 'keepalive 1', 'deadtime 6').find(({ code }) => code === 'HA125')?.why
  expect(why(two)).toContain('hangs on an isolated node')
  expect(why('node alpha beta')).not.toContain('isolated')
})
