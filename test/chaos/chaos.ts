/** `npm run chaos`: runs real Tandem processes on hosts made of namespaces, and causes random faults that a seed determines. */
import { parseArgs } from 'node:util'
import { closeOnSignal } from '../hosts/setup.ts'
import { type Result, runIteration } from './iteration.ts'
import {
  type ClusterSetup,
  isCompatible,
  iterationsPerCluster,
  type Overrides,
  type PlannedIteration,
  type Policy,
  plan,
  policies,
} from './plan.ts'
import { restoreCluster } from './scenario.ts'
import { scenarios } from './scenarios.ts'
import { checkObserver } from './selfTest.ts'
import { summaryOf } from './summary.ts'
import { copyLogs, openTestCluster, type TestCluster, timings } from './testCluster.ts'

const usage = `npm run chaos -- [--iterations N] [--seed S] [--from N] [--only NAME,...] [--timing quick|leased] [--policy take|ask|majority]

  --iterations N   number of iterations; each runs one scenario (default 10)
  --seed S         determines the scenarios, their order and their details (default: random; it is printed)
  --from N         start with iteration N of the seed
  --only NAME,...  run only these scenarios: ${scenarios.map(({ name }) => name).join(', ')}
  --timing, --policy, --nodes   replace the choice of the seed; take and ask need 2 nodes, majority needs 3`

interface Run {
  readonly root: string
  readonly seed: number
  /** The options that a command needs to repeat this run. */
  readonly options: readonly string[]
  readonly results: Result[]
  cluster: TestCluster | undefined
  notes: string[]
}

/** Returns the exit code: 0 if every iteration passed, 1 after the first failure, 2 for wrong options. */
export async function chaos(root: string, args: string[]): Promise<number> {
  const options = readOptions(args)
  if (typeof options === 'string') {
    console.error(options)
    return 2
  }
  const { seed, from, iterations, selected, overrides, repeatOptions } = options
  const run: Run = { root, seed, options: repeatOptions, results: [], cluster: undefined, notes: [] }
  closeOnSignal(async () => run.cluster?.close())
  const begunMs = Date.now()
  console.log(`seed ${seed}, iterations ${from} to ${from + iterations - 1}, ${selected.length} scenarios`)
  for (const { name, skip } of scenarios) if (skip !== undefined) console.log(`skipped: ${name}: ${skip}`)
  try {
    for (const planned of plan(seed, from, iterations, selected, overrides))
      if (!(await runPlanned(run, planned))) return 1
  } finally {
    await run.cluster?.close()
    console.log(
      `\n${summaryOf(
        run.results,
        selected.map(one => one.name),
      )}`,
    )
    const minutes = ((Date.now() - begunMs) / 60_000).toFixed(1)
    console.log(`\n${run.results.length} of ${iterations} iterations passed in ${minutes} min (seed ${seed})`)
  }
  return 0
}

/** Runs one iteration and prints its result in one line. Returns false if it failed. */
async function runPlanned(run: Run, planned: PlannedIteration): Promise<boolean> {
  const { iteration, setup, scenario } = planned
  run.notes = []
  try {
    if (planned.newCluster || run.cluster === undefined) await buildCluster(run, setup)
    const result = await runIteration(run.cluster!, scenarios.find(one => one.name === scenario)!, run.seed, iteration)
    run.results.push(result)
    const figures = [
      `${result.seconds.toFixed(1)} s`,
      ...(result.recoveryMs === undefined ? [] : [`recovery ${result.recoveryMs.toFixed(0)} ms`]),
      `outage ${result.outageMs.toFixed(0)} ms`,
      `overlap ${result.overlapUs} us`,
      ...run.notes,
    ]
    console.log(`${String(iteration).padStart(5)} ok     ${scenario.padEnd(16)} ${figures.join(', ')}`)
    return true
  } catch (error) {
    console.log(
      `${String(iteration).padStart(5)} FAILED ${scenario.padEnd(16)} ${[(error as Error).message, ...run.notes].join('; ')}`,
    )
    printFailure(run, planned, error as Error)
    return false
  }
}

