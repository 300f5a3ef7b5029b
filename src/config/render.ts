/**
 * Formats configuration problems as text that quotes the faulty line, as JSON, or like gcc for editors. Keys and passwords are
 * hidden.
 */
import { jsonText } from '../common/jsonText.ts'
import { printable, withoutKeys } from '../common/untrustedText.ts'
import { methods } from './authKeys.ts'
import { coveredCheck } from './checkSecrets.ts'
import { coverResources, coverSection, coverSettings } from './coveredLines.ts'
import type { Hide } from './hider.ts'
import type { ConfigFiles, SourceFile } from './inputs.ts'
import { checkKeys, operationKeys } from './operations.ts'
import { type ConfigNote, type ConfigProblem, closestWord, type TextRange } from './problem.ts'
import { covered } from './secretParts.ts'
import { linesOf } from './text.ts'
import { hiderOfFiles } from './writtenSecrets.ts'

export interface ProblemStyle {
  readonly format: 'text' | 'json' | 'gcc'
  readonly color: boolean
  /** Printed after the problems. */
  readonly notes?: readonly ConfigNote[]
}

/** 0: no problems. 1: errors. 6: only warnings. */
export function exitCodeOf(problems: readonly ConfigProblem[]): 0 | 1 | 6 {
  if (problems.some(problem => problem.level === 'error')) return 1
  return problems.length > 0 ? 6 : 0
}

/**
 * Returns the text to print, which ends with a line break. As text or in the format of gcc, it is empty if there is nothing to
 * report.
 */
export function renderProblems(problems: readonly ConfigProblem[], files: ConfigFiles, look: ProblemStyle): string {
  const notes = look.notes ?? []
  if (look.format === 'json') return jsonText(asJson(problems, notes))
  if (look.format === 'gcc') return [...problems, ...notes].map(gccLine).join('')
  const paint = look.color ? paintWith : plain
  const quoted = Object.values(files).filter((file: SourceFile) => problems.some(one => one.file === file.name))
  const lines = new Map(quoted.map((file: SourceFile) => [file.name, linesOf(file.text ?? '')]))
  const hide = hiderOfFiles(files)
  const blocks = problems.map(problem =>
    problemBlock(problem, excerptOf(problem, lines.get(problem.file)?.[problem.line - 1], files, hide), paint),
  )
  const noteLines = notes.map(
    note => `${clean(whereOf(note))}: ${paint('dim', `note[${note.code}]: ${clean(note.text)}`)}\n`,
  )
  const total =
    problems.length > 0 ? [`${paint(exitCodeOf(problems) === 1 ? 'red' : 'yellow', countOf(problems))}\n`] : []
  return [blocks.join('\n'), noteLines.join(''), total.join('')].filter(text => text !== '').join('\n')
}

function asJson(problems: readonly ConfigProblem[], notes: readonly ConfigNote[]): object {
  const errors = problems.filter(problem => problem.level === 'error').length
  const where = ({ file, line, column, endColumn }: Omit<ConfigNote, 'code' | 'text'>) => ({
    file,
    line,
    column,
    endColumn,
  })
  return {
    schema: 'tandem/check/v1',
    problems: problems.map(({ level, code, text, why, fix, ...at }) => ({ ...where(at), level, code, text, why, fix })),
    notes: notes.map(({ code, text, ...at }) => ({ ...where(at), code, text })),
    summary: { errors, warnings: problems.length - errors, notes: notes.length },
  }
}

/** One line for each problem, like those of a compiler. */
function gccLine(finding: ConfigProblem | ConfigNote): string {
  const [line, column] = [Math.max(finding.line, 1), Math.max(finding.column, 1)]
  const place = `${clean(finding.file)}:${line}:${column}`
  if (!('level' in finding)) return `${place}: note: ${clean(finding.text)} [${finding.code}]\n`
  return `${place}: ${finding.level}: ${clean(finding.text)}: ${clean(finding.why)}; ${clean(finding.fix)} [${finding.code}]\n`
}

function problemBlock(problem: ConfigProblem, excerpt: Excerpt | undefined, paint: Paint): string {
  const color = problem.level === 'error' ? 'red' : 'yellow'
  const label = paint(color, `${problem.level}[${problem.code}]`)
  const head = `${paint('bold', clean(whereOf(problem)))}: ${label}: ${paint('bold', clean(problem.text))}`
  const fix = `    ${paint('green', 'fix:')} ${clean(problem.fix)}`
  if (!excerpt) return `${head}\n    ${paint(color, clean(problem.why))}\n${fix}\n`
  const gutter = String(problem.line).padStart(5)
  const bar = paint('dim', '|')
  const source = `${paint('dim', gutter)} ${bar} ${clean(excerpt.text)}`
  const caret = `${' '.repeat(gutter.length)} ${bar} ${excerpt.indent}${paint(color, `${'^'.repeat(excerpt.width)} ${clean(problem.why)}`)}`
  return `${head}\n${source}\n${caret}\n${fix}\n`
}

function whereOf({ file, line, column }: ConfigProblem | ConfigNote): string {
  return line === 0 ? file : `${file}:${line}:${column}`
}

