/** What the suites share. `npm run suite` starts them. */
import { beforeEach } from 'vitest'

/** The options that were typed. scripts/suites.mjs declares and checks them. */
export const options = JSON.parse(process.env['TANDEM_OPTIONS'] ?? '{}')

export const root = process.cwd()

/** For tests of which each needs what the earlier ones have left: after a failure, calls `diagnose` and skips the others. */
export function endAtFirstFailure(diagnose: () => unknown = () => undefined, limitMs?: number): void {
  let hasFailed = false
  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, 'an earlier test has failed')
    onTestFailed(async () => {
      hasFailed = true
      await diagnose()
    }, limitMs)
  })
}

/** A named part of a long test. `work` may return a note. */
export async function stage(name: string, work: () => unknown): Promise<void> {
  try {
    const note = await work()
    console.log(`ok ${name}${note ? `: ${note}` : ''}`)
  } catch (cause) {
    throw new Error(`${name}: ${(cause as Error).message}`, { cause })
  }
}
