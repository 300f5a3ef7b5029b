/** Runs real Tandem processes on hosts made of namespaces, and causes random faults that a seed determines. */
import { afterAll, describe, test } from 'vitest'
import { chosen, needs, ofHost } from '../needs.ts'
import { seed as usualSeed } from '../seed.ts'
import { endAtFirstFailure, options, root } from '../suite.ts'
import { type Result, runIteration } from './iteration.ts'
import {
  type ClusterSetup,
  isCompatible,
  iterationsPerCluster,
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

const { seed = usualSeed, from = 1, iterations = 10, only = [], timing, policy, nodes } = options

const names = scenarios.map(({ name }) => name)
for (const name of only) if (!names.includes(name)) throw new Error(`--only ${name}: write one of ${names.join(', ')}`)
const nodesOf = (one: Policy): string => (one === 'quorum' ? '3' : '2')
const allowed = policies.filter(one => one === (policy ?? one) && nodesOf(one) === (nodes ?? nodesOf(one)))
const isChosen = (name: string): boolean => only.length === 0 || only.includes(name)
const selected = scenarios.filter(one => one.lacks === undefined && isChosen(one.name))
if (!allowed.some(one => selected.some(scenario => isCompatible(scenario, one))))
  throw new Error('these options allow no cluster on which one of the scenarios can run')

let cluster: TestCluster | undefined
const notes: string[] = []

describe(`seed ${seed}`, () => {
  const results: Result[] = []
  endAtFirstFailure()
  afterAll(async () => {
    await cluster?.close()
    console.log(
      summaryOf(
        results,
        selected.map(one => one.name),
      ),
    )
  })

  for (const { name, lacks, run } of scenarios)
    if (lacks !== undefined) test(name, needs(chosen(isChosen(name)), ofHost(false, lacks)), () => run(cluster!))

  for (const planned of plan(seed, from, iterations, selected, { timing, policies: allowed })) {
    const { iteration, setup, scenario, newCluster } = planned
    test(`${iteration} ${scenario}`, async ({ onTestFailed }) => {
      onTestFailed(() => printFailure(planned))
      notes.length = 0
      if (newCluster) await buildCluster(setup)
      const result = await runIteration(cluster!, selected.find(one => one.name === scenario)!, seed, iteration)
      results.push(result)
      const recovery = result.recoveryMs === undefined ? [] : [`recovery ${result.recoveryMs.toFixed(0)} ms`]
      const figures = [...recovery, `outage ${result.outageMs.toFixed(0)} ms`, `overlap ${result.overlapUs} us`]
      console.log(`${iteration} ${scenario}: ${[...figures, ...notes].join(', ')}`)
    })
  }
})

function printFailure({ iteration, scenario }: PlannedIteration): void {
  const given = Object.entries({ seed, only: only.join() || undefined, timing, policy, nodes })
  const words = given.flatMap(([name, value]) => (value === undefined ? [] : `--${name} ${value}`)).join(' ')
  const command = (first: number): string =>
    `npm run suite -- chaos ${words} --from ${first} --iterations ${iteration - first + 1}`
  const begin = iteration - ((iteration - 1) % iterationsPerCluster)
  console.log(`${iteration} ${scenario}: ${notes.join('; ')}`)
  console.log(cluster === undefined ? 'no logs: the cluster was not built' : `logs copied to ${copyLogs(cluster)}`)
  console.log(`repeat ${scenario} on a new cluster: ${command(iteration)}`)
  if (begin < iteration) console.log(`repeat it after the same iterations: ${command(begin)}`)
}

const policyTexts: Readonly<Record<Policy, string>> = {
  take: '2 nodes, split_policy take',
  ask: '2 nodes, split_policy ask, a ping node',
  quorum: '3 nodes',
}

async function buildCluster(setup: ClusterSetup): Promise<void> {
  await cluster?.close()
  cluster = undefined
  const { keepaliveMs, deadtimeMs } = timings[setup.timing]
  const text = `${policyTexts[setup.policy]}, ${keepaliveMs} ms / ${deadtimeMs / 1000} s, auto_failback ${setup.failback ? 'on' : 'off'}`
  cluster = await openTestCluster(root, setup, note => notes.push(note))
  console.log(`new cluster: ${text}; ${await checkObserver(cluster)}`)
  cluster.observer.probe(10, cluster.groups[0]!.address)
  await restoreCluster(cluster)
}
