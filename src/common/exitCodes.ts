/** What a command of Tandem returns to the shell. */

/** The exit codes, the same for all commands. */
export const exit = {
  done: 0,
  failed: 1,
  usage: 2,
  notRunning: 3,
  refused: 4,
  timedOut: 5,
  degraded: 6,
  notHere: 7,
} as const

export type ExitCode = (typeof exit)[keyof typeof exit]
