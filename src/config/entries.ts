/** Parses ha.cf into directives with their values, and checks each line without regard to the others. */
import { type Directive, type DirectiveRule, directives, isDirective, renamed, type ValueOf } from './directives.ts'
import { checkCharacters, checkHash, checkLineSeparators } from './doubts.ts'
import { type Word, wordAt, wordsOf } from './lines.ts'
import { closestWord, type Diagnostics, rangeOf } from './problem.ts'
import { linesOf } from './text.ts'
import { word as anyWord, time } from './values.ts'

export interface Entry {
  readonly directive: Directive
  /** The directive as in the file, which may be an old name. */
  readonly word: Word
  readonly values: readonly Word[]
  /** False if the line has an error, which has been reported. Its values must not be used. */
  readonly isValid: boolean
}

export function readEntries(text: string, diagnostics: Diagnostics): Entry[] {
  const entries: Entry[] = []
  linesOf(text).forEach((line, index) => {
    const entry = readEntry(line, index + 1, diagnostics)
    if (entry) entries.push(entry)
  })
  reportDuplicates(
    entries.filter(entry => entry.isValid),
    diagnostics,
  )
  return entries
}

function readEntry(typed: string, number: number, diagnostics: Diagnostics): Entry | undefined {
  if (typed === '') return undefined
  checkLineSeparators(typed, number, diagnostics)
  const line = withSignReported(typed, number, diagnostics)
  const words = wordsOf(line, number, 'comma')
  const [word] = words
  if (!word) return undefined
  const directive = directiveOf(word, words.slice(1), diagnostics)
  const hasEffect = directive && directives[directive].support.is !== 'unneeded'
  checkCharacters(
    line,
    hasEffect ? words : words.slice(0, 1),
    diagnostics,
    (_, at) => at > 0 && directive !== undefined && freeTextFrom[directive] !== undefined,
  )
  if (!directive) return undefined
  // In lists such as `node a,b` a comma separates values. In lines such as `respawn` it is part of a word, so split only at blanks.
  const values = (directives[directive].takes === 'line' ? wordsOf(line, number, 'blank') : words).slice(1)
  const written = { directive, word, values, isValid: true }
  const entry = hasEffect ? withDoubtsReported(written, line, diagnostics) : written
  return checkEntry(entry, diagnostics) ? entry : { ...entry, isValid: false }
}

const signAfter = (directive: Directive, sign: string) => ({
  text: `"${sign}" between ${directive} and its value`,
  why: 'ha.cf separates them by a blank',
})

/**
 * Reports `=` or `:` after a directive. Returns the line to go on with: after an error without the sign, so that no consequences
 * are reported. A line with which tandemd has always started stays as it is.
 */
function withSignReported(line: string, number: number, diagnostics: Diagnostics): string {
  const [start = '', name = '', gap, sign = ''] = /^\s*([\w-]+)(\s*)(:?=+|:(?!:))/.exec(line) ?? []
  const lower = name.toLowerCase()
  const directive = isDirective(lower) ? lower : renamed.get(lower)
  if (directive === undefined) return line
  const { takes, read, support } = directives[directive]
  const [before, rest] = [start.slice(0, -sign.length), line.slice(start.length)]
  const at = wordAt(sign, number, before.length + 1)
  const values = wordsOf(rest, number, 'blank').map(({ text }) => text)
  // The words of a program may have a password.
  const fix = freeTextFrom[directive] ? `remove the "${sign}"` : ['write', directive, ...values].join(' ')
  const message = { ...signAfter(directive, sign), fix }
  const isAlone = /^(\s|$)/.test(rest)
  const isRefused = gap === '' || (isAlone && sign === '=' && takes !== 'line')
  // The last value counts, and any word is a name of a cluster.
  const works = takes === 'one' && read === anyWord && (isAlone || directive === 'cluster')
  if (isRefused) diagnostics.error('HA107', at, message)
  else if (works || support.is === 'unneeded' || support.is === 'ignored') {
    diagnostics.warning('HA107', at, message)
    return line
  } else diagnostics.doubt('HA107', at, message)
  if (!isRefused && !diagnostics.isStrict) return line
  return values.length === 0 ? '' : `${before}${' '.repeat(sign.length)}${rest}`
}

/** The directives whose values can contain a `#`, and the index of the first such value. */
const freeTextFrom: Partial<Record<Directive, number>> = {
  cluster: 0,
  logfile: 0,
  debugfile: 0,
  metrics: 0,
  fence: 2,
  respawn: 2,
  alert: 2,
}

