/** Runs many rounds of a case that must always succeed, counts the successes, and formats the result. */

import type { MeasuredCluster } from '../test/hosts/measuredCluster.ts'
import { closeOnSignal } from '../test/hosts/setup.ts'
import { nowMs } from '../test/hosts/shell.ts'
import { type Count, cell, type Row, type Spread, summary } from '../test/hosts/stats.ts'
import type { Testbed } from '../test/hosts/testbed.ts'
import { startCluster } from './clusterSpec.ts'
import type { Round } from './rounds.ts'

export interface Tally {
  /** Rounds that finished, and how many of them succeeded. */
  readonly rounds: number
  readonly right: number
  /** One text for each round that failed or did not finish. */
  readonly failures: readonly string[]
  readonly figures: Readonly<Record<string, Spread | Count>>
}

export function tally(
  rows: readonly Row[],
  wrong: (row: Row) => string | undefined,
  unfinished: readonly string[] = [],
): Tally {
  const failures = rows.flatMap((row, i) => {
    const why = wrong(row)
    return why === undefined ? [] : [`round ${i + 1}: ${why}: ${JSON.stringify(row)}`]
  })
  return {
    rounds: rows.length,
    right: rows.length - failures.length,
    failures: [...failures, ...unfinished],
    figures: summary(rows),
  }
}

/** One line of a table, followed by the failures. */
export function tallyText(name: string, { rounds, right, failures, figures }: Tally): string {
  const cells = Object.entries(figures).map(([key, entry]) => `${key.replaceAll('_', ' ')} ${cell(entry)}`)
  const head = `| ${name} | ${right} of ${rounds} | ${cells.join('; ')} |`
  return [head, ...failures.map(failure => `FAILED ${name} ${failure}`)].join('\n')
}

export interface Plan {
  readonly root: string
  /** Infinity: as many rounds as begin within `minutes`. */
  readonly count: number
  readonly minutes?: number
  /** The number of testbeds that work at the same time. Rounds mostly wait, so an idle machine can run several. */
  readonly pairs: number
  say(text: string): void
}

/** The open testbeds of all cases that run at the same time. */
const testbeds = new Set<Testbed>()

/** Stop after this number of rounds that did not finish. */
const maxUnfinished = 10

export async function runTally(name: string, { spec, run, wrong }: Round, plan: Plan): Promise<Tally> {
  const { root, count, minutes = Number.POSITIVE_INFINITY, pairs, say } = plan
  const endMs = nowMs() + minutes * 60_000
  const ofCount = Number.isFinite(count) ? `/${count}` : ''
  const rows: Row[] = []
  const unfinished: string[] = []
  closeOnSignal(async () => void (await Promise.all([...testbeds].map(testbed => testbed.close()))))
  let started = 0
  const work = async (): Promise<void> => {
    let cluster: MeasuredCluster | undefined
    let testbed: Testbed | undefined
    const close = async () => {
      if (testbed) testbeds.delete(testbed)
      await testbed?.close()
      cluster = undefined
    }
    while (started < count && nowMs() < endMs && unfinished.length < maxUnfinished) {
      started++
      const fromMs = nowMs()
      try {
        cluster ??= await startCluster(root, spec, opened => {
          testbed = opened
          testbeds.add(opened)
        })
        const row = await run(cluster)
        rows.push(row)
        const why = wrong(row)
        const seconds = ((nowMs() - fromMs) / 1000).toFixed(0)
        say(`${name} ${rows.length}${ofCount} ${why ? `FAILED ${why} ` : ''}${JSON.stringify(row)} (${seconds} s)`)
      } catch (error) {
        unfinished.push(`did not finish: ${(error as Error).message}`)
        say(`FAILED ${name}: ${(error as Error).message}`)
        await close()
      }
    }
    await close()
  }
  await Promise.all(Array.from({ length: Math.min(pairs, count) }, work))
  return tally(rows, wrong, unfinished)
}
