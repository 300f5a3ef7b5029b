/** Runs the steps of `.ci/run` after the installation, several at a time, and counts the tests that passed and failed. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { nodeOf, withNode } from './nodeVersions.mjs'
import { outcomeOf, printTotal, readReport } from './outcomes.mjs'
import { line, node, reportOf, root, runStep, testStep } from './steps.mjs'
import { readWords, stepsOf } from './suites.mjs'

process.env.TANDEM_RETRIES ??= '1'

/** The time limit for all steps together. They should take less than 30 minutes; the rest is for a busy machine. */
const budgetSeconds = 80 * 60

// Each entry of a lane is a function that resolves to its steps.
const script = name => () => [{ name, command: ['npm', '--silent', 'run', name] }]
const projects =
  (name, ...files) =>
  () => [testStep(name, [name], files, { TANDEM_FORM: 'short' })]
const suite =
  (label, name, ...words) =>
  () =>
    stepsOf(name, { ...readWords(name, words), label })
const changed = (change, entry) => async () => (await entry()).map(step => ({ ...step, ...change(step) }))

/** For steps that build: the others use dist/ meanwhile. */
const inCopy = entry => changed(() => ({ cwd: copyOfCheckout() }), entry)

/** Node.js 24 simulates twice as fast as 20, and the unit tests play stories and seeds with both. */
const simulation = (name, words, count) => async () => [
  withNode((await nodeOf('24')) ?? process.execPath, {
    name,
    command: node(...words.split(' '), '--json'),
    count: ({ output }) => {
      const last = output.split('\n').findLast(text => text.startsWith('{'))
      return last === undefined ? { passed: 0 } : count(JSON.parse(last))
    },
  }),
]

function countOfNpmTest() {
  const reports = ['unit', ...(process.getuid() === 0 ? ['integration'] : [])].map(name => readReport(reportOf(name)))
  const all = key => reports.flatMap(report => report[key] ?? [])
  return { passed: all('passed').reduce((a, b) => a + b), failures: all('failures'), retried: all('retried') }
}

/** It builds the programs that all later steps use. */
const npmTest = () => [{ name: 'npm test', command: ['npm', 'test'], count: countOfNpmTest }]

/**
 * The stages run one after the other, and the lanes of a stage side by side. Most tests in real time wait, but fail if the processors
 * are overloaded, so a stage is filled to about one and a half cores.
 */
const stages = [
  [[npmTest]],
  [[projects('long')]],
  [
    [suite('monitoring', 'monitoring', '--short')],
    [
      suite('chaos', 'chaos', '--iterations', '10', '--timing', 'quick', '--nodes', '2'),
      suite('databases on whole nodes', 'mysql', '--times', '1', '--only', 'nodes,four-nodes'),
    ],
  ],
  [[projects('changes')], [suite('generated networks', 'networks', '--short')]],
  [
    [suite('web page', 'page', '--short')],
    [suite('databases', 'mysql', '--times', '3', '--only', 'crashes,switchovers,returns,reseeds,hang')],
  ],
  [
    [suite('launchers', 'nodes', '--launchers', '18', '22', '24', 'newest'), projects('changes-login')],
    [
      suite(
        'databases: MySQL',
        'mysql',
        '--servers',
        'mysql-8.4',
        '--times',
        '4',
        '--only',
        'crashes,switchovers,cases',
        '--case',
        'long GTID,with an error,advice',
      ),
      projects('long-npm'),
    ],
    [suite('Node.js 24', 'nodes', '--unit', '24')],
  ],
  [
    [
      suite('lab', 'lab', '--only', 'fencing by board: the active node loses its power'),
      inCopy(suite('recipes', 'recipes', '--short', 'postgresql')),
    ],
  ],
]

/** These only compute or download, and have no time limits of their own. They get what the stages leave of the processors. */
const background = [
  [
    () => [testStep('minimal Debians', ['debians'])],
    inCopy(suite('Debian packages', 'deb', '--no-machines')),
    inCopy(suite('RPM packages', 'rpm', '--no-machines')),
  ],
  [
    ...['types', 'lint', 'dead-code'].map(script),
    simulation('seeds', 'scripts/sim.mjs --mixed --seeds 400', ({ seeds, violations }) => ({
      passed: seeds - violations,
      failed: violations,
    })),
    simulation('mutants', 'scripts/mutants.mjs --sample 15 --seeds 3000', ({ mutants, killed }) => ({
      passed: killed,
      failed: mutants - killed,
    })),
  ],
]

/** Linux shares the processors among sessions first, and each step is a session. So `nice` alone would change nothing. */
const humbly = ({ command }) => ({
  command: ['sh', '-c', '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"', 'sh', ...command],
})

function copyOfCheckout() {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-ci-'))
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  cpSync(root, folder, { recursive: true, verbatimSymlinks: true, filter: path => path !== join(root, 'dist') })
  return folder
}

const outcomes = []
const clock = () => new Date(performance.now()).toISOString().slice(11, 19)

/** Prints the output of each step in one piece, when it has ended. */
async function runLane(entries) {
  for (const entry of entries)
    for (const step of await entry()) {
      console.log(`--- ${clock()} begun: ${step.name}`)
      const leftSeconds = Math.max(1, Math.floor(budgetSeconds - performance.now() / 1000))
      const outcome = outcomeOf(
        await runStep({ ...step, limitSeconds: Math.min(step.limitSeconds ?? 1500, leftSeconds) }),
      )
      outcomes.push(outcome)
      console.log(`\n=== ${step.name}\n${outcome.output.trimEnd()}\n--- ${clock()} ${line(outcome)}`)
    }
}

async function runStages() {
  for (const lanes of stages) await Promise.all(lanes.map(runLane))
}

const inBackground = entry => changed(step => ({ ...humbly(step), limitSeconds: budgetSeconds }), entry)
await Promise.all([runStages(), ...background.map(lane => runLane(lane.map(inBackground)))])

console.log('\n=== all steps')
for (const outcome of outcomes) console.log(`${line(outcome)}   ${outcome.passed} passed, ${outcome.failed} failed`)
for (const { name, failed, failures, output } of outcomes)
  if (failed > 0) {
    const lines = failures.length > 0 ? failures.slice(0, 20) : output.trimEnd().split('\n').slice(-30)
    console.log(`\nFAILED in "${name}":\n${lines.join('\n')}`)
  }
const retried = outcomes.flatMap(outcome => outcome.retried)
console.log(
  retried.length === 0
    ? '\nNo test passed only at a second attempt.'
    : `\nPassed only at a second attempt:\n${retried.join('\n')}`,
)
printTotal(outcomes)
