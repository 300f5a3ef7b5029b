/** Ends tandemd with an error message of one line, if it cannot start. */

/** Runs an operation without which tandemd cannot start. If it fails, the process ends with an error message of one line. */
export function attempt<T>(work: () => T): T {
  try {
    return work()
  } catch (error) {
    return fail((error as Error).message, 1)
  }
}

export function fail(text: string, code: number): never {
  process.stderr.write(`tandemd: ${text}\n`)
  process.exit(code)
}
