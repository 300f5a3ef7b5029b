/** Small parts of sentences. */

/** Joins words for a sentence: `a`, `a and b`, `a, b and c`. */
export const listed = (words: readonly string[]): string =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`

/** Names the first few, and counts the others. */
export const someOf = (names: readonly string[]): string =>
  names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : listed(names)

/** `a is`, `a and b are`. */
export const listedAre = (words: readonly string[]): string => `${listed(words)} ${words.length > 1 ? 'are' : 'is'}`

export const givenTwice = (option: string): string => `${option} is given twice, but takes one value; write it once`

/** Ends Tandem's part of a line. The rest is what another program has printed. */
export const beforeQuote = ', it said: '
