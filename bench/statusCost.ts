/** What `tandem status` costs, as a ratio to an empty Node.js. */
import { runIn } from '../test/hosts/host.ts'
import { startServing } from '../test/hosts/measuredCluster.ts'
import { closeOnSignal, setUp } from '../test/hosts/setup.ts'
import { spread } from '../test/hosts/stats.ts'
import type { Study } from './study.ts'

const mostRatio = 2.5

/** Runs the two commands in turns. Each run prints a line: the user, system and elapsed time of the command and its children. */
const inTurns = `unset NODE_EXTRA_CA_CERTS NODE_OPTIONS; TIMEFORMAT='%3U %3S %3R'
for ((run = 0; run < $1; run++)); do
  { time node -e 0; } 2>&1
  { time "$2" --run-dir /run/tandem status >/dev/null; } 2>&1 || exit
done`

/** Calls the launcher in bin/ on a node of a running pair. */
export async function statusCost(root: string, runs: number): Promise<Study> {
  const timing = { keepaliveMs: 1000, warntimeMs: 3000, deadtimeMs: 10_000 }
  const haresources = 'alpha IPaddr2::10.77.0.100/24/eth0\n'
  const cluster = await setUp({ root, timing, haresources, live: false, say: () => {} })
  closeOnSignal(() => cluster.testbed.close())
  try {
    await startServing(cluster)
    const command = ['env', 'LC_ALL=C', 'bash', '-c', inTurns, 'bash', `${runs}`, `${root}/bin/tandem`]
    return report(await runIn(cluster.testbed.hosts[0]!, command, runs * 10_000))
  } finally {
    await cluster.testbed.close()
  }
}

function report(printed: string): Study {
  const lines = printed.trim().split('\n')
  const times = lines.map(line => line.split(' ').map(seconds => Math.round(Number(seconds) * 1000)))
  const row = (figure: string, msOf: (time: readonly number[]) => number) => {
    const median = (turn: number): number => spread(times.filter((_, at) => at % 2 === turn).map(msOf)).median
    const [nodeMs, statusMs] = [median(0), median(1)]
    return { figure, nodeMs, statusMs, ratio: Math.round((100 * statusMs) / nodeMs) / 100 }
  }
  const rows = [row('processor time', ([user, system]) => user! + system!), row('elapsed time', time => time[2]!)]
  const failures = rows.flatMap(({ figure, ratio }) =>
    ratio <= mostRatio ? [] : `${figure} of tandem status: the ratio ${ratio} is above ${mostRatio}`,
  )
  const text = [
    `| median of ${lines.length / 2}, ms | node -e 0 | tandem status | ratio |`,
    '|---|---|---|---|',
    ...rows.map(({ figure, nodeMs, statusMs, ratio }) => `| ${figure} | ${nodeMs} | ${statusMs} | ${ratio} |`),
    ...failures.map(one => `FAILED ${one}`),
  ]
  return { figures: rows, text: text.join('\n'), failures }
}
