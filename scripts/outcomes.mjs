/** Counts the tests of finished steps, and prints the end of a run. */
import { existsSync, readFileSync } from 'node:fs'
import { line } from './steps.mjs'

/**
 * @typedef {import('./steps.mjs').Done & { passed: number, failed: number, failures: string[], retried: string[] }} Outcome
 * `failures` and `retried` have a text for each test that failed, and for each that passed only at a second attempt.
 */

/**
 * A step without a report counts as one test. A step with an error has at least one failure, even if it counted none.
 * @returns {Outcome}
 */
export function outcomeOf(done) {
  const counted = done.report === undefined ? { passed: Number(done.ok) } : readReport(done.report)
  const { passed, failures = [], retried = [], failed = failures.length } = { ...counted, ...done.count?.(done) }
  const why = done.why || (failed > 0 ? 'a test failed' : done.mustPassOne && passed === 0 ? 'no test has run' : '')
  return { ...done, ok: why === '', why, passed, failed: Math.max(failed, why === '' ? 0 : 1), failures, retried }
}

/** Reads the JSON report of vitest. A test that passed keeps the errors of its first attempt there. */
export function readReport(path) {
  if (!existsSync(path)) return { passed: 0, failures: [`vitest has not written ${path}`] }
  const { numPassedTests, testResults } = JSON.parse(readFileSync(path, 'utf8'))
  const texts = wanted =>
    testResults.flatMap(({ name, assertionResults }) =>
      assertionResults
        .filter(({ status, failureMessages }) => status === wanted && failureMessages?.length > 0)
        .map(({ fullName, failureMessages }) => textOf(name, fullName, failureMessages[0])),
    )
  // A file also fails if it cannot be loaded, or in a hook.
  const broken = testResults
    .filter(file => file.status === 'failed' && !file.assertionResults.some(({ status }) => status === 'failed'))
    .map(({ name, message }) => textOf(name, 'outside its tests', message ?? ''))
  return { passed: numPassedTests, failures: [...texts('failed'), ...broken], retried: texts('passed') }
}

const textOf = (file, title, error) =>
  `${file.slice(file.lastIndexOf('/test/') + 1)}: ${title}\n    ${error.split('\n')[0].slice(0, 300)}`

/** The end of `.ci/run`: a line for each step, the tests that failed, those that needed a second attempt, and the count. */
export function printSummary(outcomes) {
  console.log('\n=== all steps')
  for (const outcome of outcomes) console.log(`${line(outcome)}   ${outcome.passed} passed, ${outcome.failed} failed`)
  for (const { name, failures, output } of outcomes.filter(({ ok }) => !ok)) {
    const lines = failures.length > 0 ? failures.slice(0, 20) : output.trimEnd().split('\n').slice(-30)
    console.log(`\nFAILED in "${name}":\n${lines.join('\n')}`)
  }
  const retried = outcomes.flatMap(outcome => outcome.retried)
  if (retried.length === 0) console.log('\nNo test passed only at a second attempt.')
  else console.log(`\nPassed only at a second attempt:\n${retried.join('\n')}`)
  printTotal(outcomes)
}

/** Prints the last line of a run, and sets the exit code. */
export function printTotal(outcomes) {
  const sum = key => outcomes.reduce((total, outcome) => total + outcome[key], 0)
  if (sum('failed') > 0) process.exitCode = 1
  console.log(`\n${sum('passed')} passed, ${sum('failed')} failed`)
}