function printFailure({ seed, cluster, options }: Run, { iteration, scenario }: PlannedIteration, error: Error): void {
  console.log(error.stack?.split('\n').slice(1, 4).join('\n'))
  const command = (range: string) => ['npm run chaos --', `--seed ${seed}`, range, ...options].join(' ')
  const begin = iteration - ((iteration - 1) % iterationsPerCluster)
  console.log(cluster === undefined ? 'no logs: the cluster was not built' : `logs copied to ${copyLogs(cluster)}`)
  console.log(`repeat ${scenario} on a new cluster: ${command(`--from ${iteration} --iterations 1`)}`)
  if (begin < iteration)
    console.log(
      `repeat it after the same iterations: ${command(`--from ${begin} --iterations ${iteration - begin + 1}`)}`,
    )
}

const policyTexts: Readonly<Record<Policy, string>> = {
  take: '2 nodes, split_policy take',
  ask: '2 nodes, split_policy ask, a ping node',
  majority: '3 nodes',
}

async function buildCluster(run: Run, setup: ClusterSetup): Promise<void> {
  await run.cluster?.close()
  run.cluster = undefined
  const { keepaliveMs, deadtimeMs } = timings[setup.timing]
  const text = `${policyTexts[setup.policy]}, ${keepaliveMs} ms / ${deadtimeMs / 1000} s, auto_failback ${setup.failback ? 'on' : 'off'}`
  const cluster = await openTestCluster(run.root, setup, note => run.notes.push(note))
  run.cluster = cluster
  console.log(`      new cluster: ${text}; ${await checkObserver(cluster)}`)
  cluster.observer.probe(10, cluster.groups[0]!.address)
  await restoreCluster(cluster)
}

function readOptions(args: string[]) {
  try {
    const { values } = parseArgs({
      args,
      options: {
        iterations: { type: 'string', default: '10' },
        seed: { type: 'string', default: String(Math.floor(Math.random() * 1_000_000)) },
        from: { type: 'string', default: '1' },
        only: { type: 'string', default: '' },
        timing: { type: 'string' },
        policy: { type: 'string' },
        nodes: { type: 'string' },
      },
    })
    const { iterations, seed, from, timing, policy, nodes } = values
    for (const [name, text] of Object.entries({ iterations, seed, from }))
      if (!/^\d{1,9}$/.test(text)) return `--${name} ${text}: write a whole number\n\n${usage}`
    if (timing !== undefined && !Object.hasOwn(timings, timing))
      return `--timing ${timing}: write quick or leased\n\n${usage}`
    if (policy !== undefined && !policies.some(one => one === policy))
      return `--policy ${policy}: write ${policies.join(', ')}\n\n${usage}`
    if (nodes !== undefined && !['2', '3'].includes(nodes)) return `--nodes ${nodes}: write 2 or 3\n\n${usage}`
    const only = values.only.split(',').filter(Boolean)
    const unknown = only.find(name => !scenarios.some(one => one.name === name))
    if (unknown !== undefined) return `--only ${unknown}: no scenario has this name\n\n${usage}`
    const nodesOf = (one: Policy): string => (one === 'majority' ? '3' : '2')
    const allowed = policies.filter(one => one === (policy ?? one) && nodesOf(one) === (nodes ?? nodesOf(one)))
    const selected = scenarios.filter(one => one.skip === undefined && (only.length === 0 || only.includes(one.name)))
    if (!allowed.some(one => selected.some(scenario => isCompatible(scenario, one))))
      return `these options allow no cluster on which one of the scenarios can run\n\n${usage}`
    const overrides: Overrides = {
      ...(timing !== undefined && { timing: timing as ClusterSetup['timing'] }),
      policies: allowed,
    }
    const given = Object.entries({ only: only.join(), timing, policy, nodes }).filter(([, text]) => text)
    const repeatOptions = given.map(([name, text]) => `--${name} ${text}`)
    return {
      iterations: Number(iterations),
      seed: Number(seed),
      from: Number(from),
      selected,
      overrides,
      repeatOptions,
    }
  } catch (error) {
    return `${(error as Error).message}\n\n${usage}`
  }
}
