/** Questions to the administrator. Without a terminal no question is asked, and each function says what it returns then. */
import { printable } from '../common/untrustedText.ts'
import type { Terminal } from '../system/terminal.ts'

/** The server of a login chooses the words of some questions. */
const plain = (question: string): string => question.replace(/[^\n]+/g, line => printable(line))

/** True if the answer is yes, or with `--yes`. False without a terminal. @param usual the meaning of an empty line. */
export async function confirm(
  terminal: Terminal,
  question: string,
  yes: boolean = false,
  usual: boolean = false,
): Promise<boolean> {
  if (yes) return true
  const answer = (await terminal.question?.(`${question} ${usual ? '[Y/n]' : '[y/N]'} `))?.trim()
  return answer === '' ? usual : /^y(es)?$/i.test(answer ?? '')
}

/** The line that is typed; `usual` for an empty line. Undefined without a terminal. */
export async function askText(terminal: Terminal, question: string, usual: string = ''): Promise<string | undefined> {
  const line = await terminal.question?.(`${plain(question)}${usual === '' ? '' : ` [${usual}]`}: `)
  return line === undefined ? undefined : line.trim() || usual
}

/** A line that is not shown while it is typed. Undefined without a terminal. */
export async function askPassword(terminal: Terminal, question: string): Promise<string | undefined> {
  return (await terminal.question?.(`${plain(question)}: `, { hidden: true }))?.replace(/\r?\n$/, '')
}
