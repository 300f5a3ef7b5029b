/** Advice as data. The sentence that people read is made from the steps, so the page and programs need not parse it. */

export interface Step {
  /** What to do, or the words before the command. Empty: the command of the step before, on another node. */
  readonly text: string
  /** A line for a shell. */
  readonly command?: string
  /** The node on which to type it; missing: the node that gives the advice. */
  readonly on?: string
}

export interface Advised {
  readonly fix: string
  readonly commands: readonly Step[]
}

/** @param purpose such as `to copy its data`. */
export const toType = (purpose: string, command: string, on?: string): Step => ({
  text: `${purpose}, type${on === undefined ? '' : ` on ${on}`}`,
  command,
  ...(on !== undefined && { on }),
})

/** One command for several nodes. The sentence has it once. */
export const onEach = (text: string, command: string, nodes: readonly string[]): readonly Step[] =>
  nodes.map((on, at) => ({ text: at === 0 ? text : '', command, on }))

/** The fields `fix` and `commands` of a problem. A string is a step without a command. */
export function advise(...steps: readonly (Step | string)[]): Advised {
  const commands = steps.map(step => (typeof step === 'string' ? { text: step } : step))
  const said = commands.filter(({ text }) => text !== '')
  const fix = said.map(({ text, command }) => (command === undefined ? text : `${text}: ${command}`)).join('; ')
  return { fix, commands }
}

/** A problem and its advice as one sentence, for the log and for messages. */
export const withFix = ({ text, fix }: { readonly text: string; readonly fix?: string | undefined }): string =>
  fix === undefined ? text : `${text}; ${fix}`
