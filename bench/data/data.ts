/** The time from a fault to the next confirmed write in a pair with data and a witness, and where that time goes. */
import { type Pace, timesOf } from '../../src/tools/setup/times.ts'
import { closeOnSignal } from '../../test/hosts/setup.ts'
import { cell, spread, summary } from '../../test/hosts/stats.ts'
import { productNames } from '../../test/mysql/products.ts'
import { database } from './database.ts'
import { drbdFile } from './drbdFile.ts'
import type { DataFault, DataPair, OpenPair, Round } from './pair.ts'

export const dataPairs: Readonly<Record<string, OpenPair>> = {
  drbd: drbdFile,
  ...Object.fromEntries(productNames.map(name => [name, database(name)])),
}

export interface DataPlan {
  /** Built source trees by their names. The ratios refer to the last one. */
  readonly trees: readonly (readonly [name: string, tree: string])[]
  readonly pairs: readonly string[]
  readonly faults: readonly DataFault[]
  readonly pace: Pace
  readonly rounds: number
  say(text: string): void
}

/** In seconds: the outage, and its phases in their order. */
type Phases = Record<string, number>

interface Result {
  readonly pair: string
  readonly fault: DataFault
  readonly tree: string
  readonly rounds: readonly Phases[]
}

function phasesOf({ faultAtMs, confirmedAtMs, history }: Round): Phases {
  const seconds = (ms: number): number => Math.round(ms / 10) / 100
  const phases: Phases = { outage: seconds(confirmedAtMs - faultAtMs) }
  let lastMs = faultAtMs
  for (const { time, code, job } of history) {
    const name = code === 'node-dead' ? 'silence' : job?.op === 'start' && job.ok && job.resources[0]!.split('::')[0]
    const atMs = Math.min(Date.parse(time), confirmedAtMs)
    if (!name || atMs < lastMs) continue
    phases[name] = seconds(atMs - lastMs)
    lastMs = atMs
  }
  return { ...phases, rest: seconds(confirmedAtMs - lastMs) }
}

export async function playData(plan: DataPlan): Promise<readonly Result[]> {
  const results: Result[] = []
  const { log } = console
  console.log = plan.say // the laboratories tell their progress
  let open: DataPair | undefined
  closeOnSignal(async () => open?.close())
  try {
    for (const pair of plan.pairs)
      for (const [tree, path] of plan.trees) {
        open = await dataPairs[pair]!(path, plan.pace)
        for (const fault of plan.faults) {
          const rounds: Phases[] = []
          while (rounds.length < plan.rounds) {
            rounds.push(phasesOf(await open.play(fault)))
            plan.say(`${pair}, ${fault}, ${tree}: ${JSON.stringify(rounds.at(-1))}`)
          }
          results.push({ pair, fault, tree, rounds })
        }
        open.close()
        open = undefined
      }
    return results
  } finally {
    open?.close()
    console.log = log
  }
}

export function dataTable(results: readonly Result[], { pace, rounds, trees }: DataPlan): string {
  const median = ({ rounds }: Result, phase: string): number => spread(rounds.map(one => one[phase] ?? 0)).median
  const rows = results.map(one => {
    const base = results.findLast(({ pair, fault }) => pair === one.pair && fault === one.fault)!
    const ratio =
      base === one ? '' : `; ${(median(one, 'outage') / median(base, 'outage')).toFixed(2)} of ${trees.at(-1)![0]}`
    const { outage, ...phases } = summary(one.rounds)
    const parts = Object.keys(phases).map(name => `${name} ${median(one, name).toFixed(2)}`)
    return `| ${one.pair}, ${one.fault}, ${one.tree} | ${cell(outage!)}${ratio} | ${parts.join(', ')} |`
  })
  const title = `deadtime ${timesOf[pace].deadtimeMs / 1_000}, ${rounds} rounds`
  return [`| ${title} | seconds to the next confirmed write | phases |`, '|---|---|---|', ...rows].join('\n')
}
