/** One question of `tandem setup`. Its answer comes from an option, from the terminal, or from a default. */
import { askText } from '../../remote/questions.ts'
import type { Terminal } from '../../system/terminal.ts'

interface Question<T> {
  /** Printed before the question. */
  readonly about?: string
  readonly text: string
  readonly option: string
  readonly given: string | undefined
  readonly usual?: string
  /** Returns the answer, or what is wrong with the text. */
  readonly read: (text: string) => T | string | Promise<T | string>
}

export type Ask = <T extends object>(question: Question<T>) => Promise<T | string>

const tries = 3

/** With `--yes`, or without a terminal, a question that has a default is not asked. */
export const asker =
  (terminal: Terminal, yes: boolean): Ask =>
  async ({ about, text, option, given, usual, read }) => {
    const fixed = given ?? (yes || terminal.question === undefined ? usual : undefined)
    if (fixed !== undefined) {
      const answer = await read(fixed)
      return typeof answer === 'string' ? `${option.split(' ')[0]}: ${answer}` : answer
    }
    if (terminal.question === undefined) return `without a terminal, this command needs the option ${option}`
    if (about !== undefined) terminal.err(`\n${about}\n`)
    for (let tried = 0; tried < tries; tried++) {
      const answer = await read((await askText(terminal, text, usual)) ?? '')
      if (typeof answer !== 'string') return answer
      terminal.err(`  ${answer}\n`)
    }
    return `${tries} answers to "${text}" were wrong`
  }
