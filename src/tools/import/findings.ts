/** Collects the findings of an import. */
import type { FindingLevel, ImportFinding, Place } from './model.ts'

type Places = Place | readonly (Place | undefined)[]
type Report = (kind: string, at: Places, text: string, fix?: string, brief?: string) => void

export interface Findings extends Readonly<Record<FindingLevel, Report>> {
  isRefused(): boolean
  /** No further finding would be listed. */
  isFull(): boolean
  list(): readonly ImportFinding[]
}

/** As for Tandem's own files: with more, the file is probably no configuration. */
const mostRefusals = 50
const mostNotes = 1_000
const mostPlaces = 200
const longestWord = 60

/** A word of a file, for a message. */
export const shown = (word: string): string => (word.length > longestWord ? `${word.slice(0, longestWord)}...` : word)

export const placeText = ({ file, line }: Place): string => (line === 0 ? file : `${file}:${line}`)

export function newFindings(): Findings {
  const found = new Map<string, Omit<ImportFinding, 'at'> & { readonly at: Map<string, Place> }>()
  const counts = new Map<FindingLevel, number>()
  let overflow: Place | undefined
  const report =
    (level: FindingLevel): Report =>
    (kind, where, text, fix, brief) => {
      const places = [where].flat().filter(one => one !== undefined)
      const key = [level, kind, text, fix].join('\n')
      if (!found.has(key)) {
        counts.set(level, (counts.get(level) ?? 0) + 1)
        if (counts.get(level)! > (level === 'refusal' ? mostRefusals : mostNotes)) {
          overflow ??= places[0]
          return
        }
        found.set(key, { level, kind, text, fix, brief, at: new Map() })
      }
      const { at } = found.get(key)!
      // Other findings name all their lines: a hundred correct instances have many.
      for (const place of places)
        if (at.size < mostPlaces || (level !== 'refusal' && kind !== 'unknown'))
          at.set(`${placeText(place)} ${place.keyword}`, place)
        else overflow ??= place
    }
  const tooMany = (at: Place): ImportFinding => ({
    level: 'refusal',
    kind: 'too-many',
    at: [at],
    text: 'there are too many findings to list them all',
    fix: 'make sure that this is a keepalived.conf, and correct the lines that are listed',
  })
  return {
    refusal: report('refusal'),
    task: report('task'),
    fault: report('fault'),
    difference: report('difference'),
    idle: report('idle'),
    isRefused: () => counts.has('refusal') || overflow !== undefined,
    isFull: () => overflow !== undefined,
    list: () => [
      ...[...found.values()].map(one => ({ ...one, at: [...one.at.values()] })),
      ...(overflow === undefined ? [] : [tooMany(overflow)]),
    ],
  }
}
