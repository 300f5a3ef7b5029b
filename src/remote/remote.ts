/** A node on which a command of `tandem` runs programs as root: another node over ssh (connect.ts), or this host. */

import { hostname } from 'node:os'
import type { Readable } from 'node:stream'
import { withoutSecrets } from '../common/secretText.ts'
import { printable } from '../common/untrustedText.ts'
import { fixedPath } from '../system/program.ts'
import { notFinished, type Result, runProgram } from '../system/runProgram.ts'
import { type Streaming, streamProgram } from '../system/streaming.ts'

export interface RunOptions {
  /** The standard input of the program. Secrets belong here, because every user of the node can read a command line. */
  readonly input?: string | Buffer | Readable
  /** The program is ended after this time. Default: one minute. */
  readonly timeoutMs?: number
}

export { notFinished, type Result }

export interface Remote {
  readonly name: string
  /** Runs a program as root, without a shell, with the usual PATH of root. Never throws, and always returns. */
  readonly run: (argv: readonly string[], options?: RunOptions) => Promise<Result>
  /** As `run`, for a program that copies much, and may take days. */
  readonly stream?: (argv: readonly string[]) => Streaming
  readonly close: () => void
}

export const defaultTimeoutMs = 60_000

export const streamLimitMs = 14 * 24 * 3_600_000

/** How long a program may take to end after its time limit, before it is killed. */
export const killAfterMs = 3000

/** The words that run `argv` with a known environment, and end it on its node when its time is over. */
export const limited = (argv: readonly string[], timeoutMs: number): string[] => [
  ...['/usr/bin/env', `PATH=${fixedPath}`, 'LC_ALL=C'],
  ...['timeout', '-k', `${killAfterMs / 1000}`, `${timeoutMs / 1000}`],
  ...argv,
]

/** Says in one line why a program has failed: the last line that it printed, or its exit code. */
export function failureOf({ code, stdout, stderr }: Result): string {
  if (code === notFinished.timedOut) return 'it did not finish in time, or was killed'
  return (
    printable(
      withoutSecrets(stderr.trim() || stdout.trim())
        .split('\n')
        .at(-1)!,
    ) || `exit code ${code}`
  )
}

/** This host. The caller must be root. */
export function thisHost(name: string = hostname().toLowerCase()): Remote {
  return {
    name,
    run: (argv, { input, timeoutMs = defaultTimeoutMs } = {}) => runProgram(limited(argv, timeoutMs), input),
    stream: argv => streamProgram(limited(argv, streamLimitMs)),
    close: () => {},
  }
}
