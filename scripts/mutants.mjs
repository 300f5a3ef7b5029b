// Removes one safety rule at a time and checks that a story or a seed then fails:
// npm run mutants -- [--sample 6] [--seeds 10000] [--only TEXT] [--workers 2] [--json]
// The change is made while bundling, so the working tree stays the same. Without --sample, seeds are tried even if a story failed.
import { readdirSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { build } from 'esbuild'
import { bundling, resourceLimits, temporaryFolder } from './bundling.mjs'
import { mutation } from './mutate.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
const batch = 20
/** In processor time, because a busy machine must not count as a mutant that hangs. */
const silentMs = 120_000
const folder = isMainThread ? temporaryFolder(root) : ''

if (isMainThread) await main()
else await work()

/** Runs the stories, then the seeds. Reports progress all the time, so that the main thread can end a mutant that hangs. */
async function work() {
  const { bundle, stories, seeds, first, storiesOnly } = workerData
  const sim = await import(bundle)
  for (const { name, text } of stories) {
    let log
    try {
      log = sim.retell(text)
    } catch (error) {
      log = String(error)
    }
    if (log !== text) {
      parentPort.postMessage({ story: name })
      break
    }
    parentPort.postMessage({})
  }
  parentPort.postMessage({ storiesDone: true })
  if (storiesOnly) return
  for (let done = 0; done < seeds; done += batch) {
    const sum = sim.nothing()
    for (let seed = first + done; seed < first + done + batch; seed++) {
      try {
        await sim.playSeed(seed, sum)
      } catch (error) {
        sum.violations.push({ seed, text: `crash: ${error.message}` })
      }
      const [broken] = sum.violations
      if (broken !== undefined)
        return parentPort.postMessage({ seed: broken.seed, after: seed - first + 1, text: broken.text })
    }
    parentPort.postMessage({ seeds: done + batch })
  }
}

async function main() {
  const { values } = parseArgs({
    options: {
      sample: { type: 'string' },
      seeds: { type: 'string', default: '10000' },
      first: { type: 'string', default: '1' },
      only: { type: 'string' },
      json: { type: 'boolean', default: false },
      workers: { type: 'string', default: String(Math.min(availableParallelism(), 4)) },
    },
  })
  const [seeds, first, workers] = [values.seeds, values.first, values.workers].map(Number)
  const { mutants, mutate } = await load('test/mutants/list.ts')
  const stories = readdirSync(`${root}test/stories`)
    .filter(name => name.endsWith('.txt') && !name.startsWith('failing-'))
    .map(name => ({ name: name.replace('.txt', ''), text: readFileSync(`${root}test/stories/${name}`, 'utf8') }))
  const chosen = sample(
    mutants.filter(({ name, rule }) => `${name} ${rule}`.includes(values.only ?? '')),
    values.sample,
  )
  const stopAtStory = values.sample !== undefined
  const results = []
  // First the unchanged code, which must pass in each simulation that is used.
  const queue = [
    ...[...new Set(chosen.map(({ isFencer }) => isFencer))].map(isFencer => ({ isFencer })),
    ...chosen.map(mutant => ({ mutant, isFencer: mutant.isFencer })),
  ]
  await Promise.all(
    Array.from({ length: workers }, async (_, index) => {
      while (queue.length > 0) {
        const { mutant, isFencer } = queue.shift()
        const startedMs = Date.now()
        const result = {
          mutant,
          ...(await testMutant(mutant && (source => mutate(source, mutant)), {
            entry: isFencer ? `test/fencing/${isFencer === true ? 'main' : isFencer}.ts` : 'test/simulator/main.ts',
            stories: isFencer ? [] : likelyFirst(stories, `${mutant?.name} ${mutant?.rule}`),
            seeds: mutant === undefined ? Math.min(seeds, stopAtStory || isFencer ? 100 : 1_000) : seeds,
            first,
            stopAtStory,
            index,
          })),
        }
        results.push(result)
        console.log(line(result, Date.now() - startedMs))
      }
    }),
  )
  finish(results, stopAtStory, values.json)
}

/** Stories with words of the mutant come first: one of them probably fails. */
function likelyFirst(stories, about) {
  const stems = new Set(about.toLowerCase().match(/\b[a-z]{5}/g))
  const score = ({ name, text }) =>
    (`${name} ${text.split('\n')[0]}`.toLowerCase().match(/\b[a-z]{5}/g) ?? []).filter(stem => stems.has(stem)).length
  return stories
    .map(story => [score(story), story])
    .sort(([a], [b]) => b - a)
    .map(([, story]) => story)
}

async function testMutant(mutate, { entry, stories, seeds, first, stopAtStory, index }) {
  const bundle = `${folder}mutant-${index}-${Date.now()}.mjs`
  const { plugin, isApplied } = mutation(root, mutate)
  try {
    await build({ ...bundling(root, entry, 'silent'), outfile: bundle, packages: 'external', plugins: [plugin] })
  } catch (error) {
    return { trouble: `does not compile: ${error.message.split('\n')[0]}` }
  }
  if (!isApplied()) return { trouble: 'matches no code in src: adapt test/mutants/list.ts' }
  return new Promise(resolve => {
    const worker = new Worker(fileURLToPath(import.meta.url), {
      workerData: { bundle, stories, seeds, first, storiesOnly: false },
      resourceLimits,
    })
    const result = {}
    let atProgress = process.cpuUsage()
    const timer = setInterval(() => {
      if (process.cpuUsage(atProgress).user / 1000 < silentMs) return
      result.seed ??= { seed: '-', after: '-', text: `no progress for ${silentMs / 1000} s` }
      end()
    }, 1000)
    const end = () => {
      clearInterval(timer)
      void worker.terminate()
      resolve(result)
    }
    worker.on('error', error => {
      result.trouble = String(error)
      end()
    })
    worker.on('exit', end)
    worker.on('message', message => {
      atProgress = process.cpuUsage()
      if (message.story !== undefined) {
        result.story = message.story
        if (stopAtStory) end()
      }
      if (message.seed !== undefined) {
        result.seed = message
        end()
      }
    })
  })
}

function line({ mutant, story, seed, trouble }, tookMs) {
  const how =
    trouble ??
    ([story && `story ${story}`, seed && `seed ${seed.seed} after ${seed.after}: ${seed.text.slice(0, 90)}`]
      .filter(Boolean)
      .join('; ') ||
      'SURVIVED')
  const verdict = mutant === undefined ? (how === 'SURVIVED' ? 'passes' : `FAILS: ${how}`) : how
  return `${(mutant?.name ?? 'the unchanged code').padEnd(66)} ${verdict} (${(tookMs / 1000).toFixed(1)} s)`
}

function finish(results, sampled, json) {
  const own = results.filter(({ mutant }) => mutant === undefined)
  const mutants = results.filter(({ mutant }) => mutant !== undefined)
  const bad = mutants.filter(
    ({ story, seed, trouble }) => trouble !== undefined || (story === undefined && seed === undefined),
  )
  const bySeeds = mutants.filter(({ seed }) => seed !== undefined).length
  const ownFails = own.some(({ story, seed, trouble }) => (story ?? seed ?? trouble) !== undefined)
  console.log(
    `\n${mutants.length} mutants, ${mutants.length - bad.length} killed${sampled ? '' : `, ${bySeeds} by seeds alone`}; the unchanged code ${ownFails ? 'FAILS' : 'passes'}`,
  )
  for (const { mutant, trouble } of bad) console.log(`  ${mutant.name}: ${trouble ?? 'SURVIVED'}`)
  if (json) {
    // The unchanged code counts as one more test.
    const whole = ownFails ? 0 : 1
    console.log(JSON.stringify({ mutants: mutants.length + 1, killed: mutants.length - bad.length + whole, bySeeds }))
  }
  process.exitCode = bad.length > 0 || ownFails || (!sampled && bySeeds * 2 < mutants.length) ? 1 : 0
}

/** Chooses `count` mutants, evenly spread over the list. Every run chooses the same ones, so that a failure can be repeated. */
function sample(all, count) {
  if (count === undefined) return all
  const size = Math.min(Number(count), all.length)
  return Array.from({ length: size }, (_, index) => all[Math.floor(((index + 0.5) * all.length) / size)])
}

async function load(entry) {
  const outfile = `${folder}${entry.split('/').pop().replace('.ts', '')}.mjs`
  await build({ ...bundling(root, entry, 'silent'), outfile })
  return import(outfile)
}