/** A check goes on with the value that is probably meant, so that it reports no consequences of a doubtful one. */
function withDoubtsReported(entry: Entry, line: string, diagnostics: Diagnostics): Entry {
  const { directive, values } = entry
  const last = values.at(-1)
  if (!last) return entry
  const isMailAddress = directive === 'alert' && /^mail$/i.test(values[0]!.text)
  if (
    isMailAddress
      ? /^#\S*@/.test(line.slice(last.endColumn - 1))
      : values.length > (freeTextFrom[directive] ?? Infinity)
  )
    checkHash(line, last, diagnostics)
  if (last.text === '\\')
    diagnostics.doubt('HA115', last, {
      text: 'a backslash does not continue a line of ha.cf',
      why: 'it counts as a value',
      fix: 'remove the backslash, and write all on one line',
    })
  if (directive === 'respawn' || directive === 'alert') checkQuotes(values, diagnostics)
  const meant = checkNumber(entry, line, diagnostics)
  return meant && diagnostics.isStrict ? { ...entry, values: [meant] } : entry
}

function checkQuotes(values: readonly Word[], diagnostics: Diagnostics): void {
  const open = values.find(({ text }) => /^([\w-]+=)?("[^"]*|'[^']*)$/.test(text))
  if (open)
    diagnostics.doubt('HA115', open, {
      text: 'quotes do not join words',
      why: 'the program gets each word as an argument, with the quote',
      fix: 'remove the quotes; for an argument with blanks, write a script that calls the program',
    })
}

/** Reports a number with a comma or blank in it: only its last part counts. Returns the number that is probably meant. */
function checkNumber({ directive, word, values }: Entry, line: string, diagnostics: Diagnostics): Word | undefined {
  const { read } = directives[directive]
  if (read !== time && directive !== 'udpport') return undefined
  const last = values.at(-1)!
  const written = line.slice(word.endColumn - 1, last.endColumn - 1).trim()
  const at = rangeOf(word, last)
  const why = `only the last part counts: ${last.text}`
  const [, whole, rest = '', unit = ''] = /^(\d*),\s*(\d+)([a-z]*)$/i.exec(written) ?? []
  // `deadtime,10` has a comma in place of the blank.
  if (whole !== undefined && (whole !== '' || line[word.endColumn - 1] !== ',')) {
    const isThousands = directive === 'udpport' || (/^[1-9]/.test(whole) && rest.length === 3 && /^[mu]s/i.test(unit))
    const text = isThousands ? `${whole}${rest}${unit}` : `${whole || 0}.${rest}${unit}`
    const comma = isThousands ? 'a comma' : 'a decimal comma'
    diagnostics.doubt('HA114', at, { text: `"${written}" has ${comma}`, why, fix: `write ${directive} ${text}` })
    return { ...last, text }
  }
  // `1m 30s`, `10 000ms` or `1.000,5`. Other repetitions get the warning that the last value counts.
  if (/^\d[\d.]*([a-z]+[\s,]+\d|\s+\d{3}(?!\d)|,\d)/i.test(written)) {
    const fix = `write one ${read === time ? 'time' : 'number'} without blanks and commas`
    diagnostics.doubt('HA114', at, { text: `"${written}" is not one value`, why, fix })
  }
  return undefined
}

/** The value that takes effect: the last one in the file. */
export function lastOf(entries: readonly Entry[], directive: Directive): Word | undefined {
  return allOf(entries, directive).at(-1)
}

/** The values of all lines with the directive. */
export function allOf(entries: readonly Entry[], directive: Directive): Word[] {
  return entries.flatMap(entry => (entry.isValid && entry.directive === directive ? entry.values : []))
}

/** The value that takes effect, parsed as the row of the directive says. Undefined if there is no valid value. */
export function readLast<D extends Directive>(entries: readonly Entry[], directive: D): ValueOf<D> | undefined {
  const word = lastOf(entries, directive)
  const parsed = word && directives[directive].read(word.text)
  return parsed && 'value' in parsed ? (parsed.value as ValueOf<D>) : undefined
}

