/** What `.ci/run` does after `npm test` has passed: installs the programs, runs the second tier, and counts all tests. */
import { forChange, getPrograms } from './install.mjs'
import { outcomeOf, printSteps, printTotal } from './outcomes.mjs'
import { line, runAll } from './steps.mjs'
import { stepsOfLines } from './suites.mjs'
import { change, quick } from './tiers.mjs'

/** Far more than a step needs. It ends one that hangs. */
const limitSeconds = 1200

const strictly = done => outcomeOf(done, { isStrict: true })
const finished = (step, why) => ({ ...step, ok: why === '', why, output: '', seconds: 0 })

// Their reports are those that `npm test` has left.
const ofNpmTest = (await stepsOfLines(quick)).map(step => strictly(finished(step, '')))

console.log('\n=== the installation')
const missing = getPrograms(forChange)
const outcomes = []
if (missing.length > 0) outcomes.push(strictly(finished({ name: 'installation' }, `cannot get ${missing.join(', ')}`)))
console.log(`it took ${process.uptime().toFixed(0)} s`)

for (const { about, width, lines } of change) {
  console.log(`\n=== ${about}`)
  const steps = (await stepsOfLines(lines)).map(step => ({ ...step, limitSeconds }))
  await runAll(steps, width, done => {
    const outcome = strictly(done)
    outcomes.push(outcome)
    console.log(`\n--- ${done.name}\n${done.output.trimEnd()}\n${line(outcome)}`)
  })
}

printSteps([...ofNpmTest.filter(({ ok }) => !ok), ...outcomes])
printTotal([...ofNpmTest, ...outcomes])
