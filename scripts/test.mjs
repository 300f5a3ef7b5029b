/** `npm test`: builds, and runs the first tier: unit tests, stories and, as root, fail-overs of real daemons. */
import { outcomeOf, printSteps, printTotal } from './outcomes.mjs'
import { forDaemons, provide } from './programs.mjs'
import { build, leftOut, refuseOldNode, runStep } from './steps.mjs'
import { stepsOfLines, suites } from './suites.mjs'
import { quick } from './tiers.mjs'

/** Far more than a step needs. It ends one that hangs. */
const limitSeconds = 900

/** What keeps real daemons from running here. Root gets the few packages that they need. */
function lackOfDaemons() {
  if (process.getuid() !== 0) return { kind: 'host', why: 'no root' }
  const missing = provide(forDaemons)
  return missing.length === 0 ? undefined : { kind: 'program', why: `${missing.join(' and ')} cannot be installed` }
}

refuseOldNode()
delete process.env.TANDEM_SEED
if (!(await runStep(build, 'terminal')).ok) process.exit(1)

const outcomes = []
let lack
for (const words of quick) {
  console.log(`\n=== ${words.join(' ')}`)
  lack = suites[words[0]].needs === 'root' ? lackOfDaemons() : undefined
  for (const step of await stepsOfLines([words])) {
    const done = lack === undefined ? runStep({ ...step, limitSeconds }, 'terminal') : runStep(leftOut(step, lack))
    outcomes.push(outcomeOf(await done))
  }
}

printSteps(outcomes)
if (lack !== undefined) console.log(`\nNo real fail-over was tested: ${lack.why}. As root, npm test has them.`)
printTotal(outcomes)
