/** `npm run check`: all checks before a commit that need no root. All steps run, also after a failure. */
import { outcomeOf, printSteps, printTotal } from './outcomes.mjs'
import { line, refuseOldNode, runAll } from './steps.mjs'
import { stepsOfLines } from './suites.mjs'

refuseOldNode()
const steps = await stepsOfLines([['checks'], ['unit'], ['sim', '--seeds', '300']])
const outcomes = (await runAll(steps, 1, done => console.log(line(done)))).map(done => outcomeOf(done))

printSteps(outcomes)
if (outcomes.some(({ name, ok }) => !ok && name === 'format and lint'))
  console.log('\n`npm run format` corrects most of it.')
printTotal(outcomes)
