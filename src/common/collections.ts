/** Lists, maps and tables. */

export const sameList = <T>(
  a: readonly T[] | undefined,
  b: readonly T[] | undefined,
  isSame = (one: T, other: T): boolean => one === other,
): boolean => a === b || (a !== undefined && a.length === b?.length && a.every((one, at) => isSame(one, b[at]!)))

export const sameEntries = <K, V>(a: ReadonlyMap<K, V>, b: ReadonlyMap<K, V>): boolean =>
  a.size === b.size && (a.size === 0 || [...a].every(([key, value]) => b.get(key) === value))

/** For a name that comes from outside: `constructor` and the like are not found. */
export const entryOf = <T>(table: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined
