import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { fc, test as prop } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { renderStatus } from '../../../src/cli/status/renderStatus.ts'
import { clean } from '../../../src/common/untrustedText.ts'
import type { GroupStateWord, NodeState, Status } from '../../../src/protocol/status.ts'
import { runs } from '../../size.ts'

const folder = new URL('./stories/', import.meta.url)
const stories = readdirSync(folder)
  .filter(name => name.endsWith('.json'))
  .map(name => name.slice(0, -'.json'.length))
const load = (story: string): Status => JSON.parse(readFileSync(new URL(`${story}.json`, folder), 'utf8'))
const plainly = (status: Status, width = 80): string => renderStatus(status, { width, height: 24, color: false })

describe('stories', () => {
  test('exist', () => expect(stories.length).toBeGreaterThan(8))

  test.each(stories)('%s', story => {
    const path = new URL(`${story}.txt`, folder)
    const told = plainly(load(story))
    if (process.env['RETELL']) writeFileSync(path, told)
    expect(told).toBe(readFileSync(path, 'utf8'))
  })

  test.each(stories)('%s fits every width from 80 to 100, with and without colours', story => {
    const status = load(story)
    for (let width = 80; width <= 100; width++) {
      const text = plainly(status, width)
      for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(width)
      const coloured = renderStatus(status, { width, height: 24, color: true })
      expect(coloured.replaceAll(/\u001b\[\d+m/g, '').replaceAll(/ +$/gm, '')).toBe(text)
    }
  })
})

describe('the page', () => {
  test('puts the note of a resource in brackets, so that its commas do not seem to separate resources', () => {
    const status = load('all-well')
    const db = status.groups.find(({ name }) => name === 'db')!
    const [drbd, ...others] = db.resources
    const resources = [{ ...drbd!, note: 'Primary, UpToDate' }, ...others]
    expect(plainly({ ...status, groups: [{ ...db, resources }] })).toContain('drbddisk::r0 (Primary, UpToDate), File')
  })

  test('fits a screen of 24 lines if all is well, also with twelve groups', () => {
    const status = load('all-well')
    const groups = Array.from({ length: 12 }, (_, i) => ({ ...status.groups[0]!, name: `db-${i}` }))
    expect(
      plainly({ ...status, groups })
        .trimEnd()
        .split('\n').length,
    ).toBeLessThanOrEqual(24)
  })

  test('has the worst at the top', () => {
    const text = plainly(load('beta-dead'))
    expect(text.indexOf('beta')).toBeLessThan(text.indexOf('alpha'))
    expect(text.indexOf('error')).toBe(-1) // the headline has said it
    const blocked = plainly(load('stop-failed'))
    expect(blocked.indexOf('db ')).toBeLessThan(blocked.indexOf('10.0.0.9/24/eth0'))
  })

  test('begins with the answers, and has one for the death of each node', () => {
    expect(plainly(load('all-well')).split('\n').slice(2, 7)).toEqual([
      'groups: 3 of 3 run (2 on alpha, 1 on beta)',
      'if alpha dies now: 10.0.0.9/24/eth0 and db start on beta about 10 s later',
      'if beta dies now: mail starts on alpha about 10 s later',
      'fencing: none (ha.cf names no power switch)',
      'last fail-over: none in the history of alpha',
    ])
  })

  test('warns of a lease below half', () => {
    const status = load('all-well')
    expect(plainly(status)).toContain('address lease 6.4 s of 7 s left')
    expect(plainly({ ...status, lease: { seconds: 7, remainingS: 3.4 } })).toContain('renewed late')
    expect(plainly({ ...status, lease: { seconds: 7, remainingS: 3.6 } })).not.toContain('renewed late')
  })

  test('tells when the power switch of a live node was tested', () => {
    const status = load('all-well')
    const tested = (state: NodeState) =>
      plainly({ ...status, nodes: status.nodes.map(node => ({ ...node, state, fenceTestedS: 720 })) })
    expect(tested('up')).toContain('eth0 up; eth1 up; power switch tested 12 min ago')
    expect(tested('dead')).not.toContain('tested')
  })

  test('shows only one group, with its details', () => {
    const text = renderStatus(load('all-well'), { width: 80, height: 24, color: false, group: 'db' })
    expect(text).toContain('mysql')
    expect(text).not.toContain('mail')
  })

  test('has no control characters from the output of scripts', () => {
    const status = load('all-well')
    const nasty = { ...status, headline: 'a\u001b[2Jb\nc\td' }
    expect(plainly(nasty)).not.toMatch(/\u001b|\t/)
  })
})

/** Longer than four lines, with advice at its end. */
const advice = `${'this node and beta would not hear each other, '.repeat(9)}so write the new key as another line of authkeys`
const withoutSpaces = (text: string): string => text.replaceAll(/\s/g, '')
const words = fc.array(fc.string({ maxLength: 30 }), { maxLength: 40 }).map(parts => parts.join(' '))
const nodeState = fc.constantFrom<NodeState>('up', 'late', 'dead', 'unseen', 'sick')
const groupState = fc.constantFrom<GroupStateWord>(
  'running',
  'starting',
  'stopping',
  'stopped',
  'failed',
  'blocked',
  'unknown',
  'alone',
)
const trouble = fc.record({
  level: fc.constantFrom('error' as const, 'warning' as const),
  code: words,
  text: words,
  fix: words,
})

prop.prop(
  [
    words,
    fc.array(nodeState, { minLength: 2, maxLength: 2 }),
    fc.array(groupState, { maxLength: 3 }),
    fc.array(trouble, { maxLength: 9 }),
    words,
    fc.integer({ min: 80, max: 100 }),
  ],
  { numRuns: runs(100) },
)(
  'names every fault and every command to type, and cuts off no reason, whatever has happened',
  (headline, nodes, groups, problems, why, width) => {
    const base = load('crowded')
    const status: Status = {
      ...base,
      headline,
      problems: problems.map((problem, i) => ({
        ...problem,
        text: `${problem.text} ${advice}`,
        fix: `type there: tandem clear group-${i} --timeout 5`,
      })),
      nodes: nodes.map((state, i) => ({ ...base.nodes[i]!, state, why: `${why} ${advice}` })),
      groups: groups.map((state, i) => ({ ...base.groups[i]!, state, why, because: why })),
    }
    const text = plainly(status, width)
    for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(width)
    for (const state of nodes) expect(text).toContain(state)
    for (const i of problems.keys()) expect(text).toContain(`tandem clear group-${i} --timeout 5\n`)
    for (const reason of [headline, ...status.problems.map(problem => problem.text), status.nodes[0]!.why!])
      expect(withoutSpaces(text)).toContain(withoutSpaces(clean(reason)))
  },
)
