/** The name of a resource in the characters that a file name can always have. */
export const escapedName = (resource: string): string =>
  resource.replace(/[^A-Za-z0-9._:@-]/gu, character => `%${character.codePointAt(0)!.toString(16)}`)

/** So many characters stay of a name that is too long for a file. */
export const keptOfName = 163
