/** `npm run pauses`: pauses real processes and changes the wall clock, many times and on several clusters at once. */
import { parseArgs } from 'node:util'
import { randomFor } from '../../src/forecast/hosts/random.ts'
import { closeOnSignal } from '../hosts/setup.ts'
import { clockStep, describeRounds, longPause, type Round, shortPause } from './pauseRounds.ts'
import type { TimingName } from './plan.ts'
import { restoreCluster } from './scenario.ts'
import { checkObserver } from './selfTest.ts'
import { copyLogs, openTestCluster, type TestCluster, timings } from './testCluster.ts'

const usage = `npm run pauses -- [--short N] [--long N] [--steps N] [--pairs N] [--seed S] [--own-clock]

  --short N     number of pauses of 0.1 to 0.9 deadtime; nothing may move (default 500)
  --long N      number of pauses of 1.2 to 3 deadtimes on an active node; expected: one takeover, never two holders (default 50)
  --steps N     number of changes of the wall clock; nothing may move (default 200)
  --own-clock   allow changes of this machine's clock; use it only in a virtual machine made for this test.
                Without it, the clock steps are skipped
  --pairs N     number of clusters that run at the same time (default 4)
  --seed S      determines the nodes, the processes and the lengths of the pauses (default: random; it is printed)`

interface Task {
  /** Also selects the random numbers: another name gives another run for each seed. */
  readonly name: string
  readonly run: Round
  readonly count: number
  readonly timing: readonly TimingName[]
  /** Use only one cluster, because all clusters share the clock. */
  readonly single?: boolean
}

/** Returns the exit code: 0 if all rounds passed, 1 if one failed, 2 for wrong options. */
export async function pauses(root: string, args: string[]): Promise<number> {
  const options = readOptions(args)
  if (typeof options === 'string') {
    console.error(options)
    return 2
  }
  const { shorts, longs, steps, pairs, seed, ownClock } = options
  const begunMs = Date.now()
  const begun = performance.now()
  console.log(`seed ${seed}, ${new Date(begunMs).toISOString()}`)
  const tasks: Task[] = [
    { name: 'pauses of 0.1 to 0.9 deadtime', run: shortPause, count: shorts, timing: ['quickPauses', 'leasedPauses'] },
    { name: 'pauses of 1.2 to 3 deadtimes', run: longPause, count: longs, timing: ['leasedPauses'] },
  ]
  if (ownClock) tasks.push({ name: 'clock steps', run: clockStep, count: steps, timing: ['quickPauses'], single: true })
  else if (steps > 0) console.log(skippedText(steps))
  const open = new Set<TestCluster>()
  closeOnSignal(async () => void (await Promise.all([...open].map(cluster => cluster.close()))))
  let failed = false
  for (const task of tasks.filter(one => one.count > 0)) {
    const rounds = await Promise.all(shares(task, pairs).map(share => series(root, task, share, seed, open)))
    console.log(`${task.name}: ${describeRounds(rounds.flat(), task.count)}`)
    failed ||= rounds.flat().filter(one => one.failure === undefined && !one.tooLong).length < task.count
  }
  console.log(
    `${failed ? 'FAILED' : 'passed'} after ${((performance.now() - begun) / 60_000).toFixed(1)} min (seed ${seed})`,
  )
  return failed ? 1 : 0
}

const skippedText = (steps: number): string =>
  `SKIPPED: ${steps} clock steps would change the clock of this machine. In a virtual machine made for this test, add --own-clock`

/** The rounds of one cluster. */
interface Share {
  readonly pair: number
  readonly count: number
  readonly timing: TimingName
}

/** Divides the rounds among the clusters. If a task has two timings, each is used by half of the clusters. */
function shares({ count, timing, single }: Task, pairs: number): readonly Share[] {
  const clusters = Math.min(single ? 1 : pairs, count)
  return Array.from({ length: clusters }, (_, pair) => ({
    pair,
    count: Math.floor(count / clusters) + (pair < count % clusters ? 1 : 0),
    timing: timing[pair % timing.length]!,
  }))
}

/** Runs the rounds of one cluster. Stops after the first failure. */
async function series(root: string, task: Task, share: Share, seed: number, open: Set<TestCluster>) {
  const { pair, count, timing } = share
  const { keepaliveMs, deadtimeMs } = timings[timing]
  const clusterText = `cluster ${pair + 1}, ${keepaliveMs} ms / ${deadtimeMs / 1000} s`
  const done: Awaited<ReturnType<Round>>[] = []
  const notes: string[] = []
  const cluster = await openTestCluster(root, { timing, policy: 'take', failback: false }, text => notes.push(text))
  open.add(cluster)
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
    open.delete(cluster)
    await cluster.close()
  }
  return done
}

function readOptions(args: string[]) {
  try {
    const { values } = parseArgs({
      args,
      options: {
        short: { type: 'string', default: '500' },
        long: { type: 'string', default: '50' },
        steps: { type: 'string', default: '200' },
        pairs: { type: 'string', default: '4' },
        seed: { type: 'string', default: String(Math.floor(Math.random() * 1_000_000)) },
        'own-clock': { type: 'boolean', default: false },
      },
    })
    const { short, long, steps, pairs, seed, 'own-clock': ownClock } = values
    for (const [name, text] of Object.entries({ short, long, steps, pairs, seed }))
      if (!/^\d{1,9}$/.test(text)) return `--${name} ${text}: write a whole number\n\n${usage}`
    if (Number(pairs) < 1 || Number(pairs) > 8) return `--pairs ${pairs}: write 1 to 8\n\n${usage}`
    const [shorts, longs] = [Number(short), Number(long)]
    return { shorts, longs, steps: Number(steps), pairs: Number(pairs), seed: Number(seed), ownClock }
  } catch (error) {
    return `${(error as Error).message}\n\n${usage}`
  }
}
