import { readdirSync, readFileSync } from 'node:fs'
import { fc, test as prop } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { pluginOutput } from '../../../src/cli/status/plugin.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { runs } from '../../size.ts'
import { inVirtualTime } from '../../virtualTime.ts'
import { says, type, withDaemon } from '../fake.ts'

const folder = new URL('./stories/', import.meta.url)
const load = (story: string): Status => JSON.parse(readFileSync(new URL(`${story}.json`, folder), 'utf8'))
const stories = readdirSync(folder).flatMap(name => (name.endsWith('.json') ? [name.slice(0, -'.json'.length)] : []))
const plugin = (runDir: string, ...more: string[]) =>
  type(['tandem', 'status', '--plugin', '--run-dir', runDir, ...more])
const withStory = (name: string, body: (runDir: string) => Promise<void>) =>
  withDaemon(says({ done: true, status: load(name) }), ({ runDir }) => body(runDir))

describe('tandem status --plugin', () => {
  test.each([
    ['all-well', 0, 'TANDEM OK - all well: 10.0.0.9/24/eth0 runs on alpha; db runs on alpha; mail runs on beta |'],
    ['beta-dead', 1, 'TANDEM WARNING - beta is dead |'],
    [
      'start-failed',
      2,
      'TANDEM CRITICAL - web is down: it could be started on no node; it has failed on alpha and beta |',
    ],
  ])('%s', (name, code, begin) =>
    withStory(name, async runDir => {
      const shown = await plugin(runDir)
      expect(shown).toMatchObject({ code, err: '' })
      expect(shown.out.slice(0, begin.length)).toBe(begin)
    }),
  )

  test('below the first line is the page of tandem status --verbose', () =>
    withStory('beta-dead', async runDir => {
      const { out } = await plugin(runDir)
      const page = await type(['tandem', 'status', '-v', '--run-dir', runDir], { columns: 100 })
      expect(out.split('\n').slice(1).join('\n')).toBe(page.out)
    }))

  test('is about one group', () =>
    withStory('start-failed', async runDir => {
      expect(await plugin(runDir, 'db')).toMatchObject({
        code: 0,
        out: expect.stringMatching(/^TANDEM OK - db runs on/),
      })
      expect((await plugin(runDir, 'web')).code).toBe(2)
      const unknown = await plugin(runDir, 'wbe')
      expect(unknown).toMatchObject({ code: 3, out: 'TANDEM UNKNOWN - no group "wbe"; the groups are web, db\n' })
    }))

  test('without a daemon it is CRITICAL: nothing looks after the groups of this node', async () => {
    const { code, out } = await plugin('/nowhere')
    expect([code, out]).toEqual([2, expect.stringMatching(/^TANDEM CRITICAL - the daemon is not running on this node/)])
  })

  test('a daemon that does not answer is CRITICAL, before Nagios gives up after 10 s', () =>
    withDaemon(
      () => undefined,
      ({ runDir }) =>
        inVirtualTime(async () => {
          const startedMs = performance.now()
          const { code, out } = await plugin(runDir)
          expect([code, out]).toEqual([
            2,
            expect.stringMatching(/^TANDEM CRITICAL - no answer from the daemon within 5 s/),
          ])
          expect(performance.now() - startedMs).toBeLessThan(9_000)
        }),
    ))

  test('a wrong option is UNKNOWN', async () => {
    expect((await plugin('/nowhere', '--json')).code).toBe(3)
    expect((await plugin('/nowhere', '--warning', '5')).code).toBe(3)
  })
})

describe('the format of the monitoring-plugins guidelines', () => {
  const datum = /^[^ ='|]+=-?[\d.]+(s|%|B|c)?(;[\d.:@~]*){0,2}(;[\d.]*){0,2}$/

  function check(output: string): void {
    const [first = ''] = output.split('\n')
    const [text = '', data = '', ...more] = first.split(' | ')
    expect(text).toMatch(/^TANDEM (OK|WARNING|CRITICAL|UNKNOWN) - ./)
    for (const one of data.split(' ')) expect(one).toMatch(datum)
    expect(more).toEqual([])
    expect(output.split('|').length).toBe(2)
    expect(Buffer.byteLength(output)).toBeLessThanOrEqual(4096)
    expect(Buffer.byteLength(first)).toBeLessThanOrEqual(2048)
  }

  test.each(stories)('%s', name => {
    const status = load(name)
    check(pluginOutput(status)[1])
    for (const group of status.groups) check(pluginOutput(status, group.name)[1])
  })

  prop.prop([fc.string({ maxLength: 3_000, unit: 'grapheme' }), fc.constantFrom('ok', 'degraded', 'down')], {
    numRuns: runs(100),
  })('whatever a script has said', (why, state) => {
    const base = load('crowded')
    const groups = base.groups.map(group => ({ ...group, why: `${why}|${why}` }))
    check(pluginOutput({ ...base, state, headline: `DEGRADED: x${why}`, groups })[1])
  })

  test('the age of the last heartbeat has warntime and deadtime as limits', () => {
    const status = load('all-well')
    const nodes = status.nodes.map(node => (node.here ? node : { ...node, silentS: 0.4 }))
    expect(pluginOutput({ ...status, nodes })[1]).toContain(' heartbeat_age=0.4s;3;10;0\n')
  })
})
