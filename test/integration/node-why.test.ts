/** The commands explain, timeline and history, after a crash, after an order, after a restart, and without a daemon. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import type { Explanation } from '../../src/features/history/explain.ts'
import type { HistoryRecord } from '../../src/protocol/record.ts'
import type { Timeline } from '../../src/protocol/timeline.ts'
import { signal } from '../hosts/shell.ts'
import {
  ended,
  quickPair as haCf,
  killAll,
  patienceMs,
  pidOf,
  powerLoss,
  runIn,
  runs,
  type Said,
  startDaemon,
  startNodes,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const address = 'IPaddr2::10.77.0.101/24/eth0'

useNodes({ eachTest: 'clean hosts' })
beforeEach(async () => {
  await startNodes(testbed, [alpha, beta], { haCf, haresources: `alpha ${address} svc::web\nbeta svc::db\n` })
})

const ask = (node: TestNode, ...words: string[]): Promise<Said> => type(node, ...words, '--state-dir', node.stateDir)
async function parsed<T>(node: TestNode, ...words: string[]): Promise<T> {
  const shown = await ask(node, ...words, '--format', 'json')
  expect(shown).toMatchObject({ code: 0 })
  return JSON.parse(shown.out) as T
}
const history = async (node: TestNode, ...words: string[]): Promise<readonly HistoryRecord[]> =>
  (await parsed<{ records: readonly HistoryRecord[] }>(node, 'history', ...words)).records

describe('a crash', () => {
  test('is explained by the remaining node, also after its restart and while its daemon does not run', async () => {
    await powerLoss(testbed, alpha)
    await untilStatus(beta, 'the group on beta', runs(address, 'beta'))

    const why = await parsed<Explanation>(beta, 'explain', address)
    expect(why).toMatchObject({ schema: 'tandem/explain/v1', node: 'beta', source: 'daemon', before: [] })
    expect(why.decision?.move).toMatchObject({
      from: 'alpha',
      to: 'beta',
      rule: 'owner-dead',
      because: 'alpha died',
      decidedHere: true,
      rejected: [{ choice: 'stay', node: 'alpha', why: expect.stringMatching(/^alpha died: silent for 1\.[5-9] s, /) }],
    })
    const known = new Map(why.decision!.move!.inputs.map(view => [view.node as string, view]))
    expect(known.get('alpha')).toMatchObject({ health: 'dead', claim: 'running' })
    expect(known.get('beta')).toEqual({ node: 'beta', here: true, claim: 'stopped' })

    const timeline = await parsed<Timeline>(beta, 'timeline')
    expect(timeline).toMatchObject({ schema: 'tandem/timeline/v1', event: why.decision!.event, state: 'done' })
    const busy = timeline.phases.filter(({ name }) => name !== 'wait') // on a slow machine there may be waits between two phases
    expect(busy.map(({ name }) => name)).toEqual(['detect', 'decide', 'start', 'start'])
    expect(busy.slice(2).map(({ what }) => what)).toEqual([address, 'svc::web'])
    expect(timeline.phases[0]!.tookMs).toBeGreaterThanOrEqual(1_500)
    expect(timeline.largest?.phase).toBe('detect')
    expect(timeline.phases.reduce((sum, { tookMs }) => sum + tookMs, 0)).toBeCloseTo(timeline.totalMs, 3)

    signal(pidOf(beta, 'tandemd')!, 'SIGKILL')
    await ended(beta.daemon!)
    const withoutDaemon = await ask(beta, 'timeline', address)
    expect(withoutDaemon).toMatchObject({
      code: 0,
      err: expect.stringContaining('the daemon is not running; the records come from'),
    })
    startDaemon(testbed, beta)
    await untilStatus(beta, 'the group still on beta', runs(address, 'beta'))
    const again = await ask(beta, 'timeline', address)
    expect(again).toEqual({ ...withoutDaemon, err: '' })
    const later = await parsed<Explanation>(beta, 'explain', 'last')
    expect(later.decision).toEqual(why.decision)
    const codes = (await history(beta, '--limit', '500')).map(({ code }) => code)
    expect(codes.filter(code => code === 'manager-started')).toHaveLength(2)
    expect(codes).toContain('node-dead')
    if (process.env['SHOW']) {
      console.log((await ask(beta, 'explain', address)).out)
      console.log(again.out)
      console.log((await ask(beta, 'history', '-v')).out)
    }
  })
})

describe('an order', () => {
  test('is one event on both nodes, and each node records its own part', async () => {
    expect((await type(beta, 'takeover')).code).toBe(0)
    await untilStatus(alpha, 'the group on beta', runs(address, 'beta'))
    const there = await parsed<Timeline>(beta, 'timeline', address)
    const here = await parsed<Timeline>(alpha, 'timeline', there.event)
    // On a slow machine there may be waits between two phases.
    const busy = (one: Timeline) => one.phases.filter(({ name }) => name !== 'wait')
    expect(busy(there).map(({ name }) => name)).toEqual(['order', 'stop', 'start', 'start'])
    expect(busy(here).map(({ name }) => name)).toEqual(['stop', 'stop', 'start'])
    expect(busy(here).map(({ what }) => what)).toEqual(['svc::web', address, 'on beta, as seen from here'])
    expect(here).toMatchObject({
      from: 'alpha',
      to: 'beta',
      because: 'an operator ordered a takeover on beta',
      state: 'done',
    })
    const explained = await parsed<Explanation>(alpha, 'explain', address)
    expect(explained.decision).toMatchObject({ event: there.event, move: { decidedHere: false, toldBy: 'beta' } })

    // After a reload, alpha gets the report of that move once more, and must not record it again.
    expect((await type(alpha, 'reload')).code).toBe(0)
    await untilStatus(alpha, 'the group on beta after the reload', one => runs(address, 'beta')(one) && well(one))
    const moves = (await history(alpha, '--limit', '500')).filter(({ code }) => code === 'assigned')
    expect(moves.filter(({ event }) => event === there.event)).toHaveLength(1)

    const refused = await type(beta, 'clear', 'nothing')
    expect(refused.code).toBe(4)
    expect((await history(beta)).at(-1)).toMatchObject({ code: 'refused', text: expect.stringContaining('no group') })
    if (process.env['SHOW']) {
      for (const node of [alpha, beta]) {
        console.log((await ask(node, 'explain', address)).out)
        console.log((await ask(node, 'timeline', address)).out)
      }
      console.log((await ask(beta, 'history', '-v')).out)
    }
  })

  test('an unknown group or event exits with code 2', async () => {
    expect(await ask(beta, 'explain', 'nothing')).toMatchObject({ code: 2, err: expect.stringContaining('svc::db') })
    expect(await ask(beta, 'timeline', 'nothing')).toMatchObject({ code: 2 })
    expect(await ask(beta, 'timeline', 'svc::db/99.beta')).toMatchObject({ code: 2 })
  })
})

describe('a full disk', () => {
  test('loses no records, neither saved nor new ones, and prevents no move', async () => {
    for (const node of [alpha, beta]) await killAll(node)
    await runIn(beta.host, ['mount', '-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', beta.stateDir])
    for (const node of [alpha, beta]) startDaemon(testbed, node)
    for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
    const before = await history(beta, '--limit', '500')
    // This must run inside the host, where the mount is visible.
    await runIn(beta.host, ['sh', '-c', `cat /dev/zero >${join(beta.stateDir, 'filler')} 2>/dev/null; true`])
    expect((await type(alpha, 'takeover')).code).toBe(0)
    const full = await history(beta, '--limit', '500')
    expect(full.slice(0, before.length)).toEqual(before)
    expect(full.map(({ code }) => code).slice(before.length)).toContain('assigned')
    await runIn(beta.host, ['rm', join(beta.stateDir, 'filler')])
    await until('all records on disk', patienceMs, async () => {
      const text = await runIn(beta.host, ['cat', join(beta.stateDir, 'records.jsonl')])
      return String(text).trimEnd().split('\n').length >= full.length
    })
    const saved = await history(beta, '--limit', '500')
    expect(saved.slice(0, full.length)).toEqual(full)
    await killAll(beta)
    await runIn(beta.host, ['umount', beta.stateDir])
  })
})

test('a line that a crash has cut off is skipped and reported', async () => {
  const file = join(beta.stateDir, 'records.jsonl')
  await killAll(beta)
  const text = readFileSync(file, 'utf8')
  writeFileSync(file, `${text}{"v":1,"time":"2026-`)
  startDaemon(testbed, beta)
  await untilStatus(beta, 'all well', well)
  const shown = await ask(beta, 'history')
  expect(shown).toMatchObject({ code: 0, err: expect.stringContaining('1 damaged line') })
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n')
  expect(lines.length).toBeGreaterThan(text.trimEnd().split('\n').length + 1)
  expect(JSON.parse(lines.at(-1)!)).toMatchObject({ v: 1 })
})
