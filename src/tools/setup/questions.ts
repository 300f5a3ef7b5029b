/** One question of `tandem setup`. Its answer comes from an option, from the terminal, or from a default. */
import { attempt, Failure, failure, reworded } from '../../common/failure.ts'
import { askText } from '../../remote/questions.ts'
import type { Terminal } from '../../system/terminal.ts'

interface Question<T> {
  /** Printed before the question. */
  readonly about?: string
  readonly text: string
  readonly option: string
  readonly given: string | undefined
  readonly usual?: string
  /** Throws a `Failure` that says what is wrong with the text. */
  readonly read: (text: string) => T | Promise<T>
}

export type Ask = <T>(question: Question<T>) => Promise<T>

/** A `read` for a text that only needs a form. */
export const matching =
  (form: RegExp, advice: string) =>
  (text: string): string => {
    if (!form.test(text)) throw new Failure(advice)
    return text
  }

const tries = 3

/** With `--yes`, or without a terminal, a question that has a default is not asked. */
export const asker =
  (terminal: Terminal, yes: boolean): Ask =>
  async ({ about, text, option, given, usual, read }) => {
    const fixed = given ?? (yes || terminal.question === undefined ? usual : undefined)
    const answerTo = async (typed: string) => read(typed)
    if (fixed !== undefined) return answerTo(fixed).catch(reworded(why => `${option.split(' ')[0]}: ${why}`))
    if (terminal.question === undefined)
      throw failure`without a terminal, this command needs the option ${option}${about?.includes('\n') === false ? `\n${about}` : ''}`
    if (about !== undefined) terminal.err(`\n${about}\n`)
    for (let tried = 0; tried < tries; tried++) {
      const answer = await attempt(answerTo((await askText(terminal, text, usual)) ?? ''))
      if (!(answer instanceof Failure)) return answer
      terminal.err(`  ${answer.message}\n`)
    }
    throw failure`${tries} answers to "${text}" were wrong`
  }
