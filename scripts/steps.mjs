/** Runs programs as named steps. Each step has a time limit and is reported with its duration, and none keeps running. */
import { spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('..', import.meta.url))
/** The folder for the machine-readable results of the last run, which `.ci/run` counts. */
export const results = `${root}dist/results`

/** Returns a command that runs a JavaScript file with the same Node.js as this script. */
export const node = (script, ...args) => [process.execPath, script, ...args]
export const vitest = (...args) => node('node_modules/vitest/vitest.mjs', 'run', ...args)
export const biome = (...args) => node('node_modules/@biomejs/biome/bin/biome', ...args)
export const tsc = (...args) => node('node_modules/typescript/bin/tsc', ...args)
export const knip = (...args) => node('node_modules/knip/bin/knip.js', ...args)

/** npm only warns of an older Node.js. */
export function refuseOldNode() {
  if (Number.parseInt(process.versions.node, 10) >= 26) return
  console.error(`Tandem needs Node.js 26 or newer, and this is ${process.versions.node}.`)
  process.exit(1)
}

export const build = { name: 'build', command: node('scripts/build.mjs'), limitSeconds: 120 }

/** The file into which vitest writes the results of the step with this name. */
const reportOf = name => `${results}/${name.replaceAll(/\W+/g, '-').slice(0, 100)}.json`

/** A step that runs projects of vitest, or some of their files. */
export function testStep(name, projects, files = [], env = {}) {
  const report = reportOf(name)
  // The projects with thousands of tests get a line for each file. The others get one for each test, and print their figures.
  const isLarge = projects.some(project => ['unit', 'slow', 'programs', 'integration', 'long'].includes(project))
  const printing = isLarge ? ['--reporter=default'] : ['--reporter=verbose', '--disable-console-intercept']
  const reporters = [...printing, '--reporter=json', `--outputFile.json=${report}`]
  return { name, command: vitest(...projects.map(one => `--project=${one}`), ...reporters, ...files), env, report }
}

/**
 * The step, if nothing is lacking. Otherwise one that only counts its tests.
 * @param {Step} step
 * @param {Step['lack']} lack
 * @returns {Step}
 */
export const leftOut = (step, lack) =>
  lack === undefined
    ? step
    : { ...step, lack, command: step.report === undefined ? ['true'] : [...step.command, '--testNamePattern=^$'] }

const maxOutput = 500_000

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {string[]} command
 * @property {number} [limitSeconds]
 * @property {Record<string, string>} [env]
 * @property {string} [report] the file into which the command writes its results
 * @property {(done: Done) => object} [count] reads its results, if it has no such file
 * @property {string} [titles] a pattern: only these tests were chosen
 * @property {import('../test/needs.ts').Lack} [lack] why none of its tests can run
 */

/**
 * @typedef {Step & { ok: boolean, seconds: number, output: string, why: string }} Done
 */

/**
 * Runs one step. `keep` returns its output in the result, to explain a failure. `terminal` prints it.
 * @param {Step} step
 * @param {'keep' | 'terminal'} output
 * @returns {Promise<Done>}
 */
export function runStep(step, output = 'keep') {
  const startedMs = performance.now()
  const [file = '', ...args] = step.command
  if (step.report !== undefined) rmSync(step.report, { force: true }) // or a step that fails would count with old results
  const child = spawn(file, args, {
    cwd: root,
    env: { ...process.env, ...step.env },
    detached: true, // in its own process group, so that the time limit also ends its children
    stdio: ['ignore', ...(output === 'terminal' ? ['inherit', 'inherit'] : ['pipe', 'pipe'])],
  })
  running.add(child)
  let kept = ''
  const keep = chunk => {
    kept = (kept + chunk).slice(-maxOutput)
  }
  child.stdout?.setEncoding('utf8').on('data', keep)
  child.stderr?.setEncoding('utf8').on('data', keep)

  return new Promise(resolve => {
    let timedOut = false
    const timer =
      step.limitSeconds &&
      setTimeout(() => {
        timedOut = true
        endGroup(child)
      }, step.limitSeconds * 1000)
    const finish = why => {
      if (isInterrupted) return // it has no verdict, and no further step may start
      clearTimeout(timer)
      running.delete(child)
      child.stdout?.destroy()
      child.stderr?.destroy()
      resolve({ ...step, ok: why === '', seconds: (performance.now() - startedMs) / 1000, output: kept, why })
    }
    child.on('error', error => finish(error.message))
    const ended = (code, signal) => {
      if (timedOut) finish(`still running after ${step.limitSeconds} s, ended`)
      else finish(code === 0 ? '' : `ended with ${signal ?? `exit code ${code}`}`)
    }
    child.on('close', ended)
    // A process that the step left behind can keep the output open. Do not wait for it.
    child.on('exit', (...how) => setTimeout(ended, 2000, ...how).unref())
  })
}

/**
 * Runs all steps in the given order, `width` at a time. The other steps still run after a failure.
 * @param {Step[]} steps
 * @param {number} width
 * @param {(done: Done) => void} report
 */
export async function runAll(steps, width, report) {
  const waiting = [...steps]
  const done = []
  const worker = async () => {
    for (let step = waiting.shift(); step !== undefined; step = waiting.shift()) {
      const result = await runStep(step)
      report(result)
      done.push(result)
    }
  }
  await Promise.all(Array.from({ length: width }, worker))
  return steps.map(step => done.find(result => result.name === step.name))
}

/** @param {Done} done */
export const line = done =>
  `${done.ok ? 'ok    ' : 'FAILED'} ${done.name.slice(0, 40).padEnd(40)} ${done.seconds.toFixed(1).padStart(6)} s${done.ok ? '' : `   ${done.why}`}`

const running = new Set()
const graceMs = 3000

/** Sends SIGTERM first, so that a step can remove its network namespaces and end its own steps. */
function endGroup(child) {
  signalGroup(child, 'SIGTERM')
  setTimeout(() => signalGroup(child, 'SIGKILL'), graceMs).unref()
}

function signalGroup(child, signal) {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, signal)
  } catch (error) {
    if (error.code !== 'ESRCH') throw error // the group has already ended
  }
}

let isInterrupted = false

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.once(signal, () => {
    isInterrupted = true
    if (running.size === 0) process.exit(1)
    for (const child of running) endGroup(child)
    // Not at the end of the steps themselves: a worker that waits for a program outlives its step, and needs the SIGKILL.
    setTimeout(() => process.exit(1), graceMs + 100)
  })
}
