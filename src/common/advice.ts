/** Advice as data. The sentence that people read is made from the steps, so the page and programs need not parse it. */

export interface AdviceStep {
  /** What to do, or the words before the command. Empty: the command of the step before, on another node. */
  readonly text: string
  /** A line for a shell. */
  readonly command?: string
  /** The node on which to type it, or words such as `the other node` if its name is not known; missing: the node that gives the advice. */
  readonly on?: string
}

export interface Advised {
  readonly fix: string
  readonly commands: readonly AdviceStep[]
}

/** @param purpose such as `to copy its data`. */
export const toType = (purpose: string, command: string, on?: string): AdviceStep => ({
  text: `${purpose}${purpose.endsWith('then') ? '' : ','} type${on === undefined ? '' : ` on ${on}`}`,
  command,
  ...(on !== undefined && { on }),
})

/** One command for several nodes. The sentence has it once. */
export const onEach = (text: string, command: string, nodes: readonly string[]): readonly AdviceStep[] =>
  nodes.map((on, at) => ({ text: at === 0 ? text : '', command, on }))

/** The fields `fix` and `commands` of a problem. A string is a step without a command. */
export function advise(...steps: readonly (AdviceStep | string)[]): Advised {
  const commands = steps.map(step => (typeof step === 'string' ? { text: step } : step))
  const said = commands.filter(({ text }) => text !== '')
  const fix = said.map(({ text, command }) => (command === undefined ? text : `${text}: ${command}`)).join('; ')
  return { fix, commands }
}

/** Advice that is one command, without a reason. */
export const justType = (command: string): Advised => advise({ text: 'type', command })

/** Makes a node again, with a full copy of the data. It is typed on the node that keeps its data. */
export const replaceCommand = (node: string, mayLoseWrites = false): string =>
  `tandem node replace ${node}${mayLoseWrites ? ' --accept-data-loss --reason WHY' : ''}`

export interface TypedCommand {
  readonly command: string
  readonly nodes: readonly string[]
}

/** A command for `adviseIn`. @param nodes where to type it; none: on the node that gives the advice. */
export const typed = (command: string, ...nodes: readonly string[]): TypedCommand => ({ command, nodes })

/**
 * Like `advise`, for a sentence that goes on after a command: adviseIn`type ${typed('tandem check')}, and correct what it shows`.
 * A part may be other advice.
 */
export function adviseIn(words: TemplateStringsArray, ...parts: readonly (string | TypedCommand | Advised)[]): Advised {
  const commands: AdviceStep[] = []
  let [fix, open] = ['', '']
  /** The words since the last command, without the punctuation that joins them to their neighbours. */
  function take(more = ''): string {
    const text = `${open}${more}`.replace(/^[\s;,.()"]+|[\s:("]+$/g, '')
    open = ''
    return text
  }
  for (const part of words.flatMap((text, at) => [text, parts[at] ?? ''])) {
    if (typeof part === 'string') {
      fix += part
      open += part
    } else if ('command' in part) {
      const { command, nodes } = part
      fix += command
      commands.push(...(nodes.length > 0 ? onEach(take(), command, nodes) : [{ text: take(), command }]))
    } else {
      fix += part.fix
      commands.push(...part.commands.map(step => ({ ...step, text: take(step.text) })))
    }
  }
  const rest = take()
  return { fix, commands: rest === '' ? commands : [...commands, { text: rest }] }
}

/** A problem and its advice as one sentence, for the log and for messages. */
export const withFix = ({ text, fix }: { readonly text: string; readonly fix?: string | undefined }): string =>
  fix === undefined ? text : `${text}; ${fix}`

/** The fields of a problem whose text ends with its advice, so that it has no `fix`. */
export const endingWith = (
  text: string,
  advice?: Advised,
): { readonly text: string; readonly commands?: readonly AdviceStep[] } =>
  advice === undefined ? { text } : { text: withFix({ text, ...advice }), commands: advice.commands }
