/** Types a command at a terminal, and answers its questions. TANDEM_SHOW=1 prints all that the terminal shows. */
import { spawn } from 'node:child_process'
import { stripVTControlCharacters } from 'node:util'
import { openPage, type Page, type PageOptions, type Printed, type TypeOn } from './page.ts'

/** A pattern and a text for each question. A list of texts gives one for each time that it is asked. */
export type PromptAnswers = readonly (readonly [RegExp, string | readonly string[]])[]

/** Only ends a command that hangs, for example at a question without an answer. */
const limitMs = 900_000

const plain = (text: string): string =>
  stripVTControlCharacters(text.replaceAll('\u001b7', '').replaceAll('\u001b8', '')).replaceAll('\r', '')

function show(text: string): void {
  if (process.env['TANDEM_SHOW']) process.stdout.write(plain(text))
}

/** @param enter the words that run the program after them on the host */
export function typeAtTerminal(enter: readonly string[], command: string, answers: PromptAnswers): Promise<Printed> {
  const terminal = ['env', 'TERM=xterm', 'script', '-qec', `stty cols 100 rows 50; ${command}`, '/dev/null']
  const [file, ...words] = [...enter, ...terminal]
  const child = spawn(file!, words, { stdio: ['pipe', 'pipe', 'inherit'], timeout: limitMs })
  const left = answers.map(([pattern, texts]) => ({ pattern, texts: [texts].flat() }))
  let [raw, answeredAt] = ['', 0]
  show(`# ${command}\n`)
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    raw += text
    show(text)
    const line = plain(raw).slice(answeredAt).split('\n').at(-1)!
    const question = /(: |\] )$/.test(line) && left.find(({ pattern }) => pattern.test(line))
    if (!question) return
    answeredAt = plain(raw).length
    child.stdin.write(`${question.texts.length > 1 ? question.texts.shift() : question.texts[0]}\n`)
  })
  return new Promise(resolve => child.on('close', code => resolve({ code, output: plain(raw) })))
}

/** What `tandem status` adds on a busy machine, or in a container. */
const remarks =
  /; heartbeats have no real-time priority|; heartbeats paused [^;\n]+|, lost \d+ of \d+|, longest gap [\d.]+ m?s/g

/** They stand in the table of the nodes, and change where its rows break. So the rows are joined, also those of a page. */
const withoutRemarks = (output: string): string =>
  output.replace(/^ *node +state.*?\n\n/ms, table => table.replace(/\n {10,}/g, ' ').replaceAll(remarks, ''))

/** The indentation of a further line of a row depends on the width of the times in the table. */
const furtherLine = /^ {20,}/gm

/** Replaces the addresses of the manual with those of the tests. */
export const adapt = (text: string): string => text.replace(/\b10\.0\.([01])\./g, '10.77.$1.')

export function pageAtTerminal(
  path: string,
  enter: (host: string) => readonly string[],
  answers: PromptAnswers,
  options: Pick<PageOptions, 'sections' | 'varies'> = {},
): Page {
  const typeOn: TypeOn = async (host, command) => {
    const { code, output } = await typeAtTerminal(enter(host), command, answers)
    return { code, output: withoutRemarks(output) }
  }
  const varies = [furtherLine, ...(options.varies ?? [])]
  return openPage(path, typeOn, { ...options, adapt: text => withoutRemarks(adapt(text)), varies })
}
