/** Runs the steps of `.ci/run` after the installation, several at a time, and counts the tests that passed and failed. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { nodeOf, withNode } from './nodeVersions.mjs'
import { outcomeOf, printSummary, readReport } from './outcomes.mjs'
import { line, node, reportOf, runStep, testStep } from './steps.mjs'
import { readWords, stepsOf } from './suites.mjs'

process.env.TANDEM_RETRIES ??= '1'

/** The time limit for all steps together. They should take less than 30 minutes; the rest is for a busy machine. */
const budgetSeconds = 80 * 60
const outcomes = []

// A task is a function that runs steps. Its argument changes each step before it starts.
const inTurn =
  (...tasks) =>
  async change => {
    for (const task of tasks) await task(change)
  }
const together =
  (...tasks) =>
  change =>
    Promise.all(tasks.map(task => task(change)))
const changed = (own, tasks) => change => inTurn(...tasks)(step => change(own(step)))
const task = find => async change => {
  for (const step of [await find()].flat()) await run(change(step))
}

const script = name => task(() => ({ name, command: ['npm', '--silent', 'run', name] }))
const project = name => task(() => testStep(name, [name], [], { TANDEM_FORM: 'short' }))
const suite = (label, name, ...words) => task(() => stepsOf(name, { ...readWords(name, words), label }))
const databases = (label, times, parts, ...more) => suite(label, 'mysql', '--times', times, '--only', parts, ...more)

const npmTest = task(() => ({
  name: 'npm test',
  command: ['npm', 'test'],
  count() {
    const reports = ['unit', 'integration'].map(name => readReport(reportOf(name)))
    const all = key => reports.flatMap(report => report[key] ?? [])
    return { passed: all('passed').reduce((a, b) => a + b), failures: all('failures'), retried: all('retried') }
  },
}))

/** Node.js 24 simulates twice as fast as 20. The unit tests play stories and seeds with 20. */
const simulation = (name, words, read) =>
  task(async () =>
    withNode((await nodeOf('24')) ?? process.execPath, {
      name,
      command: node(...words.split(' '), '--json'),
      count({ output }) {
        const last = output.split('\n').findLast(text => text.startsWith('{"'))
        return last === undefined ? { passed: 0, failed: 1 } : read(JSON.parse(last))
      },
    }),
  )

/** Linux shares the processors among sessions first, and each step is a session. So `nice` alone would change nothing. */
const withNiceness = (level, ...tasks) =>
  changed(step => {
    const lower = `{ echo ${level} >/proc/self/autogroup; } 2>/dev/null; exec nice -n ${level} "$@"`
    return { ...step, command: ['sh', '-c', lower, 'sh', ...step.command], limitSeconds: budgetSeconds }
  }, tasks)

/** Gives steps a dist/ and a temporary folder in memory: the others use the real dist/ meanwhile, and their daemons wait for the disk. */
const inMemory = (...tasks) =>
  changed(step => {
    const folder = mkdtempSync(join(tmpdir(), 'tandem-ci-'))
    process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
    const mounts = `mount -t tmpfs tandem "$TMPDIR"; mkdir -p dist/results "$TMPDIR/dist/results"
      mount --bind dist/results "$TMPDIR/dist/results"; mount --rbind "$TMPDIR/dist" dist; exec "$@"`
    const env = { ...step.env, TMPDIR: folder, TANDEM_DEB_CACHE: process.env.TANDEM_DEB_CACHE ?? tmpdir() }
    return { ...step, command: ['unshare', '--mount', 'sh', '-ec', mounts, 'sh', ...step.command], env }
  }, tasks)

/** They mostly wait, but fail if a daemon gets no processor for a second. So together they use about one core. */
const inRealTime = inTurn(
  project('long'),
  together(
    suite('monitoring', 'monitoring', '--short'),
    inTurn(databases('databases on whole nodes', '1', 'nodes,four-nodes'), suite('networks', 'networks', '--short')),
  ),
  together(
    project('changes'),
    // Its time limits leave 0.7 s for load, so its daemons get the priority that their units give them.
    withNiceness(-10, suite('chaos', 'chaos', '--iterations', '10', '--timing', 'quick', '--nodes', '2')),
  ),
  suite('page', 'page', '--short'),
)

/** They keep one core busy, and have wide time limits. */
const busy = withNiceness(
  5,
  project('changes-export'),
  suite('nodes', 'nodes', '--unit', '24'),
  project('long-npm'),
  databases(
    'databases: MySQL',
    '4',
    'crashes,switchovers,cases',
    '--servers',
    'mysql-8.4',
    '--case',
    'long GTID,with an error,advice',
  ),
  databases('databases: MariaDB', '3', 'crashes,switchovers,returns,reseeds,hang'),
  project('changes-login'),
)

const launchers = withNiceness(5, suite('nodes', 'nodes', '--launchers', '18', '22', '24', 'newest'))

/** They need most of both cores. A lab that has skipped its power loss is a failure. */
const onMachines = inTurn(
  changed(
    step => ({ ...step, mustPassOne: true }),
    [suite('lab', 'lab', '--only', 'fencing by board: the active node loses its power')],
  ),
  suite('recipes', 'recipes', '--short', 'postgresql'),
)

/** They have no time limits of their own, and get what the others leave. */
const inBackground = together(
  withNiceness(
    19,
    project('debians'),
    inMemory(suite('Debian packages', 'deb', '--no-machines'), suite('RPM packages', 'rpm', '--no-machines')),
  ),
  withNiceness(
    19,
    ...['types', 'lint', 'dead-code'].map(script),
    simulation('seeds', 'scripts/sim.mjs --mixed --seeds 400', ({ seeds, violations }) => ({
      passed: seeds - violations,
      failed: violations,
    })),
    simulation('mutants', 'scripts/mutants.mjs --sample 15 --seeds 3000', ({ mutants, killed }) => ({
      passed: killed,
      failed: mutants - killed,
    })),
  ),
)

/** Prints the output of a step in one piece, when it has ended. */
async function run(step) {
  const clock = () => new Date(performance.now()).toISOString().slice(11, 19)
  console.log(`--- ${clock()} begun  ${step.name}`)
  const leftSeconds = Math.max(1, Math.floor(budgetSeconds - performance.now() / 1000))
  const outcome = outcomeOf(await runStep({ ...step, limitSeconds: Math.min(step.limitSeconds ?? 1500, leftSeconds) }))
  outcomes.push(outcome)
  console.log(`\n=== ${step.name}\n${outcome.output.trimEnd()}\n--- ${clock()} ${line(outcome)}`)
}

// npm test builds the programs that the later steps use.
await together(inTurn(npmTest, together(inRealTime, busy), together(onMachines, launchers)), inBackground)(step => step)
printSummary(outcomes)
