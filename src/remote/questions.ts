/** Questions to the administrator. Without a terminal no question is asked, and each function says what it returns then. */
import type { Terminal } from '../system/terminal.ts'

/** True if the answer is yes, or with `--yes`. False without a terminal. */
export async function confirm(terminal: Terminal, question: string, yes: boolean = false): Promise<boolean> {
  return yes || /^y(es)?$/i.test((await terminal.question?.(`${question} [y/N] `))?.trim() ?? '')
}

/** The line that is typed; `usual` for an empty line. Undefined without a terminal. */
export async function askText(terminal: Terminal, question: string, usual: string = ''): Promise<string | undefined> {
  const line = await terminal.question?.(`${question}${usual === '' ? '' : ` [${usual}]`}: `)
  return line === undefined ? undefined : line.trim() || usual
}

/** A line that is not shown while it is typed. Undefined without a terminal. */
export async function askPassword(terminal: Terminal, question: string): Promise<string | undefined> {
  return (await terminal.question?.(`${question}: `, { hidden: true }))?.replace(/\r?\n$/, '')
}
