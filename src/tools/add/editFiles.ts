/** Edits the files of a running pair for `tandem add`. Comments and all other lines stay as they are. Does no I/O. */

import { mountOf } from '../../agents/filesystem/line.ts'
import { failure } from '../../common/failure.ts'
import type { Group, Resource } from '../../common/types.ts'
import { type Word, wordsByLine } from '../../config/lines.ts'
import { replaceWord, withoutLines } from '../change/editNodes.ts'
import { databaseResource, isDatabase } from '../setup/database.ts'
import { isService } from '../setup/services.ts'
import { protectionLines, textOfLines, timeLines, type Wishes, waitingLine } from '../setup/texts.ts'
import type { Pace } from '../setup/times.ts'

/** Each list is in the order of the start. */
export interface NewWords {
  /** Databases, disks and kept folders. */
  readonly storage: readonly string[]
  /** With their checks. */
  readonly services: readonly string[]
  readonly addresses: readonly string[]
  /** The new services have some, also if no word of storage comes with them. */
  readonly hasData: boolean
  /** The word `data=none`, afterwards. */
  readonly hasNoData: boolean
}

const ended = (text: string): string => text.replace(/[^\n]$/, '$&\n')

export const isStorage = (one: Resource): boolean =>
  one.agent === 'keep' || mountOf(one) !== undefined || one.facts?.replicates === true || isDatabase(one)

/** With data the address is last, so that no client meets a service without them. */
export const inOrder = ({ storage, services, addresses, hasData }: NewWords): string[] =>
  hasData || storage.length > 0 ? [...storage, ...services, ...addresses] : [...addresses, ...services]

export const withGroup = (haresources: string, home: string, name: string, words: NewWords): string =>
  `${ended(haresources)}${[home, `name=${name}`, ...(words.hasNoData ? ['data=none'] : []), ...inOrder(words)].join(' ')}\n`

/** The words of each group, across lines that end with a backslash. */
function groupLines(haresources: string): Word[][] {
  const lines: Word[][] = [[]]
  for (const words of wordsByLine(haresources)) {
    lines.at(-1)!.push(...words.flatMap(word => (word.text === '\\' ? [] : word)))
    if (words.length > 0 && !words.at(-1)!.text.endsWith('\\')) lines.push([])
  }
  return lines.filter(words => words.length > 1)
}

/**
 * A reload restarts what stands to the right of a new word. So a new service comes last, with its storage. Storage for the present
 * services comes before them, and a database is first.
 * @param at the place of the group in the file.
 */
export function withWords(haresources: string, at: number, { name, resources }: Group, words: NewWords): string {
  const [home, ...rest] = groupLines(haresources)[at] ?? []
  const isOption = ({ text }: Word): boolean => /^(name|data)=/i.test(text)
  const written = rest.filter(word => !isOption(word))
  if (written.length !== resources.length || written.some(({ text }) => text.endsWith('\\')))
    throw failure`this command cannot edit the line of ${name} in haresources; write that group on one line, and type: tandem push`
  const firstService = resources.findIndex(one => !one.address && isService(one.name) && !isStorage(one))
  const hasOnlyAddresses = firstService < 0 && !resources.some(isStorage)
  const hasNewService = words.services.some(isService)
  const placeOf = (word: string): number => {
    if (hasOnlyAddresses && words.storage.length > 0 && !words.addresses.includes(word) && isService(word)) return 0
    if (word === databaseResource) return 0
    return words.storage.includes(word) && !hasNewService && firstService >= 0 ? firstService : written.length
  }
  // A group without name= has the name of its first resource.
  const least = rest.some(({ text }) => /^name=/i.test(text)) ? 0 : 1
  const byPlace = Map.groupBy(inOrder(words), word => Math.max(least, placeOf(word)))
  const noData = rest.find(({ text }) => /^data=/i.test(text))
  const edits = new Map<Word, string>(
    written.map((word, nth) => {
      const after = nth === written.length - 1 ? (byPlace.get(nth + 1) ?? []) : []
      return [word, [...(byPlace.get(nth) ?? []), word.text, ...after].join(' ')]
    }),
  )
  if (noData && !words.hasNoData) edits.set({ ...noData, column: noData.column - (noData.column > 1 ? 1 : 0) }, '')
  if (!noData && words.hasNoData) edits.set(home!, `${home!.text} data=none`)
  return [...edits]
    .sort(([a], [b]) => b.line - a.line || b.column - a.column)
    .reduce((text, [word, by]) => replaceWord(text, word, by), haresources)
}

/** Adds the sections of another agents.ini. One that is there gets the new keys, and its `compare` the new words. */
export function withSections(agentsIni: string, more: string): string {
  const split = (text: string): string[] => text.split(/^(?=[ \t]*\[)/m).filter(part => part.trim() !== '')
  const nameOf = (section: string): string | undefined => /^\s*\[(.*)\]/.exec(section)?.[1]?.trim()
  const sections = split(ended(agentsIni))
  for (const section of split(more)) {
    const at = sections.findIndex(one => nameOf(one) === nameOf(section))
    if (at < 0) sections.push(`${/(^|\n\n)$/.test(sections.at(-1) ?? '') ? '' : '\n'}${section.trimEnd()}\n`)
    for (const line of at < 0 ? [] : section.trim().split('\n').slice(1).toReversed()) {
      const [key = '', value] = line.split(/ = (.*)/)
      const present = new RegExp(`^[ \\t]*${key}[ \\t]*=[^#;\\n]*?(?=[ \\t]*([#;]|$))`, 'm')
      if (key !== 'compare' && present.test(sections[at]!))
        throw failure`[${nameOf(section)}] in agents.ini has the key ${key} already; change it there, and type: tandem push agents.ini`
      sections[at] = present.test(sections[at]!)
        ? sections[at]!.replace(present, old => `${old} ${value}`)
        : sections[at]!.replace(/\n/, () => `\n${line}\n`)
    }
  }
  return sections.join('')
}

export interface Caution extends Pick<Wishes, 'nodes' | 'fences' | 'protection'> {
  /** Undefined: the times stay. */
  readonly pace: Pace | undefined
  /** The first data of the pair, or the first service that may have some. */
  readonly endsTaking: boolean
  readonly hasData: boolean
}

/** Without a new witness, which `tandem node add` writes. */
export function withCaution(haCf: string, caution: Caution): string {
  const { pace, endsTaking, hasData, fences = [], protection } = caution
  const times = pace === undefined ? [] : timeLines(pace)
  const takes = endsTaking && /^[ \t]*split_policy[ \t]+take\b/im.test(haCf)
  const isGuarded = fences.length > 0 || protection?.witness !== undefined
  const gone = [
    ...times.map(([line]) => line.split(' ')[0]!),
    ...(hasData ? ['lone_start'] : []),
    ...(takes ? ['split_policy'] : []),
    ...(protection?.personDecides ? ['unfenced_takeover'] : []),
  ]
  const lines = [...times, ...(takes && !isGuarded ? [waitingLine] : []), ...protectionLines(caution)]
  const rest = withoutLines(haCf, gone)
  return lines.length === 0 ? rest : ended(rest) + textOfLines(lines)
}
