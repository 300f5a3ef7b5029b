/** The programs that run the tests: what they count, what they leave out, and how the run of all suites goes on. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fc } from '@fast-check/vitest'
import { afterAll, describe, expect, test } from 'vitest'
import { outcomeOf, totalOf } from '../../scripts/outcomes.mjs'
import { readWords, suites } from '../../scripts/suites.mjs'
import { change, everything, quick } from '../../scripts/tiers.mjs'
import { nothing, planOf, tableOf, withVerdict } from '../../scripts/verdicts.mjs'
import config from '../../vitest.config.ts'
import { installed } from '../madeUpHost/host.ts'
import { seed } from '../seed.ts'

installed({})

const folder = mkdtempSync(join(tmpdir(), 'tandem-tiers-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe('the count', () => {
  const passed = { fullName: 'good', status: 'passed', meta: {} }
  const skipped = (kind, why) => ({ fullName: 'left', status: 'skipped', meta: kind ? { lack: { kind, why } } : {} })
  function counted(tests, step = {}, how = {}) {
    const report = join(folder, 'report.json')
    const file = { name: '/x/test/a.test.ts', status: 'passed', assertionResults: tests }
    writeFileSync(report, JSON.stringify({ testResults: [file] }))
    return outcomeOf({ name: 'step', ok: true, why: '', report, ...step }, how)
  }
  const [noRoot, noNft] = [skipped('host', 'no root'), skipped('program', 'nftables is missing')]

  test('its last line says what was not tested, and why', () =>
    expect(totalOf([counted([passed, noNft, noRoot]), counted([noRoot, skipped('choice', 'not chosen')])])).toBe(
      '1 passed, 0 failed, 3 skipped\nNot tested: 2 (no root), 1 (nftables is missing)',
    ))

  test('where all programs were installed, a missing one is a failure', () =>
    expect(counted([passed, noNft, noRoot], {}, { isStrict: true })).toMatchObject({
      ok: false,
      failures: ['not tested: nftables is missing'],
      untested: [{ why: 'no root' }],
    }))

  test('a skip without a reason is a failure', () =>
    expect(counted([passed, skipped()]).failures).toEqual([expect.stringContaining('without a reason')]))

  test('a title chooses tests, and one that matches none is a failure', () => {
    expect(counted([passed, skipped(), noNft], { titles: 'good' })).toMatchObject({ ok: true, passed: 1, untested: [] })
    expect(counted([skipped()], { titles: 'renamed' })).toMatchObject({ why: 'no test has run', failed: 1 })
  })

  test('the tests of a step that cannot run are counted with its reason', () =>
    expect(totalOf([counted([skipped(), noNft], { lack: noRoot.meta.lack })])).toContain('Not tested: 2 (no root)'))

  test('a step that has left no report is a failure', () =>
    expect(counted([], { report: join(folder, 'none.json') })).toMatchObject({ ok: false, failed: 1 }))
})

describe('the run of all suites', () => {
  const names = ['unit', 'long', 'lab']
  const run = { commit: 'aaaa', form: 'long', seed: 7 }
  const fresh = { ...run, seed: 8 }
  const verdict = (failed, of = run) => ({ ...of, passed: 3, failed, failures: [], untested: [], seconds: 90 })
  const begun = withVerdict(withVerdict({ ...nothing, run }, 'unit', verdict(0)), 'long', verdict(1))

  test('goes on with its seed, and gives a failed suite no second attempt', () =>
    expect(planOf(begun, names, fresh)).toEqual({ run, left: ['lab'] }))

  test.each([
    ['nothing has run', nothing, fresh],
    ['it was finished', withVerdict(begun, 'lab', verdict(0)), fresh],
    ['the commit is another', begun, { ...fresh, commit: 'bbbb' }],
    ['the form is another', begun, { ...fresh, form: 'short' }],
  ])('begins with a new seed if %s', (_, memory, next) =>
    expect(planOf(memory, names, next)).toEqual({ run: next, left: names }),
  )

  test('says which suites have passed on which commit', () => {
    const later = withVerdict(withVerdict(begun, 'long', verdict(0)), 'unit', verdict(2, { ...fresh, commit: 'bbbb' }))
    expect(tableOf(later, names).split('\n')).toEqual([
      'suite  verdict  commit  form  seed  minutes  skipped',
      'unit   FAILED   bbbb    long  8     1.5      0        last passed on aaaa',
      'long   passed   aaaa    long  7     1.5      0',
      'lab    not run',
    ])
  })
})

describe('the tiers', () => {
  const projects = config.test.projects.map(project => project.test)
  const files = readdirSync('test', { recursive: true })
    .filter(name => /\.(ts|mjs)$/.test(name) && name !== 'scripts/tiers.test.ts')
    .map(name => ({ name: `test/${name}`, text: readFileSync(`test/${name}`, 'utf8') }))
  const filesWith = pattern => files.filter(({ text }) => pattern.test(text)).map(({ name }) => name)
  const ofNight = Object.entries(everything).flatMap(([name, forms]) => Object.values(forms).map(one => [name, ...one]))
  const lines = [...quick, ...change.flatMap(stage => stage.lines)]

  test('have only options that exist', () =>
    expect([...lines, ...ofNight].map(([name, ...words]) => readWords(name, words)).filter(one => !one.words)).toEqual(
      [],
    ))

  test('name only files that exist', () => {
    const parts = lines.flatMap(([name, ...words]) => readWords(name, words).files)
    expect(parts.filter(part => !files.some(({ name }) => name.includes(part)))).toEqual([])
  })

  test('the third has every suite, apart from two that only choose files of others', () =>
    expect(Object.keys(suites).filter(name => !(name in everything))).toEqual(['all', 'stories', 'pictures']))

  test('and every project of vitest', () => {
    const patterns = Object.keys(everything).flatMap(name => suites[name].projects ?? [name])
    const isRun = name => patterns.some(one => new RegExp(`^${one.replace('*', '.*')}$`).test(name))
    expect(projects.map(({ name }) => name).filter(name => !isRun(name))).toEqual([])
  })

  test('and every long form of a test with real daemons', () => {
    const withForms = filesWith(/isLong|'long form'|\brounds\(/).filter(name => /integration\/.*\.test\.ts$/.test(name))
    const parts = [...suites['short-times'].files, ...suites.referee.files]
    expect(withForms.filter(name => !parts.some(part => name.includes(part)))).toEqual([])
  })

  test('no test gets a second attempt', () => {
    expect([config.test, ...projects].filter(one => 'retry' in one)).toEqual([])
    expect(filesWith(/\bretry: *\d/)).toEqual([])
  })

  test('fast-check has the seed of all tests', () => expect(fc.readConfigureGlobal().seed).toBe(seed))

  test('all chance comes from the seed', () => expect(filesWith(/Math\.random\(\)/)).toEqual(['test/layers.test.ts']))

  test('a test is left out only by test/needs.ts', () =>
    expect(filesWith(/\.(skipIf|runIf)\(|\b(test|describe|context)\.(skip|only|todo)\b|NOT TESTED/)).toEqual([]))
})
