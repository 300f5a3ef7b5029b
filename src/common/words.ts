/** Small parts of sentences. */

/** Joins words for a sentence: `a`, `a and b`, `a, b and c`. */
export const listed = (words: readonly string[]): string =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`

/** `a is`, `a and b are`. */
export const listedAre = (words: readonly string[]): string => `${listed(words)} ${words.length > 1 ? 'are' : 'is'}`

export const givenTwice = (option: string): string => `${option} is given twice, but takes one value; write it once`
