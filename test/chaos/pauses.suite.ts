/** Pauses real processes and changes the wall clock, many times and on several clusters at once. */
import { describe, expect, test } from 'vitest'
import { randomFor } from '../../src/forecast/hosts/random.ts'
import { chosen, needs, ofHost } from '../needs.ts'
import { seed as usualSeed } from '../seed.ts'
import { options, root } from '../suite.ts'
import { clockStep, describeRounds, longPause, type Round, type RoundResult, shortPause } from './pauseRounds.ts'
import type { TimingName } from './plan.ts'
import { restoreCluster } from './scenario.ts'
import { checkObserver } from './selfTest.ts'
import { copyLogs, openTestCluster, timings } from './testCluster.ts'

const { short = 500, long = 50, steps = 200, pairs = 4, seed = usualSeed } = options

interface Task {
  /** Also selects the random numbers: another name gives another run for each seed. */
  readonly name: string
  readonly run: Round
  readonly count: number
  readonly timing: readonly TimingName[]
  /** Use only one cluster, because all clusters share the clock. */
  readonly single?: boolean
}

const tasks: readonly Task[] = [
  { name: 'pauses of 0.1 to 0.9 deadtime', run: shortPause, count: short, timing: ['quickPauses', 'leasedPauses'] },
  { name: 'pauses of 1.2 to 3 deadtimes', run: longPause, count: long, timing: ['leasedPauses'] },
  { name: 'clock steps', run: clockStep, count: steps, timing: ['quickPauses'], single: true },
]

const clockFor = ({ run }: Task) => ofHost(run !== clockStep || options['own-clock'], 'clock of its own')

describe(`seed ${seed}`, () => {
  for (const task of tasks)
    test(`${task.count} ${task.name}`, needs(chosen(task.count > 0), clockFor(task)), async () => {
      const rounds = (await Promise.all(shares(task).map(share => series(task, share)))).flat()
      console.log(`${task.name}: ${describeRounds(rounds, task.count)}`)
      expect(rounds.flatMap(({ failure }) => failure ?? [])).toEqual([])
      expect(rounds.filter(({ tooLong }) => !tooLong)).toHaveLength(task.count)
    })
})

/** The rounds of one cluster. */
interface Share {
  readonly pair: number
  readonly count: number
  readonly timing: TimingName
}

/** Divides the rounds among the clusters. If a task has two timings, each is used by half of the clusters. */
function shares({ count, timing, single }: Task): readonly Share[] {
  const clusters = Math.min(single ? 1 : Number(pairs), count)
  return Array.from({ length: clusters }, (_, pair) => ({
    pair,
    count: Math.floor(count / clusters) + (pair < count % clusters ? 1 : 0),
    timing: timing[pair % timing.length]!,
  }))
}

/** Runs the rounds of one cluster. Stops after the first failure. */
async function series(task: Task, share: Share): Promise<RoundResult[]> {
  const { pair, count, timing } = share
  const { keepaliveMs, deadtimeMs } = timings[timing]
  const clusterText = `cluster ${pair + 1}, ${keepaliveMs} ms / ${deadtimeMs / 1000} s`
  const done: RoundResult[] = []
  const notes: string[] = []
  const cluster = await openTestCluster(root, { timing, policy: 'take', failback: false }, text => notes.push(text))
  try {
    console.log(`${clusterText}: ${await checkObserver(cluster)}`)
    await restoreCluster(cluster)
    for (let i = 1, counted = 0; counted < count; i++) {
      cluster.random = randomFor(seed, `${task.name} ${pair} ${i}`)
      notes.length = 0
      try {
        const result = await task.run(cluster)
        done.push(result)
        if (!result.tooLong) counted++
      } catch (error) {
        const failure = `${clusterText}, round ${i}: ${[(error as Error).message, ...notes].join('; ')}`
        console.log(`FAILED ${task.name}, ${failure}\nlogs copied to ${copyLogs(cluster)}`)
        return [...done, { failure }]
      }
      if (i % 25 === 0) console.log(`${clusterText}: ${counted} of ${count} ${task.name}`)
    }
  } finally {
    await cluster.close()
  }
  return done
}
