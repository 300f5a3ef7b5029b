/** Keeps a command alive while half a change would be worse than a whole one. */

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGTSTP'] as const

/**
 * From now on, neither Ctrl-C nor the loss of the terminal ends this process. The first such signal calls `then`. Returns the
 * function that gives the signals their usual effect again.
 */
export function holdSignals(then: () => void, ignored?: NodeJS.Signals): () => void {
  let hasCome = false
  const handle = (signal: NodeJS.Signals): void => {
    if (signal === ignored) return
    if (!hasCome) then()
    hasCome = true
  }
  for (const stream of [process.stdin, process.stdout, process.stderr])
    stream.removeAllListeners('error').on('error', () => undefined)
  for (const signal of signals) process.on(signal, handle)
  return () => {
    for (const signal of signals) process.off(signal, handle)
  }
}
