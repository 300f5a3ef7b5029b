/** Quotes a word for a shell if it needs that. People copy the commands that Tandem prints, and a name may contain `&` or `;`. */
export const shellWord = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
