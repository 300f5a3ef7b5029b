/** The word `data=none` of a haresources line: the operator declares that no node can have newer data of the group. */
import { isSurelyStorage } from '../resources/safetyClass.ts'
import type { PlacedResource } from './conflicts.ts'
import type { Word } from './lines.ts'
import { type Diagnostics, rangeOf } from './problem.ts'

export const noDataWord = 'data=none'

/** Takes the word out of a line, also if it is written wrongly. `declared`: the word, if it is right. */
export function readNoData(
  words: readonly Word[],
  diagnostics: Diagnostics,
): { readonly declared: Word | undefined; readonly rest: readonly Word[] } {
  const rest: Word[] = []
  let declared: Word | undefined
  for (let at = 0; at < words.length;) {
    const parts = words.slice(at, at + lengthAt(words, at))
    if (parts.length === 0) rest.push(words[at]!)
    else if (isRight(parts, diagnostics)) declared = parts[0]
    at += Math.max(1, parts.length)
  }
  return { declared, rest }
}

/** How many words make up a `data=` that begins here: more than one if it has blanks, and 0 if none begins here. */
function lengthAt(words: readonly Word[], at: number): number {
  const [first = '', second = '', third = ''] = words.slice(at, at + 3).map(({ text }) => text.toLowerCase())
  if (first.startsWith('data=')) return first === 'data=' && second === 'none' ? 2 : 1
  if (first !== 'data' || !second.startsWith('=')) return 0
  return second === '=' && third === 'none' ? 3 : 2
}

function isRight(parts: readonly Word[], diagnostics: Diagnostics): boolean {
  const text = parts.map(part => part.text).join(' ')
  if (text.toLowerCase() === noDataWord) return true
  diagnostics.error('HA230', rangeOf(parts[0]!, parts.at(-1)!), {
    text: `"${text}" is not understood`,
    why: parts.length > 1 ? 'a blank separates resources' : 'the only value of "data=" is "none"',
    fix: `write ${noDataWord} if the group has no data; otherwise remove it`,
  })
  return false
}

/** Reports the first resource that contradicts the word. */
export function checkNoData(declared: Word, placed: readonly PlacedResource[], diagnostics: Diagnostics): void {
  const found = placed.find(({ resource }) => isSurelyStorage(resource) || resource.agent === 'keep')
  if (found === undefined) return
  const name = found.resource.agent === 'ocf' ? `the OCF agent ${found.resource.args[0]}` : found.agent.text
  diagnostics.error('HA230', declared, {
    text: `${noDataWord} in a group with ${name}, which holds data`,
    why: 'a node that boots alone would start the group on old data',
    fix: `remove ${noDataWord}`,
  })
}
