/** `npm run suite -- NAME [OPTION...] [FILE...]`: builds, and runs one of the suites of scripts/suites.mjs. */
import { prepareHosts } from '../test/hosts/prepare.mjs'
import { runEverything } from './everything.mjs'
import { outcomeOf, printTotal } from './outcomes.mjs'
import { build, refuseOldNode, runStep } from './steps.mjs'
import { readWords, stepsOf, suites, usageOf } from './suites.mjs'

function end(code, text) {
  console[code === 0 ? 'log' : 'error'](text)
  process.exit(code)
}

const [name = '--help', ...words] = process.argv.slice(2)
if (!Object.hasOwn(suites, name)) end(name === '--help' ? 0 : 2, usageOf())
if (words.includes('--help')) end(0, usageOf(name))
const typed = readWords(name, words)
if (typeof typed === 'string') end(2, `${typed}\n\n${usageOf(name)}`)
refuseOldNode()

if (name === 'all') {
  const obstacle = await runEverything(typed)
  if (obstacle !== undefined) end(2, obstacle)
  process.exit()
}

const { needs, skipsBuild } = suites[name]
if (needs === 'root' && process.getuid() !== 0)
  end(1, `These tests create network namespaces, which requires root; type: sudo npm run suite -- ${name}`)
if (needs === 'namespaces') await prepareHosts()
if (!skipsBuild && !(await runStep(build, 'terminal')).ok) process.exit(1)

const outcomes = []
for (const step of await stepsOf(name, typed)) outcomes.push(outcomeOf(await runStep(step, 'terminal')))
printTotal(outcomes)