function countOf(problems: readonly ConfigProblem[]): string {
  const errors = problems.filter(problem => problem.level === 'error').length
  const counts = [plural(errors, 'error'), plural(problems.length - errors, 'warning')]
  return counts.filter(count => !count.startsWith('0 ')).join(', ')
}

const plural = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

/** Replaces control characters, and shortens long texts. */
function clean(text: string): string {
  const shown = printable(text)
  return shown.length > 300 ? `${shown.slice(0, 299)}…` : shown
}

type Paint = (style: keyof typeof styles, text: string) => string
const styles = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33 } as const
const plain: Paint = (_style, text) => text
const paintWith: Paint = (style, text) => `\u001b[${styles[style]}m${text}\u001b[0m`

/** The line with the problem. Keys and passwords are replaced by asterisks. */
interface Excerpt {
  readonly text: string
  /** Blanks and tabs before the first caret, which align it with the text. */
  readonly indent: string
  /** The number of carets. */
  readonly width: number
}

const maxWidth = 100

/** Returns undefined if the problem concerns the whole file. */
function excerptOf(
  problem: ConfigProblem,
  line: string | undefined,
  files: ConfigFiles,
  hide: Hide,
): Excerpt | undefined {
  const source = Object.values(files).find((file: SourceFile) => file.name === problem.file)
  if (line === undefined) return undefined
  // Leave out what is far behind the part that is shown. A key that begins in that part is still recognised.
  const bare = line.slice(0, problem.column + 3 * maxWidth)
  // The end of the password of a URL may be in the part that is left out.
  const ended = line.includes('@', bare.length) ? `${bare}@` : bare
  if (source === files.authKeys) return cut(coverKeys(bare), problem)
  if (source === files.agentsIni) return cut(withoutKeys(coverValue(coverSection(ended), problem)), problem)
  // A secret that was broken over two lines is known only from the whole file.
  const cover = (word: string): string => (word.includes('*') || hide(` ${word}`) === ` ${word}` ? word : covered(word))
  const text = source === files.haCf ? coverSettings(ended) : coverResources(ended)
  return cut(text.replace(/\S+/g, cover), problem)
}

/**
 * Replaces the value in a line of agents.ini by asterisks, because it might be a password. The value stays visible in two cases:
 * - The problem is in the value. Then it is no password, because Tandem never checks passwords.
 * - The key resembles one that all resources have, such as `retries`. None of these is a password.
 * A section name before the key, as in `[web] password = x`, is skipped. A check can have a password among other words, so only
 * its harmless parts are shown, even after another key.
 */
function coverValue(line: string, { column }: TextRange): string {
  const [section = ''] = /^\s*\[\s*(?:\S*\s*\]|[^\s=]*)\s*/.exec(line) ?? []
  const [beforeValue = '', key = ''] = /^\s*([^\s=:]+)\s*[=:\s]?\s*/.exec(line.slice(section.length)) ?? []
  const valueAt = section.length + beforeValue.length
  if (key.toLowerCase() === 'check') return line.slice(0, valueAt) + coveredCheck(line.slice(valueAt))
  // This may be the rest of a command, after a line break.
  if (/^[-"'/]/.test(key)) return section + covered(line.slice(section.length))
  const names = [...operationKeys, ...checkKeys].map(({ name }) => name)
  const isLikeCheck = /^check/i.test(key) && !names.includes(key) // such as `check_url`
  const common = !isLikeCheck && (closestWord(key, names) ?? 'check') !== 'check'
  if (common || column > valueAt) return line.replace(/(?=\S)(?<=\bcheck\s*=\s*).+|\b\w+:\/\/.*/i, coveredCheck)
  const from = valueAt < line.length ? valueAt : section.length
  return line.slice(0, from) + covered(line.slice(from))
}

function cut(line: string, { column, endColumn }: TextRange): Excerpt {
  const from = line.length > maxWidth && column > maxWidth / 2 ? column - 1 - maxWidth / 4 : 0
  const head = from > 0 ? '…' : ''
  const rest = line.slice(from)
  const shown = head + (rest.length > maxWidth ? `${rest.slice(0, maxWidth)}…` : rest)
  const before = head.length + column - 1 - from
  const width = Math.max(1, Math.min(endColumn - column, shown.length - before))
  return { text: shown, indent: shown.slice(0, before).replace(/[^\t]/g, ' '), width }
}

/** Shows only `auth NUMBER` and `NUMBER METHOD` of a line of authkeys. All other words may be keys, even in a comment. */
function coverKeys(line: string): string {
  const [first = '', second = ''] = line.match(/\S+/g) ?? []
  const shown = !begins(first) ? 0 : follows(first, second) ? 2 : 1
  let nth = 0
  return line.replace(/\S+/g, word => (nth++ < shown ? word : covered(word)))
}

const begins = (word: string): boolean => isNumber(word) || isLike(word, ['auth']) || methods.some(one => one === word)
const follows = (first: string, word: string): boolean => (isNumber(first) ? isLike(word, methods) : isNumber(word))
const isNumber = (word: string): boolean => /^\d{1,2}$/.test(word)
const isLike = (word: string, known: readonly string[]): boolean => closestWord(word, known) !== undefined
