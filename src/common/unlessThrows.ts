/** For a call whose error needs no handling, such as a look at a file that may be gone. */
export function unlessThrows<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
