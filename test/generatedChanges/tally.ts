/** Which changes a run plays, and what has come of them. */
import { seed } from '../seed.ts'
import { rounds } from '../size.ts'
import type { Change } from './generate.ts'
import type { Passed } from './play.ts'

export function seedsOf(counts: Parameters<typeof rounds>[0]): number[] {
  const count = rounds(counts)
  const named = process.env['TANDEM_CHANGE']?.split(',').map(Number)
  return named ?? Array.from({ length: count }, (_, at) => (seed - 1) * count + at + 1)
}

export function tally() {
  const failures: string[] = []
  const passed: Partial<Record<Passed, number>> = {}
  return {
    /** Prints the log of a change that fails. */
    add: (change: Change, played: Promise<readonly Passed[]>, log: () => readonly string[]) =>
      played.then(
        checks => {
          for (const check of checks) passed[check] = (passed[check] ?? 0) + 1
        },
        (error: Error) => {
          failures.push(`change ${change.seed}: ${error.message}`)
          console.log([failures.at(-1), JSON.stringify(change), ...log()].join('\n'))
        },
      ),
    end() {
      console.log('checks that have passed:', passed)
      return { failures, passed }
    },
  }
}
