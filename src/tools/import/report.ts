/** Prints the findings of an import. */
import { printable } from '../../common/untrustedText.ts'
import { wrap } from '../../system/terminal.ts'
import { placeText } from './findings.ts'
import type { Finding, Level, Place } from './model.ts'

/** The most urgent comes last, where the terminal shows it. */
const headings: readonly (readonly [Level, string])[] = [
  ['idle', 'Lines that need no counterpart'],
  ['difference', 'Where Tandem behaves differently'],
  ['fault', 'What is wrong with the pair as it is'],
  ['task', 'To do before the change'],
  ['refusal', 'Refused'],
]

/** Such as `a.conf:3 b.conf:4 router_id`, once for each keyword. */
function byKeyword(places: readonly Place[]): readonly string[] {
  const found = new Map<string, string[]>()
  for (const place of places) {
    if (!found.has(place.keyword)) found.set(place.keyword, [])
    found.get(place.keyword)!.push(placeText(place))
  }
  return [...found].map(([keyword, all]) => printable(`  ${all.join(' ')}${keyword && `: ${keyword}`}`))
}

/** Other first words are names, such as keepalived, and keep their small letter. */
const plainStart = /^(the|these|this|there|an?|its?|if|in|no|nothing|only|with|without|line|releases|users) /

const sentence = (text: string): string =>
  `${text.replace(plainStart, word => word[0]!.toUpperCase() + word.slice(1))}.`

/** After a refusal, only that and the faults are of use. */
export function renderFindings(findings: readonly Finding[], width = 100): string {
  const indented = (text: string): readonly string[] => wrap(text, width - 6).map(line => `      ${line}`)

  const linesOf = ({ at, text, fix }: Finding): readonly string[] => [
    ...byKeyword(at),
    ...indented(sentence(text)),
    ...(fix === undefined ? [] : indented(`fix: ${fix}`)),
  ]
  const isRefused = findings.some(({ level }) => level === 'refusal')
  return headings
    .filter(([level]) => !isRefused || (level !== 'idle' && level !== 'difference'))
    .flatMap(([level, heading]) => {
      const lines = findings.filter(one => one.level === level).flatMap(linesOf)
      return lines.length === 0 ? [] : [`${heading}:\n${lines.join('\n')}\n\n`]
    })
    .join('')
}
