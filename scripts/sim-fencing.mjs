// Simulates fail-overs with the real fencer and faulty devices; see test/fencing/README.md.
// npm run suite -- fencing [--failovers 3000] [--first 1]: plays seeds on one core until that many fail-overs have happened.
// --seeds N plays that many seeds instead. --short-turns gives each pair the advised fence_turn.
// npm run suite -- fencing --log SEED: prints the log of one seed. Exit code 1: a rule was violated.
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { build } from 'esbuild'
import { bundling, temporaryFolder } from './bundling.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
const mostViolations = 50
const { values } = parseArgs({
  options: {
    failovers: { type: 'string', default: '3000' },
    first: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    'short-turns': { type: 'boolean', default: false },
    log: { type: 'string' },
  },
})
const outfile = `${temporaryFolder(root)}fencing.mjs`
await build({ ...bundling(root, 'test/fencing/main.ts'), outfile, packages: 'external' })
const { nothing, playSeed } = await import(outfile)
const sum = nothing()
const failovers = () => sum.rows.all?.['fail-over'] ?? 0

if (values.log === undefined) await playMany()
else await play(Number(values.log), { log: console.log })
process.exitCode = sum.violations.length > 0 ? 1 : 0

async function play(seed, options) {
  await playSeed(seed, sum, { ...options, isShort: values['short-turns'] })
  const last = sum.violations.at(-1)
  if (last?.seed === seed) console.log(`VIOLATION seed ${seed}: ${last.text}`)
}

async function playMany() {
  let seed = Number(values.first)
  const goesOn = () =>
    values.seeds === undefined
      ? failovers() < Number(values.failovers)
      : seed < Number(values.first) + Number(values.seeds)
  for (; goesOn() && sum.violations.length < mostViolations; seed++) {
    await play(seed)
    await new Promise(setImmediate) // otherwise signals are not handled
    if (seed % 2000 === 0) console.log(`seed ${seed}: ${failovers()} fail-overs`)
  }
  const outcomes = ['fail-over', 'no fail-over', 'refused', 'both off']
  const print = (title, cells) => console.log(title.padEnd(30) + cells.map(cell => String(cell).padStart(14)).join(''))
  print('rounds', outcomes)
  for (const key of Object.keys(sum.rows).sort())
    print(
      key,
      outcomes.map(outcome => sum.rows[key][outcome] ?? 0),
    )
  const { user, system } = process.cpuUsage()
  const pace = `${((user + system) / 1000 / failovers()).toFixed(1)} ms of CPU per fail-over`
  console.log(
    `\nseeds ${values.first} to ${seed - 1}: ${failovers()} fail-overs, ${sum.violations.length} violations, ${pace}`,
  )
}
