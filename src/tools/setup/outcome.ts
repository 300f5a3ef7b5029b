/** What `setup`, `add` and `patch` tell a script. */
import { exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import { failOn, type Terminal, wrap } from '../../system/terminal.ts'
import type { Step } from './steps.ts'

export interface Outcome {
  /** The command has begun to change a host. */
  changed: boolean
  /** Those of the plan. */
  steps: readonly Pick<Step, 'node' | 'says'>[]
  readonly warnings: string[]
}

export const newOutcome = (): Outcome => ({ changed: false, steps: [], warnings: [] })

interface ScriptFlags {
  readonly json?: boolean | undefined
  readonly yes?: boolean | undefined
  readonly dryRun?: boolean | undefined
}

/** With `--json`, the text for people goes to stderr, and stdout gets only the outcome, also after a failure. */
export async function withOutcome(
  command: string,
  { json, yes, dryRun }: ScriptFlags,
  terminal: Terminal,
  work: (terminal: Terminal, outcome: Outcome) => Promise<number>,
): Promise<number> {
  const outcome = newOutcome()
  if (!json) return work(terminal, outcome)
  if (!yes && !dryRun) return failOn(terminal)(exit.usage, '--json asks no question; add --yes or --dry-run')
  const code = await work({ ...terminal, out: terminal.err, isTty: false }, outcome)
  const { changed, steps, warnings } = outcome
  const planned = steps.map(({ node, says }) => ({ node, text: says }))
  terminal.out(jsonText({ schema: `tandem/${command}/v1`, changed, steps: planned, warnings }))
  return code
}

export const warnOn =
  (terminal: Terminal, { warnings }: Outcome) =>
  (text: string): void => {
    warnings.push(text)
    terminal.out(`  ${wrap(`warning: ${text}`, 94).join('\n    ')}\n`)
  }
