/** Prints the findings of an import. */
import { printable } from '../../common/untrustedText.ts'
import { wrap } from '../../system/terminal.ts'
import { placeText } from './findings.ts'
import type { FindingLevel, ImportFinding, Place } from './model.ts'

/** What the user must do comes first. */
const headings: readonly (readonly [FindingLevel, string])[] = [
  ['refusal', 'Refused'],
  ['task', 'To do before the change'],
  ['fault', 'What is wrong with the pair as it is'],
  ['difference', 'Where Tandem behaves differently'],
  ['idle', 'Lines that need no counterpart'],
]

/** A longer report gets empty lines between its sections. */
const mostDenseLines = 16

/** Two of the differences ask something of the user. */
const sectionOf = ({ level, kind }: ImportFinding): FindingLevel =>
  kind === 'port' || kind === 'no-ping' ? 'task' : level

/** Such as `a.conf:3, 9 b.conf:4: router_id`, once for each keyword. Unlike `wrap`, it divides neither a path nor a pair of places. */
function placeLines(places: readonly Place[], width: number): readonly string[] {
  return [...new Set(places.map(({ keyword }) => keyword))].flatMap(keyword => {
    const own = places.filter(one => one.keyword === keyword)
    const words = [...new Set(own.map(({ file }) => file))].flatMap(file =>
      own
        .filter(one => one.file === file)
        .map((one, at, all) => `${at === 0 ? placeText(one) : one.line}${at < all.length - 1 ? ',' : ''}`),
    )
    if (keyword !== '') words.push(`${words.pop()}: ${keyword}`)
    const lines: string[] = []
    for (const word of words.map(one => printable(one))) {
      const last = lines.at(-1)
      if (last !== undefined && (words.length <= 2 || last.length + 1 + word.length <= width))
        lines[lines.length - 1] = `${last} ${word}`
      else lines.push(`  ${word}`)
    }
    return lines
  })
}

/** Other first words are names, such as keepalived, and keep their small letter. */
const plainStart =
  /^(the|these|this|there|an?|its?|if|in|no|nothing|only|with|without|line|releases|users|add|let|write|commands) /

const sentence = (text: string): string =>
  `${text.replace(plainStart, word => word[0]!.toUpperCase() + word.slice(1))}.`

/**
 * After a refusal, only that, the tasks and the faults are of use.
 * @param isVerbose with the lines that need no counterpart, and with the places and reasons of the usual findings
 */
export function renderFindings(findings: readonly ImportFinding[], width = 100, isVerbose = false): string {
  const indented = (text: string): readonly string[] => wrap(text, width - 6).map(line => `      ${line}`)
  const inFull = ({ at, text, fix }: ImportFinding): readonly string[] => [
    ...placeLines(at, width),
    ...indented(sentence(text)),
    ...(fix === undefined ? [] : indented(`fix: ${fix}`)),
  ]
  const inBrief = (text: string): readonly string[] =>
    wrap(sentence(text), width - 4).map((line, at) => (at === 0 ? `  ${line}` : `    ${line}`))
  const isRefused = findings.some(({ level }) => level === 'refusal')
  const wanted = findings.filter(({ level }) =>
    level === 'idle' ? isVerbose && !isRefused : level !== 'difference' || !isRefused,
  )
  const sections = headings.flatMap(([level, heading]) => {
    const all = wanted.filter(one => sectionOf(one) === level)
    const briefs = new Set(isVerbose ? [] : all.flatMap(({ brief }) => brief ?? []))
    const others = all.filter(({ brief }) => isVerbose || brief === undefined)
    const lines = [...[...briefs].flatMap(inBrief), ...others.flatMap(inFull)]
    return lines.length === 0 ? [] : [`${heading}:\n${lines.join('\n')}\n`]
  })
  const isShort = sections.join('').split('\n').length <= mostDenseLines
  return sections.join(isShort ? '' : '\n')
}