function directiveOf(name: Word, values: readonly Word[], diagnostics: Diagnostics): Directive | undefined {
  const lower = name.text.toLowerCase()
  if (isDirective(lower)) return lower
  const modern = renamed.get(lower)
  if (modern) {
    const fix = `write ${modern} ${values.map(value => value.text).join(' ')}`.trimEnd()
    diagnostics.warning('HA108', name, {
      text: `"${name.text}" is the old name of ${modern}`,
      why: `used as ${modern}`,
      fix,
    })
    return modern
  }
  // The operator may have written a blank in place of the underscore, such as `auto failback` for `auto_failback`.
  const joined = `${name.text}${values[0]?.text}`.toLowerCase().replaceAll('_', '')
  const known = Object.keys(directives)
  const meant = known.find(candidate => candidate.replaceAll('_', '') === joined) ?? closestWord(name.text, known)
  const fix = meant ? `did you mean "${meant}"?` : 'remove the line'
  diagnostics.error('HA101', name, { text: `unknown directive "${name.text}"`, why: 'not a directive of ha.cf', fix })
  // Go on without invisible characters, so that no message says that the line is missing.
  const visible = lower.replace(/[^!-~]/g, '')
  return isDirective(visible) ? visible : undefined
}

/** Reports what is wrong with the line. Returns false if its values must not be used. */
function checkEntry(entry: Entry, diagnostics: Diagnostics): boolean {
  const { directive, word, values } = entry
  const rule = directives[directive]
  if (!checkSupport(entry, rule, diagnostics)) return false
  if (values.length === 0) {
    reportMissingValue(word, directive, rule, diagnostics)
    return false
  }
  if (rule.takes === 'line') return true
  const equals = values.find(value => value.text === '=')
  if (equals) {
    const fix = `write ${directive} ${values
      .filter(value => value !== equals)
      .map(value => value.text)
      .join(' ')}`
    diagnostics.error('HA107', equals, { ...signAfter(directive, '='), fix })
    return false
  }
  return values.map((value, index) => checkValue(value, values[index - 1], entry, diagnostics)).every(Boolean)
}

/** Reports a directive that has no effect or is not supported. Returns false if its values must not be used. */
function checkSupport({ directive, word, values }: Entry, rule: DirectiveRule, diagnostics: Diagnostics): boolean {
  const { support } = rule
  const at = rangeOf(word, values.at(-1) ?? word)
  if (support.is === 'unneeded') {
    diagnostics.note('HA112', at, `${directive}: ${support.because}`)
    return values.length > 0
  }
  if (support.is === 'supported' || values.length === 0) return true
  if (values.every(value => support.unless?.test(value.text))) return true
  const better = support.is === 'refused' ? support.fixFor?.(values.map(({ text }) => text)) : undefined
  const message = { why: support.because, fix: better ?? support.fix }
  if (support.is === 'ignored') diagnostics.warning('HA111', at, { text: `${directive} has no effect`, ...message })
  else diagnostics.error('HA110', at, { text: `Tandem does not support ${directive}`, ...message })
  return support.is === 'ignored'
}

function reportMissingValue(word: Word, directive: Directive, rule: DirectiveRule, diagnostics: Diagnostics): void {
  diagnostics.warning('HA102', word, {
    text: `${directive} without a value has no effect`,
    why: 'the value is missing',
    fix: `write ${directive} ${rule.usage}, or remove the line`,
  })
}

function checkValue(value: Word, before: Word | undefined, { directive }: Entry, diagnostics: Diagnostics): boolean {
  const rule = directives[directive]
  const parsed = rule.read(value.text)
  if ('value' in parsed) return true
  // `keepalive 2 s` has been split into two values. If they are valid without the blank, suggest that.
  const joined = parsed.code === 'HA103' && before ? `${before.text}${value.text}` : undefined
  const joinable = joined !== undefined && 'value' in rule.read(joined)
  const message = joinable ? { ...parsed.bad, fix: `write ${directive} ${joined}` } : parsed.bad
  // A bad path (HA113) is only a warning, because the cluster also works without the file, such as a log file.
  if (parsed.code === 'HA113') diagnostics.warning('HA113', value, message)
  else diagnostics.error(parsed.code, value, message)
  return false
}

function reportDuplicates(entries: readonly Entry[], diagnostics: Diagnostics): void {
  const winners = new Map(entries.map(({ directive, values }) => [directive, values.at(-1)]))
  for (const { directive, word, values } of entries) {
    if (directives[directive].takes !== 'one' || directives[directive].support.is === 'unneeded') continue
    const winner = winners.get(directive)
    for (const value of values) {
      if (value === winner) continue
      const where = winner?.line === value.line ? 'later on this line' : `in line ${winner?.line}`
      const message = {
        text: `${directive} is set again ${where}`,
        why: `the last value takes effect: ${winner?.text}`,
        fix: 'remove one of them',
      }
      diagnostics.warning('HA106', rangeOf(word, value), message)
    }
  }
}
