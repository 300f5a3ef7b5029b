/** `npm run suite -- all`: the third tier. It runs one suite after the other with a new seed, and goes on after an interruption. */
import { spawnSync } from 'node:child_process'
import { createHash, randomInt } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { forAll, getPrograms } from './install.mjs'
import { outcomeOf, printSteps, printTotal } from './outcomes.mjs'
import { build, results, root, runStep } from './steps.mjs'
import { stepsOfLines } from './suites.mjs'
import { everything } from './tiers.mjs'
import { nothing, planOf, tableOf, withVerdict } from './verdicts.mjs'

const file = `${results}/all.json`
const names = Object.keys(everything)

/** Far more than a step needs. It ends one that hangs, so that the other suites still run. */
const limitSeconds = 5 * 3600

/** The simulator counts on from the seed in each of its families of faults, which have a million seeds each. */
const newSeed = () => randomInt(2, 900_000)

const recall = () => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : nothing)

function remember(memory) {
  mkdirSync(results, { recursive: true })
  writeFileSync(`${file}.new`, JSON.stringify(memory))
  renameSync(`${file}.new`, file)
}

/** A tree with changes gets a name of its own, because its verdicts say nothing about the commit. */
function commitOfTree() {
  const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 28 }).stdout ?? ''
  const commit = git('rev-parse', '--short=8', 'HEAD').trim() || 'no commit'
  const changes = git('status', '--porcelain') + git('diff', 'HEAD')
  return changes === '' ? commit : `${commit}+changes-${createHash('sha256').update(changes).digest('hex').slice(0, 4)}`
}

async function verdictOf(name, run) {
  const startedMs = performance.now()
  const words = [name, ...(everything[name][run.form] ?? [])]
  console.log(`\n=== TANDEM_SEED=${run.seed} npm run suite -- ${words.join(' ')}`)
  const outcomes = []
  // Built each time, because the suites of the packages leave other versions in dist/.
  for (const step of [build, ...(await stepsOfLines([words]))])
    outcomes.push(outcomeOf(await runStep({ limitSeconds, ...step }, 'terminal'), { isStrict: true }))
  const counted = outcomes.filter(({ name, ok }) => name !== build.name || !ok)
  printSteps(counted)
  const sum = key => counted.reduce((total, outcome) => total + outcome[key], 0)
  const all = key => counted.flatMap(outcome => outcome[key])
  const count = { passed: sum('passed'), failed: sum('failed'), failures: all('failures'), untested: all('untested') }
  return { ...run, ...count, seconds: (performance.now() - startedMs) / 1000 }
}

/** Returns a text if the words are wrong, or if the run cannot begin. */
export async function runEverything({ options, files: chosen }) {
  const unknown = chosen.find(name => !names.includes(name))
  if (unknown !== undefined) return `${unknown} is not one of these suites: ${names.join(', ')}`
  if (options.list) return console.log(JSON.stringify(names))
  if (options.status) return console.log(tableOf(recall(), names))
  if (process.getuid() !== 0) return 'These tests install packages and create network namespaces; run them as root'
  const missing = getPrograms(forAll)
  if (missing.length > 0) return `These packages cannot be had, see the messages of apt above: ${missing.join(', ')}`

  const fresh = { commit: commitOfTree(), form: options.short ? 'short' : 'long', seed: options.seed ?? newSeed() }
  const earlier = options.seed === undefined && !options.anew ? recall() : nothing
  const { run, left } = planOf(earlier, names, fresh)
  remember({ ...recall(), run })
  process.env.TANDEM_SEED = String(run.seed)
  for (const name of chosen.length > 0 ? chosen : left) {
    const verdict = await verdictOf(name, run)
    remember(withVerdict(recall(), name, verdict))
  }

  const memory = recall()
  const counted = chosen.length > 0 ? chosen : names
  for (const name of counted.filter(one => memory.verdicts[one].failures.length > 0))
    console.log(`\nFAILED in "${name}":\n${[...new Set(memory.verdicts[name].failures)].slice(0, 20).join('\n')}`)
  console.log(`\n${tableOf(memory, names)}`)
  printTotal(counted.map(name => memory.verdicts[name]))
}
