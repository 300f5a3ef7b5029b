// Runs many seeds of the simulator on all cores: npm run sim -- --seeds 10000 --first 1 [--workers 2] [--json]
// With --mixed, the seeds come from all families of test/simulator/changes.ts.
// Exit code 1: a rule was violated (a short story in test/stories/failing-SEED.txt repeats it), or the seeds had too few faults.
//
// npm run sim -- --digest: prints one hash of the logs of 20 seeds from each family. A change that does not affect behaviour must not change it.
// dist/digest.txt has the hash of each seed; `--first SEED --seeds 1 --log` prints the log of one seed.
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { build } from 'esbuild'
import { bundling, resourceLimits } from './bundling.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
const batch = 50

if (isMainThread) await main()
else await work()

async function work() {
  const { mixedSeed, nothing, playSeed } = await import(workerData.bundle)
  parentPort.on('message', ([first, count]) => {
    const sum = nothing()
    for (let seed = first; seed < first + count; seed++) playSeed(workerData.mixed ? mixedSeed(seed) : seed, sum)
    parentPort.postMessage(sum)
  })
}

async function main() {
  const { values } = parseArgs({
    options: {
      seeds: { type: 'string', default: '2000' },
      first: { type: 'string', default: '1' },
      workers: { type: 'string', default: String(Math.min(availableParallelism(), 8)) },
      json: { type: 'boolean', default: false },
      mixed: { type: 'boolean', default: false },
      digest: { type: 'boolean', default: false },
      log: { type: 'boolean', default: false },
    },
  })
  const [seeds, first, workers] = [values.seeds, values.first, values.workers].map(Number)
  const bundle = `${root}dist/sim.mjs`
  await build({ ...bundling(root, 'test/simulator/main.ts'), outfile: bundle })
  const sim = await import(bundle)
  if (values.log) return console.log(sim.logOf(first))
  if (values.digest) return printDigest(sim)
  const startedMs = Date.now()
  const sum = await onAllCores(sim, { bundle, mixed: values.mixed }, first, seeds, workers, values.json)
  const minutes = (Date.now() - startedMs) / 60_000
  // Only the first family has each kind of fault.
  const kinds = values.mixed ? sim.kindsOfMixedRun(seeds) : first < 1_000_000 ? sim.everyKind : []
  const missingKinds = kinds.filter(kind => !sum.kinds[kind])
  const report = {
    seeds: sum.seeds,
    first,
    violations: sum.violations.length,
    faultsPerSeed: round(sum.faults / sum.seeds),
    fewestFaults: sum.fewestFaults,
    movesPerSeed: round(sum.tally.moves / sum.seeds),
    ...sum.tally,
    simulatedHours: round(sum.simulatedMs / 3_600_000),
    seedsPerMinute: Math.round(sum.seeds / minutes),
    hoursPerMinute: round(sum.simulatedMs / 3_600_000 / minutes),
    steps: sum.steps,
    hash: (sum.hash >>> 0).toString(16),
    kinds: sum.kinds,
    missingKinds,
  }
  const stories = sum.violations.slice(0, 3).map(({ seed, text }) => {
    const file = `test/stories/failing-${seed}.txt`
    mkdirSync(`${root}test/stories`, { recursive: true })
    writeFileSync(`${root}${file}`, sim.storyOfFailure(seed))
    return { seed, text, file }
  })
  if (values.json) console.log(JSON.stringify({ ...report, broken: sum.violations, stories }))
  else print(report, stories)
  const tooFewFaults = missingKinds.length > 0 || report.movesPerSeed < 1 || report.faultsPerSeed < 3
  if (tooFewFaults && seeds >= 1000 && !values.json)
    console.log('\nToo few faults: see "never happened", movesPerSeed and faultsPerSeed.')
  process.exitCode = sum.violations.length > 0 || (tooFewFaults && seeds >= 1000) ? 1 : 0
}

function printDigest(sim) {
  const digests = sim.digestSeeds.map(seed => `${seed} ${sha256(sim.logOf(seed))}`).join('\n')
  writeFileSync(`${root}dist/digest.txt`, `${digests}\n`)
  console.log(`${sim.digestSeeds.length} seeds of all families: ${sha256(digests)}`)
}

function sha256(text) {
  return createHash('sha256').update(text).digest('hex').slice(0, 16)
}

function onAllCores(sim, workerData, first, seeds, workers, silent) {
  const sum = sim.nothing()
  let next = first
  let reportedMs = Date.now()
  const end = first + seeds
  return new Promise((resolve, reject) => {
    let running = 0
    const start = () => {
      const worker = new Worker(fileURLToPath(import.meta.url), { workerData, resourceLimits })
      running++
      const assignSeeds = () => {
        if (next >= end) return worker.terminate().then(() => --running === 0 && resolve(sum))
        const count = Math.min(batch, end - next)
        worker.postMessage([next, count])
        next += count
      }
      worker.on('error', reject)
      worker.on('message', more => {
        sim.add(sum, more)
        if (!silent) for (const { seed, text } of more.violations) console.log(`VIOLATION seed ${seed}: ${text}`)
        if (!silent && Date.now() - reportedMs > 10_000) {
          reportedMs = Date.now()
          console.log(`${sum.seeds} of ${seeds} seeds, ${sum.violations.length} violations`)
        }
        assignSeeds()
      })
      assignSeeds()
    }
    for (let n = 0; n < workers; n++) start()
  })
}

function round(value) {
  return Math.round(value * 100) / 100
}

function print({ kinds, missingKinds, ...report }, stories) {
  for (const [name, value] of Object.entries(report)) console.log(`${name.padEnd(18)} ${value}`)
  console.log('\nfaults and orders')
  for (const kind of Object.keys(kinds).sort()) console.log(`  ${kind.padEnd(26)} ${kinds[kind]}`)
  if (missingKinds.length > 0) console.log(`\nnever happened: ${missingKinds.join(', ')}`)
  for (const { file } of stories) console.log(`story: ${file}`)
}
