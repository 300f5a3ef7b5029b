/** Counts the tests of finished steps: passed, failed and not tested. Prints the end of a run. */
import { existsSync, readFileSync } from 'node:fs'
import { line } from './steps.mjs'

/**
 * @typedef {import('../test/needs.ts').Lack} Lack
 * @typedef {{ passed: number, failed: number, failures: string[], untested: Lack[] }} Count
 * `failures` has a text for each test that failed, and `untested` the reason for each that was left out.
 * @typedef {import('./steps.mjs').Done & Count} Outcome
 */

/**
 * A step without a report counts as one test. A step with an error has at least one failure, even if it counted none.
 * @param {import('./steps.mjs').Done} done
 * @param {{ isStrict?: boolean }} how `isStrict`: all programs were installed, so a test that misses one has failed
 * @returns {Outcome}
 */
export function outcomeOf(done, { isStrict = false } = {}) {
  const plain = done.lack === undefined ? { passed: Number(done.ok) } : { passed: 0, untested: [done.lack] }
  const counted = { ...(done.report === undefined ? plain : readReport(done)), ...done.count?.(done) }
  const { passed, untested: lacks = [] } = counted
  const isFailure = lack => isStrict && lack.kind === 'program'
  const failures = [...(counted.failures ?? []), ...lacks.filter(isFailure).map(({ why }) => `not tested: ${why}`)]
  const failed = (counted.failed ?? 0) + failures.length
  const untested = lacks.filter(lack => !isFailure(lack))
  const why = done.why || (failed > 0 ? 'a test failed' : passed + untested.length === 0 ? 'no test has run' : '')
  return { ...done, ok: why === '', why, passed, failed: Math.max(failed, Number(why !== '')), failures, untested }
}

/**
 * Reads the JSON report of vitest. test/needs.ts leaves the reason of a skip there.
 * @param {import('./steps.mjs').Step} step
 */
function readReport({ report, titles, lack: lackOfAll }) {
  if (!existsSync(report)) return { passed: 0, failures: [`vitest has not written ${report}`] }
  const count = { passed: 0, failures: [], untested: [] }
  for (const file of JSON.parse(readFileSync(report, 'utf8')).testResults) {
    const fail = (title, error = '') => count.failures.push(textOf(file.name, title, error))
    const tests = file.assertionResults.filter(({ fullName }) => new RegExp(titles ?? '').test(fullName))
    for (const { status, fullName, failureMessages, meta } of tests) {
      const lack = lackOfAll ?? meta?.lack ?? (file.status === 'failed' ? afterFailure : undefined)
      if (status === 'passed') count.passed += 1
      else if (status === 'failed') fail(fullName, failureMessages?.[0])
      else if (lack === undefined) fail(fullName, 'it was left out without a reason; use test/needs.ts')
      else if (lack.kind !== 'choice') count.untested.push(lack)
    }
    // A file also fails if it cannot be loaded, or in a hook.
    if (file.status === 'failed' && !tests.some(({ status }) => status === 'failed'))
      fail('outside its tests', file.message)
  }
  return count
}

const afterFailure = { kind: 'host', why: 'an earlier failure' }

const textOf = (file, title, error) =>
  `${file.slice(file.lastIndexOf('/test/') + 1)}: ${title}\n    ${error.split('\n')[0].slice(0, 300)}`

/**
 * A line for each step, and the tests that failed.
 * @param {Outcome[]} outcomes
 */
export function printSteps(outcomes) {
  console.log('\n=== all steps')
  for (const outcome of outcomes) console.log(`${line(outcome)}   ${outcome.passed} passed, ${outcome.failed} failed`)
  for (const { name, failures, output } of outcomes.filter(({ ok }) => !ok)) {
    const lines = failures.length > 0 ? [...new Set(failures)].slice(0, 20) : output.trimEnd().split('\n').slice(-30)
    console.log(`\nFAILED in "${name}":\n${lines.join('\n')}`)
  }
}

/**
 * The count, and what was not tested.
 * @param {Count[]} counts
 * @returns {string}
 */
export function totalOf(counts) {
  const sum = key => counts.reduce((total, count) => total + count[key], 0)
  const reasons = counts.flatMap(({ untested }) => untested.map(({ why }) => why))
  const parts = [...new Set(reasons)]
    .map(why => ({ why, count: reasons.filter(one => one === why).length }))
    .sort((a, b) => b.count - a.count)
    .map(({ why, count }) => `${count} (${why})`)
  return `${sum('passed')} passed, ${sum('failed')} failed, ${reasons.length} skipped\nNot tested: ${parts.join(', ') || '0'}`
}

/**
 * Prints the last two lines of a run, and sets the exit code.
 * @param {Count[]} counts
 */
export function printTotal(counts) {
  if (counts.some(({ failed }) => failed > 0)) process.exitCode = 1
  console.log(`\n${totalOf(counts)}`)
}
